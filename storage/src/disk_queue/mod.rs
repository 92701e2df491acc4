//! One queue for all background work on a disk.
//!
//! A flush waits behind all I/O that is already at the device, so unlimited background work would raise the latency of
//! producers. Threads therefore split their work into pieces, and wait here until the [disk policy](crate::policy)
//! admits each piece. The queue holds the policy's state. Flushes never queue.
//!
//! Invariant: a thread that holds an [`IoPermit`] only calls the disk, and waits for no lock whose holder may wait for
//! a permit.

#[cfg(test)]
mod tests;
mod work;

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, MappedMutexGuard, Mutex, MutexGuard};

use crate::disk::{DiskFile, WriteBack};
use crate::limits::{JOURNAL_PAGE_BYTES, LARGEST_WINDOW_BYTES, LEAST_WINDOW_BYTES, OPERATION_BYTES};
pub use crate::policy::DiskWork;
use crate::policy::{DiskEstimate, DiskPolicy, LeastSizes, PIECES, Round, WorkLines, WritePath};
use crate::scheduler::{Blocking, PlainThreads, Scheduler};

/// The queue that schedules background I/O on one disk, so that flushes keep a low latency.
#[derive(Debug)]
pub struct DiskQueue {
    pub(crate) scheduler: Arc<dyn Scheduler>,
    state: Mutex<State>,
    /// The bytes by which files have grown, so that free space is known between two measurements.
    added_bytes: AtomicU64,
}

/// The time that one kind of background work has spent on the disk and in its queue.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskUse {
    /// The total time for which this work had I/O in flight.
    pub busy: Duration,
    /// The total time for which this work waited in the disk queue.
    pub waited: Duration,
}

#[derive(Debug)]
struct State {
    policy: DiskPolicy,
    /// The threads that wait to start background I/O, by kind of work.
    lines: WorkLines<Arc<Condvar>>,
    done_bytes: u64,
    uses: [DiskUse; DiskWork::ALL.len()],
}

/// Permission to have one piece of background I/O in flight. It is released on drop, also after a panic.
pub(crate) struct IoPermit<'a> {
    queue: &'a DiskQueue,
    work: DiskWork,
    bytes: u64,
    began: Duration,
}

/// Gives a running flush priority over background work. Dropping it lets that work continue, also after an error.
pub struct FlushPriority<'a>(&'a DiskQueue);

impl DiskQueue {
    pub(crate) fn new(scheduler: Arc<dyn Scheduler>, sizes: LeastSizes) -> Self {
        let policy = DiskPolicy::new(sizes);
        let state = State { policy, lines: WorkLines::default(), done_bytes: 0, uses: Default::default() };
        Self { scheduler, state: Mutex::new(state), added_bytes: AtomicU64::new(0) }
    }

    /// Returns this queue with the write path fixed, instead of chosen by measurements.
    pub(crate) fn forcing(mut self, path: WritePath) -> Self {
        self.state.get_mut().policy.force(path);
        self
    }

    /// Locks the policy of this disk. Take no other lock, and do no I/O, while you hold the result.
    pub fn policy(&self) -> MappedMutexGuard<'_, DiskPolicy> {
        MutexGuard::map(self.state.lock(), |state| &mut state.policy)
    }

    /// Counts bytes by which a file on this disk has grown.
    pub(crate) fn count_added(&self, bytes: u64) {
        self.added_bytes.fetch_add(bytes, Ordering::AcqRel);
    }

    /// The total growth of files on this disk that `count_added` has recorded.
    pub(crate) fn added_bytes(&self) -> u64 {
        self.added_bytes.load(Ordering::Acquire)
    }

    /// How many bytes of background I/O may be in flight at a time.
    pub fn window_bytes(&self) -> u64 {
        self.policy().window_bytes(self.scheduler.now())
    }

    /// The measured latency and throughput of the disk.
    pub fn estimate(&self) -> DiskEstimate {
        self.policy().estimate()
    }

    /// How a kind of work has used the disk so far.
    pub fn use_by(&self, work: DiskWork) -> DiskUse {
        self.state.lock().uses[work as usize]
    }

    /// The bytes of all background work so far. Stays 0 under a scheduler whose clock does not advance.
    pub fn done_bytes(&self) -> u64 {
        self.state.lock().done_bytes
    }

    /// Plans what producers may append until the next flush.
    pub fn plan_round(&self, producers: u64, nears_unsynced_limit: bool) -> Round {
        self.policy().plan_round(producers, nears_unsynced_limit, self.scheduler.now())
    }

    /// Whether flushes that sync segments saturate the disk.
    pub fn is_filled_by_syncs(&self) -> bool {
        self.policy().is_filled_by_syncs(self.scheduler.now())
    }

    /// Whether any background I/O is in flight.
    pub fn is_busy(&self) -> bool {
        self.policy().is_busy()
    }

    /// Gives a flush priority: only one window of background I/O may begin until the result is dropped.
    pub fn begin_flush(&self) -> FlushPriority<'_> {
        self.policy().begin_flush();
        FlushPriority(self)
    }

    /// The size in bytes for the next read or write of background work.
    pub(crate) fn piece_bytes(&self) -> u64 {
        self.policy().piece_bytes(self.scheduler.now())
    }

    /// Blocks until background I/O of this kind and size may go to the device.
    pub(crate) fn acquire(&self, work: DiskWork, bytes: u64) -> IoPermit<'_> {
        let bytes = bytes.max(OPERATION_BYTES);
        let asked = self.scheduler.now();
        let waiter = Arc::new(Condvar::new());

        let mut state = self.state.lock();
        let pause = state.policy.plan_pause(work, bytes, asked);
        if !pause.is_zero() {
            waiter.wait_for(&mut state, pause);
        }

        let patience = state.policy.patience();
        state.lines.join(work, Arc::clone(&waiter));
        while !(state.is_next(&waiter) && state.policy.admits(bytes, self.scheduler.now())) {
            if waiter.wait_for(&mut state, patience).timed_out() && state.is_next(&waiter) {
                state.policy.record_lost_patience();
            }
        }

        let began = self.scheduler.now();
        state.lines.leave(work);
        state.policy.begin_piece(bytes);
        state.uses[work as usize].waited += began.saturating_sub(asked);
        state.wake_next();
        IoPermit { queue: self, work, bytes, began }
    }

    /// Reads bytes that are not in the page cache. Returns fewer only at the end of the file. `before_fetch` gets each range
    /// that the device is asked for, which may reach further.
    pub(crate) fn read(
        &self,
        file: &dyn DiskFile,
        buffer: &mut [u8],
        position: u64,
        before_fetch: &dyn Fn(Range<u64>),
    ) -> io::Result<usize> {
        self.scheduler.block(Blocking::Device, || {
            let mut done = 0;
            while done < buffer.len() {
                let length = (buffer.len() - done).min(self.piece_bytes() as usize);
                let start = position + done as u64;
                let rest_of_file = file.length()?.saturating_sub(start);
                let fetched = self.estimate().least_read_bytes().min(rest_of_file).max(length as u64);

                let _permit = self.acquire(DiskWork::of_reads(), fetched);
                before_fetch(start..start + fetched);
                file.prefetch(start..start + fetched);
                let count = file.read_at(&mut buffer[done..done + length], start)?;
                done += count;
                if count < length {
                    break;
                }
            }
            Ok(done)
        })
    }

    /// Reads the beginning of a range into the page cache, up to the size of one background read.
    pub(crate) fn prefetch(&self, file: &dyn DiskFile, range: Range<u64>) {
        let length = self.piece_bytes().min(range.end - range.start);
        let _permit = self.acquire(DiskWork::of_reads(), length);
        file.prefetch(range.start..range.start + length);
        // The permit is held until the bytes have arrived.
        drop(file.read_at(&mut [0], range.start + length - 1));
    }

    /// Writes bytes of a new file, and waits until they are written back to the device. After an error the file must be
    /// discarded, because a later fsync would not report that error again.
    pub(crate) fn write(&self, work: DiskWork, file: &dyn DiskFile, bytes: &[u8], position: u64) -> io::Result<()> {
        // The kernel may keep all bytes of a write in one large page, and cannot write back a part of that.
        let page_bytes = if work == DiskWork::JournalFile { JOURNAL_PAGE_BYTES } else { LEAST_WINDOW_BYTES / PIECES };
        let mut range = position..position;
        for chunk in bytes.chunks(page_bytes as usize) {
            file.write_at(&[chunk], range.end)?;
            range.end += chunk.len() as u64;
        }
        // A journal file is counted as a whole, before its first write.
        if work != DiskWork::JournalFile {
            self.count_added(bytes.len() as u64);
        }

        while !range.is_empty() {
            let end = range.end.min(range.start + self.piece_bytes());
            let _permit = self.acquire(work, end - range.start);
            file.write_back(WriteBack::Start, range.start..end)?;
            file.write_back(WriteBack::Wait, range.start..end)?;
            range.start = end;
        }
        Ok(())
    }
}

impl Default for DiskQueue {
    fn default() -> Self {
        Self::new(Arc::new(PlainThreads), LeastSizes { window_bytes: LARGEST_WINDOW_BYTES, ..LeastSizes::default() })
    }
}

impl State {
    fn is_next(&self, waiter: &Arc<Condvar>) -> bool {
        self.lines.next().is_some_and(|next| Arc::ptr_eq(next, waiter))
    }

    fn wake_next(&self) {
        if let Some(next) = self.lines.next() {
            next.notify_one();
        }
    }
}

impl Drop for FlushPriority<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.policy.end_flush(self.0.scheduler.now());
        state.wake_next();
    }
}

impl Drop for IoPermit<'_> {
    fn drop(&mut self) {
        let took = self.queue.scheduler.now().saturating_sub(self.began);
        let mut state = self.queue.state.lock();
        if !took.is_zero() {
            state.done_bytes += self.bytes;
        }
        state.uses[self.work as usize].busy += took;
        state.policy.end_piece(self.work, self.bytes, took, self.began + took);
        state.wake_next();
    }
}
