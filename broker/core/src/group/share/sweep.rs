//! Removal of what nobody needs any more: the groups of deleted subscriptions, the queues of deleted topics, and leftovers.

use std::collections::BTreeSet;

use highwater_protocol::ids::Monotonic;

use crate::controller::image::Image;
use crate::group::{Decision, Group, GroupMachine, MAX_CHANGES_PER_BATCH};
use crate::machine::LeaderContext;
use crate::record::Change;

/// The pause after a sweep has filled a log entry with tombstones, so that the coordinator can serve requests in
/// between.
const PAUSE_MS: u64 = 10;

/// The group ids that may have obsolete records to delete. This is soft state: a new leader checks all group ids.
#[derive(Default)]
pub(in crate::group) struct Sweeps {
    ids: BTreeSet<String>,
    not_before: Monotonic,
}

impl Sweeps {
    pub(in crate::group) fn deadline(&self) -> Option<Monotonic> {
        (!self.ids.is_empty()).then_some(self.not_before)
    }

    pub(super) fn add(&mut self, id: &str) {
        self.ids.insert(id.to_owned());
    }
}

impl GroupMachine {
    /// Schedules the sweeps that the previous leader may have left undone.
    pub(in crate::group) fn resume_sweeps(&mut self, image: &Image) {
        let with_leftovers = self.queues.ids().filter(|id| self.queues_of(id).leftovers(id).next().is_some());
        self.soft.sweeps.ids = with_leftovers.cloned().collect();
        self.note_deletions(image);
    }

    /// Schedules a sweep of the groups whose subscription or topics were deleted.
    pub(in crate::group) fn note_deletions(&mut self, image: &Image) {
        for (id, group) in &self.groups {
            let Group::Share(group) = group else { continue };
            let has_lost_topic = self.queues.of(id, Some(group)).deleted_topics(image).next().is_some();
            if has_lost_topic || group.is_left_behind(id, image) {
                self.soft.sweeps.add(id);
            }
        }
    }

    /// Writes tombstones for obsolete share group records, as many as fit into one log entry. Groups are deleted first,
    /// because a new subscription may be waiting to use the group id.
    pub(in crate::group) fn sweep(&mut self, at: &LeaderContext<'_>, out: &mut Decision) {
        let image = &at.cluster.image;
        let mut ids = std::mem::take(&mut self.soft.sweeps.ids);
        let left_behind = ids.iter().filter(|id| {
            let group = self.groups.get(*id).and_then(Group::as_share);
            group.is_some_and(|group| group.is_left_behind(id, image))
        });
        for id in left_behind.take(MAX_CHANGES_PER_BATCH) {
            self.remove_share_group(id, out);
        }

        if out.changes.is_empty() {
            // An id stays until nothing is found, because each tombstone may turn further records into leftovers.
            ids.retain(|id| {
                let before = out.changes.len();
                let changes_left = MAX_CHANGES_PER_BATCH.saturating_sub(before);
                if changes_left == 0 {
                    return true;
                }

                let queues = self.queues_of(id);
                let deleted = queues.deleted_topics(image).map(|topic_id| Change::share_topic(id, topic_id, None));
                out.changes.extend(deleted.chain(queues.leftovers(id)).take(changes_left));
                out.changes.len() > before
            });
        }

        self.soft.sweeps.ids = ids;
        if out.changes.len() >= MAX_CHANGES_PER_BATCH {
            self.soft.sweeps.not_before = at.now.after_ms(PAUSE_MS);
        }
    }
}
