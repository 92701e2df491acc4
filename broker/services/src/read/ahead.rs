//! Reads and verifies what a consumer far behind the end of a log will fetch next, while its current response is sent. That fetch
//! then finds the bytes in the page cache, and needs only `sendfile`.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_node::Partition;
use highwater_protocol::ids::Offset;
use highwater_storage::disk_queue::DiskWork;
use highwater_storage::journal::record::LogId;
use highwater_storage::reader::{Isolation, LogReader, Slice};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::Reads;
use super::limits::{READ_AHEAD_BYTES, READ_AHEAD_FETCHES, READ_AHEADS};
use crate::base::limits::SENDFILE_BYTES;
use crate::base::sharing::CallerId;

/// The running read-ahead tasks.
#[derive(Default)]
pub(super) struct ReadAheads(Mutex<Vec<ReadAhead>>);

struct ReadAhead {
    log: LogId,
    start: Offset,
    /// The offset up to which the read-ahead has verified the records. The channel closes when it ends.
    reached: watch::Receiver<Offset>,
}

impl ReadAhead {
    /// Whether this read-ahead has read the offset, or reads it now.
    fn has_come_to(&self, log: LogId, offset: Offset) -> bool {
        self.log == log && (self.start..=*self.reached.borrow()).contains(&offset)
    }
}

impl ReadAheads {
    /// Waits if a slice is just being read ahead, so that it is not read twice.
    pub(super) async fn wait_for(&self, log: LogId, slice: &Slice) {
        let found =
            self.0.lock().iter().find(|read| read.has_come_to(log, slice.first)).map(|read| read.reached.clone());
        if let Some(mut reached) = found {
            // If it ends earlier, the caller reads the slice.
            drop(reached.wait_for(|reached| *reached >= slice.next).await);
        }
    }

    /// Registers a read-ahead of what follows these offsets, unless too many are running or one already covers it.
    fn begin(&self, log: LogId, fetched: Range<Offset>) -> Option<watch::Sender<Offset>> {
        let start = fetched.end;
        let mut running = self.0.lock();
        running.retain(|read| read.reached.has_changed().is_ok());
        let is_covered =
            running.iter().any(|read| read.has_come_to(log, fetched.start) || read.has_come_to(log, start));
        if running.len() >= READ_AHEADS || is_covered {
            return None;
        }
        let (sender, reached) = watch::channel(start);
        running.push(ReadAhead { log, start, reached });
        Some(sender)
    }
}

impl Reads {
    /// Starts to read ahead the log after a fetched slice, unless enough of that is already verified. `response_bytes`
    /// is the size of the slices of all partitions in the response, so that a consumer of many partitions does not
    /// flood the page cache.
    pub fn read_ahead(
        &self,
        caller_id: CallerId,
        partition: &dyn Partition,
        slice: &Slice,
        below: Offset,
        response_bytes: usize,
    ) {
        if slice.length < SENDFILE_BYTES || slice.next >= below {
            return;
        }
        let fetches = (READ_AHEAD_BYTES / response_bytes).clamp(1, READ_AHEAD_FETCHES);
        if slice.is_followed_by_trusted(slice.length * fetches / 2) {
            return;
        }
        // With room for batches that are larger than the last ones.
        let bytes = slice.length + slice.length / 2;
        let Some(memory) = self.cold_memory.try_take(caller_id, bytes) else { return };
        let Some(reached) = self.ahead.begin(partition.log_id(), slice.first..slice.next) else { return };
        let reader = partition.reader().clone();
        let metrics = Arc::clone(&self.metrics);
        tokio::task::spawn_blocking(move || {
            let _memory = memory;
            for left in (0..fetches).rev() {
                let from = *reached.borrow();
                let verified = DiskWork::ReadAhead.run(|| verify_next(&reader, from, below, bytes, left * bytes));
                let Some((next, was_cold)) = verified else { break };
                metrics.cold_reads.fetch_add(was_cold.into(), Ordering::Relaxed);
                reached.send_replace(next);
            }
        });
    }
}

/// Returns the offset after the next slice, and whether it had to be read. Errors are left to the fetch that gets there.
fn verify_next(
    reader: &LogReader,
    from: Offset,
    below: Offset,
    bytes: usize,
    following: usize,
) -> Option<(Offset, bool)> {
    let slice = reader.read(from, below, bytes, false, Isolation::ReadUncommitted).ok()??;
    let is_cold = !slice.is_trusted_and_resident();
    if is_cold {
        slice.prefetch(following);
        slice.read_verified().ok()?;
    }
    Some((slice.next, is_cold))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each fetch of a consumer that waited for the disk began one more read, until eight threads read the same bytes.
    #[test]
    fn a_consumer_that_keeps_up_with_its_read_ahead_begins_no_other() {
        let reads = ReadAheads::default();
        let running = reads.begin(LogId(1), Offset(0)..Offset(10));
        assert!(reads.begin(LogId(1), Offset(10)..Offset(20)).is_none());
        drop(running);
        assert!(reads.begin(LogId(1), Offset(10)..Offset(20)).is_some());
    }
}
