//! Copies ACLs and quotas, and names the users who cannot log in here yet.

use std::collections::BTreeSet;

use highwater_client::admin::{Acl, AclFilter, Permission, Quota, QuotaEntity};
use highwater_client::{Client, Kind, Topic};
use highwater_core::controller::holdings::Holding;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Action, check_quota};
use highwater_core::controller::security::credentials::ScramMechanism;
use highwater_core::controller::security::quotas::{Entity, Name, QuotaKey, address_name};
use highwater_protocol::acl::ResourceType;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::mirror::Severity;

use super::pass::{Pass, is_unsupported};
use super::reach::Reach;
use crate::mirror::findings::{Finding, FindingKind};

const WITHOUT_ACLS: &str = "use --no-acls and write the ACLs here yourself";

/// The ACLs of a mirror's source that this cluster can store.
pub(super) struct SourceAcls {
    pub(super) acls: Vec<Acl>,
    /// Whether these ACLs allow nobody more in this cluster than on the source.
    is_safe: bool,
}

/// The error that the source's ACLs could not be read. The sync pass has already recorded the reason.
pub(super) struct Unreadable;

impl Pass<'_> {
    /// Copies the source's ACLs. Returns whether new topics may be created, which requires that they are protected here
    /// as they are on the source.
    pub(super) async fn copy_acls(&self, client: &Client, topics: &[Topic]) -> bool {
        let SourceAcls { mut acls, is_safe } = match self.read_acls(client, topics).await {
            Ok(Some(read)) => read,
            Ok(None) => return true,
            Err(Unreadable) => return false,
        };
        let image = self.mirrors.cluster.image();
        if !is_safe {
            // Rights are still taken away, but none is added.
            let here: BTreeSet<Acl> = image.security.acls.iter().collect();
            acls.retain(|acl| acl.permission == Permission::Deny || here.contains(acl));
        }
        let Some(action) = Action::acls(&image, self.mirror, &acls) else { return is_safe };
        if let Err(why) = self.edit(action).await {
            // New topics would be open to users that the source denies.
            self.fail(why);
            return false;
        }
        is_safe
    }

    /// Reads the source's ACLs that the mirror copies. Returns `None` if the mirror does not copy ACLs or the source
    /// has them disabled; ACLs that were copied earlier then stay.
    pub(super) async fn read_acls(&self, client: &Client, topics: &[Topic]) -> Result<Option<SourceAcls>, Unreadable> {
        if !self.source.settings.copies_acls || self.mirror.is_promoted {
            return Ok(None);
        }
        let security = &self.mirrors.config.security;
        let is_enforced = security.has_acls && !security.reports_only;
        let all = match client.admin().list_acls(&AclFilter::default()).await {
            Ok(all) => all,
            Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => {
                if is_enforced {
                    let message = "the source has no ACLs, and this cluster enforces them: give its clients permissions with `highwater acl allow`";
                    self.note(Severity::Info, FindingKind::Acl, "", message);
                }
                return Ok(None);
            }
            Err(error) if error.is_retriable() => {
                self.fail(error);
                return Err(Unreadable);
            }
            Err(error) if error.kind() == Kind::Denied => {
                self.note_right(Severity::Blocking, "", "DESCRIBE on the cluster, to read ACLs", WITHOUT_ACLS);
                return Err(Unreadable);
            }
            Err(error) => {
                self.note(
                    Severity::Blocking,
                    FindingKind::Acl,
                    "",
                    &format!("cannot read the source's ACLs ({error}): {WITHOUT_ACLS}"),
                );
                return Err(Unreadable);
            }
        };

        let is_open = !all.is_empty() && !is_enforced;
        if is_open {
            let message = "the source has ACLs, and this cluster enforces none, so everybody could read the copies: start all nodes with --tls \
                           or authorizer.class.name, or accept that with --no-acls";
            self.note(Severity::Blocking, FindingKind::Acl, "", message);
        } else if !is_enforced {
            let message = "the source checks permissions, and this cluster does not, so everybody can read the copies";
            self.note(Severity::Warning, FindingKind::Acl, "", message);
        } else if !all.is_empty() && security.allows_without_rules {
            let message = "allow.everyone.if.no.acl.found is true here, so everybody may use a topic without ACLs: check that the source has \
                           the same setting";
            self.note(Severity::Info, FindingKind::Acl, "", message);
        }
        let wanted = if self.source.settings.narrows_rights() { self.narrow(client, topics, all).await? } else { all };
        let mut read = self.storable(wanted);
        self.check_local_rules(&read.acls, topics);
        read.is_safe &= !is_open;
        Ok(Some(read))
    }

    /// Warns of ALLOW rules that exist here but not among the source's ACLs (`theirs`). A former active site still has
    /// its old rules, including those that were revoked since.
    fn check_local_rules(&self, theirs: &[Acl], topics: &[Topic]) {
        let mut mirrored = Reach::default();
        for topic in topics {
            mirrored.add_name(ResourceType::Topic, &topic.name);
        }

        let image = self.mirrors.cluster.image();
        let theirs: BTreeSet<&Acl> = theirs.iter().collect();
        for acl in image.security.acls.iter() {
            let is_about_others = self.source.settings.narrows_rights() && !mirrored.touches(&acl);
            if acl.permission != Permission::Allow || theirs.contains(&acl) || is_about_others {
                continue;
            }
            let message = format!(
                "{} is only here, and the mirror removes only its own: see `highwater acl list`",
                described(&acl)
            );
            self.note(Severity::Warning, FindingKind::LocalAcl, &acl.principal, &message);
        }
    }

    fn storable(&self, all: Vec<Acl>) -> SourceAcls {
        let mut read = SourceAcls { acls: Vec::new(), is_safe: true };
        for acl in all {
            let Err(why) = self.mirror.check_acl(&acl) else {
                self.check_host(&acl);
                read.acls.push(acl);
                continue;
            };

            let Acl { permission, principal, .. } = &acl;
            let rule = described(&acl);
            // Without its only ALLOW, a resource may be open to all.
            if *permission == Permission::Deny || self.mirrors.config.security.allows_without_rules {
                let message = format!("{rule} cannot be copied ({why}): replace it on the source, or {WITHOUT_ACLS}");
                self.note(Severity::Blocking, FindingKind::Acl, principal, &message);
                read.is_safe = false;
            } else {
                self.note(Severity::Warning, FindingKind::Acl, principal, &format!("{rule} is not copied: {why}"));
            }
        }
        read
    }

    fn check_host(&self, acl: &Acl) {
        if acl.permission == Permission::Allow && acl.host.contains('/') {
            let rule = described(acl);
            let message =
                format!("{rule} names the network {}, which matches nobody in older releases of Kafka", acl.host);
            self.note(Severity::Warning, FindingKind::Acl, &acl.principal, &message);
        }
    }

    /// Copies quotas, and reports what else the source's clients would miss here, such as users.
    pub(super) async fn copy_clients(&self) -> Result<(), String> {
        self.copy_quotas().await?;
        let client = self.source.client().await?;
        self.check_left_out(&client).await?;
        self.check_deleted_offsets(&client).await
    }

    pub(super) async fn copy_quotas(&self) -> Result<(), String> {
        let Some(quotas) = self.read_quotas(&self.source.client().await?).await? else { return Ok(()) };
        let Some(action) = Action::quotas(&self.mirrors.cluster.image(), self.mirror, &quotas) else { return Ok(()) };
        self.edit(action).await?;
        Ok(())
    }

    /// Reads the source's quotas that the mirror copies. Returns `None` if the mirror copies no quotas, or if the
    /// source refuses to list them.
    pub(super) async fn read_quotas(&self, client: &Client) -> Result<Option<Vec<(Entity, QuotaKey, f64)>>, String> {
        if !self.source.settings.copies_quotas || self.mirror.is_promoted {
            return Ok(None);
        }
        let all = match client.admin().list_quotas().await {
            Ok(all) => all,
            Err(error) if error.is_retriable() => return Err(error.to_string()),
            Err(error) if error.kind() == Kind::Denied => {
                self.note_right(
                    Severity::Warning,
                    "",
                    "DESCRIBE_CONFIGS on the cluster, to read quotas",
                    "use --no-quotas",
                );
                return Ok(None);
            }
            Err(error) => {
                let message = format!(
                    "cannot read the source's quotas ({error}): use --no-quotas, and `highwater quota set` here"
                );
                self.note(Severity::Warning, FindingKind::Quota, "", &message);
                return Ok(None);
            }
        };

        let image = self.mirrors.cluster.image();
        let mut quotas = Vec::new();
        let narrows = self.source.settings.narrows_rights() && self.mirrors.security.authorizer().has_acls();
        let others = if narrows { self.users_of_other_topics(&image) } else { BTreeSet::new() };
        for Quota { entity, limits } in all {
            let user = entity.get("user").and_then(Option::as_ref);
            if narrows && user.is_none_or(|user| others.contains(&format!("User:{user}"))) {
                let name = entity_name(&entity);
                let message = format!(
                    "the quotas of {name} are not copied, because they could slow down the clients of other topics"
                );
                self.note(Severity::Warning, FindingKind::Quota, &name, &message);
                continue;
            }
            for (key, value) in limits {
                match storable_quota(&image, &entity, &key, value) {
                    Ok(quota) => quotas.push(quota),
                    Err(why) => {
                        let name = entity_name(&entity);
                        let message = format!("the quota {key} of {name} is not copied: {why}");
                        self.note(Severity::Warning, FindingKind::Quota, &name, &message);
                    }
                }
            }
        }
        Ok(Some(quotas))
    }

    pub(super) async fn check_users(&self, client: &Client) -> Result<(), String> {
        let users = match client.admin().list_users().await {
            Ok(users) => users,
            Err(error) if error.is_retriable() => return Err(error.to_string()),
            Err(error) => {
                let why = if is_unsupported(&error) {
                    "does not list its users"
                } else {
                    "does not let the mirror's login list its users"
                };
                let message =
                    format!("the source {why}: make sure that each can log in here, see `highwater user list`");
                self.note(Severity::Info, FindingKind::User, "", &message);
                return Ok(());
            }
        };

        let image = self.mirrors.cluster.image();
        let own_user = self.mirror.settings.get("source.sasl.username");
        let severity = if self.mirrors.security.authorizer().has_acls() { Severity::Warning } else { Severity::Info };
        for user in users.iter().filter(|user| Some(&user.name) != own_user) {
            let mut missing = Vec::new();
            for mechanism in ScramMechanism::ALL {
                let is_on_source = user.mechanisms.iter().any(|(theirs, _)| theirs.name() == mechanism.name());
                if is_on_source && image.security.credentials.get(&user.name, mechanism).is_none() {
                    missing.push(mechanism.name());
                }
            }

            if !missing.is_empty() {
                let message = format!(
                    "user {} has no password for {} here, and no source reveals one: see `highwater user import` for Kafka, or `user create`",
                    user.name,
                    missing.join(" and ")
                );
                self.note_left_out(Holding::Users, Finding::new(severity, FindingKind::User, &user.name, &message));
            }
        }
        Ok(())
    }
}

fn storable_quota(
    image: &Image,
    names: &QuotaEntity,
    key: &str,
    value: f64,
) -> Result<(Entity, QuotaKey, f64), String> {
    let mut entity = Entity::default();
    for (kind, name) in names {
        let (part, name) = match kind.as_str() {
            "user" => (&mut entity.user, name.clone()),
            "client-id" => (&mut entity.client_id, name.clone()),
            "ip" => (&mut entity.ip, name.clone().map(|text| text.parse().map_or(text, address_name))),
            _ => return Err(format!("Highwater has no quotas for a {kind}")),
        };
        *part = Some(name.map_or(Name::Default, Name::Only));
    }

    let key = QuotaKey::from_name(key).ok_or("Highwater has no such quota")?;
    check_quota(image, &entity, key, value)?;
    Ok((entity, key, value))
}

/// Formats a quota entity, as in `client-id:*,user:alice`.
fn entity_name(entity: &QuotaEntity) -> String {
    let mut parts = Vec::new();
    for (kind, name) in entity {
        parts.push(format!("{kind}:{}", name.as_deref().unwrap_or("*")));
    }
    parts.join(",")
}

pub(super) fn described(Acl { permission, operation, principal, resource_type, resource_name, .. }: &Acl) -> String {
    format!("the ACL {permission} {operation} for {principal} on {resource_type} {resource_name}")
}
