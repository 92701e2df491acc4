//! The worker of a consumer group. It handles different keys at the same time, and the records of one key in their order.
//!
//! Invariant: an offset is committed only if all records before it are done or rejected.

mod backlog;
mod handover;

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

use self::backlog::{Backlog, Job};
use self::handover::{Direction, Handover, HandoverListener};
use super::{Consumer, ConsumerBuilder};
use crate::error::{Error, Kind, Result};
use crate::group::offsets::Offsets;
use crate::group::{Commit, Group, PartitionSet};
use crate::handler::{Attempt, Handler, WorkError, ends_worker, lost_task, pause_after};
use crate::record::ConsumerRecord;

/// With their pauses, these take about eight seconds.
const ATTEMPTS: u32 = 6;
const POLL_RECORDS: usize = 100;
/// How often the worker tells the group that it is alive, and looks whether a commit is due.
const TICK: Duration = Duration::from_millis(100);

impl ConsumerBuilder {
    /// Joins the group, and calls `function` for up to `concurrency` records at once, until `stop` is ready. Records with the
    /// same key in a partition are handled one after the other, in their order. Those without a key have no order.
    ///
    /// A record is finished by `Ok`, or skipped by [`WorkError::reject`]. After any other error or a panic, it is tried again,
    /// six times in eight seconds; then the worker stops with [`Kind::Handler`]. Commits never pass an unfinished record.
    /// Each call gets a clone of the function and a task.
    ///
    /// On `stop`, the worker lets the running calls finish, commits, and leaves the group. A rebalance waits for them, too.
    ///
    /// ```no_run
    /// # async fn bill(order: &highwater_client::ConsumerRecord) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: highwater_client::Client) -> highwater_client::Result<()> {
    /// let orders = client.consumer().group("billing").topic("orders");
    /// orders.work(100, tokio::signal::ctrl_c(), |order| async move { Ok(bill(&order).await?) }).await
    /// # }
    /// ```
    pub async fn work<F, Work>(mut self, concurrency: usize, stop: impl Future, function: F) -> Result<()>
    where
        F: FnOnce(ConsumerRecord) -> Work + Clone + Send + Sync + 'static,
        Work: Future<Output = std::result::Result<(), WorkError>> + Send + 'static,
    {
        let Some(group) = &self.group else {
            return Err(Error::new(Kind::Config, "a worker needs a group: set one with group()"));
        };
        let handler = Handler::new(group, concurrency, function)?;
        let commit_interval = match self.settings.commit {
            Commit::Auto(interval) => interval,
            Commit::Manual => self.commit_interval,
        };

        let (worker, handovers) = mpsc::channel(1);
        let listener = HandoverListener {
            worker,
            time_limit: self.settings.max_poll_interval,
            of_application: self.settings.listener.0.take(),
        };
        let consumer = self.commit(Commit::Manual).listener(listener).build().await?;
        let worker = Worker {
            group: Arc::clone(consumer.group()?),
            consumer,
            handler,
            backlog: Backlog::default(),
            tasks: JoinSet::new(),
            handovers: VecDeque::new(),
            handed_over: PartitionSet::new(),
            commit_interval,
            committed_at: Instant::now(),
            has_new_partition: false,
            commit: JoinSet::new(),
            is_stopping: false,
            failure: None,
        };
        worker.run(handovers, pin!(stop)).await
    }
}

enum JobOutcome {
    Finished,
    /// Its partition was given up between two attempts.
    Interrupted,
    Failed(WorkError),
}

struct Worker {
    consumer: Consumer,
    group: Arc<Group>,
    handler: Arc<Handler>,
    backlog: Backlog,
    tasks: JoinSet<(Job, JobOutcome)>,
    /// These wait for running calls.
    handovers: VecDeque<Handover>,
    /// What the backlog says of these partitions is outdated, because others may have continued them.
    handed_over: PartitionSet,
    commit_interval: Duration,
    committed_at: Instant,
    /// Its start is committed at once. After a crash, a new group would otherwise begin at the end again.
    has_new_partition: bool,
    /// Has at most one task.
    commit: JoinSet<Result<()>>,
    is_stopping: bool,
    failure: Option<Error>,
}

impl Worker {
    async fn run(mut self, mut handovers: mpsc::Receiver<Handover>, mut stop: impl Future + Unpin) -> Result<()> {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        while !(self.is_stopping && self.tasks.is_empty()) {
            self.finish_handovers();
            self.commit_if_due()?;
            self.start_calls();
            let may_read = !self.is_stopping && !self.backlog.is_full();
            tokio::select! {
                biased;
                _ = &mut stop, if !self.is_stopping => self.stop(),
                Some(handover) = handovers.recv() => self.begin_handover(handover),
                // A worker that reads nothing because its calls are slow stays in the group.
                _ = ticks.tick() => self.consumer.shared.note_poll(Instant::now(), false),
                Some(committed) = self.commit.join_next() => self.note_commit(committed.map_err(lost_task)?),
                Some(joined) = self.tasks.join_next() => self.settle(joined.map_err(lost_task)?),
                polled = self.consumer.poll(POLL_RECORDS, Duration::MAX), if may_read => self.receive(polled),
            }
        }

        // The commit takes its place in line first. A rebalance may then go on, and waits behind it.
        let committed = self.consumer.commit_async(self.finished_offsets())?;
        drop(handovers);
        drop(self.handovers);
        let committed = committed.await;
        let left = self.consumer.leave().await;
        self.failure.map_or(committed.and(left), Err)
    }

    fn receive(&mut self, polled: Result<Vec<ConsumerRecord>>) {
        match polled {
            Ok(records) => {
                for record in records {
                    self.has_new_partition |= !self.backlog.has_partition_of(&record);
                    self.backlog.add(record);
                }
            }
            Err(error) if self.consumer.is_ended() || ends_worker(&error) => self.fail(error),
            Err(error) => tracing::warn!(%error, "a worker continues after an error"),
        }
    }

    fn start_calls(&mut self) {
        while !self.is_stopping
            && self.tasks.len() < self.handler.concurrency
            && let Some(mut job) = self.backlog.start_next()
        {
            let handler = Arc::clone(&self.handler);
            self.tasks.spawn(async move {
                let outcome = handle(&handler, &mut job).await;
                (job, outcome)
            });
        }
    }

    fn settle(&mut self, (job, outcome): (Job, JobOutcome)) {
        match outcome {
            JobOutcome::Finished => self.backlog.finish(&job),
            JobOutcome::Interrupted => self.backlog.abandon(&job),
            JobOutcome::Failed(error) => {
                self.backlog.abandon(&job);
                let ConsumerRecord { topic, partition, offset, .. } = &job.record;
                let message = format!(
                    "the worker has stopped, because offset {offset} of {topic}-{partition} has failed {ATTEMPTS} times: {error}. \
                     The next worker gets that record again; WorkError::reject would skip it"
                );
                self.fail(Error::new(Kind::Handler, message));
            }
        }
    }

    fn begin_handover(&mut self, handover: Handover) {
        self.backlog.stop(&handover.partitions);
        self.handovers.push_back(handover);
    }

    fn finish_handovers(&mut self) {
        while let Some(handover) = self.handovers.pop_front_if(|handover| !must_wait(&self.backlog, handover)) {
            let Handover { direction, partitions, done } = handover;
            match direction {
                Direction::Gained => {
                    self.backlog.restart(&partitions);
                    for partition in &partitions {
                        self.handed_over.remove(partition);
                    }
                }
                Direction::Revoked if !done.is_closed() => {
                    let mut all = self.finished_offsets();
                    let finished = partitions.iter().filter_map(|partition| all.remove_entry(partition)).collect();
                    // Started here, so that it comes before the last commit of a stop.
                    let _gone = done.send(self.group.start_commit(finished));
                    self.handed_over.extend(partitions);
                }
                Direction::Revoked | Direction::Lost => self.handed_over.extend(partitions),
            }
        }
    }

    fn commit_if_due(&mut self) -> Result<()> {
        let is_due = self.has_new_partition || self.committed_at.elapsed() >= self.commit_interval;
        if is_due && self.commit.is_empty() {
            self.commit.spawn(self.consumer.commit_async(self.finished_offsets())?);
            self.committed_at = Instant::now();
            self.has_new_partition = false;
        }
        Ok(())
    }

    fn note_commit(&mut self, committed: Result<()>) {
        match committed {
            Ok(()) => {}
            Err(error) if ends_worker(&error) => self.fail(error),
            Err(error) => tracing::warn!(%error, "failed to commit offsets"),
        }
    }

    fn finished_offsets(&self) -> Offsets {
        let mut positions = self.group.delivered();
        positions.retain(|partition, _| !self.handed_over.contains(partition));
        self.backlog.finished_offsets(positions)
    }

    fn fail(&mut self, error: Error) {
        self.failure.get_or_insert(error);
        self.stop();
    }

    fn stop(&mut self) {
        self.is_stopping = true;
        self.backlog.stop(&self.consumer.assignment());
    }
}

fn must_wait(backlog: &Backlog, handover: &Handover) -> bool {
    let needs_their_end = handover.direction == Direction::Gained || !handover.done.is_closed();
    needs_their_end && handover.partitions.iter().any(|partition| backlog.is_running(partition))
}

async fn handle(handler: &Handler, job: &mut Job) -> JobOutcome {
    let mut attempt = 1;
    while let Attempt::Failed(error) = handler.attempt(&job.record, attempt).await {
        if attempt == ATTEMPTS {
            return JobOutcome::Failed(error);
        }
        pause_after(attempt, &mut job.is_stopping).await;
        if *job.is_stopping.borrow() {
            return JobOutcome::Interrupted;
        }
        attempt += 1;
    }
    JobOutcome::Finished
}
