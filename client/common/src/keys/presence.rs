//! Finds out whether the records of a topic have keys, from the newest records of its largest partitions.

use std::cmp::Reverse;

use highwater_client::Client;
use highwater_protocol::records::batch::{BatchHeader, RecordsError};
use highwater_protocol::records::borrowed::BorrowedRecord;

use super::log::{RangeRead, ScanThreads, TopicLogs, Visitor};
use crate::json::api::UncommittedState;
use crate::wording;

/// How many partitions of a topic are read, one after the other.
const PARTITIONS: usize = 8;
/// How many offsets are read at the end of each partition.
const OFFSETS: i64 = 100;
/// The size after which the read of a partition ends. It reads at least one batch.
const BYTES: usize = 64 << 10;

/// What the newest records of a topic say about its keys.
pub(crate) enum KeyPresence {
    NoRecords,
    NoKeys,
    Keys,
    /// The records cannot be read, for this reason.
    Unknown(String),
}

/// Reads records until one has a key. The caller has to limit the time.
pub(crate) async fn key_presence(client: &Client, topic: &str, threads: &impl ScanThreads) -> KeyPresence {
    let TopicLogs { mut logs, unread, .. } = match TopicLogs::open(client, topic, None).await {
        Ok(opened) => opened,
        Err(error) => return KeyPresence::Unknown(wording::client_error(&error)),
    };
    logs.retain(|log| log.start < log.end);
    logs.sort_by_key(|log| Reverse(log.end - log.start));
    logs.truncate(PARTITIONS);

    let mut has_read_a_record = false;
    for log in &mut logs {
        let floor = (log.stable - OFFSETS).max(log.start);
        let range = RangeRead { offsets: floor..log.stable, floor, fetch_bytes: BYTES, max_bytes: BYTES };
        let sample = match log.read(range, threads, Sample::default()).await {
            Ok(visited) => visited.visitor,
            Err(reason) => return KeyPresence::Unknown(reason),
        };
        if sample.has_key {
            return KeyPresence::Keys;
        }
        has_read_a_record |= sample.has_record;
    }

    if let Some(partition) = unread.into_iter().next() {
        KeyPresence::Unknown(partition.reason)
    } else if logs.is_empty() {
        KeyPresence::NoRecords
    } else if has_read_a_record {
        KeyPresence::NoKeys
    } else {
        KeyPresence::Unknown("no recent record is committed".to_owned())
    }
}

/// What the read of one partition has found. Aborted records count, because they also show what producers send.
#[derive(Default)]
struct Sample {
    has_record: bool,
    has_key: bool,
}

impl Visitor for Sample {
    fn visit(
        &mut self,
        _: &BatchHeader,
        _: Option<UncommittedState>,
        record: BorrowedRecord<'_>,
    ) -> Result<(), RecordsError> {
        self.has_record = true;
        self.has_key |= record.key.is_some();
        Ok(())
    }
}
