//! The tasks that this node was asked to do for backups. The jobs of the bucket carry them out.
//!
//! They are soft state: the node that asks repeats its request, at whichever node leads by then.

use std::collections::BTreeMap;

use highwater_protocol::ids::{LeaderEpoch, Monotonic, Offset, PartitionId};
use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::cluster::leaders::Leader;
use crate::limits::{RESTORE_MARGIN_BYTES, TASK_MS};
use crate::node::bucket::local_copies::{LocalCopies, Presence};
use crate::node::bucket::tiering_status::{Ownership, TieringStatus};
use crate::node::local::LocalNode;
use crate::peer::backups::{CLUSTER_STATE, TaskKind, TaskReport, TaskRequest, TaskResponse};
use crate::peer::messages::{PeerRequest, PeerResponse};
use crate::replica::replies::Reply;

/// The backup tasks that this node is working on.
#[derive(Default)]
pub(crate) struct BackupTasks {
    /// The tasks, by partition and request id.
    tasks: Mutex<BTreeMap<(PartitionId, u64), Task>>,
}

struct Task {
    kind: TaskKind,
    /// The term in which the task began. A later term restarts the task.
    term: LeaderEpoch,
    asked_at: Monotonic,
    /// Until when the task keeps its partition closed to producers.
    closed_until: Monotonic,
    report: TaskReport,
}

impl BackupTasks {
    /// Returns the ids and kinds of the tasks that a partition's leader has yet to finish.
    pub(crate) fn open_tasks(&self, id: PartitionId, term: LeaderEpoch) -> BTreeMap<u64, TaskKind> {
        let mut open = BTreeMap::new();
        for ((_, task_id), task) in self.tasks.lock().range((id, 0)..=(id, u64::MAX)) {
            if task.term == term && !task.report.is_done {
                open.insert(*task_id, task.kind);
            }
        }
        open
    }

    /// Changes the progress report of a backup task. Does nothing if the task has expired.
    pub(crate) fn report(&self, id: PartitionId, task_id: u64, change: impl FnOnce(&mut TaskReport)) {
        if let Some(task) = self.tasks.lock().get_mut(&(id, task_id)) {
            change(&mut task.report);
        }
    }

    /// Closes a partition to producers until `until`, on behalf of a backup task. Does nothing if that task has ended.
    pub(crate) fn close_partition(&self, local: &LocalNode, id: PartitionId, task_id: u64, until: Monotonic) {
        if let Some(task) = self.tasks.lock().get_mut(&(id, task_id)) {
            task.closed_until = until;
        }
        self.update_closing(local, id);
    }

    /// Returns until when any task keeps a partition closed. Two clients may be deleting its topic at once.
    pub(crate) fn closed_until(&self, id: PartitionId) -> Monotonic {
        let tasks = self.tasks.lock();
        let ends = tasks.range((id, 0)..=(id, u64::MAX)).map(|(_, task)| task.closed_until);
        ends.max().unwrap_or_default()
    }

    /// Forgets the tasks that are no longer asked for.
    pub(crate) fn expire(&self, now: Monotonic) {
        self.tasks.lock().retain(|_, task| now < task.asked_at.after_ms(TASK_MS).max(task.closed_until));
    }

    pub(crate) fn answer(
        &self,
        local: &LocalNode,
        tiering_status: &TieringStatus,
        local_copies: &LocalCopies,
        request: &TaskRequest,
        now: Monotonic,
    ) -> TaskResponse {
        let mut partitions = Vec::new();
        for asked in &request.partitions {
            partitions.push(self.progress_of(local, tiering_status, local_copies, request, asked, now).unwrap_or_else(
                |why| {
                    let mut report = TaskReport::new(asked.id());
                    report.obstacle = Some(format!("node {} {why}", local.node_id()));
                    report
                },
            ));
        }
        TaskResponse { partitions, free_bytes: free_bytes_for_restores(&local.store) }
    }

    /// Panics if a task reports on another partition, or is of a kind that is answered at once.
    pub(crate) fn check_invariants(&self) {
        for ((id, _), task) in self.tasks.lock().iter() {
            assert_eq!(task.report.id(), *id, "a task reports on another partition");
            assert!(!matches!(task.kind, TaskKind::Report | TaskKind::Reopen), "a task that needs no job is stored");
        }
    }

    fn update_closing(&self, local: &LocalNode, id: PartitionId) {
        let Some(replica) = local.replicas.data(id.0, id.1) else { return };
        // The tasks are read under the replica's lock, so that the later of two updates has seen both changes.
        replica.with_lock(|inner| inner.machine.close_until(self.closed_until(id)));
    }

    /// Returns the progress of a backup task in one partition, and begins the task if it is new. The error says why
    /// this node cannot work on it.
    fn progress_of(
        &self,
        local: &LocalNode,
        tiering_status: &TieringStatus,
        local_copies: &LocalCopies,
        request: &TaskRequest,
        asked: &TaskReport,
        now: Monotonic,
    ) -> Result<TaskReport, String> {
        let id = asked.id();
        let kind = TaskKind::try_from(request.kind).map_err(|_| "has an older release")?;
        let mut report = TaskReport::new(id);
        if kind == TaskKind::Reopen {
            self.tasks.lock().remove(&(id, request.id));
            self.update_closing(local, id);
            report.is_done = true;
            return Ok(report);
        }
        // A partition that is being restored has no records of its own yet, and its backup is the one that it reads.
        if kind == TaskKind::BackUpLast && is_restoring(local, id) {
            report.is_done = true;
            return Ok(report);
        }

        let status = tiering_status.bucket_status();
        if let Some(failure) = status.failure {
            return Err(format!("cannot use the bucket: {failure:.500}"));
        }
        if status.ownership != Ownership::Ours {
            return Err("does not see this cluster as the owner of its folder in the bucket".to_owned());
        }

        let needs_backups = id == CLUSTER_STATE || matches!(kind, TaskKind::BackUp | TaskKind::BackUpLast);
        if needs_backups && local.remote_config().backup_ms.is_none() {
            return Err("has no remote.backup.ms".to_owned());
        }

        let term = if kind == TaskKind::UploadAgain { LeaderEpoch(-1) } else { led_term(local, id)? };
        if kind == TaskKind::Report {
            report.is_done = true;
            report.reach = tiering_status.backup_reach(id);
            return Ok(report);
        }

        let mut tasks = self.tasks.lock();
        let known = tasks.remove(&(id, request.id)).filter(|task| task.term == term);
        let is_new = known.is_none();
        let closed_until = known.as_ref().map_or(Monotonic(0), |task| task.closed_until);
        report = known.map_or(report, |task| task.report);
        tasks.insert((id, request.id), Task { kind, term, asked_at: now, closed_until, report: report.clone() });
        drop(tasks);

        if kind == TaskKind::UploadAgain {
            report.is_done = upload_lost_objects(local, local_copies, asked, is_new, now)?;
        }
        if is_new {
            tiering_status.wake_jobs();
        }
        Ok(report)
    }
}

/// Asks a node, which may be this one, to begin a backup task or to report its progress.
pub(crate) fn ask_for_task(
    local: &LocalNode,
    node_id: i32,
    request: TaskRequest,
    outbox: &mut dyn Outbox,
) -> Reply<TaskResponse> {
    let read = |response| match response {
        PeerResponse::BackupTask(response) => Some(response),
        _ => None,
    };
    local.ask_leader(Leader { node_id, epoch: LeaderEpoch::default() }, PeerRequest::BackupTask(request), read, outbox)
}

/// Returns the free bytes that a restore may use. It leaves a margin above the floor, so that it stops before producers
/// are rejected.
fn free_bytes_for_restores(store: &Store) -> u64 {
    let space = store.check_space();
    let (least, most) = RESTORE_MARGIN_BYTES;
    let margin = (space.total / 20).clamp(least, most);
    space.usable().saturating_sub(space.floor).saturating_sub(margin)
}

fn is_restoring(local: &LocalNode, id: PartitionId) -> bool {
    let serving = local.replicas.data(id.0, id.1).and_then(|replica| replica.serving());
    serving.is_some_and(|serving| serving.view.is_restoring)
}

fn led_term(local: &LocalNode, id: PartitionId) -> Result<LeaderEpoch, &'static str> {
    if id == CLUSTER_STATE {
        return local.controller().serving().map(|serving| serving.epoch).ok_or("is not the controller");
    }
    match local.replicas.data(id.0, id.1).and_then(|replica| replica.serving()) {
        Some(serving) if serving.view.is_restoring => Err("is still restoring it"),
        Some(serving) => Ok(serving.epoch),
        None => Err("does not lead it"),
    }
}

/// Schedules a new upload of the lost objects whose segment files this node has, if the task is new. Returns whether
/// all have been uploaded.
fn upload_lost_objects(
    local: &LocalNode,
    local_copies: &LocalCopies,
    asked: &TaskReport,
    is_new: bool,
    now: Monotonic,
) -> Result<bool, &'static str> {
    let id = asked.id();
    let Some(replica) = local.replicas.data(id.0, id.1) else { return Ok(true) };
    let manifest = replica.manifest().unwrap_or_default();
    let local_start = replica.reader().first_offset();

    local_copies.with_presences(local, id, |presences| {
        if is_new {
            for lost in &asked.lost {
                for row in manifest
                    .rows_from(local_start.max(Offset(lost.first)))
                    .take_while(|row| row.base_offset < lost.next)
                {
                    presences.insert(row.name, Presence::Missing { failed_uploads: 0, upload_at: now });
                }
            }
        }

        let failures = presences.values().filter_map(|presence| match presence {
            Presence::Missing { failed_uploads, .. } => Some(*failed_uploads),
            Presence::Seen { .. } => None,
        });
        match failures.min() {
            None => Ok(true),
            Some(0) => Ok(false),
            Some(_) => Err("keeps files that it cannot upload: see `highwater cluster events --level warn`"),
        }
    })
}
