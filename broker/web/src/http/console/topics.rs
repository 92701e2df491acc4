//! Topics, their partitions and their settings.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use axum::extract::State;
use futures_util::future::join_all;
use highwater_client::admin::{
    Admin, ChangeMode, ConfigChange, ConfigResource, NewTopic, Operation, PartitionTotal, ResourceType,
};
use highwater_client::{Isolation, StartFrom, Topic};
use highwater_common::json::OffsetText;
use highwater_common::json::console::{self, TopicDetails, TopicList};
use highwater_common::remote::Remote;
use highwater_common::{cleanup, units};
use highwater_core::config::schema::SchemaRules;
use highwater_core::controller::image;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::memory;
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::limits::{KEY_SAMPLE_BYTES, LISTED_PARTITION_BYTES, LISTED_TOPIC_BYTES, PART_WAIT};
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, answer, note_missing, part, required};
use crate::http::Port;
use crate::http::records::search_thread::{self, SearchCores};

/// In DeleteRecords, this offset stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// The offsets and sizes that leaders report for their partitions, by topic and partition.
#[derive(Default)]
struct Logs {
    /// The range from log start to high watermark of each partition.
    offsets: BTreeMap<(String, i32), Range<i64>>,
    /// The size of the leader's replica.
    bytes: BTreeMap<(String, i32), i64>,
    remote: Remote,
    /// The reasons why some partitions are missing although they have a leader.
    missing: BTreeSet<String>,
}

impl Logs {
    /// Asks the leaders for the offsets and sizes of these topics' partitions. Each leader is asked separately, so that
    /// an unresponsive one affects only its own partitions.
    async fn of(admin: &Admin, topics: &[Topic]) -> Self {
        let mut leaders: BTreeMap<i32, BTreeSet<(String, i32)>> = BTreeMap::new();
        for topic in topics {
            for partition in topic.partitions.iter().filter(|partition| partition.leader >= 0) {
                leaders.entry(partition.leader).or_default().insert((topic.name.clone(), partition.index));
            }
        }

        let deadline = Instant::now() + PART_WAIT;
        let answers = join_all(leaders.iter().map(|(leader, partitions)| async move {
            let mut lookups = Vec::new();
            for (topic, index) in partitions {
                lookups.push((topic.clone(), *index, StartFrom::Earliest));
                lookups.push((topic.clone(), *index, StartFrom::Latest));
            }
            let both = async { tokio::try_join!(admin.list_offsets(&lookups), admin.replica_sizes(*leader)) };
            part(deadline, &format!("the partitions that node {leader} leads"), both).await
        }));
        let remote = timeout_at(deadline, Remote::of_topics(admin, topics));
        let (answers, remote) = tokio::join!(answers, remote);

        let mut logs = Self { remote: remote.unwrap_or_default(), ..Self::default() };
        for (answer, partitions) in answers.into_iter().zip(leaders.values()) {
            let Some((offsets, replicas)) = note_missing(answer, &mut logs.missing) else { continue };
            let (bounds, _) = offsets.as_chunks();
            let ranges = bounds.iter().map(|[start, end]| start.offset..end.offset);
            logs.offsets.extend(partitions.iter().cloned().zip(ranges));
            for replica in replicas {
                let key = (replica.topic, replica.partition);
                if partitions.contains(&key) {
                    logs.bytes.insert(key, replica.bytes);
                }
            }
        }
        logs
    }

    /// Returns the number of a partition's offsets that are on the leader's disk, which are those that `bytes`
    /// measures.
    fn local_records(&self, key: &(String, i32)) -> Option<i64> {
        let Range { start, end } = *self.offsets.get(key)?;
        let local_start = self.remote.partitions.get(key).map_or(start, |partition| partition.local_start.max(start));
        Some((end - local_start).max(0))
    }
}

pub(super) async fn list(caller: Caller) -> Answer<TopicList> {
    let admin = caller.client().await?.admin();
    let topics = admin.list_topics().await?;
    let time = caller.server.clock().wall.0;
    let partition_count: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
    let needed_bytes = topics.len() * LISTED_TOPIC_BYTES + partition_count * LISTED_PARTITION_BYTES;
    let _reserved = memory::reserve(needed_bytes)
        .map_err(|error| HttpError::busy(format!("cannot list {} topics: {error}", topics.len())))?;

    let logs = Logs::of(&admin, &topics).await;
    let topics = topics.iter().map(|topic| describe_topic(&caller, topic, &logs)).collect();
    answer(TopicList { topics, time, missing: logs.missing })
}

fn describe_topic(caller: &Caller, topic: &Topic, logs: &Logs) -> console::Topic {
    let node = caller.server.node();
    let may_see_settings = caller.allows(Operation::DescribeConfigs, ResourceType::Topic, &topic.name);
    let config =
        may_see_settings.then(|| node.image().topic_config(&topic.name, node.identity().node_id, node.static_config()));

    let partitions = &topic.partitions;
    let leaderless = partitions.iter().filter(|partition| partition.leader < 0).count();
    let under_replicated = partitions.iter().filter(|partition| partition.isr.len() < partition.replicas.len()).count();

    // A sum is null if the number of any partition is missing.
    let keys: Vec<(String, i32)> = partitions.iter().map(|partition| (topic.name.clone(), partition.index)).collect();
    let end: Option<i64> = keys.iter().map(|key| logs.offsets.get(key).map(|log| log.end)).sum();
    let records: Option<i64> = keys.iter().map(|key| logs.offsets.get(key).map(|log| log.end - log.start)).sum();
    let bytes: Option<i64> = keys.iter().map(|key| logs.bytes.get(key)).sum();
    let local_records: Option<i64> = keys.iter().map(|key| logs.local_records(key)).sum();

    console::Topic {
        name: topic.name.clone(),
        status: topic.into(),
        end: end.map(OffsetText),
        partitions: partitions.len(),
        replicas: partitions.first().map_or(0, |partition| partition.replicas.len()),
        leaderless,
        under_replicated,
        records,
        bytes,
        local_records,
        remote_bytes: logs.remote.bytes_of(&topic.name),
        cleanup: config.as_ref().map(|config| config.cleanup_policy.to_string().replace(',', ", ")),
        retention_ms: config.as_ref().map(|config| config.retention_ms),
        retention_bytes: config.as_ref().map(|config| config.retention_bytes),
    }
}

pub(super) async fn partitions(caller: Caller, query: Query) -> Answer<TopicDetails> {
    let admin = caller.client().await?.admin();
    let name = required(&query, "topic")?;
    let topic = admin.describe_topic(name).await.map_err(|error| match error.code() {
        Some(code @ ErrorCode::UnknownTopicOrPartition) => HttpError::new(code, format!("topic {name} does not exist")),
        _ => error.into(),
    })?;
    let time = caller.server.clock().wall.0;
    let mut logs = Logs::of(&admin, std::slice::from_ref(&topic)).await;

    // These are read after the high watermarks, so only an open transaction makes one of them lower.
    let ends: Vec<_> = logs.offsets.keys().map(|(topic, index)| (topic.clone(), *index, StartFrom::Latest)).collect();
    let admin = admin.isolation(Isolation::ReadCommitted);
    let stable = part(Instant::now() + PART_WAIT, "open transactions", admin.list_offsets(&ends)).await;
    let stable = note_missing(stable, &mut logs.missing).unwrap_or_default();
    let mut open = BTreeMap::new();
    for ((key, log), stable) in logs.offsets.iter().zip(stable) {
        if stable.offset < log.end {
            open.insert(key, OffsetText(stable.offset));
        }
    }

    let mut partitions = Vec::new();
    for partition in &topic.partitions {
        let key = (topic.name.clone(), partition.index);
        let offsets = logs.offsets.get(&key);
        partitions.push(console::Partition {
            index: partition.index,
            leader: (partition.leader >= 0).then_some(partition.leader),
            epoch: partition.leader_epoch,
            status: partition.into(),
            in_sync: partition.isr.clone(),
            start: offsets.map(|log| OffsetText(log.start)),
            end: offsets.map(|log| OffsetText(log.end)),
            open_transaction: open.get(&key).copied(),
            bytes: logs.bytes.get(&key).copied(),
            local_records: logs.local_records(&key),
            remote: logs.remote.partitions.get(&key).map(Into::into),
        });
    }
    answer(TopicDetails {
        status: (&topic).into(),
        partitions,
        time,
        schema_context: SchemaRules::of(caller.server.image().settings(image::ResourceType::Topic, name)).context,
        allowed: allowed::operations(&caller, ResourceType::Topic, name),
        missing: logs.missing,
    })
}

#[derive(Deserialize)]
pub(super) struct Creation {
    topic: String,
    partitions: Option<i32>,
    replicas: Option<i16>,
    settings: Vec<(String, String)>,
}

pub(super) async fn create(caller: Caller, Json(wanted): Json<Creation>) -> Changed {
    // To Kafka, -1 is the default.
    let mut topic = NewTopic::new(wanted.topic)
        .partitions(wanted.partitions.unwrap_or(-1))
        .replication(wanted.replicas.unwrap_or(-1));
    for (name, value) in &wanted.settings {
        topic = topic.config(name, units::setting(name, value).map_err(HttpError::invalid)?);
    }
    caller.client().await?.admin().create_topic(topic, false).await?;
    DONE
}

#[derive(Deserialize)]
pub(super) struct Deletion {
    topic: String,
}

pub(super) async fn delete(caller: Caller, Json(Deletion { topic }): Json<Deletion>) -> Changed {
    caller.client().await?.admin().delete_topic(&topic).await?;
    DONE
}

/// Deletes all records, and keeps the topic with its offsets. A cluster with backups backs the records up first.
pub(super) async fn empty(caller: Caller, Json(Deletion { topic }): Json<Deletion>) -> Changed {
    let admin = caller.client().await?.admin();
    let partitions = admin.describe_topic(&topic).await?.partitions;
    let ends: Vec<_> = partitions.iter().map(|partition| (partition.index, HIGH_WATERMARK)).collect();
    admin.back_up_topic(&topic).await.map_err(|error| not_emptied(&topic, error))?;
    admin.delete_records(&topic, &ends).await?;
    DONE
}

fn not_emptied(topic: &str, error: highwater_client::Error) -> HttpError {
    if error.code() != Some(ErrorCode::KafkaStorageError) {
        return error.into();
    }
    let message = format!(
        "no record is deleted, because the backup failed ({error}). Try again, or empty the topic without a backup: \
         `highwater topic trim {topic} --offset end --no-backup --yes`"
    );
    HttpError::new(ErrorCode::KafkaStorageError, message)
}

#[derive(Deserialize)]
pub(super) struct Growth {
    topic: String,
    total: i32,
}

pub(super) async fn add_partitions(caller: Caller, Json(Growth { topic, total }): Json<Growth>) -> Changed {
    caller.client().await?.admin().create_partitions(&topic, total, ChangeMode::Apply).await?;
    DONE
}

/// Returns the warnings that the console shows before it adds partitions.
pub(super) async fn partition_warnings(State(port): State<Port>, caller: Caller, query: Query) -> Answer<Vec<String>> {
    let topic = required(&query, "topic")?.to_owned();
    let total: i32 = query.number("total")?.ok_or_else(|| HttpError::invalid("the query has no total"))?;

    let work = move |caller: Caller, cores: SearchCores| async move {
        let client = caller.client().await?;
        let totals = [PartitionTotal { topic: &topic, total }];
        let warnings = cleanup::added_partitions_warnings(&client, &totals, &cores).await;
        Ok::<_, HttpError>(warnings.texts)
    };
    answer(search_thread::run(&port, caller, KEY_SAMPLE_BYTES, work).await?)
}

pub(super) async fn settings(caller: Caller, query: Query) -> Answer<Vec<console::Setting>> {
    settings_of(&caller, &ConfigResource::Topic(required(&query, "topic")?.to_owned())).await
}

pub(super) async fn settings_of(caller: &Caller, resource: &ConfigResource) -> Answer<Vec<console::Setting>> {
    let settings = caller.client().await?.admin().describe_configs(resource, None, true).await?;
    answer(settings.iter().map(Into::into).collect())
}

/// Returns a setting's value as it would be stored, with any unit converted to a plain number.
pub(super) async fn preview_setting(_: Caller, query: Query) -> Answer<String> {
    let value = units::setting(required(&query, "name")?, query.get("value").unwrap_or_default());
    answer(value.map_err(HttpError::invalid)?)
}

/// Returns warnings about how many records a topic would delete if a setting got a new value. Without a value, the
/// setting's default is assumed.
pub(super) async fn setting_warnings(caller: Caller, query: Query) -> Answer<Vec<String>> {
    let topic = ConfigResource::Topic(required(&query, "topic")?.to_owned());
    let changes = [config_change(required(&query, "name")?.to_owned(), query.get("value").map(str::to_owned))?];
    let admin = caller.client().await?.admin();
    answer(cleanup::warnings(&admin, &[(&topic, &changes)], caller.server.clock().wall.0).await)
}

#[derive(Deserialize)]
pub(super) struct Setting {
    topic: String,
    name: String,
    /// The new value, or `None` to restore the default.
    value: Option<String>,
}

pub(super) async fn change_setting(caller: Caller, Json(Setting { topic, name, value }): Json<Setting>) -> Changed {
    let change = config_change(name, value)?;
    caller.client().await?.admin().alter_configs(&ConfigResource::Topic(topic), &[change], false).await?;
    DONE
}

/// Returns the config change that sets a value, which may have a unit, or that restores the default for `None`.
pub(super) fn config_change(name: String, value: Option<String>) -> Result<ConfigChange, HttpError> {
    Ok(match value.map(|value| units::setting(&name, &value)) {
        Some(value) => ConfigChange::Set(name, value.map_err(HttpError::invalid)?),
        None => ConfigChange::Unset(name),
    })
}
