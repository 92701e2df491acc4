//! Finds out whether a leader's log continues a backup, or has gone back since. A wrong "no" costs only space in the
//! bucket.

use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::BatchHeader;
use highwater_storage::reader::Isolation;

use super::files::{Folder, SavedManifest};
use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::names::BackupName;
use super::plan::RestorePlan;
use super::upload::unless_unreadable;

/// Whether the log has, or has had, all records of a manifest. `plan` is the one from which the partition was restored.
pub(super) async fn continues(
    job: &Job,
    leader: &LeadingReplica,
    (folder, name): (Folder, BackupName),
    saved: &SavedManifest,
    plan: Option<&RestorePlan>,
) -> Result<bool, JobError> {
    let end = Offset(saved.next_offset);
    if end > leader.view()?.high_watermark || plan.is_some_and(|plan| plan.misses_any_of(saved)) {
        return Ok(false);
    }
    if planted!(OnlyEndsCompared) {
        return Ok(true);
    }
    if plan.is_some_and(|plan| plan.has_all_of(saved)) {
        return Ok(true);
    }
    let manifest = leader.manifest();
    if folder != leader.folder {
        // Earlier releases have deleted the plan.
        return Ok(plan.is_none() && manifest.restored_to == Some(end));
    }

    let Some(last) = saved.objects().last() else { return Ok(true) };
    if manifest.rows_from(Offset(last.base_offset)).next().is_some_and(|row| row.name == last.name) {
        return Ok(true);
    }
    let crc = last_crc(job, leader, end).await?;
    if crc.is_some() && crc == saved.backup.last_crc {
        return Ok(true);
    }
    let reader = leader.replica.reader();
    let may_be_rewritten = leader.may_be_compacted() || last.base_offset < manifest.log_start.0;
    if saved.backup.last_crc.is_some() && reader.first_offset() < end && !may_be_rewritten {
        return Ok(false);
    }

    // The batches cannot be compared. Then nothing else may speak against it.
    let last_offset = Offset(last.next_offset - 1);
    let saved_term = last.last_term();
    let has_other_term = term_of(leader, last_offset).zip(saved_term).is_some_and(|(own, saved)| own != saved);
    Ok(!has_other_term && !may_have_gone_back(job, leader, name))
}

fn term_of(leader: &LeadingReplica, offset: Offset) -> Option<i32> {
    let reader = leader.replica.reader();
    if reader.first_offset() <= offset {
        return reader.epochs_of(offset..Offset(offset.0 + 1)).last().map(|(term, _)| term.0);
    }
    let manifest = leader.manifest();
    manifest.rows_from(offset).next().filter(|row| row.offsets().contains(&offset))?;
    manifest.epoch_of(offset).map(|term| term.0)
}

/// Whether the log may have lost records since the manifest `name` was written, for example in a recovery or a new
/// backup history.
fn may_have_gone_back(job: &Job, leader: &LeadingReplica, name: BackupName) -> bool {
    let image = job.node.image();
    let Some(partition) = image.partition(leader.folder.topic_id, leader.folder.partition) else { return true };
    let sole_voter_term = partition.sole_voter.map_or(0, |voter| voter.term);
    let recovered_in_term = sole_voter_term.max(partition.recovered_in_term);
    name.history != image.bucket.history.number
        || name.term > leader.term.0
        || u64::from(name.term.unsigned_abs()) < recovered_in_term
}

/// Returns the CRC of the batch that ends at an offset, if the disk has it.
pub(super) async fn last_crc(job: &Job, leader: &LeadingReplica, end: Offset) -> Result<Option<u32>, JobError> {
    let found = leader.replica.reader().read(Offset(end.0 - 1), end, 0, true, Isolation::ReadUncommitted);
    let read = found.and_then(|slice| slice.map(|slice| slice.read_verified()).transpose());
    let Some(batch) = unless_unreadable(job, &leader.replica, read).await? else { return Ok(None) };
    match BatchHeader::decode(&batch) {
        Ok(header) if header.next_offset() == end => Ok(Some(header.crc)),
        _ => Ok(None),
    }
}
