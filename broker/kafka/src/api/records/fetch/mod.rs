//! Fetch (key 1), versions 4 to 18: returns committed batches, and waits for more if there are too few bytes.
//!
//! Version 7 added fetch sessions (KIP-227), version 11 reading from followers (KIP-392), version 13 topic ids. The
//! first batch is always returned whole, however large, so that a consumer never gets stuck.

mod compacted_end;
mod follower;

use std::ops::Range;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select;
use highwater_core::controller::mirrors::Phase;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::view::View;
use highwater_features::mirror;
use highwater_node::{Leader, Partition};
use highwater_protocol::acl::Operation;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::message::fetch_response::{EpochEndOffset, LeaderIdAndEpoch, NodeEndpoint, PartitionData};
use highwater_protocol::message::{FetchRequest, FetchResponse, Message};
use highwater_protocol::records::batch::HEADER_BYTES;
use highwater_protocol::wire::{Payload, Reader};
use highwater_services::base::limits::SMALL_BYTES;
use highwater_services::base::traffic::{Direction, Volume};
use highwater_services::read::fetched::{Basis, FetchedPartitions, PartitionRequest, empty_data, is_urgent};
use highwater_services::read::remote::{DownloadSignal, Unread};
use highwater_services::read::sessions::{self, SessionRequest};
use highwater_services::read::{self, Records, wait_until_readable};
use highwater_services::security::access::Resource;
use highwater_services::shell::Shell;
use highwater_storage::reader::{Isolation, Slice};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::compacted_end::{Cover, Gap};
use self::follower::{ReadableView, preferred_replica, readable_view};
use crate::api::leaders::changing::{endpoints, new_leader};
use crate::api::limits::{FETCH_MEMORY_FACTOR, NEW_LEADER_WAIT, POLLING_PAUSE, WIDE_FETCH_TIME};
use crate::api::request::response::Response;
use crate::api::request::rights::{AllowedTopic, Rights};
use crate::api::request::{Answer, RequestContext};

/// First version whose clients know KAFKA_STORAGE_ERROR.
const KNOWS_STORAGE_ERROR: i16 = 6;
/// First version with fetch sessions.
const WITH_SESSIONS: i16 = 7;
/// First version with topic ids instead of names.
const BY_ID: i16 = 13;
/// First version whose response names the current leader of a partition that is led elsewhere (KIP-951).
const NAMES_LEADERS: i16 = 16;
/// First version in which a consumer names its rack, and may be sent to a follower.
const KNOWS_RACKS: i16 = 11;
/// First version whose clients all skip markers. kafka-go uses version 10, and kafka-python 2.0 version 4.
const SKIPS_MARKERS: i16 = 11;

pub(crate) fn handle(context: &RequestContext, mut reader: Reader) -> Result<Answer, DecodeError> {
    let context = context.clone();
    if reader.remaining() > SMALL_BYTES {
        return Ok(Answer::Pending(Box::pin(run_wide(context, reader))));
    }
    let request = FetchRequest::decode(&mut reader, context.version)?;
    Ok(Answer::Pending(Box::pin(run_timed(context, request))))
}

/// Decodes a fetch of many partitions only once it has its working memory. Until then it holds no more than its bytes.
async fn run_wide(context: RequestContext, mut reader: Reader) -> Response {
    context.reserve_response(reader.remaining().saturating_mul(FETCH_MEMORY_FACTOR)).await;
    let decoded = FetchRequest::decode(&mut reader, context.version);
    drop(reader);

    match decoded {
        Ok(request) => run_timed(context, request).await,
        Err(error) => {
            tracing::warn!(client = %context.client.address, %error, "rejected a malformed fetch");
            context.rights(&context.shell.image());
            let body = FetchResponse { error_code: ErrorCode::InvalidRequest.number(), ..FetchResponse::default() };
            context.encode(&body, Vec::new())
        }
    }
}

async fn run_timed(context: RequestContext, request: FetchRequest) -> Response {
    let started = std::time::Instant::now();
    let response = run(&context, request).await;
    context.shell.metrics.record_response(highwater_protocol::api::ApiKey::Fetch, started.elapsed());
    response
}

async fn run(context: &RequestContext, request: FetchRequest) -> Response {
    let shell = &context.shell;
    // The answers that come before the first read reveal nothing.
    context.rights(&shell.image());
    let allowance = context.fetch_allowance();

    // No session starts with an empty response.
    let has_session = context.version >= WITH_SESSIONS && (allowance.is_ok() || sessions::continues(&request));
    let session_request = if has_session {
        shell.sessions.begin(&request, context.version >= BY_ID, context.limited_client(), std::time::Instant::now())
    } else {
        Ok(SessionRequest::without_session(&request))
    };
    let mut session_request = match session_request {
        Ok(session_request) => session_request,
        Err(code) => {
            let body = FetchResponse { error_code: code.number(), ..FetchResponse::default() };
            return context.encode(&body, Vec::new());
        }
    };

    let session_id = session_request.session_id;
    let max_bytes = match allowance {
        Ok(bytes) => bytes,
        // The client has used more than its quota. It asks again for the same records.
        Err(throttle_time_ms) => {
            session_request.finish();
            let body = FetchResponse { session_id, throttle_time_ms, ..FetchResponse::default() };
            return context.encode(&body, Vec::new());
        }
    };
    let mut options = FetchOptions::of(context, &request, session_id != 0);
    options.max_bytes = options.max_bytes.min(max_bytes);
    options.min_bytes = options.min_bytes.min(options.max_bytes);
    // No budget would count it during the wait.
    drop(request);

    let partitions = &mut session_request.partitions;
    let mut result = read_and_wait(context, partitions, &options).await;
    // This error resets a consumer, so it needs a confirmed leader.
    if !result.out_of_range.is_empty() {
        shell.reads.confirm_leadership(&result.out_of_range).await;
        result = FetchResult::read(context, partitions, &options);
    }

    let names_leaders = context.version >= NAMES_LEADERS && result.add_current_leaders(shell, partitions).await;
    let node_endpoints = if names_leaders {
        endpoints(context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack })
    } else {
        Vec::new()
    };

    let copied_bytes = result.fit_to_memory(context).await;
    let uncopied_bytes = result.bytes - copied_bytes;
    let throttle_time_ms = context.charge(QuotaKey::ConsumerByteRate, result.bytes as f64);
    result.count_traffic(shell);

    let answer_at = result.answer_at;
    let (results, slices) = result.into_payloads(context).await;
    let responses = partitions.respond(results, options.isolation);
    session_request.finish();
    let body = FetchResponse { throttle_time_ms, session_id, responses, node_endpoints, ..FetchResponse::default() };
    let mut response = context.encode(&body, slices);
    drop(body);
    context.recount_response(&mut response, uncopied_bytes);

    if let Some(answer_at) = answer_at {
        sleep_until(answer_at).await;
    }
    response
}

/// Reads until there are enough bytes or the time is up. The last read comes after the last wait, with the rights of that time.
async fn read_and_wait(
    context: &RequestContext,
    partitions: &mut FetchedPartitions,
    options: &FetchOptions,
) -> FetchResult {
    let started = Instant::now();
    let mut read_started = started;
    let mut result = FetchResult::read(context, partitions, options);
    if !result.unflushed.is_empty() {
        wait_until_readable(&result.unflushed).await;
        read_started = Instant::now();
        result = FetchResult::read(context, partitions, options);
    }

    loop {
        let deadline = started + result.max_wait(&context.shell, options);
        if result.is_sufficient(options) || partitions.is_empty() || Instant::now() >= deadline {
            return result;
        }
        if !context.shell.reads.waiting.admit(context.party(""), partitions) {
            // After an empty response, the consumer asks again at once.
            result.answer_at = (result.requested_bytes() == 0).then(|| deadline.min(started + POLLING_PAUSE));
            return result;
        }

        // The memory for waiting fetches counts it from now on.
        context.count_response(0);
        partitions.waiter.count_found(result.requested_bytes());
        let arrived = partitions.waiter.arrived();
        match result.download {
            Some(download) => {
                // A fetch of thousands of partitions does not read them all again for each block that arrives.
                if read_started.elapsed() > WIDE_FETCH_TIME {
                    sleep_until(deadline.min(read_started + 10 * read_started.elapsed())).await;
                }
                drop(timeout_at(deadline, select(arrived, pin!(download.wait()))).await)
            }
            None => drop(timeout_at(deadline, arrived).await),
        }

        read_started = Instant::now();
        result = FetchResult::read(context, partitions, options);
    }
}

struct FetchOptions {
    min_bytes: usize,
    max_bytes: usize,
    max_wait: Duration,
    isolation: Isolation,
    /// Whether topics are named by id.
    by_id: bool,
    /// Whether the request claims to come from a follower, as in Kafka. Highwater's replicas do not use Fetch.
    is_follower: bool,
    /// The consumer's rack, if it may read from followers. Empty if it names none.
    rack: Option<String>,
    /// What leads the client past offsets without records.
    cover: Cover,
    has_session: bool,
}

impl FetchOptions {
    fn of(context: &RequestContext, request: &FetchRequest, has_session: bool) -> Self {
        let shell = &context.shell;
        let version = context.version;
        let cover = match &context.client_id {
            _ if version < SKIPS_MARKERS => Cover::Bridge,
            Some(client_id) if client_id.starts_with(mirror::CLIENT_ID_PREFIX) => Cover::EmptyBatch,
            _ => Cover::Marker,
        };

        let size = |bytes: i32| usize::try_from(bytes).unwrap_or(0);
        let max_bytes = size(request.max_bytes).min(shell.config.fetch_max_bytes);
        Self {
            min_bytes: size(request.min_bytes).min(max_bytes),
            max_bytes,
            max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
            isolation: read::isolation(request.isolation_level),
            by_id: version >= BY_ID,
            is_follower: request.replica_id >= 0 || request.replica_state.replica_id >= 0,
            rack: (version >= KNOWS_RACKS && shell.config.selects_by_rack).then(|| request.rack_id.clone()),
            cover,
            has_session,
        }
    }

    /// See [`Basis::is_plain`].
    fn is_plain(&self) -> bool {
        !self.is_follower && self.rack.as_deref().is_none_or(str::is_empty)
    }
}

/// What becomes of the last batches of a log, if offsets without records may end it.
enum Ending {
    /// They are sent, and a marker after them.
    Marker(Gap),
    /// They lie before the requested offset, and only give their last record to a bridge.
    Bridge(Gap),
}

/// The batches that were found in a partition.
struct FoundRecords {
    records: Records,
    /// The offset up to which the consumer may read.
    below: Offset,
    ending: Option<Ending>,
}

/// The bytes to send for a partition.
struct PartitionSlice {
    partition: Arc<dyn Partition>,
    records: Records,
    /// The offset up to which the consumer may read.
    below: Offset,
    ending: Option<Ending>,
}

impl PartitionSlice {
    /// Whether there are more records that did not fit.
    fn has_more(&self) -> bool {
        !self.is_bridge() && self.records.offsets().end < self.below
    }

    fn is_bridge(&self) -> bool {
        matches!(self.ending, Some(Ending::Bridge(_)))
    }

    /// Returns how much of the records the response copies into memory.
    fn copied_bytes(&self) -> usize {
        if self.ending.is_some() { self.records.length() } else { self.records.copied_bytes() }
    }
}

/// Result of reading one partition.
struct PartitionResult {
    slot: usize,
    /// Its part of the response, still without the records.
    data: PartitionData,
    slice: Option<PartitionSlice>,
}

/// Result of reading the due partitions once.
#[derive(Default)]
struct FetchResult {
    /// Those that do not rest now.
    partitions: Vec<PartitionResult>,
    bytes: usize,
    /// The part of `bytes` that is read only for bridges.
    bridge_bytes: usize,
    /// Whether to respond without waiting: there is an error or other news, or the response is full.
    is_urgent: bool,
    /// How many partitions are unknown or forbidden. As in Kafka, the fetch still waits for the others: Java and franz-go ask again
    /// at once, for as long as a deleted topic is assigned to them.
    rejected_partitions: usize,
    /// Partitions that were read to their end, but have acknowledged later records.
    unflushed: Vec<Arc<dyn Partition>>,
    out_of_range: Vec<Arc<dyn Partition>>,
    /// Set if a partition waits for the bucket.
    download: Option<DownloadSignal>,
    /// Set if there is no memory to wait for records. The response waits instead.
    answer_at: Option<Instant>,
}

impl FetchResult {
    fn read(context: &RequestContext, partitions: &mut FetchedPartitions, options: &FetchOptions) -> Self {
        let image = context.shell.image();
        let rights = context.rights(&image);
        let basis = Basis {
            image: Arc::downgrade(&image),
            login: Arc::downgrade(&context.session),
            version: context.version,
            isolation: options.isolation,
            is_plain: options.is_plain(),
        };

        let mut result = Self::default();
        let mut due = partitions.take_due(basis, options.min_bytes).into_iter().peekable();
        while let Some(&first) = due.peek() {
            let first = partitions.request(first).clone();
            let topic = find_topic(&rights, &first, options);
            while let Some(slot) = due.next_if(|slot| partitions.request(*slot).has_topic_of(&first)) {
                result.read_slot(&rights, topic, partitions, slot, options);
            }
        }
        result.is_urgent |= result.rejected_partitions == partitions.count();
        result
    }

    fn read_slot(
        &mut self,
        rights: &Rights<'_>,
        topic: Result<AllowedTopic<'_>, ErrorCode>,
        partitions: &mut FetchedPartitions,
        slot: usize,
        options: &FetchOptions,
    ) {
        let index = partitions.request(slot).partition;
        let partition =
            match topic.and_then(|topic| partitions.replica(slot).map_or_else(|| topic.partition(index), Ok)) {
                Ok(partition) => partition,
                Err(code) => {
                    if code == ErrorCode::NotLeaderOrFollower {
                        self.is_urgent = true;
                    } else {
                        self.rejected_partitions += 1;
                    }
                    partitions.keep_due(slot);
                    let data = PartitionData { aborted_transactions: Some(Vec::new()), ..error_data(index, code) };
                    return self.partitions.push(PartitionResult { slot, data, slice: None });
                }
            };

        let may_read_again = options.has_session || !self.is_sufficient(options);
        if may_read_again {
            partitions.watch(slot, &partition);
        }
        let (data, found) = read_partition(rights, &partition, partitions.request(slot), options, self);
        if may_read_again && may_rest(partition.as_ref(), partitions.request(slot), &data, options) {
            return partitions.rest(slot, &data);
        }

        let slice =
            found.map(|FoundRecords { records, below, ending }| PartitionSlice { partition, records, below, ending });
        if let Some(slice) = &slice {
            self.bytes += slice.records.length();
            self.is_urgent |= slice.has_more();
            if slice.is_bridge() {
                self.bridge_bytes += slice.records.length();
            }
        }
        partitions.keep_due(slot);
        self.partitions.push(PartitionResult { slot, data, slice });
    }

    /// The bytes of the batches that the consumer has asked for. Only those end the wait of a fetch.
    fn requested_bytes(&self) -> usize {
        self.bytes - self.bridge_bytes
    }

    fn slices(&self) -> impl Iterator<Item = &PartitionSlice> {
        self.partitions.iter().filter_map(|partition| partition.slice.as_ref())
    }

    fn count_traffic(&self, shell: &Shell) {
        for PartitionSlice { partition, records, .. } in self.slices().filter(|slice| !slice.is_bridge()) {
            let bytes = records.length() as u64;
            let offsets = records.offsets();
            let records = offsets.end.0.abs_diff(offsets.start.0);
            let volume = Volume { topic_id: partition.key().topic_id, bytes, records };
            shell.metrics.traffic.count(&shell.node, Direction::Out, volume);
        }
    }

    /// Returns how long the fetch may take. If it has no records at all, it waits a little for the bucket in any case.
    fn max_wait(&self, shell: &Shell, options: &FetchOptions) -> Duration {
        if self.download.is_none() || self.requested_bytes() > 0 {
            return options.max_wait;
        }
        options.max_wait.max(Duration::from_millis(shell.reads.remote.config().fetch_wait_ms))
    }

    /// Whether the response can be sent without waiting for more records.
    fn is_sufficient(&self, options: &FetchOptions) -> bool {
        self.is_urgent || self.requested_bytes() >= options.min_bytes
    }

    /// Adds the current leader of partitions that are led elsewhere, or here in a newer epoch than the consumer knows.
    /// Returns whether there are any.
    async fn add_current_leaders(&mut self, shell: &Shell, partitions: &FetchedPartitions) -> bool {
        let until = Instant::now() + NEW_LEADER_WAIT;
        let mut names_any = false;
        for PartitionResult { slot, data, .. } in &mut self.partitions {
            let request = partitions.request(*slot);
            let leader = match ErrorCode::from_number(data.error_code) {
                ErrorCode::NotLeaderOrFollower => {
                    new_leader(shell, &request.topic, request.topic_id, request.partition, until).await
                }
                ErrorCode::FencedLeaderEpoch => shell.node.leader(request.topic_id, request.partition),
                _ => continue,
            };
            names_any = true;
            if let Some(Leader { node_id: leader_id, epoch }) = leader {
                data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch: epoch.0 };
            }
        }
        names_any
    }

    /// Takes memory for the records that the response copies, and leaves those to the next fetch for which there is none. Returns the
    /// bytes that it copies.
    async fn fit_to_memory(&mut self, context: &RequestContext) -> usize {
        let wanted_bytes = self.slices().map(PartitionSlice::copied_bytes).sum();
        let max_bytes = context.reserve_response_up_to(wanted_bytes).await;

        let mut copied_bytes = 0;
        for partition in &mut self.partitions {
            let bytes = partition.slice.as_ref().map_or(0, PartitionSlice::copied_bytes);
            if copied_bytes == 0 || copied_bytes + bytes <= max_bytes || bytes == 0 {
                copied_bytes += bytes;
            } else {
                partition.slice = None;
                self.bytes -= bytes;
            }
        }
        copied_bytes
    }

    async fn into_payloads(self, context: &RequestContext) -> (Vec<(usize, PartitionData)>, Vec<Slice>) {
        let reads = &context.shell.reads;
        let mut partitions = Vec::with_capacity(self.partitions.len());
        let mut slices = Vec::new();
        for PartitionResult { slot, mut data, slice } in self.partitions {
            if let Some(PartitionSlice { partition, records, below, ending }) = slice {
                let party = context.party(&partition.key().topic);
                if let Records::Local(slice) = &records {
                    reads.read_ahead(party, partition.as_ref(), slice, below, self.bytes);
                }
                let payload = match ending {
                    Some(Ending::Marker(gap)) => {
                        let batches = reads.bytes_later(party, &partition, records).await;
                        batches.map(|batches| Payload::Bytes(gap.marker_after(batches)))
                    }
                    Some(Ending::Bridge(gap)) => {
                        let batch = reads.bytes_later(party, &partition, records).await;
                        batch.map(|batch| Payload::Bytes(gap.bridge_after(batch)))
                    }
                    None => reads.payload(party, &partition, records, &mut slices).await,
                };
                match payload {
                    Ok(records) => data.records = Some(records),
                    Err(code) => data.error_code = code.number(),
                }
            }
            // Older clients would give up, or stay with the offline replica.
            if context.version < KNOWS_STORAGE_ERROR && data.error_code == ErrorCode::KafkaStorageError.number() {
                data.error_code = ErrorCode::NotLeaderOrFollower.number();
            }
            partitions.push((slot, data));
        }
        (partitions, slices)
    }
}

/// Whether only a change that the replica reports can give a partition another result. Whether a follower may serve, or is
/// preferred, also depends on other nodes.
fn may_rest(
    partition: &dyn Partition,
    request: &PartitionRequest,
    data: &PartitionData,
    options: &FetchOptions,
) -> bool {
    let end = match options.isolation {
        Isolation::ReadUncommitted => data.high_watermark,
        Isolation::ReadCommitted => data.last_stable_offset,
    };
    let is_read_from_leader = options.rack.is_none() || partition.serving().is_some();
    request.offset == end
        && !is_urgent(data)
        && options.is_plain()
        && is_read_from_leader
        && partition.acknowledged_end().0 <= data.high_watermark
}

/// An error response contains no offsets, so that no consumer uses them.
fn error_data(partition_index: i32, code: ErrorCode) -> PartitionData {
    PartitionData { error_code: code.number(), ..empty_data(partition_index, Isolation::ReadUncommitted) }
}

fn read_partition(
    rights: &Rights<'_>,
    partition: &Arc<dyn Partition>,
    request: &PartitionRequest,
    options: &FetchOptions,
    result: &mut FetchResult,
) -> (PartitionData, Option<FoundRecords>) {
    let mut data = empty_data(request.partition, options.isolation);
    let bytes_left = options.max_bytes.saturating_sub(result.bytes);
    let is_first = result.requested_bytes() == 0;
    match find_records(rights, partition, request, options, bytes_left, is_first, &mut data) {
        Ok(found) => {
            result.is_urgent |= is_urgent(&data);
            let is_at_end = found.as_ref().is_none_or(|found| found.records.offsets().end >= found.below);
            if is_at_end && partition.acknowledged_end().0 > data.high_watermark {
                result.unflushed.push(Arc::clone(partition));
            }
            (data, found)
        }
        Err(Unread::Later(download)) => {
            result.download.get_or_insert(download);
            (data, None)
        }
        Err(Unread::Failed(code)) => {
            result.is_urgent = true;
            if code == ErrorCode::OffsetOutOfRange {
                result.out_of_range.push(Arc::clone(partition));
            }
            (error_data(request.partition, code), None)
        }
        // Most clients ask again at once, so this error waits as an empty response does.
        Err(Unread::BucketFailed) => (error_data(request.partition, ErrorCode::KafkaStorageError), None),
    }
}

/// Checks the consumer's epoch and offset, and finds its batches. Everything else that the consumer has to know goes
/// into `data`.
fn find_records(
    rights: &Rights<'_>,
    partition: &Arc<dyn Partition>,
    request: &PartitionRequest,
    options: &FetchOptions,
    bytes_left: usize,
    is_first: bool,
    data: &mut PartitionData,
) -> Result<Option<FoundRecords>, Unread> {
    let shell = &rights.context.shell;
    let ReadableView { view, epoch, is_led } = readable_view(shell, partition, options)?;
    if request.current_leader_epoch >= 0 {
        match request.current_leader_epoch.cmp(&epoch.0) {
            std::cmp::Ordering::Less => return Err(ErrorCode::FencedLeaderEpoch.into()),
            std::cmp::Ordering::Greater => return Err(ErrorCode::UnknownLeaderEpoch.into()),
            std::cmp::Ordering::Equal => {}
        }
    }

    data.high_watermark = view.high_watermark.0;
    data.last_stable_offset = view.last_stable_offset.0;
    data.log_start_offset = view.log_start.0;

    let from = Offset(request.offset);
    if from > view.high_watermark {
        // The record may exist on the leader, or not be committed yet: with acks=1, producers report offsets before
        // that. A consumer that sends no epoch may take a follower for the leader, and would reset for no reason.
        if from <= partition.reader().next_offset() || (!is_led && request.current_leader_epoch < 0) {
            return Ok(None);
        }
        // A consumer that keeps its own offsets may have read further at the source of a mirror.
        if rights.image.mirrors.topic(&partition.key().topic).is_some_and(|topic| topic.phase() != Phase::Promoted) {
            return Ok(None);
        }
        // This sends the consumer to the leader, which decides (KIP-392). The end of this follower's log proves
        // nothing.
        if !is_led {
            return Err(ErrorCode::OffsetOutOfRange.into());
        }
    }
    if let Some(diverging) = diverging_epoch(partition, epoch, &view, request)? {
        data.diverging_epoch = diverging;
        return Ok(None);
    }
    if from < view.log_start || from > view.high_watermark {
        return Err(ErrorCode::OffsetOutOfRange.into());
    }

    rights.context.note_fetch(partition.first_fetches(), from);
    if is_led && let Some(node_id) = preferred_replica(shell, rights.image, partition, from, options) {
        data.preferred_read_replica = node_id;
        return Ok(None);
    }

    let below = read::readable(&view, options.isolation).end;
    let max_bytes = bytes_left.min(request.max_bytes);
    if from >= below || (max_bytes == 0 && !is_first) {
        return Ok(None);
    }
    let party = rights.context.party(&partition.key().topic);
    let find_from = |offset| shell.reads.find(party, partition, offset..below, max_bytes, is_first, options.isolation);
    let mut records = find_from(from)?;
    // Some clients continue only after the last record that they got, and would ask for such a batch again and again.
    if options.cover != Cover::EmptyBatch
        && records.as_ref().is_some_and(|records| records.offsets().start < from)
        && let Some(batch_end) = compacted_end::removed_until(&shell.reads, partition, from)
    {
        records = find_from(batch_end)?;
    }
    // A mirror or a restore may have stored an empty batch. Some clients do not get past one that comes alone.
    while let Some(empty) = records.take_if(|records| records.length() == HEADER_BYTES) {
        records = find_from(empty.offsets().end)?;
    }
    let records = match records {
        Some(records) => records,
        None if is_first => {
            return Ok(find_end(shell, partition, view.log_start, from..below, options, bytes_left, data));
        }
        // Behind other records, the next batch is usually just too large.
        None => return Ok(None),
    };

    if options.isolation == Isolation::ReadCommitted {
        data.aborted_transactions = Some(read::aborted_transactions(records.aborted()));
    }
    // After the last batch, the consumer fetches at the end. So a marker for the offsets of that batch has to come with it.
    let last_offset = Offset(below.0 - 1);
    let mut ending = None;
    if options.cover == Cover::Marker
        && records.offsets().end == below
        && Arc::clone(partition).topic_config().compacts()
        && shell.reads.has_removed_records(partition, last_offset)
    {
        ending = Gap::of(partition, last_offset..below).map(Ending::Marker);
    }
    Ok(Some(FoundRecords { records, below, ending }))
}

/// Leads a consumer past the last readable offsets, which have no records. Returns the batch to make a bridge from, or
/// puts the whole answer into `data`. Neither ends the wait of the fetch, so a client that does not pass them does not spin.
fn find_end(
    shell: &Shell,
    partition: &Arc<dyn Partition>,
    log_start: Offset,
    offsets: Range<Offset>,
    options: &FetchOptions,
    bytes_left: usize,
    data: &mut PartitionData,
) -> Option<FoundRecords> {
    let gap = Gap::of(partition, offsets.clone())?;
    let batch = match options.cover {
        Cover::Marker => gap.marker(),
        Cover::EmptyBatch => gap.empty_batch(),
        // Only kafka-python 2.0 needs a real record, and it has no such isolation. rskafka has, and gets a bridge in each fetch.
        Cover::Bridge if options.isolation == Isolation::ReadCommitted => gap.bridge(None),
        Cover::Bridge => match compacted_end::last_batch(&shell.reads, partition, log_start..offsets.start) {
            Some(records) => {
                let fits = records.length() <= bytes_left || bytes_left == options.max_bytes;
                return fits.then_some(FoundRecords { records, below: offsets.end, ending: Some(Ending::Bridge(gap)) });
            }
            None => gap.bridge(None),
        },
    };
    data.records = Some(Payload::Bytes(batch));
    None
}

/// Finds the topic of a requested partition.
fn find_topic<'a>(
    rights: &Rights<'a>,
    request: &PartitionRequest,
    options: &FetchOptions,
) -> Result<AllowedTopic<'a>, ErrorCode> {
    if options.by_id && request.topic_id.is_nil() {
        return Err(ErrorCode::UnknownTopicId);
    }
    if options.is_follower {
        rights.require(Operation::ClusterAction, Resource::Cluster).map_err(|_| ErrorCode::TopicAuthorizationFailed)?;
    }
    rights.topic(Operation::Read, &request.topic, request.topic_id)
}

/// Returns where the log diverges from what a consumer has read (KIP-320), if the last epoch that it read ended before
/// the offset that it requests. An unknown epoch counts as ended at the log start.
fn diverging_epoch(
    partition: &Arc<dyn Partition>,
    epoch: LeaderEpoch,
    view: &View,
    request: &PartitionRequest,
) -> Result<Option<EpochEndOffset>, ErrorCode> {
    if request.last_fetched_epoch < 0 {
        return Ok(None);
    }
    if request.last_fetched_epoch > epoch.0 {
        return Err(ErrorCode::OffsetOutOfRange);
    }

    let (epoch, end) = match partition.epoch_end(LeaderEpoch(request.last_fetched_epoch), view.high_watermark) {
        Some((epoch, end)) => (epoch.0, end),
        None => (request.last_fetched_epoch, view.log_start),
    };
    let has_diverged = epoch < request.last_fetched_epoch || end.0 < request.offset;
    Ok(has_diverged.then_some(EpochEndOffset { epoch, end_offset: end.0 }))
}
