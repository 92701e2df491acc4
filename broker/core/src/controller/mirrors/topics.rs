//! Creates the topics of a source here, and gives them its partitions and settings.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::CreateTopicsResponse;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use prost::Message;

use super::stored::{Mirror, MirroredTopic};
use crate::config::Settings;
use crate::controller::change::{Change, Kind};
use crate::controller::creation::{self, check_name};
use crate::controller::errors::error_fields;
use crate::controller::image::{Image, ResourceType};
use crate::controller::placement::{AvoidedNodes, Placement};
use crate::controller::topics::duplicates;
use crate::controller::uuids::uuid_of;
use crate::controller::{configs, create_partitions};
use crate::rejection::Rejection;

/// Most topics in one edit.
pub const TOPICS_PER_EDIT: usize = 1000;

/// Some topics of a source.
#[derive(Clone, PartialEq, Message)]
pub struct SourceTopics {
    /// The topics.
    #[prost(message, repeated, tag = "1")]
    pub topics: Vec<SourceTopic>,
}

/// A topic of a source.
#[derive(Clone, PartialEq, Message)]
pub struct SourceTopic {
    /// The topic's name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The topic's id in the source, if that has topic ids.
    #[prost(bytes = "vec", tag = "2")]
    pub source_id: Vec<u8>,
    /// A new id, in case that the topic is created.
    #[prost(bytes = "vec", tag = "3")]
    pub new_id: Vec<u8>,
    /// The number of the topic's partitions.
    #[prost(uint32, tag = "4")]
    pub partitions: u32,
    /// All settings that the mirror wants the local topic to have.
    #[prost(btree_map = "string, string", tag = "5")]
    pub settings: Settings,
}

/// The changes of one edit.
struct TopicsDraft<'a> {
    image: &'a Image,
    mirror: &'a Mirror,
    fixed: &'a Settings,
    placement: Placement<'a>,
    changes: Vec<Change>,
}

impl SourceTopic {
    /// Whether the controller would neither change anything for this topic nor report an error.
    pub fn is_copied(&self, image: &Image, mirror: &Mirror) -> bool {
        let Some(known) = self.known(image, mirror) else { return mirror.is_promoted };
        if !known.is_copied() {
            return true;
        }
        if self.has_grown(image) || self.is_another(known) {
            return false;
        }

        let (local_settings, updated) = self.updated(image, known);
        updated == *known && local_settings == *image.settings(ResourceType::Topic, &self.name)
    }

    /// Finds the mirror's entry for this topic, even if the topic was deleted after its promotion.
    fn known<'a>(&self, image: &'a Image, mirror: &Mirror) -> Option<&'a MirroredTopic> {
        image.mirrors.topics.get(&self.name).filter(|known| known.mirror == mirror.name).map(AsRef::as_ref)
    }

    fn has_grown(&self, image: &Image) -> bool {
        image.topic(&self.name).is_some_and(|topic| topic.partitions.len() < self.partitions as usize)
    }

    /// Whether the source has deleted the known topic and created one with the same name.
    fn is_another(&self, known: &MirroredTopic) -> bool {
        let known_id = known.source_uuid();
        let source_id = uuid_of(&self.source_id);
        !known_id.is_nil() && !source_id.is_nil() && known_id != source_id
    }

    /// Returns the new settings of the local topic, and the mirror's new entry for it. Settings that an operator has
    /// changed are kept.
    fn updated(&self, image: &Image, known: &MirroredTopic) -> (Settings, MirroredTopic) {
        // A local setting is an operator's unless it has the value that the mirror gave it.
        let mut local_settings = image.settings(ResourceType::Topic, &self.name).clone();
        local_settings.retain(|name, value| known.settings.get(name) != Some(value));

        let mut settings = self.settings.clone();
        settings.retain(|name, _| !local_settings.contains_key(name));
        local_settings.extend(settings.clone());

        // An upgrade of the source may give its topics ids.
        let is_first_id = known.source_uuid().is_nil() && !uuid_of(&self.source_id).is_nil();
        let source_id = if is_first_id { self.source_id.clone() } else { known.source_id.clone() };
        (local_settings, MirroredTopic { settings, source_id, ..known.clone() })
    }
}

pub(super) fn copy(
    image: &Image,
    mirror: &Mirror,
    source: &SourceTopics,
    fixed: &Settings,
    avoided: &AvoidedNodes,
) -> Result<(Vec<Change>, CreateTopicsResponse), Rejection> {
    image.check_not_restoring()?;
    let names = source.topics.iter().map(|topic| topic.name.as_str());
    if source.topics.len() > TOPICS_PER_EDIT || !duplicates(names).is_empty() {
        let message = format!("a request can name at most {TOPICS_PER_EDIT} topics of a mirror, and each only once");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }

    let placement = Placement::of(image).avoiding(avoided).for_any_number_of_partitions();
    let mut draft = TopicsDraft { image, mirror, fixed, placement, changes: Vec::new() };
    let mut results = Vec::new();
    for topic in &source.topics {
        let copied = match topic.known(image, mirror) {
            None if mirror.is_promoted => Ok(()),
            None => draft.create(topic),
            Some(known) if known.is_copied() => draft.update(topic, known),
            Some(_) => Ok(()),
        };
        let (error_code, error_message) = match copied {
            Ok(()) => (0, None),
            Err(rejection) => error_fields(rejection),
        };
        let name = topic.name.clone();
        results.push(CreatableTopicResult { name, error_code, error_message, ..CreatableTopicResult::default() });
    }

    if draft.placement.next_replica != image.next_replica {
        draft.changes.push(Kind::NextReplica(draft.placement.next_replica).into());
    }
    let response = CreateTopicsResponse { topics: results, ..CreateTopicsResponse::default() };
    Ok((draft.changes, response))
}

impl TopicsDraft<'_> {
    fn create(&mut self, topic: &SourceTopic) -> Result<(), Rejection> {
        let SourceTopic { name, source_id, settings, .. } = topic.clone();
        let id = uuid_of(&topic.new_id);
        check_name(self.image, &name)?;
        if id.is_nil() || self.image.topic_by_id(id).is_some() {
            return Err(Rejection::new(ErrorCode::InvalidRequest, format!("topic {name} cannot get the id {id}")));
        }

        let configs =
            settings.clone().into_iter().map(|(name, value)| CreatableTopicConfig { name, value: Some(value) });
        let request = CreatableTopic {
            name: name.clone(),
            num_partitions: i32::try_from(topic.partitions).unwrap_or(i32::MAX),
            replication_factor: -1,
            configs: configs.collect(),
            ..CreatableTopic::default()
        };
        let created = creation::create_one(self.image, &request, id, self.fixed, &mut self.placement)?;
        self.changes.extend(created);

        let mirror = self.mirror.name.clone();
        let id = topic.new_id.clone();
        self.changes.push(MirroredTopic { name, mirror, id, source_id, settings, ..MirroredTopic::default() }.into());
        Ok(())
    }

    /// Gives an existing topic the partitions and settings of the source. New partitions are added even if a setting is
    /// rejected.
    fn update(&mut self, topic: &SourceTopic, known: &MirroredTopic) -> Result<(), Rejection> {
        let name = &topic.name;
        if topic.is_another(known) {
            let was = known.source_uuid();
            let is = uuid_of(&topic.source_id);
            let message = format!("topic {name} was created again in the source: its id was {was}, and is now {is}");
            return Err(Rejection::new(ErrorCode::InconsistentTopicId, message));
        }
        if topic.has_grown(self.image) {
            let count = i32::try_from(topic.partitions).unwrap_or(i32::MAX);
            let request = CreatePartitionsTopic { name: name.clone(), count, assignments: None };
            let grown = create_partitions::with_new_partitions(self.image, &request, &mut self.placement)?;
            self.changes.push(Kind::Topic(grown).into());
        }

        let (local_settings, updated) = topic.updated(self.image, known);
        self.changes.extend(configs::replace_of_topic(self.image, self.fixed, name, &local_settings)?);
        if updated != *known {
            self.changes.push(updated.into());
        }
        Ok(())
    }
}
