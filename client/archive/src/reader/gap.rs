//! Checks that a topic continues where a table ends.

use std::collections::BTreeMap;

use highwater_client::internal::AdminEpochsExt;
use highwater_client::{Isolation, StartFrom, Topic};
use highwater_iceberg::{LostRange, Offsets, Position, Witness};

use super::{NO_EPOCH, Source, id_of, witness};
use crate::error::{Error, Result};
use crate::gap::Gap;
use crate::limits::LOST_RANGES;

/// What a person has decided about gaps.
#[derive(Clone, Copy, Debug, Default)]
pub struct Decisions {
    /// Continues after deleted records, and at a truncation.
    pub accepts_loss: bool,
    pub if_replaced: Option<IfReplaced>,
    pub if_unreadable: IfUnreadable,
}

impl Decisions {
    /// Returns the gap as `Ok` if the user accepts data loss, and otherwise as an error.
    fn accept_loss(self, gap: Gap) -> Result<Gap> {
        if self.accepts_loss { Ok(gap) } else { Err(Error::Gap(gap)) }
    }
}

/// Where to continue in another topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfReplaced {
    SameOffsets,
    LogStart,
}

/// What to do at a stored batch whose records cannot be decoded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IfUnreadable {
    #[default]
    Fail,
    /// Skips the unreadable batch with a warning.
    Skip,
    /// Skips the unreadable batch without a warning. It is used for samples, and for records that are read a second
    /// time.
    SkipSilently,
}

/// Adds ranges to the lost ones of a table, and drops the oldest if there are too many.
pub(super) fn note_lost(offsets: &mut Offsets, ranges: &[LostRange]) {
    offsets.lost.extend(ranges);
    offsets.lost.drain(..offsets.lost.len().saturating_sub(LOST_RANGES));
}

/// What the cluster says about a topic.
pub(super) struct Log {
    pub(super) topic: Topic,
    starts: BTreeMap<i32, i64>,
    pub(super) high_watermarks: BTreeMap<i32, i64>,
    /// Where the epoch of each position has ended, or -1 if the log has not reached it.
    epoch_ends: BTreeMap<i32, i64>,
    /// The archived witness records at whose offsets the log now has different records.
    differing: Vec<Witness>,
}

/// The offsets that a log no longer has.
struct Losses {
    /// The offsets that the table has archived, but the log has since lost through truncation.
    truncated: Vec<LostRange>,
    /// The offsets that were deleted from the log before they were archived.
    deleted: Vec<LostRange>,
}

impl Log {
    pub(super) async fn look_up(source: &Source, offsets: Option<&Offsets>) -> Result<Self> {
        let admin = source.client.admin();
        let topic = admin.describe_topic(&source.topic).await?;
        let starts = source.list_offsets(&topic, StartFrom::Earliest, Isolation::ReadUncommitted).await?;
        let high_watermarks = source.list_offsets(&topic, StartFrom::Latest, Isolation::ReadUncommitted).await?;

        let mut epochs = Vec::new();
        for (partition, position) in offsets.iter().flat_map(|offsets| &offsets.next) {
            if position.epoch >= 0 && starts.contains_key(partition) {
                epochs.push((*partition, position.epoch));
            }
        }
        let epoch_ends = admin.epoch_ends(&topic, &epochs).await?;

        let mut witnesses = Vec::new();
        for witness in offsets.iter().flat_map(|offsets| &offsets.witnesses) {
            if let Some(start) = starts.get(&witness.partition)
                && (*start..high_watermarks[&witness.partition]).contains(&witness.offset)
            {
                witnesses.push(*witness);
            }
        }
        let differing = witness::differing(source, &topic, witnesses).await?;

        Ok(Self { topic, starts, high_watermarks, epoch_ends, differing })
    }

    /// Returns where to read on, and the gaps that were accepted on the way. Without offsets, that is the log start.
    pub(super) fn continuation(&self, from: Option<&Offsets>, decisions: Decisions) -> Result<(Offsets, Vec<Gap>)> {
        let Some(mut offsets) = from.cloned() else { return Ok((self.log_start(), Vec::new())) };
        let topic = || self.topic.name.clone();
        let mut gaps = Vec::new();

        if let Some(evidence) = self.evidence_of_replacement(&offsets) {
            let gap = Gap::Replaced { topic: topic(), evidence };
            match decisions.if_replaced {
                None => return Err(Error::Gap(gap)),
                Some(IfReplaced::LogStart) => {
                    return Ok((Offsets { lost: offsets.lost, repeats: true, ..self.log_start() }, vec![gap]));
                }
                Some(IfReplaced::SameOffsets) => {
                    if !decisions.accepts_loss
                        && let Some(evidence) = self.other_record(&offsets)
                    {
                        return Err(Error::Gap(Gap::Replaced { topic: topic(), evidence }));
                    }

                    offsets.witnesses.clear();
                    offsets.next.retain(|partition, _| self.starts.contains_key(partition));
                    for position in offsets.next.values_mut() {
                        position.epoch = NO_EPOCH;
                    }
                    gaps.push(gap);
                }
            }
        }
        offsets.topic_id = id_of(&self.topic);

        let Losses { truncated, deleted } = self.move_into_log(&mut offsets);
        if !truncated.is_empty() {
            offsets.witnesses.retain(|witness| truncated.iter().all(|range| range.partition != witness.partition));
            offsets.repeats = true;
            gaps.push(decisions.accept_loss(Gap::Truncated { topic: topic(), ranges: truncated })?);
        }

        note_lost(&mut offsets, &deleted);
        if !deleted.is_empty() {
            gaps.push(decisions.accept_loss(Gap::Deleted { topic: topic(), ranges: deleted })?);
        }
        Ok((offsets, gaps))
    }

    fn log_start(&self) -> Offsets {
        let mut offsets = Offsets { topic_id: id_of(&self.topic), ..Offsets::default() };
        for (&partition, &start) in &self.starts {
            offsets.next.insert(partition, Position { offset: start, epoch: NO_EPOCH });
        }
        offsets
    }

    fn evidence_of_replacement(&self, offsets: &Offsets) -> Option<String> {
        let old = &offsets.topic_id;
        let new = id_of(&self.topic);
        // A cluster gives its topics ids when it is upgraded to Kafka 2.8.
        if !old.is_empty() && *old != new {
            let new = if new.is_empty() { "no id".to_owned() } else { format!("the id {new}") };
            return Some(format!("it has {new}, and the archived one had the id {old}"));
        }

        if let Some(partition) = offsets.next.keys().find(|partition| !self.starts.contains_key(partition)) {
            return Some(format!("it has no partition {partition}"));
        }

        let Some((partition, _)) = self.epoch_ends.iter().find(|(_, end)| **end < 0) else {
            return self.other_record(offsets);
        };
        let epoch = offsets.next.get(partition)?.epoch;
        Some(format!("its partition {partition} has not reached the leader epoch {epoch} of the archived records"))
    }

    /// Describes the first witness record that differs from the log, as evidence that the topic was replaced. A
    /// difference is ignored if the leader epochs show a truncation, which explains it and locates the divergence
    /// exactly.
    fn other_record(&self, offsets: &Offsets) -> Option<String> {
        let is_same_topic = offsets.topic_id == id_of(&self.topic);
        for &Witness { partition, offset, .. } in &self.differing {
            if is_same_topic
                && let Some(&position) = offsets.next.get(&partition)
                && self.end_of_epoch(partition, position) < position.offset
            {
                continue;
            }
            return Some(format!("it has another record than the table at offset {offset} of partition {partition}"));
        }
        None
    }

    /// Returns where the epoch of a position has ended, or else the end of the log.
    fn end_of_epoch(&self, partition: i32, position: Position) -> i64 {
        match self.epoch_ends.get(&partition) {
            Some(end) if position.epoch >= 0 => *end,
            _ => self.high_watermarks[&partition],
        }
    }

    /// Moves each position to an offset that the log has, and returns the ranges that it has passed.
    fn move_into_log(&self, offsets: &mut Offsets) -> Losses {
        let mut truncated = Vec::new();
        let mut deleted = Vec::new();
        for (&partition, &start) in &self.starts {
            // All records of a partition that was added belong into the table.
            let position = offsets.next.entry(partition).or_insert(Position { offset: 0, epoch: NO_EPOCH });

            let end = self.end_of_epoch(partition, *position);
            if end < position.offset {
                truncated.push(LostRange { partition, from: end, to: position.offset });
                *position = Position { offset: end, epoch: NO_EPOCH };
            }
            if position.offset < start {
                deleted.push(LostRange { partition, from: position.offset, to: start });
                *position = Position { offset: start, epoch: NO_EPOCH };
            }
        }
        Losses { truncated, deleted }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const ACCEPTING: Decisions = Decisions { accepts_loss: true, if_replaced: None, if_unreadable: IfUnreadable::Skip };

    /// Two partitions. The first has the offsets 10 to 99, the second 0 to 4.
    fn log(id: u128, epoch_end: i64) -> Log {
        let topic = Topic { name: "t".into(), id: Uuid::from_u128(id), is_internal: false, partitions: Vec::new() };
        let (starts, high_watermarks) = ([(0, 10), (1, 0)].into(), [(0, 100), (1, 5)].into());
        Log { topic, starts, high_watermarks, epoch_ends: [(0, epoch_end)].into(), differing: Vec::new() }
    }

    fn archived(id: u128, offset: i64, epoch: i32) -> Offsets {
        Offsets {
            topic_id: id_of(&log(id, 0).topic),
            next: [(0, Position { offset, epoch })].into(),
            ..Offsets::default()
        }
    }

    /// `expected` is a part of the error, or of the next offsets and the number of lost ranges.
    #[track_caller]
    fn check(log: Log, from: &Offsets, decisions: Decisions, expected: &str) {
        let actual = match log.continuation(Some(from), decisions) {
            Ok((offsets, _)) => {
                assert_eq!(offsets.topic_id, id_of(&log.topic));
                let next: Vec<_> = offsets.next.values().map(|position| (position.offset, position.epoch)).collect();
                format!("{next:?}, {} lost", offsets.lost.len())
            }
            Err(error) => error.to_string(),
        };
        assert!(actual.contains(expected), "{actual}");
    }

    #[test]
    fn a_log_that_continues_the_table_has_no_gap() {
        check(log(1, 50), &archived(1, 50, 3), Decisions::default(), "[(50, 3), (0, -1)], 0 lost");
        check(log(1, 10), &archived(1, 10, 3), Decisions::default(), "[(10, 3), (0, -1)], 0 lost");
        check(log(0, 50), &archived(0, 50, 3), Decisions::default(), "[(50, 3), (0, -1)], 0 lost");
        check(log(1, 50), &archived(0, 50, 3), Decisions::default(), "[(50, 3), (0, -1)], 0 lost");
    }

    #[test]
    fn losses_need_a_decision() {
        check(log(1, 10), &archived(1, 7, 3), Decisions::default(), "archived: offsets 7 to 9 of t-0");
        check(log(1, 10), &archived(1, 7, 3), ACCEPTING, "[(10, -1), (0, -1)], 1 lost");
        check(log(1, 40), &archived(1, 50, 3), Decisions::default(), "records: offsets 40 to 49 of t-0");
        check(log(1, 40), &archived(1, 50, 3), ACCEPTING, "[(40, -1), (0, -1)], 0 lost");
        check(log(1, 0), &archived(1, 120, -1), Decisions::default(), "records: offsets 100 to 119 of t-0");
    }

    #[test]
    fn another_record_at_an_archived_offset_needs_a_decision_unless_a_truncation_explains_it() {
        let differing = vec![Witness { partition: 0, offset: 49, checksum: 1 }];
        let log = |epoch_end| Log { differing: differing.clone(), ..log(1, epoch_end) };
        let same_offsets =
            |accepts_loss| Decisions { accepts_loss, if_replaced: Some(IfReplaced::SameOffsets), ..ACCEPTING };
        check(log(100), &archived(1, 50, 3), ACCEPTING, "another record than the table at offset 49");
        check(log(100), &archived(1, 50, 3), same_offsets(false), "another record than the table at offset 49");
        check(log(100), &archived(1, 50, 3), same_offsets(true), "[(50, -1), (0, -1)]");
        check(log(40), &archived(1, 50, 3), ACCEPTING, "[(40, -1), (0, -1)]");
    }

    #[test]
    fn another_topic_needs_a_decision_of_its_own() {
        let deciding = |choice| Decisions { if_replaced: Some(choice), ..Decisions::default() };
        check(log(2, 50), &archived(1, 50, 3), ACCEPTING, "t is not the topic that was archived");
        check(log(1, -1), &archived(1, 50, 3), ACCEPTING, "has not reached the leader epoch 3");
        check(log(2, -1), &archived(1, 50, 3), deciding(IfReplaced::SameOffsets), "[(50, -1), (0, -1)]");
        check(log(2, -1), &archived(1, 50, 3), deciding(IfReplaced::LogStart), "[(10, -1), (0, -1)]");
        check(log(2, -1), &archived(1, 120, 3), deciding(IfReplaced::SameOffsets), "offsets 100 to 119");
        check(log(1, 50), &archived(1, 50, 3), deciding(IfReplaced::LogStart), "[(50, 3), (0, -1)]");
    }
}
