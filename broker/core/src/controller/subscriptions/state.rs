//! A subscription in the image.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use highwater_protocol::user_group::TokenGroups;
use uuid::Uuid;

use super::endpoint::SigningKey;
use super::settings::{self, DeliverySettings, SettingValue, is_public_setting, topics_of};
use super::stored::{OwnerState, SubscriptionChange, TopicStarts};
use crate::config::Settings;
use crate::controller::uuids::uuid_of;

/// A push subscription. Its name is also the id of its share group.
#[derive(Clone, PartialEq, Eq)]
pub struct Subscription {
    /// The name.
    pub name: String,
    /// The subscription's id. A subscription that is deleted and created again gets a new id.
    pub id: Uuid,
    /// The revision is 1 at creation, and increases by one with each change.
    pub revision: u64,
    /// Whether delivery is paused. Only then may its group be reset.
    pub is_paused: bool,
    /// Whether the deletion of its owner is the only reason for the pause, so that a new owner may end it.
    pub is_paused_by_deletion: bool,
    /// The names of its topics, which need not exist.
    pub topics: Vec<String>,
    /// The user who last changed the subscription's settings.
    pub owner: Owner,
    /// Whether the owner was deleted after the last change.
    pub owner_state: OwnerState,
    /// Where the queues begin, by topic id and partition. All others begin at 0.
    pub starts: BTreeMap<Uuid, Vec<i64>>,
    /// The settings, or why this release cannot use them.
    pub settings: Result<DeliverySettings, String>,
    /// The secret settings that the subscription lacks since a restore. It stays paused until all of them are set.
    pub missing: BTreeSet<String>,
    /// The settings as they were given, secrets included.
    pub(super) given: Settings,
    /// The previous signing secret, and the time until which requests are also signed with it, in ms since 1970.
    pub(super) replaced_secret: Option<(String, i64)>,
}

/// The client whose permissions and quotas apply to a subscription, or to the dead letters of a share group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Owner {
    /// The client's principal, such as `User:billing`.
    pub principal: String,
    /// The address that the client's request came from.
    pub address: IpAddr,
    /// Whether the client had the certificate of a node, which may do everything.
    pub is_administrator: bool,
    /// Whether the client had a token, which may name groups.
    pub has_token: bool,
}

impl Owner {
    /// Returns the token groups with which the owner's rights are checked. The nodes would never learn that the
    /// provider has changed the user's groups. So rules for such groups can deny, but cannot allow.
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

    /// Returns the key of the previous signing secret, and the time until which requests are also signed with it, in ms
    /// since 1970.
    pub fn replaced_key(&self) -> Option<(SigningKey, i64)> {
        let (secret, until_ms) = self.replaced_secret.as_ref()?;
        Some((SigningKey::parse(secret).ok()?, *until_ms))
    }

    /// Returns the value in force of a setting that is not secret.
    pub fn setting(&self, name: &str) -> Option<&str> {
        if is_public_setting(name) { settings::value_of(&self.given, name) } else { None }
    }

    /// Returns all settings in force, without the values of secret ones.
    pub fn describe(&self) -> Vec<SettingValue> {
        settings::describe(&self.given)
    }

    pub(in crate::controller) fn from_change(change: SubscriptionChange) -> Self {
        let address = change.address.parse().unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        Self {
            owner_state: change.owner_state(),
            name: change.name,
            id: uuid_of(&change.id),
            revision: change.revision,
            is_paused: change.is_paused,
            is_paused_by_deletion: change.is_paused_by_deletion,
            topics: topics_of(&change.settings),
            owner: Owner {
                principal: change.principal,
                address,
                is_administrator: change.is_administrator,
                has_token: change.has_token,
            },
            starts: change.starts.into_iter().map(|topic| (uuid_of(&topic.topic_id), topic.offsets)).collect(),
            settings: DeliverySettings::parse(&change.settings),
            missing: change.missing.into_iter().collect(),
            given: change.settings,
            replaced_secret: change.replaced_secret.map(|secret| (secret, change.replaced_secret_until_ms)),
        }
    }

    pub(in crate::controller) fn as_change(&self) -> SubscriptionChange {
        let starts = self.starts.iter();
        let (replaced_secret, until_ms) = self.replaced_secret.clone().unzip();
        SubscriptionChange {
            name: self.name.clone(),
            id: self.id.as_bytes().to_vec(),
            revision: self.revision,
            is_paused: self.is_paused,
            is_paused_by_deletion: self.is_paused_by_deletion,
            settings: self.given.clone(),
            principal: self.owner.principal.clone(),
            address: self.owner.address.to_string(),
            is_administrator: self.owner.is_administrator,
            has_token: self.owner.has_token,
            starts: starts
                .map(|(id, offsets)| TopicStarts { topic_id: id.as_bytes().to_vec(), offsets: offsets.clone() })
                .collect(),
            replaced_secret,
            replaced_secret_until_ms: until_ms.unwrap_or_default(),
            missing: self.missing.iter().cloned().collect(),
            owner_state: self.owner_state.into(),
        }
    }
}
