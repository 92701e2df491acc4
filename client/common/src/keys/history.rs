//! What a lookup has found out about a key, and the words for it.

use super::matches::KeyRecord;
use crate::json::api::{KeyOutcome, LookupTrailer, UncommittedRecord, UncommittedState, UnreadPartition};
use crate::wording;

/// The result of a lookup.
#[derive(Default)]
pub struct KeyHistory {
    /// The committed records of the key, newest first.
    pub records: Vec<KeyRecord>,
    /// Whether `records` is as long or as large as it may be, so that older records may exist.
    pub limit_reached: bool,
    /// Whether some key of the topic is binary or has a schema.
    pub has_encoded_keys: bool,
    /// The last uncommitted record of each partition, if it is newer than all of `records`. The newest comes first.
    pub(super) uncommitted: Vec<UncommittedRecord>,
    pub(super) unread: Vec<UnreadPartition>,
    pub(super) stopped_early: bool,
    /// The partitions whose first records were deleted.
    pub(super) trimmed: Vec<i32>,
    /// The latest of the times at which the partitions in `trimmed` begin. It is looked up only without `records`.
    pub(super) latest_start_time: Option<i64>,
    /// Whether the topic is compacted, if that is known. It is looked up only without `records`.
    pub(super) is_compacted: Option<bool>,
    pub(super) scanned: i64,
    pub(super) bytes: usize,
}

impl KeyHistory {
    /// Whether everything was read that could change the result.
    pub fn is_complete(&self) -> bool {
        !self.stopped_early && self.unread.is_empty()
    }

    /// Returns what became of the key, according to the records that were read.
    pub fn outcome(&self) -> KeyOutcome {
        match self.records.first() {
            Some(newest) if newest.record.value.is_some() => KeyOutcome::Found,
            Some(_) => KeyOutcome::Deleted,
            None if !self.uncommitted.is_empty() => KeyOutcome::Uncommitted,
            None if !self.is_complete() => KeyOutcome::Unknown,
            None if self.trimmed.is_empty() && self.is_compacted == Some(false) => KeyOutcome::NeverWritten,
            None => KeyOutcome::MaybeRemoved,
        }
    }

    /// Returns what a person has to know beside the records. It is empty if the key was simply found.
    pub fn explanation(&self) -> String {
        let mut clauses = Vec::new();
        match self.records.first() {
            Some(KeyRecord { partition, record, .. }) if record.value.is_none() => {
                let place = place(*partition, record.offset, record.timestamp);
                clauses.push(format!("the key was deleted by a tombstone {place}"));
            }
            Some(_) => {}
            None => clauses.push(self.absence()),
        }

        if let Some(record) = self.uncommitted.first() {
            let place = place(record.partition, record.offset.0, record.timestamp);
            clauses.push(match record.state {
                UncommittedState::Aborted => format!("the key's last record {place} is in an aborted transaction"),
                UncommittedState::Pending => {
                    format!("the key's last record {place} is in an open transaction, or waits behind one")
                }
            });
        }
        if let Some(first) = self.unread.first() {
            let partitions: Vec<i32> = self.unread.iter().map(|unread| unread.partition).collect();
            clauses.push(format!("cannot read {}, where the key may be: {}", named(&partitions), first.reason));
        }
        if self.stopped_early {
            clauses.push("the search stopped at its limit: `highwater get` reads as far as it has to".to_owned());
        }
        clauses.join("; ")
    }

    /// Returns the fields of an HTTP response that follow the records.
    pub fn trailer(&self) -> LookupTrailer {
        LookupTrailer {
            outcome: self.outcome(),
            message: self.explanation(),
            complete: self.is_complete(),
            stopped_early: self.stopped_early,
            limit_reached: self.limit_reached,
            encoded_keys: self.has_encoded_keys,
            uncommitted: self.uncommitted.clone(),
            unread: self.unread.clone(),
            scanned: self.scanned,
            bytes: self.bytes,
        }
    }

    /// Says why the key may have no committed record.
    fn absence(&self) -> String {
        let mut text = format!("no committed record has this key in {}", wording::count(self.scanned, "offset"));
        match self.outcome() {
            KeyOutcome::NeverWritten => text += "; none of them was deleted, so the key was never written there",
            KeyOutcome::MaybeRemoved => {
                text += "; it was never written, or it was removed";
                if !self.trimmed.is_empty() {
                    text +=
                        &format!("; retention or a trim has deleted the oldest records of {}", named(&self.trimmed));
                }
                if let Some(start) = self.latest_start_time {
                    text += &format!(", at most those up to {}", time(start));
                }
                if self.is_compacted != Some(false) {
                    text += "; compaction, if the topic has it, removes a deleted key together with its tombstone";
                }
            }
            _ => {}
        }
        text
    }
}

fn place(partition: i32, offset: i64, timestamp: i64) -> String {
    format!("at offset {offset} of partition {partition} ({})", time(timestamp))
}

fn named(partitions: &[i32]) -> String {
    let noun = if partitions.len() == 1 { "partition" } else { "partitions" };
    format!("{noun} {}", wording::ranges(partitions))
}

fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |time| format!("{time:.0}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_was_never_written_only_if_nothing_is_missing() {
        let whole = || KeyHistory { is_compacted: Some(false), ..KeyHistory::default() };
        let unread = vec![UnreadPartition { partition: 3, reason: "no leader".to_owned() }];
        for (history, outcome, words) in [
            (whole(), KeyOutcome::NeverWritten, "never written there"),
            (KeyHistory { trimmed: vec![0, 1], ..whole() }, KeyOutcome::MaybeRemoved, "of partitions 0-1"),
            (KeyHistory { is_compacted: None, ..whole() }, KeyOutcome::MaybeRemoved, "compaction"),
            (KeyHistory { unread, ..whole() }, KeyOutcome::Unknown, "cannot read partition 3"),
            (KeyHistory { stopped_early: true, ..whole() }, KeyOutcome::Unknown, "stopped at its limit"),
        ] {
            assert_eq!(history.outcome(), outcome, "{words}");
            assert!(history.explanation().contains(words), "{}", history.explanation());
        }
    }
}
