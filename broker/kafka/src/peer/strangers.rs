//! The connections on the peer port that have not yet shown that they come from a node.
//!
//! A new connection usually waits until an older one has had its time. Under a connection flood, that queue gets longer
//! than a node waits. So once the port has been full for a while, each new connection evicts the one that is least
//! likely to be a node's.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::FutureExt as _;
use highwater_services::base::budget::{Budget, PortKind, Socket, counted_as};
use tokio::time::Instant;

use super::limits::{FLOOD_TIME, SILENCE_GRACE};

/// A connection on the peer port that has not identified itself yet. Dropping it frees its slot.
pub(super) struct Stranger {
    pub(super) socket: Socket,
    pub(super) has_spoken: AtomicBool,
    address: IpAddr,
}

/// The connections on the peer port that have not identified themselves yet.
#[derive(Default)]
pub(super) struct Strangers {
    /// The admitted connections, oldest first.
    admitted: Vec<Weak<Stranger>>,
    crowding: Option<Crowding>,
}

/// When new connections first and last found no free slot.
#[derive(Clone, Copy)]
struct Crowding {
    first: Instant,
    last: Instant,
}

impl Strangers {
    /// Waits for a free slot for an unidentified connection.
    pub(super) async fn admit(&mut self, budget: &Arc<Budget>, address: IpAddr) -> Arc<Stranger> {
        let socket = match budget.socket(PortKind::Peers).now_or_never() {
            Some(socket) => socket,
            None => {
                if self.note_crowding() >= FLOOD_TIME
                    && let Some(stranger) = self.least_likely_node()
                {
                    stranger.socket.yield_after(Duration::ZERO);
                }
                budget.socket(PortKind::Peers).await
            }
        };
        socket.yield_after(SILENCE_GRACE);

        let stranger = Arc::new(Stranger { socket, has_spoken: AtomicBool::new(false), address: counted_as(address) });
        self.admitted.retain(|known| known.strong_count() > 0);
        self.admitted.push(Arc::downgrade(&stranger));
        stranger
    }

    /// Records that a new connection found no free slot, and returns how long that has been so.
    fn note_crowding(&mut self) -> Duration {
        let now = Instant::now();
        let first =
            self.crowding.filter(|crowding| now - crowding.last < FLOOD_TIME).map_or(now, |crowding| crowding.first);
        self.crowding = Some(Crowding { first, last: now });
        now - first
    }

    /// Chooses the connection to evict. It prefers an address with more than a quarter of all slots, then a connection
    /// that has sent nothing, then the oldest.
    fn least_likely_node(&self) -> Option<Arc<Stranger>> {
        let mut strangers: Vec<Arc<Stranger>> = self.admitted.iter().filter_map(Weak::upgrade).collect();
        let mut counts: BTreeMap<IpAddr, usize> = BTreeMap::new();
        for stranger in &strangers {
            *counts.entry(stranger.address).or_default() += 1;
        }
        let (address, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
        if count > strangers.len() / 4 {
            strangers.retain(|stranger| stranger.address == address);
        }

        // The newest have had no time to speak.
        let older = &strangers[..strangers.len() / 2];
        older.iter().find(|stranger| !stranger.has_spoken.load(Ordering::Relaxed)).or(strangers.first()).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_flood_displaces_its_own_connections_and_the_silent_ones_first() {
        let budget = Budget::new(None, Duration::from_secs(1));
        let mut strangers = Strangers::default();
        let node = strangers.admit(&budget, [10, 0, 0, 1].into()).await;
        let mut flood = Vec::new();
        for _ in 0..4 {
            flood.push(strangers.admit(&budget, [10, 0, 0, 9].into()).await);
        }

        let is_next = |stranger| Arc::ptr_eq(&strangers.least_likely_node().unwrap(), stranger);
        assert!(is_next(&flood[0]) && !is_next(&node));
        flood[0].has_spoken.store(true, Ordering::Relaxed);
        assert!(is_next(&flood[1]));
    }
}
