//! Warnings about what the nodes do for users: things that have lost their owner, or that an older release has set up with more rights.

use highwater_core::config::declared::group::LETTER_TOPIC;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::controller::subscriptions::{LETTER_OWNER, OwnerState};
use highwater_core::rejection::Rejection;
use highwater_features::mirror::settings::copies_all_acls_unasked;
use highwater_features::server::Server;
use highwater_services::security::Session;
use highwater_text::terminal::escaped;

/// Maximum number of health warnings of one kind.
const WARNINGS: usize = 20;

/// Returns the health warnings about the owners of subscriptions, dead letters and mirrors, with whose permissions the
/// nodes act. Only the controller's leader returns any, so that each is shown once.
pub(super) fn current(server: &Server) -> Vec<String> {
    let image = server.image();
    if server.node().controller().serving().is_none() {
        return Vec::new();
    }

    let mut kinds = vec![subscriptions(&image)];
    if server.security().authorizer().has_acls() {
        kinds.extend([dead_letters(&image), mirrors(&image)]);
    }
    kinds.iter().flat_map(|warnings| warnings.iter().take(WARNINGS)).map(|warning| escaped(warning)).collect()
}

fn subscriptions(image: &Image) -> Vec<String> {
    let mut warnings = Vec::new();
    for subscription in image.subscriptions() {
        if let Err(Rejection { message, .. }) = subscription.check_owner(image) {
            warnings.push(message);
        }

        let name = &subscription.name;
        let owner = &subscription.owner;
        let is_user = !owner.is_administrator && !Session::of_owner(owner).is_anonymous();
        let may_be_deleted = subscription.owner_state == OwnerState::Unknown && !subscription.has_owner_password(image);
        if is_user && may_be_deleted && !subscription.is_paused {
            warnings.push(format!(
                "subscription {name} delivers for {}, who has no password here and may have been deleted: pause it, or let its \
                 owner confirm it with `highwater subscription alter {name} --url URL`",
                owner.principal
            ));
        }
    }
    warnings
}

fn dead_letters(image: &Image) -> Vec<String> {
    let mut warnings = Vec::new();
    for group in image.configured_resources(ResourceType::Group) {
        let settings = image.settings(ResourceType::Group, group);
        if let Some(topic) = LETTER_TOPIC.get(settings)
            && !settings.contains_key(LETTER_OWNER)
        {
            let argument = shlex::try_quote(group).unwrap_or_default();
            warnings.push(format!(
                "the dead letters of group {group} are written with the permissions of the nodes: ask its team to run \
                 `highwater group alter {argument} --set {LETTER_TOPIC}={topic}`"
            ));
        }
    }
    warnings
}

fn mirrors(image: &Image) -> Vec<String> {
    let mut warnings = Vec::new();
    for mirror in image.mirrors.iter() {
        let name = &mirror.name;
        if image.mirrors.added_acls(name).next().is_some() && copies_all_acls_unasked(mirror) {
            warnings.push(format!(
                "mirror {name} copies some topics, but all ACLs of its source: narrow them with `highwater mirror alter {name} \
                 --unset all-acls`, or keep them with --all-acls"
            ));
        }
    }
    warnings
}
