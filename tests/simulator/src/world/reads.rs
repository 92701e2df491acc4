//! Reads as the process makes them: the replica says where the records are, and they come from its disk or from the bucket.

use std::sync::Arc;

use bytes::Bytes;
use highwater_core::manifest::Row;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::Folder;
use highwater_node::{Found, Partition};
use highwater_protocol::ids::{LeaderEpoch, Offset, PartitionId};
use highwater_storage::error::StorageError;
use highwater_storage::index::aborted::AbortedTransaction;
use highwater_storage::object::{Block, BlockSlice, Trailer};
use highwater_storage::reader::Isolation;

use super::faults::is_of_the_disk;
use super::polls::Values;
use super::{Meanwhile, World};
use crate::bucket::Objects;
use crate::client::batches;
use crate::ledger::Violation;

/// Bytes that a consumer of old records takes at once.
const READ_BYTES: usize = 2000;

/// The result of a read.
pub(super) enum Fetched {
    Batches {
        bytes: Bytes,
        first: Offset,
        next: Offset,
        aborted: Vec<AbortedTransaction>,
    },
    /// No batch has any of the offsets.
    Nothing,
    /// The disk or the bucket has failed, or the replica cannot tell yet.
    Unavailable,
}

impl World {
    /// Returns the folder of a partition in the bucket.
    pub fn folder(&self, (topic_id, partition): PartitionId) -> Folder {
        Folder { cluster_id: self.cluster_id, topic_id, partition }
    }

    /// Reads what a replica has found for a reader at the start of `offsets`, and checks that no acknowledged record was passed
    /// over. The replica learns of a failure of its disk.
    pub(super) fn read_found(
        &mut self,
        host: usize,
        partition: &Arc<dyn Partition>,
        offsets: std::ops::Range<Offset>,
        found: Result<Found, StorageError>,
    ) -> Result<Fetched, Violation> {
        let place = (partition.key().topic_id, partition.key().partition);
        let fetched = match found {
            Ok(Found::Local(slice)) => slice.read_verified().map(|bytes| Fetched::Batches {
                bytes,
                first: slice.first,
                next: slice.next,
                aborted: slice.aborted,
            }),
            Ok(Found::Remote(range)) if self.bucket.answers(host) => {
                let blocks =
                    blocks(&self.bucket.objects.borrow(), self.folder(place), &range.rows[0], range.offsets.start)?;
                self.bucket_counts.reads += 1;
                Ok(match blocks.first().map(|block| range.slice(block)) {
                    Some(Some(BlockSlice { bytes, first, next, aborted })) => {
                        Fetched::Batches { bytes, first, next, aborted }
                    }
                    Some(None) => Fetched::Nothing,
                    // This replica may not know yet that the row is gone. The rows of the newest one are checked elsewhere.
                    None => Fetched::Unavailable,
                })
            }
            Ok(Found::Remote(_) | Found::NotYet) => Ok(Fetched::Unavailable),
            Ok(Found::Nothing) => Ok(Fetched::Nothing),
            Err(error) => Err(error),
        };

        let reached = match fetched {
            Ok(Fetched::Batches { first, .. }) => first,
            Ok(Fetched::Nothing) => offsets.end,
            Ok(Fetched::Unavailable) => offsets.start,
            // Files are synced before they are closed to save descriptors. The next read reports if that failed.
            Err(error) if self.is_rotten(host, place) || is_of_the_disk(&error.to_string()) => {
                self.with(host, |_, _, effects| Arc::clone(partition).read_failed(error, effects));
                return Ok(Fetched::Unavailable);
            }
            Err(error) => return Err(Violation(format!("{place:?} on host {host} from {:?}: {error}", offsets.start))),
        };
        if self.tiering_plan.is_some() {
            let skipped = |violation: Violation| Violation(format!("a reader on host {host} skips: {}", violation.0));
            self.check_acknowledged(place, offsets.start..reached, &Values::new()).map_err(skipped)?;
        }
        Ok(fetched.expect("errors have returned"))
    }

    /// Reads from a random offset of each partition on a host, as consumers do that are far behind.
    pub(super) fn consume_old(&mut self, host: usize) -> Result<(), Violation> {
        for place in self.places().into_iter().filter(|place| !self.is_forgotten(*place)).collect::<Vec<_>>() {
            let partition = self.hosts[host].node().and_then(|node| node.partition(place.0, place.1));
            let Some((view, partition)) = partition.and_then(|one| Some((one.committed()?, one))) else { continue };
            let start = view.log_start.max(self.given_up(place));
            let from =
                Offset(start.0 + self.bucket.chance.below((view.high_watermark.0 - start.0).max(1) as u64) as i64);

            let offsets = from..view.high_watermark;
            let found = partition.find(offsets.clone(), READ_BYTES, true, Isolation::ReadUncommitted);
            let Fetched::Batches { bytes, .. } = self.read_found(host, &partition, offsets, found)? else { continue };
            let watch = &mut self.watch;
            batches(place, view, from, bytes, &mut |batch| {
                watch.sees(host, place, &batch.header)?;
                // A consumer resets if its epoch ends before its position.
                let (epoch, last) = (LeaderEpoch(batch.header.leader_epoch), Offset(batch.header.next_offset().0 - 1));
                let told = (partition.epoch_of(last), partition.epoch_end(epoch, view.high_watermark));
                if told.0 == Some(epoch) && told.1.is_some_and(|(of, end)| of == epoch && end > last) {
                    return Ok(());
                }
                Err(Violation(format!(
                    "{place:?} on host {host} has {last:?} in {epoch:?}, but tells consumers {told:?}"
                )))
            })?;
            if self.is_transactional(place) {
                self.poll(host, place, from, Meanwhile::Idle, &mut Values::new())?;
            }
        }
        Ok(())
    }
}

/// Returns the blocks of a row's object from an offset on; none if the object is missing.
pub(super) fn blocks(objects: &Objects, folder: Folder, row: &Row, from: Offset) -> Result<Vec<Block>, Violation> {
    let key = folder.key_of(row);
    let damaged = |error: &dyn std::fmt::Display| Violation(format!("{key} does not fit its row: {error}"));
    let trailer = match objects.get(&key, Some(row.trailer())) {
        Ok(bytes) => Trailer::decode(&bytes, row.crc).map_err(|error| damaged(&error))?,
        Err(BucketError::NotFound(_)) => return Ok(Vec::new()),
        Err(error) => return Err(damaged(&error)),
    };
    let mut blocks = Vec::new();
    for info in trailer.blocks_from(from) {
        let bytes = objects.get(&key, Some(info.range())).map_err(|error| damaged(&error))?;
        blocks.push(Block::decode(bytes, info).map_err(|error| damaged(&error))?);
    }
    Ok(blocks)
}
