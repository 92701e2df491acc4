//! The ACLs, and how they decide: as in Apache Kafka, a single DENY wins over every ALLOW.
//!
//! A cluster may have very many rules, and requests are checked against them all the time. So the rules are indexed by
//! resource type, pattern and principal. A check looks up the resource's name, `*`, and one prefix for each length that
//! prefixes have. A second index lists the patterns of each principal.
//!
//! Invariant: both indexes hold the same rules, and neither keeps an empty collection.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::Bound;

use highwater_protocol::acl::{
    Acl, AclFilter, EVERYONE, Operation, PatternFilter, PatternType, Permission, ResourceType, WILDCARD,
};
use highwater_protocol::acl_host::AclHost;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::user_group::{GROUP, TokenGroups};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use super::stored::AclChange;
use super::user_groups::GroupSources;
use crate::controller::limits::MAP_ENTRY_BYTES;
use crate::rejection::Rejection;

/// The host, operation and permission of an ACL. Its resource and its principal are the keys under which it is stored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct AclEntry {
    /// The host as the client wrote it, because tools that manage ACLs compare the text.
    host: String,
    operation: Operation,
    permission: Permission,
    /// The addresses that `host` stands for. `None` for a host that no client can match, which earlier releases stored.
    addresses: Option<AclHost>,
}

/// The rules of one name or prefix, by principal.
type Entries = RedBlackTreeMapSync<String, RedBlackTreeSetSync<AclEntry>>;

/// A name or prefix, with its rules.
#[derive(Clone, Copy)]
struct Pattern<'a> {
    kind: ResourceType,
    pattern_type: PatternType,
    name: &'a str,
    entries: &'a Entries,
}

/// The rules for one type of resource. A name is matched by its literal pattern, by `*`, and by each of its prefixes,
/// which takes one lookup for each distinct prefix length.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct OfType {
    literal: RedBlackTreeMapSync<String, Entries>,
    prefixed: RedBlackTreeMapSync<usize, RedBlackTreeMapSync<String, Entries>>,
}

/// All ACL rules. An authorization check reads only the rules of its resource that name the client's principal or a
/// group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Acls {
    by_type: BTreeMap<ResourceType, OfType>,
    /// The patterns in which each principal has rules.
    by_principal: RedBlackTreeMapSync<String, RedBlackTreeSetSync<(ResourceType, PatternType, String)>>,
    pub(super) count: usize,
    /// Number of rules that name a group.
    group_count: usize,
}

/// The client whose access is checked against the ACLs.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    /// The client's principal, such as `User:orders`.
    pub principal: &'a str,
    /// The client's address.
    pub host: &'a str,
    /// Where to look up the client's groups. If it is `None`, rules for groups are ignored.
    pub groups: Option<GroupSources<'a>>,
}

/// A client whose ACLs decide which topics it sees, for example when it subscribes by a pattern.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Viewer {
    /// The client's principal, such as `User:orders`.
    pub principal: String,
    /// The client's address.
    pub host: String,
    /// The groups in its token.
    pub token_groups: TokenGroups,
    /// Whether the client may see topics for which no rule exists.
    pub allows_without_rules: bool,
}

/// The result of checking an operation against the ACLs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// This rule allows the operation.
    Allowed(Acl),
    /// This rule denies the operation.
    Denied(Acl),
    /// The resource has rules, and none of them allows the operation.
    NotAllowed,
    /// No rule exists for the resource.
    NoRules,
}

impl AclEntry {
    fn of(acl: &Acl) -> Self {
        Self {
            host: acl.host.clone(),
            operation: acl.operation,
            permission: acl.permission,
            addresses: acl.addresses(),
        }
    }

    fn is_about(&self, address: Option<IpAddr>, operation: Operation) -> bool {
        self.operation.covers(operation, self.permission) && self.addresses.is_some_and(|all| all.contains(address))
    }
}

impl<'a> Pattern<'a> {
    /// Returns this pattern's rules that match a client and an operation, each with its principal.
    fn about(
        self,
        who: &Subject<'_>,
        address: Option<IpAddr>,
        operation: Operation,
    ) -> impl Iterator<Item = (&'a String, &'a AclEntry)> {
        let principals = [EVERYONE, who.principal].into_iter().filter_map(move |name| self.entries.get_key_value(name));
        let entries = principals.flat_map(|(principal, entries)| entries.iter().map(move |entry| (principal, entry)));
        let of_user = entries.filter(move |(_, entry)| entry.is_about(address, operation));
        of_user.chain(self.about_groups(who, address, operation))
    }

    /// Returns this pattern's rules for an address and an operation that name one of the client's groups.
    fn about_groups(
        self,
        who: &Subject<'_>,
        address: Option<IpAddr>,
        operation: Operation,
    ) -> Vec<(&'a String, &'a AclEntry)> {
        let mut rules = Vec::new();
        let Some(groups) = who.groups else { return rules };
        for (group, entries) in of_groups(self.entries) {
            for entry in entries {
                if entry.is_about(address, operation) && groups.applies(group, who.principal, entry.permission) {
                    rules.push((group, entry));
                }
            }
        }
        rules
    }

    /// Whether a rule with this permission matches a client and an operation.
    fn has(self, permission: Permission, who: &Subject<'_>, address: Option<IpAddr>, operation: Operation) -> bool {
        self.about(who, address, operation).any(|(_, entry)| entry.permission == permission)
    }

    /// Whether this pattern matches every name that `other` matches. The name of `other` itself must be known to match.
    fn covers(self, other: Pattern<'_>) -> bool {
        match (self.pattern_type, other.pattern_type) {
            (PatternType::Literal, PatternType::Prefixed) => self.name == WILDCARD,
            // A literal `*` stands for all names, but the prefix `*` only for those that start with it.
            (PatternType::Prefixed, PatternType::Literal) => other.name != WILDCARD,
            _ => true,
        }
    }

    /// Returns the rules of one principal, or of all.
    fn rules(self, principal: Option<&str>) -> impl Iterator<Item = Acl> {
        let of_one = principal.and_then(|principal| self.entries.get_key_value(principal));
        let of_all = principal.is_none().then(|| self.entries.iter()).into_iter().flatten();
        let principals = of_one.into_iter().chain(of_all);
        principals.flat_map(move |(principal, entries)| entries.iter().map(move |entry| self.rule(principal, entry)))
    }

    fn rule(self, principal: &str, entry: &AclEntry) -> Acl {
        Acl {
            resource_type: self.kind,
            resource_name: self.name.to_owned(),
            pattern_type: self.pattern_type,
            principal: principal.to_owned(),
            host: entry.host.clone(),
            operation: entry.operation,
            permission: entry.permission,
        }
    }

    /// Returns the key that sorts patterns in the order of [`Acls::iter`].
    fn order(&self) -> (ResourceType, PatternType, usize, &'a str) {
        let length = if self.pattern_type == PatternType::Prefixed { self.name.len() } else { 0 };
        (self.kind, self.pattern_type, length, self.name)
    }
}

impl Acls {
    /// Whether there is no rule at all.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Whether any rule names a group.
    pub fn names_groups(&self) -> bool {
        self.group_count > 0
    }

    /// Returns the principals of the groups that rules name.
    pub fn groups(&self) -> impl Iterator<Item = &str> {
        of_groups(&self.by_principal).map(|(group, _)| group.as_str())
    }

    /// Returns all rules, in order.
    pub fn iter(&self) -> impl Iterator<Item = Acl> {
        self.patterns().flat_map(|pattern| pattern.rules(None))
    }

    /// Estimates the memory of all rules. Rules share the names of their resource and their principal.
    pub(in crate::controller) fn estimated_bytes(&self) -> usize {
        let mut bytes = self.by_principal.keys().map(|principal| MAP_ENTRY_BYTES + principal.len()).sum();
        for pattern in self.patterns() {
            bytes += MAP_ENTRY_BYTES + pattern.name.len();
            for (principal, entries) in pattern.entries {
                // The pattern is also in the index of its principal.
                bytes += 2 * MAP_ENTRY_BYTES + principal.len() + pattern.name.len();
                bytes += entries.size() * MAP_ENTRY_BYTES;
            }
        }
        bytes
    }

    /// Returns the rules that a filter finds, in order. Reads all patterns only if it names neither resource nor
    /// principal.
    pub fn find<'a>(&'a self, filter: &'a AclFilter) -> impl Iterator<Item = Acl> + 'a {
        let mut patterns: Vec<Pattern<'_>> = match (&filter.resource_name, &filter.principal) {
            (Some(name), _) => self.by_type.keys().flat_map(|kind| self.of_name(*kind, name)).collect(),
            (None, Some(principal)) => self.of_principal(principal).collect(),
            (None, None) => self.patterns().collect(),
        };
        if let (Some(name), PatternFilter::Any | PatternFilter::Only(_)) = (&filter.resource_name, filter.pattern) {
            patterns.retain(|pattern| pattern.name == name);
        }
        patterns.sort_by_key(Pattern::order);
        let rules = patterns.into_iter().flat_map(|pattern| pattern.rules(filter.principal.as_deref()));
        rules.filter(|acl| filter.fits(acl))
    }

    /// Decides whether a client may perform an operation on a resource.
    pub fn decide(&self, who: &Subject<'_>, operation: Operation, kind: ResourceType, name: &str) -> Verdict {
        let address = who.host.parse().ok();
        let mut allowed = None;
        let mut has_rules = false;
        for pattern in self.of_name(kind, name) {
            has_rules = true;
            for (principal, entry) in pattern.about(who, address, operation) {
                match entry.permission {
                    Permission::Deny => return Verdict::Denied(pattern.rule(principal, entry)),
                    Permission::Allow => allowed = allowed.or(Some((pattern, principal, entry))),
                }
            }
        }
        match allowed {
            Some((pattern, principal, entry)) => Verdict::Allowed(pattern.rule(principal, entry)),
            None if has_rules => Verdict::NotAllowed,
            None => Verdict::NoRules,
        }
    }

    /// Whether a client may perform an operation on at least one resource of a type, existing or not.
    pub fn allows_any(&self, who: &Subject<'_>, operation: Operation, kind: ResourceType) -> bool {
        let address = who.host.parse().ok();
        let mut principals = vec![who.principal, EVERYONE];
        if let Some(groups) = who.groups {
            principals.extend(self.groups().filter(|group| groups.applies(group, who.principal, Permission::Allow)));
        }

        let mut seen = BTreeSet::new();
        for allowed in principals.into_iter().flat_map(|principal| self.of_principal(principal)) {
            if !seen.insert(allowed.order()) {
                continue;
            }
            if allowed.kind != kind || !allowed.has(Permission::Allow, who, address, operation) {
                continue;
            }
            // A permission counts unless a rule forbids all that it permits.
            let is_forbidden = self
                .of_name(kind, allowed.name)
                .any(|other| other.covers(allowed) && other.has(Permission::Deny, who, address, operation));
            if !is_forbidden {
                return true;
            }
        }
        false
    }

    fn patterns(&self) -> impl Iterator<Item = Pattern<'_>> {
        self.by_type.iter().flat_map(|(&kind, rules)| {
            let literal = std::iter::once((PatternType::Literal, &rules.literal));
            let prefixed = rules.prefixed.values().map(|names| (PatternType::Prefixed, names));
            literal.chain(prefixed).flat_map(move |(pattern_type, names)| {
                names.iter().map(move |(name, entries)| Pattern { kind, pattern_type, name, entries })
            })
        })
    }

    fn pattern(&self, kind: ResourceType, pattern_type: PatternType, name: &str) -> Option<Pattern<'_>> {
        let rules = self.by_type.get(&kind)?;
        let names = match pattern_type {
            PatternType::Literal => &rules.literal,
            PatternType::Prefixed => rules.prefixed.get(&name.len())?,
        };
        names.get_key_value(name).map(|(name, entries)| Pattern { kind, pattern_type, name, entries })
    }

    /// Returns the patterns that a name falls under.
    fn of_name(&self, kind: ResourceType, name: &str) -> impl Iterator<Item = Pattern<'_>> {
        let wildcard = (name != WILDCARD).then_some(WILDCARD);
        let literal = std::iter::once(name).chain(wildcard).map(|name| (PatternType::Literal, name));
        let lengths = self.by_type.get(&kind).into_iter().flat_map(|rules| rules.prefixed.keys());
        // A length inside a character fits no prefix.
        let prefixes = lengths.take_while(|length| **length <= name.len()).filter_map(|length| name.get(..*length));
        let all = literal.chain(prefixes.map(|prefix| (PatternType::Prefixed, prefix)));
        all.filter_map(move |(pattern_type, name)| self.pattern(kind, pattern_type, name))
    }

    fn of_principal(&self, principal: &str) -> impl Iterator<Item = Pattern<'_>> {
        let patterns = self.by_principal.get(principal).into_iter().flatten();
        patterns.filter_map(|(kind, pattern_type, name)| self.pattern(*kind, *pattern_type, name))
    }

    pub(in crate::controller) fn contains(&self, acl: &Acl) -> bool {
        let pattern = self.pattern(acl.resource_type, acl.pattern_type, &acl.resource_name);
        let entries = pattern.and_then(|pattern| pattern.entries.get(&acl.principal));
        entries.is_some_and(|entries| entries.contains(&AclEntry::of(acl)))
    }

    pub(super) fn fold(&mut self, change: &AclChange, is_added: bool) {
        let Some(acl) = read(change) else { return };
        if self.contains(&acl) == is_added {
            return;
        }
        self.count = if is_added { self.count + 1 } else { self.count - 1 };
        if acl.principal.starts_with(GROUP) {
            self.group_count = if is_added { self.group_count + 1 } else { self.group_count - 1 };
        }

        let rules = self.by_type.entry(acl.resource_type).or_default();
        match acl.pattern_type {
            PatternType::Literal => set_rule(&mut rules.literal, &acl, is_added),
            PatternType::Prefixed => {
                update(&mut rules.prefixed, &acl.resource_name.len(), |names| set_rule(names, &acl, is_added))
            }
        };
        if rules.literal.is_empty() && rules.prefixed.is_empty() {
            self.by_type.remove(&acl.resource_type);
        }

        let has_principal = self
            .pattern(acl.resource_type, acl.pattern_type, &acl.resource_name)
            .is_some_and(|pattern| pattern.entries.contains_key(&acl.principal));
        let pattern = (acl.resource_type, acl.pattern_type, acl.resource_name);
        update(&mut self.by_principal, &acl.principal, |patterns| set_member(patterns, pattern, has_principal));
    }
}

/// Returns the entries of a map whose principals are groups.
fn of_groups<V>(by_principal: &RedBlackTreeMapSync<String, V>) -> impl Iterator<Item = (&String, &V)> {
    let from_first = by_principal.range::<str, _>((Bound::Included(GROUP), Bound::Unbounded));
    from_first.take_while(|(principal, _)| principal.starts_with(GROUP))
}

/// Inserts or removes a rule under its name and its principal. Returns whether any name has rules.
fn set_rule(names: &mut RedBlackTreeMapSync<String, Entries>, acl: &Acl, is_added: bool) -> bool {
    update(names, &acl.resource_name, |principals| {
        update(principals, &acl.principal, |entries| set_member(entries, AclEntry::of(acl), is_added))
    })
}

/// Changes the collection under a key, and removes it unless `change` says that it has elements. Returns whether the
/// map has any.
fn update<K: Ord + Clone, V: Clone + Default>(
    map: &mut RedBlackTreeMapSync<K, V>,
    key: &K,
    change: impl FnOnce(&mut V) -> bool,
) -> bool {
    if !map.contains_key(key) {
        map.insert_mut(key.clone(), V::default());
    }
    if !change(map.get_mut(key).expect("it was just inserted")) {
        map.remove_mut(key);
    }
    !map.is_empty()
}

/// Inserts or removes an element. Returns whether the set has any.
fn set_member<T: Ord>(set: &mut RedBlackTreeSetSync<T>, element: T, is_member: bool) -> bool {
    if is_member {
        set.insert_mut(element);
    } else {
        set.remove_mut(&element);
    }
    !set.is_empty()
}

pub(super) fn invalid<T>(message: &str) -> Result<T, Rejection> {
    Err(Rejection::new(ErrorCode::InvalidRequest, message.to_owned()))
}

/// Reads the filter of a request: the numbers of resource type, pattern type, operation and permission, and the names
/// of resource, principal and host.
pub fn parse_filter(numbers: [i8; 4], names: [Option<&String>; 3]) -> Result<AclFilter, Rejection> {
    const ANY: i8 = 1;
    fn part<T>(number: i8, parsed: Option<T>, what: &str) -> Result<Option<T>, Rejection> {
        if number != ANY && parsed.is_none() {
            return invalid(&format!("Unknown {what} {number} in the filter"));
        }
        Ok(parsed)
    }
    let [resource, pattern, operation, permission] = numbers;
    let [name, principal, host] = names;
    let Some(pattern) = PatternFilter::from_number(pattern) else {
        return invalid(&format!("Unknown pattern type {pattern} in the filter"));
    };
    Ok(AclFilter {
        resource_type: part(resource, ResourceType::from_number(resource), "resource type")?,
        resource_name: name.cloned(),
        pattern,
        principal: principal.cloned(),
        host: host.cloned(),
        operation: part(operation, Operation::from_number(operation), "operation")?,
        permission: part(permission, Permission::from_number(permission), "permission type")?,
    })
}

pub(in crate::controller) fn change(acl: &Acl) -> AclChange {
    AclChange {
        resource_type: i32::from(acl.resource_type.number()),
        resource_name: acl.resource_name.clone(),
        pattern_type: i32::from(acl.pattern_type.number()),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: i32::from(acl.operation.number()),
        permission: i32::from(acl.permission.number()),
    }
}

pub(in crate::controller) fn read(change: &AclChange) -> Option<Acl> {
    let number = |number: i32| i8::try_from(number).ok();
    Some(Acl {
        resource_type: ResourceType::from_number(number(change.resource_type)?)?,
        resource_name: change.resource_name.clone(),
        pattern_type: PatternType::from_number(number(change.pattern_type)?)?,
        principal: change.principal.clone(),
        host: change.host.clone(),
        operation: Operation::from_number(number(change.operation)?)?,
        permission: Permission::from_number(number(change.permission)?)?,
    })
}
