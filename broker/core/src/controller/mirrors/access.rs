//! The ACLs and quotas of a source. A mirror changes and removes only those that it has added.

use highwater_protocol::acl::Acl;
use highwater_protocol::error_code::ErrorCode;
use prost::Message;

use super::state::{Added, empty_change};
use super::stored::{AddedChange, Mirror};
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;
use crate::controller::security::quotas::{self, Entity, QuotaKey};
use crate::controller::security::stored::{AclChange, QuotaChange};
use crate::controller::security::{acl_edits, acls, quota_edits};
use crate::rejection::Rejection;

/// The ACLs and quotas that have to change for this cluster to match a mirror's source.
#[derive(Clone, PartialEq, Message)]
pub struct Access {
    #[prost(message, repeated, tag = "1")]
    pub(super) acls: Vec<AclChange>,
    #[prost(message, repeated, tag = "2")]
    pub(super) removed_acls: Vec<AclChange>,
    /// The quotas to set. A quota without a value is removed.
    #[prost(message, repeated, tag = "3")]
    pub(super) quotas: Vec<QuotaChange>,
}

/// The changes of an edit, and the image after them.
struct AccessDraft<'a> {
    image: Image,
    mirror: &'a str,
    changes: Vec<Change>,
}

/// Checks that the controller would accept a quota. [`Acl::check`] does that for a rule.
pub fn check_quota(image: &Image, entity: &Entity, key: QuotaKey, value: f64) -> Result<(), String> {
    quota_edits::restore(image, quotas::stored(entity, key, Some(value)))
        .map(drop)
        .map_err(|rejection| rejection.message)
}

/// Returns all changes of ACLs and quotas, or rejects them all: an ALLOW without the DENY beside it would grant too
/// much.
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
            for checked in acl_edits::restore(&self.image, &change)? {
                self.push(checked);
            }
            self.push(AddedChange { acl: Some(change), ..empty_change(self.mirror) });
        }
        Ok(())
    }

    /// Removes a rule that this mirror has added. The rule stays in force as long as the source of another mirror has
    /// it.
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
            for checked in quota_edits::restore(&self.image, change.clone())? {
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

/// Whether a mirror takes ownership of a rule of its source: the rule is missing here, or only other mirrors have added
/// it. An operator's rule stays the operator's.
pub(super) fn takes_acl(image: &Image, mirror: &str, acl: &Acl) -> bool {
    let is_own = added(image, mirror).is_some_and(|added| added.acls.contains(acl));
    !image.security.acls.contains(acl) || !is_own && is_of_a_mirror(image, acl)
}

fn is_of_a_mirror(image: &Image, acl: &Acl) -> bool {
    image.mirrors.added.values().any(|added| added.acls.contains(acl))
}

/// Whether a mirror changes a quota: the local value differs, and is missing or was set by this mirror.
pub(super) fn takes_quota(image: &Image, mirror: &str, (entity, key): (&Entity, QuotaKey), value: Option<f64>) -> bool {
    let local = image.security.quotas.get(entity, key);
    local != value && (local.is_none() || local == added_quota(image, mirror, (entity, key)))
}

fn added_quota(image: &Image, mirror: &str, (entity, key): (&Entity, QuotaKey)) -> Option<f64> {
    added(image, mirror)?.quotas.get(&(entity.clone(), key)).map(|rate| rate.0)
}

pub(super) fn added<'a>(image: &'a Image, mirror: &str) -> Option<&'a Added> {
    image.mirrors.added.get(mirror)
}

fn unknown() -> Rejection {
    Rejection::new(
        ErrorCode::UnsupportedVersion,
        "the controller does not know this kind of ACL or quota: upgrade it".to_owned(),
    )
}
