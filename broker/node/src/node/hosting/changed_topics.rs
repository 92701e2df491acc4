//! What a new image changes for the replicas of this node. With 10,000 topics, creating or deleting one must not
//! require a look at every replica.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use highwater_core::controller::image::{Image, ResourceType, Topic};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use uuid::Uuid;

/// The difference between two images.
pub(crate) struct ChangedTopics<'a> {
    /// New topics, and topics whose partitions or settings have changed. The offsets topic is always included, because
    /// group coordinators need every new image.
    pub(crate) topics: Vec<&'a Arc<Topic>>,
    /// Whether partitions may be gone or have other replicas.
    pub(crate) removes: bool,
    /// The topics whose partitions may be gone or have other replicas. `None` stands for all topics.
    replaced: Option<BTreeSet<Uuid>>,
}

impl<'a> ChangedTopics<'a> {
    /// Compares an image with the previous one. Without a previous one, everything has changed.
    pub(crate) fn since(before: Option<&Image>, image: &'a Image, node_id: i32) -> Self {
        let Some(before) = before.filter(|before| has_same_settings(before, image, node_id)) else {
            return Self { topics: image.topics().collect(), removes: true, replaced: None };
        };
        let mut names = BTreeSet::from([OFFSETS_TOPIC]);
        names.extend(image.settings_changed_since(before, ResourceType::Topic));
        names.extend(image.mirrors.topics_changed_since(&before.mirrors));
        for prefix in image.limits.changed_since(&before.limits) {
            names.extend(image.topics_with_prefix(prefix).map(|topic| topic.name.as_str()));
        }
        let mut replaced = BTreeSet::new();
        for (old, new) in image.topics_changed_since(before) {
            if let Some(old) = old {
                replaced.insert(old.id);
            }
            if let Some(new) = new {
                names.insert(new.name.as_str());
            }
        }
        let topics = names.into_iter().filter_map(|name| image.topic(name)).collect();
        Self { topics, removes: !replaced.is_empty(), replaced: Some(replaced) }
    }

    /// Whether partitions of a topic may be gone or have other replicas.
    pub(crate) fn may_remove(&self, topic: Uuid) -> bool {
        self.replaced.as_ref().is_none_or(|replaced| replaced.contains(&topic))
    }

    /// Returns the topics whose partitions may be gone or have other replicas, in order.
    pub(crate) fn removable(&self) -> Vec<RangeInclusive<Uuid>> {
        match &self.replaced {
            Some(replaced) => replaced.iter().map(|topic| *topic..=*topic).collect(),
            None => vec![Uuid::nil()..=Uuid::max()],
        }
    }
}

fn has_same_settings(before: &Image, image: &Image, node_id: i32) -> bool {
    // The configuration of a topic also says which formats it may write.
    if before.features != image.features {
        return false;
    }
    ["", &node_id.to_string()]
        .iter()
        .all(|name| before.settings(ResourceType::Broker, name) == image.settings(ResourceType::Broker, name))
}
