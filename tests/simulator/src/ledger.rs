//! Records that were acknowledged or read. All of them must fit into one log.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use highwater_protocol::ids::PartitionId;

#[derive(Default)]
struct Partition {
    /// The value first reported for each offset.
    values: BTreeMap<i64, String>,
    /// The offset of each value.
    offsets: BTreeMap<String, i64>,
    acknowledged: BTreeMap<i64, String>,
}

/// Something that a correct cluster never does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation(pub String);

/// All acknowledged and read records.
#[derive(Default)]
pub struct Ledger {
    partitions: BTreeMap<PartitionId, Partition>,
    counts: BTreeMap<PartitionId, u64>,
    /// Number of acknowledged records.
    pub acknowledged: u64,
    /// Number of records that readers saw.
    pub seen: u64,
}

impl Ledger {
    /// Notes that a record was acknowledged at an offset.
    pub fn acknowledge(&mut self, place: PartitionId, offset: i64, value: &str) -> Result<(), Violation> {
        self.acknowledged += 1;
        *self.counts.entry(place).or_default() += 1;
        self.note(place, offset, value, "acknowledged")?;
        self.partitions.entry(place).or_default().acknowledged.insert(offset, value.to_owned());
        Ok(())
    }

    /// Notes that a reader saw a record below the high watermark.
    pub fn see(&mut self, place: PartitionId, offset: i64, value: &str) -> Result<(), Violation> {
        self.seen += 1;
        self.note(place, offset, value, "read")
    }

    fn note(&mut self, place: PartitionId, offset: i64, value: &str, how: &str) -> Result<(), Violation> {
        let partition = self.partitions.entry(place).or_default();
        let known = partition.values.entry(offset).or_insert_with(|| value.to_owned());
        if known != value {
            return Err(Violation(format!(
                "{place:?} offset {offset}: {value} was {how}, but {known} was there before"
            )));
        }
        let known = *partition.offsets.entry(value.to_owned()).or_insert(offset);
        if known != offset {
            return Err(Violation(format!("{place:?}: {value} was {how} at {offset}, but is also at {known}")));
        }
        Ok(())
    }

    /// The highest acknowledged offset, or -1.
    pub fn newest(&self, place: PartitionId) -> i64 {
        let partition = self.partitions.get(&place);
        partition.and_then(|partition| partition.acknowledged.last_key_value()).map_or(-1, |(offset, _)| *offset)
    }

    /// Number of acknowledged records of a partition.
    pub fn count(&self, place: PartitionId) -> u64 {
        self.counts.get(&place).copied().unwrap_or_default()
    }

    /// Forgets everything about a partition.
    pub fn forget(&mut self, place: PartitionId) {
        self.partitions.remove(&place);
    }

    /// Checks that a log has all acknowledged records in a range.
    pub fn find_missing(
        &self,
        place: PartitionId,
        offsets: impl RangeBounds<i64>,
        log: &BTreeMap<i64, String>,
    ) -> Result<(), Violation> {
        let Some(partition) = self.partitions.get(&place) else { return Ok(()) };
        for (offset, value) in partition.acknowledged.range(offsets) {
            if log.get(offset) != Some(value) {
                return Err(Violation(format!(
                    "{place:?} offset {offset}: {value} was acknowledged, but the log has {:?}",
                    log.get(offset)
                )));
            }
        }
        Ok(())
    }
}
