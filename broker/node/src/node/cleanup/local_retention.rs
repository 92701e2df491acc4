//! Local retention: each replica of a tiered partition deletes the files that the bucket has.
//!
//! The disk is a cache of the bucket, and this is its eviction, oldest first across all partitions:
//!
//! 1. List the sealed segments whose objects this node has seen in the bucket.
//! 2. Choose all that have expired, and then the oldest others until enough space would be free.
//! 3. Delete those whose objects pass the check of tiering rule 16, since the file may be the last copy. The others
//!    wait for a later call.
//! 4. If the chosen files are not enough, roll active segments, so that they can be uploaded and evicted later.
//!
//! A log can only lose a prefix. So a segment counts with the newest timestamp up to it, and has expired only if all
//! before it have. The sort then keeps each log in order, whatever timestamps producers have sent.

use std::sync::Arc;

use highwater_core::data::DataMachine;
use highwater_core::manifest::Manifest;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::store::Store;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{EARLY_ROLL_BYTES, NEW_SEGMENT_BYTES, ROLL_FREE_BYTES};
use crate::node::bucket::local_copies::{LocalCopies, Presence};
use crate::node::bucket::tiering_status::{Ownership, TieringStatus};
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::replica::Replica;

/// A local segment whose records are also in the bucket.
struct TieredSegment {
    next_offset: Offset,
    bytes: u64,
    /// The newest timestamp among this segment and the earlier ones, which have to be deleted first.
    age: Timestamp,
    is_expired: bool,
}

/// Deletes the files beyond `local.retention.ms` and `local.retention.bytes`, and the oldest others while the disk is
/// nearly full. Call it about once a second.
pub(crate) fn apply_local_retention(
    local: &LocalNode,
    tiering_status: &TieringStatus,
    local_copies: &LocalCopies,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    // In a folder that is not the cluster's, this node could not read them again (tiering rule 8).
    if tiering_status.bucket_status().ownership != Ownership::Ours {
        return;
    }
    let mut replicas = local.replicas.all_data();
    replicas.retain(|replica| replica.config().tiering.is_enabled);
    if planted!(TrimmedWithoutRow) {
        replicas.iter().for_each(|replica| drop(replica.trim(replica.reader().next_offset())));
    }

    let mut missing = full_disks::missing_spare_bytes(&local.store);
    let is_short = missing > 0;
    let mut files = Vec::new();
    for (number, replica) in replicas.iter().enumerate() {
        let mut segments = tiered_segments(replica, clock.earliest());
        let Some(last) = segments.last() else { continue };
        // Files that have to stay make no space.
        let seen_to = checked_end(local, local_copies, replica, last.next_offset, |presence| {
            matches!(presence, Presence::Seen { .. })
        });
        segments.retain(|segment| segment.next_offset <= seen_to);
        files.extend(segments.into_iter().map(|segment| (number, segment)));
    }
    files.sort_by_key(|(_, segment)| (!segment.is_expired, segment.age, segment.next_offset));

    let mut below = vec![None; replicas.len()];
    for (number, segment) in files {
        if segment.is_expired || missing > 0 {
            missing = missing.saturating_sub(segment.bytes);
            below[number] = Some(segment.next_offset);
        }
    }

    for (replica, below) in replicas.iter().zip(below) {
        if let Some(below) = below {
            let checked = checked_end(local, local_copies, replica, below, |presence| {
                presence.ask_to_delete(clock.now, is_short)
            });
            if checked < below {
                tiering_status.wake_jobs();
            }
            trim_tiered(&local.store, replica, checked, is_short, outbox);
        }
    }
    roll_for_space(local, &replicas, missing > 0, outbox);
}

/// Returns the offset, at most `below`, up to which the last check of each object of a replica's local segments
/// satisfies `passes` (tiering rule 16).
fn checked_end(
    local: &LocalNode,
    local_copies: &LocalCopies,
    replica: &Arc<Replica<DataMachine>>,
    below: Offset,
    passes: impl Fn(&mut Presence) -> bool,
) -> Offset {
    if planted!(TrimmedUnchecked) {
        return below;
    }

    let manifest = replica.manifest().unwrap_or_default();
    let rows = manifest.rows_from(replica.reader().first_offset()).take_while(|row| row.base_offset < below.0);
    local_copies.with_presences(local, replica.key().partition_id(), |presences| {
        let mut end = below;
        for row in rows {
            if !presences.get_mut(&row.name).is_some_and(&passes) {
                end = end.min(row.offsets().start);
            }
        }
        end
    })
}

/// Deletes a replica's local tiered segments below an offset. It relies only on manifest rows that are committed, and
/// that the replica cannot lose with its page cache (tiering rule 3).
fn trim_tiered(
    store: &Store,
    replica: &Arc<Replica<DataMachine>>,
    below: Offset,
    is_short: bool,
    outbox: &mut dyn Outbox,
) {
    let Some(committed) = replica.published_index() else { return };
    let Some(log) = store.handle(replica.log_id()) else { return };

    let mut durable = committed.min(log.checkpointed_index());
    if planted!(TrimmedByFoldedRows) {
        durable = log.checkpointed_index();
    }
    if planted!(TrimmedBeforeCheckpoint) {
        durable = committed;
    }
    let safe = replica.manifest().and_then(|manifest| manifest.end_as_of(durable));
    if safe < Some(below) {
        store.sync_soon(log);
        outbox.notify_maintenance();
    }
    let Some(safe) = safe else { return };

    let below = below.min(safe);
    // A disk that is short of space keeps nothing for a replica that is away. That one then gets the few files that are
    // left.
    let trimmed = if is_short { replica.trim_for_space(below) } else { replica.trim(below) };
    if let Err(error) = trimmed {
        tracing::debug!(replica = %replica.key(), %error, "failed to delete tiered segments");
    }
}

/// Seals active segments while a disk is short of space, because only sealed ones can be uploaded and deleted.
fn roll_for_space(local: &LocalNode, replicas: &[Arc<Replica<DataMachine>>], is_short: bool, outbox: &mut dyn Outbox) {
    let mut free = local.store.check_space().free;
    for replica in replicas {
        let Some(serving) = replica.serving() else { continue };
        let Some(manifest) = replica.manifest() else { continue };

        // While earlier segments wait for their upload, one more would not help.
        let is_next =
            replica.reader().segments().last().is_some_and(|active| {
                active.bytes >= EARLY_ROLL_BYTES && active.base_offset <= manifest.untiered_from()
            });
        let is_due = is_next
            && replica.config().tiering.uploads()
            && (is_short || full_disks::has_full_replica(local, replica.key()));
        if is_due && free >= ROLL_FREE_BYTES && replica.roll_expired(serving.view.log_start, true, outbox) {
            free -= NEW_SEGMENT_BYTES;
        }
    }
}

/// Returns the local segments of a replica whose records are all in the bucket, oldest first.
fn tiered_segments(replica: &Arc<Replica<DataMachine>>, now: Timestamp) -> Vec<TieredSegment> {
    let manifest = replica.manifest().unwrap_or_default();
    let config = replica.config().tiering;
    let segments = replica.reader().segments();
    let mut left: u64 = segments.iter().map(|segment| segment.bytes).sum();
    let mut tiered: Vec<TieredSegment> = Vec::new();
    for segment in segments.iter().take_while(|segment| segment.sealed && segment.next_offset <= manifest.tiered_to) {
        let Some(age) = age_below(&manifest, segment.next_offset) else { break };
        let before = tiered.last();
        let age = before.map_or(age, |before| age.max(before.age));
        left -= segment.bytes;

        let too_old = config.local_retention_ms >= 0 && now.0.saturating_sub(age.0) > config.local_retention_ms;
        let too_many = u64::try_from(config.local_retention_bytes).is_ok_and(|limit| left >= limit);
        let is_expired = (too_old || too_many) && before.is_none_or(|before| before.is_expired);
        tiered.push(TieredSegment { next_offset: segment.next_offset, bytes: segment.bytes, age, is_expired });
    }
    tiered
}

/// Returns the timestamp by which the tiered records just below `end` expire locally. It is capped at the upload time,
/// so that a timestamp in the future does not keep them on the disk.
fn age_below(manifest: &Manifest, end: Offset) -> Option<Timestamp> {
    let row = manifest.rows_from(Offset(end.0 - 1)).next()?;
    Some(row.age().min(Timestamp(row.uploaded_at)))
}
