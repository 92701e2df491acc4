//! The queue of planned moves. A few run at a time, so that copying leaves bandwidth for clients.
//!
//! `next` is one pass of a reconciliation loop. A move stores no progress, only `from` and `to`. Whether it waits, runs
//! or has ended follows from comparing these with the partition's present nodes. So a new controller continues from the
//! image alone, and a move ends by itself if an operator has put its partition elsewhere.
//!
//! Waiting moves start first-fit, within limits for each receiving node. Large moves have a smaller limit of their own,
//! so that they cannot starve the small ones.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::PartitionId;

use super::stored::{Mode, Move};
use crate::controller::change::{Change, Kind};
use crate::controller::image::{Image, Partition};

/// Limit of running moves that copy to one node.
const MOVES_PER_NODE: usize = 16;
/// Limit of running moves that copy large replicas to one node.
const LARGE_MOVES_PER_NODE: usize = 2;
/// The replica size from which a move counts as large.
const LARGE_BYTES: u64 = 16 << 20;

enum MoveProgress<'a> {
    Waiting(&'a Partition),
    Running(&'a Partition),
    /// Finished, or pointless because the partition or a node has changed since.
    Ended,
}

impl Move {
    /// Whether the move has not started yet.
    pub fn is_waiting(&self, image: &Image) -> bool {
        matches!(self.progress(image), MoveProgress::Waiting(_))
    }

    /// Returns a node without which the move cannot finish, and which cannot take part now.
    pub fn missing_node(&self, image: &Image, is_alive: impl Fn(i32) -> bool) -> Option<i32> {
        let silent = self.to.iter().copied().find(|node_id| !is_alive(*node_id) || !image.is_alive(*node_id));
        if silent.is_some() {
            return silent;
        }
        self.receivers().find(|node_id| image.operations.mode(*node_id) == Mode::Drained)
    }

    fn progress<'a>(&self, image: &'a Image) -> MoveProgress<'a> {
        let (topic_id, index) = self.partition_id();
        if topic_id.is_nil() {
            return MoveProgress::Ended;
        }
        let Some(partition) = image.partition(topic_id, index) else { return MoveProgress::Ended };

        for node_id in &self.to {
            if !image.brokers.contains_key(node_id) || image.operations.mode(*node_id) == Mode::Leaving {
                return MoveProgress::Ended;
            }
        }

        if partition.nodes().eq(self.to.iter().copied()) {
            if partition.reassigned_from.is_empty() { MoveProgress::Ended } else { MoveProgress::Running(partition) }
        } else if partition.nodes().eq(self.from.iter().copied()) {
            MoveProgress::Waiting(partition)
        } else {
            MoveProgress::Ended
        }
    }

    fn ended(&self) -> Change {
        Kind::MoveEnded(Self { topic_id: self.topic_id.clone(), partition: self.partition, ..Self::default() }).into()
    }
}

/// Returns the changes that replace all moves that have not started with `moves`.
pub(super) fn replace_waiting(image: &Image, moves: &[Move]) -> Vec<Change> {
    let queue = &image.operations.moves;
    let partitions: BTreeSet<PartitionId> = moves.iter().map(Move::partition_id).collect();

    let mut changes = Vec::new();
    for (id, queued) in queue {
        if !partitions.contains(id) && queued.is_waiting(image) {
            changes.push(queued.ended());
        }
    }
    for planned in moves {
        if queue.get(&planned.partition_id()) != Some(planned) {
            changes.push(Kind::Move(planned.clone()).into());
        }
    }
    changes
}

/// Drops the waiting moves that would take replicas off a node that is being removed.
pub(super) fn keep_replicas_on(image: &Image, node_id: i32) -> Vec<Change> {
    if image.operations.mode(node_id) != Mode::Leaving {
        return Vec::new();
    }
    image
        .operations
        .moves
        .values()
        .filter(|planned| planned.from.contains(&node_id) && planned.is_waiting(image))
        .map(Move::ended)
        .collect()
}

/// Drops all moves. Running ones return to the nodes that they came from.
pub(super) fn cancel(image: &Image) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut next_replica = image.next_replica;
    for ((topic_id, _), planned) in &image.operations.moves {
        changes.push(planned.ended());
        if let MoveProgress::Running(partition) = planned.progress(image) {
            changes.push(partition.reassigned(&partition.reassigned_from, &mut next_replica).changed(*topic_id));
        }
    }
    if next_replica != image.next_replica {
        changes.push(Kind::NextReplica(next_replica).into());
    }
    changes
}

/// Drops the moves that have ended, and starts as many as may run. A move to an unavailable node waits.
pub(super) fn next(image: &Image, unavailable: &[i32]) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut waiting = Vec::new();
    let mut running = RunningMoves::default();
    for planned in image.operations.moves.values() {
        match planned.progress(image) {
            MoveProgress::Ended => changes.push(planned.ended()),
            // It cannot finish now, so it neither starts nor takes a slot from the moves that can.
            _ if planned.missing_node(image, |_| true).is_some() => {}
            MoveProgress::Running(_) => running.add(planned),
            MoveProgress::Waiting(_) if planned.receivers().any(|node_id| unavailable.contains(&node_id)) => {}
            MoveProgress::Waiting(partition) => waiting.push((planned, partition)),
        }
    }
    let mut next_replica = image.next_replica;
    for (planned, partition) in waiting {
        if running.has_capacity_for(planned) {
            running.add(planned);
            changes.push(partition.reassigned(&planned.to, &mut next_replica).changed(planned.partition_id().0));
        }
    }
    if next_replica != image.next_replica {
        changes.push(Kind::NextReplica(next_replica).into());
    }
    changes
}

/// The numbers of all and of large moves that copy to each node.
#[derive(Default)]
struct RunningMoves(BTreeMap<i32, MoveCounts>);

#[derive(Default)]
struct MoveCounts {
    all: usize,
    large: usize,
}

impl RunningMoves {
    fn add(&mut self, planned: &Move) {
        for node_id in planned.receivers() {
            let counts = self.0.entry(node_id).or_default();
            counts.all += 1;
            if planned.replica_bytes >= LARGE_BYTES {
                counts.large += 1;
            }
        }
    }

    fn has_capacity_for(&self, planned: &Move) -> bool {
        planned.receivers().filter_map(|node_id| self.0.get(&node_id)).all(|counts| {
            counts.all < MOVES_PER_NODE && (planned.replica_bytes < LARGE_BYTES || counts.large < LARGE_MOVES_PER_NODE)
        })
    }
}
