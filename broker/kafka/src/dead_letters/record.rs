//! What a dead letter holds: why a record was given up, where it is, and perhaps a copy of it.

use highwater_client::Record;
use highwater_core::queue::{DeadRecord, MAX_HEADERS};
use highwater_protocol::ids::{LeaderEpoch, Timestamp};
use highwater_protocol::queue::letter;
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::record::{Record as Original, records};
use highwater_services::queue::Queue;
use highwater_services::queue::limits::QUEUE_DECODE_BYTES;
use highwater_services::shell::Shell;

use super::destination::DeadLetterTopic;
use super::limits::{LETTER_BYTES, LETTERS_AT_ONCE};

/// Returns the copy for each of the first records, as many as one write takes. A record that is gone has none.
pub(super) async fn read_copies(
    shell: &Shell,
    queue: &Queue,
    dead: &[DeadRecord],
    wants_copies: bool,
) -> Result<Vec<Option<Original>>, String> {
    let mut offsets: Vec<i64> = dead.iter().take(LETTERS_AT_ONCE).map(|record| record.offset).collect();
    if !wants_copies {
        return Ok(vec![None; offsets.len()]);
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
        let in_batch: Vec<i64> = offsets.drain(..count).collect();

        let limit = queue.config().max_decompressed_bytes;
        let decoded = shell.heavy.run(queue.party, QUEUE_DECODE_BYTES, move || find(batch, &in_batch, limit)).await;
        let originals = decoded.ok_or("the node failed to decode a batch: see its log")?;
        // The caller pairs copies with records by their order.
        debug_assert_eq!(originals.len(), count);

        bytes += originals.iter().flatten().map(size).sum::<usize>();
        copies.extend(originals);
    }
    Ok(copies)
}

/// Builds the letter of a record.
pub(super) fn build(
    queue: &Queue,
    destination: &DeadLetterTopic,
    term: LeaderEpoch,
    dead: &DeadRecord,
    copy: Option<Original>,
    now: Timestamp,
) -> Record {
    let mut record =
        Record::new(&destination.topic).partition(queue.id.partition % destination.partitions).timestamp(now.0);
    let has_copy = copy.is_some();
    if let Some(Original { key, value, headers, .. }) = copy {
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
        .header(letter::MESSAGE, dead.reason.to_string())
        .header(letter::TOPIC_ID, queue.id.topic_id.to_string())
        .header(letter::LEADER_EPOCH, term.0.to_string())
        .header(letter::IS_COPY, has_copy.to_string())
}

/// Returns the record at each of these ascending offsets, if the batch has it and decodes as far.
fn find(batch: Option<Batch>, offsets: &[i64], limit: usize) -> Vec<Option<Original>> {
    let mut originals = vec![None; offsets.len()];
    let Some(batch) = batch else { return originals };
    let Ok(decoded) = records(&batch, limit) else { return originals };

    for record in decoded.with_header_limit(MAX_HEADERS).map_while(Result::ok) {
        if let Ok(position) = offsets.binary_search(&record.offset) {
            originals[position] = Some(detached(record));
        }
    }
    originals
}

/// Copies the parts of a record, each of which would keep the whole decompressed batch in memory.
fn detached(mut record: Original) -> Original {
    let headers = record.headers.iter_mut().flat_map(|header| [Some(&mut header.key), header.value.as_mut()]);
    for part in headers.chain([record.key.as_mut(), record.value.as_mut()]).flatten() {
        *part = part.to_vec().into();
    }
    record
}

pub(super) fn size(record: &Original) -> usize {
    let headers = record.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
    headers.chain([record.key.as_ref(), record.value.as_ref()]).flatten().map(|part| part.len()).sum()
}
