//! Feature levels. The finalized levels of a cluster decide what its brokers may do and which formats they may write,
//! so that brokers of two releases can run side by side.
//!
//! No node runs a partition or serves a client below [`BASE_LEVEL`], so only the features above it need a check. A
//! cluster at a lower level raises it at its start, and until then only the controller runs.
//!
//! A new level gets a constant and a method of the image here. The range of levels that this release supports is in
//! `supported.rs`.

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::update_features_request::FeatureUpdateKey;
use highwater_protocol::message::update_features_response::UpdatableFeatureResult;
use highwater_protocol::message::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use super::change::{Change, FeatureChange, Kind};
use super::errors::error_fields;
use super::image::{Broker, Image};
pub use super::supported::{FEATURES, Supported};
use super::supported::{FORMATS, SHARE};
use crate::rejection::Rejection;

/// The lowest level of `highwater.version` at which this release serves.
pub const BASE_LEVEL: i16 = 16;
/// The first level with ACLs. Below it, the releases that served a cluster allowed every client everything.
const ACLS_LEVEL: i16 = 2;
/// The first level with a list of nodes. Nodes register before the level is raised, beside releases without that list.
pub(super) const NODE_LIST_LEVEL: i16 = 4;
/// The first level at which the image records its position in the log. Below it, the position is not set, so that
/// replaying an old log gives the same image as it did originally.
pub(super) const POSITION_LEVEL: i16 = 6;
/// The level from which on queues keep their failed records, and the groups that our tools create have defaults of
/// their own. Older releases would leave the former out of their snapshots, and ignore the latter.
const SAFE_QUEUES_LEVEL: i16 = 17;
/// The level from which on a share group can keep the order of keys. Leaders of older releases would ignore the setting.
const ORDERED_QUEUES_LEVEL: i16 = 17;
/// The level from which on the controller counts the cluster's uptime, and waits for deletions are stored. Older
/// releases would leave the uptime out of their snapshots.
const UPTIME_LEVEL: i16 = 17;
/// The level from which on followers rely on their leader to correct the timestamp in the header of each batch. Older
/// releases would not look into compressed batches.
const VALIDATED_BATCHES_LEVEL: i16 = 17;
/// The level from which on the URL of a subscription can be secret. Older releases would deliver nothing for it.
const SECRET_URLS_LEVEL: i16 = 17;
/// The level from which on a user can keep an old password beside the new one. Older releases would reject the old one.
const ROTATIONS_LEVEL: i16 = 17;
/// The level from which on a subscription stores whether the deletion of its owner has paused it. Older releases would
/// leave that out of their snapshots.
const PAUSE_REASONS_LEVEL: i16 = 17;
/// The level from which on coordinators store the partition counts of a group's topics. Older releases would leave them
/// out of their snapshots.
const PARTITION_COUNTS_LEVEL: i16 = 17;

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

impl Supported {
    /// Returns the levels of a new cluster whose first broker supports these.
    pub(super) fn initial_levels(&self) -> impl Iterator<Item = Change> {
        self.0.iter().map(|(name, levels)| finalized(name, *levels.end()))
    }

    /// Checks that a broker with these levels supports the cluster's finalized ones.
    pub(super) fn check(&self, image: &Image) -> Result<(), Rejection> {
        for (name, level) in &image.features {
            let what = match self.0.get(name) {
                Some(levels) if levels.contains(level) => continue,
                Some(levels) if level < levels.start() => {
                    let lowest = levels.start();
                    format!("needs at least {lowest}: raise the level first, with kafka-features.sh upgrade")
                }
                Some(levels) => {
                    let highest = levels.end();
                    format!("supports at most {highest}: start it with the release of the other brokers")
                }
                None => "does not support it: start it with the release of the other brokers".to_owned(),
            };
            let message = format!("the cluster has {name} at level {level}, but this broker {what}");
            return Err(Rejection::new(ErrorCode::UnsupportedVersion, message));
        }
        Ok(())
    }
}

impl Image {
    /// Returns the level of `highwater.version`, or `None` before the first broker has registered.
    pub fn formats_level(&self) -> Option<i16> {
        self.features.get(FORMATS).copied()
    }

    /// Whether `highwater.version` has reached [`BASE_LEVEL`], so that nodes may run partitions and serve clients.
    pub fn has_base_level(&self) -> bool {
        self.has_formats(BASE_LEVEL)
    }

    /// Whether the cluster is at a level at which it has never enforced ACLs, whatever its nodes' settings said.
    pub fn predates_acls(&self) -> bool {
        self.formats_level().is_some_and(|level| level < ACLS_LEVEL)
    }

    /// Returns the brokers that last registered with a release that does not support [`BASE_LEVEL`], fenced or not.
    pub fn brokers_below_base_level(&self) -> impl Iterator<Item = i32> {
        let is_too_old =
            |broker: &&Broker| broker.supported.0.get(FORMATS).is_none_or(|levels| *levels.end() < BASE_LEVEL);
        self.brokers.values().filter(is_too_old).map(|broker| broker.node_id)
    }

    /// Returns the level of `share.version` in force: 0 without queues, 1 with them, 2 with dead letters too.
    pub fn share_version(&self) -> i16 {
        self.features.get(SHARE).copied().unwrap_or(0)
    }

    /// Whether the feature level guarantees that all brokers store the cluster's uptime.
    pub fn has_uptime(&self) -> bool {
        self.has_formats(UPTIME_LEVEL)
    }

    /// Rejects a request unless [`Self::has_uptime`].
    pub(super) fn check_uptime(&self) -> Result<(), Rejection> {
        if self.has_uptime() {
            return Ok(());
        }
        let advice = "upgrade all nodes, then run `highwater cluster upgrade finish`";
        Err(Rejection::new(ErrorCode::UnsupportedVersion, format!("this needs {FORMATS} {UPTIME_LEVEL}: {advice}")))
    }

    /// Whether all brokers know the records with the partition counts of a group's topics.
    pub(crate) fn has_partition_counts(&self) -> bool {
        self.has_formats(PARTITION_COUNTS_LEVEL)
    }

    /// Whether all brokers keep the failed records of queues, and know [`crate::queue::Origin::Tools`].
    pub fn has_safe_queues(&self) -> bool {
        self.has_formats(SAFE_QUEUES_LEVEL)
    }

    /// Whether all brokers know `share.order`.
    pub(super) fn has_ordered_queues(&self) -> bool {
        self.has_formats(ORDERED_QUEUES_LEVEL)
    }

    /// Whether all brokers validate the records of every produced batch.
    pub(crate) fn has_validated_batches(&self) -> bool {
        self.has_formats(VALIDATED_BATCHES_LEVEL)
    }

    /// Rejects a request unless all brokers know password rotations.
    pub fn check_rotations(&self) -> Result<(), Rejection> {
        if self.has_formats(ROTATIONS_LEVEL) {
            return Ok(());
        }
        let advice = "upgrade all nodes, then run `highwater cluster upgrade finish`";
        let message = format!("keeping an old password needs {FORMATS} {ROTATIONS_LEVEL}: {advice}");
        Err(Rejection::new(ErrorCode::UnsupportedVersion, message))
    }

    /// Whether all brokers know subscriptions with a secret URL.
    pub(super) fn has_secret_urls(&self) -> bool {
        self.has_formats(SECRET_URLS_LEVEL)
    }

    /// Whether all brokers store why a subscription is paused.
    pub(super) fn has_pause_reasons(&self) -> bool {
        self.has_formats(PAUSE_REASONS_LEVEL)
    }

    /// Whether `highwater.version` is finalized at this level or a higher one.
    pub(super) fn has_formats(&self, level: i16) -> bool {
        self.formats_level().is_some_and(|finalized| finalized >= level)
    }
}

/// Returns the request that raises `highwater.version` to [`BASE_LEVEL`]. The controller of every release understands
/// it, and rejects it unless all brokers support that level.
pub fn raise_to_base_level() -> UpdateFeaturesRequest {
    let update = FeatureUpdateKey {
        feature: FORMATS.to_owned(),
        max_version_level: BASE_LEVEL,
        upgrade_type: UPGRADE,
        ..FeatureUpdateKey::default()
    };
    UpdateFeaturesRequest { feature_updates: vec![update], ..UpdateFeaturesRequest::default() }
}

/// UpdateFeatures: makes all updates, or none.
pub(super) fn update(image: &Image, request: &UpdateFeaturesRequest) -> (Vec<Change>, UpdateFeaturesResponse) {
    let mut response = UpdateFeaturesResponse { error_message: None, ..UpdateFeaturesResponse::default() };
    let mut levels = image.features.clone();

    for update in &request.feature_updates {
        if let Err(reason) = check_update(image, &levels, update) {
            let name = &update.feature;
            let level = update.max_version_level;
            let message = format!(
                "The update failed for all features since the following feature had an error: Invalid update version {level} for feature {name}. {reason}"
            );
            (response.error_code, response.error_message) =
                error_fields(Rejection::new(ErrorCode::InvalidUpdateVersion, message));
            return (Vec::new(), response);
        }
        levels.insert(update.feature.clone(), update.max_version_level);
    }

    for update in &request.feature_updates {
        let feature = update.feature.clone();
        response.results.push(UpdatableFeatureResult { feature, error_code: 0, error_message: None });
    }
    if request.validate_only {
        return (Vec::new(), response);
    }

    let mut changes = Vec::new();
    for (name, level) in &levels {
        let before = image.features.get(name).copied().unwrap_or(0);
        if *level != before {
            changes.push(finalized(name, *level));
        }
    }
    (changes, response)
}

fn check_update(image: &Image, levels: &BTreeMap<String, i16>, update: &FeatureUpdateKey) -> Result<(), String> {
    let name = &update.feature;
    let new_level = update.max_version_level;
    let old_level = levels.get(name).copied().unwrap_or(0);
    // Version 0 of the request has a flag instead.
    let upgrade_type = if update.allow_downgrade { SAFE_DOWNGRADE } else { update.upgrade_type };

    if new_level < 0 {
        return Err("A feature version cannot be less than 0.".to_owned());
    }
    if !image.brokers.values().any(|broker| broker.supported.0.contains_key(name)) {
        return Err(format!("Feature {name} not found."));
    }
    for (node_id, broker) in &image.brokers {
        match broker.supported.0.get(name) {
            Some(levels) if levels.contains(&new_level) => {}
            Some(levels) => {
                let lowest = levels.start();
                let highest = levels.end();
                return Err(format!("Broker {node_id} only supports versions {lowest}-{highest}"));
            }
            None if new_level == 0 => {}
            None => return Err(format!("Broker {node_id} does not support this feature.")),
        }
    }

    if name == FORMATS && new_level < old_level {
        return Err("This level cannot be lowered, because data stays in the newer format.".to_owned());
    }
    match upgrade_type {
        UPGRADE if new_level < old_level => Err(
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
                .to_owned(),
        ),
        SAFE_DOWNGRADE | UNSAFE_DOWNGRADE if new_level > old_level => Err("Can't downgrade to a newer version.".to_owned()),
        UPGRADE | SAFE_DOWNGRADE | UNSAFE_DOWNGRADE => Ok(()),
        _ => Err("The controller does not support the given upgrade type.".to_owned()),
    }
}

fn finalized(name: &str, level: i16) -> Change {
    Kind::Feature(FeatureChange { name: name.to_owned(), level: i32::from(level) }).into()
}
