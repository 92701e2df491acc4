//! Finds the batches that one partition returns to a fetch.

use std::ops::Range;
use std::sync::Arc;

use highwater_core::controller::mirrors::Phase;
use highwater_core::view::View;
use highwater_features::server::Server;
use highwater_node::Partition;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::message::fetch_response::{EpochEndOffset, PartitionData};
use highwater_protocol::records::batch::HEADER_BYTES;
use highwater_protocol::wire::Payload;
use highwater_services::read::fetched::PartitionRequest;
use highwater_services::read::remote::Unread;
use highwater_services::read::{self, Records};
use highwater_storage::reader::Isolation;

use super::compacted_end::{self, Cover, Gap};
use super::follower::{ReadableView, preferred_replica, readable_view};
use super::options::FetchOptions;
use crate::api::request::rights::Rights;

/// How a fetch response ends when compaction may have removed the log's last records.
pub(super) enum Ending {
    /// The last batches are sent, followed by a control batch that covers the remaining offsets.
    Marker(Gap),
    /// The last batches lie before the requested offset. They only supply a record for the batch that leads an old
    /// client past the gap.
    Bridge(Gap),
}

/// The batches that were found in a partition.
pub(super) struct FoundRecords {
    pub(super) records: Records,
    /// The offset up to which the consumer may read.
    pub(super) below: Offset,
    pub(super) ending: Option<Ending>,
}

/// Validates the consumer's leader epoch and fetch offset, and finds the batches to return. The other fields of the
/// partition's response are written to `data`.
pub(super) fn find_records(
    rights: &Rights<'_>,
    partition: &Arc<dyn Partition>,
    request: &PartitionRequest,
    options: &FetchOptions,
    bytes_left: usize,
    is_first: bool,
    data: &mut PartitionData,
) -> Result<Option<FoundRecords>, Unread> {
    let server = &rights.context.server;
    let ReadableView { view, epoch, is_led } = readable_view(server, partition, options)?;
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
    if is_led && let Some(node_id) = preferred_replica(server, rights.image, partition, from, options) {
        data.preferred_read_replica = node_id;
        return Ok(None);
    }

    let below = read::readable(&view, options.isolation).end;
    let max_bytes = bytes_left.min(request.max_bytes);
    if from >= below || (max_bytes == 0 && !is_first) {
        return Ok(None);
    }
    let caller_id = rights.context.caller_id(&partition.key().topic);
    let find_from = |offset| {
        server.data().reads().find(caller_id, partition, offset..below, max_bytes, is_first, options.isolation)
    };
    let mut records = find_from(from)?;
    // Some clients continue only after the last record that they got, and would ask for such a batch again and again.
    if options.cover != Cover::EmptyBatch
        && records.as_ref().is_some_and(|records| records.offsets().start < from)
        && let Some(batch_end) = compacted_end::removed_until(server.data().reads(), partition, from)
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
            return Ok(find_end(server, partition, view.log_start, from..below, options, bytes_left, data));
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
        && server.data().reads().has_removed_records(partition, last_offset)
    {
        ending = Gap::of(partition, last_offset..below).map(Ending::Marker);
    }
    Ok(Some(FoundRecords { records, below, ending }))
}

/// Moves a consumer past the last readable offsets of a partition when they have no records. Either returns the batch
/// from which a placeholder batch is built later, or writes the complete answer to `data`.
///
/// Neither result ends the fetch's wait early, so a client that does not advance does not busy-loop.
fn find_end(
    server: &Server,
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
        Cover::Bridge => match compacted_end::last_batch(server.data().reads(), partition, log_start..offsets.start) {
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
