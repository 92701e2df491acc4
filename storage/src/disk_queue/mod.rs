//! One queue for all background work on a disk. The work goes to the device in small pieces, so that a flush waits for a piece
//! or two. Flushes themselves never queue.
//!
//! Invariant: a thread that has a turn only calls the disk, and waits for no lock whose holder may wait for a turn.

mod estimate;
#[cfg(test)]
mod tests;
mod work;

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

pub use self::estimate::DiskEstimate;
use self::estimate::DiskMeter;
pub use self::work::DiskWork;
use crate::disk::{DiskFile, WriteBack};
use crate::limits::{JOURNAL_PAGE_BYTES, LARGEST_WINDOW_BYTES, LEAST_WINDOW_BYTES, OPERATION_BYTES};
use crate::scheduler::{Blocking, PlainThreads, Scheduler};

const KINDS: usize = DiskWork::ALL.len();
/// So many pieces share the window. They may run whatever their size, so that one file that hangs does not stop all work.
const PIECES: u64 = 2;

/// The queue of one disk.
#[derive(Debug)]
pub struct DiskQueue {
    pub(crate) scheduler: Arc<dyn Scheduler>,
    state: Mutex<State>,
    /// The bytes by which files have grown, so that free space is known between two measurements.
    added_bytes: AtomicU64,
}

/// How a kind of work has used the disk so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskUse {
    /// The time that its pieces were at the device.
    pub busy: Duration,
    /// The time that they waited for their turns.
    pub waited: Duration,
}

#[derive(Debug)]
struct State {
    meter: DiskMeter,
    least_window_bytes: u64,
    running_pieces: u64,
    running_bytes: u64,
    done_bytes: u64,
    /// The bytes of the pieces that the running flush has found at the device, and of those begun since.
    begun_during_flush: Option<u64>,
    last_flush_ended: Duration,
    /// Write-back needs more of the disk than its turns give it.
    is_write_back_lagging: bool,
    /// Until when the flushes count as needing all of the disk.
    flushes_fill_until: Duration,
    /// When the next piece of throttled work may start.
    next_yielding_turn: Duration,
    /// Until when low-priority work counts as running unthrottled.
    has_spare_until: Duration,
    /// The threads that wait, by kind.
    lines: [VecDeque<Arc<Condvar>>; KINDS],
    /// The kind that had the last turn.
    last_kind: usize,
    uses: [DiskUse; KINDS],
}

/// The right to have one piece at the device. Dropping it ends the turn, also after a panic.
pub(crate) struct Turn<'a> {
    queue: &'a DiskQueue,
    work: DiskWork,
    bytes: u64,
    began: Duration,
}

/// A flush that runs. Dropping it lets background work go on, also after an error.
pub struct FlushPriority<'a>(&'a DiskQueue);

impl DiskQueue {
    pub(crate) fn new(scheduler: Arc<dyn Scheduler>, least_window_bytes: u64) -> Self {
        let state = State {
            meter: DiskMeter::default(),
            least_window_bytes,
            running_pieces: 0,
            running_bytes: 0,
            done_bytes: 0,
            begun_during_flush: None,
            last_flush_ended: Duration::ZERO,
            is_write_back_lagging: false,
            flushes_fill_until: Duration::ZERO,
            next_yielding_turn: Duration::ZERO,
            has_spare_until: Duration::ZERO,
            lines: Default::default(),
            last_kind: 0,
            uses: Default::default(),
        };
        Self { scheduler, state: Mutex::new(state), added_bytes: AtomicU64::new(0) }
    }

    /// Counts bytes by which a file on this disk has grown.
    pub(crate) fn count_added(&self, bytes: u64) {
        self.added_bytes.fetch_add(bytes, Ordering::AcqRel);
    }

    /// All bytes that were counted so far.
    pub(crate) fn added_bytes(&self) -> u64 {
        self.added_bytes.load(Ordering::Acquire)
    }

    /// How many bytes may be at the device at a time.
    pub fn window_bytes(&self) -> u64 {
        self.state.lock().window_bytes(self.scheduler.now())
    }

    /// The delay and the rate of the disk.
    pub fn estimate(&self) -> DiskEstimate {
        self.state.lock().meter.estimate
    }

    /// Counts a flush for the rate. `took` leaves out its waits for a processor.
    pub fn record_flush(&self, bytes: u64, took: Duration) {
        let mut state = self.state.lock();
        // A flush without entries may not have reached the disk.
        if bytes > 0 {
            state.meter.check_delay(took);
        }
        state.record_work(bytes, took, self.scheduler.now());
    }

    pub(crate) fn is_delay_outdated(&self) -> bool {
        self.state.lock().meter.is_delay_outdated(self.scheduler.now())
    }

    /// Runs a small write with its sync, and takes its time for the delay.
    pub(crate) fn measure_delay<T>(&self, write: impl FnOnce() -> T) -> T {
        let began = self.scheduler.now();
        let written = write();
        let now = self.scheduler.now();
        self.state.lock().meter.record_delay(now - began, now);
        written
    }

    /// Lets no more work begin during the running flush.
    pub(crate) fn hold_back_work(&self) {
        let mut state = self.state.lock();
        state.begun_during_flush = state.begun_during_flush.and(Some(LARGEST_WINDOW_BYTES));
    }

    /// How a kind of work has used the disk so far.
    pub fn use_by(&self, work: DiskWork) -> DiskUse {
        self.state.lock().uses[work as usize]
    }

    /// The bytes of all background work so far. A disk whose clock stands still has done none.
    pub fn done_bytes(&self) -> u64 {
        self.state.lock().done_bytes
    }

    /// Whether any piece is at the device.
    pub fn is_busy(&self) -> bool {
        self.state.lock().running_pieces > 0
    }

    /// Lets only one window of work begin until the result is dropped. A flush that syncs segments needs the device many times,
    /// and would wait behind a window each time.
    pub fn begin_flush(&self) -> FlushPriority<'_> {
        let mut state = self.state.lock();
        state.begun_during_flush = Some(state.running_bytes);
        FlushPriority(self)
    }

    /// Says that the flushes need all of the disk, which throttles low-priority work for a moment.
    pub fn note_full_disk(&self) {
        let mut state = self.state.lock();
        state.flushes_fill_until = self.scheduler.now() + state.meter.estimate.rate_time();
    }

    /// Whether low-priority work has just run unthrottled. Then a slow flush does not show a full disk.
    pub fn has_work_to_spare(&self) -> bool {
        self.scheduler.now() < self.state.lock().has_spare_until
    }

    pub(crate) fn set_write_back_lagging(&self, is_lagging: bool) {
        self.state.lock().is_write_back_lagging = is_lagging;
    }

    /// The size that the next piece should have.
    pub(crate) fn piece_bytes(&self) -> u64 {
        self.window_bytes() / PIECES
    }

    /// The size that it would have beside flushes.
    pub(crate) fn paced_piece_bytes(&self) -> u64 {
        let state = self.state.lock();
        state.bytes_in(state.meter.estimate.window_time()) / PIECES
    }

    /// Waits until a piece may go to the device.
    pub(crate) fn turn(&self, work: DiskWork, bytes: u64) -> Turn<'_> {
        let bytes = bytes.max(OPERATION_BYTES);
        let asked = self.scheduler.now();
        let waiter = Arc::new(Condvar::new());

        let mut state = self.state.lock();
        // A disk whose clock stands still takes no time.
        if work.can_wait() && !asked.is_zero() {
            let pause = state.pause_before(bytes, asked);
            if !pause.is_zero() {
                waiter.wait_for(&mut state, pause);
            }
        }

        let patience = 2 * state.meter.estimate.flush_time();
        state.lines[work as usize].push_back(Arc::clone(&waiter));
        while !(state.is_next(&waiter) && state.has_room_for(bytes, self.scheduler.now())) {
            // The flush may hang, or wait for a lock that this thread holds.
            if waiter.wait_for(&mut state, patience).timed_out() && state.is_next(&waiter) {
                state.begun_during_flush = state.begun_during_flush.and(Some(0));
            }
        }

        let began = self.scheduler.now();
        state.lines[work as usize].pop_front();
        state.last_kind = work as usize;
        state.running_pieces += 1;
        state.running_bytes += bytes;
        state.begun_during_flush = state.begun_during_flush.map(|begun| begun + bytes);
        state.uses[work as usize].waited += began.saturating_sub(asked);
        state.wake_next();
        Turn { queue: self, work, bytes, began }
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

                let _turn = self.turn(DiskWork::of_reads(), fetched);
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

    /// Brings the first piece of a range into the page cache.
    pub(crate) fn prefetch(&self, file: &dyn DiskFile, range: Range<u64>) {
        let length = self.piece_bytes().min(range.end - range.start);
        let _turn = self.turn(DiskWork::of_reads(), length);
        file.prefetch(range.start..range.start + length);
        // The turn lasts until the bytes have arrived.
        drop(file.read_at(&mut [0], range.start + length - 1));
    }

    /// Writes bytes of a new file to the device. After an error the file must be given up, because its sync would succeed.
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
            let _turn = self.turn(work, end - range.start);
            file.write_back(WriteBack::Start, range.start..end)?;
            file.write_back(WriteBack::Wait, range.start..end)?;
            range.start = end;
        }
        Ok(())
    }
}

impl Default for DiskQueue {
    fn default() -> Self {
        Self::new(Arc::new(PlainThreads), LARGEST_WINDOW_BYTES)
    }
}

impl State {
    /// While nothing flushes, the window only limits how long the first flush would wait.
    fn window_bytes(&self, now: Duration) -> u64 {
        let estimate = self.meter.estimate;
        let has_flushes = self.begun_during_flush.is_some() || now < self.last_flush_ended + estimate.memory();
        self.bytes_in(if has_flushes { estimate.window_time() } else { estimate.rate_time() })
    }

    fn bytes_in(&self, time: Duration) -> u64 {
        self.meter.estimate.bytes_in(time).clamp(self.least_window_bytes, LARGEST_WINDOW_BYTES)
    }

    fn record_work(&mut self, bytes: u64, took: Duration, now: Duration) {
        // A disk whose clock stands still has no rate.
        if now.is_zero() {
            return;
        }
        self.meter.record_work(bytes, took, now);
        // The bytes of a running flush are not counted yet.
        if self.begun_during_flush.is_none() {
            self.meter.end_measurement(now);
        }
    }

    /// Returns how long a piece of work that can wait leaves the disk to the writes of producers.
    fn pause_before(&mut self, bytes: u64, now: Duration) -> Duration {
        if !self.is_write_back_lagging && self.flushes_fill_until <= now {
            self.has_spare_until = now + self.meter.estimate.rate_time();
            return Duration::ZERO;
        }
        let turn = self.next_yielding_turn.max(now);
        // That is a fifth of the rate, or a window for each flush.
        let part_of_window = bytes as f64 / self.bytes_in(self.meter.estimate.window_time()) as f64;
        self.next_yielding_turn = turn + self.meter.estimate.flush_time().mul_f64(part_of_window);
        turn - now
    }

    /// Kinds take turns, and the threads of a kind keep their order.
    fn next(&self) -> Option<&Arc<Condvar>> {
        (1..=KINDS).find_map(|step| self.lines[(self.last_kind + step) % KINDS].front())
    }

    fn is_next(&self, waiter: &Arc<Condvar>) -> bool {
        self.next().is_some_and(|next| Arc::ptr_eq(next, waiter))
    }

    fn has_room_for(&self, bytes: u64, now: Duration) -> bool {
        let window_bytes = self.window_bytes(now);
        if self.begun_during_flush.is_some_and(|begun| begun >= window_bytes) {
            return false;
        }
        self.running_pieces < PIECES || self.running_bytes + bytes <= window_bytes
    }

    fn wake_next(&self) {
        if let Some(next) = self.next() {
            next.notify_one();
        }
    }
}

impl Drop for FlushPriority<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.begun_during_flush = None;
        state.last_flush_ended = self.0.scheduler.now();
        state.wake_next();
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let took = self.queue.scheduler.now().saturating_sub(self.began);
        let mut state = self.queue.state.lock();
        state.running_pieces -= 1;
        state.running_bytes -= self.bytes;
        if !took.is_zero() {
            state.done_bytes += self.bytes;
        }
        state.uses[self.work as usize].busy += took;
        state.record_work(self.bytes, took, self.began + took);
        state.wake_next();
    }
}
