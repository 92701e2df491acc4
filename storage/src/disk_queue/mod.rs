//! One queue for all background work on a disk. The work goes to the device in small pieces, so that a flush waits for a piece
//! or two. Flushes themselves never queue.
//!
//! Invariant: a thread that has a turn only calls the disk, and waits for no lock whose holder may wait for a turn.

#[cfg(test)]
mod tests;
mod window;
mod work;

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use self::window::Window;
pub use self::work::DiskWork;
use crate::disk::{DiskFile, WriteBack};
use crate::limits::{
    DISK_MEMORY, FLUSH_PRIORITY_TIME, LARGEST_WINDOW_BYTES, LEAST_COLD_READ_BYTES, OPERATION_BYTES, PIECE_TIME,
    YIELDING_PIECE_TIME,
};
use crate::scheduler::{Blocking, PlainThreads, Scheduler};

const KINDS: usize = DiskWork::ALL.len();
/// So many pieces share the window. They may run whatever their size, so that one file that hangs does not stop all work.
const PIECES: u64 = 2;

/// The queue of one disk.
#[derive(Debug)]
pub struct DiskQueue {
    pub(crate) scheduler: Arc<dyn Scheduler>,
    state: Mutex<State>,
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
    window: Window,
    running_pieces: u64,
    running_bytes: u64,
    /// The bytes of the pieces that the running flush has found at the device, and of those begun since.
    begun_during_flush: Option<u64>,
    /// When the last piece ended, and since when pieces have followed each other without a pause.
    last_ended: Duration,
    busy_since: Duration,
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
    is_whole_piece: bool,
    began: Duration,
}

/// A flush that runs. Dropping it lets background work go on, also after an error.
pub struct FlushPriority<'a>(&'a DiskQueue);

impl DiskQueue {
    pub(crate) fn new(scheduler: Arc<dyn Scheduler>, least_window_bytes: u64) -> Self {
        let state = State {
            window: Window::new(least_window_bytes),
            running_pieces: 0,
            running_bytes: 0,
            begun_during_flush: None,
            last_ended: Duration::ZERO,
            busy_since: Duration::ZERO,
            is_write_back_lagging: false,
            flushes_fill_until: Duration::ZERO,
            next_yielding_turn: Duration::ZERO,
            has_spare_until: Duration::ZERO,
            lines: Default::default(),
            last_kind: 0,
            uses: Default::default(),
        };
        Self { scheduler, state: Mutex::new(state) }
    }

    /// How many bytes may be at the device at a time.
    pub fn window_bytes(&self) -> u64 {
        self.state.lock().window.bytes()
    }

    /// How a kind of work has used the disk so far.
    pub fn use_by(&self, work: DiskWork) -> DiskUse {
        self.state.lock().uses[work as usize]
    }

    /// Whether any piece is at the device.
    pub fn is_busy(&self) -> bool {
        self.state.lock().running_pieces > 0
    }

    /// Lets only one window of work begin until the result is dropped. A flush that syncs segments needs the device many times,
    /// and would wait behind a window each time.
    pub fn begin_flush(&self, bytes: u64) -> FlushPriority<'_> {
        let mut state = self.state.lock();
        state.window.record_flush(bytes);
        state.begun_during_flush = Some(state.running_bytes);
        FlushPriority(self)
    }

    /// Says that the flushes need all of the disk, which throttles low-priority work for a moment.
    pub fn note_full_disk(&self) {
        self.state.lock().flushes_fill_until = self.scheduler.now() + DISK_MEMORY;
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

        let is_whole_piece = bytes >= state.window.bytes() / PIECES;
        state.lines[work as usize].push_back(Arc::clone(&waiter));
        while !(state.is_next(&waiter) && state.has_room_for(bytes)) {
            // The flush may hang, or wait for a lock that this thread holds.
            if waiter.wait_for(&mut state, FLUSH_PRIORITY_TIME).timed_out() && state.is_next(&waiter) {
                state.begun_during_flush = state.begun_during_flush.and(Some(0));
            }
        }

        let began = self.scheduler.now();
        state.lines[work as usize].pop_front();
        state.last_kind = work as usize;
        if state.running_pieces == 0 && began > state.last_ended + PIECE_TIME / 2 {
            state.busy_since = began;
        }
        state.running_pieces += 1;
        state.running_bytes += bytes;
        state.begun_during_flush = state.begun_during_flush.map(|begun| begun + bytes);
        state.uses[work as usize].waited += began.saturating_sub(asked);
        state.wake_next();
        Turn { queue: self, work, bytes, is_whole_piece, began }
    }

    /// Reads bytes that are not in the page cache. Returns fewer only at the end of the file.
    pub(crate) fn read(&self, file: &dyn DiskFile, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.scheduler.block(Blocking::Device, || {
            let mut done = 0;
            while done < buffer.len() {
                let length = (buffer.len() - done).min(self.piece_bytes() as usize);
                let _turn = self.turn(DiskWork::of_reads(), length.max(LEAST_COLD_READ_BYTES) as u64);
                let count = file.read_cold(&mut buffer[done..done + length], position + done as u64)?;
                done += count;
                if count < length {
                    break;
                }
            }
            Ok(done)
        })
    }

    /// Writes a range of a new file to the device. After an error the file must be given up, because its sync would succeed.
    pub(crate) fn write_back(&self, work: DiskWork, file: &dyn DiskFile, mut range: Range<u64>) -> io::Result<()> {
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
    /// Returns how long a piece of work that can wait leaves the disk to the writes of producers.
    fn pause_before(&mut self, bytes: u64, now: Duration) -> Duration {
        if !self.is_write_back_lagging && self.flushes_fill_until <= now {
            self.has_spare_until = now + DISK_MEMORY;
            return Duration::ZERO;
        }
        let turn = self.next_yielding_turn.max(now);
        let part_of_piece = (bytes * PIECES) as f64 / self.window.bytes() as f64;
        self.next_yielding_turn = turn + YIELDING_PIECE_TIME.mul_f64(part_of_piece.min(1.0));
        turn - now
    }

    /// Kinds take turns, and the threads of a kind keep their order.
    fn next(&self) -> Option<&Arc<Condvar>> {
        (1..=KINDS).find_map(|step| self.lines[(self.last_kind + step) % KINDS].front())
    }

    fn is_next(&self, waiter: &Arc<Condvar>) -> bool {
        self.next().is_some_and(|next| Arc::ptr_eq(next, waiter))
    }

    fn has_room_for(&self, bytes: u64) -> bool {
        if self.begun_during_flush.is_some_and(|begun| begun >= self.window.bytes()) {
            return false;
        }
        self.running_pieces < PIECES || self.running_bytes + bytes <= self.window.bytes()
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
        state.wake_next();
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let took = self.queue.scheduler.now().saturating_sub(self.began);
        let mut state = self.queue.state.lock();
        state.running_pieces -= 1;
        state.running_bytes -= self.bytes;
        state.uses[self.work as usize].busy += took;

        // Work that is done in a moment needs no larger pieces, and says little: a cloud's volume is quicker after each pause.
        state.last_ended = self.began + took;
        let is_lasting = state.last_ended >= state.busy_since + PIECE_TIME;
        let was_limit = is_lasting && (self.is_whole_piece || state.next().is_some());
        state.window.record_piece(took, was_limit);
        state.wake_next();
    }
}
