//! Carries out the plan of a restored partition, on its leader. After a failure, the next job continues from what is committed.

use bytes::BytesMut;
use futures_util::future::try_join_all;
use highwater_core::data::RemoteRequest;
use highwater_core::data::manifest::{Row, Tier};
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_storage::object::{Block, ObjectError, Trailer};

use super::files::Folder;
use super::job::{Job, JobError};
use super::led::Leadership;
use super::plan::RestorePlan;
use crate::base::bucket::BucketError;
use crate::limits::{COPIED_BATCHES, OBJECTS_COPIED_AT_A_TIME, ROWS_PER_COMMAND, SMALL_UPLOAD_BYTES};

pub(super) async fn carry_out(job: &Job, leader: &Leadership) -> Result<(), JobError> {
    let folder = leader.folder;
    let plan = RestorePlan::load(job.bucket.as_ref(), folder).await?;
    if job.node.image().bucket.beginning(folder.topic_id, folder.partition).next_offset < plan.next_offset().0 {
        copy_records(job, leader, &plan).await?;
    } else {
        add_rows(job, leader, &plan).await?;
    }
    leader.submit(job, vec![RemoteRequest::EndRestore { log_start: plan.log_start() }]).await?;
    let (log_start, next_offset) = (plan.log_start().0, plan.next_offset().0);
    tracing::debug!(replica = %leader.replica.key(), log_start, next_offset, "partition is restored");
    Ok(())
}

/// Gives a tiered partition its rows. Two topics never share an object, or the retention of one would delete from the other.
async fn add_rows(job: &Job, leader: &Leadership, plan: &RestorePlan) -> Result<(), JobError> {
    let (source, end) = (plan.source(leader.folder), plan.next_offset().0);
    let copies = source.topic_id != leader.folder.topic_id;
    let mut from = leader.manifest().tiered_to.0;
    let mut left = &plan.objects()[plan.objects().partition_point(|row| row.next_offset <= from)..];
    while from < end {
        let (some, rest) =
            left.split_at(left.len().min(if copies { OBJECTS_COPIED_AT_A_TIME } else { ROWS_PER_COMMAND }));
        let rows = if copies {
            try_join_all(some.iter().map(|row| copy_object(job, source, leader.folder, row))).await?
        } else {
            some.to_vec()
        };
        let to = rest.first().map_or(end, |next| next.base_offset);
        leader.submit(job, vec![RemoteRequest::Tier(Tier { from, to, rows })]).await?;
        (from, left) = (to, rest);
    }
    Ok(())
}

async fn copy_object(job: &Job, source: Folder, target: Folder, row: &Row) -> Result<Row, JobError> {
    let own = Row { origin: Vec::new(), ..row.clone() };
    job.bucket.copy(&source.key_of(row), &target.key_of(&own)).await?;
    trailer(job, &target.key_of(&own), &own).await?;
    Ok(own)
}

/// Appends the committed records at their old offsets.
async fn copy_records(job: &Job, leader: &Leadership, plan: &RestorePlan) -> Result<(), JobError> {
    let _slot = if plan.bytes() <= SMALL_UPLOAD_BYTES as u64 { None } else { Some(job.upload_slot().await) };
    let from = leader.view()?.high_watermark;
    let mut copies = Copies { next: from, held: None, ready: Vec::new() };
    for row in &plan.objects()[plan.objects().partition_point(|row| row.next_offset <= from.0)..] {
        let key = plan.source(leader.folder).key_of(row);
        for info in trailer(job, &key, row).await?.blocks_from(from) {
            let bytes = job.bucket.get(&key, Some(info.range())).await?;
            let block = Block::decode(bytes, info).map_err(|error| damaged(&key, &error))?;
            for batch in block.committed_batches(from) {
                copies.fill_to(Offset(batch.header.base_offset));
                copies.held = Some(BytesMut::from(&batch.bytes[..]));
                if copies.ready.len() >= COPIED_BATCHES {
                    append(job, leader, std::mem::take(&mut copies.ready)).await?;
                }
            }
            append(job, leader, std::mem::take(&mut copies.ready)).await?;
        }
    }
    copies.fill_to(plan.next_offset());
    append(job, leader, copies.ready).await
}

/// Batches that follow each other without a hole, as a log needs them.
struct Copies {
    /// The offset after the ready ones.
    next: Offset,
    /// The batch that begins there. It ends where the next one begins.
    held: Option<BytesMut>,
    ready: Vec<RemoteRequest>,
}

impl Copies {
    /// The offsets of markers, aborted records and holes of compaction go to the batch before them. An empty batch takes them only if
    /// there is none: kafka-go goes back to the start after a response without any other, and KafkaJS does not get past it.
    fn fill_to(&mut self, end: Offset) {
        while self.next < end {
            let offsets = i32::try_from(end.0 - self.next.0).unwrap_or(i32::MAX);
            let mut batch = self.held.take().unwrap_or_else(|| {
                let mut empty = BatchBuilder::empty(offsets);
                stamp(&mut empty, self.next, LeaderEpoch::default());
                empty
            });
            if BatchHeader::decode(&batch).is_ok_and(|header| header.last_offset_delta < offsets - 1) {
                stamp_last_offset_delta(&mut batch, offsets - 1);
            }
            self.ready.push(RemoteRequest::Copy(batch));
            self.next.0 += i64::from(offsets);
        }
    }
}

async fn append(job: &Job, leader: &Leadership, requests: Vec<RemoteRequest>) -> Result<(), JobError> {
    if let Some(reason) = job.node.why_no_room(leader.replica.key()) {
        return Err(JobError::Stuck(reason));
    }
    leader.submit(job, requests).await.map(drop)
}

async fn trailer(job: &Job, key: &str, row: &Row) -> Result<Trailer, BucketError> {
    Trailer::decode(&job.bucket.get(key, Some(row.trailer())).await?, row.crc).map_err(|error| damaged(key, &error))
}

fn damaged(key: &str, error: &ObjectError) -> BucketError {
    BucketError::Damaged(format!(
        "the object {key} cannot be used: {error}. Put a good copy there. Or delete the object, and restore again: a topic under a new name, a cluster on empty directories"
    ))
}
