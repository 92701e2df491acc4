//! Feature levels. The finalized levels of a cluster decide what its brokers may do and which formats they may write, so
//! that brokers of two releases can run side by side.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::update_features_request::FeatureUpdateKey;
use highwater_protocol::message::update_features_response::UpdatableFeatureResult;
use highwater_protocol::message::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use super::change::{Change, FeatureChange, Kind, LevelsChange};
use super::image::Image;
use super::{Reply, error_fields};
use crate::rejection::Rejection;

/// The formats of peer messages and of files. Data stays in its format, so this level cannot be lowered.
pub(super) const FORMATS: &str = "highwater.version";
/// The level from which on users and ACLs can be stored. Older releases would skip them.
pub(super) const SECURITY_LEVEL: i16 = 2;
/// The level from which on transactions are possible. Older releases would take their records for plain ones.
pub(super) const TRANSACTIONS_LEVEL: i16 = 3;
/// The level from which on the controller keeps the list of nodes, and only some of them vote. Older releases would make all of them
/// voters again.
pub(super) const OPERATIONS_LEVEL: i16 = 4;
/// The level from which on nodes remember how far each other's data directories have come, and a lost partition can start empty. Older
/// releases would start on a directory that was refused.
pub(super) const PROGRESS_LEVEL: i16 = 5;
/// The level from which on coordinators store share groups, and the controller stores subscriptions. Older releases would leave
/// them out of their snapshots.
pub(super) const QUEUES_LEVEL: i16 = 6;
/// The level from which on the controller stores schemas, and topics can validate them. Older releases would leave the former out
/// of their snapshots, and ignore the latter.
const REGISTRY_LEVEL: i16 = 7;
/// The level from which on records go to a bucket. Older releases would skip the commands that list its objects.
const TIERING_LEVEL: i16 = 8;
/// The level from which on there are mirrors. Older releases would let clients write to their topics.
const MIRRORS_LEVEL: i16 = 9;
/// The level from which on a journal may be on another disk. Older releases refuse such a data directory.
const JOURNAL_LEVEL: i16 = 10;
/// The level from which on backups are never overwritten. Older releases would take them for garbage, and lack the steps of a
/// recovery that came with them.
const HISTORIES_LEVEL: i16 = 11;

/// The level from which on the unfinished ranges of a queue may be records of their own. Older releases would take them for finished.
const QUEUE_RANGES_LEVEL: i16 = 12;
/// The level from which on a partition with many producers writes time marks, and remembers more of them. Older releases would leave
/// the marks out of their snapshots, and reject all new producers.
const TIME_MARKS_LEVEL: i16 = 13;
/// The level from which on partitions have start points. Older releases would not keep them up to date.
const START_POINTS_LEVEL: i16 = 13;
/// The level from which on a deleted topic comes back with its groups, rows name cut transactions, and a restored standby knows which
/// rights were copied. Older releases would drop all three.
const WHOLE_RESTORES_LEVEL: i16 = 14;
/// The level from which on the controller stores what teams need to share a cluster: limits, groups of users, logins and owners.
/// Older releases would leave them out of their snapshots, and enforce none.
const TEAMS_LEVEL: i16 = 15;
/// The level from which on logins of browsers are renewed, and mirrors log in with tokens. Older releases would skip the renewals, and
/// could not connect such a mirror.
const PROVIDER_TOKENS_LEVEL: i16 = 16;
/// The level from which on queues keep their failed records, and the groups that our tools create have defaults of
/// their own. Older releases would leave the former out of their snapshots, and ignore the latter.
const SAFE_QUEUES_LEVEL: i16 = 17;
/// The level from which on the controller counts the cluster's uptime, and waits for deletions are stored. Older
/// releases would leave the uptime out of their snapshots.
const UPTIME_LEVEL: i16 = 17;
/// The level from which on followers rely on their leader to correct the timestamp in the header of each batch. Older
/// releases would not look into compressed batches.
const VALIDATED_BATCHES_LEVEL: i16 = 17;
/// The level from which on the URL of a subscription can be secret. Older releases would deliver nothing for it.
const SECRET_URLS_LEVEL: i16 = 17;
/// The level from which on coordinators store the partition counts of a group's topics. Older releases would leave them
/// out of their snapshots.
const PARTITION_COUNTS_LEVEL: i16 = 17;
/// The newest level of this release.
const HIGHEST_LEVEL: i16 = 17;
/// Share groups at level 1, with dead letters at level 2.
const SHARE: &str = "share.version";

/// The features of this release, with the levels that it supports.
pub const FEATURES: &[(&str, RangeInclusive<i16>)] =
    &[("group.version", 0..=1), (FORMATS, 1..=HIGHEST_LEVEL), (SHARE, 0..=2), ("transaction.version", 0..=2)];

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// The levels that a broker's release supports, by feature. The default is this release's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Supported(pub BTreeMap<String, RangeInclusive<i16>>);

impl Default for Supported {
    fn default() -> Self {
        Self(FEATURES.iter().map(|(name, levels)| ((*name).to_owned(), levels.clone())).collect())
    }
}

impl Supported {
    pub(super) fn from_change(levels: Vec<LevelsChange>) -> Self {
        let mut supported = BTreeMap::new();
        for range in levels {
            let lowest = i16::try_from(range.lowest).unwrap_or(0);
            let highest = i16::try_from(range.highest).unwrap_or(0);
            supported.insert(range.feature, lowest..=highest);
        }
        Self(supported)
    }

    pub(super) fn as_change(&self) -> Vec<LevelsChange> {
        let mut changes = Vec::new();
        for (feature, levels) in &self.0 {
            let lowest = i32::from(*levels.start());
            let highest = i32::from(*levels.end());
            changes.push(LevelsChange { feature: feature.clone(), lowest, highest });
        }
        changes
    }

    /// Returns the levels of a new cluster whose first broker supports these.
    pub(super) fn initial_levels(&self) -> impl Iterator<Item = Change> {
        self.0.iter().map(|(name, levels)| finalized(name, *levels.end()))
    }

    /// Checks that a broker supports the cluster's finalized levels.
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
    /// Whether all brokers remember how far each other's data directories have come.
    pub fn has_progress(&self) -> bool {
        self.has_formats(PROGRESS_LEVEL)
    }

    /// Returns the level of `share.version` in force: 0 without queues, 1 with them, 2 with dead letters too.
    pub fn share_version(&self) -> i16 {
        if !self.has_queue_formats() {
            return 0;
        }
        self.features.get(SHARE).copied().unwrap_or(0)
    }

    /// Whether all brokers know schemas.
    pub fn has_registry(&self) -> bool {
        self.has_formats(REGISTRY_LEVEL)
    }

    /// Whether all brokers know tiered storage and backups.
    pub fn has_tiering(&self) -> bool {
        self.has_formats(TIERING_LEVEL)
    }

    /// Whether all brokers know mirrors.
    pub fn has_mirrors(&self) -> bool {
        self.has_formats(MIRRORS_LEVEL)
    }

    /// Whether all brokers keep earlier backups.
    pub fn has_histories(&self) -> bool {
        self.has_formats(HISTORIES_LEVEL)
    }

    /// Rejects a request unless all brokers keep earlier backups.
    pub fn check_histories(&self) -> Result<(), Rejection> {
        self.check_formats(HISTORIES_LEVEL)
    }

    /// Whether all brokers keep the cluster's uptime.
    pub fn has_uptime(&self) -> bool {
        self.has_formats(UPTIME_LEVEL)
    }

    /// Rejects a request unless [`Self::has_uptime`].
    pub(super) fn check_uptime(&self) -> Result<(), Rejection> {
        self.check_formats(UPTIME_LEVEL)
    }

    fn check_formats(&self, level: i16) -> Result<(), Rejection> {
        if self.has_formats(level) {
            return Ok(());
        }
        let advice = "upgrade all nodes, then run `highwater cluster upgrade finish`";
        Err(Rejection::new(ErrorCode::UnsupportedVersion, format!("this needs {FORMATS} {level}: {advice}")))
    }

    /// Whether all brokers know the records with the partition counts of a group's topics.
    pub(crate) fn has_partition_counts(&self) -> bool {
        self.has_formats(PARTITION_COUNTS_LEVEL)
    }

    /// Whether all brokers know the records of unfinished ranges.
    pub(crate) fn has_queue_ranges(&self) -> bool {
        self.has_formats(QUEUE_RANGES_LEVEL)
    }

    /// Whether all brokers keep the failed records of queues, and know [`crate::queue::Origin::Tools`].
    pub fn has_safe_queues(&self) -> bool {
        self.has_formats(SAFE_QUEUES_LEVEL)
    }

    /// Whether all brokers restore groups with their topic, and know cut transactions and the copied rights of a restored standby.
    pub fn has_whole_restores(&self) -> bool {
        self.has_formats(WHOLE_RESTORES_LEVEL)
    }

    /// Whether all brokers make and verify a backup when they are asked to. That needs no finished upgrade.
    pub fn has_backup_tasks(&self) -> bool {
        self.brokers
            .values()
            .all(|broker| broker.supported.0.get(FORMATS).is_some_and(|levels| *levels.end() >= WHOLE_RESTORES_LEVEL))
    }

    /// Whether all brokers know limits, groups of users, logins and owners.
    pub fn has_teams(&self) -> bool {
        self.has_formats(TEAMS_LEVEL)
    }

    /// Rejects a request unless [`Self::has_teams`].
    pub fn check_teams(&self) -> Result<(), Rejection> {
        self.check_formats(TEAMS_LEVEL)
    }

    /// Whether all brokers renew logins, and know the tokens of mirrors.
    pub fn has_provider_tokens(&self) -> bool {
        self.has_formats(PROVIDER_TOKENS_LEVEL)
    }

    /// Rejects a request unless [`Self::has_provider_tokens`].
    pub fn check_provider_tokens(&self) -> Result<(), Rejection> {
        self.check_formats(PROVIDER_TOKENS_LEVEL)
    }

    /// Whether all brokers know start points.
    pub fn has_start_points(&self) -> bool {
        self.has_formats(START_POINTS_LEVEL)
    }

    /// Whether all brokers validate the records of every produced batch.
    pub(crate) fn has_validated_batches(&self) -> bool {
        self.has_formats(VALIDATED_BATCHES_LEVEL)
    }

    /// Whether all brokers know subscriptions with a secret URL.
    pub(super) fn has_secret_urls(&self) -> bool {
        self.has_formats(SECRET_URLS_LEVEL)
    }

    /// Whether all brokers know time marks.
    pub(crate) fn has_time_marks(&self) -> bool {
        self.has_formats(TIME_MARKS_LEVEL)
    }

    /// Whether the cluster is known to be at a level without journals on other disks.
    pub fn lacks_journal_links(&self) -> bool {
        !self.brokers.is_empty() && !self.has_formats(JOURNAL_LEVEL)
    }

    /// Whether all brokers can store share groups and subscriptions.
    pub(super) fn has_queue_formats(&self) -> bool {
        self.has_formats(QUEUES_LEVEL)
    }

    /// Whether `highwater.version` is finalized at this level or a higher one.
    pub(super) fn has_formats(&self, level: i16) -> bool {
        self.features.get(FORMATS).is_some_and(|finalized| *finalized >= level)
    }
}

/// UpdateFeatures: makes all updates, or none.
pub(super) fn update(image: &Image, request: &UpdateFeaturesRequest) -> (Vec<Change>, Reply) {
    let mut response = UpdateFeaturesResponse { error_message: None, ..UpdateFeaturesResponse::default() };
    let mut levels = image.features.clone();
    let adds_queue_formats = request
        .feature_updates
        .iter()
        .any(|update| update.feature == FORMATS && update.max_version_level >= QUEUES_LEVEL);
    let has_queue_formats = image.has_queue_formats() || adds_queue_formats;

    for update in &request.feature_updates {
        let mut verdict = check_update(image, &levels, update);
        if verdict.is_ok() && update.feature == SHARE && update.max_version_level > 0 && !has_queue_formats {
            verdict = Err(format!("It needs {FORMATS} {QUEUES_LEVEL}: run `highwater cluster upgrade finish`."));
        }
        if let Err(reason) = verdict {
            let name = &update.feature;
            let level = update.max_version_level;
            let message = format!(
                "The update failed for all features since the following feature had an error: Invalid update version {level} for feature {name}. {reason}"
            );
            (response.error_code, response.error_message) =
                error_fields(Rejection::new(ErrorCode::InvalidUpdateVersion, message));
            return (Vec::new(), Reply::UpdateFeatures(response));
        }
        levels.insert(update.feature.clone(), update.max_version_level);
    }

    for update in &request.feature_updates {
        let feature = update.feature.clone();
        response.results.push(UpdatableFeatureResult { feature, error_code: 0, error_message: None });
    }
    if request.validate_only {
        return (Vec::new(), Reply::UpdateFeatures(response));
    }

    let mut changes = Vec::new();
    for (name, level) in &levels {
        let before = image.features.get(name).copied().unwrap_or(0);
        if *level != before {
            changes.push(finalized(name, *level));
        }
    }
    (changes, Reply::UpdateFeatures(response))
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
