//! A set of resources, and the part of an ACL that lies in it.

use std::collections::BTreeSet;

use highwater_protocol::acl::{Acl, PatternType, ResourceType};

/// A sorted set of ACL resources, each given by a literal name or a prefix.
#[derive(Default)]
pub(super) struct Reach(BTreeSet<(ResourceType, String, PatternType)>);

/// Returns the prefix of the resource names that an ACL matches, which is empty for `*`. Returns `None` for an ACL on a
/// single name.
pub(super) fn prefix_of(acl: &Acl) -> Option<&str> {
    match acl.pattern_type {
        PatternType::Prefixed => Some(&acl.resource_name),
        _ if acl.resource_name == "*" => Some(""),
        _ => None,
    }
}

impl Reach {
    pub(super) fn add_name(&mut self, kind: ResourceType, name: &str) {
        // A group may have this name, but in an ACL it stands for all.
        if name != "*" && !name.is_empty() {
            self.0.insert((kind, name.to_owned(), PatternType::Literal));
        }
    }

    /// Adds the resources that an ACL matches, unless it matches all resources of its type.
    pub(super) fn add(&mut self, acl: &Acl) {
        if prefix_of(acl) != Some("") {
            self.0.insert((acl.resource_type, acl.resource_name.clone(), acl.pattern_type));
        }
    }

    pub(super) fn has_name(&self, kind: ResourceType, name: &str) -> bool {
        self.0.contains(&(kind, name.to_owned(), PatternType::Literal)) || self.has_prefix_of(kind, name)
    }

    fn has_prefix_of(&self, kind: ResourceType, name: &str) -> bool {
        let mut prefixes = (1..=name.len()).filter_map(|length| name.get(..length));
        prefixes.any(|prefix| self.0.contains(&(kind, prefix.to_owned(), PatternType::Prefixed)))
    }

    /// Whether this set contains all resources that an ACL matches.
    pub(super) fn covers(&self, acl: &Acl) -> bool {
        match prefix_of(acl) {
            Some(prefix) => self.has_prefix_of(acl.resource_type, prefix),
            None => self.has_name(acl.resource_type, &acl.resource_name),
        }
    }

    /// Whether this set contains any resource that an ACL matches.
    pub(super) fn touches(&self, acl: &Acl) -> bool {
        self.covers(acl) || self.parts_of(acl).next().is_some()
    }

    /// Narrows a prefix or wildcard ACL to this set: returns a copy of the ACL for each name and prefix in the set that
    /// it matches.
    pub(super) fn parts_of(&self, acl: &Acl) -> impl Iterator<Item = Acl> {
        let within = prefix_of(acl).into_iter().flat_map(move |prefix| {
            let from_prefix = self.0.range((acl.resource_type, prefix.to_owned(), PatternType::Literal)..);
            from_prefix.take_while(move |(kind, name, _)| *kind == acl.resource_type && name.starts_with(prefix))
        });
        within
            .filter(|(kind, name, pattern)| *pattern == PatternType::Prefixed || !self.has_prefix_of(*kind, name))
            .map(|(_, name, pattern)| Acl { resource_name: name.clone(), pattern_type: *pattern, ..acl.clone() })
    }
}
