//! Push subscriptions, as the controller keeps them.
//!
//! The node that a client asks makes the next revision of a subscription, because only it can check rights, resolve the
//! start and draw a secret. The controller stores that revision if it follows the one that it has. So what was checked
//! is what is stored, and a repeated request changes nothing.

mod backup;
mod edit;
mod endpoint;
mod letter_owner;
mod names;
pub(super) mod owner_state;
mod settings;
pub(super) mod state;
pub(super) mod stored;

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

pub use self::edit::{Edit, Edited};
pub use self::endpoint::{SECRET_BYTES, SigningKey, origin_of};
pub use self::letter_owner::LETTER_OWNER;
pub use self::names::not_found;
use self::names::{check_name, exists};
use self::settings::DEAD_LETTER;
pub use self::settings::{
    DeliverySettings, Exhausted, Order, PayloadFormat, Retry, SECRET_URL, START, SettingValue, URL, is_public_setting,
};
pub use self::state::{Owner, Subscription};
pub use self::stored::OwnerState;
use super::change::{Change, Kind};
use super::errors::rejected;
use super::image::Image;
use crate::rejection::Rejection;

/// Most subscriptions of a cluster.
pub const SUBSCRIPTIONS: usize = 1000;
/// Most pairs of a subscription and one of its partitions in a cluster. Each takes memory on the partition's leader.
const SUBSCRIBED_PARTITIONS: usize = 100_000;
/// The error for a revision that does not directly follow the stored revision. The node retries with a new revision
/// based on its newer image.
pub const CONFLICT: ErrorCode = ErrorCode::InvalidUpdateVersion;

impl Subscription {
    fn partition_count(&self, image: &Image) -> usize {
        self.topics.iter().filter_map(|name| image.topic(name)).map(|topic| topic.partitions.len()).sum()
    }
}

/// Checks that `share.version` allows queues, which subscriptions are built on.
pub fn check_level(image: &Image) -> Result<(), Rejection> {
    if image.share_version() >= 1 {
        return Ok(());
    }
    let message = "subscriptions need share.version 1: upgrade all nodes, then run `highwater cluster upgrade finish`";
    Err(Rejection::new(ErrorCode::UnsupportedVersion, message.to_owned()))
}

/// Checks that the controller would store this revision.
pub fn check(image: &Image, new: &Subscription) -> Result<(), Rejection> {
    check_level(image)?;
    check_name(&new.name)?;
    if let Err(why) = &new.settings {
        return Err(Rejection::new(ErrorCode::InvalidConfig, why.clone()));
    }
    if new.given.contains_key(SECRET_URL) && !image.has_secret_urls() {
        let message =
            "a secret URL needs highwater.version 17: upgrade all nodes, then run `highwater cluster upgrade finish`";
        return Err(Rejection::new(ErrorCode::UnsupportedVersion, message.to_owned()));
    }
    new.check_secrets()?;
    if !new.is_paused {
        new.check_owner(image)?;
    }
    check_cycle(image, new)?;
    check_partitions(image, new)?;

    match image.subscription(&new.name) {
        Some(old) if old == new => Ok(()),
        Some(old) if old.id == new.id && old.revision.checked_add(1) == Some(new.revision) => Ok(()),
        Some(old) if old.id != new.id && new.revision == 1 => Err(exists(&new.name)),
        Some(_) => {
            Err(Rejection::new(CONFLICT, format!("subscription {} was changed at the same time: try again", new.name)))
        }
        None if new.revision > 1 => Err(not_found(&new.name)),
        None if image.subscriptions().count() >= SUBSCRIPTIONS => {
            let message =
                format!("the cluster has {SUBSCRIPTIONS} subscriptions, which is the limit: delete one first");
            Err(Rejection::new(ErrorCode::PolicyViolation, message))
        }
        None => Ok(()),
    }
}

/// Checks the limit on the total number of partitions of all subscriptions, but only if `new` adds partitions. The
/// total may already exceed the limit, because topics can grow.
fn check_partitions(image: &Image, new: &Subscription) -> Result<(), Rejection> {
    let before = image.subscription(&new.name).map_or(0, |old| old.partition_count(image));
    let added = new.partition_count(image).saturating_sub(before);
    if added == 0 {
        return Ok(());
    }

    let stored: usize = image.subscriptions().map(|subscription| subscription.partition_count(image)).sum();
    let total = stored + added;
    if total <= SUBSCRIBED_PARTITIONS {
        return Ok(());
    }
    let message = format!(
        "all subscriptions together would have {total} partitions, and the limit is {SUBSCRIBED_PARTITIONS}: name fewer \
         topics, or delete a subscription"
    );
    Err(Rejection::new(ErrorCode::PolicyViolation, message))
}

/// Checks that no dead letter comes back through other subscriptions. A record that fails in all of them would
/// circulate forever.
fn check_cycle(image: &Image, new: &Subscription) -> Result<(), Rejection> {
    let Some(letters) = new.setting(DEAD_LETTER) else { return Ok(()) };
    let mut leads_to: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for other in image.subscriptions().filter(|other| other.name != new.name) {
        let Some(next) = other.setting(DEAD_LETTER) else { continue };
        for topic in &other.topics {
            leads_to.entry(topic.as_str()).or_default().push(next);
        }
    }

    let mut reached = vec![letters];
    while let Some(topic) = reached.pop() {
        for next in leads_to.remove(topic).unwrap_or_default() {
            if new.topics.iter().any(|own| own == next) {
                let message = format!(
                    "{DEAD_LETTER}={letters}: other subscriptions lead its records back to {next}: name another topic"
                );
                return Err(Rejection::new(ErrorCode::InvalidConfig, message));
            }
            reached.push(next);
        }
    }
    Ok(())
}

/// Stores a new subscription, or the next revision of one.
pub(super) fn put(image: &Image, new: &Subscription) -> (Vec<Change>, Result<(), Rejection>) {
    match check(image, new) {
        Ok(()) if image.subscription(&new.name) == Some(new) => (Vec::new(), Ok(())),
        Ok(()) => (vec![Kind::Subscription(Box::new(new.as_change())).into()], Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

/// Deletes a subscription, unless it is gone. A later one of the same name stays.
pub(super) fn delete(image: &Image, name: &str, id: Uuid) -> (Vec<Change>, Result<(), Rejection>) {
    let mut changes = Vec::new();
    if image.subscription(name).is_some_and(|subscription| subscription.id == id) {
        changes.push(Kind::SubscriptionDeleted(name.to_owned()).into());
    }
    (changes, Ok(()))
}
