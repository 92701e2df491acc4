//! Takes records from several queues, and waits if none has any.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::queue::{Holder, Limits, Origin, QueueError};
use highwater_node::FetchWaiter;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_services::base::traffic::Direction;
use highwater_services::queue::limits::QUEUE_LOOKS;
use highwater_services::queue::{Found, News, Queue, ShareSession, Taken, Watch};
use tokio::time::Instant;

use super::{check_group, open, readable_topic};
use crate::api::limits::{QUEUE_LOAD_WAIT, QUEUE_RESPONSE_BYTES};
use crate::api::request::RequestContext;
use crate::api::request::rights::Rights;

/// A request's attempt to take records from several queues.
pub(super) struct Taking<'a> {
    pub(super) context: &'a RequestContext,
    pub(super) group: &'a str,
    pub(super) origin: Origin,
    /// The partitions to take records from, sorted.
    pub(super) partitions: Vec<PartitionId>,
    pub(super) holder: Holder,
    /// The limits for all partitions together. With a limit of 0 records, the request only checks whether there are
    /// any.
    pub(super) limits: Limits,
    pub(super) min_bytes: usize,
    pub(super) max_wait: Duration,
    /// The session that gets the locks.
    pub(super) session: Option<&'a ShareSession>,
}

/// The records and errors that a request has got from its queues.
#[derive(Default)]
pub(super) struct Takings {
    /// The partitions with records or an error.
    pub(super) partitions: Vec<(PartitionId, Result<Taken, QueueError>)>,
    pub(super) has_records: bool,
    pub(super) is_isolated: bool,
    pub(super) throttle_time_ms: i32,
    empty: Vec<EmptyQueue>,
    /// Whether some empty queues are monitored by the group's shared watch instead of by this request, which can
    /// therefore wait for them too.
    is_watching: bool,
}

/// A queue in which a request has found no records.
struct EmptyQueue {
    queue: Queue,
    is_loaded: bool,
}

impl Taking<'_> {
    pub(super) async fn run(self) -> Result<Takings, QueueError> {
        let started = Instant::now();

        if self.min_bytes > 1 && !self.partitions.is_empty() {
            drop(tokio::time::timeout(self.max_wait, self.wait_for_bytes()).await);
        }

        loop {
            let server = &self.context.server;
            let watch = (self.partitions.len() > QUEUE_LOOKS)
                .then(|| server.data().queues().watches.of(server.data().queues(), self.group));
            let news = watch.as_deref().map(Watch::news);
            let takings = self.take_once(watch.as_deref()).await?;

            let is_loading = takings.empty.iter().any(|empty| !empty.is_loaded);
            // The client may rely on where a new queue begins as soon as it has an answer (queue rule 7).
            let deadline = started + if is_loading { self.max_wait.max(QUEUE_LOAD_WAIT) } else { self.max_wait };
            let is_news = takings.has_records || !takings.partitions.is_empty();
            let can_wait = takings.is_watching || !takings.empty.is_empty();
            if is_news || !can_wait || Instant::now() >= deadline {
                return Ok(takings);
            }

            let mut waits: FuturesUnordered<_> = takings.empty.iter().map(wait).collect();
            let woken = tokio::select! {
                biased;
                () = self.session_end() => None,
                () = self.news(news) => continue,
                Some(woken) = waits.next() => Some(woken),
                () = tokio::time::sleep_until(deadline) => None,
            };
            match woken {
                Some((_, Ok(()))) => {}
                Some((partition, Err(error))) => {
                    return Ok(Takings { partitions: vec![(partition, Err(error))], ..Takings::default() });
                }
                None => return Ok(Takings::default()),
            }
        }
    }

    /// Acquires the records that are available now, without waiting. Checks permissions and quotas before locking any.
    async fn take_once(&self, watch: Option<&Watch>) -> Result<Takings, QueueError> {
        let context = self.context;
        let mut takings = Takings::default();
        let image = context.server.image();
        let rights = context.rights(&image);
        check_group(&rights, Some(self.group))?;
        let allowed_bytes = match context.fetch_allowance() {
            Ok(bytes) => bytes.min(QUEUE_RESPONSE_BYTES).min(context.server.config().fetch_max_bytes),
            Err(throttle_time_ms) => return Ok(Takings { throttle_time_ms, ..takings }),
        };

        let mut left = Limits { max_bytes: self.limits.max_bytes.min(allowed_bytes), ..self.limits };
        let mut bytes = 0;
        let partitions = self.worth_a_look(&rights, watch);
        takings.is_watching = partitions.len() < self.partitions.len();
        for (partition, looks) in partitions.into_iter().zip(1..) {
            if takings.has_records && (takings.is_isolated || left.max_records == 0 || left.max_bytes == 0) {
                break;
            }
            if looks % QUEUE_LOOKS == 0 {
                if !takings.has_records {
                    // Others can use the memory while this request waits.
                    context.count_response(0);
                }
                context.server.data().queues().wait_for_next_looks(context.caller_id(self.group)).await;
            }

            let result = match open(&rights, self.group, partition, self.origin) {
                Ok(queue) => self.take_from(queue, watch, left, &mut takings).await,
                Err(error) => Err(error),
            };
            match result {
                Ok(Some(taken)) => {
                    left.max_records = left.max_records.saturating_sub(taken.count());
                    left.max_bytes = left.max_bytes.saturating_sub(taken.records.len());
                    left.has_others = true;
                    bytes += taken.records.len();
                    self.count_traffic(partition, &taken);
                    takings.is_isolated = taken.is_isolated;
                    takings.partitions.push((partition, Ok(taken)));
                }
                Ok(None) => {}
                Err(error) => takings.partitions.push((partition, Err(error))),
            }
        }

        context.count_response(bytes);
        takings.throttle_time_ms = context.charge(QuotaKey::ConsumerByteRate, bytes as f64);
        Ok(takings)
    }

    /// Counts records as read by the client. The queue has counted them for their topic and partition.
    fn count_traffic(&self, (topic_id, _): PartitionId, taken: &Taken) {
        if let Some(client) = &self.context.active_client {
            let activity = &self.context.server.telemetry().metrics().activity;
            activity.count_client_traffic(client, Direction::Out, topic_id, taken.records.len() as u64);
        }
    }

    /// Returns the partitions that may have records or an error, skipping those that the group's watch knows to be
    /// empty. Each call rotates the list, so that no partition starves.
    fn worth_a_look(&self, rights: &Rights<'_>, watch: Option<&Watch>) -> Vec<PartitionId> {
        let mut partitions = Vec::new();
        for of_topic in self.partitions.chunk_by(|left, right| left.0 == right.0) {
            match watch {
                // Other users share the watch, so it says nothing about the rights of this one.
                Some(watch) if readable_topic(rights, of_topic[0].0).is_ok() => {
                    partitions.extend(watch.not_quiet(of_topic))
                }
                _ => partitions.extend(of_topic),
            }
        }
        let rotation = self.context.server.data().queues().next_rotation() % partitions.len().max(1);
        partitions.rotate_left(rotation);
        partitions
    }

    async fn take_from(
        &self,
        queue: Queue,
        watch: Option<&Watch>,
        left: Limits,
        takings: &mut Takings,
    ) -> Result<Option<Taken>, QueueError> {
        let found = if left.max_records > 0 {
            self.context.reserve_response(left.max_bytes).await;
            queue.take(self.holder, left, !takings.has_records).await?.map(Some)
        } else {
            queue.peek(1).await?.map(|_| None)
        };
        match found {
            Found::Records(taken) => {
                if taken.is_some()
                    && let Some(session) = self.session
                    && !session.keep_locks(&queue)
                {
                    return Err(QueueError::new(ErrorCode::UnknownServerError, "the share session has ended"));
                }
                takings.has_records = true;
                return Ok(taken);
            }
            Found::Nothing => {
                let is_watched = watch.is_some_and(|watch| watch.add(&queue));
                if is_watched {
                    takings.is_watching = true;
                } else {
                    takings.empty.push(EmptyQueue { queue, is_loaded: true });
                }
            }
            Found::Loading => takings.empty.push(EmptyQueue { queue, is_loaded: false }),
        }
        Ok(None)
    }

    /// Waits until the queues have `min_bytes` together, or one of them fails.
    async fn wait_for_bytes(&self) {
        let image = self.context.server.image();
        let rights = self.context.rights(&image);
        let mut missing = self.min_bytes.min(self.limits.max_bytes).min(QUEUE_RESPONSE_BYTES);
        let mut queues = Vec::new();
        for &partition in &self.partitions {
            let Ok(queue) = open(&rights, self.group, partition, self.origin) else { return };
            let Ok(()) = queue.loaded().await else { return };
            let Ok(available) = queue.available_bytes(missing).await else { return };
            missing = missing.saturating_sub(available);
            if missing == 0 {
                return;
            }
            queues.push(queue);
        }

        let waiter = FetchWaiter::new(missing, false);
        for queue in &queues {
            queue.partition().waiters().register(&waiter);
        }
        waiter.arrived().await;
    }

    async fn session_end(&self) {
        match self.session {
            Some(session) => session.ended().await,
            None => std::future::pending().await,
        }
    }

    async fn news(&self, news: Option<News>) {
        match news {
            Some(mut news) => news.about(&self.partitions).await,
            None => std::future::pending().await,
        }
    }
}

/// Waits for new records in a queue or, if its state is not loaded yet, for the load to finish.
async fn wait(EmptyQueue { queue, is_loaded }: &EmptyQueue) -> (PartitionId, Result<(), QueueError>) {
    let result = if *is_loaded { queue.wait().await } else { queue.loaded().await };
    ((queue.id.topic_id, queue.id.partition), result)
}
