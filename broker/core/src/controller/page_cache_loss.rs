//! Partitions with `flush.mode=os` whose replicas have lost their page caches.
//!
//! Such a replica may lack acknowledged records, so it withdraws. While the others are a majority, they continue and
//! accept it again as a new replica. Without a majority, nobody knows what was committed. Then all replicas withdraw
//! and report the ends of their logs. The one with the longest log becomes the only voter, in a term above all others,
//! and the rest follow it under new ids. If a majority is lost for good, an operator chooses the replica
//! ([`super::recovery`]).

use highwater_protocol::ids::EntryId;
use uuid::Uuid;

use super::change::{Change, Kind};
use super::image::{Image, LogEnd, Partition, ReplicaId, SoleVoter};
use super::placement::new_replica;

/// Number of terms that a sole voter may have led in without anyone noticing: one for each of its restarts.
const SOLE_VOTER_TERMS: u64 = 1000;

/// Returns the changes that record the log end of a replica that has stopped voting after it lost its page cache. If
/// the partition has no majority left and all log ends are known, it restarts from the longest log.
pub(super) fn changes(image: &Image, topic_id: Uuid, index: i32, end: LogEnd) -> Vec<Change> {
    let node_id = ReplicaId::from_raft_id(end.raft_id).node_id;
    let Some(before) = image.partition(topic_id, index) else { return Vec::new() };
    if before.raft_id_on(node_id) != Some(end.raft_id) {
        return Vec::new();
    }

    let mut partition = before.clone();
    match partition.log_ends.iter_mut().find(|known| known.raft_id == end.raft_id) {
        Some(known) => *known = end,
        None => partition.log_ends.push(end),
    }

    let mut next_replica = image.next_replica;
    if partition.recovers_from == end.raft_id {
        partition = partition.restarted_from(&end, &mut next_replica);
    } else if partition.lacks_majority() && partition.has_all_log_ends() && !partition.has_lost_only_log() {
        // Only with all ends is the longest log known. Any shorter one may lack acknowledged records.
        partition = partition.restarted_from_longest_log(&mut next_replica);
    }
    if partition == *before {
        return Vec::new();
    }

    let mut changes = vec![partition.changed(topic_id)];
    if next_replica != image.next_replica {
        changes.push(Kind::NextReplica(next_replica).into());
    }
    changes
}

impl Partition {
    /// Whether the replicas that are not withdrawn may lack a majority. During a membership change, the controller does
    /// not know who votes: the old replicas, the new ones, or the new ones with a leader that is about to leave. All of
    /// these must have a majority.
    ///
    /// This is not the negation of [`Self::has_majority`]. It ignores which nodes are alive, and is false unless a
    /// replica has withdrawn or a sole voter has followers.
    pub fn lacks_majority(&self) -> bool {
        let is_able = self.has_usable_majority(self.known_voters())
            && self.has_usable_majority(self.replicas.iter())
            && self.leaving.iter().all(|leader| self.has_usable_majority(self.replicas.iter().chain([leader])));

        // A single replica stays the sole voter for good. If its disk is lost, no other log is left to look for.
        let has_followers = self.sole_voter.is_some() && self.replicas.len() > 1;
        let may_have_lost_records = has_followers || !self.log_ends.is_empty();
        may_have_lost_records && !is_able
    }

    /// Returns two counts: the replicas that vote, as far as the controller knows, and those of them that are able to
    /// vote and on live nodes.
    pub fn voters(&self, is_alive: impl Fn(i32) -> bool) -> (usize, usize) {
        let mut all = 0;
        let mut able = 0;
        for replica in self.known_voters() {
            all += 1;
            if is_alive(replica.node_id) && self.can_vote(replica.raft_id) {
                able += 1;
            }
        }
        (all, able)
    }

    /// Whether a majority of the replicas is able to vote. Without one, there is no leader. [`Self::lacks_majority`] is
    /// not its negation.
    pub fn has_majority(&self, is_alive: impl Fn(i32) -> bool) -> bool {
        let (all, able) = self.voters(is_alive);
        able * 2 > all
    }

    fn has_usable_majority<'a>(&self, voters: impl Iterator<Item = &'a ReplicaId>) -> bool {
        let mut all = 0;
        let mut able = 0;
        for ReplicaId { raft_id, .. } in voters {
            all += 1;
            if self.can_vote(*raft_id) {
                able += 1;
            }
        }
        able * 2 > all
    }

    /// Returns the replicas that vote, as far as the controller knows: not yet the joining ones, and still the leaving
    /// ones.
    fn known_voters(&self) -> impl Iterator<Item = &ReplicaId> {
        self.replicas.iter().filter(|replica| !self.joining.contains(&replica.raft_id)).chain(&self.leaving)
    }

    fn can_vote(&self, raft_id: u64) -> bool {
        !self.lost.contains(&raft_id) && !self.is_withdrawn(raft_id)
    }

    fn is_withdrawn(&self, raft_id: u64) -> bool {
        self.log_ends.iter().any(|end| end.raft_id == raft_id)
    }

    /// Whether all replicas have reported the ends of their logs, except those whose disk is lost.
    fn has_all_log_ends(&self) -> bool {
        let mut all = self.replicas.iter().chain(&self.leaving);
        all.all(|replica| !self.can_vote(replica.raft_id))
    }

    /// Whether the log of a single replica is damaged or gone. Only an operator may start such a partition empty.
    fn has_lost_only_log(&self) -> bool {
        self.replicas.len() == 1 && self.log_ends.iter().all(|end| end.last == EntryId::default())
    }

    /// Returns the partition with the longest log as its only voter, and new ids for all replicas.
    fn restarted_from_longest_log(&self, next_replica: &mut u32) -> Self {
        let Some(longest) = self.log_ends.iter().max_by_key(|end| (end.last.term, end.last.index)) else {
            return self.clone();
        };
        let known = self.log_ends.iter().map(|end| end.known_term).max().unwrap_or_default();
        let unnoticed = self.sole_voter.map_or(0, |alone| alone.term + SOLE_VOTER_TERMS);
        let term = known.max(unnoticed) + 1;
        self.with_sole_voter(longest, term, next_replica)
    }

    /// Returns the partition with the replica that an operator chose as its only voter, and new ids for all replicas.
    /// The terms of the lost replicas are unknown.
    fn restarted_from(&self, chosen: &LogEnd, next_replica: &mut u32) -> Self {
        if chosen.last == EntryId::default() {
            // Its log is empty, so it has nothing to continue with.
            return Self { recovers_from: 0, ..self.clone() };
        }
        let known = chosen.known_term.max(self.sole_voter.map_or(0, |alone| alone.term)).max(self.recovered_in_term);
        let term = known + SOLE_VOTER_TERMS + 1;
        Self { recovered_in_term: term, ..self.with_sole_voter(chosen, term, next_replica) }
    }

    /// Returns the partition with new ids for all replicas. The one with the chosen log is the only voter until others
    /// join. That log is the longest, or an operator's choice.
    pub(super) fn with_sole_voter(&self, chosen: &LogEnd, term: u64, next_replica: &mut u32) -> Self {
        debug_assert!(term > chosen.known_term, "the sole voter would use a term again");

        // No old id stays, so that no other log can vote again (safety rules 12 and 13).
        let node_id = ReplicaId::from_raft_id(chosen.raft_id).node_id;
        let replicas: Vec<ReplicaId> = self.nodes().map(|node_id| new_replica(node_id, next_replica)).collect();

        // The log may be on a node that a reassignment is leaving. Its replica then leaves again, once the others have
        // joined.
        let stays = replicas.iter().find(|replica| replica.node_id == node_id).copied();
        let first = stays.unwrap_or_else(|| new_replica(node_id, next_replica));
        let joining: Vec<u64> =
            replicas.iter().filter(|replica| **replica != first).map(|replica| replica.raft_id).collect();
        let leaving = if stays.is_none() { vec![first] } else { Vec::new() };

        // If nothing has to move, the reassignment is over.
        let has_arrived = joining.is_empty() && leaving.is_empty();
        Self {
            index: self.index,
            replicas,
            joining,
            leaving,
            lost: Vec::new(),
            founders: self.founders.clone(),
            reassigned_from: if has_arrived { Vec::new() } else { self.reassigned_from.clone() },
            log_ends: Vec::new(),
            sole_voter: Some(SoleVoter { raft_id: first.raft_id, term, last: chosen.last }),
            recovers_from: 0,
            recovered_in_term: self.recovered_in_term,
        }
    }
}
