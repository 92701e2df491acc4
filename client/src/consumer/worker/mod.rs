//! The worker of a consumer group. It handles different keys at the same time, and the records of one key in their order.
//!
//! Invariant: an offset is committed only if all records before it are done or rejected.

mod backlog;
mod handover;
mod intake;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

use self::backlog::{Backlog, Job};
use self::handover::{Direction, Handover, HandoverListener};
use self::intake::Intake;
use super::{Consumer, ConsumerBuilder};
use crate::ErrorCode;
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::ConsumerEvent;
use crate::group::offsets::Offsets;
use crate::group::{Commit, DrainRequest, Group, OffsetAndMetadata, PartitionSet, TopicPartition};
use crate::handler::{Attempt, Handler, WorkError, ends_worker, lost_task, pause_after};
use crate::record::ConsumerRecord;
use crate::supervision::Supervisor;

/// How often a record is attempted. With their backoffs, the attempts take about eight seconds.
const ATTEMPTS: u32 = 6;
/// How often the worker signals to its group that it is still polling, and checks whether a commit is due.
const TICK: Duration = Duration::from_millis(100);

impl ConsumerBuilder {
    /// Joins the group, and calls `function` for up to `concurrency` records at once, until `stop` is ready. Records with the
    /// same key in a partition are handled one after the other, in their order. Those without a key have no order.
    ///
    /// A record is finished by `Ok`, or skipped by [`WorkError::reject`]. After any other error or a panic, it is tried again,
    /// six times in eight seconds; then the worker stops with [`Kind::Handler`]. Commits never pass an unfinished record.
    /// Each call gets a clone of the function and a task.
    ///
    /// On `stop`, the worker finishes the running calls and all records before those that it has started, commits, and
    /// leaves the group. A partition moves to another worker once its running calls have ended.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # async fn bill(order: &highwater_client::ConsumerRecord) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: highwater_client::Client) -> highwater_client::Result<()> {
    /// let orders = client.consumer().group("billing").topic("orders");
    /// let orders = orders.call_timeout(Duration::from_secs(30)).stop_timeout(Duration::from_secs(20));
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
        let handler = Handler::new(group, concurrency, self.worker.call_timeout, function)?;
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
        let (drain, drain_requests) = mpsc::channel(1);
        self.settings.worker = Some(drain);
        let settings = self.worker.clone();
        let buffer_bytes = self.fetch.max_buffered_bytes;
        let consumer = self.commit(Commit::Manual).listener(listener).build().await?;
        let group = Arc::clone(consumer.group()?);
        let worker = Worker {
            supervisor: Supervisor::new(&group.client, &group.settings.group, settings),
            group,
            intake: Intake::new(Arc::clone(&consumer.shared), buffer_bytes),
            consumer,
            handler,
            backlog: Backlog::default(),
            tasks: JoinSet::new(),
            revocation: None,
            drain_requests,
            draining: BTreeMap::new(),
            owned: BTreeMap::new(),
            blocked: BTreeSet::new(),
            without_records: BTreeSet::new(),
            commit_interval,
            committed_at: Instant::now(),
            has_new_partition: false,
            commit: JoinSet::new(),
            is_stopping: false,
            failure: None,
            gap: None,
        };
        worker.run(handovers, pin!(stop)).await
    }
}

enum JobOutcome {
    Finished,
    /// The record's partition was revoked or stopped between two attempts.
    Interrupted,
    Failed(WorkError),
}

struct Worker {
    consumer: Consumer,
    group: Arc<Group>,
    handler: Arc<Handler>,
    supervisor: Supervisor,
    intake: Intake,
    backlog: Backlog,
    tasks: JoinSet<(Job, JobOutcome)>,
    /// A pending revocation, with the slots whose running calls it waits for.
    revocation: Option<(Handover, Vec<usize>)>,
    drain_requests: mpsc::Receiver<DrainRequest>,
    /// Since when a revocation has waited for the running handler calls of each partition, by slot number.
    draining: BTreeMap<usize, Instant>,
    /// The partitions whose offsets the worker may commit, each with its slot number. Other members may already have
    /// advanced the offsets of all other partitions.
    owned: BTreeMap<TopicPartition, usize>,
    /// The slot numbers of partitions that were reassigned while a handler call of their earlier assignment runs. They
    /// wait for it, to keep the order of keys.
    blocked: BTreeSet<usize>,
    /// The slot numbers of the partitions that have had no record since they were assigned.
    without_records: BTreeSet<usize>,
    commit_interval: Duration,
    committed_at: Instant,
    /// Whether a new partition's start offset has to be committed at once. After a crash, a new group would otherwise
    /// begin at the end again.
    has_new_partition: bool,
    /// The commit in progress. The set has at most one task.
    commit: JoinSet<Result<()>>,
    is_stopping: bool,
    failure: Option<Error>,
    /// The first error that reported that the worker's position no longer exists in the log. The worker keeps running,
    /// and returns this error when it ends.
    gap: Option<Error>,
}

impl Worker {
    async fn run(mut self, mut handovers: mpsc::Receiver<Handover>, mut stop: impl Future + Unpin) -> Result<()> {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut lag_task = JoinSet::new();
        if self.supervisor.has_handle() {
            lag_task.spawn(status::watch_ends(Arc::clone(&self.group)));
        }

        loop {
            self.finish_revocation();
            self.commit_if_due()?;
            self.start_calls();
            if self.is_stopping && self.tasks.is_empty() {
                break;
            }
            if self.supervisor.is_stop_overdue() {
                let error = self.supervisor.overdue_stop_error(&self.status());
                self.failure.get_or_insert(error);
                self.tasks.abort_all();
                break;
            }
            tokio::select! {
                biased;
                _ = &mut stop, if !self.is_stopping => self.stop(),
                Some(handover) = handovers.recv() => self.begin_handover(handover),
                Some(request) = self.drain_requests.recv() => self.answer_drain(request),
                _ = ticks.tick() => self.tick(),
                Some(committed) = self.commit.join_next() => self.note_commit(committed.map_err(lost_task)?),
                event = self.consumer.events.recv(), if !self.is_stopping => self.receive(event),
                Some(joined) = self.tasks.join_next() => {
                    self.settle(joined.map_err(lost_task)?);
                    self.settle_ended_calls()?;
                }
            }
        }

        // The commit takes its place in line first. A rebalance may then go on, and waits behind it.
        let committed = self.consumer.commit_async(self.finished_offsets())?;
        drop(handovers);
        drop(self.drain_requests);
        drop(self.revocation);
        let closing = async {
            let committed = committed.await;
            let left = self.consumer.leave().await;
            committed.and(left)
        };
        let closed = self.supervisor.close(closing).await;
        self.failure.map_or(closed, Err)?;
        self.gap.map_or(Ok(()), Err)
    }

    fn tick(&mut self) {
        self.supervisor.report(self.status());
        // A worker that reads nothing because its calls are slow stays in the group.
        self.consumer.shared.note_poll(Instant::now(), false);
        if self.tasks.len() < self.handler.concurrency {
            self.intake.evict_if_full();
        }
    }

    fn receive(&mut self, event: Option<ConsumerEvent>) {
        match event.expect("the group keeps a sender") {
            ConsumerEvent::Records(fetched) => {
                let slot = fetched.slot;
                self.intake.add(fetched);
                self.fill_backlog(slot);
            }
            ConsumerEvent::Failed(error) if !ends_worker(&error) => {
                tracing::warn!(%error, "a worker continues after an error");
                if error.code() == Some(ErrorCode::OffsetOutOfRange) {
                    self.gap.get_or_insert(error);
                }
            }
            ConsumerEvent::Failed(error) | ConsumerEvent::Ended(error) => self.fail(error),
        }
    }

    fn fill_backlog(&mut self, slot: usize) {
        while !self.is_stopping
            && self.backlog.accepts_more(slot)
            && let Some(record) = self.intake.next_record(slot)
        {
            self.has_new_partition |= self.without_records.remove(&slot);
            self.backlog.add(slot, record);
        }
    }

    fn start_calls(&mut self) {
        let now = Instant::now();
        while self.tasks.len() < self.handler.concurrency
            && let Some(mut job) = self.backlog.start_next(now)
        {
            self.fill_backlog(job.slot);
            let handler = Arc::clone(&self.handler);
            self.tasks.spawn(async move {
                let outcome = handle(&handler, &mut job).await;
                (job, outcome)
            });
        }
    }

    fn settle_ended_calls(&mut self) -> Result<()> {
        while let Some(joined) = self.tasks.try_join_next() {
            self.settle(joined.map_err(lost_task)?);
        }
        Ok(())
    }

    fn settle(&mut self, (job, outcome): (Job, JobOutcome)) {
        match outcome {
            JobOutcome::Finished => self.backlog.finish(&job),
            JobOutcome::Interrupted => self.backlog.abandon(&job),
            JobOutcome::Failed(_) if self.is_stopping => self.backlog.abandon(&job),
            JobOutcome::Failed(error) => {
                self.backlog.abandon(&job);
                let ConsumerRecord { topic, partition, offset, .. } = &job.record;
                let message = format!(
                    "the worker has stopped, because offset {offset} of {topic}-{partition} has failed {ATTEMPTS} times: {error}. \
                     The next worker gets that record again; WorkError::reject would skip it"
                );
                self.fail(Error::new(Kind::Handler, message).with_source(error.into_reason()));
            }
        }
        if self.blocked.contains(&job.slot) && !self.backlog.is_busy(job.slot) {
            self.open(job.slot);
        }
    }

    fn begin_handover(&mut self, handover: Handover) {
        // The group hands over one thing at a time, so it has stopped waiting for an earlier revocation.
        self.finish_revocation();

        let mut slots = self.slots_of(&handover.partitions);
        match handover.direction {
            Direction::Gained => slots.into_iter().for_each(|slot| self.open(slot)),
            Direction::Revoked => {
                // One rebalance has waited for the call of a blocked partition already.
                slots.retain(|slot| !self.blocked.remove(slot));
                slots.iter().for_each(|slot| self.drain(*slot));
                self.revocation = Some((handover, slots));
            }
            Direction::Lost => self.release(&handover.partitions),
        }
    }

    fn answer_drain(&mut self, request: DrainRequest) {
        let mut busy = PartitionSet::new();
        for slot in self.slots_of(&request.partitions) {
            if self.blocked.contains(&slot) {
                continue;
            }
            self.drain(slot);
            if self.has_awaited_calls(slot) {
                busy.insert(self.consumer.shared.partitions.lock()[slot].name());
            }
        }
        let _gone = request.busy.send(busy);
    }

    /// Prepares a partition for its revocation.
    fn drain(&mut self, slot: usize) {
        self.draining.entry(slot).or_insert_with(Instant::now);
        self.intake.evict(slot);
        // Workers often stop together, and the first that leaves must not cut the stops of the others short.
        if !self.is_stopping {
            self.backlog.stop(slot);
        }
    }

    fn has_awaited_calls(&self, slot: usize) -> bool {
        let time_limit = self.group.settings.max_poll_interval;
        self.backlog.is_busy(slot) && self.draining.get(&slot).is_some_and(|since| since.elapsed() < time_limit)
    }

    /// Starts to work on an assigned partition, unless it has to wait for a running handler call.
    fn open(&mut self, slot: usize) {
        let partition = self.consumer.shared.partitions.lock()[slot].name();
        if self.backlog.is_busy(slot) {
            tracing::warn!(%partition, "an assigned partition waits for a call from before the rebalance");
            self.blocked.insert(slot);
            return;
        }
        self.blocked.remove(&slot);
        self.owned.insert(partition, slot);
        self.without_records.insert(slot);
        self.backlog.open(slot);
        self.fill_backlog(slot);
    }

    fn finish_revocation(&mut self) {
        if let Some((handover, slots)) = &self.revocation
            && !handover.done.is_closed()
            && slots.iter().any(|slot| self.has_awaited_calls(*slot))
        {
            return;
        }
        let Some((Handover { partitions, done, .. }, _)) = self.revocation.take() else { return };
        if !done.is_closed() {
            let mut all = self.finished_offsets();
            let finished = partitions.iter().filter_map(|partition| all.remove_entry(partition)).collect();
            // Started here, so that it comes before the last commit of a stop.
            let _gone = done.send(self.group.start_commit(finished));
        }
        self.release(&partitions);
    }

    fn release(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.owned.remove(partition);
        }
        for slot in self.slots_of(partitions) {
            self.blocked.remove(&slot);
            self.draining.remove(&slot);
            self.backlog.stop(slot);
            self.intake.evict(slot);
        }
    }

    fn slots_of(&self, partitions: &[TopicPartition]) -> Vec<usize> {
        let partitions = BTreeSet::from_iter(partitions);
        let states = self.consumer.shared.partitions.lock();
        (0..states.len()).filter(|slot| partitions.contains(&states[*slot].name())).collect()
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

    /// Returns the consumer's positions, moved back to the lowest unfinished offset of each partition.
    fn finished_offsets(&self) -> Offsets {
        let mut positions = self.group.delivered();
        positions.retain(|partition, _| self.owned.contains_key(partition));
        for (partition, position) in &mut positions {
            if let Some(offset) = self.backlog.first_unfinished(self.owned[partition])
                && offset < position.offset
            {
                *position = OffsetAndMetadata::new(offset);
            }
        }
        positions
    }

    fn fail(&mut self, error: Error) {
        self.failure.get_or_insert(error);
        self.stop();
        for slot in self.backlog.slots() {
            self.backlog.stop(slot);
        }
    }

    fn stop(&mut self) {
        self.is_stopping = true;
        self.supervisor.begin_stop();
        for slot in self.backlog.slots() {
            self.backlog.drain(slot);
        }
    }
}

async fn handle(handler: &Handler, job: &mut Job) -> JobOutcome {
    let mut attempt = 1;
    while let Attempt::Failed(error) = handler.attempt(&job.record, attempt).await {
        if attempt == ATTEMPTS {
            return JobOutcome::Failed(error);
        }
        pause_after(attempt, job.stopped()).await;
        if !job.may_start() {
            return JobOutcome::Interrupted;
        }
        attempt += 1;
    }
    JobOutcome::Finished
}
