//! A promotion begins with one command, and ends when the leader of each partition has reported its end.

use std::collections::BTreeMap;

use prost::Message;

use super::lookup::{CONFLICT, own_topic};
use super::stored::{Mirror, MirroredTopic, Phase};
use crate::controller::change::Change;
use crate::controller::image::Image;
use crate::controller::uuids::uuid_of;
use crate::rejection::Rejection;

/// A request to promote topics of a mirror.
#[derive(Clone, PartialEq, Message)]
pub struct Promotion {
    /// The mirrored topics to promote, each with the number of its partitions that were found to have caught up with
    /// the source.
    #[prost(btree_map = "string, uint32", tag = "1")]
    pub topics: BTreeMap<String, u32>,
    /// Whether these are all the remaining topics, so that the mirror is promoted as a whole and copies no new topics.
    #[prost(bool, tag = "2")]
    pub is_final: bool,
}

/// The promoted partitions that one node reports.
#[derive(Clone, PartialEq, Message)]
pub struct Ends {
    #[prost(message, repeated, tag = "1")]
    pub(super) ends: Vec<PartitionEnd>,
}

/// A promoted partition whose leader has committed the entry that ends mirroring.
#[derive(Clone, PartialEq, Message)]
pub struct PartitionEnd {
    /// The id of the local topic.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// Partition number.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// The offset after the last record that was copied.
    #[prost(int64, tag = "3")]
    pub end: i64,
}

/// Begins a promotion. It is rejected if the mirror has gained a topic or a partition that was not compared with the
/// source (mirror rule 8).
pub(super) fn begin(image: &Image, mirror: &Mirror, promotion: &Promotion) -> Result<Vec<Change>, Rejection> {
    let mut changes = Vec::new();
    for (name, compared) in &promotion.topics {
        let topic = own_topic(image, mirror, name)?;
        let partitions = image.topic(name).expect("its entry goes with it").partitions.len();
        let mut has_grown = usize::try_from(*compared) != Ok(partitions);
        if planted!(NewPartitionPromoted) {
            has_grown = false;
        }
        if !topic.is_copied() {
            continue;
        }
        if has_grown {
            return Err(Rejection::new(CONFLICT, format!("topic {name} has just got more partitions: try again")));
        }

        let phase = Phase::Promoting.into();
        changes.push(MirroredTopic { phase, ends: vec![-1; partitions], ..topic.clone() }.into());
    }

    if promotion.is_final && !mirror.is_promoted {
        let mut left = image.mirrors.topics_of(&mirror.name).filter(|topic| topic.is_copied());
        if let Some(topic) = left.find(|topic| !promotion.topics.contains_key(&topic.name)) {
            return Err(Rejection::new(
                CONFLICT,
                format!("mirror {} has just got topic {}: try again", mirror.name, topic.name),
            ));
        }
        // The offsets of groups are still copied.
        changes.push(
            Mirror { is_promoted: true, is_paused: false, revision: mirror.revision + 1, ..mirror.clone() }.into(),
        );
        // Copied records may name schemas that were not copied, with or without a registry.
        changes.push(image.registry.skip_ids(mirror.random_number()));
    }
    Ok(changes)
}

pub(super) fn note_ends(image: &Image, report: Ends) -> Vec<Change> {
    let mut changed: BTreeMap<&str, MirroredTopic> = BTreeMap::new();
    for PartitionEnd { topic_id, partition, end } in report.ends {
        let Some(local) = image.topic_by_id(uuid_of(&topic_id)) else { continue };
        let Some(topic) = image.mirrors.topic(&local.name) else { continue };
        let Ok(index) = usize::try_from(partition) else { continue };

        let is_unreported = topic.ends.get(index).is_some_and(|known| *known < 0);
        if topic.phase() == Phase::Promoting && is_unreported {
            let updated = changed.entry(&topic.name).or_insert_with(|| MirroredTopic::clone(topic));
            updated.ends[index] = end;
        }
    }

    for topic in changed.values_mut().filter(|topic| topic.ends.iter().all(|end| *end >= 0)) {
        topic.set_phase(Phase::Promoted);
    }
    changed.into_values().map(Change::from).collect()
}
