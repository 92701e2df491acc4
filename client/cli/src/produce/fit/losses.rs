//! Counts the records of a load that their topic takes, but does not keep.

use std::collections::{BTreeMap, HashSet};
use std::hash::BuildHasher;

use highwater_common::record::CliRecord;
use highwater_common::{units, wording};

use super::rules::TopicRules;
use crate::produce::check::size;

/// The maximum number of keys that are tracked per topic to count duplicates. Duplicates of further keys are not
/// counted.
const MAX_KEYS: usize = 1_000_000;

#[derive(Default)]
pub(super) struct Losses {
    records: u64,
    pub expired: u64,
    /// The size of the records by the partition that they name, with `None` for records that name none.
    bytes: BTreeMap<Option<i32>, usize>,
    key_hashes: HashSet<u64>,
    repeated_keys: u64,
}

impl Losses {
    pub(super) fn add(&mut self, record: &CliRecord, rules: &TopicRules, now_ms: i64) {
        self.records += 1;
        self.expired += u64::from(rules.expires_soon(record, now_ms));
        if rules.cleanup.retention_bytes.is_some() {
            *self.bytes.entry(record.partition).or_default() += size(record);
        }

        if rules.cleanup.compacts && record.value.is_some() {
            let hash = self.key_hashes.hasher().hash_one((record.partition, &record.key));
            if self.key_hashes.contains(&hash) {
                self.repeated_keys += 1;
            } else if self.key_hashes.len() < MAX_KEYS {
                self.key_hashes.insert(hash);
            }
        }
    }

    pub(super) fn warnings(&self, topic: &str, rules: &TopicRules) -> Vec<String> {
        let all = wording::count(self.records, "record");
        let mut warnings = Vec::new();
        if self.expired > 0 {
            warnings.push(expiry_warning(topic, rules, &format!("{} of {all}", self.expired)));
        }

        let bytes = i64::try_from(self.largest_partition(rules)).unwrap_or(i64::MAX);
        if let Some(limit) = rules.cleanup.retention_bytes.filter(|limit| bytes > *limit) {
            warnings.push(format!(
                "a partition gets about {} before compression, and {topic} deletes the oldest records beyond retention.bytes={limit}: \
                 raise that first to keep all",
                units::human_size(bytes)
            ));
        }
        if self.repeated_keys > 0 {
            warnings.push(format!(
                "{topic} is compacted, and will delete {} of {all}, because a later one has the same key",
                self.repeated_keys
            ));
        }
        warnings
    }

    /// Estimates the bytes that the fullest partition receives. Records that name no partition are assumed to be spread
    /// evenly.
    fn largest_partition(&self, rules: &TopicRules) -> usize {
        let spread = self.bytes.get(&None).map_or(0, |bytes| bytes / rules.partitions.max(1));
        let named = self.bytes.range(Some(0)..).map(|(_, bytes)| *bytes).max();
        spread + named.unwrap_or(0)
    }
}

pub(super) fn expiry_warning(topic: &str, rules: &TopicRules, records: &str) -> String {
    let retention = units::exact_duration(rules.cleanup.retention_ms.expect("a record has expired"));
    let command = if rules.is_new { format!("create {topic} -c") } else { format!("alter {topic} --set") };
    format!(
        "retention may delete {records} within minutes, because {topic} keeps each for {retention} from its timestamp: to keep them, \
         first run `highwater topic {command} retention.ms=-1`"
    )
}
