//! Finds the majority's time among the wall clocks that heartbeats carry.
//!
//! The last reading of a silent node keeps counting, so a wrong clock stays outvoted while another node restarts. A
//! node that has too few readings of its own takes the result of a peer. Such a result is never passed on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_protocol::ids::{Monotonic, Timestamp};
use parking_lot::Mutex;

use crate::base::clock::{Clock, ClockBase, MajorityTime};
use crate::limits::CLOCK_TOLERANCE_MS;
use crate::peer::frame::Heartbeat;
use crate::peer::reports::ClockReport;

/// The smallest number of nodes among which a wrong clock can be outvoted.
const LEAST_NODES: usize = 3;

pub(crate) struct PeerClocks {
    majority_time: Arc<MajorityTime>,
    state: Mutex<ClockReadings>,
}

#[derive(Default)]
struct ClockReadings {
    /// All peers. Those that were never heard, or run an older release, have no reading.
    peers: BTreeMap<i32, Option<ClockReading>>,
    /// The time on which a majority agrees, among the peers' clocks and this node's own.
    majority: Option<ClockBase>,
    /// The peers that have sent a heartbeat since the start, with or without a clock.
    heard: BTreeSet<i32>,
}

#[derive(Clone, Copy)]
struct ClockReading {
    host: ClockBase,
    majority: Option<ClockBase>,
    cannot_sign: bool,
    at: Monotonic,
}

impl PeerClocks {
    pub(crate) fn new(majority_time: Arc<MajorityTime>) -> Self {
        Self { majority_time, state: Mutex::default() }
    }

    pub(crate) fn set_peers(&self, others: &[i32]) {
        let peers = &mut self.state.lock().peers;
        peers.retain(|node_id, _| others.contains(node_id));
        for node_id in others {
            peers.entry(*node_id).or_default();
        }
    }

    /// Returns the report on this node's wall clock for the next heartbeat.
    pub(crate) fn report(&self, clock: Clock, cannot_sign: bool) -> ClockReport {
        let majority_ms = self.state.lock().majority.map(|majority| majority.at(clock.now).0);
        ClockReport { host_ms: clock.of_host().at(clock.now).0, majority_ms, cannot_sign }
    }

    /// Records the wall clock in a peer's heartbeat, and recomputes the majority's time. A stale heartbeat does not
    /// replace an earlier reading.
    pub(crate) fn receive(&self, from: i32, heartbeat: &Heartbeat, clock: Clock) {
        let mut state = self.state.lock();
        let Some(reading) = state.peers.get_mut(&from) else { return };
        let Some(report) = heartbeat.clock.as_deref() else {
            // The node may have returned to an older release, which would never take this back.
            if let Some(reading) = reading {
                reading.cannot_sign = false;
            }
            state.heard.insert(from);
            return;
        };
        if reading.is_some() && !is_fresh(heartbeat, clock.now) {
            return;
        }

        *reading = Some(ClockReading {
            host: ClockBase::of(Timestamp(report.host_ms), clock.now),
            majority: report.majority_ms.map(|ms| ClockBase::of(Timestamp(ms), clock.now)),
            cannot_sign: report.cannot_sign,
            at: clock.now,
        });
        drop(state);
        self.compare(clock);
        self.state.lock().heard.insert(from);
    }

    /// Sets the majority's time from the readings.
    pub(crate) fn compare(&self, clock: Clock) {
        let mut state = self.state.lock();
        let mut clocks: Vec<ClockBase> = state.peers.values().flatten().map(|reading| reading.host).collect();
        self.majority_time.earliest_peer.adjust(clocks.iter().min().copied());
        self.majority_time.latest_peer.adjust(clocks.iter().max().copied());

        clocks.push(clock.of_host());
        // A node that is added, and has not started yet, must not end a majority.
        let earlier = state.majority;
        let of_heard = majority_of(clocks.clone(), clocks.len());
        let confirmed = of_heard.filter(|time| earlier.is_some_and(|earlier| !time.is_far_from(earlier)));
        state.majority = majority_of(clocks, state.peers.len() + 1).or(confirmed);

        let mut recent = state.peers.values().flatten().filter(|reading| reading.is_recent(clock.now));
        let majority = state.majority.or_else(|| recent.find_map(|reading| reading.majority));
        self.majority_time.majority.adjust(majority);
    }

    /// Whether this node and the peers that have sent it a heartbeat since its start are a majority. Until then, a
    /// wrong clock goes unnoticed.
    pub(crate) fn has_heard_majority(&self) -> bool {
        let state = self.state.lock();
        let heard = state.peers.keys().filter(|node_id| state.heard.contains(node_id)).count();
        2 * (heard + 1) > state.peers.len() + 1
    }

    /// Whether a peer says that its clock is too wrong for the bucket.
    pub(crate) fn cannot_sign(&self, node_id: i32) -> bool {
        let reading = self.state.lock().peers.get(&node_id).copied().flatten();
        reading.is_some_and(|reading| reading.cannot_sign)
    }
}

impl ClockReading {
    fn is_recent(&self, now: Monotonic) -> bool {
        now < self.at.after_ms(CLOCK_TOLERANCE_MS)
    }
}

/// Whether a heartbeat echoes a recent heartbeat of this node. A heartbeat that was delayed, for example by a pause of
/// this process, has an outdated clock reading.
fn is_fresh(heartbeat: &Heartbeat, now: Monotonic) -> bool {
    let echo_ms = heartbeat.delays.and_then(|delays| delays.echo_ms);
    echo_ms.is_some_and(|echo_ms| now.0.abs_diff(echo_ms) <= CLOCK_TOLERANCE_MS / 2)
}

/// Returns the median of the tightest group of clocks that is a majority of `nodes`. Returns `None` if those clocks
/// disagree, or the cluster is too small to outvote a clock.
fn majority_of(mut clocks: Vec<ClockBase>, nodes: usize) -> Option<ClockBase> {
    if nodes < LEAST_NODES {
        return None;
    }

    clocks.sort_unstable();
    let last = nodes / 2;
    let closest = clocks.windows(last + 1).min_by_key(|group| group[last].distance_ms(group[0]))?;
    (!closest[last].is_far_from(closest[0])).then(|| closest[last / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(seconds: &[i64], nodes: usize, expected: Option<i64>) {
        let clock = |seconds: i64| ClockBase::of(Timestamp(seconds * 1000), Monotonic(0));
        assert_eq!(majority_of(seconds.iter().copied().map(clock).collect(), nodes), expected.map(clock));
    }

    #[test]
    fn a_majority_is_more_than_half_of_all_nodes() {
        check(&[100, 9000, 101], 3, Some(100));
        check(&[100, 92, 101], 3, Some(100));
        check(&[100, 101], 3, Some(100));
        check(&[0, 0, 100, 101, 102], 5, Some(101));
        check(&[100, 100], 2, None);
        check(&[100, 9000], 3, None);
        check(&[100, 200, 300], 3, None);
        check(&[100, 100, 9000, 9000], 4, None);
    }

    #[test]
    fn a_wrong_clock_is_disputed_until_it_is_outvoted_and_an_added_node_changes_nothing() {
        let clocks = PeerClocks::new(Arc::default());
        let wrong = Clock { wall: Timestamp(9_000_000), ..Clock::default() };
        let report = ClockReport { host_ms: 1000, ..ClockReport::default() };
        let heartbeat = Heartbeat { clock: Some(report.into()), ..Heartbeat::default() };
        clocks.set_peers(&[2, 3]);
        clocks.receive(2, &heartbeat, wrong);
        let dispute_ms = || clocks.majority_time.correct(wrong.now, wrong.wall).dispute_ms;
        assert_eq!(dispute_ms(), 8_999_000);
        clocks.receive(3, &heartbeat, wrong);
        assert_eq!(dispute_ms(), 0);

        clocks.set_peers(&[2, 3, 4]);
        clocks.compare(wrong);
        assert_eq!(clocks.majority_time.correct(wrong.now, wrong.wall).wall, Timestamp(1000));
    }
}
