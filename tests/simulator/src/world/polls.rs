//! Consumers of committed records. They read from any replica, also while it is compacted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_core::view::View;
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::records::marker::{Marker, TransactionMarker};
use highwater_storage::index::aborted::AbortedTransaction;
use highwater_storage::reader::Isolation::{ReadCommitted, ReadUncommitted};
use highwater_storage::reader::LogReader;
use parking_lot::Mutex;

use super::World;
use super::reads::Fetched;
use crate::client::{batches, values};
use crate::ledger::Violation;

/// Bytes that a consumer takes at once.
const READ_BYTES: usize = 10_000;
/// How many offsets a consumer goes back at most to read something again.
const REWIND: u64 = 200;

/// Values by offset.
pub(super) type Values = BTreeMap<i64, String>;

/// What a node does while it reads for a consumer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Meanwhile {
    /// Nothing.
    Idle,
    /// It compacts a log, if one is due.
    Compacts,
}

impl World {
    /// Reads what was committed since the last time.
    pub(super) fn consume_committed(&mut self, place: PartitionId) -> Result<Values, Violation> {
        let mut found = Values::new();
        let from = self.committed_readers.get(&place).copied().unwrap_or_default();
        if let Some(host) = self.any().filter(|host| self.hosts[*host].paused_until_us <= self.now_us)
            && self.is_transactional(place)
            && let Some(next) = self.poll(host, place, from, Meanwhile::Idle, &mut found)?
        {
            self.committed_readers.insert(place, next);
        }
        found.iter().try_for_each(|(offset, value)| self.ledger.see(place, *offset, value))?;
        Ok(found)
    }

    /// Reads older records of a compacted partition again, while the host compacts.
    pub(super) fn consume_again(&mut self, host: usize) -> Result<(), Violation> {
        let place = self.last_place();
        // With a damaged index, a reader holds a lock while it waits for the disk.
        if let Some(at) = self.committed_readers.get(&place).filter(|_| !self.rotted.contains(&(host, place))) {
            let from = Offset(at.0 - self.chance.below(REWIND).cast_signed());
            self.poll(host, place, from, Meanwhile::Compacts, &mut Values::new())?;
        }
        Ok(())
    }

    /// Reads all committed records of a replica.
    pub fn records(&mut self, host: usize, place: PartitionId, meanwhile: Meanwhile) -> Result<Values, Violation> {
        let (mut found, mut at) = (Values::new(), Offset(0));
        loop {
            match self.poll(host, place, at, meanwhile, &mut found)? {
                Some(next) if next > at => at = next,
                Some(_) => return Ok(found),
                None => return Err(Violation(format!("{place:?} on host {host} cannot be read at {at:?}"))),
            }
        }
    }

    /// Reads committed records from an offset on, as a consumer does. Returns the next offset, or `None` if the replica is
    /// not available.
    pub(super) fn poll(
        &mut self,
        host: usize,
        place: PartitionId,
        from: Offset,
        meanwhile: Meanwhile,
        found: &mut Values,
    ) -> Result<Option<Offset>, Violation> {
        let partition = self.hosts[host].node().and_then(|node| node.partition(place.0, place.1));
        let Some((view, partition)) = partition.and_then(|one| Some((one.committed()?, one))) else { return Ok(None) };
        let reader = partition.reader();
        let mut from = from.max(view.log_start).max(self.given_up(place));
        if self.tiering_plan.is_none() {
            // A replica that received segment files learns only later that the leader has trimmed the beginning.
            from = from.max(reader.first_offset());
        }
        let offsets = from..view.last_stable_offset;
        let find = || partition.find(offsets.clone(), READ_BYTES, true, ReadCommitted);
        let located = match meanwhile {
            Meanwhile::Idle => find(),
            // The first read loads the index.
            Meanwhile::Compacts => reader
                .read(from, view.last_stable_offset, 1, true, ReadUncommitted)
                .and_then(|_| self.compacting(host, find)),
        };
        let next = match self.read_found(host, &partition, offsets, located)? {
            Fetched::Batches { bytes, aborted, .. } => {
                // An object may come from a replica that has compacted less than this one.
                if meanwhile == Meanwhile::Idle && from >= reader.first_offset() {
                    aborted.iter().try_for_each(|one| find_marker(reader, view, one))?;
                }
                deliver(place, view, from, bytes, aborted, found)?
            }
            // There is nothing new, or compaction has removed it.
            Fetched::Nothing => from.max(view.last_stable_offset),
            Fetched::Unavailable => return Ok(None),
        };
        if self.is_transactional(place) {
            self.history.poll(place, from.0..next.0, found)?;
        }
        Ok(Some(next))
    }

    /// Lets a host compact while `read` waits for the disk.
    fn compacting<T>(&mut self, host: usize, read: impl FnOnce() -> T) -> T {
        let Some(node) = self.hosts[host].node().cloned() else { return read() };
        let clock = self.hosts[host].clock(self.now_us);
        let effects = Arc::new(Mutex::new(std::mem::take(&mut self.hosts[host].effects)));
        let outbox = Arc::clone(&effects);
        self.hosts[host].disk.before_segment_read(Some(Box::new(move || {
            node.compact(clock, &mut |_| Ok(()), &mut *outbox.lock());
        })));
        let done = read();
        self.hosts[host].disk.before_segment_read(None);
        self.hosts[host].effects = std::mem::take(&mut effects.lock());
        self.finish_turn(host);
        done
    }
}

/// Checks that a consumer will find the marker of an aborted transaction. Until then, it drops the producer's records.
fn find_marker(reader: &LogReader, view: View, aborted: &AbortedTransaction) -> Result<(), Violation> {
    match reader.read(aborted.marker, view.high_watermark.min(Offset(aborted.marker.0 + 1)), 1, true, ReadUncommitted) {
        Ok(None) => Err(Violation(format!("a consumer finds no marker for {aborted:?} in {view:?}"))),
        // The poll that gets there handles a read error.
        Ok(Some(_)) | Err(_) => Ok(()),
    }
}

/// Collects the values that were not aborted. Returns the next offset.
fn deliver(
    place: PartitionId,
    view: View,
    from: Offset,
    bytes: bytes::Bytes,
    aborted: Vec<AbortedTransaction>,
    found: &mut Values,
) -> Result<Offset, Violation> {
    let mut waiting = aborted.into_iter().rev().collect::<Vec<_>>();
    let mut dropped = BTreeSet::new();
    batches(place, view, from, bytes, &mut |batch| {
        let next = batch.header.next_offset();
        while waiting.last().is_some_and(|one| one.first_offset < next) {
            dropped.extend(waiting.pop().map(|one| one.producer_id));
        }
        let producer = batch.header.producer_id;
        if batch.header.is_control() {
            let marker = TransactionMarker::read(&batch.bytes);
            if marker.is_some_and(|marker| marker.result == Marker::Abort) {
                dropped.remove(&producer);
            }
            return Ok(());
        }
        if batch.header.is_transactional() && dropped.contains(&producer) {
            return Ok(());
        }
        values(batch, &mut |offset, value| {
            found.insert(offset, value.to_owned());
            Ok(())
        })
    })
}
