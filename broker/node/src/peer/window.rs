//! The bytes of entries that may be on their way to one node. All partitions share them.
//!
//! Entries count from their read until the follower confirms them, which it does after its flush. So its disk limits
//! the sender as the link does. The window is as large as what the node has confirmed lately: it doubles with each
//! round trip until confirmations take that long.
//!
//! Leaders that find the window full wait in one queue for each priority, so that a replica which catches up cannot
//! delay commits.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use highwater_core::memory::scaled_to;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::limits::{
    LARGEST_PEER_WINDOW_BYTES, LONGEST_ROUND_TRIP_TICKS, PEER_WINDOW_TICKS, RAFT_MESSAGE_BYTES, RAFT_TICK_MS,
};

const PRIORITIES: usize = Priority::Move as usize + 1;
/// Each priority may use the window's size divided by this number, however much the higher priorities use.
const LEAST_SHARE: u64 = 8;
/// An append counts as small if it has at most the minimum window size divided by this number, which is 4 KiB.
const SMALL_SHARE: u64 = 128;

/// The priority of an append in a node's window, highest first. Each gets the capacity that the higher ones leave.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Priority {
    /// The controller and the coordinators.
    Internal,
    /// A partition that sends next to nothing.
    Small,
    /// A commit waits for the entries.
    Commit,
    /// The other replicas have committed the entries, and this follower is still in sync.
    InSync,
    CatchUp,
    /// The follower is a new replica.
    Move,
}

/// A leader that waits for capacity.
pub(crate) trait WindowUser: Send + Sync {
    /// Sends a follower its next entries.
    fn use_credit(self: Arc<Self>, follower: u64, credit: Credit, outbox: &mut dyn Outbox);
}

/// A leader's request for capacity in a window, for one follower. Dropping it removes it from its queue.
pub(crate) struct WindowWaiter {
    pub(crate) leader: Weak<dyn WindowUser>,
    pub(crate) follower: u64,
    pub(crate) priority: Priority,
}

/// Bytes of a window. Dropping it gives them back, so none are lost with a leadership or a replica.
pub(crate) struct Credit {
    window: Arc<Window>,
    priority: Priority,
    bytes: u64,
    taken_at_tick: usize,
    /// Whether nothing else was in flight when these bytes were sent, so that their time is that of a round trip.
    was_alone: bool,
    is_confirmed: bool,
}

/// Counts the bytes of entries that a leader has appended, and not yet sent to a follower. Dropping it subtracts them
/// from the window's total.
pub(crate) struct UnsentBytes {
    window: Arc<Window>,
    bytes: u64,
}

/// The replication window to one node: it limits the bytes of entries in flight, for all partitions together.
pub(crate) struct Window {
    least_bytes: u64,
    most_bytes: u64,
    state: Mutex<WindowState>,
}

struct WindowState {
    in_flight: [u64; PRIORITIES],
    unsent_bytes: u64,
    queues: [VecDeque<Weak<WindowWaiter>>; PRIORITIES],
    /// The lowest priority that gets capacity at the moment.
    last_admitted: Priority,
    /// The confirmed bytes of the last ticks, the running one first.
    confirmed: VecDeque<u64>,
    round_trip_ticks: usize,
    tick: usize,
    caught_up_at_tick: Option<usize>,
}

impl Window {
    pub(crate) fn new(least_bytes: u64, memory_bytes: usize) -> Self {
        let state = WindowState {
            in_flight: [0; PRIORITIES],
            unsent_bytes: 0,
            queues: Default::default(),
            last_admitted: Priority::Move,
            confirmed: VecDeque::from([0]),
            round_trip_ticks: 0,
            tick: 0,
            caught_up_at_tick: None,
        };
        let most_bytes = scaled_to(memory_bytes, LARGEST_PEER_WINDOW_BYTES as usize) as u64;
        Self { least_bytes, most_bytes: most_bytes.max(least_bytes), state: Mutex::new(state) }
    }

    /// Takes capacity for entries that are already in memory. Returns `None` if the window has none free, or other
    /// leaders wait for it.
    pub(crate) fn take(self: &Arc<Self>, priority: Priority, bytes: u64) -> Option<Credit> {
        let mut state = self.state.lock();
        self.is_free(&mut state, priority).then(|| self.credit(&mut state, priority, bytes))
    }

    /// Takes capacity for a read of entries, or else queues the waiter.
    pub(crate) fn take_or_wait(self: &Arc<Self>, waiter: &Arc<WindowWaiter>) -> Option<Credit> {
        let mut state = self.state.lock();
        if self.is_free(&mut state, waiter.priority) {
            let bytes = self.read_bytes(&state);
            return Some(self.credit(&mut state, waiter.priority, bytes));
        }
        state.queues[waiter.priority as usize].push_back(Arc::downgrade(waiter));
        None
    }

    /// Gives the window's free capacity to the leaders that wait for it. The caller must not hold the lock of a
    /// replica.
    pub(crate) fn serve(self: &Arc<Self>, outbox: &mut dyn Outbox) {
        while let Some((waiter, credit)) = self.next_grant() {
            if let Some(leader) = waiter.leader.upgrade() {
                leader.use_credit(waiter.follower, credit, outbox);
            }
        }
    }

    /// Forgets old confirmations, and sets which priorities get capacity.
    pub(crate) fn tick(&self, last_admitted: Priority, flush_time: Duration) {
        let state = &mut *self.state.lock();
        state.last_admitted = last_admitted;
        state.tick += 1;
        state.confirmed.push_front(0);
        // An entry may wait for a running flush of its follower, and then for its own.
        let flush_ticks = (flush_time.as_millis() / u128::from(RAFT_TICK_MS)) as usize;
        state.confirmed.truncate(PEER_WINDOW_TICKS.max(2 * flush_ticks) + state.round_trip_ticks);
        if state.in_flight[Priority::CatchUp as usize..].iter().any(|bytes| *bytes > 0) {
            state.caught_up_at_tick = Some(state.tick);
        }
    }

    /// Whether entries that a commit needs wait for capacity.
    pub(crate) fn holds_up_commits(&self) -> bool {
        self.state.lock().first_in(Priority::Commit as usize).is_some()
    }

    pub(crate) fn is_small(&self, bytes: u64) -> bool {
        bytes <= self.least_bytes / SMALL_SHARE
    }

    /// Whether the node has been catching up, or filling new replicas, within the last `ticks` ticks.
    pub(crate) fn was_catching_up(&self, ticks: usize) -> bool {
        let state = self.state.lock();
        state.caught_up_at_tick.is_some_and(|tick| state.tick <= tick + ticks)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.size(&self.state.lock())
    }

    pub(crate) fn bytes_in_flight(&self) -> u64 {
        self.state.lock().in_flight.iter().sum()
    }

    /// The bytes that the disk of the node may still have to take: those in flight, and those that wait for capacity.
    pub(crate) fn pending_bytes(&self) -> u64 {
        let state = self.state.lock();
        state.in_flight.iter().sum::<u64>() + state.unsent_bytes
    }

    fn next_grant(self: &Arc<Self>) -> Option<(Arc<WindowWaiter>, Credit)> {
        let mut state = self.state.lock();
        for queue in 0..PRIORITIES {
            if let Some(waiter) = state.first_in(queue)
                && self.has_capacity(&state, waiter.priority)
            {
                state.queues[queue].pop_front();
                let bytes = self.read_bytes(&state);
                let credit = self.credit(&mut state, waiter.priority, bytes);
                return Some((waiter, credit));
            }
        }
        None
    }

    fn size(&self, state: &WindowState) -> u64 {
        self.most_bytes.min(self.least_bytes + state.confirmed.iter().sum::<u64>())
    }

    /// Returns the size of one log read for a follower. It is large enough for the follower to sync its segment, which
    /// writes the entries only once.
    fn read_bytes(&self, state: &WindowState) -> u64 {
        RAFT_MESSAGE_BYTES.min((self.size(state) / 8).max(self.least_bytes * 3 / 4))
    }

    fn is_free(&self, state: &mut WindowState, priority: Priority) -> bool {
        state.first_in(priority as usize).is_none() && self.has_capacity(state, priority)
    }

    /// Whether a priority has any capacity left in the window. Any capacity admits one message, however large it is.
    fn has_capacity(&self, state: &WindowState, priority: Priority) -> bool {
        if planted!(WindowIgnored) {
            return true;
        }
        let size = self.size(state);
        let own = state.in_flight[priority as usize];
        let earlier: u64 = state.in_flight[..priority as usize].iter().sum();
        priority <= state.last_admitted && (earlier + own < size || own < size / LEAST_SHARE)
    }

    fn credit(self: &Arc<Self>, state: &mut WindowState, priority: Priority, bytes: u64) -> Credit {
        let was_alone = state.in_flight == [0; PRIORITIES];
        state.in_flight[priority as usize] += bytes;
        Credit { window: Arc::clone(self), priority, bytes, taken_at_tick: state.tick, was_alone, is_confirmed: false }
    }
}

impl WindowState {
    fn first_in(&mut self, queue: usize) -> Option<Arc<WindowWaiter>> {
        let queue = &mut self.queues[queue];
        loop {
            if let Some(waiter) = queue.front()?.upgrade() {
                return Some(waiter);
            }
            queue.pop_front();
        }
    }
}

impl WindowWaiter {
    /// Whether the follower is queued for capacity in the window, or is being served.
    pub(crate) fn is_waiting(self: &Arc<Self>) -> bool {
        Arc::weak_count(self) > 0 || Arc::strong_count(self) > 1
    }
}

impl Credit {
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Changes the size of this credit to the bytes of the entries that were actually read.
    pub(crate) fn resize(&mut self, bytes: u64) {
        if bytes != self.bytes {
            let in_flight = &mut self.window.state.lock().in_flight[self.priority as usize];
            *in_flight = *in_flight - self.bytes + bytes;
            self.bytes = bytes;
        }
    }

    /// Returns the bytes to the window because the follower has confirmed them, and lets the window grow by them.
    pub(crate) fn confirm(mut self) {
        self.is_confirmed = true;
    }
}

impl UnsentBytes {
    pub(crate) fn new(window: &Arc<Window>) -> Self {
        Self { window: Arc::clone(window), bytes: 0 }
    }

    pub(crate) fn add(&mut self, bytes: u64) {
        self.window.state.lock().unsent_bytes += bytes;
        self.bytes += bytes;
    }

    /// Subtracts the bytes of entries that were sent. The count stops at 0, because the entries may have been appended
    /// before it began.
    pub(crate) fn subtract(&mut self, bytes: u64) {
        let bytes = bytes.min(self.bytes);
        self.window.state.lock().unsent_bytes -= bytes;
        self.bytes -= bytes;
    }
}

impl Drop for UnsentBytes {
    fn drop(&mut self) {
        self.subtract(self.bytes);
    }
}

impl Drop for Credit {
    fn drop(&mut self) {
        let mut state = self.window.state.lock();
        state.in_flight[self.priority as usize] -= self.bytes;
        if self.is_confirmed {
            state.confirmed[0] += self.bytes;
            let longest = if self.was_alone { LONGEST_ROUND_TRIP_TICKS } else { state.round_trip_ticks };
            state.round_trip_ticks = longest.min(state.tick - self.taken_at_tick);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(window: &Arc<Window>, priority: Priority, bytes: u64) -> Vec<Credit> {
        std::iter::from_fn(|| window.take(priority, bytes)).collect()
    }

    #[test]
    fn earlier_priorities_never_wait_for_later_ones_and_leave_them_a_share() {
        let window = Arc::new(Window::new(800, usize::MAX));
        let catching_up = fill(&window, Priority::CatchUp, 50);
        let commits = fill(&window, Priority::Commit, 50);
        assert_eq!((catching_up.len(), commits.len()), (16, 16));

        drop(catching_up);
        assert_eq!(fill(&window, Priority::CatchUp, 50).len(), 2);
        assert_eq!(fill(&window, Priority::Move, 1_000_000).len(), 1);
        assert_eq!(fill(&window, Priority::Internal, 50).len(), 16);
    }

    /// A new node got leaderships while moves still kept its disk busy, and small writes then waited for a second.
    #[test]
    fn a_node_that_fills_new_replicas_counts_as_catching_up() {
        for (priority, expected) in [(Priority::InSync, false), (Priority::CatchUp, true), (Priority::Move, true)] {
            let window = Arc::new(Window::new(800, usize::MAX));
            let _credit = window.take(priority, 50);
            window.tick(Priority::Move, Duration::ZERO);
            assert_eq!(window.was_catching_up(1), expected);
        }
    }

    /// Returns the MB of the last of 20 s on a link, and the ms that its last message took.
    fn on_link(mb_per_second: u64, round_trip_ms: u64, memory_bytes: usize) -> (u64, u64) {
        let window = Arc::new(Window::new(crate::limits::LEAST_PEER_WINDOW_BYTES, memory_bytes));
        let mut on_the_way = VecDeque::new();
        let mut free_at_us = 0;
        let mut confirmed = 0;
        let mut took_ms = 0;
        for now_ms in 0..20_000 {
            if now_ms % 50 == 0 {
                window.tick(Priority::Move, Duration::ZERO);
            }
            for credit in fill(&window, Priority::Commit, 250_000) {
                free_at_us = u64::max(free_at_us, now_ms * 1000) + credit.bytes() / mb_per_second;
                on_the_way.push_back((now_ms, free_at_us / 1000 + round_trip_ms, credit));
            }
            while let Some((sent_ms, _, credit)) = on_the_way.pop_front_if(|(_, due_ms, _)| *due_ms <= now_ms) {
                confirmed += if now_ms >= 19_000 { credit.bytes() } else { 0 };
                took_ms = now_ms - sent_ms;
                credit.confirm();
            }
        }
        (confirmed / 1_000_000, took_ms)
    }

    #[test]
    fn a_window_fills_any_link_and_keeps_its_queue_short() {
        for (mb_per_second, round_trip_ms) in [(1250, 2), (1250, 50), (5, 1), (25, 400)] {
            let (rate, took_ms) = on_link(mb_per_second, round_trip_ms, usize::MAX);
            assert_eq!(rate, mb_per_second, "at {round_trip_ms} ms");
            assert!(took_ms <= round_trip_ms + 500, "{took_ms} ms at {mb_per_second} MB/s");
        }
    }

    #[test]
    fn a_node_with_256_mib_has_8_mib_on_their_way() {
        let (rate, _) = on_link(1250, 100, 256 << 20);
        assert!((70..=90).contains(&rate), "{rate} MB in ten round trips");
    }
}
