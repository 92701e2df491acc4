//! The ACLs and quotas of a source. A mirror changes and removes only those that it has added.

use std::collections::BTreeSet;

use highwater_protocol::acl::{Acl, Permission};
use highwater_protocol::error_code::ErrorCode;
use prost::Message;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use super::stored::AddedChange;
use super::{Action, Mirror, Mirrors};
use crate::controller::change::{AclChange, Change, Kind, QuotaChange};
use crate::controller::image::Image;
use crate::controller::security::acls;
use crate::controller::security::quotas::{self, Entity, QuotaKey, Rate};
use crate::rejection::Rejection;

/// What one mirror has added.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Added {
    acls: RedBlackTreeSetSync<Acl>,
    quotas: RedBlackTreeMapSync<(Entity, QuotaKey), Rate>,
}

/// What differs from the source.
#[derive(Clone, PartialEq, Message)]
pub struct Access {
    #[prost(message, repeated, tag = "1")]
    acls: Vec<AclChange>,
    #[prost(message, repeated, tag = "2")]
    removed_acls: Vec<AclChange>,
    /// One without a value is removed.
    #[prost(message, repeated, tag = "3")]
    quotas: Vec<QuotaChange>,
}

/// The changes of an edit, and the image after them.
struct AccessDraft<'a> {
    image: Image,
    mirror: &'a str,
    changes: Vec<Change>,
}

impl Action {
    /// Returns what gives a mirror all these ACLs of its source and no others, unless it has them.
    pub fn acls(image: &Image, mirror: &Mirror, source: &[Acl]) -> Option<Self> {
        let source: BTreeSet<&Acl> = source.iter().collect();
        let mut access = Access::default();
        for acl in &source {
            if takes_acl(image, &mirror.name, acl) {
                access.acls.push(acls::change(acl));
            }
        }
        if let Some(added) = added(image, &mirror.name) {
            for acl in &added.acls {
                // A DENY for a group stays when the mirror stops copying groups, because the ALLOWs beside it stay.
                let is_kept = acl.permission == Permission::Deny && mirror.check_acl(acl).is_err();
                if !source.contains(acl) && !is_kept {
                    access.removed_acls.push(acls::change(acl));
                }
            }
        }
        (access != Access::default()).then_some(Self::Access(access))
    }

    /// Returns the action that makes a mirror's quotas match those of its source, or `None` if nothing has to change.
    /// A quota that was set in this cluster is not overwritten.
    pub fn quotas(image: &Image, mirror: &Mirror, source: &[(Entity, QuotaKey, f64)]) -> Option<Self> {
        let named: BTreeSet<_> = source.iter().map(|(entity, key, _)| (entity, *key)).collect();
        let mut access = Access::default();
        if let Some(added) = added(image, &mirror.name) {
            for (entity, key) in added.quotas.keys() {
                if !named.contains(&(entity, *key)) {
                    access.quotas.push(quotas::stored(entity, *key, None));
                }
            }
        }
        for (entity, key, value) in source {
            if takes_quota(image, &mirror.name, (entity, *key), Some(*value)) {
                access.quotas.push(quotas::stored(entity, *key, Some(*value)));
            }
        }
        (!access.quotas.is_empty()).then_some(Self::Access(access))
    }
}

impl Added {
    pub(super) fn fold(&mut self, change: &AddedChange) {
        if let Some(acl) = change.acl.as_ref().and_then(acls::read) {
            self.acls.insert_mut(acl);
        }
        if let Some(acl) = change.removed_acl.as_ref().and_then(acls::read) {
            self.acls.remove_mut(&acl);
        }
        match change.quota.clone().and_then(quotas::read) {
            Some((entity, key, Some(value))) => self.quotas.insert_mut((entity, key), Rate(value)),
            Some((entity, key, None)) => drop(self.quotas.remove_mut(&(entity, key))),
            None => {}
        }
    }

    pub(super) fn as_changes(&self, mirror: &str) -> Vec<Change> {
        let acls = self.acls.iter().map(|acl| AddedChange { acl: Some(acls::change(acl)), ..empty_change(mirror) });
        let quotas = self.quotas.iter().map(|((entity, key), rate)| AddedChange {
            quota: Some(quotas::stored(entity, *key, Some(rate.0))),
            ..empty_change(mirror)
        });
        acls.chain(quotas).map(Change::from).collect()
    }
}

impl Mirrors {
    /// Returns the ACLs that a mirror has added.
    pub fn added_acls(&self, mirror: &str) -> impl Iterator<Item = &Acl> {
        self.added.get(mirror).into_iter().flat_map(|added| &added.acls)
    }

    /// Returns what the mirrors have added, for a backup. A mirror does not come back, so its source stands in for it.
    pub(in crate::controller) fn added_by_source(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (name, added) in &self.added {
            match self.get(name) {
                Some(mirror) if mirror.is_promoted => {}
                Some(mirror) => changes.extend(added.as_changes(&source_key(mirror))),
                None => changes.extend(added.as_changes(name)),
            }
        }
        changes
    }

    /// Gives a new mirror what a restore has brought of its source's rights, so that it revokes them when the source does.
    pub(super) fn adopt_restored(&mut self, mirror: &Mirror) {
        let key = source_key(mirror);
        if self.get(&mirror.name).is_none()
            && let Some(added) = self.added.get(&key).cloned()
        {
            self.added.remove_mut(&key);
            self.added.insert_mut(mirror.name.clone(), added);
        }
    }

    /// Returns the change that restores one of [`Self::added_by_source`]. The mirror may have been created before the restore.
    pub(in crate::controller) fn restore_added(&self, mut change: AddedChange) -> Change {
        if let Some(mirror) = self.iter().find(|mirror| !mirror.is_promoted && source_key(mirror) == change.mirror) {
            change.mirror.clone_from(&mirror.name);
        }
        change.into()
    }
}

/// No mirror has such a name.
fn source_key(mirror: &Mirror) -> String {
    format!("source/{}", mirror.source_cluster_id)
}

/// Checks that the controller would accept a quota. [`Acl::check`] does that for a rule.
pub fn check_quota(image: &Image, entity: &Entity, key: QuotaKey, value: f64) -> Result<(), String> {
    quotas::restore(image, quotas::stored(entity, key, Some(value))).map(drop).map_err(|rejection| rejection.message)
}

/// Makes all changes or none: an ALLOW without the DENY beside it would open something.
pub(super) fn changes(image: &Image, mirror: &Mirror, access: Access) -> Result<Vec<Change>, Rejection> {
    let mut draft = AccessDraft { image: image.clone(), mirror: &mirror.name, changes: Vec::new() };
    for acl in access.removed_acls {
        draft.remove_acl(acl)?;
    }
    for acl in access.acls {
        draft.add_acl(mirror, acl)?;
    }
    for quota in access.quotas {
        draft.set_quota(quota)?;
    }
    Ok(draft.changes)
}

impl AccessDraft<'_> {
    fn add_acl(&mut self, mirror: &Mirror, change: AclChange) -> Result<(), Rejection> {
        let acl = acls::read(&change).ok_or_else(unknown)?;
        mirror.check_acl(&acl).map_err(|why| {
            Rejection::new(ErrorCode::InvalidRequest, format!("cannot copy an ACL of the source: {why}"))
        })?;
        if takes_acl(&self.image, self.mirror, &acl) {
            for checked in acls::restore(&self.image, &change)? {
                self.push(checked);
            }
            self.push(AddedChange { acl: Some(change), ..empty_change(self.mirror) });
        }
        Ok(())
    }

    /// The rule stays as long as the source of another mirror has it.
    fn remove_acl(&mut self, change: AclChange) -> Result<(), Rejection> {
        let acl = acls::read(&change).ok_or_else(unknown)?;
        if added(&self.image, self.mirror).is_some_and(|added| added.acls.contains(&acl)) {
            self.push(AddedChange { removed_acl: Some(change.clone()), ..empty_change(self.mirror) });
            if !is_of_a_mirror(&self.image, &acl) {
                self.push(Kind::AclRemoved(change));
            }
        }
        Ok(())
    }

    fn set_quota(&mut self, change: QuotaChange) -> Result<(), Rejection> {
        let (entity, key, value) = quotas::read(change.clone()).ok_or_else(unknown)?;
        let is_taken = takes_quota(&self.image, self.mirror, (&entity, key), value);
        if is_taken && value.is_some() {
            for checked in quotas::restore(&self.image, change.clone())? {
                self.push(checked);
            }
        } else if is_taken {
            self.push(Kind::Quota(change.clone()));
        }
        if (is_taken || value.is_none()) && added_quota(&self.image, self.mirror, (&entity, key)) != value {
            self.push(AddedChange { quota: Some(change), ..empty_change(self.mirror) });
        }
        Ok(())
    }

    fn push(&mut self, change: impl Into<Change>) {
        let change = change.into();
        self.image.fold(change.clone());
        self.changes.push(change);
    }
}

/// Whether a rule of the source is missing here, or belongs only to other mirrors. That of an operator stays the operator's.
fn takes_acl(image: &Image, mirror: &str, acl: &Acl) -> bool {
    let is_own = added(image, mirror).is_some_and(|added| added.acls.contains(acl));
    !image.security.acls.contains(acl) || !is_own && is_of_a_mirror(image, acl)
}

fn is_of_a_mirror(image: &Image, acl: &Acl) -> bool {
    image.mirrors.added.values().any(|added| added.acls.contains(acl))
}

/// Whether a quota has another value here, and not one that somebody else has set.
fn takes_quota(image: &Image, mirror: &str, (entity, key): (&Entity, QuotaKey), value: Option<f64>) -> bool {
    let local = image.security.quotas.get(entity, key);
    local != value && (local.is_none() || local == added_quota(image, mirror, (entity, key)))
}

fn added_quota(image: &Image, mirror: &str, (entity, key): (&Entity, QuotaKey)) -> Option<f64> {
    added(image, mirror)?.quotas.get(&(entity.clone(), key)).map(|rate| rate.0)
}

fn added<'a>(image: &'a Image, mirror: &str) -> Option<&'a Added> {
    image.mirrors.added.get(mirror)
}

fn empty_change(mirror: &str) -> AddedChange {
    AddedChange { mirror: mirror.to_owned(), ..AddedChange::default() }
}

fn unknown() -> Rejection {
    Rejection::new(
        ErrorCode::UnsupportedVersion,
        "the controller does not know this kind of ACL or quota: upgrade it".to_owned(),
    )
}
