//! What happens when replicas lose their page cache, or when most replicas are lost for good.
//!
//! With `flush.mode=os`, a power failure takes records that a replica acknowledged from its page cache. If such a
//! replica went on voting, a majority could forget what another replica still has. So it withdraws, and a new replica
//! with a new Raft id takes over what is left of its log.
//!
//! If most replicas have lost their page cache, the controller chooses the longest log, and its replica continues
//! alone. If most replicas are lost for good, an operator chooses the replica that continues alone.

use std::sync::Arc;

use highwater_core::controller::image::{LogEnd, Partition, SoleVoter};
use highwater_core::machine::Machine;
use highwater_protocol::ids::{EntryId, LeaderEpoch, Monotonic};
use highwater_storage::entry::{FrameKind, LogEntry, internal_frame};
use highwater_storage::journal::record::{Change, HardState, LogChanges};
use highwater_storage::store::{OpenedLog, Store};
use protobuf::Message;
use raft::Config;
use raft::eraftpb::ConfState;
use raft::storage::MemStorage;

use crate::base::ids::ReplicaKey;
use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::error::{NodeError, ReplicaError};
use crate::replica::membership::{self, Membership};
use crate::replica::raft_logger::logger;
use crate::replica::raft_node::RaftNode;
use crate::replica::raft_storage::term_number;
use crate::replica::{PageCache, Replica};

/// Why a replica stops voting and has its log reported to the controller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WithdrawalReason {
    /// This replica's host has lost its page cache, and with it acknowledged records.
    LostPageCache,
    /// Most replicas have lost their page cache, so the controller compares the logs of all.
    MajorityLostPageCache,
    /// The controller chose this replica to continue alone, but its log has become shorter since.
    LacksEntries,
    /// An operator chose this replica's log to continue alone. A new replica takes the log over.
    ChosenByOperator,
}

impl WithdrawalReason {
    /// Returns the text that operators see as the reason why the replica is offline.
    fn message(self) -> &'static str {
        match self {
            Self::LostPageCache => {
                "a power failure took the page cache and with it acknowledged records (flush.mode=os)"
            }
            Self::MajorityLostPageCache => {
                "most replicas have lost their page cache (flush.mode=os); looking for the longest log"
            }
            Self::LacksEntries => {
                "this replica had the longest log, but has lost entries since: its page cache is gone too, or its log \
                 is damaged"
            }
            Self::ChosenByOperator => {
                "an operator chose this replica to continue alone; a new replica is taking over its log"
            }
        }
    }
}

/// Returns why a replica has to withdraw, if it has to.
pub(crate) fn withdrawal_reason(
    partition: &Partition,
    raft_id: u64,
    page_cache: PageCache,
) -> Option<WithdrawalReason> {
    if partition.recovers_from == raft_id {
        return Some(WithdrawalReason::ChosenByOperator);
    }
    let has_others = partition.replicas.len() + partition.leaving.len() > 1;
    if planted!(LossNotNoticed) {
        return None;
    }
    if partition.lacks_majority() {
        Some(WithdrawalReason::MajorityLostPageCache)
    } else if page_cache == PageCache::Lost && has_others {
        Some(WithdrawalReason::LostPageCache)
    } else {
        None
    }
}

impl<M: Machine> Replica<M> {
    /// Stops voting and serving, and has the node report to the controller where the log ends. If the replica was
    /// offline before, its log cannot be trusted, unless an operator has chosen it in a conflict.
    pub(crate) fn withdraw(self: &Arc<Self>, reason: WithdrawalReason, outbox: &mut dyn Outbox) {
        self.with_lock(|inner| {
            let last = if inner.offline.is_none() {
                self.go_offline(inner, ReplicaError::Offline { reason: reason.message().to_owned() }, outbox);
                inner.folded
            } else if reason != WithdrawalReason::ChosenByOperator {
                EntryId::default()
            } else if self.context().progress.has_conflict(self.raft_id()) {
                inner.folded
            } else {
                // Either the node has already reported where the log ends, or the log cannot be used.
                return;
            };
            if let Some(offline) = self.context().offline.lock().get_mut(&self.log_id())
                && offline.end.is_none()
            {
                offline.end = Some(LogEnd { raft_id: self.raft_id(), known_term: inner.raft.term(), last });
                offline.report_at = Some(Monotonic(0));
            }
        });
    }

    /// Whether this replica has withdrawn with a log that another replica can take over.
    pub(crate) fn has_withdrawn(&self, context: &NodeContext) -> bool {
        let end = context.offline.lock().get(&self.log_id()).and_then(|offline| offline.end);
        end.is_some_and(|end| end.last != EntryId::default())
    }
}

/// Whether a log still has all the entries for which it was chosen. A power failure may have taken some since.
pub(crate) fn has_reported_log(opened: &OpenedLog, alone: &SoleVoter) -> bool {
    let last = opened.log.last();
    opened.damage.is_none() && (last.term, last.index) >= (alone.last.term, alone.last.index)
}

/// Whether an operator recovered the partition without this log. The chosen replica may since have written other
/// records, so the log must not be used. The term shows whether the replica has already joined the new Raft group.
pub(crate) fn is_superseded(opened: &OpenedLog, partition: &Partition, raft_id: u64) -> bool {
    if planted!(OldHistoryKept) {
        return false;
    }
    let is_chosen = match partition.sole_voter {
        // A partition that starts empty has no chosen log. But a damaged one may be of the new history, and its term
        // is unknown.
        Some(voter) if voter.raft_id == raft_id => voter.last != EntryId::default() || opened.damage.is_some(),
        _ => false,
    };
    let term = opened.hard_state.term.max(term_number(opened.log.last()));
    !is_chosen && term < partition.recovered_in_term
}

/// Makes a replica the only voter of its Raft group, in a term above all previous ones. All its entries count as
/// committed from now on. Replicas that join later learn this from the same entries.
pub(crate) fn continue_alone(
    store: &Store,
    key: &ReplicaKey,
    opened: &mut OpenedLog,
    alone: SoleVoter,
) -> Result<(), NodeError> {
    let term = LeaderEpoch(i32::try_from(alone.term).unwrap_or(i32::MAX));
    let next_offset = opened.log.next_offset();
    let mut last = opened.log.last();
    for change in latest_membership(key, opened)?.changes_to_single_voter(alone.raft_id) {
        last = EntryId { index: last.index.next(), term };
        let payload = change.write_to_bytes().expect("a small message encodes");
        let frame = internal_frame(FrameKind::Membership, last, next_offset, &payload);
        opened.log.append(&[LogEntry { id: last, frame }])?;
    }

    // The entries are synced before the journal records their checkpoint (safety rule 4).
    let checkpoint = opened.log.handle().sync()?;
    opened.log.take_changes();
    opened.hard_state = HardState { term: alone.term, vote: 0, commit: last.index.0 };
    opened.unsynced_since = None;
    let changes = vec![Change::Checkpoint(checkpoint), Change::HardState(opened.hard_state), Change::Synced];
    Ok(store.write_journal(&[LogChanges { log: opened.log.id(), changes }])?)
}

/// Returns the membership after all changes in a log.
fn latest_membership(key: &ReplicaKey, opened: &OpenedLog) -> Result<Membership, NodeError> {
    let corrupt = |reason: String| NodeError::Machine { log: opened.log.name().to_owned(), reason };
    let snapshot = opened.log.load_snapshot(opened.log.last().index)?;
    let snapshot = snapshot.ok_or_else(|| corrupt("it has no snapshot to start from".to_owned()))?;
    let before = Membership::from_bytes(&snapshot.membership).map_err(|error| corrupt(error.to_string()))?;
    let storage = MemStorage::new_with_conf_state(ConfState::from(&before));
    let config = Config { id: 1, ..Config::default() };
    let mut raft =
        RaftNode::new(&config, storage, &logger(key, &Arc::default())).map_err(|error| corrupt(error.to_string()))?;
    for (_, payload) in opened.log.memberships(snapshot.id.index.next())? {
        let change = membership::decode_change(&payload)
            .ok_or_else(|| corrupt("a membership change cannot be decoded".to_owned()))?;
        raft.apply_conf_change(&change).map_err(|error| corrupt(error.to_string()))?;
    }
    Ok(Membership::from(&raft.conf_state()))
}
