//! How a run uses the bucket, and what it counts of that.

use std::ops::AddAssign;

use highwater_core::config::Settings;

use crate::bucket::URL;
use crate::chance::Chance;

/// The settings of a cluster with a bucket.
#[derive(Clone, Debug, Default)]
pub struct TieringPlan {
    /// `remote.delete.delay.ms`
    pub delete_delay_ms: u64,
    /// `remote.backup.ms`
    pub backup_ms: Option<u64>,
    /// The settings with which the operator has the first topic tiered. Empty if it is not.
    pub tiered: Vec<(&'static str, &'static str)>,
    /// The operator switches that off and on.
    pub switches: bool,
    /// At some time the operator stops the compaction of the last topic, and has it tiered, too.
    pub tiers_compacted: bool,
}

/// Numbers of objects and reads.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct BucketCounts {
    /// Uploaded objects with records.
    pub uploads: u64,
    /// Written manifests.
    pub manifests: u64,
    /// Reads of clients that the bucket has served.
    pub reads: u64,
    /// Deleted objects.
    pub deletions: u64,
    /// Writes of `owner`.
    pub tokens: u64,
    /// Times that tiering was switched off.
    pub switches: u64,
}

impl TieringPlan {
    /// Returns the plan of a random run. Three of five seeds have one.
    pub fn of(seed: u64) -> Option<Self> {
        if seed % 5 < 2 {
            return None;
        }
        let mut chance = Chance::new(seed.rotate_left(32));
        let mut one_of = |settings: &[(&'static str, &'static str)]| chance.pick(settings).copied();
        let tiered = [
            one_of(&[("segment.ms", "3000"), ("segment.ms", "8000"), ("segment.ms", "20000")]),
            one_of(&[
                ("local.retention.ms", "1000"),
                ("local.retention.ms", "30000"),
                ("local.retention.bytes", "2000"),
            ]),
            one_of(&[
                ("retention.ms", "-1"),
                ("retention.ms", "-1"),
                ("retention.ms", "120000"),
                ("retention.bytes", "50000"),
            ]),
            one_of(&[("remote.copy.lag.ms", "0"), ("remote.copy.lag.ms", "0"), ("remote.copy.lag.ms", "10000")]),
        ];
        let is_tiered = chance.below(6) > 0;
        Some(Self {
            delete_delay_ms: chance.between(30_000, 80_000),
            backup_ms: (!is_tiered || chance.below(3) > 0).then(|| chance.between(1000, 15_000)),
            tiered: tiered.into_iter().flatten().filter(|_| is_tiered).collect(),
            switches: is_tiered && chance.below(4) == 0,
            tiers_compacted: is_tiered && chance.below(4) == 0,
        })
    }

    /// The settings in the configuration of each node.
    pub(crate) fn node_settings(&self) -> Settings {
        let settings = [
            ("remote.bucket", URL.to_owned()),
            ("remote.delete.delay.ms", self.delete_delay_ms.to_string()),
            ("remote.backup.ms", self.backup_ms.map_or("-1".to_owned(), |ms| ms.to_string())),
        ];
        settings.map(|(name, value)| (name.to_owned(), value)).into()
    }
}

impl AddAssign for BucketCounts {
    fn add_assign(&mut self, other: Self) {
        self.uploads += other.uploads;
        self.manifests += other.manifests;
        self.reads += other.reads;
        self.deletions += other.deletions;
        self.tokens += other.tokens;
        self.switches += other.switches;
    }
}
