//! Reads the partitions of a fetch that may have changed, and turns the result into the parts of a response.

use std::sync::Arc;
use std::time::Duration;

use highwater_features::server::Server;
use highwater_node::{Leader, Partition};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::fetch_response::{LeaderIdAndEpoch, PartitionData};
use highwater_protocol::wire::Payload;
use highwater_services::base::traffic::{Direction, Volume};
use highwater_services::read::Records;
use highwater_services::read::fetched::{Basis, FetchedPartitions, PartitionRequest, empty_data, is_urgent};
use highwater_services::read::remote::{DownloadSignal, Unread};
use highwater_services::security::access::Resource;
use highwater_storage::reader::{Isolation, Slice};
use tokio::time::Instant;

use super::lookup::{Ending, FoundRecords, find_records};
use super::options::FetchOptions;
use crate::api::leaders::changing::new_leader;
use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::request::RequestContext;
use crate::api::request::rights::{AllowedTopic, Rights};

/// First version whose clients know KAFKA_STORAGE_ERROR.
const KNOWS_STORAGE_ERROR: i16 = 6;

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
    /// The partition's part of the response, still without the records.
    data: PartitionData,
    slice: Option<PartitionSlice>,
}

/// The result of one pass over those partitions of a fetch that may have changed.
#[derive(Default)]
pub(super) struct FetchResult {
    /// The results of the partitions that were read, except those that are now idle until their replica reports a
    /// change.
    partitions: Vec<PartitionResult>,
    pub(super) bytes: usize,
    /// The part of `bytes` that is read only to build the batches that lead old clients past compacted offsets.
    bridge_bytes: usize,
    /// Whether to respond without waiting: there is an error or other news, or the response is full.
    is_urgent: bool,
    /// How many partitions are unknown or forbidden. As in Kafka, the fetch still waits for the others: Java and franz-go ask again
    /// at once, for as long as a deleted topic is assigned to them.
    rejected_partitions: usize,
    /// Partitions that were read to their end, but have later records that are acknowledged and not yet readable.
    pub(super) unflushed: Vec<Arc<dyn Partition>>,
    pub(super) out_of_range: Vec<Arc<dyn Partition>>,
    /// Signals the end of a download from object storage, if a partition waits for one.
    pub(super) download: Option<DownloadSignal>,
    /// When to send the response, if the fetch has no memory to wait for records. The delay keeps the consumer from
    /// spinning.
    pub(super) answer_at: Option<Instant>,
}

impl FetchResult {
    pub(super) fn read(context: &RequestContext, partitions: &mut FetchedPartitions, options: &FetchOptions) -> Self {
        let image = context.server.image();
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
    pub(super) fn requested_bytes(&self) -> usize {
        self.bytes - self.bridge_bytes
    }

    fn slices(&self) -> impl Iterator<Item = &PartitionSlice> {
        self.partitions.iter().filter_map(|partition| partition.slice.as_ref())
    }

    pub(super) fn count_traffic(&self, context: &RequestContext) {
        for PartitionSlice { partition, records, .. } in self.slices().filter(|slice| !slice.is_bridge()) {
            let bytes = records.length() as u64;
            let offsets = records.offsets();
            let records = offsets.end.0.abs_diff(offsets.start.0);
            let key = partition.key();
            let volume = Volume { topic_id: key.topic_id, partition: key.partition, bytes, records };
            context.count_traffic(Direction::Out, volume);
        }
    }

    /// Returns how long the fetch may wait. If it has no records yet and a download from the bucket is running, that is
    /// at least the configured wait for remote reads, even if the client asked for less.
    pub(super) fn max_wait(&self, server: &Server, options: &FetchOptions) -> Duration {
        if self.download.is_none() || self.requested_bytes() > 0 {
            return options.max_wait;
        }
        options.max_wait.max(Duration::from_millis(server.data().reads().remote.config().fetch_wait_ms))
    }

    /// Whether the response can be sent without waiting for more records.
    pub(super) fn is_sufficient(&self, options: &FetchOptions) -> bool {
        self.is_urgent || self.requested_bytes() >= options.min_bytes
    }

    /// Adds the current leader of partitions that are led elsewhere, or here in a newer epoch than the consumer knows.
    /// Returns whether there are any.
    pub(super) async fn add_current_leaders(&mut self, server: &Server, partitions: &FetchedPartitions) -> bool {
        let until = Instant::now() + NEW_LEADER_WAIT;
        let mut names_any = false;
        for PartitionResult { slot, data, .. } in &mut self.partitions {
            let request = partitions.request(*slot);
            let leader = match ErrorCode::from_number(data.error_code) {
                ErrorCode::NotLeaderOrFollower => {
                    new_leader(server, &request.topic, request.topic_id, request.partition, until).await
                }
                ErrorCode::FencedLeaderEpoch => server.node().leader(request.topic_id, request.partition),
                _ => continue,
            };
            names_any = true;
            if let Some(Leader { node_id: leader_id, epoch }) = leader {
                data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch: epoch.0 };
            }
        }
        names_any
    }

    /// Reserves memory for the records that the response has to copy. Partitions whose records do not fit are left to
    /// the next fetch. Returns the number of bytes that will be copied.
    pub(super) async fn fit_to_memory(&mut self, context: &RequestContext) -> usize {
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

    pub(super) async fn into_payloads(self, context: &RequestContext) -> (Vec<(usize, PartitionData)>, Vec<Slice>) {
        let reads = context.server.data().reads();
        let mut partitions = Vec::with_capacity(self.partitions.len());
        let mut slices = Vec::new();
        for PartitionResult { slot, mut data, slice } in self.partitions {
            if let Some(PartitionSlice { partition, records, below, ending }) = slice {
                let caller_id = context.caller_id(&partition.key().topic);
                if let Records::Local(slice) = &records {
                    reads.read_ahead(caller_id, partition.as_ref(), slice, below, self.bytes);
                }
                let payload = match ending {
                    Some(Ending::Marker(gap)) => {
                        let batches = reads.bytes_later(caller_id, &partition, records).await;
                        batches.map(|batches| Payload::Bytes(gap.marker_after(batches)))
                    }
                    Some(Ending::Bridge(gap)) => {
                        let batch = reads.bytes_later(caller_id, &partition, records).await;
                        batch.map(|batch| Payload::Bytes(gap.bridge_after(batch)))
                    }
                    None => reads.payload(caller_id, &partition, records, &mut slices).await,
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

/// Whether a partition can be skipped until its replica reports a change. It cannot if the result also depends on other
/// nodes, as for reads from followers.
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

/// Returns a partition's error response. It contains no offsets, so that no consumer uses them.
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
