//! Reads the groups and transactions that this node coordinates, as many as a page has room for.
//!
//! It asks no other replica, and leaves out a coordinator that waits for its disk: metrics matter most when something is stuck.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_core::group::{GroupReport, GroupSummary, LastUse};
use highwater_core::machine::Machine;
use highwater_core::txn::{Description, TxnMachine};
use highwater_features::server::Server;
use highwater_node::Replica;
use highwater_services::base::memory::{free_for_buffers, scaled};
use highwater_storage::journal::record::LogId;

use super::limits::{COORDINATOR_WAIT, GROUP_SERIES_BYTES};

/// The estimated size of a group's metrics line, without the names of group and topic. `PARTITION_LINES` and
/// `TOPIC_LINES` are the number of lines per partition and per topic.
const LINE_BYTES: usize = 80;
const PARTITION_LINES: usize = 3;
const TOPIC_LINES: usize = 2;
/// The free memory that one byte of the page needs, for its sources and for the pages of other scrapers.
const PAGE_MEMORY_FACTOR: usize = 5;

/// The groups and transactions that this node coordinates, as read for a metrics page.
pub(super) struct Coordinated {
    /// The groups, the most recently used first.
    pub(super) groups: Vec<GroupReport>,
    pub(super) omitted_groups: usize,
    /// The transactions that are open, or wait for their markers.
    pub(super) transactions: Vec<Description>,
    pub(super) blocked_coordinators: usize,
}

/// A group that is a candidate for the metrics page, with its last use and the size of its lines.
struct RankedGroup {
    id: String,
    /// The position of its coordinator in the node's list.
    coordinator: usize,
    last_use: LastUse,
    page_bytes: usize,
}

/// Reads the state machines of coordinators, with one shared time budget for waiting on their locks.
struct MachineReader {
    wait_left: Duration,
    blocked: BTreeSet<LogId>,
}

impl Coordinated {
    pub(super) fn read(server: &Server) -> Self {
        let max_bytes = (free_for_buffers() / PAGE_MEMORY_FACTOR).clamp(scaled(GROUP_SERIES_BYTES), GROUP_SERIES_BYTES);
        Self::read_at_most(server, max_bytes)
    }

    /// Reads the unfinished transactions, and the most recently used groups whose metrics lines fit into `max_bytes`.
    pub(super) fn read_at_most(server: &Server, max_bytes: usize) -> Self {
        let image = server.image();
        let wall = server.clock().earliest();
        let mut reader = MachineReader { wait_left: COORDINATOR_WAIT, blocked: BTreeSet::new() };

        let coordinators = server.node().groups();
        let mut ranked = Vec::new();
        for (position, coordinator) in coordinators.iter().enumerate() {
            reader.read(coordinator, |machine| {
                ranked.extend(machine.summaries(&image).map(|summary| RankedGroup::of(&summary, position)));
            });
        }
        let omitted_groups = keep_newest(&mut ranked, max_bytes);

        let mut groups = Vec::new();
        for group in ranked {
            let report =
                reader.read(&coordinators[group.coordinator], |machine| machine.report(&group.id, &image, wall));
            groups.extend(report.flatten());
        }

        let mut transactions = Vec::new();
        for coordinator in server.node().txns() {
            transactions.extend(reader.read(&coordinator, TxnMachine::unfinished).unwrap_or_default());
        }
        Self { groups, omitted_groups, transactions, blocked_coordinators: reader.blocked.len() }
    }
}

impl RankedGroup {
    fn of(summary: &GroupSummary<'_>, coordinator: usize) -> Self {
        let line_bytes = LINE_BYTES + summary.id.len();
        let mut page_bytes = line_bytes;
        for (topic, partitions) in &summary.topics {
            page_bytes += (TOPIC_LINES + partitions * PARTITION_LINES) * (line_bytes + topic.len());
        }
        Self { id: summary.id.to_owned(), coordinator, last_use: summary.last_use, page_bytes }
    }
}

impl MachineReader {
    /// Runs `read` on a replica's state machine. Returns `None` if the replica does not lead, or if its lock is not
    /// free in time.
    fn read<M: Machine, T>(&mut self, replica: &Arc<Replica<M>>, read: impl FnOnce(&M) -> T) -> Option<T> {
        replica.serving()?;
        let asked_at = Instant::now();
        // A blocked replica leaves half of the time to the others.
        let wait = if self.blocked.contains(&replica.log_id()) { Duration::ZERO } else { self.wait_left / 2 };
        let (waited, done) = replica.peek(wait, |machine| (asked_at.elapsed(), read(machine))).unzip();

        self.wait_left -= waited.unwrap_or(wait).min(wait);
        if done.is_none() {
            self.blocked.insert(replica.log_id());
        }
        done
    }
}

/// Keeps the most recently used groups that fit into `max_bytes`. Returns how many groups were dropped.
fn keep_newest(groups: &mut Vec<RankedGroup>, max_bytes: usize) -> usize {
    let all = groups.len();
    // A group that never fits must not take the older ones with it.
    groups.retain(|group| group.page_bytes <= max_bytes);
    groups.sort_by_key(|group| (Reverse(group.last_use), group.page_bytes));

    let mut bytes = 0;
    groups.retain(|group| {
        bytes += group.page_bytes;
        bytes <= max_bytes
    });
    all - groups.len()
}
