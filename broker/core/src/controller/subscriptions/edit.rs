//! Makes the next revision of a subscription from what a client asks for.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use highwater_protocol::subscription::NEW_SECRET;
use uuid::Uuid;

use super::endpoint::{SECRET_BYTES, secret_of};
use super::names::{check_name, exists};
use super::settings::{
    DeliverySettings, HEADERS, SECRET, SECRET_URL, START, URL, normalized, topics_of, url_of, value_of,
};
use super::state::{Owner, Subscription};
use super::stored::OwnerState;
use crate::config::Settings;
use crate::controller::image::Image;
use crate::rejection::Rejection;

/// How long a replaced secret still signs requests.
const ROTATION_MS: i64 = 24 * 60 * 60 * 1000;
/// Most settings in one request: enough to replace all that a subscription can have.
const REQUEST_SETTINGS: usize = 200;

/// A client's changes of settings.
pub struct Edit<'a> {
    /// The settings to change. A setting without a value is reset to its default.
    pub settings: &'a [AlteredSetting],
    /// The client that asks for the changes, and becomes the owner.
    pub owner: Owner,
    /// Random bytes, in case that a new secret is needed.
    pub key: [u8; SECRET_BYTES],
    /// The time, in ms since 1970.
    pub now_ms: i64,
}

/// A new revision of a subscription that is not stored yet. The start offsets for its new topics are still missing.
pub struct Edited {
    /// The subscription.
    pub subscription: Subscription,
    /// The secret, if it is a new one that the client does not know.
    pub secret: Option<String>,
    /// The names of the settings whose values have changed.
    pub changed: Vec<String>,
}

impl Edit<'_> {
    /// Returns a new subscription.
    pub fn create(&self, image: &Image, name: &str, id: Uuid) -> Result<Edited, Rejection> {
        check_name(name)?;
        if image.subscription(name).is_some() {
            return Err(exists(name));
        }

        let (given, secret) = self.applied_to(&Settings::new()).map_err(invalid)?;
        let changed = given.keys().cloned().collect();
        let subscription = Subscription {
            name: name.to_owned(),
            id,
            revision: 1,
            is_paused: false,
            is_paused_by_deletion: false,
            topics: topics_of(&given),
            owner: self.owner.clone(),
            owner_state: OwnerState::Present,
            starts: BTreeMap::new(),
            settings: Ok(DeliverySettings::parse(&given).map_err(invalid)?),
            missing: BTreeSet::new(),
            given,
            replaced_secret: None,
        };
        Ok(Edited { subscription, secret, changed })
    }

    /// Returns the next revision of a subscription.
    pub fn alter(&self, image: &Image, old: &Subscription) -> Result<Edited, Rejection> {
        let (given, secret) = self.applied_to(&old.given).map_err(invalid)?;
        let names: BTreeSet<&String> = given.keys().chain(old.given.keys()).collect();
        let mut changed: Vec<String> = Vec::new();
        for name in names {
            if value_of(&given, name) != value_of(&old.given, name) {
                changed.push(name.clone());
            }
        }
        if changed.iter().any(|name| name == START) {
            let advice = format!("`highwater subscription replay {} --from` moves a subscription", old.name);
            return Err(invalid(format!("start cannot be changed: {advice}")));
        }

        let mut new = old.clone();
        new.settings = Ok(DeliverySettings::parse(&given).map_err(invalid)?);
        new.topics = topics_of(&given);
        new.starts.retain(|id, _| image.topic_by_id(*id).is_some_and(|topic| new.topics.contains(&topic.name)));
        if changed.iter().any(|name| name == SECRET) && !old.missing.contains(SECRET) {
            let until_ms = self.now_ms.saturating_add(ROTATION_MS);
            new.replaced_secret = old.given.get(SECRET).map(|secret| (secret.clone(), until_ms));
        }
        new.given = given;

        let named = self.settings.iter().filter_map(|setting| Some(normalized(&setting.name, None).ok()?.0));
        new.missing = new.still_missing(old, &named.collect());
        new.owner = self.owner.clone();
        new.owner_state = OwnerState::Present;
        new.revision += 1;
        Ok(Edited { subscription: new, secret, changed })
    }

    /// Returns the settings after the changes, and the secret if it had to be made.
    fn applied_to(&self, old: &Settings) -> Result<(Settings, Option<String>), String> {
        if self.settings.len() > REQUEST_SETTINGS {
            return Err(format!(
                "the request has {} settings, and the limit is {REQUEST_SETTINGS}",
                self.settings.len()
            ));
        }

        let mut changes = BTreeMap::new();
        for setting in self.settings {
            let (name, value) = normalized(&setting.name, setting.value.as_deref())?;
            if changes.insert(name.clone(), value).is_some() {
                return Err(format!("{name} is named twice: name it once"));
            }
        }

        let mut given = old.clone();
        // A secret URL replaces a public one. The other way round, the client has to remove the secret one itself.
        if changes.get(SECRET_URL).is_some_and(Option::is_some) {
            given.remove(URL);
        }
        for (name, value) in &changes {
            match value {
                Some(value) => given.insert(name.clone(), value.clone()),
                None => given.remove(name),
            };
        }
        // Headers are credentials for one endpoint. A user who alters the URL must not get them sent elsewhere.
        if url_of(&given) != url_of(old) {
            given.retain(|name, _| !name.starts_with(HEADERS) || changes.contains_key(name));
        }

        let needs_secret = given.get(SECRET).is_none_or(|secret| secret.eq_ignore_ascii_case(NEW_SECRET));
        if !needs_secret {
            return Ok((given, None));
        }
        let secret = secret_of(&self.key);
        given.insert(SECRET.to_owned(), secret.clone());
        Ok((given, Some(secret)))
    }
}

impl Subscription {
    /// Returns the next revision, paused or resumed. The owner stays, because nothing else changes.
    pub fn with_paused(&self, is_paused: bool) -> Self {
        Self { is_paused, is_paused_by_deletion: false, revision: self.revision + 1, ..self.clone() }
    }
}

fn invalid(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidConfig, message)
}
