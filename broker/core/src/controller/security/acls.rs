//! The rules of who may do what, and how they decide: as in Apache Kafka, a single DENY wins over every ALLOW.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::acl::{
    Acl, AclFilter, CLUSTER, EVERYONE, Operation, PatternFilter, PatternType, Permission, ResourceType, WILDCARD,
};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::create_acls_response::AclCreationResult;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use highwater_protocol::message::{CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse};

use super::super::change::{AclChange, Change, Kind};
use super::super::image::Image;
use super::super::{Rejection, Reply, error_fields};
use super::check_level;

/// What a rule says about its resource.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Entry {
    principal: String,
    host: String,
    operation: Operation,
    permission: Permission,
}

/// The rules of one name or prefix.
type Entries = BTreeSet<Entry>;

/// The rules for one type of resource. A name falls under a literal pattern, `*`, and every prefix of it: one look for
/// each length that prefixes have.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct OfType {
    literal: BTreeMap<String, Entries>,
    prefixed: BTreeMap<usize, BTreeMap<String, Entries>>,
}

/// All rules.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Acls(BTreeMap<ResourceType, OfType>);

/// Who wants something.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    /// As in `User:orders`.
    pub principal: &'a str,
    /// The client's address.
    pub host: &'a str,
}

/// A client that may not see every topic.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Viewer {
    /// As in `User:orders`.
    pub principal: String,
    /// The client's address.
    pub host: String,
    /// Whether it may see topics without any rule.
    pub allows_without_rules: bool,
}

impl Viewer {
    /// Whether it may see a topic.
    pub fn sees(&self, acls: &Acls, topic: &str) -> bool {
        let who = Subject { principal: &self.principal, host: &self.host };
        match acls.decide(&who, Operation::Describe, ResourceType::Topic, topic) {
            Verdict::Allowed(_) => true,
            Verdict::NoRules => self.allows_without_rules,
            Verdict::Denied(_) | Verdict::NotAllowed => false,
        }
    }
}

/// What the rules say.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// This rule permits it.
    Allowed(Acl),
    /// This rule forbids it.
    Denied(Acl),
    /// There are rules for the resource, and none permits it.
    NotAllowed,
    /// Nobody has a rule for the resource.
    NoRules,
}

impl Entry {
    fn is_about(&self, who: &Subject<'_>) -> bool {
        (self.principal == who.principal || self.principal == EVERYONE)
            && (self.host == who.host || self.host == WILDCARD)
    }

    fn of(&self, resource_type: ResourceType, name: &str, pattern_type: PatternType) -> Acl {
        Acl {
            resource_type,
            resource_name: name.to_owned(),
            pattern_type,
            principal: self.principal.clone(),
            host: self.host.clone(),
            operation: self.operation,
            permission: self.permission,
        }
    }
}

impl OfType {
    /// Returns the rules that a name falls under, each group with its pattern.
    fn of_name<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, PatternType, &'a Entries)> {
        let wildcard = (name != WILDCARD).then_some(WILDCARD);
        let literal = std::iter::once(name).chain(wildcard).filter_map(|name| self.literal.get_key_value(name));
        let prefixed = self.prefixed.iter().filter_map(|(length, of_length)| {
            // A length inside a character fits no prefix.
            of_length.get_key_value(name.get(..*length)?)
        });
        literal
            .map(|(name, entries)| (name.as_str(), PatternType::Literal, entries))
            .chain(prefixed.map(|(name, entries)| (name.as_str(), PatternType::Prefixed, entries)))
    }

    fn all(&self) -> impl Iterator<Item = (&String, PatternType, &Entries)> {
        let literal = self.literal.iter().map(|(name, entries)| (name, PatternType::Literal, entries));
        let prefixed = self.prefixed.values().flatten();
        literal.chain(prefixed.map(|(name, entries)| (name, PatternType::Prefixed, entries)))
    }
}

impl Acls {
    /// Whether there is no rule at all.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all rules, in order.
    pub fn iter<'a>(&'a self) -> impl Iterator<Item = Acl> + 'a {
        self.0.iter().flat_map(|(kind, rules)| {
            let of_name = move |(name, pattern, entries): (&'a String, PatternType, &'a Entries)| {
                entries.iter().map(move |one| one.of(*kind, name, pattern))
            };
            rules.all().flat_map(of_name)
        })
    }

    /// Returns the rules that a filter finds.
    pub fn find<'a>(&'a self, filter: &'a AclFilter) -> impl Iterator<Item = Acl> + 'a {
        self.iter().filter(|acl| filter.fits(acl))
    }

    /// Decides whether somebody may do something with a resource.
    pub fn decide(&self, who: &Subject<'_>, operation: Operation, kind: ResourceType, name: &str) -> Verdict {
        let Some(rules) = self.0.get(&kind) else { return Verdict::NoRules };
        let mut allowed = None;
        let mut has_rules = false;
        for (pattern, pattern_type, entries) in rules.of_name(name) {
            has_rules = true;
            for entry in entries
                .iter()
                .filter(|entry| entry.is_about(who) && entry.operation.covers(operation, entry.permission))
            {
                match entry.permission {
                    Permission::Deny => return Verdict::Denied(entry.of(kind, pattern, pattern_type)),
                    Permission::Allow => allowed = allowed.or(Some((entry, pattern, pattern_type))),
                }
            }
        }
        match allowed {
            Some((entry, pattern, pattern_type)) => Verdict::Allowed(entry.of(kind, pattern, pattern_type)),
            None if has_rules => Verdict::NotAllowed,
            None => Verdict::NoRules,
        }
    }

    /// Whether somebody may do something with at least one resource of a type, existing or not.
    pub fn allows_any(&self, who: &Subject<'_>, operation: Operation, kind: ResourceType) -> bool {
        let Some(rules) = self.0.get(&kind) else { return false };
        let has = |entries: &Entries, permission| {
            entries.iter().any(|one| {
                one.permission == permission && one.is_about(who) && one.operation.covers(operation, permission)
            })
        };
        // A permission counts unless a rule forbids all that it permits.
        let is_forbidden = |name: &str, pattern: PatternType| {
            rules.of_name(name).any(|(other, other_pattern, entries)| {
                let covers_all = match (pattern, other_pattern) {
                    (PatternType::Prefixed, PatternType::Literal) => other == WILDCARD,
                    // A literal `*` stands for all names, but the prefix `*` only for those that start with it.
                    (PatternType::Literal, PatternType::Prefixed) => name != WILDCARD,
                    _ => true,
                };
                covers_all && has(entries, Permission::Deny)
            })
        };
        rules.all().any(|(name, pattern, entries)| has(entries, Permission::Allow) && !is_forbidden(name, pattern))
    }

    pub(super) fn fold(&mut self, change: &AclChange, is_added: bool) {
        let Some(acl) = read(change) else { return };
        let of_type = self.0.entry(acl.resource_type).or_default();
        let name = acl.resource_name;
        let entry =
            Entry { principal: acl.principal, host: acl.host, operation: acl.operation, permission: acl.permission };
        let length = name.len();
        let names = match acl.pattern_type {
            PatternType::Literal => &mut of_type.literal,
            PatternType::Prefixed => of_type.prefixed.entry(length).or_default(),
        };
        if is_added {
            names.entry(name).or_default().insert(entry);
        } else if let Some(entries) = names.get_mut(&name) {
            entries.remove(&entry);
            if entries.is_empty() {
                names.remove(&name);
            }
        }
        of_type.prefixed.retain(|_, names| !names.is_empty());
        if of_type.literal.is_empty() && of_type.prefixed.is_empty() {
            self.0.remove(&acl.resource_type);
        }
    }
}

/// CreateAcls. Each rule is checked on its own, and one that exists already is no error.
pub(in super::super) fn create(image: &Image, request: &CreateAclsRequest) -> (Vec<Change>, Reply) {
    let mut changes = Vec::new();
    let mut known: BTreeSet<Acl> = BTreeSet::new();
    let result = |creation: &AclCreation| {
        let checked = check_level(image).and_then(|()| checked(creation));
        let (error_code, error_message) = match checked {
            Ok(acl) => {
                let filter = exactly(&acl);
                if image.security.acls.find(&filter).next().is_none() && known.insert(acl.clone()) {
                    changes.push(Kind::Acl(change(&acl)).into());
                }
                (0, None)
            }
            Err(rejection) => error_fields(rejection),
        };
        AclCreationResult { error_code, error_message }
    };
    let results = request.creations.iter().map(result).collect();
    (changes, Reply::CreateAcls(CreateAclsResponse { results, ..CreateAclsResponse::default() }))
}

/// DeleteAcls: removes what each filter finds.
pub(in super::super) fn delete(image: &Image, request: &DeleteAclsRequest) -> (Vec<Change>, Reply) {
    let mut removed: BTreeSet<Acl> = BTreeSet::new();
    let result = |filter: &DeleteAclsFilter| {
        let found = check_level(image).and_then(|()| deletion_filter(filter));
        let mut result = DeleteAclsFilterResult { error_message: None, ..DeleteAclsFilterResult::default() };
        match found {
            Ok(filter) => {
                let found: Vec<Acl> = image.security.acls.find(&filter).collect();
                result.matching_acls = found.iter().map(matching).collect();
                removed.extend(found);
            }
            Err(rejection) => (result.error_code, result.error_message) = error_fields(rejection),
        }
        result
    };
    let filter_results = request.filters.iter().map(result).collect();
    let changes = removed.iter().map(|acl| Kind::AclRemoved(change(acl)).into()).collect();
    (changes, Reply::DeleteAcls(DeleteAclsResponse { filter_results, ..DeleteAclsResponse::default() }))
}

fn invalid<T>(message: &str) -> Result<T, Rejection> {
    Err((ErrorCode::InvalidRequest, message.to_owned()))
}

fn checked(creation: &AclCreation) -> Result<Acl, Rejection> {
    let Some(resource_type) = ResourceType::from_number(creation.resource_type) else {
        return invalid("Invalid resource type");
    };
    let Some(pattern_type) = PatternType::from_number(creation.resource_pattern_type) else {
        return invalid("Invalid pattern type: only LITERAL and PREFIXED can be stored");
    };
    let Some(operation) = Operation::from_number(creation.operation) else { return invalid("Invalid operation type") };
    let Some(permission) = Permission::from_number(creation.permission_type) else {
        return invalid("Invalid permission type");
    };
    if creation.resource_name.is_empty() {
        return invalid("Resource name should not be empty");
    }
    if resource_type == ResourceType::Cluster && creation.resource_name != CLUSTER {
        return invalid("The only valid name for the CLUSTER resource is kafka-cluster");
    }
    if !creation.principal.contains(':') {
        return invalid("Could not parse principal: it has the form TYPE:NAME, as in User:orders");
    }
    Ok(Acl {
        resource_type,
        resource_name: creation.resource_name.clone(),
        pattern_type,
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation,
        permission,
    })
}

fn deletion_filter(filter: &DeleteAclsFilter) -> Result<AclFilter, Rejection> {
    let numbers = [filter.resource_type_filter, filter.pattern_type_filter, filter.operation, filter.permission_type];
    parse_filter(
        numbers,
        [filter.resource_name_filter.as_ref(), filter.principal_filter.as_ref(), filter.host_filter.as_ref()],
    )
}

/// Reads the filter of a request: the numbers of resource type, pattern type, operation and permission, and the names of
/// resource, principal and host.
pub fn parse_filter(numbers: [i8; 4], names: [Option<&String>; 3]) -> Result<AclFilter, (ErrorCode, String)> {
    const ANY: i8 = 1;
    fn part<T>(number: i8, found: Option<T>, what: &str) -> Result<Option<T>, Rejection> {
        if number != ANY && found.is_none() {
            return invalid(&format!("Unknown {what} {number} in the filter"));
        }
        Ok(found)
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

fn exactly(acl: &Acl) -> AclFilter {
    AclFilter {
        resource_type: Some(acl.resource_type),
        resource_name: Some(acl.resource_name.clone()),
        pattern: PatternFilter::Only(acl.pattern_type),
        principal: Some(acl.principal.clone()),
        host: Some(acl.host.clone()),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    }
}

fn matching(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.number(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.number(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
        ..DeleteAclsMatchingAcl::default()
    }
}

pub(super) fn change(acl: &Acl) -> AclChange {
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

fn read(change: &AclChange) -> Option<Acl> {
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
