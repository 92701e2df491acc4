//! What the restore of a cluster, or of one topic, does not carry.

use highwater_core::controller::backup::SavedState;
use highwater_core::controller::holdings::Holding;
use highwater_core::controller::image::Image;

use super::report::Report;

/// Adds warnings about what the restore of a cluster does not bring back: passwords of users, secrets of subscriptions,
/// and mirrors.
pub(super) fn of_cluster(state: &SavedState, after: &Image, report: &mut Report) {
    for holding in Holding::all() {
        match holding {
            Holding::Users => {
                let users = state.users.iter().filter(|user| after.security.credentials.of_user(user).is_none());
                let message = "A backup has no passwords. Create these users again with `highwater user create`";
                report.warn_until_back("users", message, holding, users.map(|user| (user.clone(), user.clone())));
            }
            Holding::Subscriptions => {
                let paused = after.subscriptions().filter(|subscription| !subscription.missing.is_empty());
                let subjects = paused.map(|subscription| {
                    let secrets = Vec::from_iter(subscription.missing.iter().cloned()).join(", ");
                    (subscription.name.clone(), format!("{} ({secrets})", subscription.name))
                });
                let message = "These subscriptions come back paused. Set what they lack with `highwater subscription alter`, and resume them";
                report.warn_until_back("subscriptions", message, holding, subjects);
            }
            Holding::Mirrors => {
                if state.may_hide_copied_rights() {
                    let message = "The backup does not say which ACLs and quotas these mirrors had copied, so a new mirror never revokes them. \
                                   Remove them with `highwater acl remove` before you create it";
                    report.warn_until_dismissed("copied_rights", message, state.mirrors.iter().cloned());
                }

                let message = "These mirrors do not come back. Their topics do, as ordinary ones that no longer follow their source";
                report.warn_until_back(
                    "mirrors",
                    message,
                    holding,
                    state.mirrors.iter().map(|name| (name.clone(), name.clone())),
                );
            }
            // These are carried. The step that does so names each one that it cannot.
            Holding::Acls
            | Holding::Quotas
            | Holding::UserGroups
            | Holding::Limits
            | Holding::ClusterSettings
            | Holding::GroupSettings
            | Holding::Schemas
            | Holding::Topics
            | Holding::Offsets => {}
        }
    }
}

/// Adds a warning about what a topic loses when it is restored under a new name: ACLs, subscriptions, group offsets and
/// its mirror.
pub(super) fn of_topic(report: &mut Report) {
    let left_out = Holding::all().filter_map(|holding| match holding {
        Holding::Acls => Some("ACLs"),
        Holding::Subscriptions => Some("subscriptions"),
        Holding::Offsets => Some("offsets of groups"),
        Holding::Mirrors => Some("mirror"),
        Holding::Topics | Holding::Schemas => None,
        // These belong to no topic.
        Holding::Quotas
        | Holding::Users
        | Holding::UserGroups
        | Holding::Limits
        | Holding::ClusterSettings
        | Holding::GroupSettings => None,
    });
    let list = left_out.collect::<Vec<_>>().join(", ");
    report.warn("not_applied", format!("These do not come along: {list}. The topic gets those of its new name"));
}
