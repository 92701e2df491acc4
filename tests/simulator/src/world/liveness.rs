//! While a majority of its replicas is healthy and connected, a partition commits within some seconds, and with few elections.

use std::collections::BTreeMap;

use highwater_core::controller::image::Partition;
use highwater_node::RaftStatus;
use highwater_protocol::ids::{Index, PartitionId};

use super::{SECOND, World};
use crate::ledger::Violation;

/// A clock may run at half its speed, and a connection stays stuck for 5 s after its link has recovered.
const COMMITS_WITHIN_US: u64 = 20 * SECOND;
/// Most terms that may begin within that time. Some faults ask for another leader.
const MOST_TERMS: u64 = 10;
/// An unfit replica campaigns after 39 ticks, and the others after at most 27. So it comes last only while its clock is at most
/// this many percent as fast as theirs.
const FASTEST_UNFIT_CLOCK_PERCENT: u64 = 144;

/// What a partition has done since these hosts became its healthy majority.
pub(super) struct Liveness {
    majority: Vec<usize>,
    committed: Index,
    /// When it last committed, or had a leader with nothing to commit.
    progress_at_us: u64,
    term: u64,
    term_at_us: u64,
}

impl World {
    pub(super) fn check_liveness(&mut self) -> Result<(), Violation> {
        let mut before = std::mem::take(&mut self.liveness);
        let weather = self.network.weather;
        // Scripts hold messages back as they like.
        if !self.is_disturbed || weather.loss > 0 || weather.late > 0 {
            return Ok(());
        }

        let image = self.newest_image().unwrap_or_default();
        for (place, replicas) in self.running_replicas() {
            let Some(partition) = image.partition(place.0, place.1) else { continue };
            let Some(majority) = self.healthy_majority(partition, &replicas) else { continue };
            if replicas.keys().any(|host| self.outruns_majority(*host, &majority)) {
                continue;
            }
            let committed = majority.iter().map(|host| replicas[host].committed).max().unwrap_or_default();
            let term = majority.iter().map(|host| replicas[host].term).max().unwrap_or_default();
            let leader = replicas.values().find(|replica| replica.is_leader && replica.term == term);
            let is_idle = leader.is_some_and(|leader| leader.committed == leader.last.index);

            let now_us = self.now_us;
            let known = before.remove(&place).filter(|known| known.majority == majority);
            let mut state =
                known.unwrap_or(Liveness { majority, committed, progress_at_us: now_us, term, term_at_us: now_us });
            if committed > state.committed || is_idle {
                state.committed = committed;
                state.progress_at_us = now_us;
            }
            state.check(term, now_us).map_err(|what| {
                Violation(format!(
                    "{place:?} {what} at {} s, although hosts {:?} are well",
                    now_us / SECOND,
                    state.majority
                ))
            })?;
            self.liveness.insert(place, state);
        }
        Ok(())
    }

    /// The replicas of each partition, by host.
    fn running_replicas(&self) -> BTreeMap<PartitionId, BTreeMap<usize, RaftStatus>> {
        let mut replicas: BTreeMap<PartitionId, BTreeMap<usize, RaftStatus>> = BTreeMap::new();
        for (index, host) in self.hosts.iter().enumerate() {
            let statuses = host.node().map(|node| node.raft_statuses()).unwrap_or_default();
            for status in statuses.into_iter().filter(|status| !status.is_offline) {
                replicas.entry((status.topic_id, status.partition)).or_default().insert(index, status);
            }
        }
        replicas
    }

    fn healthy_majority(&self, partition: &Partition, replicas: &BTreeMap<usize, RaftStatus>) -> Option<Vec<usize>> {
        // The image does not say who votes during a move.
        if !partition.joining.is_empty() || !partition.leaving.is_empty() {
            return None;
        }
        let is_assigned = |host: &usize| partition.raft_id_on(self.nodes[*host]) == Some(replicas[host].raft_id);
        let healthy: Vec<usize> =
            replicas.keys().copied().filter(is_assigned).filter(|host| self.is_healthy(*host)).collect();

        for first in 0..healthy.len() {
            let mut connected: Vec<usize> = Vec::new();
            for &host in &healthy[first..] {
                if connected.iter().all(|other| self.has_good_link(host, *other) && self.has_good_link(*other, host)) {
                    connected.push(host);
                }
            }
            if connected.len() * 2 > partition.replicas.len() {
                return Some(connected);
            }
        }
        None
    }

    /// Whether a host outside the majority may campaign before one in it, which may be the only one that can win.
    fn outruns_majority(&self, host: usize, majority: &[usize]) -> bool {
        let speed = self.hosts[host].clock_speed();
        let is_outrun = |other: &usize| speed * 100 > self.hosts[*other].clock_speed() * FASTEST_UNFIT_CLOCK_PERCENT;
        !majority.contains(&host) && majority.iter().any(is_outrun)
    }

    fn is_healthy(&self, host: usize) -> bool {
        let found = &self.hosts[host];
        let has_quick_disk =
            found.disk_rate.is_none() && found.flush_us <= 1000 && found.disk_hangs_us.end <= self.now_us;
        has_quick_disk
            && found.paused_until_us <= self.now_us
            && !self.has_old_directory(host)
            && found.node().is_some_and(|node| node.is_ready() && node.check_space().is_ok())
    }

    fn has_good_link(&self, from: usize, to: usize) -> bool {
        let sender = self.nodes[from];
        let receiver = self.nodes[to];
        self.network.is_open(sender, receiver) && self.network.trouble(sender, receiver).is_none()
    }
}

impl Liveness {
    fn check(&mut self, term: u64, now_us: u64) -> Result<(), &'static str> {
        if now_us > self.progress_at_us + COMMITS_WITHIN_US {
            return Err("commits nothing");
        }
        if term > self.term + MOST_TERMS {
            return Err("has election after election");
        }
        if now_us > self.term_at_us + COMMITS_WITHIN_US {
            self.term = term;
            self.term_at_us = now_us;
        }
        Ok(())
    }
}
