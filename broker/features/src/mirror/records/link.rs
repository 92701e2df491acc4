//! Copies the partitions that one broker of the source leads, over one connection.

use std::sync::Arc;
use std::time::Duration;

use highwater_client::Client;
use highwater_client::internal::BrokerConnection;
use highwater_core::data::mirror::Fetched;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::mirror::CopyState;
use highwater_services::base::memory::scaled;
use parking_lot::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::time::{Instant, sleep_until};

use super::appends::Appends;
use super::checks::check;
use super::fetch::{FetchAnswers, FetchSession, Following};
use super::partition::{CopyFailure, LedPartition};
use crate::mirror::Source;
use crate::mirror::limits::{
    MIRROR_BYTES, MIRROR_IDLE_NOTICE, MIRROR_IDLE_PAUSE, MIRROR_MAX_FETCH_BYTES, MIRROR_MIN_FETCH_BYTES,
    MIRROR_PARTITION_PAUSE, MIRROR_STALL_TIME,
};
use crate::mirror::service::Mirrors;

/// The divisor for the size of a fetch: a fetch asks for at most this fraction of its connection's memory, and of what
/// the mirror's rate limit allows in a second.
const FETCHES: usize = 4;

/// State that all connections of a mirror to its source brokers share.
pub(super) struct Shared {
    mirrors: Arc<Mirrors>,
    pub(super) source: Source,
    router: UnboundedSender<(LedPartition, CopyFailure)>,
    /// The time until which the bytes fetched so far use up the mirror's rate limit.
    paid_until: Mutex<Instant>,
}

impl Shared {
    pub(super) fn new(
        mirrors: &Arc<Mirrors>,
        source: Source,
        router: UnboundedSender<(LedPartition, CopyFailure)>,
    ) -> Self {
        Self { mirrors: Arc::clone(mirrors), source, router, paid_until: Mutex::new(Instant::now()) }
    }

    fn return_to_router(&self, partition: LedPartition, failure: CopyFailure) {
        // The router may be waiting for the source.
        partition.show(&failure);
        // It ends before its links do.
        drop(self.router.send((partition, failure)));
    }

    /// Charges fetched bytes against the mirror's rate limit, and returns when the connection may fetch again.
    fn charge(&self, bytes: usize, asked_at: Instant) -> Instant {
        let Some(rate) = self.source.settings.rate else { return asked_at };
        if bytes == 0 {
            return asked_at;
        }

        let mut paid_until = self.paid_until.lock();
        *paid_until = asked_at.max(*paid_until) + Duration::from_secs_f64(bytes as f64 / rate as f64);
        *paid_until
    }
}

/// Copies the partitions that arrive from the router, over a connection that is open only while there are any.
pub(super) async fn run(
    shared: Arc<Shared>,
    client: Client,
    broker: i32,
    mut arrivals: UnboundedReceiver<Vec<LedPartition>>,
) {
    while let Some(arrived) = arrivals.recv().await {
        let (left, why) = match BrokerConnection::open(&client, broker).await {
            Ok(connection) => {
                let mut link = SourceLink::new(&shared, connection);
                let why = link.copy(arrived, &mut arrivals).await.err().unwrap_or_default();
                (link.partitions.into_iter().map(|following| following.partition).collect(), why)
            }
            Err(error) => (arrived, error.to_string()),
        };
        for partition in left {
            shared.return_to_router(partition, CopyFailure::Retry(why.clone()));
        }
    }
}

struct SourceLink<'a> {
    shared: &'a Shared,
    connection: BrokerConnection,
    /// The partitions to copy. Those that received records most recently are at the end, so that none starves.
    partitions: Vec<Following>,
    session: FetchSession,
    appends: Appends,
    /// A reference counter that this link holds if its last fetch returned records. Its holders share the node's memory
    /// for mirroring equally.
    busy: Option<Arc<()>>,
    /// How many times the fetch size is halved. Before 2.5, Kafka never answers a fetch that is larger than 10 s of its
    /// quota.
    halvings: u32,
}

/// The state of one fetch from the source.
struct Round {
    answers: FetchAnswers,
    asked_at: Timestamp,
    answered_at: Instant,
    /// The bytes of records that were taken from the answers.
    bytes: usize,
}

impl<'a> SourceLink<'a> {
    fn new(shared: &'a Shared, connection: BrokerConnection) -> Self {
        Self {
            shared,
            connection,
            partitions: Vec::new(),
            session: FetchSession::default(),
            appends: Appends::default(),
            busy: None,
            halvings: 0,
        }
    }

    /// Copies until no partition is left, or the connection fails.
    async fn copy(
        &mut self,
        mut arrived: Vec<LedPartition>,
        arrivals: &mut UnboundedReceiver<Vec<LedPartition>>,
    ) -> Result<(), String> {
        loop {
            while let Ok(more) = arrivals.try_recv() {
                arrived.extend(more);
            }
            arrived.retain(LedPartition::is_wanted);
            if !arrived.is_empty() {
                self.admit(std::mem::take(&mut arrived)).await;
            }
            if self.partitions.is_empty() {
                return Ok(());
            }
            self.copy_once().await?;
        }
    }

    async fn admit(&mut self, partitions: Vec<LedPartition>) {
        let Shared { mirrors, source, .. } = self.shared;
        let (passed, failed) = check(mirrors, &self.connection, partitions, source.settings.from_ms).await;
        for (partition, failure) in failed {
            self.shared.return_to_router(partition, failure);
        }
        if !passed.is_empty() {
            // One of them may be here from before a pause.
            self.partitions.retain(|following| following.partition.is_wanted());
            self.partitions.extend(passed);
            self.session.restart();
        }
    }

    async fn copy_once(&mut self) -> Result<(), String> {
        let memory = self.memory();
        let max_bytes = self.fetch_bytes(memory);
        // Records are in memory twice while they are appended.
        self.appends.settle((memory / 2).saturating_sub(2 * max_bytes)).await;

        let started = Instant::now();
        let asked_at = self.shared.mirrors.cluster.clock().best_guess();
        let answers = self.session.fetch(&self.connection, &mut self.partitions, max_bytes).await?;
        self.busy = answers.has_records.then(|| Arc::clone(&self.shared.mirrors.links));
        if answers.has_records {
            self.halvings = self.halvings.saturating_sub(1);
        } else if answers.is_throttled && max_bytes > MIRROR_MIN_FETCH_BYTES {
            self.halvings += 1;
        }
        let mut round = Round { answers, asked_at, answered_at: Instant::now(), bytes: 0 };
        let has_advanced = self.append_all(&mut round).await;

        let is_small = round.bytes < max_bytes / 2;
        let pause = if is_small { MIRROR_PARTITION_PAUSE * self.partitions.len() as u32 } else { Duration::ZERO };
        let earliest = started + if has_advanced { pause } else { pause.max(MIRROR_IDLE_PAUSE) };
        let next_at = self.shared.charge(round.bytes, started).max(earliest);
        drop(round);
        if next_at > Instant::now() {
            sleep_until(next_at).await;
        }
        Ok(())
    }

    /// Returns this source connection's share of the node's memory for mirrored records.
    fn memory(&self) -> usize {
        let Some(links) = &self.busy else { return FETCHES * MIRROR_MIN_FETCH_BYTES };
        // One reference belongs to `Mirrors`.
        let busy_links = Arc::strong_count(links) - 1;
        scaled(MIRROR_BYTES) / busy_links
    }

    /// Returns the size of the next fetch.
    fn fetch_bytes(&self, memory: usize) -> usize {
        let rate = self.shared.source.settings.rate.map_or(usize::MAX, |rate| rate as usize);
        let full_size = (memory.min(rate) / FETCHES).min(MIRROR_MAX_FETCH_BYTES);
        (full_size >> self.halvings).max(MIRROR_MIN_FETCH_BYTES)
    }

    /// Appends the fetched records of all partitions. Returns whether any partition has advanced.
    async fn append_all(&mut self, round: &mut Round) -> bool {
        self.appends.settle(usize::MAX).await;
        let count = self.partitions.len();
        let mut advanced = Vec::new();
        for mut following in std::mem::replace(&mut self.partitions, Vec::with_capacity(count)) {
            if !following.partition.is_wanted() {
                continue;
            }
            let before = following.position.next_offset;
            match self.append(&mut following, round).await {
                Ok(()) if following.position.next_offset > before => advanced.push(following),
                Ok(()) => self.partitions.push(following),
                Err(failure) => self.shared.return_to_router(following.partition, failure),
            }
        }

        let has_advanced = !advanced.is_empty();
        self.partitions.append(&mut advanced);
        if self.partitions.len() < count {
            self.session.restart();
        }
        has_advanced
    }

    async fn append(&mut self, following: &mut Following, round: &mut Round) -> Result<(), CopyFailure> {
        let mirrors = &self.shared.mirrors;
        let Following { partition, position, start, last, stalled_since, .. } = following;
        self.appends.check(partition)?;
        let (fetched, is_unchanged) = match (round.answers.take(partition)?, &*last) {
            (Some(fetched), _) => (fetched, false),
            (None, Some((fetched, at))) if round.answers.is_complete => {
                (fetched.clone(), round.answered_at < *at + MIRROR_IDLE_NOTICE)
            }
            (None, _) => return Ok(()),
        };
        partition.progress.note_source(fetched.high_watermark.0, fetched.last_stable_offset.0, round.answered_at);
        if is_unchanged {
            return Ok(());
        }

        let Fetched { log_start, last_stable_offset, high_watermark, .. } = fetched;
        let without_records = Fetched { log_start, last_stable_offset, high_watermark, ..Fetched::default() };
        let is_first = last.replace((without_records, round.answered_at)).is_none();
        let bytes = fetched.records.len();
        let missed = position.missed_offsets;
        round.bytes += bytes;
        let mut reservations = Vec::new();
        if bytes > 0 {
            partition.check_disk_space(mirrors, bytes)?;
            reservations = self.appends.reserve(mirrors, partition, bytes).await?;
        }
        let fetched = Fetched { log_start: log_start.max(*start), asked_at: round.asked_at, ..fetched };
        let requests = position.copy(fetched, &partition.progress.replica.config())?;
        if !requests.is_empty() {
            self.appends.submit(mirrors, partition, requests, bytes, reservations).await;
        }

        let next_offset = position.next_offset.max(*start);
        if bytes > 0 && stalled_since.is_some() {
            *stalled_since = None;
            partition.set_state(CopyState::Copying, None);
        } else if !round.answers.has_records && next_offset < last_stable_offset {
            let stalled_for = stalled_since.get_or_insert(round.answered_at).elapsed();
            if stalled_for >= MIRROR_STALL_TIME {
                // Kafka's cleaner may have removed the last batch. An empty answer does not prove that.
                let why = format!(
                    "the source sends no records at offset {}: check its quotas, or write one record to the partition there",
                    next_offset.0
                );
                partition.set_state(CopyState::Retrying, Some(&why));
            }
        }

        if position.missed_offsets > missed {
            partition.progress.set_missed_offsets(position.missed_offsets);
            let topic = &partition.topic;
            let offsets = position.missed_offsets - missed;
            tracing::warn!(%topic, partition = partition.index, offsets, "the source has deleted records before the mirror copied them");
        }

        if is_first {
            partition.set_state(CopyState::Copying, None);
        } else {
            partition.failures = 0;
        }
        Ok(())
    }
}
