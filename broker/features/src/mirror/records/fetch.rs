//! Fetches from one broker of the source, in a session (KIP-227) if it grants one: idle partitions then cost no bytes.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use highwater_client::internal::BrokerConnection;
use highwater_core::data::mirror::{Fetched, Position};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::FetchRequest;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::fetch_response::{FetchableTopicResponse, PartitionData};
use tokio::time::Instant;
use uuid::Uuid;

use super::partition::{CopyFailure, LedPartition, check_code};
use crate::mirror::limits::{MIRROR_FETCH_WAIT, MIRROR_MAX_FETCH_BYTES};

pub(super) const READ_COMMITTED: i8 = 1;
/// First version with topic ids instead of names.
const BY_ID: i16 = 13;

/// A partition that is being fetched.
pub(super) struct Following {
    pub(super) partition: LedPartition,
    pub(super) position: Position,
    /// The source's log start offset when copying began, or the later offset at which the mirror is set to begin.
    pub(super) start: Offset,
    /// The fetch offset that the source's fetch session has for this partition.
    sent: Option<Offset>,
    /// The last fetch response for this partition, without its records, and when it was applied.
    pub(super) last: Option<(Fetched, Instant)>,
    /// Since when the source has reported more records without sending any.
    pub(super) stalled_since: Option<Instant>,
}

impl Following {
    pub(super) fn new(partition: LedPartition, position: Position) -> Self {
        Self { partition, position, start: Offset(0), sent: None, last: None, stalled_since: None }
    }
}

/// The fetch session with a source broker. With epoch 0, the next request lists all partitions and replaces the
/// session.
#[derive(Default)]
pub(super) struct FetchSession {
    id: i32,
    epoch: i32,
}

/// A fetch response of the source cluster, by partition.
#[derive(Default)]
pub(super) struct FetchAnswers {
    /// The response's partitions, by topic id, topic name and number. Either the id is nil, or the name is empty.
    partitions: BTreeMap<(Uuid, Arc<str>, i32), PartitionData>,
    is_by_id: bool,
    /// Whether the partitions that the response omits are unchanged. A throttled response omits all.
    pub(super) is_complete: bool,
    pub(super) is_throttled: bool,
    pub(super) has_records: bool,
}

impl FetchSession {
    /// Makes the next fetch start a new session. Call this when a partition is added or removed.
    pub(super) fn restart(&mut self) {
        self.epoch = 0;
    }

    pub(super) async fn fetch(
        &mut self,
        connection: &BrokerConnection,
        partitions: &mut [Following],
        max_bytes: usize,
    ) -> Result<FetchAnswers, String> {
        let version = version(connection, partitions.iter().map(|following| &following.partition));
        let version = version.map_err(|error| error.to_string())?;
        let mut request = request(max_bytes as i32);
        request.session_id = self.id;
        request.session_epoch = self.epoch;
        for following in partitions {
            let offset = following.position.next_offset.max(following.start);
            let sent_before = following.sent.replace(offset);
            if sent_before != Some(offset) || self.epoch == 0 {
                add(&mut request, &following.partition, offset);
            }
        }

        let response = connection.call(&request, version).await.map_err(|error| error.to_string())?;
        match ErrorCode::from_number(response.error_code) {
            ErrorCode::None => {}
            // The source has evicted the session, most likely. If not, the full request fails as well.
            _ if self.epoch != 0 => {
                self.restart();
                return Ok(FetchAnswers::default());
            }
            code => return Err(format!("the source answers a fetch with {code}")),
        }
        let is_throttled = response.throttle_time_ms > 0;
        let is_complete = self.epoch != 0 && response.session_id != 0 && !is_throttled;
        self.id = response.session_id;
        self.epoch = if self.id == 0 { 0 } else { self.epoch.checked_add(1).unwrap_or(1) };
        Ok(FetchAnswers { is_complete, is_throttled, ..FetchAnswers::of(response.responses, version) })
    }
}

impl FetchAnswers {
    fn of(topics: Vec<FetchableTopicResponse>, version: i16) -> Self {
        let mut answers = Self { is_by_id: version >= BY_ID, ..Self::default() };
        for FetchableTopicResponse { topic, topic_id, partitions } in topics {
            let name: Arc<str> = topic.into();
            for data in partitions {
                let records = data.records.as_ref().and_then(|records| records.bytes());
                answers.has_records |= records.is_some_and(|bytes| !bytes.is_empty());
                answers.partitions.insert((topic_id, Arc::clone(&name), data.partition_index), data);
            }
        }
        answers
    }

    /// Takes the answer for a partition, if there is one.
    pub(super) fn take(&mut self, partition: &LedPartition) -> Result<Option<Fetched>, CopyFailure> {
        let key = if self.is_by_id {
            (partition.source_id, Arc::default(), partition.index)
        } else {
            (Uuid::nil(), Arc::clone(&partition.topic), partition.index)
        };
        let Some(data) = self.partitions.remove(&key) else { return Ok(None) };
        check_code(data.error_code)?;
        if data.preferred_read_replica >= 0 {
            let why = "the source sends the mirror to a follower: let its replica.selector.class choose the leader";
            return Err(CopyFailure::Retry(why.to_owned()));
        }
        let aborted = data.aborted_transactions.into_iter().flatten();
        Ok(Some(Fetched {
            records: data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default(),
            aborted: aborted.map(|aborted| (aborted.producer_id, aborted.first_offset)).collect(),
            log_start: Offset(data.log_start_offset),
            last_stable_offset: Offset(data.last_stable_offset),
            high_watermark: Offset(data.high_watermark),
            ..Fetched::default()
        }))
    }
}

/// Returns the Fetch version to use for these partitions. It has topic ids if the source and all the topics support
/// them.
pub(super) fn version<'a>(
    connection: &BrokerConnection,
    mut partitions: impl Iterator<Item = &'a LedPartition>,
) -> highwater_client::Result<i16> {
    let has_ids = partitions.all(|partition| !partition.source_id.is_nil());
    Ok(connection.version(ApiKey::Fetch)?.min(if has_ids { i16::MAX } else { BY_ID - 1 }))
}

/// Fetches the batch at an offset, or the next one.
pub(super) async fn one_batch(
    connection: &BrokerConnection,
    version: i16,
    partition: &LedPartition,
    offset: Offset,
) -> Result<Bytes, CopyFailure> {
    // The first batch comes whole, however large it is.
    let mut request = request(1);
    add(&mut request, partition, offset);
    let response = connection.call(&request, version).await.map_err(|error| CopyFailure::Retry(error.to_string()))?;
    check_code(response.error_code)?;

    match FetchAnswers::of(response.responses, version).take(partition)? {
        Some(fetched) => Ok(fetched.records),
        None => Err(CopyFailure::Retry("the source throttles the mirror".to_owned())),
    }
}

fn request(max_bytes: i32) -> FetchRequest {
    let max_wait_ms = MIRROR_FETCH_WAIT.as_millis() as i32;
    FetchRequest { min_bytes: 1, max_wait_ms, max_bytes, isolation_level: READ_COMMITTED, ..FetchRequest::default() }
}

/// Appends a partition to a fetch request. The source serves partitions in order, so a topic may appear more than once.
fn add(request: &mut FetchRequest, partition: &LedPartition, offset: Offset) {
    let part = FetchPartition {
        partition: partition.index,
        current_leader_epoch: partition.source_epoch,
        fetch_offset: offset.0,
        partition_max_bytes: MIRROR_MAX_FETCH_BYTES as i32,
        ..FetchPartition::default()
    };
    match request.topics.last_mut().filter(|topic| *topic.topic == *partition.topic) {
        Some(topic) => topic.partitions.push(part),
        None => {
            let topic = partition.topic.to_string();
            let topic_id = partition.source_id;
            request.topics.push(FetchTopic { topic, topic_id, partitions: vec![part] });
        }
    }
}
