//! The worker of a share group. One loop owns the consumer, and each record is handled in a task of its own.

use std::collections::{HashMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::queue::AcknowledgeType;
use tokio::sync::watch;
use tokio::task::{Id, JoinSet};
use tokio::time::{Instant, MissedTickBehavior};

use super::{ShareConsumer, ShareConsumerBuilder, ShareRecord};
use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::handler::{Attempt, Handler, WorkError, ends_worker, lost_task, pause_after};
use crate::record::ConsumerRecord;
use crate::supervision::{LAG_INTERVAL, RunningCall, Supervisor, WorkerSettings, WorkerStatus};
use crate::topic_partition::TopicPartition;

/// How often the worker looks for locks to renew.
const RENEWAL_CHECK: Duration = Duration::from_millis(100);
/// A lock is renewed this many times within its duration.
const RENEWALS_PER_LOCK: u32 = 3;
/// While handler calls take less than this time, the worker prefetches their next records. A slow worker does not, so
/// that other workers can take those records.
const QUICK_CALL: Duration = Duration::from_millis(100);

/// The fetch wait time while handler calls run. Their acknowledgements cannot be sent until the fetch ends.
const BUSY_FETCH_WAIT: Duration = Duration::from_millis(100);
const IDLE_FETCH_WAIT: Duration = Duration::from_millis(500);

impl ShareConsumerBuilder {
    /// Joins the group, and calls `function` for up to `concurrency` records at once, until `stop` is ready.
    ///
    /// `Ok` accepts a record, and [`WorkError::reject`] rejects it. After any other error or a panic, it is released for
    /// another attempt. Locks are renewed as long as a call runs. Each call gets a clone of the function and a task.
    ///
    /// On `stop`, the worker lets the running calls finish, stores their results, and leaves the group. So it does before it
    /// returns an error that retries cannot solve, such as a missing permission.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # async fn resize(photo: &highwater_client::ConsumerRecord) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: highwater_client::Client) -> highwater_client::Result<()> {
    /// let photos = client.share_consumer("thumbnails").topic("photos");
    /// let photos = photos.call_timeout(Duration::from_secs(30)).stop_timeout(Duration::from_secs(20));
    /// photos.work(100, tokio::signal::ctrl_c(), |photo| async move { Ok(resize(&photo).await?) }).await
    /// # }
    /// ```
    pub async fn work<F, Work>(self, concurrency: usize, stop: impl Future, function: F) -> Result<()>
    where
        F: FnOnce(ConsumerRecord) -> Work + Clone + Send + Sync + 'static,
        Work: Future<Output = std::result::Result<(), WorkError>> + Send + 'static,
    {
        let handler = Handler::new(&self.settings.group, concurrency, self.worker.call_timeout, function)?;
        let settings = self.worker.clone();
        let mut stop = pin!(stop);
        let consumer = tokio::select! {
            consumer = self.build() => consumer?,
            _ = &mut stop => return Ok(()),
        };
        ShareWorker::new(consumer, handler, settings).run(stop).await
    }
}

/// A record whose lock the worker keeps.
struct LockedRecord {
    delivery: ShareRecord,
    renewal_interval: Duration,
    renewed_at: Instant,
    /// When the call for this record started.
    started: Option<Instant>,
}

impl LockedRecord {
    fn is_due(&self, now: Instant) -> bool {
        now >= self.renewed_at + self.renewal_interval
    }
}

struct Finished {
    acknowledgement: AcknowledgeType,
    took: Duration,
}

struct ShareWorker {
    consumer: ShareConsumer,
    handler: Arc<Handler>,
    supervisor: Supervisor,
    lag: watch::Sender<Option<u64>>,
    waiting: VecDeque<LockedRecord>,
    running: HashMap<Id, LockedRecord>,
    tasks: JoinSet<Finished>,
    was_last_call_quick: bool,
    is_stopping: watch::Sender<bool>,
    failure: Option<Error>,
}

impl ShareWorker {
    fn new(consumer: ShareConsumer, handler: Arc<Handler>, settings: WorkerSettings) -> Self {
        Self {
            supervisor: Supervisor::new(&consumer.client, &consumer.settings.group, settings),
            lag: watch::Sender::new(None),
            consumer,
            handler,
            waiting: VecDeque::new(),
            running: HashMap::new(),
            tasks: JoinSet::new(),
            was_last_call_quick: false,
            is_stopping: watch::Sender::new(false),
            failure: None,
        }
    }

    async fn run(mut self, mut stop: impl Future + Unpin) -> Result<()> {
        let mut renewals = tokio::time::interval(RENEWAL_CHECK);
        renewals.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut lag_task = JoinSet::new();
        if self.supervisor.has_handle() {
            let group = self.consumer.settings.group.clone();
            lag_task.spawn(watch_lag(self.consumer.client.admin(), group, self.lag.clone()));
        }

        loop {
            // All results first, so that they share a request.
            while let Some(joined) = self.tasks.try_join_next_with_id() {
                self.settle(joined.map_err(lost_task)?);
            }
            let is_stopping = *self.is_stopping.borrow();
            if is_stopping {
                self.supervisor.begin_stop();
                self.release_new_records();
                if self.running.is_empty() && self.waiting.is_empty() {
                    break;
                }
            }
            if self.supervisor.is_stop_overdue() {
                let error = self.supervisor.overdue_stop_error(&self.status());
                self.failure.get_or_insert(error);
                self.tasks.abort_all();
                break;
            }
            self.start_calls();

            let max_records = if is_stopping { 0 } else { self.max_records() };
            let wait = if self.running.is_empty() { IDLE_FETCH_WAIT } else { BUSY_FETCH_WAIT };
            tokio::select! {
                biased;
                _ = &mut stop, if !is_stopping => drop(self.is_stopping.send_replace(true)),
                _ = renewals.tick() => {
                    self.renew_locks();
                    self.log_failures();
                    self.consumer.check_progress(Instant::now());
                    self.supervisor.report(self.status());
                }
                fetched = exchange(&mut self.consumer, max_records, wait) => self.receive(fetched),
                Some(joined) = self.tasks.join_next_with_id() => self.settle(joined.map_err(lost_task)?),
            }
        }

        let closed = self.supervisor.close(self.consumer.close()).await;
        self.failure.map_or(closed, Err)
    }

    fn status(&self) -> WorkerStatus {
        let calls = self.running.values().filter_map(|job| Some((job.started?, &job.delivery.record)));
        let oldest = calls.min_by_key(|(started, record)| (*started, record.offset));
        let oldest_call = oldest.map(|(started, record)| RunningCall {
            partition: TopicPartition::new(&*record.topic, record.partition),
            offset: record.offset,
            duration: started.elapsed(),
        });
        let problem = self.consumer.membership.problem().or_else(|| self.consumer.fetch_stall.reason());
        WorkerStatus { lag: *self.lag.borrow(), running_calls: self.running.len(), oldest_call, problem }
    }

    /// Returns how many more records to fetch.
    fn max_records(&self) -> usize {
        let ahead = if self.was_last_call_quick { self.handler.concurrency } else { 0 };
        (self.handler.concurrency + ahead).saturating_sub(self.running.len() + self.waiting.len())
    }

    fn receive(&mut self, fetched: Result<Vec<ShareRecord>>) {
        match fetched {
            Ok(deliveries) => {
                for delivery in deliveries {
                    let lock_time = self.consumer.lock_time_left(&delivery).unwrap_or_default();
                    let renewal_interval = lock_time / RENEWALS_PER_LOCK;
                    self.waiting.push_back(LockedRecord {
                        delivery,
                        renewal_interval,
                        renewed_at: Instant::now(),
                        started: None,
                    });
                }
            }
            Err(error) if self.consumer.is_ended() || ends_worker(&error) => {
                self.failure.get_or_insert(error);
                self.is_stopping.send_replace(true);
            }
            Err(error) => tracing::warn!(%error, "a worker has failed to fetch records, and tries again"),
        }
    }

    fn start_calls(&mut self) {
        let started = Some(Instant::now());
        while self.running.len() < self.handler.concurrency
            && let Some(job) = self.waiting.pop_front()
        {
            // Without its lock, another worker may have the record by now.
            if self.consumer.lock_time_left(&job.delivery).is_some() {
                let call = handle(Arc::clone(&self.handler), job.delivery.clone(), self.is_stopping.subscribe());
                self.running.insert(self.tasks.spawn(call).id(), LockedRecord { started, ..job });
            }
        }
    }

    fn settle(&mut self, (task, finished): (Id, Finished)) {
        let job = self.running.remove(&task).expect("each task has a job");
        self.consumer.acknowledge(&job.delivery, finished.acknowledgement);
        self.was_last_call_quick = finished.took < QUICK_CALL;
    }

    /// Renews all record locks as soon as one is due. They are renewed together because a request with renewals fetches
    /// no records.
    fn renew_locks(&mut self) {
        let now = Instant::now();
        if !self.running.values().chain(&self.waiting).any(|job| job.is_due(now)) {
            return;
        }

        // The calls have turned slow, so others get what was fetched ahead.
        if self.waiting.front().is_some_and(|job| now >= job.renewed_at + job.renewal_interval / 2) {
            self.release_new_records();
            self.was_last_call_quick = false;
        }
        for job in self.running.values_mut().chain(&mut self.waiting) {
            job.renewed_at = now;
            if self.consumer.lock_time_left(&job.delivery).is_some() {
                self.consumer.renew(&job.delivery);
            }
        }
    }

    /// Gives back the waiting records that are on their first delivery. With Apache Kafka, giving a record back uses up
    /// an attempt, so redelivered records are kept: this may be their last attempt.
    fn release_new_records(&mut self) {
        for job in std::mem::take(&mut self.waiting) {
            if job.delivery.delivery_count == 1 {
                self.consumer.give_back(&job.delivery);
            } else {
                self.waiting.push_back(job);
            }
        }
    }

    /// Logs and clears the failures of acknowledgements and renewals. While the worker is stopping, they are kept
    /// instead, so that `close` returns them.
    fn log_failures(&mut self) {
        if *self.is_stopping.borrow() {
            return;
        }
        for error in std::mem::take(&mut self.consumer.results).into_values().filter_map(Result::err) {
            tracing::warn!(%error, "some records of a worker may be delivered again");
        }
    }
}

/// Sends the pending acknowledgements, and asks for up to `max_records` records. Returns all records that have arrived,
/// even if there are more, because their locks are already running out. It is cancel-safe: no record is lost if the
/// future is dropped.
async fn exchange(consumer: &mut ShareConsumer, max_records: usize, wait: Duration) -> Result<Vec<ShareRecord>> {
    if max_records > 0 {
        return consumer.poll(max_records, wait).await;
    }
    consumer.catch_up();
    while consumer.buffered.is_empty() {
        consumer.start_refresh(Instant::now());
        consumer.start_acknowledgements();
        match consumer.requests.join_next().await {
            Some(event) => consumer.handle(event),
            None => std::future::pending().await,
        }
    }
    Ok(consumer.take_buffered(usize::MAX))
}

/// Keeps the lag of the group up to date. The response to a share fetch does not tell it.
async fn watch_lag(admin: Admin, group: String, lag: watch::Sender<Option<u64>>) {
    loop {
        let depths = admin.queue_depths(&group).await.unwrap_or_default();
        let lags = depths.into_values().filter_map(|depth| u64::try_from(depth?).ok());
        lag.send_replace(lags.reduce(u64::saturating_add));
        tokio::time::sleep(LAG_INTERVAL).await;
    }
}

async fn handle(handler: Arc<Handler>, delivery: ShareRecord, mut is_stopping: watch::Receiver<bool>) -> Finished {
    let started = Instant::now();
    let attempt = u32::from(delivery.delivery_count);
    let acknowledgement = match handler.attempt(&delivery.record, attempt).await {
        Attempt::Done => AcknowledgeType::Accept,
        Attempt::Rejected => AcknowledgeType::Reject,
        Attempt::Failed(_) => {
            pause_after(attempt, is_stopping.wait_for(|is_stopping| *is_stopping)).await;
            AcknowledgeType::Release
        }
    };
    Finished { acknowledgement, took: started.elapsed() }
}
