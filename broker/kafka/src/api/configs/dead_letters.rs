//! A client that sets up the dead letters of a share group has to be allowed to write them, and becomes their owner.

use highwater_core::config::declared::group::{LETTER_COPY_RECORD, LETTER_TOPIC};
use highwater_core::controller::image::ResourceType;
use highwater_core::controller::subscriptions::LETTER_OWNER;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::security::access::Resource;

use crate::api::request::rights::Rights;

/// How a config change affects a group's [`LETTER_OWNER`], the user with whose permissions its dead letters are
/// written.
pub(super) enum OwnerChange {
    None,
    Set(String),
    Remove,
}

/// Checks the dead letter settings in a config change of a group, and returns how the owner of its dead letters
/// changes. A user who sets up dead letters must be allowed to write to their topic. A setting without a value is being
/// removed.
pub(super) fn check<'a>(
    rights: &Rights<'a>,
    kind: i8,
    group: &str,
    settings: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> Result<OwnerChange, Rejection> {
    if kind != ResourceType::Group.number() {
        return Ok(OwnerChange::None);
    }

    let mut topic = LETTER_TOPIC.get(rights.image.settings(ResourceType::Group, group));
    let mut sets_up = false;
    for (name, value) in settings {
        if name == LETTER_OWNER {
            return Err(Rejection::new(ErrorCode::InvalidConfig, format!("Unknown group config name: {name}")));
        }
        if name == LETTER_TOPIC.name() {
            topic = value.and_then(|value| LETTER_TOPIC.parse(value)).flatten();
            sets_up = true;
        }
        // This shows the records to all readers of the topic.
        if name == LETTER_COPY_RECORD.name() {
            sets_up |= value.and_then(|value| LETTER_COPY_RECORD.parse(value)) == Some(true);
        }
    }
    let Some(topic) = topic else { return Ok(OwnerChange::None) };
    if !sets_up {
        return Ok(OwnerChange::None);
    }

    let context = rights.context;
    if let Err(Rejection { code, message: denial }) =
        context.require_as_owner(Operation::Write, Resource::Topic(&topic))
    {
        return Err(Rejection::new(
            code,
            format!("dead letters are written with the permissions of the user who sets them up: {denial}"),
        ));
    }

    // Once such a cluster is secured, an anonymous owner would stop the queue.
    let is_open = context.session.is_anonymous() && !context.server.security().authorizer().has_acls();
    if is_open {
        return Ok(OwnerChange::Remove);
    }
    Ok(OwnerChange::Set(context.as_owner().as_setting()))
}
