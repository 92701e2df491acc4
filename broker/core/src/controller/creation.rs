//! CreateTopics, and the creation of topics for coordinators, mirrors and restores.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use highwater_protocol::message::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use highwater_protocol::message::{CreateTopicsRequest, CreateTopicsResponse};
use uuid::Uuid;

use super::change::{Change, Kind, PartitionChange, TopicChange};
use super::configs::check_delay;
use super::errors::error_fields;
use super::image::{Image, ResourceType};
use super::placement::{Placement, check_new_partition};
use super::topics::{check_topic_name, duplicates, is_internal};
use super::{prefix_limits, tiering};
use crate::config::declared::broker::{
    DEFAULT_REPLICATION_FACTOR, NUM_PARTITIONS, OFFSETS_TOPIC_NUM_PARTITIONS, OFFSETS_TOPIC_REPLICATION_FACTOR,
    OFFSETS_TOPIC_SEGMENT_BYTES, TRANSACTION_STATE_LOG_NUM_PARTITIONS, TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
    TRANSACTION_STATE_LOG_SEGMENT_BYTES,
};
use crate::config::declared::topic::{CLEANUP_POLICY, COMPRESSION_TYPE, SEGMENT_BYTES};
use crate::config::describe::{ResourceSettings, Source};
use crate::config::topic::check_together;
use crate::config::{Setting, Settings, table};
use crate::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::rejection::Rejection;

/// Default number of replicas, so that a partition survives the loss of one. With fewer brokers, the missing replicas
/// are added when brokers join.
const DEFAULT_REPLICAS: usize = 3;

/// Whether a topic is new, or is restored from a backup.
#[derive(Clone, Copy)]
enum TopicOrigin {
    New,
    Backup,
}

pub(super) fn create(
    image: &Image,
    request: &CreateTopicsRequest,
    ids: &[Uuid],
    fixed: &Settings,
    placement: Placement<'_>,
) -> (Vec<Change>, CreateTopicsResponse) {
    create_all(image, request, ids, fixed, placement, |name| {
        check_name(image, name)?;
        image.check_not_restoring()
    })
}

/// Returns the changes that create a topic from a backup, with its original id and target replication factor. Its name
/// may collide with other names in the backup, as the names within one request may.
pub(super) fn create_restored(
    image: &Image,
    topic: &CreatableTopic,
    (id, target_replicas): (Uuid, u32),
    fixed: &Settings,
    mut placement: Placement<'_>,
) -> Result<Vec<Change>, Rejection> {
    check_free_name(image, &topic.name)?;
    let new = new_topic(image, topic, TopicOrigin::Backup, fixed, &mut placement)?;
    let mut changes = vec![Kind::Topic(TopicChange { id: id.as_bytes().to_vec(), target_replicas, ..new }).into()];
    changes.extend(settings_of(topic));
    changes.push(Kind::NextReplica(placement.next_replica).into());
    Ok(changes)
}

/// Returns the changes that create a topic whose name was checked. The caller stores the next replica number.
pub(super) fn create_one(
    image: &Image,
    topic: &CreatableTopic,
    id: Uuid,
    fixed: &Settings,
    placement: &mut Placement<'_>,
) -> Result<Vec<Change>, Rejection> {
    let new =
        TopicChange { id: id.as_bytes().to_vec(), ..new_topic(image, topic, TopicOrigin::New, fixed, placement)? };
    let mut changes = vec![Kind::Topic(new).into()];
    changes.extend(settings_of(topic));
    Ok(changes)
}

fn settings_of(topic: &CreatableTopic) -> impl Iterator<Item = Change> {
    topic.configs.iter().map(|config| Change::set(ResourceType::Topic, &topic.name, &config.name, config.value.clone()))
}

fn create_all(
    image: &Image,
    request: &CreateTopicsRequest,
    ids: &[Uuid],
    fixed: &Settings,
    mut placement: Placement<'_>,
    check_name: impl Fn(&str) -> Result<(), Rejection>,
) -> (Vec<Change>, CreateTopicsResponse) {
    let mut changes = Vec::new();
    let mut results = Vec::new();
    let repeated = duplicates(request.topics.iter().map(|topic| topic.name.as_str()));
    let mut seen = BTreeSet::new();
    let mut ids = ids.iter();
    for topic in &request.topics {
        let created = if repeated.contains(topic.name.as_str()) {
            if !seen.insert(topic.name.as_str()) {
                continue;
            }
            Err(Rejection::new(
                ErrorCode::InvalidRequest,
                format!("topic {} appears more than once in the request", topic.name),
            ))
        } else {
            check_name(&topic.name).and_then(|()| new_topic(image, topic, TopicOrigin::New, fixed, &mut placement))
        };

        match created {
            Ok(mut change) => {
                let id = ids.next().copied().unwrap_or_default();
                change.id = id.as_bytes().to_vec();
                results.push(topic_result(image, topic, &change, id, fixed));
                if !request.validate_only {
                    changes.push(Kind::Topic(change).into());
                    changes.extend(settings_of(topic));
                }
            }
            Err(rejection) => {
                let (error_code, error_message) = error_fields(rejection);
                let name = topic.name.clone();
                results.push(CreatableTopicResult { name, error_code, error_message, ..Default::default() });
            }
        }
    }

    if !changes.is_empty() {
        changes.push(Kind::NextReplica(placement.next_replica).into());
    }
    (changes, CreateTopicsResponse { topics: results, ..CreateTopicsResponse::default() })
}

impl Image {
    /// Returns the replication factor that a new topic gets if neither the request nor the settings name one.
    pub fn default_replicas(&self) -> usize {
        DEFAULT_REPLICAS.min(self.staying_brokers().count()).max(1)
    }
}

/// A topic whose partition leaders are coordinators, and the settings that apply when it is created.
pub(super) struct CoordinatorTopic {
    name: &'static str,
    partitions: Setting<i32>,
    replication_factor: Setting<i16>,
    segment_bytes: Setting<i32>,
}

pub(super) const OFFSETS: CoordinatorTopic = CoordinatorTopic {
    name: OFFSETS_TOPIC,
    partitions: OFFSETS_TOPIC_NUM_PARTITIONS,
    replication_factor: OFFSETS_TOPIC_REPLICATION_FACTOR,
    segment_bytes: OFFSETS_TOPIC_SEGMENT_BYTES,
};

pub(super) const TRANSACTIONS: CoordinatorTopic = CoordinatorTopic {
    name: TRANSACTIONS_TOPIC,
    partitions: TRANSACTION_STATE_LOG_NUM_PARTITIONS,
    replication_factor: TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
    segment_bytes: TRANSACTION_STATE_LOG_SEGMENT_BYTES,
};

/// Creates a topic for coordinators. Missing replicas are added when brokers join.
pub(super) fn create_coordinator_topic(
    image: &Image,
    topic: &CoordinatorTopic,
    id: Uuid,
    fixed: &Settings,
    placement: Placement<'_>,
) -> (Vec<Change>, CreateTopicsResponse) {
    let target_replicas = topic.replication_factor.unsigned(fixed) as usize;
    let settings = [
        (CLEANUP_POLICY.name(), "compact".to_owned()),
        (COMPRESSION_TYPE.name(), "producer".to_owned()),
        (SEGMENT_BYTES.name(), topic.segment_bytes.get(fixed).to_string()),
    ];
    let configs = settings.map(|(name, value)| CreatableTopicConfig { name: name.to_owned(), value: Some(value) });
    let topic = CreatableTopic {
        name: topic.name.to_owned(),
        num_partitions: topic.partitions.get(fixed),
        replication_factor: i16::try_from(target_replicas.min(image.alive_brokers())).unwrap_or(i16::MAX),
        configs: configs.into(),
        ..CreatableTopic::default()
    };

    let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    let (mut changes, reply) = create_all(image, &request, &[id], fixed, placement, |name| check_absent(image, name));
    for change in &mut changes {
        if let Some(Kind::Topic(topic)) = &mut change.kind {
            topic.target_replicas = u32::try_from(target_replicas).unwrap_or(u32::MAX);
        }
    }
    (changes, reply)
}

fn new_topic(
    image: &Image,
    topic: &CreatableTopic,
    origin: TopicOrigin,
    fixed: &Settings,
    placement: &mut Placement<'_>,
) -> Result<TopicChange, Rejection> {
    let mut settings = Settings::new();
    for config in &topic.configs {
        let value = checked_setting(&config.name, config.value.as_deref())
            .map_err(|reason| Rejection::new(ErrorCode::InvalidConfig, reason))?;
        settings.insert(config.name.clone(), value);
    }
    check_together(&settings).map_err(|reason| Rejection::new(ErrorCode::InvalidConfig, reason))?;
    check_delay(image, &settings, fixed)?;
    tiering::check_topic(image, &Settings::new(), &settings, fixed)?;

    let (count, replication_factor) = match topic.assignments.iter().map(|assigned| assigned.broker_ids.len()).max() {
        Some(replication_factor) => (topic.assignments.len(), replication_factor),
        None => partition_and_replica_counts(image, topic, fixed, placement)?,
    };
    match origin {
        TopicOrigin::New => {
            prefix_limits::check_settings(image, &topic.name, None, &settings, fixed)?;
            prefix_limits::check_replicas(image, &topic.name, replication_factor)?;
            placement.of_prefixes.add(image, &topic.name, count)?;
        }
        // A whole cluster comes back as it was, also where it was above a limit.
        TopicOrigin::Backup if image.is_restoring() => {}
        // No bound applies, because a shorter retention would delete the records that are wanted back.
        TopicOrigin::Backup => placement.of_prefixes.add(image, &topic.name, count)?,
    }

    placement.start_topic(&[]);
    placement.reserve(count, replication_factor)?;
    let partitions = if topic.assignments.is_empty() {
        (0..count).map(|_| placement.new_partition(replication_factor)).collect()
    } else {
        assigned_partitions(image, topic, placement)?
    };

    let is_default = topic.assignments.is_empty() && requested_replicas(topic, fixed).is_none();
    let may_grow = is_default && prefix_limits::check_replicas(image, &topic.name, DEFAULT_REPLICAS).is_ok();
    let target_replicas = if may_grow { u32::try_from(DEFAULT_REPLICAS).unwrap_or(u32::MAX) } else { 0 };
    Ok(TopicChange { name: topic.name.clone(), partitions, target_replicas, ..TopicChange::default() })
}

/// Checks a setting of a new topic, and returns the canonical spelling of its value.
fn checked_setting(name: &str, value: Option<&str>) -> Result<String, String> {
    let value = value.ok_or_else(|| format!("Null value not supported for topic configs: {name}"))?;
    let def = table::TOPIC.find(name).ok_or_else(|| format!("Unknown topic config name: {name}"))?;
    def.check(value)
}

/// Returns the replication factor of the request, or of the broker's settings.
fn requested_replicas(topic: &CreatableTopic, fixed: &Settings) -> Option<usize> {
    match topic.replication_factor {
        -1 => DEFAULT_REPLICATION_FACTOR.if_set(fixed).map(|count| count.unsigned_abs() as usize),
        replication_factor => Some(usize::try_from(replication_factor).unwrap_or(0)),
    }
}

/// Returns how many partitions and replicas a topic without an assignment gets; -1 asks for the default. Fenced brokers
/// count as well: a topic on only two of three brokers would lose its majority with either of them.
fn partition_and_replica_counts(
    image: &Image,
    topic: &CreatableTopic,
    fixed: &Settings,
    placement: &Placement<'_>,
) -> Result<(usize, usize), Rejection> {
    let replication_factor = requested_replicas(topic, fixed).unwrap_or_else(|| image.default_replicas());
    if replication_factor == 0 {
        let message = "Replication factor must be larger than 0, or -1 to use the default value.".to_owned();
        return Err(Rejection::new(ErrorCode::InvalidReplicationFactor, message));
    }

    let requested = match topic.num_partitions {
        -1 => NUM_PARTITIONS.get(fixed),
        count => count,
    };
    let count = usize::try_from(requested).unwrap_or(0);
    if count == 0 {
        let message = "Number of partitions was set to an invalid non-positive value.".to_owned();
        return Err(Rejection::new(ErrorCode::InvalidPartitions, message));
    }

    placement.check_replication_factor(replication_factor)?;
    Ok((count, replication_factor))
}

fn assigned_partitions(
    image: &Image,
    topic: &CreatableTopic,
    placement: &mut Placement<'_>,
) -> Result<Vec<PartitionChange>, Rejection> {
    if topic.num_partitions != -1 || topic.replication_factor != -1 {
        let what = if topic.replication_factor != -1 { "replication factor" } else { "number of partitions" };
        let message = format!("A manual partition assignment was specified, but the {what} was not set to -1.");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }

    let mut by_index = BTreeMap::new();
    let mut replication_factor = None;
    for assignment in &topic.assignments {
        if by_index.insert(assignment.partition_index, &assignment.broker_ids).is_some() {
            let message =
                format!("Found multiple manual partition assignments for partition {}", assignment.partition_index);
            return Err(Rejection::new(ErrorCode::InvalidReplicaAssignment, message));
        }
        check_new_partition(image, &assignment.broker_ids, replication_factor)?;
        replication_factor = Some(assignment.broker_ids.len());
    }

    let mut partitions = Vec::new();
    for (expected, (index, brokers)) in (0..).zip(by_index) {
        if index != expected {
            let message = "partitions should be a consecutive 0-based integer sequence".to_owned();
            return Err(Rejection::new(ErrorCode::InvalidReplicaAssignment, message));
        }
        placement.check_memory(brokers)?;
        partitions.push(placement.new_partition_on(brokers));
    }
    Ok(partitions)
}

/// Returns the result for a new topic, with all its settings.
fn topic_result(
    image: &Image,
    topic: &CreatableTopic,
    change: &TopicChange,
    id: Uuid,
    fixed: &Settings,
) -> CreatableTopicResult {
    let node = image.brokers.keys().next().copied().unwrap_or(-1);
    let broker = image.broker_settings(node, fixed);
    let own: Settings =
        topic.configs.iter().filter_map(|config| Some((config.name.clone(), config.value.clone()?))).collect();

    let mut configs = Vec::new();
    for def in table::TOPIC.iter() {
        let in_force = ResourceSettings::of_topic(&own, broker).describe(def).into_iter().next();
        configs.push(CreatableTopicConfigs {
            name: def.name.to_owned(),
            config_source: in_force.as_ref().map_or(Source::Default, |setting| setting.source).number(),
            value: in_force.and_then(|setting| setting.value),
            read_only: false,
            is_sensitive: false,
        });
    }

    CreatableTopicResult {
        name: topic.name.clone(),
        topic_id: id,
        error_code: 0,
        error_message: None,
        num_partitions: i32::try_from(change.partitions.len()).unwrap_or(i32::MAX),
        replication_factor: change
            .partitions
            .first()
            .map_or(-1, |partition| i16::try_from(partition.replicas.len()).unwrap_or(i16::MAX)),
        configs: Some(configs),
        ..CreatableTopicResult::default()
    }
}

/// Checks the name of a new topic. As in Kafka, the names in one request may collide with each other.
pub(super) fn check_name(image: &Image, name: &str) -> Result<(), Rejection> {
    check_free_name(image, name)?;
    match image.summary.colliding(name) {
        None => Ok(()),
        Some(other) => Err(Rejection::new(
            ErrorCode::InvalidTopicException,
            format!("Topic '{name}' collides with existing topic: {other}"),
        )),
    }
}

/// Checks that a name is valid, and neither reserved nor in use.
pub(super) fn check_free_name(image: &Image, name: &str) -> Result<(), Rejection> {
    check_topic_name(name)?;
    if is_internal(name) {
        return Err(Rejection::new(
            ErrorCode::InvalidRequest,
            format!("Creation of internal topic {name} is prohibited."),
        ));
    }
    check_absent(image, name)
}

pub(super) fn check_absent(image: &Image, name: &str) -> Result<(), Rejection> {
    match image.topic(name) {
        Some(_) => Err(Rejection::new(ErrorCode::TopicAlreadyExists, format!("Topic '{name}' already exists."))),
        None => Ok(()),
    }
}
