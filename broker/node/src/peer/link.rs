//! Finds out whether a connection for entries delivers, and how long it takes.
//!
//! Unconfirmed entries do not tell a dead connection from a slow link or a slow disk. So when entries are late, a
//! *probe* is sent behind them, and the receiver reports its arrival at once. A slow link keeps delivering bytes, and
//! behind a slow disk the probe arrives at once.
//!
//! The connection is *stalled* if the receiver then gets no byte for seconds, and stays so until a probe arrives.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::limits::{LINK_PROBE_BYTES, LINK_PROBE_TICKS, PADDED_PROBE_TICKS, STALLED_LINK_TICKS};
use crate::peer::reports::{LinkProbe, LinkReport};

/// Number of link probes in a series, each twice as large as the last. A series ends early if a probe takes more than
/// `PROMPT_TICKS`.
const SERIES_PROBES: u32 = 5;
const PROMPT_TICKS: u32 = 2;

/// Counts what arrives over one connection for entries, for the reports to its sender.
#[derive(Default)]
pub struct Arrivals {
    bytes: AtomicU64,
    handlers: AtomicUsize,
    last_probe: AtomicU64,
}

/// Marks the receiver as busy until it is dropped, which also happens when the task of its connection is cancelled.
pub struct BusyReceiver<'a>(&'a Arrivals);

/// Watches one outgoing connection for entries: decides when to probe it, and whether it is stalled.
#[derive(Default)]
pub(crate) struct LinkWatch {
    state: Mutex<WatchState>,
    /// Whether the connection is stalled. It changes only under the lock, and each append reads it without.
    is_stalled: AtomicBool,
}

#[derive(Default)]
struct WatchState {
    /// The size of the next probe, if one is wanted.
    wanted_bytes: Option<usize>,
    /// The sizes of a series of growing probes that are left, the next one last.
    series: Vec<usize>,
    probes: u64,
    /// The number of the probe that is in flight, if there is one.
    running_probe: Option<u64>,
    /// For how long the node has received nothing, at most since the last probe began.
    quiet_ticks: u32,
    /// For how long the running probe has been on its way, while the node was ready to read it.
    waited_ticks: u32,
    /// Ticks until the next probe may be sent or repeated. `unpadded_ticks` counts until a probe may have its wanted
    /// size.
    pause_ticks: u32,
    unpadded_ticks: u32,
    /// The peer's last report on this connection. An older release sends none, and its connection is assumed to work.
    report: Option<LinkReport>,
    /// The bytes that have arrived since the last call of [`LinkWatch::take_progress`].
    delivered_bytes: u64,
}

impl Arrivals {
    /// Counts `bytes` as received, and runs `handle`. The receiver counts as busy meanwhile.
    pub fn handle<T>(&self, bytes: usize, handle: impl FnOnce() -> T) -> T {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let _busy = self.busy();
        handle()
    }

    /// Marks this node as busy until the guard is dropped. That tells the sender that the receiver, not the network, is
    /// why nothing is read, so the link does not count as stalled.
    pub fn busy(&self) -> BusyReceiver<'_> {
        self.handlers.fetch_add(1, Ordering::Relaxed);
        BusyReceiver(self)
    }

    pub(crate) fn record_probe(&self, probe: &LinkProbe) {
        self.last_probe.store(probe.number, Ordering::Relaxed);
    }

    pub(crate) fn report(&self) -> LinkReport {
        LinkReport {
            received_bytes: self.bytes.load(Ordering::Relaxed),
            is_busy: self.handlers.load(Ordering::Relaxed) > 0,
            last_probe: self.last_probe.load(Ordering::Relaxed),
        }
    }
}

impl Drop for BusyReceiver<'_> {
    fn drop(&mut self) {
        self.0.handlers.fetch_sub(1, Ordering::Relaxed);
    }
}

impl LinkWatch {
    /// Requests a probe of the connection with at least `bytes` bytes, to be sent soon.
    pub(crate) fn suspect(&self, bytes: usize) {
        let mut state = self.state.lock();
        state.wanted_bytes = state.wanted_bytes.max(Some(bytes));
    }

    /// Begins a series of probes that grow to `largest_bytes` while they arrive promptly. A single large probe would
    /// hold up the entries on a narrow link.
    pub(crate) fn begin_series(&self, largest_bytes: usize) {
        let mut state = self.state.lock();
        if state.unpadded_ticks == 0 {
            state.unpadded_ticks = PADDED_PROBE_TICKS;
            state.series = (0..SERIES_PROBES).map(|halvings| largest_bytes >> halvings).collect();
        }
    }

    /// Whether the connection is stalled, and still delivers nothing.
    pub(crate) fn is_dead(&self) -> bool {
        self.is_stalled() && self.state.lock().quiet_ticks >= STALLED_LINK_TICKS
    }

    /// Returns the bytes that the peer has received since the last call, and the ticks for which the current probe has
    /// been in flight. The ticks are 0 for a stalled connection, because no entries wait on it.
    pub(crate) fn take_progress(&self) -> (u64, u32) {
        let mut state = self.state.lock();
        let waited_ticks = if self.is_stalled() { 0 } else { state.waited_ticks };
        (std::mem::take(&mut state.delivered_bytes), waited_ticks)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// Handles the peer's report on this connection, from its heartbeat. The arrival of the current probe ends a stall.
    pub(crate) fn receive(&self, report: Option<LinkReport>) {
        let mut state = self.state.lock();
        if report.is_none_or(|report| state.running_probe == Some(report.last_probe)) {
            if state.waited_ticks > PROMPT_TICKS {
                state.series.clear();
            }
            // While probes are late, each one follows the last at once. So they show how long entries wait.
            if std::mem::take(&mut state.waited_ticks) > 0 || !state.series.is_empty() {
                state.pause_ticks = 0;
            }
            state.running_probe = None;
            self.is_stalled.store(false, Ordering::Relaxed);
        }

        let before = std::mem::replace(&mut state.report, report);
        let (Some(before), Some(report)) = (before, report) else { return };
        let delivered_bytes = report.received_bytes.saturating_sub(before.received_bytes);
        state.delivered_bytes = state.delivered_bytes.saturating_add(delivered_bytes);
        if report.is_busy || report.received_bytes != before.received_bytes {
            state.quiet_ticks = 0;
        }
        if report.is_busy {
            state.waited_ticks = 0;
        }
    }

    /// Returns the number and the size of a probe if one is due. Call it only while heartbeats pass in both directions.
    pub(crate) fn tick(&self, incarnation: u64) -> Option<(u64, usize)> {
        let mut state = self.state.lock();
        state.report?;
        state.quiet_ticks = state.quiet_ticks.saturating_add(1);
        state.pause_ticks = state.pause_ticks.saturating_sub(1);
        state.unpadded_ticks = state.unpadded_ticks.saturating_sub(1);
        if state.running_probe.is_some() {
            state.waited_ticks = state.waited_ticks.saturating_add(1);
            self.is_stalled.fetch_or(state.quiet_ticks >= STALLED_LINK_TICKS, Ordering::Relaxed);
        }
        if state.pause_ticks > 0 {
            return None;
        }

        // A connection that delivers bytes is most likely just slow, and large probes would take from its rate.
        let may_lose_large_packets = self.is_stalled() || state.quiet_ticks >= LINK_PROBE_TICKS;
        let mut bytes = if may_lose_large_packets { LINK_PROBE_BYTES } else { 0 };
        if state.running_probe.is_none() {
            if let Some(next_bytes) = state.series.pop() {
                bytes = bytes.max(next_bytes);
            } else {
                let wanted_bytes = state.wanted_bytes.take()?;
                if state.unpadded_ticks == 0 {
                    state.unpadded_ticks = PADDED_PROBE_TICKS;
                    bytes = wanted_bytes;
                }
            }
            state.probes += 1;
            // The node may remember a probe of this node's last process.
            state.running_probe = Some(incarnation.wrapping_add(state.probes));
            state.quiet_ticks = 0;
        }
        state.pause_ticks = LINK_PROBE_TICKS;
        Some((state.running_probe?, bytes))
    }
}
