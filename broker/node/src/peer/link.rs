//! Finds out whether entries reach a node that heartbeats reach. They do not if the network loses large packets.
//!
//! In doubt, a large frame is sent as a test. The link is *stalled* if the node has then received nothing for seconds, and
//! stays so until a test arrives. A slow link keeps delivering bytes, and behind a slow disk the test arrives at once.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;

use crate::limits::{BUSY_LINK_TEST_TICKS, LINK_TEST_BYTES, LINK_TEST_TICKS, STALLED_LINK_TICKS};
use crate::peer::reports::{LinkReport, LinkTest};

static PADDING: [u8; LINK_TEST_BYTES] = [0; LINK_TEST_BYTES];

/// The receiving end.
#[derive(Default)]
pub struct Arrivals {
    bytes: AtomicU64,
    handlers: AtomicUsize,
    last_test: AtomicU64,
}

/// The sending end.
#[derive(Default)]
pub(crate) struct LinkWatch {
    state: Mutex<WatchState>,
    /// Changes only under the lock. Each append reads it.
    is_stalled: AtomicBool,
}

#[derive(Default)]
struct WatchState {
    is_suspected: bool,
    tests: u64,
    /// The number of the test that has not arrived yet.
    running_test: Option<u64>,
    /// For how long the node has received nothing, at most since the last test began.
    quiet_ticks: u32,
    /// Since the last test was sent or repeated.
    ticks_since_test: u32,
    received_bytes: u64,
}

impl Arrivals {
    /// Counts bytes that were read, and handles them.
    pub fn handle<T>(&self, bytes: usize, handle: impl FnOnce() -> T) -> T {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        self.handlers.fetch_add(1, Ordering::Relaxed);
        let handled = handle();
        self.handlers.fetch_sub(1, Ordering::Relaxed);
        handled
    }

    pub(crate) fn record_test(&self, test: &LinkTest) {
        self.last_test.store(test.number, Ordering::Relaxed);
    }

    pub(crate) fn report(&self) -> LinkReport {
        LinkReport {
            received_bytes: self.bytes.load(Ordering::Relaxed),
            is_busy: self.handlers.load(Ordering::Relaxed) > 0,
            last_test: self.last_test.load(Ordering::Relaxed),
        }
    }
}

impl LinkWatch {
    /// Has the link tested soon.
    pub(crate) fn suspect(&self) {
        self.state.lock().is_suspected = true;
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// Takes what a heartbeat of the node says. An older release says nothing, and is trusted.
    pub(crate) fn receive(&self, report: Option<LinkReport>) {
        let mut state = self.state.lock();
        if report.is_none_or(|report| state.running_test == Some(report.last_test)) {
            state.running_test = None;
            self.is_stalled.store(false, Ordering::Relaxed);
        }
        if let Some(report) = report
            && (report.is_busy || report.received_bytes != state.received_bytes)
        {
            state.received_bytes = report.received_bytes;
            state.quiet_ticks = 0;
        }
    }

    /// Returns a test if one is due. Call it only while heartbeats pass in both directions.
    pub(crate) fn tick(&self, incarnation: u64) -> Option<LinkTest> {
        let mut state = self.state.lock();
        state.quiet_ticks = state.quiet_ticks.saturating_add(1);
        state.ticks_since_test = state.ticks_since_test.saturating_add(1);
        if state.running_test.is_some() && state.quiet_ticks >= STALLED_LINK_TICKS {
            self.is_stalled.store(true, Ordering::Relaxed);
        }

        // A link that delivers bytes is most likely just slow, and tests would take from its rate.
        let pause = if state.quiet_ticks >= LINK_TEST_TICKS { LINK_TEST_TICKS } else { BUSY_LINK_TEST_TICKS };
        if state.ticks_since_test < pause {
            return None;
        }
        if std::mem::take(&mut state.is_suspected) && state.running_test.is_none() {
            state.tests += 1;
            // The node may remember a test of this node's last process.
            state.running_test = Some(incarnation.wrapping_add(state.tests));
            state.quiet_ticks = 0;
        }

        let number = state.running_test?;
        state.ticks_since_test = 0;
        Some(LinkTest { number, padding: Bytes::from_static(&PADDING) })
    }
}
