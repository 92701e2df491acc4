//! Carries out the tasks of a partition on its leader: a verification, and then a backup that need not wait for its
//! interval.

use std::collections::BTreeMap;

use highwater_core::view::View;
use highwater_protocol::ids::Offset;

use super::backup::{Backups, interval_ms};
use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::verification::{Losses, Reading, Verification, known_objects};
use crate::limits::{CLOSED_MS, LOST_RANGES};
use crate::peer::backups::{LostRange, TaskKind, TaskReport};

/// The backup tasks that have begun in a partition, by id.
#[derive(Default)]
pub(super) struct RunningTasks(BTreeMap<u64, RunningTask>);

struct RunningTask {
    verification: Verification,
    /// The offset that the backup must reach.
    until: Offset,
    /// The request number of the renewal of backup pieces that this task waits for.
    renewal: Option<u64>,
}

/// What the backup tasks of a partition need next. A later variant is more urgent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Need {
    Nothing,
    /// The tasks wait for the backup, which schedules its own jobs.
    Backup,
    Job,
}

impl RunningTasks {
    /// Makes the next backup round due at once, if a task waits for records that the round would upload.
    pub(super) fn hurry(&self, backups: &mut Backups, view: &View) {
        if self.0.values().any(|task| backups.saved_to < task.until.min(view.last_stable_offset)) {
            backups.hurry();
        }
    }

    /// Updates the progress report of each backup task, and returns what the tasks need next. `failure` is the error of
    /// the partition's last job.
    pub(super) fn look(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        backups: &Backups,
        losses: &Losses,
        failure: Option<&String>,
    ) -> Need {
        let id = leader.replica.key().partition_id();
        let open = job.node.open_tasks(id, leader.term);
        self.0.retain(|task_id, _| open.contains_key(task_id));

        let mut need = Need::Nothing;
        for (task_id, kind) in open {
            let mut report = TaskReport::new(id);
            report.obstacle = failure.map(|why| format!("{why:.500}"));
            match self.0.get(&task_id).filter(|task| task.verification.is_finished()) {
                None => need = Need::Job,
                Some(task) if kind == TaskKind::Close || task.is_done(job, leader, backups) => {
                    report.reach = backups.reach();
                    for row in known_objects(job, leader, &leader.manifest(), backups) {
                        report.objects += 1;
                        report.bytes += row.bytes();
                    }
                    task.finish(losses, leader.manifest().log_start, &mut report);
                }
                Some(task) => {
                    need = need.max(Need::Backup);
                    if kind == TaskKind::Renew && interval_ms(job, leader).is_none() {
                        report.obstacle = Some("its backups were switched off".to_owned());
                    }
                    let is_held_back = leader.view().is_ok_and(|view| view.last_stable_offset < task.until);
                    if is_held_back && kind == TaskKind::BackUp {
                        report.obstacle = Some(
                            "an open transaction holds back its newest records: see `highwater txn list`".to_owned(),
                        );
                    }
                }
            }
            job.node.report_task(id, task_id, |stored| *stored = report);
        }
        need
    }

    /// Begins each new backup task of the partition, and lets each running one verify its next object.
    pub(super) async fn work(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        backups: &mut Backups,
        losses: &mut Losses,
    ) -> Result<(), JobError> {
        for (task_id, kind) in job.node.open_tasks(leader.replica.key().partition_id(), leader.term) {
            match self.0.get_mut(&task_id) {
                Some(task) => task.verification.read_next(job, leader, backups, losses).await?,
                None => {
                    let task = RunningTask::begin(job, leader, backups, losses, (task_id, kind)).await?;
                    self.0.insert(task_id, task);
                }
            }
        }
        Ok(())
    }
}

impl RunningTask {
    async fn begin(
        job: &Job,
        leader: &LeadingReplica,
        backups: &mut Backups,
        losses: &mut Losses,
        (task_id, kind): (u64, TaskKind),
    ) -> Result<Self, JobError> {
        let closed_until = job.clock().now.after_ms(CLOSED_MS);
        if matches!(kind, TaskKind::Close | TaskKind::BackUpLast) {
            job.node.close_for_task(leader.replica.key().partition_id(), task_id, closed_until);
        }

        let reading = match kind {
            TaskKind::VerifyBytes => Reading::All,
            TaskKind::Verify => Reading::Damaged,
            _ => Reading::None,
        };
        // This also confirms the leadership, and waits for the commit of all that is appended. Only then is the end the
        // true one.
        let verification = Verification::begin(job, leader, backups, losses, reading).await?;
        let end = leader.view()?.high_watermark;

        match kind {
            TaskKind::BackUp => backups.hurry(),
            TaskKind::BackUpLast => backups.hurry_to_end(end, closed_until),
            TaskKind::Renew => {
                return Ok(Self { verification, until: Offset(0), renewal: Some(backups.renewals.request()) });
            }
            _ => return Ok(Self { verification, until: Offset(0), renewal: None }),
        }
        Ok(Self { verification, until: end, renewal: None })
    }

    fn is_done(&self, job: &Job, leader: &LeadingReplica, backups: &Backups) -> bool {
        self.renewal.is_none_or(|request| backups.renewals.has_served(request))
            && backups.has_reached(job, leader, self.until)
    }

    fn finish(&self, losses: &Losses, log_start: Offset, report: &mut TaskReport) {
        report.is_done = true;
        report.obstacle = None;

        report.replaced = self.verification.replaced;

        for row in losses.rows() {
            report.lost_objects += 1;
            let is_full = report.lost.len() == LOST_RANGES;
            match report.lost.last_mut() {
                Some(last) if is_full || last.next == row.base_offset => last.next = row.next_offset,
                _ => report.lost.push(LostRange { first: row.base_offset.max(log_start.0), next: row.next_offset }),
            }
        }
    }
}
