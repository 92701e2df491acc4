//! New partitions whose first leaders this node does not know yet. Metadata omits them until then, because some clients
//! keep the first metadata that they get, and would wait for a leader for ever.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use highwater_core::controller::image::{Image, Topic};
use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::cluster::leaders::Leaders;
use crate::limits::FIRST_ELECTION_MS;
use crate::node::local::LocalNode;

#[derive(Default)]
pub(crate) struct NewPartitions(Mutex<Additions>);

#[derive(Default)]
struct Additions {
    image: Arc<Image>,
    /// The additions that still lack a leader, oldest first.
    waiting: Vec<Addition>,
}

/// Partitions that were created together, and are listed together.
struct Addition {
    topic: Uuid,
    first_partition: i32,
    /// The partitions that are left to check, from the first one that has never had a leader.
    unchecked: Range<i32>,
    deadline: Monotonic,
}

impl Addition {
    /// Returns `None` unless the topic has more partitions than in the earlier image.
    fn of(topic: &Topic, before: &Image, now: Monotonic) -> Option<Self> {
        let known = before.topic_by_id(topic.id).map_or(0, |known| known.partitions.len());
        let first_partition = topic.partitions.get(known)?.index;
        let last_partition = topic.partitions.last()?.index;
        Some(Self {
            topic: topic.id,
            first_partition,
            unchecked: first_partition..last_partition + 1,
            deadline: now.after_ms(FIRST_ELECTION_MS),
        })
    }

    fn lacks_leader(&mut self, leaders: &Leaders) -> bool {
        let has_had_none = |partition: &i32| {
            leaders.of(self.topic, *partition).is_none() && leaders.former_epoch((self.topic, *partition)).is_none()
        };
        let Some(partition) = self.unchecked.clone().find(has_had_none) else { return false };
        self.unchecked.start = partition;
        true
    }
}

impl NewPartitions {
    /// Returns, by topic id, the first new partition that metadata omits because it has never had a leader. The result
    /// covers every image that the caller read before the call. A partition that has been listed stays listed.
    pub(crate) fn unlisted(&self, local: &LocalNode, now: Monotonic) -> BTreeMap<Uuid, i32> {
        let mut additions = self.0.lock();
        let image = local.image();
        let before = std::mem::replace(&mut additions.image, Arc::clone(&image));

        // The topics that a node finds when it starts or joins are not new.
        if !Arc::ptr_eq(&before, &image) && before.brokers.contains_key(&local.node_id()) {
            let changed = image.topics_changed_since(&before).into_iter().filter_map(|(_, topic)| topic);
            additions.waiting.extend(changed.filter_map(|topic| Addition::of(topic, &before, now)));
        }
        additions
            .waiting
            .retain_mut(|addition| now < addition.deadline && addition.lacks_leader(&local.context.leaders));

        let mut unlisted = BTreeMap::new();
        for addition in &additions.waiting {
            unlisted.entry(addition.topic).or_insert(addition.first_partition);
        }
        unlisted
    }

    /// Panics if the additions are not in the order of their age, or one has nothing left to check.
    pub(crate) fn check_invariants(&self) {
        let additions = self.0.lock();
        assert!(additions.waiting.is_sorted_by_key(|addition| addition.deadline), "additions are out of order");
        for Addition { first_partition, unchecked, .. } in &additions.waiting {
            assert!(*first_partition <= unchecked.start && !unchecked.is_empty(), "an addition waits for no partition");
        }
    }
}
