//! How long other nodes need to respond at the moment: the round trip to each, and how long its replicas have been
//! waiting for their flush. Heartbeats carry both, and each one replaces what the last one said.

use std::collections::BTreeMap;

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::limits::SILENCE_MS;
use crate::peer::frame::DelayReport;

/// The latency of a node's responses: the round trip time and the wait for its flushes. Both are 0 for a node of an
/// older release.
#[derive(Clone, Copy, Default)]
pub(crate) struct Delay {
    pub(crate) round_trip_ms: u64,
    pub(crate) flush_wait_ms: u64,
}

/// The delays of this node and its peers.
#[derive(Default)]
pub(crate) struct Delays {
    peers: Mutex<BTreeMap<i32, PeerDelay>>,
    /// The longest time for which a replica on this node has been waiting for a flush.
    flush_wait: Mutex<Reading>,
}

#[derive(Default)]
struct PeerDelay {
    delay: Delay,
    /// The peer's monotonic clock in its last heartbeat. It is kept until a heartbeat echoes it, so that the peer can
    /// measure the round trip time.
    clock: Option<Reading>,
}

/// A value in milliseconds, and the time at which this node recorded it.
#[derive(Default)]
struct Reading {
    ms: u64,
    at: Monotonic,
}

impl Delay {
    /// How long a response is worth waiting for. This is twice the delay, because reports of a growing wait come late.
    pub(crate) fn patience_ms(self) -> u64 {
        self.round_trip_ms.saturating_add(self.flush_wait_ms).saturating_mul(2)
    }
}

impl Delays {
    pub(crate) fn of(&self, node_id: i32) -> Delay {
        self.peers.lock().get(&node_id).map(|peer| peer.delay).unwrap_or_default()
    }

    /// Notes that a replica on this node has waited this long for a flush, and still does.
    pub(crate) fn note_flush_wait(&self, ms: u64, now: Monotonic) {
        let mut longest = self.flush_wait.lock();
        if ms >= longest.ms || longest.is_outdated(now) {
            *longest = Reading { ms, at: now };
        }
    }

    pub(crate) fn flush_wait_ms(&self, now: Monotonic) -> u64 {
        let longest = self.flush_wait.lock();
        if longest.is_outdated(now) { 0 } else { longest.ms }
    }

    /// Returns the latency report for the next heartbeat to the node `to`.
    pub(crate) fn report(&self, to: i32, now: Monotonic) -> DelayReport {
        let clock = self.peers.lock().get_mut(&to).and_then(|peer| peer.clock.take());
        let echo_ms = clock.map(|clock| clock.ms.saturating_add(clock.age_ms(now)));
        DelayReport { clock_ms: now.0, echo_ms, flush_wait_ms: self.flush_wait_ms(now) }
    }

    /// Updates a peer's round trip time and flush wait from the report in its heartbeat. Without a report, it forgets
    /// both.
    pub(crate) fn receive(&self, from: i32, report: Option<DelayReport>, now: Monotonic) {
        let mut peers = self.peers.lock();
        let Some(report) = report else {
            peers.remove(&from);
            return;
        };

        let peer = peers.entry(from).or_default();
        peer.clock = Some(Reading { ms: report.clock_ms, at: now });
        peer.delay.flush_wait_ms = report.flush_wait_ms;
        if let Some(echo_ms) = report.echo_ms {
            peer.delay.round_trip_ms = now.0.saturating_sub(echo_ms);
        }
    }
}

impl Reading {
    fn age_ms(&self, now: Monotonic) -> u64 {
        now.0.saturating_sub(self.at.0)
    }

    fn is_outdated(&self, now: Monotonic) -> bool {
        self.age_ms(now) > SILENCE_MS
    }
}
