//! Uploads: which segment is ready, and how a range of a log becomes an object.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_core::config::tiering::TieringConfig;
use highwater_core::data::{DataMachine, TieringRequest};
use highwater_core::manifest::{MAX_ROWS, Row, TermStart, Tier};
use highwater_core::view::View;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::error::StorageError;
use highwater_storage::log::SegmentInfo;
use highwater_storage::object::{ObjectWriter, Trailer};
use highwater_storage::reader::Isolation;

use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::owner::confirm_owner;
use crate::base::bucket::{BucketError, BucketReply, Upload};
use crate::limits::{PART_BYTES, PARTS_IN_FLIGHT, SMALL_UPLOAD_BYTES};
use crate::node::space::full_disks;
use crate::replica::Replica;

/// Returns the untiered offsets of the oldest segment, if it may be uploaded now.
pub(super) fn ready_offsets(job: &Job, leader: &LeadingReplica, view: &View) -> Option<Range<Offset>> {
    let config = leader.replica.config().tiering;
    if !config.uploads() {
        return None;
    }

    let mut from = leader.manifest().untiered_from();
    let segments = leader.replica.reader().segments();
    if planted!(UploadSkipsSegments) {
        from = from.max(segments.iter().rfind(|segment| segment.sealed)?.base_offset);
    }
    let first_untiered = segments.partition_point(|segment| segment.next_offset <= from);
    let (segment, later) = segments[first_untiered..].split_first()?;
    // An object lists the aborted transactions among its records, so all of them must have ended (tiering rule 4).
    let mut is_stable = segment.sealed && segment.next_offset <= view.last_stable_offset;
    if planted!(UnstableUploaded) {
        is_stable = segment.sealed && segment.next_offset <= view.high_watermark;
    }
    if !is_stable {
        return None;
    }

    let is_due = has_lagged(&config, segment, later, job.clock().wall)
        || full_disks::missing_spare_bytes(job.node.store()) > 0
        || full_disks::has_full_replica(job.node.local(), leader.replica.key());
    is_due.then(|| from.max(segment.base_offset)..segment.next_offset)
}

/// Whether `remote.copy.lag.ms` or `remote.copy.lag.bytes` allows the upload of a segment.
fn has_lagged(config: &TieringConfig, segment: &SegmentInfo, later: &[SegmentInfo], now: Timestamp) -> bool {
    let lag_ms = config.copy_lag_ms;
    let lag_bytes = u64::try_from(config.copy_lag_bytes).ok();
    let age_ms = segment.max_timestamp.map_or(i64::MAX, |newest| now.0.saturating_sub(newest.0));
    // A timestamp in the future does not hold a segment back.
    let is_old = lag_ms >= 0 && !(0..lag_ms).contains(&age_ms);
    let is_far = lag_bytes.is_some_and(|lag| later.iter().map(|segment| segment.bytes).sum::<u64>() >= lag);
    is_old || is_far || lag_ms < 0 && lag_bytes.is_none()
}

/// Uploads the untiered offsets of a segment as one object, and commits that object to the partition's manifest.
pub(super) async fn tier(job: &Job, leader: &LeadingReplica, offsets: Range<Offset>) -> Result<(), JobError> {
    let manifest = leader.manifest();
    if manifest.rows().len() >= MAX_ROWS {
        return Err(JobError::Stuck(format!(
            "the partition has {MAX_ROWS} objects, which is the limit: lower its retention, and raise segment.bytes"
        )));
    }
    let from = manifest.tiered_to;
    let untiered_from = manifest.untiered_from();
    drop(manifest);

    // It has whole batches, so that any replica can upload it again (tiering rule 16).
    let row = upload(job, leader, offsets.clone(), Offset(0)).await?;
    // The row lets replicas delete their files, so the folder must still be this cluster's (tiering rule 8).
    confirm_owner(job).await?;

    // Whatever the result, the object stays: the next leader may still commit its row (tiering rule 1).
    let tier = Tier { from: from.0, to: offsets.end.0, rows: row.into_iter().collect() };
    if planted!(DeletedAfterFailure) && leader.submit(job, vec![TieringRequest::Tier(tier.clone())]).await.is_err() {
        job.bucket.delete(tier.rows.iter().map(|row| leader.folder.key_of(row)).collect()).await?;
    }
    leader.submit(job, vec![TieringRequest::Tier(tier)]).await?;
    if untiered_from < offsets.start {
        tracing::error!(
            replica = %leader.replica.key(), from = untiered_from.0, to = offsets.start.0,
            "neither the disk nor the bucket has the records between these offsets; they were lost with other replicas"
        );
    }
    Ok(())
}

/// Uploads offsets of one segment under a new name, and reads the trailer back. `None` if compaction has left no batch
/// of them. The first batch loses its records below `log_start`.
pub(super) async fn upload(
    job: &Job,
    leader: &LeadingReplica,
    offsets: Range<Offset>,
    log_start: Offset,
) -> Result<Option<Row>, JobError> {
    let reader = leader.replica.reader();
    let first = reader.read(offsets.start, offsets.end, SMALL_UPLOAD_BYTES, true, Isolation::ReadUncommitted);
    let Some(first) = unless_unreadable(job, &leader.replica, first).await? else { return Ok(None) };
    let base_offset = first.first;
    let is_small = first.next >= offsets.end && first.length <= SMALL_UPLOAD_BYTES;
    drop(first);
    let _slot = if is_small { None } else { Some(job.upload_slot().await) };

    let terms = reader.epochs_of(base_offset..offsets.end);
    let terms = terms.into_iter().map(|(term, offset)| TermStart { term: term.0, offset: offset.0 }).collect();
    let row = Row { base_offset: base_offset.0, name: job.random(), terms, ..Row::default() };
    let key = leader.folder.key_of(&row);
    let writer = ObjectWriter::new(reader.clone(), offsets).trimmed_to(log_start);
    store(job, &leader.replica, Some(leader), writer, &key, row).await.map(Some)
}

/// Uploads a missing or damaged object again, if the replica's segment file yields the same bytes. The caller must hold
/// an upload slot.
pub(super) async fn upload_again(
    job: &Job,
    replica: &Arc<Replica<DataMachine>>,
    key: &str,
    row: &Row,
) -> Result<(), JobError> {
    let new_writer = || ObjectWriter::new(replica.reader().clone(), row.offsets());

    // Other bytes under this key would replace a good copy that another replica uploads meanwhile.
    if !gives_object(job, replica, new_writer(), row).await? {
        return Err(JobError::Stuck(format!(
            "the bucket lacks {key}, and this replica's file differs from it: see `highwater backup verify`"
        )));
    }

    store(job, replica, None, new_writer(), key, row.clone()).await.map(drop)
}

/// Whether `writer` produces the same bytes as the object of `row`, by their CRC. It reads only the disk, not the
/// bucket.
pub(super) async fn gives_object(
    job: &Job,
    replica: &Arc<Replica<DataMachine>>,
    mut writer: ObjectWriter,
    row: &Row,
) -> Result<bool, JobError> {
    while unless_unreadable(job, replica, writer.next_block()).await?.is_some() {
        job.let_others_run().await;
    }
    Ok(writer.finish().is_some_and(|object| object.crc == row.crc))
}

/// Uploads an object, and reads its trailer back. The upload of a leader ends with its term.
async fn store(
    job: &Job,
    replica: &Arc<Replica<DataMachine>>,
    leader: Option<&LeadingReplica>,
    writer: ObjectWriter,
    key: &str,
    row: Row,
) -> Result<Row, JobError> {
    let mut sink = Sink { job, key, part: BytesMut::new(), upload: None, in_flight: VecDeque::new() };
    let sent = send(replica, leader, writer, row, &mut sink).await;
    if let Some(unfinished) = sink.upload {
        // If this fails, too, the bucket's lifecycle rule frees the parts.
        drop(unfinished.abort().await);
    }
    let row = sent?;

    let trailer = job.bucket.get(key, Some(row.trailer())).await?;
    Trailer::decode(&trailer, row.crc)
        .map_err(|error| BucketError::Damaged(format!("the object {key} is not what was uploaded: {error}")))?;
    Ok(row)
}

/// Uploads all blocks and the trailer of an object. Returns `row` with the object's end offset, sizes, CRC and
/// timestamps filled in.
async fn send(
    replica: &Arc<Replica<DataMachine>>,
    leader: Option<&LeadingReplica>,
    mut writer: ObjectWriter,
    row: Row,
    sink: &mut Sink<'_>,
) -> Result<Row, JobError> {
    let job = sink.job;
    while let Some(block) = unless_unreadable(job, replica, writer.next_block()).await? {
        for bytes in block {
            sink.write(bytes).await?;
        }
        job.let_others_run().await;
        if let Some(leader) = leader {
            leader.view()?;
        }
    }
    let object = writer.finish().ok_or(JobError::Interrupted)?;
    sink.write(object.trailer.clone()).await?;
    sink.finish().await?;
    Ok(Row {
        next_offset: object.offsets.end.0,
        block_bytes: object.block_bytes,
        trailer_bytes: u32::try_from(object.trailer.len()).expect("a segment has few blocks"),
        crc: object.crc,
        oldest: object.oldest.0,
        newest: object.newest.0,
        uploaded_at: job.clock().wall.0,
        ..row
    })
}

/// Passes a successful read through, and reports a failed one to the replica, which may go offline. So damaged bytes
/// are never uploaded.
pub(super) async fn unless_unreadable<T>(
    job: &Job,
    replica: &Arc<Replica<DataMachine>>,
    read: Result<T, StorageError>,
) -> Result<T, JobError> {
    match read {
        Ok(read) => Ok(read),
        Err(StorageError::Interrupted) => Err(JobError::Interrupted),
        Err(error) => {
            let replica = Arc::clone(replica);
            let message = error.to_string();
            job.call(move |_, _, outbox| replica.read_failed(error, outbox)).await;
            Err(JobError::Stuck(message))
        }
    }
}

/// Uploads the bytes of an object in parts. An object that fits into one part takes a single request.
struct Sink<'a> {
    job: &'a Job,
    key: &'a str,
    part: BytesMut,
    upload: Option<Box<dyn Upload>>,
    in_flight: VecDeque<BucketReply<()>>,
}

impl Sink<'_> {
    async fn write(&mut self, mut bytes: Bytes) -> Result<(), BucketError> {
        while !bytes.is_empty() {
            if self.part.len() == PART_BYTES {
                self.send_part().await?;
                self.part = BytesMut::with_capacity(PART_BYTES);
            }
            self.part.extend_from_slice(&bytes.split_to(bytes.len().min(PART_BYTES - self.part.len())));
        }
        Ok(())
    }

    async fn send_part(&mut self) -> Result<(), BucketError> {
        let upload = match &mut self.upload {
            Some(upload) => upload,
            none => none.insert(self.job.bucket.begin_upload(self.key).await?),
        };
        self.in_flight.push_back(upload.put_part(std::mem::take(&mut self.part).freeze()));
        self.wait_for_parts(PARTS_IN_FLIGHT - 1).await
    }

    async fn wait_for_parts(&mut self, left: usize) -> Result<(), BucketError> {
        while self.in_flight.len() > left
            && let Some(oldest) = self.in_flight.pop_front()
        {
            oldest.await?;
        }
        Ok(())
    }

    async fn finish(&mut self) -> Result<(), BucketError> {
        if self.upload.is_none() {
            return self.job.bucket.put(self.key, std::mem::take(&mut self.part).freeze()).await;
        }
        self.send_part().await?;
        self.wait_for_parts(0).await?;
        self.upload.take().expect("a part was sent").complete().await
    }
}
