//! Push subscriptions, as the controller keeps them.
//!
//! The node that a client asks makes the next revision of a subscription, because only it can check rights, resolve the
//! start and draw a secret. The controller stores that revision if it follows the one that it has. So what was checked is
//! what is stored, and a repeated request changes nothing.

mod backup;
mod edit;
mod endpoint;
mod letter_owner;
mod owner_state;
mod settings;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::user_group::TokenGroups;
use uuid::Uuid;

pub use self::edit::{Edit, Edited};
pub use self::endpoint::{SECRET_BYTES, SigningKey, origin_of};
pub use self::letter_owner::LETTER_OWNER;
pub use self::owner_state::OwnerState;
pub(super) use self::owner_state::pause_those_of;
use self::settings::DEAD_LETTER;
pub use self::settings::{
    DeliverySettings, Exhausted, Order, PayloadFormat, Retry, SECRET_URL, START, SettingValue, URL, is_public_setting,
};
pub(super) use self::stored::{DeletedSubscription, SubscriptionChange};
use super::change::{Change, Kind};
use super::image::Image;
use super::rejected;
use super::topics::check_topic_name;
use crate::config::Settings;
use crate::rejection::Rejection;

/// Most subscriptions of a cluster.
pub const SUBSCRIPTIONS: usize = 1000;
/// Most pairs of a subscription and one of its partitions in a cluster. Each takes memory on the partition's leader.
const SUBSCRIBED_PARTITIONS: usize = 100_000;
/// The error for a revision that does not follow the stored one. The node makes another from its newer image.
pub const CONFLICT: ErrorCode = ErrorCode::InvalidUpdateVersion;

/// A push subscription. Its name is also the id of its share group.
#[derive(Clone, PartialEq, Eq)]
pub struct Subscription {
    /// The name.
    pub name: String,
    /// A subscription that is created again gets a new id.
    pub id: Uuid,
    /// Is 1 at creation, and rises by one with each change.
    pub revision: u64,
    /// Whether delivery is paused. Only then may its group be reset.
    pub is_paused: bool,
    /// The names of its topics, which need not exist.
    pub topics: Vec<String>,
    /// The user who last changed the subscription's settings.
    pub owner: Owner,
    /// Whether that user was deleted since.
    pub owner_state: OwnerState,
    /// Where the queues begin, by topic id and partition. All others begin at 0.
    pub starts: BTreeMap<Uuid, Vec<i64>>,
    /// The settings, or why this release cannot use them.
    pub settings: Result<DeliverySettings, String>,
    /// The secret settings that it lacks since a restore. It stays paused until there are none.
    pub missing: BTreeSet<String>,
    /// The settings as they were given, secrets included.
    given: Settings,
    /// The secret before the current one, and until when it signs too, in ms since 1970.
    replaced_secret: Option<(String, i64)>,
}

/// The client whose rights and quotas a subscription has, or the dead letters of a share group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Owner {
    /// As in `User:billing`.
    pub principal: String,
    /// The address of its request.
    pub address: IpAddr,
    /// Whether it had the certificate of a node, which may do everything.
    pub is_administrator: bool,
    /// Whether it had a token that may name groups.
    pub has_token: bool,
}

impl Owner {
    /// The nodes would never learn that the provider has changed the user's groups. So none of them allows anything, and each may deny.
    pub fn token_groups(&self) -> TokenGroups {
        if self.has_token { TokenGroups::unknown() } else { TokenGroups::default() }
    }
}

/// Leaves out the settings, some of which are secret.
impl fmt::Debug for Subscription {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = to.debug_struct("Subscription");
        fields.field("name", &self.name).field("id", &self.id).field("revision", &self.revision);
        fields.field("is_paused", &self.is_paused).field("topics", &self.topics).finish_non_exhaustive()
    }
}

impl Subscription {
    /// Returns the offset at which a queue begins that does not exist yet.
    pub fn start(&self, topic_id: Uuid, partition: i32) -> i64 {
        let offsets = self.starts.get(&topic_id).zip(usize::try_from(partition).ok());
        offsets.and_then(|(offsets, partition)| offsets.get(partition)).copied().unwrap_or(0)
    }

    /// Returns the key of the replaced secret, and until when it signs too, in ms since 1970.
    pub fn replaced_key(&self) -> Option<(SigningKey, i64)> {
        let (secret, until_ms) = self.replaced_secret.as_ref()?;
        Some((SigningKey::parse(secret).ok()?, *until_ms))
    }

    fn partition_count(&self, image: &Image) -> usize {
        self.topics.iter().filter_map(|name| image.topic(name)).map(|topic| topic.partitions.len()).sum()
    }

    /// Returns the value in force of a setting that is not secret.
    pub fn setting(&self, name: &str) -> Option<&str> {
        if is_public_setting(name) { settings::value_of(&self.given, name) } else { None }
    }

    /// Returns all settings in force, without the values of secret ones.
    pub fn describe(&self) -> Vec<SettingValue> {
        settings::describe(&self.given)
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

/// Checks the partitions of all subscriptions, if this one gets more. Topics may have grown beyond the limit.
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

/// Checks that no dead letter comes back through other subscriptions. A record that they all fail at would go round for ever.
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

/// Returns the error for a name that no subscription has.
pub fn not_found(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::ResourceNotFound,
        format!("subscription {name:.255} does not exist: see `highwater subscription list`"),
    )
}

fn exists(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::DuplicateResource,
        format!("subscription {name} exists already: alter it, or choose another name"),
    )
}

/// A name goes into URLs, metrics and commands, like that of a topic.
fn check_name(name: &str) -> Result<(), Rejection> {
    check_topic_name(name).map_err(|_| {
        let message =
            format!("{name:.255} is no name for a subscription: use 1 to 249 letters, digits, '.', '_' and '-'");
        Rejection::new(ErrorCode::InvalidRequest, message)
    })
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
