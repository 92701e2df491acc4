//! Compares the ACLs, quotas and user groups of a mirror's source with the image, and returns the action that removes
//! the differences.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::acl::{Acl, Permission};

use super::access::{Access, added, takes_acl, takes_quota};
use super::edit::Action;
use super::members::SourceMembers;
use super::stored::Mirror;
use crate::controller::image::Image;
use crate::controller::security::acls;
use crate::controller::security::quotas::{self, Entity, QuotaKey};
use crate::controller::security::stored::MemberChange;

impl Action {
    /// Returns the action that makes a mirror's ACLs match those of its source, or `None` if nothing has to change.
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

    /// Returns the action that makes the copied members of user groups match those of a mirror's source, or `None` if
    /// nothing has to change.
    pub fn members(image: &Image, mirror: &Mirror, source: &BTreeMap<String, BTreeSet<String>>) -> Option<Self> {
        let here = &image.security.user_groups;
        let mut changes = Vec::new();
        // Removals come first, because they free capacity for additions.
        for member in here.members() {
            let is_on_source = source.get(&member.group).is_some_and(|members| members.contains(&member.principal));
            if member.source == mirror.source_cluster_id && !is_on_source {
                changes.push(MemberChange { is_removed: true, ..member });
            }
        }
        for (group, members) in source {
            for principal in members.iter().filter(|principal| !here.contains(group, principal)) {
                changes.push(MemberChange {
                    group: group.clone(),
                    principal: principal.clone(),
                    is_removed: false,
                    source: mirror.source_cluster_id.clone(),
                });
            }
        }
        (!changes.is_empty()).then_some(Self::Members(SourceMembers { changes }))
    }
}
