//! Copies the members of groups of users, if the mirror is asked to.

use highwater_client::admin::UserGroups;
use highwater_client::{Client, Kind};
use highwater_core::controller::holdings::Holding;
use highwater_core::controller::mirrors::Action;
use highwater_protocol::mirror::Severity;

use super::pass::{Pass, is_unsupported};
use crate::mirror::findings::{Finding, FindingKind};

const WITHOUT_GROUPS: &str = "leave out --user-groups";

impl Pass<'_> {
    /// Copies the members of user groups, if the mirror is set to. Returns whether ACLs may be copied afterwards:
    /// without its members, a DENY for a group would deny nobody.
    pub(super) async fn copy_members(&self, client: &Client) -> bool {
        if !self.mirror.copies_user_groups() || self.mirror.is_promoted {
            return true;
        }
        let Some(groups) = self.read_members(client).await else { return false };
        let Some(action) = Action::members(&self.mirrors.cluster.image(), self.mirror, &groups) else { return true };
        self.edit(action).await.inspect_err(|why| self.fail(why)).is_ok()
    }

    /// Records findings about the user groups whose members differ from those on the source.
    pub(super) async fn check_members(&self, client: &Client) {
        if !self.mirror.copies_user_groups() {
            for group in client.admin().list_user_groups(None).await.unwrap_or_default().keys() {
                let message =
                    format!("the members of Group:{group} are not copied: add --user-groups if you need them");
                self.note_left_out(
                    Holding::UserGroups,
                    Finding::new(Severity::Info, FindingKind::User, group, &message),
                );
            }
            return;
        }

        let Some(groups) = self.read_members(client).await else { return };
        for (group, mut members) in self.mirrors.cluster.image().security.user_groups.iter() {
            let Some(theirs) = groups.get(group) else { continue };
            if let Some(member) = members.find(|member| !theirs.contains(*member)) {
                let message = format!(
                    "{member} is in Group:{group} only here, and the members of both clusters get the permissions of both: see `highwater user-group list`"
                );
                self.note(Severity::Warning, FindingKind::User, group, &message);
            }
        }
    }

    /// Reads the source's user groups. If that fails, records the reason in the sync pass and returns `None`.
    async fn read_members(&self, client: &Client) -> Option<UserGroups> {
        match client.admin().list_user_groups(None).await {
            Ok(groups) => return Some(groups),
            Err(error) if error.kind() == Kind::Denied => {
                self.note_right(
                    Severity::Blocking,
                    "",
                    "DESCRIBE on the cluster, to read groups of users",
                    WITHOUT_GROUPS,
                );
            }
            Err(error) if is_unsupported(&error) => {
                let message = format!("the source is no Highwater cluster with groups of users: {WITHOUT_GROUPS}");
                self.note(Severity::Blocking, FindingKind::User, "", &message);
            }
            Err(error) => self.fail(error),
        }
        None
    }
}
