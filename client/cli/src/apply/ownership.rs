//! The prefixes that files own, and thus what `--prune` may delete.
//!
//! Everything that a file can declare has one name that decides who owns it. What belongs to the whole cluster has the
//! empty name, which only the empty prefix matches. A file writes that prefix as `*`.
//!
//! Invariant: nothing is pruned unless its owner has a table for its kind, so that a wrong file does not delete everything.

use std::collections::BTreeMap;

use clap::ValueEnum;
use highwater_client::admin::{Acl, QuotaEntity, ResourceType, WILDCARD};
use highwater_client::registry::context_of;
use highwater_common::prefix_limits;

use super::Prune;
use super::document::{Entry, Mistake};

/// The characters with which a prefix may end. Without one, `team` would also own `team2.orders`.
const SEPARATORS: [char; 5] = ['.', '-', '_', '/', ':'];

/// What one file says about ownership.
pub(super) struct Claim {
    /// The place of its key `prefix`, or else its first byte.
    pub(super) at: usize,
    /// Its prefixes. The list is empty if it declares none.
    pub(super) prefixes: Vec<String>,
    /// The kinds for which it has a table, even an empty one.
    pub(super) tables: Vec<Prune>,
}

/// What may be pruned in one run.
#[derive(Default)]
pub(super) struct Ownership {
    /// The kinds that are pruned within each prefix.
    pruned: BTreeMap<String, Vec<Prune>>,
    /// A warning for each file that owns nothing, although something is pruned.
    pub(super) warnings: Vec<Mistake>,
}

impl Ownership {
    /// Combines the claims of all files with the kinds that `--prune` names.
    pub(super) fn new(claims: &[Claim], prune: &[Prune]) -> Result<Self, Mistake> {
        let has_prefixes = claims.iter().any(|claim| !claim.prefixes.is_empty());
        let whole_cluster = [String::new()];

        let mut ownership = Self::default();
        for claim in claims {
            let prefixes = if has_prefixes { claim.prefixes.as_slice() } else { whole_cluster.as_slice() };
            let kinds: Vec<Prune> = claim.tables.iter().copied().filter(|kind| prune.contains(kind)).collect();
            if prefixes.is_empty() && !kinds.is_empty() {
                let text = "this file has no prefix, so --prune deletes only within the prefixes of the others";
                ownership.warnings.push(Mistake::new(claim.at, text));
            }
            for prefix in prefixes {
                ownership.check_overlap(prefix).map_err(|why| Mistake::new(claim.at, why))?;
                ownership.pruned.entry(prefix.clone()).or_default().extend_from_slice(&kinds);
            }
        }

        for kind in prune {
            if let Some(table) = empty_table(*kind)
                && !ownership.prunes_any(*kind)
            {
                let name = kind.to_possible_value().expect("none is skipped").get_name().to_owned();
                let owner = if has_prefixes { "file with a prefix" } else { "file" };
                let text = format!(
                    "--prune {name} would delete all, because no {owner} names any: write {table} if you mean that"
                );
                return Err(Mistake { at: None, text });
            }
        }
        Ok(ownership)
    }

    /// Whether something of this kind and name is deleted if no file declares it.
    pub(super) fn prunes(&self, kind: Prune, name: &str) -> bool {
        // Of the prefixes that match, the longest sorts last.
        let owner = self.pruned.iter().rfind(|(prefix, _)| name.starts_with(prefix.as_str()));
        owner.is_some_and(|(_, kinds)| kinds.contains(&kind))
    }

    /// Whether this kind is pruned within any prefix.
    pub(super) fn prunes_any(&self, kind: Prune) -> bool {
        self.pruned.values().any(|kinds| kinds.contains(&kind))
    }

    /// Returns the declared prefixes within which this kind is pruned, without `*`.
    pub(super) fn pruned_prefixes(&self, kind: Prune) -> impl Iterator<Item = &str> {
        let pruned = self.pruned.iter().filter(move |(prefix, kinds)| !prefix.is_empty() && kinds.contains(&kind));
        pruned.map(|(prefix, _)| prefix.as_str())
    }

    /// Rejects a prefix within another. Applied alone, the file with the shorter one would prune for both.
    fn check_overlap(&self, prefix: &str) -> Result<(), String> {
        for other in self.pruned.keys().map(String::as_str) {
            let is_nested = other != prefix && (other.starts_with(prefix) || prefix.starts_with(other));
            if is_nested && !other.is_empty() && !prefix.is_empty() {
                return Err(format!(
                    "the prefixes {prefix:?} and {other:?} overlap: each name can have only one owner"
                ));
            }
        }
        Ok(())
    }
}

/// Parses the key `prefix` of a file, which has one prefix or a list.
pub(super) fn parse_prefixes(entry: &Entry<'_>) -> Result<Vec<String>, Mistake> {
    entry.one_or_more()?.iter().map(|element| element.parsed(parse_prefix)).collect()
}

fn parse_prefix(text: &str) -> Result<String, String> {
    if text == WILDCARD {
        return Ok(String::new());
    }
    let prefix = prefix_limits::prefix(text)?;
    if !prefix.ends_with(SEPARATORS) {
        return Err(format!("{prefix:?} would also own names such as {prefix}2.orders: end it with . - _ / or :"));
    }
    Ok(prefix)
}

/// Returns the name that decides who owns an ACL. An ACL belongs to the owner of its resource, whichever user it names.
pub(super) fn name_of_acl(acl: &Acl) -> &str {
    match acl.resource_type {
        ResourceType::Topic | ResourceType::Group | ResourceType::TransactionalId => &acl.resource_name,
        ResourceType::Cluster | ResourceType::DelegationToken | ResourceType::User => "",
    }
}

/// Returns the name that decides who owns a quota: its user, or else its client id.
pub(super) fn name_of_quota(entity: &QuotaEntity) -> &str {
    let mut names = ["user", "client-id"].into_iter().filter_map(|kind| entity.get(kind)?.as_deref());
    names.next().unwrap_or_default()
}

/// Returns the name that decides who owns a subject. As for its ACLs, its context does not count.
pub(super) fn name_of_subject(subject: &str) -> &str {
    match context_of(subject) {
        Some(context) => &subject[context.len() + "::".len()..],
        None => subject,
    }
}

/// Returns how a file says that it has nothing of a kind. Settings are pruned only from what the files declare.
fn empty_table(kind: Prune) -> Option<&'static str> {
    match kind {
        Prune::Topics => Some("[topics]"),
        Prune::Users => Some("[users]"),
        Prune::UserGroups => Some("[user_groups]"),
        Prune::Acls => Some("acls = []"),
        Prune::Quotas => Some("[quotas]"),
        Prune::Limits => Some("[limits]"),
        Prune::Subscriptions => Some("[subscriptions]"),
        Prune::Settings => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks which of some topics are pruned. Each file has its prefixes, and whether it has a table of topics.
    #[track_caller]
    fn check(files: &[(&[&str], bool)], expected: &[&str]) {
        let mut claims = Vec::new();
        for (prefixes, has_table) in files {
            let prefixes = prefixes.iter().map(|prefix| parse_prefix(prefix).expect("a prefix")).collect();
            claims.push(Claim { at: 0, prefixes, tables: if *has_table { vec![Prune::Topics] } else { Vec::new() } });
        }

        let ownership = Ownership::new(&claims, &[Prune::Topics]).expect("the claims fit together");
        let mut names = vec!["a.x", "a2.x", "b-x", "x"];
        names.retain(|name| ownership.prunes(Prune::Topics, name));
        assert_eq!(names, expected);
    }

    #[test]
    fn only_the_owner_of_a_name_prunes_it() {
        check(&[(&[], true)], &["a.x", "a2.x", "b-x", "x"]);
        check(&[(&["a."], true)], &["a.x"]);
        check(&[(&["a.", "b-*"], true)], &["a.x", "b-x"]);
        check(&[(&["a."], true), (&["a."], false), (&["b-"], false)], &["a.x"]);
        check(&[(&["a."], true), (&[], true)], &["a.x"]);
        check(&[(&["a."], false), (&["*"], true)], &["a2.x", "b-x", "x"]);
    }

    #[test]
    fn quotas_and_subjects_have_the_name_of_their_owner() {
        for (quota, name) in
            [("user:a.x,client:b", "a.x"), ("user:*,client:b", "b"), ("user:*", ""), ("address:10.0.0.7", "")]
        {
            assert_eq!(name_of_quota(&crate::quota::entity(quota).expect(quota)), name);
        }
        assert_eq!(["a.x-value", ":.eu:a.x-value", ":.a.:"].map(name_of_subject), ["a.x-value", "a.x-value", ""]);
    }
}
