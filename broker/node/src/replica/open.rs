//! Builds a replica from its log and newest snapshot.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use highwater_core::cluster::Cluster;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::bucket::Beginning;
use highwater_core::data::DataMachine;
use highwater_core::machine::Machine;
use highwater_protocol::ids::{EntryId, Index, Offset};
use highwater_storage::journal::record::HardState;
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::store::OpenedLog;
use raft::Config;
use raft::eraftpb::ConfState;

use crate::base::flush::FlushTarget;
use crate::base::ids::{ReplicaKey, log_name};
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::limits::{ELECTION_TICKS, HEARTBEAT_TICKS, RAFT_COMMITTED_BYTES};
use crate::replica::membership::Membership;
use crate::replica::raft_logger::logger;
use crate::replica::raft_node::RaftNode;
use crate::replica::raft_storage::RaftStorage;
use crate::replica::rebuild::{RebuiltState, rebuild};
use crate::replica::{PageCache, Replica, panic_text};

/// The configuration and cluster state that a machine sees.
#[derive(Clone)]
pub(crate) struct Environment {
    pub(crate) config: Arc<TopicConfig>,
    pub(crate) cluster: Arc<Cluster>,
}

/// The snapshot with which the log of a new Raft group begins.
pub(crate) fn first_snapshot(founders: &[u64]) -> Snapshot {
    Snapshot {
        id: EntryId::default(),
        next_offset: Offset(0),
        membership: Membership::of_voters(founders).to_bytes(),
        machine: Bytes::new(),
    }
}

/// Returns the snapshot with which a new partition's log begins. A restored partition begins where its backup ends.
pub(crate) fn first_snapshot_at(founders: &[u64], beginning: &Beginning) -> Snapshot {
    let first = first_snapshot(founders);
    if !beginning.is_restored() {
        return first;
    }
    Snapshot {
        next_offset: Offset(beginning.next_offset),
        machine: DataMachine::first_snapshot(beginning).into(),
        ..first
    }
}

/// Wraps a log that was just created.
pub(crate) fn new_log(log: Log) -> OpenedLog {
    OpenedLog { log, hard_state: HardState::default(), unsynced_since: None, damage: None }
}

/// The state in which a replica starts, from its log and newest snapshot.
pub(crate) struct StartState<M: Machine> {
    pub(crate) machine: M,
    pub(crate) views: Vec<(Index, M::View)>,
    pub(crate) members: ConfState,
    pub(crate) memberships: BTreeMap<Index, Bytes>,
    pub(crate) rolls: VecDeque<Snapshot>,
    pub(crate) state: raft::eraftpb::HardState,
    /// The snapshot's last entry.
    pub(crate) saved: EntryId,
    pub(crate) page_cache: PageCache,
}

impl<M: Machine> StartState<M> {
    /// Loads the newest snapshot and folds all entries after it.
    pub(crate) fn read(opened: &OpenedLog, context: &NodeContext) -> Result<Self, NodeError> {
        let OpenedLog { log, hard_state, unsynced_since: open, .. } = opened;
        let RebuiltState { machine, snapshot, views, memberships, rolls } =
            rebuild::<M>(log, Index(hard_state.commit))?;
        let corrupt = |reason: String| NodeError::Machine { log: log.name().to_owned(), reason };
        let membership = Membership::from_bytes(&snapshot.membership).map_err(|error| corrupt(error.to_string()))?;
        let last = log.last();
        let page_cache = match open {
            None => PageCache::Closed,
            open if *open == context.boot => PageCache::Open,
            Some(_) => PageCache::Lost,
        };

        // The term is at least that of the last entry that was kept (safety rule 3). A vote counts only in its own
        // term.
        let mut state = raft::eraftpb::HardState::default();
        let last_term = crate::replica::raft_storage::term_number(last);
        state.term = hard_state.term.max(last_term);
        state.vote = if state.term == hard_state.term { hard_state.vote } else { 0 };
        if planted!(VoteForgotten) {
            state.vote = 0;
        }

        // All entries in a snapshot are committed (safety rule 10).
        state.commit = hard_state.commit.max(snapshot.id.index.0).min(last.index.0);
        if planted!(CommitForgotten) {
            state.commit = snapshot.id.index.0.min(last.index.0);
        }
        let members = ConfState::from(&membership);
        Ok(Self { machine, views, members, memberships, rolls, state, saved: snapshot.id, page_cache })
    }

    /// The state for a log that cannot be read. The replica exists, but is offline from the start.
    pub(crate) fn of_unusable_log(log: &Log, raft_id: u64) -> Self {
        let saved = log.last();
        let term = crate::replica::raft_storage::term_number(saved);
        let state = raft::eraftpb::HardState { term, commit: saved.index.0, ..Default::default() };
        let members = ConfState::from(&Membership::of_voters(&[raft_id]));
        Self {
            machine: M::default(),
            views: Vec::new(),
            members,
            memberships: BTreeMap::new(),
            rolls: VecDeque::new(),
            state,
            saved,
            page_cache: PageCache::Closed,
        }
    }
}

/// Builds a replica and registers it with the flusher.
pub(crate) fn build_replica<M: Machine>(
    key: ReplicaKey,
    raft_id: u64,
    log: Log,
    start: StartState<M>,
    environment: Environment,
    context: &Arc<NodeContext>,
) -> Result<Arc<Replica<M>>, NodeError> {
    let applied = start.saved.index.0;
    let storage = RaftStorage::new(log, start.state, start.members, start.saved, start.memberships);
    let raft = RaftNode::new(&raft_config(raft_id, applied), storage, &logger(&key, &context.problems))
        .map_err(|error| NodeError::Machine { log: log_name(key.partition_id()), reason: error.to_string() })?;
    let replica = Replica::new(
        key,
        raft,
        (start.machine, start.views),
        start.page_cache,
        environment.config,
        environment.cluster,
        context,
    );
    replica.inner.lock().rolls = start.rolls;
    let target: Weak<dyn FlushTarget> = Arc::downgrade(&(Arc::clone(&replica) as Arc<dyn FlushTarget>));
    context.register(replica.log_id(), target);
    Ok(replica)
}

/// Runs `step` and returns its error or panic as text.
pub(crate) fn catch_panic<T>(step: impl FnOnce() -> Result<T, NodeError>) -> Result<T, String> {
    match catch_unwind(AssertUnwindSafe(step)) {
        Ok(done) => done.map_err(|error| error.to_string()),
        Err(panic) => Err(panic_text(panic.as_ref())),
    }
}

fn raft_config(id: u64, applied: u64) -> Config {
    let mut config = Config {
        id,
        applied,
        election_tick: ELECTION_TICKS,
        heartbeat_tick: HEARTBEAT_TICKS,
        pre_vote: true,
        check_quorum: true,
        max_committed_size_per_ready: RAFT_COMMITTED_BYTES,
        // The least that Raft accepts. The windows to the nodes limit what is in flight.
        max_inflight_msgs: 1,
        ..Config::default()
    };
    if planted!(QuorumNotChecked) {
        config.check_quorum = false;
    }
    config
}
