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

/// A line of a group without the names of group and topic, and how many a partition and a topic have.
const LINE_BYTES: usize = 80;
const PARTITION_LINES: usize = 3;
const TOPIC_LINES: usize = 2;
/// The free memory that one byte of the page needs, for its sources and for the pages of other scrapers.
const PAGE_MEMORY_FACTOR: usize = 5;

/// What the coordinators that lead on this node have.
pub(super) struct Coordinated {
    /// Those that were used last come first.
    pub(super) groups: Vec<GroupReport>,
    pub(super) omitted_groups: usize,
    /// Those that are open, or wait for markers.
    pub(super) transactions: Vec<Description>,
    pub(super) blocked_coordinators: usize,
}

/// A group that may get onto the page.
struct RankedGroup {
    id: String,
    /// The position of its coordinator in the node's list.
    coordinator: usize,
    last_use: LastUse,
    page_bytes: usize,
}

/// Reads machines, with one allowance of time for all their locks.
struct MachineReader {
    wait_left: Duration,
    blocked: BTreeSet<LogId>,
}

impl Coordinated {
    pub(super) fn read(server: &Server) -> Self {
        let max_bytes = (free_for_buffers() / PAGE_MEMORY_FACTOR).clamp(scaled(GROUP_SERIES_BYTES), GROUP_SERIES_BYTES);
        Self::read_at_most(server, max_bytes)
    }

    /// Reads the groups whose lines would take up to so many bytes.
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
    /// Returns `None` if the replica does not lead, or is blocked.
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

/// Keeps the groups that were used last, as far as they fit. Returns the number of the others.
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
