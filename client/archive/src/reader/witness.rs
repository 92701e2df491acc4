//! Notices a log that has other records at the table's offsets. A node that starts from an old copy of its directory reaches
//! the same epochs and offsets again, so only the records themselves can tell.

use std::collections::BTreeMap;

use highwater_client::internal::{ConsumerExactExt, ErrorExt};
use highwater_client::{Consumer, ConsumerBatch, ErrorCode, Topic};
use highwater_iceberg::Witness;
use tokio::time::{Instant, timeout};

use super::{IDLE, NO_EPOCH, STALL, Source, fetch};
use crate::error::Result;
use crate::limits::WITNESSES;

/// Makes the first record of a batch the witness of its partition: the record whose checksum later shows whether the
/// topic still has the same log.
pub(super) fn note(witnesses: &mut Vec<Witness>, batch: &ConsumerBatch) {
    let Some(new) = witness_of(batch) else { return };
    witnesses.retain(|old| old.partition != new.partition);
    witnesses.push(new);
    witnesses.drain(..witnesses.len().saturating_sub(WITNESSES));
}

/// Reads the records at the witnesses' offsets, and returns the witnesses that differ from them. A witness whose record
/// the log no longer has proves nothing, and is not returned.
pub(super) async fn differing(source: &Source, topic: &Topic, witnesses: Vec<Witness>) -> Result<Vec<Witness>> {
    let positions: Vec<_> = witnesses.iter().map(|witness| (witness.partition, witness.offset, NO_EPOCH)).collect();
    let mut consumer = Consumer::exactly_from(&source.client, (&topic.name, topic.id), &positions, fetch());
    let mut unseen: BTreeMap<_, _> = witnesses.into_iter().map(|witness| (witness.partition, witness)).collect();

    let mut differing = Vec::new();
    let mut heard = Instant::now();
    while !unseen.is_empty() {
        match timeout(IDLE, consumer.next_batch()).await.ok().flatten() {
            Some(Ok(batch)) => {
                if let Some(archived) = unseen.remove(&batch.partition())
                    && let Some(in_log) = witness_of(&batch)
                    && in_log.offset == archived.offset
                    && in_log != archived
                {
                    differing.push(archived);
                }
                consumer.pause(&topic.name, batch.partition())?;
                heard = Instant::now();
            }
            // Retention has just deleted one.
            Some(Err(error)) if error.code() == Some(ErrorCode::OffsetOutOfRange) => break,
            Some(Err(error)) => {
                // The consumer reads ahead. The reader deals with an unreadable batch when it gets there.
                let Some(batch) = error.unreadable_batch() else { return Err(error.into()) };
                unseen.remove(&batch.partition);
            }
            None if heard.elapsed() >= STALL => {
                source
                    .retry
                    .say("the leader sends no records, so the last archived ones were not compared with the topic");
                break;
            }
            None => {
                let next: BTreeMap<_, _> =
                    consumer.exact_positions().into_iter().map(|(index, offset, _)| (index, offset)).collect();
                unseen.retain(|partition, witness| next.get(partition).is_none_or(|next| *next <= witness.offset));
            }
        }
    }
    Ok(differing)
}

fn witness_of(batch: &ConsumerBatch) -> Option<Witness> {
    let record = batch.iter().next()?;
    let mut checksum = crc32fast::Hasher::new();
    for part in [Some(&record.timestamp.to_be_bytes()[..]), record.key, record.value].into_iter().flatten() {
        checksum.update(part);
    }
    Some(Witness { partition: batch.partition(), offset: record.offset, checksum: checksum.finalize() })
}
