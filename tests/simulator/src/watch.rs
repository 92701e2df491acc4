//! Checks the promises that replicas make by their Raft messages.
//!
//! A replica may never break a promise: a term that it named, a vote that it gave, or entries that it acknowledged.
//! Whatever happens to its process or disk, it must come back with all of them, or not at all.

use std::collections::BTreeMap;

use highwater_core::view::View;
use highwater_node::RaftStatus;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::batch::BatchHeader;
use raft::eraftpb::{Message, MessageType};

use crate::ledger::Violation;

/// The parts of a Raft message that are promises.
#[derive(Clone, Copy, Debug)]
pub struct RaftPromise {
    place: PartitionId,
    kind: MessageType,
    from: u64,
    to: u64,
    term: u64,
    index: u64,
    refuses: bool,
}

impl RaftPromise {
    /// Extracts them from a message.
    pub fn of(place: PartitionId, message: &Message) -> Self {
        let &Message { from, to, term, index, reject, .. } = message;
        Self { place, kind: message.get_msg_type(), from, to, term, index, refuses: reject }
    }
}

/// What a replica has promised.
#[derive(Clone, Copy, Default, Debug)]
struct Promises {
    term: u64,
    /// The replica that it voted for in this term.
    vote: u64,
    /// The last entry that it acknowledged, with the term.
    has: (u64, u64),
}

/// Watches the whole cluster.
#[derive(Default)]
pub struct Watch {
    leaders: BTreeMap<(PartitionId, u64), u64>,
    words: BTreeMap<(PartitionId, u64), Promises>,
    /// By host, process, Raft id and partition.
    views: BTreeMap<(usize, u64, u64, PartitionId), View>,
    /// Batches that some node showed as committed, by offset.
    committed: BTreeMap<(PartitionId, i64), (i32, u32)>,
}

impl Watch {
    /// Checks a message that a node sends.
    pub fn leaves(&mut self, said: &RaftPromise) -> Result<(), Violation> {
        let &RaftPromise { place, kind, from, to, term, index, refuses } = said;
        match kind {
            MessageType::MsgAppend | MessageType::MsgHeartbeat => {
                let known = *self.leaders.entry((place, term)).or_insert(from);
                if known != from {
                    return Err(Violation(format!("{place:?}: {known:x} and {from:x} both lead in term {term}")));
                }
                self.promise(place, from, term, 0)
            }
            MessageType::MsgRequestVote => self.promise(place, from, term, from),
            MessageType::MsgRequestVoteResponse if !refuses => self.promise(place, from, term, to),
            MessageType::MsgHeartbeatResponse => self.promise(place, from, term, 0),
            MessageType::MsgAppendResponse if !refuses => {
                self.promise(place, from, term, 0)?;
                let word = self.words.entry((place, from)).or_default();
                word.has = word.has.max((term, index));
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Handles a message that reaches a node. A newer leader may replace entries that the node has acknowledged.
    pub fn arrives(&mut self, said: &RaftPromise) {
        if said.kind == MessageType::MsgAppend
            && let Some(word) = self.words.get_mut(&(said.place, said.to))
        {
            word.has = word.has.max((said.term, 0));
        }
    }

    fn promise(&mut self, place: PartitionId, who: u64, term: u64, vote: u64) -> Result<(), Violation> {
        let word = self.words.entry((place, who)).or_default();
        if term > word.term {
            (word.term, word.vote) = (term, 0);
        }
        if term == word.term && vote != 0 {
            if word.vote != 0 && word.vote != vote {
                let first = word.vote;
                return Err(Violation(format!("{place:?}: {who:x} votes for {first:x} and {vote:x} in term {term}")));
            }
            word.vote = vote;
        }
        Ok(())
    }

    /// Checks a replica that came back.
    pub fn returns(&self, standing: &RaftStatus) -> Result<(), Violation> {
        let place = (standing.topic_id, standing.partition);
        let Some(word) = self.words.get(&(place, standing.raft_id)) else { return Ok(()) };
        let has_vote = standing.term > word.term || word.vote == 0 || standing.vote == word.vote;
        if standing.is_offline || (standing.term >= word.term && has_vote && standing.last.index.0 >= word.has.1) {
            return Ok(());
        }
        Err(Violation(format!("a replica broke its promises: after {word:x?} it came back as {standing:x?}")))
    }

    /// Checks that the committed part of a log only grows while the process runs. Returns the previous view.
    pub fn shows(
        &mut self,
        (host, life): (usize, u64),
        raft_id: u64,
        place: PartitionId,
        view: View,
    ) -> Result<View, Violation> {
        let before = self.views.insert((host, life, raft_id, place), view).unwrap_or(View {
            is_restoring: false,
            high_watermark: view.log_start,
            last_stable_offset: view.log_start,
            ..view
        });
        let goes_back = view.high_watermark < before.high_watermark
            || view.last_stable_offset < before.last_stable_offset
            || view.log_start < before.log_start;
        if goes_back {
            return Err(Violation(format!("{place:?} on host {host} went back from {before:?} to {view:?}")));
        }
        Ok(before)
    }

    /// Forgets what was committed in a partition.
    pub fn forget(&mut self, place: PartitionId) {
        self.committed.retain(|(of, _), _| *of != place);
    }

    /// Checks that a committed batch is the same on every node, for ever.
    pub fn sees(&mut self, host: usize, place: PartitionId, batch: &BatchHeader) -> Result<(), Violation> {
        let seen = (batch.leader_epoch, batch.crc);
        let key = (place, batch.base_offset);

        // Compaction changes the CRC when it removes some records of a batch, or notes the time of a tombstone.
        let is_rewritten = batch.count <= batch.last_offset_delta || batch.has_delete_horizon();
        if is_rewritten && self.committed.get(&key).is_none_or(|(term, _)| *term == batch.leader_epoch) {
            return Ok(());
        }

        let known = *self.committed.entry(key).or_insert(seen);
        if known == seen {
            return Ok(());
        }
        Err(Violation(format!(
            "{place:?} offset {}: host {host} has the committed batch (term, crc) {seen:x?}, but {known:x?} was committed before",
            batch.base_offset
        )))
    }
}
