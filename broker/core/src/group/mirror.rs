//! The offsets that a mirror copies from the groups of its source, or that come back with a deleted topic.
//! They never replace what a client has done here.

use highwater_protocol::coordinator_record::OffsetCommitValue;

use super::classic::ClassicGroup;
use super::{Decision, Group, GroupMachine, Restored, SavedGroup, SavedOffset, offsets};
use crate::controller::image::Image;
use crate::machine::LeaderContext;
use crate::record::Change;

/// The special commit timestamp that marks an offset as copied by a mirror, rather than committed by a client of this
/// cluster.
pub(super) const COPIED: i64 = -1;

impl GroupMachine {
    /// Copies a group's offsets from a mirror's source. It writes only offsets that have changed since the last copy,
    /// and keeps those that a client has committed in this cluster.
    pub(super) fn copy(&mut self, source: SavedGroup, at: &LeaderContext<'_>, out: &mut Decision) -> Restored {
        let Some(source) = capped(source, &at.cluster.image) else { return Restored::Later };
        self.set_unused(source, at, out)
    }

    /// Sets a group's offsets or queues to the values in `source`, except for those that a client has already used in
    /// this cluster.
    pub(super) fn set_unused(&mut self, source: SavedGroup, at: &LeaderContext<'_>, out: &mut Decision) -> Restored {
        let image = &at.cluster.image;
        if let Some(origin) = source.share_origin {
            return self.copy_queues(source, origin, at, out);
        }
        // The key of a record cannot have a longer id.
        if self.is_share(&source.id, image) || i16::try_from(source.id.len()).is_err() {
            return Restored::Taken;
        }

        self.restore_counts(&source, image, out);

        let mut result = Restored::Done;
        for offset in source.offsets {
            let key = offsets::key(&source.id, &offset.topic, offset.partition);
            let value = copied_value(offset);
            // That of an earlier topic with the name is about to be deleted.
            let stored = self.offsets.get(&key).filter(|old| old.topic_id.is_nil() || old.topic_id == value.topic_id);
            let mut has_moved = stored.is_some_and(|stored| stored.commit_timestamp != COPIED)
                || self.pending.has(&key.group, &key.topic, key.partition);
            if planted!(CopyReplacesCommit) {
                has_moved = false;
            }
            if has_moved {
                result = Restored::Moved;
            } else if stored != Some(&value) {
                out.changes.push(Change::offset(&key, Some(&value)));
            }
        }

        if !out.changes.is_empty() {
            self.groups.entry(source.id.clone()).or_insert_with(|| Group::Classic(ClassicGroup::simple(&source.id)));
        }
        result
    }
}

/// Returns `source` with only its offsets in mirrored topics, each capped at the end offset of its partition if that
/// was promoted. Returns `None` if the image does not have a partition or its end offset yet.
fn capped(mut source: SavedGroup, image: &Image) -> Option<SavedGroup> {
    let mut offsets = Vec::new();
    for offset in source.offsets.into_iter().filter(|offset| offset.offset >= 0) {
        image.partition(offset.topic_uuid(), offset.partition)?;
        if let Some(topic) = image.mirrors.topic(&offset.topic).filter(|topic| topic.id == offset.topic_id) {
            let capped = topic.copied_offset(offset.partition, offset.offset, 0..=i64::MAX)?;
            offsets.push(SavedOffset { offset: capped, ..offset });
        }
    }
    source.offsets = offsets;
    Some(source)
}

fn copied_value(offset: SavedOffset) -> OffsetCommitValue {
    // A client would compare the source's epoch with the terms here (mirror rule 9).
    let mut leader_epoch = -1;
    if planted!(SourceEpochCommitted) {
        leader_epoch = offset.leader_epoch;
    }
    OffsetCommitValue {
        topic_id: offset.topic_uuid(),
        offset: offset.offset,
        leader_epoch,
        metadata: offset.metadata,
        commit_timestamp: COPIED,
        expire_timestamp: -1,
    }
}
