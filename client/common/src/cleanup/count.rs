//! Counts the records that new rules delete.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use highwater_client::admin::{Admin, ListedOffset, OffsetQuery, RemoteDetail};
use highwater_client::{Result, StartFrom, Topic};

use super::settings::Rule;
use super::{SOON_MS, uncounted};
use crate::remote::Remote;
use crate::{units, wording};

/// The number of offsets looked up per partition: its start, its end, and the first record within the time limit after
/// the change and before it.
const LOOKUPS: usize = 4;

/// A stricter cleanup rule that a topic is about to get.
pub(super) struct Tightening<'a> {
    pub(super) topic: &'a Topic,
    pub(super) rule: Rule,
}

/// The sizes of partitions, as far as this client may see them.
#[derive(Default)]
struct Sizes {
    local: BTreeMap<(String, i32), i64>,
    remote: Remote,
}

/// Returns a warning for each new cleanup rule that would delete records.
pub(super) async fn describe(admin: &Admin, tightenings: &[Tightening<'_>], now_ms: i64) -> Result<Vec<String>> {
    if tightenings.is_empty() {
        return Ok(Vec::new());
    }
    let mut lookups = Vec::new();
    for Tightening { topic, rule } in tightenings {
        let young = match rule {
            Rule::Age { ms } | Rule::CompactionLag { ms, .. } | Rule::TombstoneAge { ms } => {
                StartFrom::Timestamp((now_ms + SOON_MS).saturating_sub(*ms))
            }
            _ => StartFrom::Offset(0),
        };
        let protected = match rule {
            Rule::CompactionLag { old_ms, .. } => StartFrom::Timestamp(now_ms.saturating_sub(*old_ms)),
            _ => StartFrom::Offset(0),
        };
        for partition in &topic.partitions {
            let positions: [_; LOOKUPS] = [StartFrom::Earliest, StartFrom::Latest, young, protected];
            lookups.extend(positions.map(|position| OffsetQuery::new(&topic.name, partition.index, position)));
        }
    }
    let sizes = Sizes::ask(admin, tightenings).await;
    let mut listed = admin.list_offsets_each(&lookups).await?.into_iter();

    let mut sentences = Vec::new();
    for tightening in tightenings {
        let of_topic: Vec<_> = listed.by_ref().take(LOOKUPS * tightening.topic.partitions.len()).collect();
        match of_topic.into_iter().collect::<Result<Vec<_>>>() {
            Ok(offsets) => sentences.extend(tightening.sentence(&offsets, &sizes)),
            Err(error) => sentences.push(uncounted(tightening.topic, &wording::client_error(&error))),
        }
    }
    Ok(sentences)
}

impl Tightening<'_> {
    fn sentence(&self, listed: &[ListedOffset], sizes: &Sizes) -> Option<String> {
        let mut all = 0;
        let mut deleted = 0;
        for [start, end, young, protected] in listed.as_chunks::<LOOKUPS>().0 {
            let key = (start.topic.clone(), start.partition);
            let offsets = start.offset..end.offset;
            let first_kept = match self.rule {
                // The old lag protects no record that the new one does not.
                Rule::CompactionLag { .. } if protected.offset == young.offset => Some(offsets.start),
                Rule::Age { .. } | Rule::CompactionLag { .. } | Rule::TombstoneAge { .. } => {
                    Some(young.offset).filter(|offset| *offset >= 0)
                }
                Rule::Size { bytes } => sizes.first_within(&key, &offsets, bytes),
                Rule::Compaction => None,
                Rule::EndOfTiering => sizes.remote.partitions.get(&key).map(|partition| partition.local_start),
            };
            all += offsets.end - offsets.start;
            deleted += (first_kept.unwrap_or(offsets.end).min(offsets.end) - offsets.start).max(0);
        }

        let which = match self.rule {
            Rule::Age { ms } => format!("those older than {}", units::exact_duration(ms)),
            Rule::Size { bytes } => {
                format!("the oldest beyond {} in each partition, by their average size", units::human_size(bytes))
            }
            Rule::Compaction => "those without a key, and all but the newest of each key".to_owned(),
            Rule::CompactionLag { .. } => "those whose key has a newer record".to_owned(),
            Rule::TombstoneAge { .. } => "the tombstones, which a consumer may not have read yet".to_owned(),
            Rule::EndOfTiering => "those that only the bucket has".to_owned(),
        };
        let all = wording::count(all, "record");
        (deleted > 0).then(|| format!("this deletes up to {deleted} of {all} in {}: {which}", self.topic.name))
    }
}

impl Sizes {
    async fn ask(admin: &Admin, tightenings: &[Tightening<'_>]) -> Self {
        let mut leaders = BTreeSet::new();
        for Tightening { topic, rule } in tightenings {
            if matches!(rule, Rule::Size { .. } | Rule::EndOfTiering) {
                leaders.extend(topic.partitions.iter().map(|partition| partition.leader));
            }
        }
        leaders.retain(|leader| *leader >= 0);

        let mut sizes = Self {
            remote: Remote::ask(admin, leaders.clone(), None, RemoteDetail::Partitions).await,
            ..Self::default()
        };
        for leader in leaders {
            // Without a size, all records of a partition count.
            for replica in admin.replica_sizes(leader).await.unwrap_or_default() {
                let bytes = sizes.local.entry((replica.topic, replica.partition)).or_default();
                *bytes = replica.bytes.max(*bytes);
            }
        }
        sizes
    }

    /// Estimates the offset from which on a partition has `limit` bytes.
    fn first_within(&self, key: &(String, i32), offsets: &Range<i64>, limit: i64) -> Option<i64> {
        let mut bytes = *self.local.get(key)?;
        if let Some(partition) = self.remote.partitions.get(key)
            && let Some(remote_end) = partition.remote_end
        {
            bytes =
                partition.remote_bytes + share(bytes, offsets.end - remote_end, offsets.end - partition.local_start);
        }
        Some(offsets.end - share(offsets.end - offsets.start, limit, bytes))
    }
}

/// Returns `amount * part / whole`, capped at `amount`.
fn share(amount: i64, part: i64, whole: i64) -> i64 {
    if part >= whole {
        return amount;
    }
    i64::try_from(i128::from(amount) * i128::from(part) / i128::from(whole.max(1))).unwrap_or(amount)
}
