//! Carries out the plan of a restored partition, on its leader. After a failure, the next job continues from what is
//! committed.

use bytes::BytesMut;
use futures_util::future::try_join_all;
use highwater_core::data::{Copies, TieringRequest};
use highwater_core::group::SavedGroup;
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::manifest::{Row, Tier};
use highwater_protocol::ids::{Monotonic, Offset};
use highwater_storage::object::{Block, ObjectError, Trailer};
use uuid::Uuid;

use super::files::Folder;
use super::holds::Holder;
use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::plan::RestorePlan;
use crate::base::bucket::BucketError;
use crate::limits::{COPIED_BATCHES, OBJECTS_COPIED_AT_A_TIME, ROWS_PER_COMMAND, SMALL_UPLOAD_BYTES};
use crate::node::coordination::effects::coordinator_partition;
use crate::peer::backups::TaskRequest;
use crate::peer::groups::GroupsRequest;

/// When the restore of a topic next renews the pin on its backup. The pin is deleted like garbage after the deletion
/// delay, so a long restore has to renew it.
#[derive(Default)]
pub(super) struct Pinning {
    due: Monotonic,
}

impl Pinning {
    async fn renew(&mut self, job: &Job, leader: &LeadingReplica, plan: &RestorePlan) -> Result<(), BucketError> {
        let now = job.clock().now;
        if now < self.due || plan.source(leader.folder) == leader.folder {
            return Ok(());
        }

        let holder = Holder::Topic(Uuid::from_u64_pair(job.random(), job.random()));
        match plan.pin(job.bucket.as_ref(), holder).await {
            // The report of the restore has said that these keys may only read.
            Ok(_) | Err(BucketError::Denied(_)) => self.due = now.after_ms(job.config().delete_delay_ms / 4),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

pub(super) async fn carry_out(job: &Job, leader: &LeadingReplica, pinning: &mut Pinning) -> Result<(), JobError> {
    let folder = leader.folder;
    let plan = RestorePlan::load(job.bucket.as_ref(), folder).await?;

    // A tiered partition begins at the end of its plan, and any other before the plan's records.
    let begins_at = job.node.image().bucket.beginning(folder.topic_id, folder.partition).next_offset;
    if begins_at < plan.next_offset().0 {
        copy_records(job, leader, &plan, pinning).await?;
    } else {
        add_rows(job, leader, &plan, pinning).await?;
    }
    for group in &plan.queues {
        resume_queue(job, group.clone()).await?;
    }
    leader.submit(job, vec![TieringRequest::EndRestore { log_start: plan.log_start() }]).await?;
    let log_start = plan.log_start().0;
    let next_offset = plan.next_offset().0;
    tracing::debug!(replica = %leader.replica.key(), log_start, next_offset, "partition is restored");
    Ok(())
}

/// Gives a queue the state that it had when its topic was deleted.
async fn resume_queue(job: &Job, group: SavedGroup) -> Result<(), JobError> {
    let image = job.node.image();
    let partition = coordinator_partition(image.topic(OFFSETS_TOPIC).ok_or(JobError::Interrupted)?, &group.id);
    let request = GroupsRequest { partition, resumed: vec![group], ..GroupsRequest::default() };
    let answer = job.call(|node, clock, outbox| node.ask_about_groups(request, clock, outbox)).await;
    // The coordinator may not know the topic yet. Health reports one without a leader.
    answer.await.map(drop).ok_or(JobError::Interrupted)
}

/// Restores a tiered partition by adding the plan's objects to its manifest. Objects of another topic are copied first,
/// because the retention of one topic would otherwise delete the records of the other.
async fn add_rows(
    job: &Job,
    leader: &LeadingReplica,
    plan: &RestorePlan,
    pinning: &mut Pinning,
) -> Result<(), JobError> {
    let source = plan.source(leader.folder);
    let end = plan.next_offset().0;
    let copies = source.topic_id != leader.folder.topic_id;
    let mut from = leader.manifest().tiered_to.0;
    let mut left = objects_from(plan, from);
    let at_a_time = if copies { OBJECTS_COPIED_AT_A_TIME } else { ROWS_PER_COMMAND };

    while from < end {
        pinning.renew(job, leader, plan).await?;
        let (objects, rest) = left.split_at(left.len().min(at_a_time));
        let rows = if copies {
            try_join_all(objects.iter().map(|row| copy_object(job, source, leader.folder, row))).await?
        } else {
            objects.to_vec()
        };
        let to = rest.first().map_or(end, |next| next.base_offset);
        leader.submit(job, vec![TieringRequest::Tier(Tier { from, to, rows })]).await?;
        from = to;
        left = rest;
    }
    Ok(())
}

/// Returns the objects of a plan that end after an offset.
fn objects_from(plan: &RestorePlan, offset: i64) -> &[Row] {
    let objects = plan.objects();
    &objects[objects.partition_point(|row| row.next_offset <= offset)..]
}

async fn copy_object(job: &Job, source: Folder, target: Folder, row: &Row) -> Result<Row, JobError> {
    let own = Row { origin: Vec::new(), ..row.clone() };
    job.bucket.copy(&source.key_of(row), &target.key_of(&own)).await?;
    trailer(job, &target.key_of(&own), &own).await?;
    Ok(own)
}

/// Restores an untiered partition by appending the committed records of the plan's objects at their old offsets.
async fn copy_records(
    job: &Job,
    leader: &LeadingReplica,
    plan: &RestorePlan,
    pinning: &mut Pinning,
) -> Result<(), JobError> {
    let _slot = if plan.bytes() <= SMALL_UPLOAD_BYTES as u64 { None } else { Some(job.upload_slot().await) };
    let from = leader.view()?.high_watermark;
    let mut copies = Copies::starting_at(from);
    for row in objects_from(plan, from.0) {
        pinning.renew(job, leader, plan).await?;
        let key = plan.source(leader.folder).key_of(row);
        let trailer = match trailer(job, &key, row).await {
            // Such a restore cannot be given up without the other partitions of its topic.
            Err(BucketError::NotFound(_)) if plan.is_from(leader.folder) => {
                let replica = leader.replica.key();
                tracing::error!(%replica, key, "an object of the backup is gone; the partition is restored without its records");
                continue;
            }
            trailer => trailer?,
        };
        for info in trailer.blocks_from(from) {
            let bytes = job.bucket.get(&key, Some(info.range())).await?;
            let block = Block::decode(bytes, info).map_err(|error| damaged(&key, &error))?;
            for batch in block.committed_batches(from).filter(|batch| !row.is_cut(&batch.header)) {
                copies.push(Offset(batch.header.base_offset), BytesMut::from(&batch.bytes[..]));
                if copies.ready.len() >= COPIED_BATCHES {
                    append(job, leader, std::mem::take(&mut copies.ready)).await?;
                }
            }
            append(job, leader, std::mem::take(&mut copies.ready)).await?;
        }
    }
    copies.end_at(plan.next_offset());
    append(job, leader, copies.ready).await
}

async fn append(job: &Job, leader: &LeadingReplica, batches: Vec<BytesMut>) -> Result<(), JobError> {
    if let Some(reason) = job.node.why_no_space(leader.replica.key()) {
        return Err(JobError::Stuck(reason));
    }
    check_free_space(job, leader, batches.iter().map(|batch| batch.len() as u64).sum()).await?;
    leader.submit(job, batches.into_iter().map(TieringRequest::Copy).collect()).await.map(drop)
}

/// Fails if `bytes` more would bring the disk of any live replica near its floor of free space. All are asked, because
/// a follower's disk may be the smallest.
async fn check_free_space(job: &Job, leader: &LeadingReplica, bytes: u64) -> Result<(), JobError> {
    let image = job.node.image();
    let partition = image.partition(leader.folder.topic_id, leader.folder.partition).ok_or(JobError::Interrupted)?;
    for node_id in partition.nodes().filter(|node_id| job.node.is_alive(*node_id)) {
        let reply = job.call(move |node, _, outbox| node.ask_for_task(node_id, TaskRequest::default(), outbox)).await;
        if reply.await.is_ok_and(|answer| answer.free_bytes < bytes) {
            return Err(JobError::Stuck(format!(
                "the disk of node {node_id} is nearly full, and the rest is left to producers: free space there"
            )));
        }
    }
    Ok(())
}

async fn trailer(job: &Job, key: &str, row: &Row) -> Result<Trailer, BucketError> {
    let bytes = job.bucket.get(key, Some(row.trailer())).await?;
    Trailer::decode(&bytes, row.crc).map_err(|error| damaged(key, &error))
}

fn damaged(key: &str, error: &ObjectError) -> BucketError {
    BucketError::Damaged(format!(
        "the object {key} cannot be used: {error}. Put a good copy there. Or delete the object: `partition recover` then continues without its records. Restore a topic again under a new name, and a cluster on empty directories"
    ))
}
