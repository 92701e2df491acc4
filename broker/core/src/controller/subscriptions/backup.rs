//! A subscription in a backup, which has none of its secrets.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use super::endpoint::{SECRET_BYTES, secret_of};
use super::settings::{SECRET, SECRET_URL, URL, is_public_setting};
use super::state::Subscription;
use super::stored::SubscriptionChange;
use crate::rejection::Rejection;

/// The placeholder for a secret URL in a backup. Nothing is sent to it, because the URL counts as missing.
const NO_URL: &str = "https://restored.invalid";

impl Subscription {
    /// Returns the subscription as a restore creates it: paused, and without its secret settings and the query of its
    /// URL.
    pub(in crate::controller) fn without_secrets(&self) -> SubscriptionChange {
        let mut saved =
            Self { is_paused: true, is_paused_by_deletion: false, revision: 1, replaced_secret: None, ..self.clone() };
        saved.missing.extend(saved.given.extract_if(.., |name, _| !is_public_setting(name)).map(|(name, _)| name));
        if let Some(url) = saved.given.get_mut(URL)
            && let Some(query) = url.find('?')
        {
            url.truncate(query);
            saved.missing.insert(URL.to_owned());
        }
        if self.given.contains_key(SECRET_URL) {
            saved.given.insert(SECRET_URL.to_owned(), NO_URL.to_owned());
        }
        // The settings are not valid without a secret. This one signs nothing, because it counts as missing.
        saved.given.insert(SECRET.to_owned(), secret_of(&[0; SECRET_BYTES]));
        saved.as_change()
    }

    /// Reads a subscription from a backup. `clamp` maps each start offset to the one to use in the restored partition.
    pub(in crate::controller) fn from_backup(
        change: SubscriptionChange,
        clamp: impl Fn(Uuid, i32, i64) -> i64,
    ) -> Self {
        let mut subscription = Self::from_change(Self::from_change(change).without_secrets());
        for (topic_id, starts) in &mut subscription.starts {
            for (partition, start) in (0..).zip(starts) {
                *start = clamp(*topic_id, partition, *start);
            }
        }
        subscription
    }

    /// Returns the secret settings that a restored subscription still lacks, after a client has set or removed those in
    /// `named`.
    pub(super) fn still_missing(&self, old: &Self, named: &BTreeSet<String>) -> BTreeSet<String> {
        if old.missing.is_empty() {
            return BTreeSet::new();
        }
        // A new URL drops the headers, also those that were just given back.
        let dropped = old.given.keys().filter(|name| !self.given.contains_key(*name));
        let is_given = |name: &str| named.contains(name) || (name == URL && named.contains(SECRET_URL));
        old.missing.iter().chain(dropped).filter(|name| !is_given(name)).cloned().collect()
    }

    /// Rejects a subscription that would run without its secrets.
    pub(super) fn check_secrets(&self) -> Result<(), Rejection> {
        if self.is_paused || self.missing.is_empty() {
            return Ok(());
        }
        let name = &self.name;
        let missing = Vec::from_iter(self.missing.iter().map(String::as_str)).join(", ");
        let message = format!(
            "subscription {name} comes from a backup, and lacks {missing}: set each with `highwater subscription alter {name}`, \
             or unset it there"
        );
        Err(Rejection::new(ErrorCode::InvalidConfig, message))
    }
}
