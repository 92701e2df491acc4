//! What a dead letter holds: why a record was given up, where it is, and perhaps a copy of it.

use highwater_client::Record;
use highwater_core::queue::{DeadRecord, MAX_HEADERS};
use highwater_features::server::Server;
use highwater_protocol::ids::{LeaderEpoch, Timestamp};
use highwater_protocol::queue::letter;
use highwater_protocol::records::batch::{Batch, RecordsError};
use highwater_protocol::records::compression::window_bytes;
use highwater_protocol::records::memory::reserve;
use highwater_protocol::records::record::Record as Original;
use highwater_protocol::records::stream::RecordStream;
use highwater_services::queue::Queue;
use highwater_services::queue::limits::{LARGEST_LETTER_BYTES, QUEUE_DECODE_BYTES};

use super::destination::DeadLetterTopic;
use super::limits::{LETTER_BYTES, LETTERS_AT_ONCE};

/// The number of copies of a record that are in memory while it is written as a dead letter: in a batch, in a request,
/// and in the node's buffer.
const COPIES_OF_LETTER: usize = 3;

/// The copy of the failed record that a dead letter can include.
#[derive(Clone)]
pub(super) enum RecordCopy {
    Whole(Original),
    TooLarge,
    /// No copy is wanted, or the record is gone or does not decode.
    Missing,
}

/// Reads the failed records to copy into dead letters, as many as fit into one write.
pub(super) async fn read_copies(
    server: &Server,
    queue: &Queue,
    dead: &[DeadRecord],
    wants_copies: bool,
) -> Result<Vec<RecordCopy>, String> {
    let mut offsets: Vec<i64> = dead.iter().take(LETTERS_AT_ONCE).map(|record| record.offset).collect();
    if !wants_copies {
        return Ok(vec![RecordCopy::Missing; offsets.len()]);
    }

    let mut copies = Vec::new();
    let mut bytes = 0;
    while bytes < LETTER_BYTES
        && let Some(&first) = offsets.first()
    {
        let mut read = queue.read(first..=first, 0).await.map_err(|error| error.message)?;
        let batch = Batch::split_off(&mut read).ok();
        let below = batch.as_ref().map_or(first, |batch| batch.header.next_offset().0).max(first + 1);
        let count = offsets.partition_point(|offset| *offset < below);
        let in_batch = offsets[..count].to_vec();

        let limit = queue.config().max_decompressed_bytes;
        let memory = QUEUE_DECODE_BYTES + batch.as_ref().map_or(0, |batch| window_bytes(&batch.bytes));
        let decoded = server.limits().heavy().run(queue.caller_id, memory, move || find(batch, &in_batch, limit)).await;
        let found = decoded.ok_or("the node failed to decode a batch: see its log")?;
        let found = found.map_err(|error| error.to_string())?;

        // The caller pairs copies with records by their order.
        offsets.drain(..found.len());
        bytes += found.iter().map(RecordCopy::bytes).sum::<usize>();
        copies.extend(found);
    }
    Ok(copies)
}

/// Builds the dead letter for a failed record.
pub(super) fn build(
    queue: &Queue,
    destination: &DeadLetterTopic,
    term: LeaderEpoch,
    dead: &DeadRecord,
    copy: RecordCopy,
    now: Timestamp,
) -> Record {
    let mut record =
        Record::new(&destination.topic).partition(queue.id.partition % destination.partitions).timestamp(now.0);
    let has_copy = matches!(copy, RecordCopy::Whole(_));
    let remark = if matches!(copy, RecordCopy::TooLarge) { " (too large to copy)" } else { "" };
    if let RecordCopy::Whole(Original { key, value, headers, .. }) = copy {
        if let Some(key) = key {
            record = record.key(key);
        }
        if let Some(value) = value {
            record = record.value(value);
        }

        // A producer must not be able to say in the node's name where a letter comes from.
        for header in headers.into_iter().filter(|header| !header.key.starts_with(letter::PREFIX.as_bytes())) {
            record = match header.value {
                Some(value) => record.header(header.key, value),
                None => record.null_header(header.key),
            };
        }
    }
    record
        .header(letter::TOPIC, queue.topic().to_owned())
        .header(letter::PARTITION, queue.id.partition.to_string())
        .header(letter::OFFSET, dead.offset.to_string())
        .header(letter::GROUP, queue.id.group.clone())
        .header(letter::DELIVERY_COUNT, dead.attempts.to_string())
        .header(letter::MESSAGE, format!("{}{remark}", dead.reason))
        .header(letter::TOPIC_ID, queue.id.topic_id.to_string())
        .header(letter::LEADER_EPOCH, term.0.to_string())
        .header(letter::IS_COPY, has_copy.to_string())
}

/// Copies the records at these ascending offsets out of a batch. It may stop early at the size limit of one write, but
/// returns at least one result. Fails only for lack of memory.
fn find(batch: Option<Batch>, offsets: &[i64], limit: usize) -> Result<Vec<RecordCopy>, RecordsError> {
    let mut copies = Vec::new();
    match batch.map(|batch| copy_records(&batch, offsets, limit, &mut copies)) {
        Some(Err(error @ RecordsError::NoMemory(_))) => return Err(error),
        _ if copies.iter().map(RecordCopy::bytes).sum::<usize>() >= LETTER_BYTES => {}
        _ => copies.resize(offsets.len(), RecordCopy::Missing),
    }
    Ok(copies)
}

fn copy_records(
    batch: &Batch,
    offsets: &[i64],
    limit: usize,
    copies: &mut Vec<RecordCopy>,
) -> Result<(), RecordsError> {
    let payload = batch.payload();
    let mut stream = RecordStream::new(&batch.header, &payload, limit)?.with_header_limit(MAX_HEADERS);
    let mut bytes = 0;
    while bytes < LETTER_BYTES
        && let Some(outline) = stream.advance()?
    {
        let Ok(position) = offsets.binary_search(&outline.offset) else { continue };
        let mut copy = RecordCopy::TooLarge;
        if stream.record_bytes() <= LARGEST_LETTER_BYTES {
            let _memory = reserve(COPIES_OF_LETTER * stream.record_bytes())?;
            copy = RecordCopy::Whole(stream.record(outline)?);
        }
        bytes += copy.bytes();
        copies.resize(copies.len().max(position + 1), RecordCopy::Missing);
        copies[position] = copy;
    }
    Ok(())
}

impl RecordCopy {
    pub(super) fn bytes(&self) -> usize {
        let Self::Whole(record) = self else { return 0 };
        let headers = record.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
        headers.chain([record.key.as_ref(), record.value.as_ref()]).flatten().map(|part| part.len()).sum()
    }
}
