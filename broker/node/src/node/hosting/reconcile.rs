//! Creates and removes replicas, so that this node runs those that the controller has assigned to it.
//!
//! The image says which replicas belong here, and the store has logs that may be older or newer than any image.
//! Deleting a log on the word of a stale image would lose records, and starting an empty replica under a Raft id that
//! has already voted would break Raft.
//!
//! So nothing happens until the image has this process's registration, and so is at least as new as its start. Each
//! image is then compared with the last: replicas are removed first, because a new one may take over the log of an old
//! one, then updated, then created. A replica that cannot be created is retried, and does not hold up the others. Logs
//! that the first image does not name are deleted or archived.
//!
//! Invariant: once an image has been applied, no recovered log is left without a replica, and the cluster is at the
//! base level.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::cluster::Cluster;
use highwater_core::controller::ControllerMachine;
use highwater_core::controller::bucket::Beginning;
use highwater_core::controller::image::{Image, Partition as Assigned, SoleVoter, Topic};
use highwater_core::data::DataMachine;
use highwater_core::group::GroupMachine;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::txn::TxnMachine;
use highwater_protocol::ids::{Index, Monotonic, Offset};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{HardState, LogId};
use highwater_storage::log::Log;
use highwater_storage::store::{OpenedLog, Store};
use parking_lot::Mutex;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::{CONTROLLER, ReplicaKey, controller_log_name, log_name};
use crate::base::outbox::Outbox;
use crate::cluster::events::log_topic_changes;
use crate::cluster::identity::Identity;
use crate::cluster::node_events::log_node_changes;
use crate::context::NodeContext;
use crate::error::{COPY_CONTROLLER_LOG, NodeError, ReplicaError};
use crate::limits::REPLICA_RETRY_MS;
use crate::node::hosting::changed_topics::ChangedTopics;
use crate::node::hosting::kept_logs::{self, has_records, was_left_out_with_records, was_replaced_with_records};
use crate::node::local::LocalNode;
use crate::node::replicas::HostedMachine;
use crate::replica::open::{
    Environment, StartState, build_replica, catch_panic, first_snapshot, first_snapshot_at, new_log,
};
use crate::replica::page_cache_loss::{self, WithdrawalReason};
use crate::replica::{PageCache, Replica};

/// The logs that a start found in the store.
pub(crate) struct RecoveredLogs {
    /// The logs, by name.
    pub(crate) logs: BTreeMap<String, OpenedLog>,
    /// Logs that the journal knows but that have no folder.
    pub(crate) lost: Vec<LogId>,
    /// The directory has given up its copy of the controller's log. The cluster may never have heard of some of its
    /// topics.
    pub(crate) has_rejoined: bool,
}

/// Makes the replicas of this node match the newest image.
pub(crate) struct Reconciler {
    /// The lock lets only one reconciliation run at a time.
    state: Mutex<Reconciliation>,
}

struct Reconciliation {
    /// The image that was last applied.
    image: Option<Arc<Image>>,
    /// Recovered logs that no image has named yet.
    found: RecoveredLogs,
    /// Replicas that could not be created, for example because the disk is full.
    missing: MissingReplicas,
}

#[derive(Default)]
struct MissingReplicas {
    count: usize,
    retry_at: Monotonic,
}

impl MissingReplicas {
    fn is_retry_due(&self, now: Monotonic) -> bool {
        self.count > 0 && self.retry_at <= now
    }

    /// Notes the replicas that could not be created now, and logs if their number has changed.
    fn update(&mut self, failed: &[(ReplicaKey, NodeError)], now: Monotonic) {
        self.retry_at = now.after_ms(REPLICA_RETRY_MS);
        if std::mem::replace(&mut self.count, failed.len()) == failed.len() {
            return;
        }
        match failed.first() {
            Some((first, error)) => tracing::error!(
                count = failed.len(), %first, %error,
                "failed to create replicas; their partitions are offline on this node. Retrying"
            ),
            None => tracing::info!("created the replicas that were missing"),
        }
    }
}

impl Reconciler {
    /// Creates a reconciler that gives the recovered logs to the replicas of the first image.
    pub(crate) fn new(found: RecoveredLogs) -> Self {
        Self { state: Mutex::new(Reconciliation { image: None, found, missing: MissingReplicas::default() }) }
    }

    /// Creates and removes replicas as the newest image says. An image from before this start is not applied. It may
    /// lack new partitions, or name a replica that was replaced since: the log would be used for the old replica, and
    /// the new one would start empty, under a Raft id that has already voted.
    ///
    /// `prepare` is called with an image that will be applied, before any replica changes.
    pub(crate) fn reconcile(
        &self,
        local: &LocalNode,
        prepare: impl FnOnce(&Arc<Image>, &mut dyn Outbox),
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), NodeError> {
        let mut reconciled = self.state.lock();
        let Some(image) = local.controller().committed() else { return Ok(()) };
        let mut is_of_this_start = local.is_registered_in(&image);
        if planted!(GoneMadeAnew) {
            is_of_this_start = true;
        }
        let is_applied = reconciled.image.as_ref().is_some_and(|done| Arc::ptr_eq(done, &image));
        if !is_of_this_start || (is_applied && !reconciled.missing.is_retry_due(clock.now)) {
            return Ok(());
        }

        // A replica would write formats that the releases of the other nodes may not know.
        if !image.has_base_level() {
            return Ok(());
        }

        let mut may_serve = local.context.progress.begin_serving();
        if planted!(GoneMadeAnew) {
            may_serve = true;
        }
        if !may_serve {
            return Ok(());
        }

        prepare(&image, outbox);
        let Reconciliation { image: before, found, missing } = &mut *reconciled;
        // Missing replicas belong to topics that may not have changed.
        let known = if missing.count == 0 { before.as_deref() } else { None };
        let changed = ChangedTopics::since(known, &image, local.node_id());

        // Removal comes first, because a new replica may take over the log of one that has withdrawn.
        let mut removed = Ok(());
        if changed.removes {
            removed = remove_absent::<DataMachine>(local, &image, &changed, found, outbox);
            removed = removed.and(remove_absent::<GroupMachine>(local, &image, &changed, found, outbox));
            removed = removed.and(remove_absent::<TxnMachine>(local, &image, &changed, found, outbox));
        }
        let new = update_replicas(local, &image, &changed.topics, clock, outbox);
        let failed = create_replicas(local, new, before.is_none(), found, clock, outbox);
        missing.update(&failed, clock.now);

        if changed.removes {
            forget_leaders_of_deleted(local, &changed, before.as_deref(), &image);
        }
        if planted!(LeaderForgotten) {
            local
                .context
                .leaders
                .retain(|topic, partition| topic.is_nil() || image.partition(topic, partition).is_some());
        }
        if let Some(before) = &before {
            log_topic_changes(before, &image);
            log_node_changes(before, &image);
        }

        // By now, the replicas of this image have taken their logs.
        let orphaned = remove_orphans(local, found);
        *before = Some(Arc::clone(&image));
        removed.and(orphaned)
    }

    /// Whether an image of this start has been applied.
    pub(crate) fn has_reconciled(&self) -> bool {
        self.state.lock().image.is_some()
    }

    /// Calls `act` with the image that was applied last. No other image is applied until it returns.
    pub(super) fn with_applied_image<T>(&self, act: impl FnOnce(Option<&Image>) -> T) -> T {
        act(self.state.lock().image.as_deref())
    }

    /// Panics if the applied image and the recovered logs contradict each other.
    pub(crate) fn check_invariants(&self) {
        let Reconciliation { image, found, missing } = &*self.state.lock();
        match image {
            Some(image) => {
                assert!(image.has_base_level(), "replicas run below the base level");
                assert!(found.logs.is_empty(), "a recovered log has neither a replica nor was it removed");
            }
            None => assert_eq!(missing.count, 0, "replicas are missing before the first image"),
        }
    }
}

/// Opens the controller's replica, or creates its log in an empty directory.
pub(crate) fn open_controller(
    store: &Store,
    context: &Arc<NodeContext>,
    identity: &Identity,
    found: &mut RecoveredLogs,
) -> Result<Arc<Replica<ControllerMachine>>, NodeError> {
    let name = controller_log_name();
    let others = found.logs.len() + found.lost.len();
    let log = match found.logs.remove(&name) {
        Some(log) => log,
        None if others == 0 => new_log(store.create_log(&name, &first_snapshot(&identity.first_voters()))?),
        None => {
            return Err(NodeError::Controller {
                reason: format!(
                    "the directory has {others} logs, but {name} is missing: put its folder back. {COPY_CONTROLLER_LOG}"
                ),
            });
        }
    };
    if let Some(damage) = &log.damage {
        return Err(NodeError::Controller { reason: format!("{damage}. {COPY_CONTROLLER_LOG}") });
    }
    found.has_rejoined = log.log.last().index == Index(0);

    let key = ReplicaKey { topic: CONTROLLER.to_owned(), topic_id: Uuid::nil(), partition: 0 };
    let start = StartState::read(&log, context)?;
    let environment = Environment { config: Arc::default(), cluster: Arc::default() };
    build_replica(key, identity.raft_id, log.log, start, environment, context)
}

/// Deletes logs that belong to no topic.
fn remove_orphans(local: &LocalNode, found: &mut RecoveredLogs) -> Result<(), NodeError> {
    let mut orphaned = Ok(());
    let orphans = std::mem::take(&mut found.logs);
    if let Some((first, _)) = orphans.first_key_value() {
        tracing::info!(count = orphans.len(), first, "deleting the logs of deleted topics");
    }
    for (name, orphan) in orphans {
        let id = orphan.log.id();
        let is_kept = found.has_rejoined && has_records(&orphan);
        let removed = if is_kept { kept_logs::archive_log(local, id, &name) } else { local.store.delete_log(id) };
        orphaned = orphaned.and(removed);
    }

    if !found.lost.is_empty()
        && local.replicas.partitions().into_iter().all(|partition| partition.state().offline.is_none())
    {
        // Every partition here has its log, so the missing logs belong to deleted topics.
        local.store.forget(&std::mem::take(&mut found.lost))?;
    }
    Ok(orphaned?)
}

/// Updates the replicas of these topics. Returns the assignments that have no replica yet.
fn update_replicas<'a>(
    local: &'a LocalNode,
    image: &Arc<Image>,
    topics: &[&'a Arc<Topic>],
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Vec<Assignment<'a>> {
    let node_id = local.node_id();
    let cluster = Arc::new(Cluster::new(Arc::clone(image), node_id, &local.options.static_config));
    // Only coordinators use the cluster's state. Other replicas would keep an old image in memory.
    let none: Arc<Cluster> = Arc::default();
    let mut new = Vec::new();
    for topic in topics {
        let config = Arc::new(image.topic_config(&topic.name, node_id, &local.options.static_config));
        let coordinates = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].contains(&&*topic.name);
        let cluster = Arc::clone(if coordinates { &cluster } else { &none });
        let environment = Environment { config, cluster };
        for partition in &topic.partitions {
            let Some(raft_id) = partition.raft_id_on(node_id) else { continue };
            let key = ReplicaKey { topic: topic.name.clone(), topic_id: topic.id, partition: partition.index };
            let beginning = image.bucket.beginning(topic.id, partition.index);
            let environment = environment.clone();
            let assignment = Assignment { local, key, raft_id, partition, beginning, environment };
            let left = match &*topic.name {
                OFFSETS_TOPIC => update_replica::<GroupMachine>(assignment, clock, outbox),
                TRANSACTIONS_TOPIC => update_replica::<TxnMachine>(assignment, clock, outbox),
                _ => update_replica::<DataMachine>(assignment, clock, outbox),
            };
            new.extend(left);
        }
    }
    new
}

/// Creates replicas. Returns those that could not be created.
fn create_replicas(
    local: &LocalNode,
    new: Vec<Assignment<'_>>,
    is_first: bool,
    found: &mut RecoveredLogs,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Vec<(ReplicaKey, NodeError)> {
    for assignment in &new {
        if let Err(error) = remove_superseded_log(assignment, found) {
            tracing::error!(replica = %assignment.key, %error, "failed to delete a log that was replaced when its partition was recovered");
        }
    }
    let mut created = create_missing_logs(local, &new, found, is_first);
    let mut failed = Vec::new();
    for assignment in new {
        let key = assignment.key.clone();
        let hosted = take_log(&assignment, found, &mut created).and_then(|log| match &*key.topic {
            OFFSETS_TOPIC => create_replica::<GroupMachine>(assignment, log, clock, outbox),
            TRANSACTIONS_TOPIC => create_replica::<TxnMachine>(assignment, log, clock, outbox),
            _ => create_replica::<DataMachine>(assignment, log, clock, outbox),
        });
        // If one replica cannot be created, the others and the node still start.
        if let Err(error) = hosted {
            failed.push((key, error));
        }
    }
    failed
}

/// Updates a replica with the new image. Returns the assignment if there is no replica yet.
fn update_replica<'a, M: HostedMachine>(
    assignment: Assignment<'a>,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Option<Assignment<'a>> {
    let replica = assignment.local.replicas.get::<M>(assignment.key.partition_id());
    let Some(replica) = replica else { return Some(assignment) };
    if let Some(reason) = page_cache_loss::withdrawal_reason(assignment.partition, assignment.raft_id, PageCache::Open)
    {
        replica.withdraw(reason, outbox);
    }
    let Environment { config, cluster } = assignment.environment;
    let needs_update = replica.configure(config, cluster);
    if let Some(request) = M::update_request(needs_update) {
        // Rejected if this replica does not lead. The next leader sends the same request to its own machine.
        drop(replica.submit(request, clock, outbox));
    }
    None
}

fn create_replica<M: HostedMachine>(
    assignment: Assignment<'_>,
    mut opened: OpenedLog,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    let Assignment { local, key, raft_id, partition, beginning, environment } = assignment;
    if opened.hard_state.term < beginning.term {
        opened.hard_state = HardState { term: beginning.term, vote: 0, ..opened.hard_state };
    }
    let alone = partition.sole_voter.filter(|alone| alone.raft_id == raft_id);
    let lacks_entries = match alone {
        Some(alone) => !continue_if_complete(local, &key, partition, alone, &mut opened)?,
        None => false,
    };

    let start = match &opened.damage {
        None => catch_panic(|| StartState::<M>::read(&opened, &local.context)),
        Some(damage) => Err(damage.to_string()),
    };
    let (start, damage) = match start {
        Ok(start) => (start, None),
        Err(reason) => (StartState::of_unusable_log(&opened.log, raft_id), Some(reason)),
    };

    let mut withdrawal = page_cache_loss::withdrawal_reason(partition, raft_id, start.page_cache);
    if withdrawal.is_none() && lacks_entries {
        withdrawal = Some(WithdrawalReason::LacksEntries);
    }
    if start.page_cache == PageCache::Lost && withdrawal.is_none() {
        let message = "the host has restarted or the disk was moved: acknowledged records after this offset that were only in the page cache (flush.mode=os) are lost";
        local.context.problems.error(at_offset(&key, opened.log.next_offset()), message, None);
    }

    let replica = build_replica(key, raft_id, opened.log, start, environment, &local.context)?;
    let is_preferred = partition.replicas.first().is_some_and(|first| first.raft_id == raft_id);
    let should_not_lead = partition.replicas.len() > 1 && local.is_demoted(local.node_id());

    let mut is_offline = true;
    if let Some(reason) = damage {
        Replica::close(&replica, ReplicaError::Offline { reason }, outbox);
    } else if local.context.progress.has_conflict(raft_id) {
        replica.locked_step(outbox, |replica, inner, outbox| replica.stop_for_conflict(inner, outbox));
    } else {
        is_offline = false;
    }

    // A withdrawal comes second, because what it reports of the log depends on whether the replica is offline.
    match withdrawal {
        Some(reason) => replica.withdraw(reason, outbox),
        None if is_offline => {}
        None if (is_preferred && !should_not_lead) || alone.is_some() => Replica::campaign(&replica, clock, outbox),
        None => Replica::tick(&replica, clock, outbox),
    }

    debug_assert!(
        (!is_offline && withdrawal.is_none()) || replica.state().offline.is_some(),
        "a replica that must not vote is about to get Raft messages (safety rules 12, 13 and 22)"
    );
    local.replicas.insert(Arc::clone(&replica));
    local.replicas.deliver_early_messages(&replica, outbox);
    Ok(())
}

fn remove_absent<M: HostedMachine>(
    local: &LocalNode,
    image: &Image,
    changed: &ChangedTopics<'_>,
    found: &mut RecoveredLogs,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    // An error does not keep the other replicas from being removed. The first one is returned.
    let mut first_error = Ok(());
    let is_unassigned = |replica: &Replica<M>| {
        let (topic, partition) = replica.key().partition_id();
        let raft_id = image.partition(topic, partition).and_then(|assigned| assigned.raft_id_on(local.node_id()));
        raft_id != Some(replica.raft_id())
    };
    for replica in local.replicas.take_unassigned::<M>(changed.removable(), is_unassigned) {
        let removed = close_and_remove(local, &replica, image, found, outbox);
        first_error = first_error.and(removed);
    }
    Ok(first_error?)
}

/// Closes a replica that is no longer assigned. Its log goes to the replica that takes over, to the folder `kept`, or
/// is deleted.
fn close_and_remove<M: HostedMachine>(
    local: &LocalNode,
    replica: &Arc<Replica<M>>,
    image: &Image,
    found: &mut RecoveredLogs,
    outbox: &mut dyn Outbox,
) -> Result<(), StorageError> {
    let key = replica.key();
    let log_id = replica.log_id();
    let assigned = image.partition(key.topic_id, key.partition);
    let has_successor = assigned.is_some_and(|assigned| assigned.raft_id_on(local.node_id()).is_some());
    let is_taken_over = has_successor && replica.has_withdrawn(&local.context);

    // This asks whether the replica is offline, which every closed one is.
    let was_left_out = assigned.is_some_and(|assigned| was_left_out_with_records(replica, assigned));
    Replica::close(replica, ReplicaError::Closing, outbox);

    // Look at the rest only now. Until the replica is closed, a produce that found it before its removal may append,
    // and a message of its leader may show a conflict.
    let has_conflict = assigned.is_some() && local.context.progress.has_conflict(replica.raft_id());
    let is_kept = was_left_out || has_conflict || was_replaced_with_records(replica, image);

    local.context.progress.set_conflict(replica.raft_id(), false);
    local.context.forget(log_id);
    local.context.flush.purge(log_id);

    if is_taken_over && let Some(log) = local.store.handle(log_id) {
        let reused = local.store.reuse_log(&log)?;
        found.logs.insert(log_name(key.partition_id()), reused);
        Ok(())
    } else if is_kept {
        kept_logs::archive_log(local, log_id, &key.to_string())
    } else {
        local.store.delete_log(log_id)
    }
}

/// Forgets the leaders of partitions that the previous image had, and the new one lacks. Others stay, because a leader
/// announces itself once, possibly before the image with its partition arrives here.
fn forget_leaders_of_deleted(local: &LocalNode, changed: &ChangedTopics<'_>, before: Option<&Image>, image: &Image) {
    let Some(before) = before else { return };
    local.context.leaders.retain(|topic, partition| {
        let was_there = !topic.is_nil() && changed.may_remove(topic) && before.partition(topic, partition).is_some();
        !was_there || image.partition(topic, partition).is_some()
    });
}

/// Makes a replica the only voter of its Raft group, if the controller has chosen its log for that and it has not
/// happened yet. Returns `false` if the log lacks entries for which it was chosen.
fn continue_if_complete(
    local: &LocalNode,
    key: &ReplicaKey,
    partition: &Assigned,
    alone: SoleVoter,
    opened: &mut OpenedLog,
) -> Result<bool, NodeError> {
    if opened.hard_state.term >= alone.term {
        return Ok(opened.damage.is_none());
    }
    if !page_cache_loss::has_reported_log(opened, &alone) {
        return Ok(false);
    }

    page_cache_loss::continue_alone(&local.store, key, opened, alone)?;
    let was_chosen = alone.term == partition.recovered_in_term;
    report_continuation(local, key, opened.log.next_offset(), was_chosen);
    Ok(true)
}

/// Reports that a replica continues without most of the others, and what is lost with them.
fn report_continuation(local: &LocalNode, key: &ReplicaKey, next_offset: Offset, was_chosen: bool) {
    let problems = &local.context.problems;
    let replica = at_offset(key, next_offset);
    if was_chosen {
        let message =
            "replica continues alone, as an operator chose; records that only the other replicas had are lost";
        problems.warn(replica, message);
    } else {
        let message = "replica continues alone with the longest log, because most replicas have lost their page cache (flush.mode=os); acknowledged records after this offset are lost";
        problems.error(replica, message, None);
    }
}

/// Formats a replica and its next offset for a log message about possible data loss. It also logs both at DEBUG level.
fn at_offset(key: &ReplicaKey, next_offset: Offset) -> String {
    tracing::debug!(replica = %key, next_offset = next_offset.0, "records after this offset may be lost");
    format!("{key} at offset {}", next_offset.0)
}

/// A replica that the image assigns to this node.
struct Assignment<'a> {
    local: &'a LocalNode,
    key: ReplicaKey,
    raft_id: u64,
    partition: &'a Assigned,
    beginning: Beginning,
    environment: Environment,
}

/// Removes a recovered log that must no longer be used, because its partition was recovered without it. The replica
/// starts empty.
fn remove_superseded_log(assignment: &Assignment<'_>, found: &mut RecoveredLogs) -> Result<(), StorageError> {
    let name = log_name(assignment.key.partition_id());
    let Some(log) = found.logs.get(&name) else { return Ok(()) };
    if !page_cache_loss::is_superseded(log, assignment.partition, assignment.raft_id) {
        return Ok(());
    }

    let local = assignment.local;
    let id = log.log.id();
    let is_kept = has_records(log);
    found.logs.remove(&name);
    if is_kept { kept_logs::archive_log(local, id, &assignment.key.to_string()) } else { local.store.delete_log(id) }
}

/// The results of creating logs, by name.
type CreatedLogs = BTreeMap<String, Result<Log, StorageError>>;

/// Creates the missing logs of new replicas. If some logs have lost their folders, it is unknown which partitions they
/// belonged to. Then a log that is missing for the first image may be one of them, and is not created.
fn create_missing_logs(
    local: &LocalNode,
    new: &[Assignment<'_>],
    found: &RecoveredLogs,
    is_first: bool,
) -> CreatedLogs {
    if is_first && !found.lost.is_empty() {
        return CreatedLogs::new();
    }

    let mut missing = BTreeMap::new();
    for assignment in new {
        let name = log_name(assignment.key.partition_id());
        if !found.logs.contains_key(&name) {
            let first = first_snapshot_at(&assignment.partition.founders, &assignment.beginning);
            missing.insert(name, first);
        }
    }
    local.store.create_logs(&missing)
}

/// Returns the recovered or created log of a replica.
fn take_log(
    assignment: &Assignment<'_>,
    found: &mut RecoveredLogs,
    created: &mut CreatedLogs,
) -> Result<OpenedLog, NodeError> {
    let name = log_name(assignment.key.partition_id());
    if let Some(log) = found.logs.remove(&name) {
        return Ok(log);
    }
    match created.remove(&name) {
        Some(log) => Ok(new_log(log?)),
        None => Ok(assignment.local.store.add_missing_log(
            &name,
            "the folder of the log is gone: put it back, or see `highwater partition recover --dry-run`",
        )),
    }
}
