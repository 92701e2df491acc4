//! Topics: create, delete, list and describe them, add partitions, delete records.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_partitions_request::{CreatePartitionsRequest, CreatePartitionsTopic};
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use highwater_protocol::message::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use highwater_protocol::message::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::results::{in_order, only};
use super::{Admin, ChangeMode, TIMEOUT_MS};
use crate::cluster::{Needs, RETRY_BACKOFF, Topic};
use crate::error::{Error, Kind, Result, check_code, no_partition};

/// A topic to create.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(admin: Admin) -> Result<()> {
/// let topic = NewTopic::new("customers").partitions(6).replication(3).config("cleanup.policy", "compact");
/// admin.create_topic(topic, false).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use]
pub struct NewTopic {
    name: String,
    partitions: i32,
    replication: i16,
    configs: Vec<(String, String)>,
}

impl NewTopic {
    /// Creates a description with the broker's default number of partitions and replicas.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), partitions: -1, replication: -1, configs: Vec::new() }
    }

    /// Sets the number of partitions.
    pub fn partitions(mut self, partitions: i32) -> Self {
        self.partitions = partitions;
        self
    }

    /// Sets the number of replicas of each partition.
    pub fn replication(mut self, replicas: i16) -> Self {
        self.replication = replicas;
        self
    }

    /// Adds a setting.
    pub fn config(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.configs.push((key.into(), value.into()));
        self
    }
}

/// The number of partitions that a topic is to have, for [`Admin::grow_topics`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PartitionTotal<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// The number of partitions afterwards, including the present ones.
    pub total: i32,
}

impl Admin {
    /// Creates a topic. With `dry_run`, only checks whether that is possible.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// match admin.create_topic(NewTopic::new("orders").partitions(6), false).await {
    ///     Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => println!("the topic exists already"),
    ///     result => result?,
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn create_topic(&self, topic: NewTopic, dry_run: bool) -> Result<()> {
        only(self.create_topics(&[&topic], ChangeMode::dry_run_if(dry_run)).await?)
    }

    /// Creates several topics with one request, and returns the result of each. Brokers accept 10,000 partitions in a request.
    pub async fn create_topics(&self, topics: &[&NewTopic], mode: ChangeMode) -> Result<Vec<Result<()>>> {
        let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
        let topics = topics.iter().map(|topic| creatable_topic(topic)).collect();
        let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: mode.is_dry_run() };

        let quota = QuotaWait::start();
        let response = loop {
            let response = self.client.call_controller(&request).await?;
            let codes = response.topics.iter().map(|result| result.error_code).collect();
            if !quota.has_waited(codes, response.throttle_time_ms).await {
                break response;
            }
        };

        let results = response.topics.into_iter().map(|result| (result.name, result.error_code, result.error_message));
        Ok(self.topic_results(&names, results.collect(), "creating topic", Operation::Create))
    }

    /// Converts the names, error codes and messages of a response into one result for each topic, in the order of
    /// `names`.
    fn topic_results(
        &self,
        names: &[String],
        results: Vec<(String, i16, Option<String>)>,
        doing: &str,
        operation: Operation,
    ) -> Vec<Result<()>> {
        let results = in_order(names, results, |(name, _, _)| name.clone()).into_iter().zip(names);
        let checked = results.map(|(result, name)| {
            let (_, code, message) = result?;
            check_code(code, || format!("{doing} {name}"), message.as_deref()).needs(&self.client, operation, name)
        });
        checked.collect()
    }

    /// Deletes a topic. If the cluster has backups and the last one fails, the topic stays, and this returns an error.
    /// [`Self::delete_topic_without_backup`] deletes it anyway.
    pub async fn delete_topic(&self, name: &str) -> Result<()> {
        only(self.delete_topics(&[name.to_owned()]).await?)
    }

    /// Deletes several topics with one request, and returns the result of each.
    pub async fn delete_topics(&self, names: &[String]) -> Result<Vec<Result<()>>> {
        let results = self.call_delete_topics(names).await?;
        Ok(self.topic_results(names, results, "deleting topic", Operation::Delete))
    }

    /// Deletes a topic like [`Self::delete_topic`], and returns the broker's warning, if any. Highwater 0.5.0 deletes a
    /// topic even if its final backup fails, and the warning then gives the reason for that failure.
    pub async fn delete_topic_with_warning(&self, name: &str) -> Result<Option<String>> {
        let names = [name.to_owned()];
        let results = self.call_delete_topics(&names).await?;
        let warning = results.iter().find_map(|(_, _, message)| message.clone()).filter(|message| !message.is_empty());
        only(self.topic_results(&names, results, "deleting topic", Operation::Delete))?;
        Ok(warning)
    }

    /// Returns the name, the error code and the message of each topic.
    async fn call_delete_topics(&self, names: &[String]) -> Result<Vec<(String, i16, Option<String>)>> {
        let quota = QuotaWait::start();
        let response = loop {
            let response = self.client.call_controller_versioned(|version| delete_request(names, version)).await?;
            let codes = response.responses.iter().map(|result| result.error_code).collect();
            if !quota.has_waited(codes, response.throttle_time_ms).await {
                break response;
            }
        };

        let results = response.responses.into_iter();
        Ok(results.map(|result| (result.name.unwrap_or_default(), result.error_code, result.error_message)).collect())
    }

    /// Returns all topics, ordered by name.
    pub async fn list_topics(&self) -> Result<Vec<Topic>> {
        let (metadata, _) = self.client.refresh_metadata(None, false).await?;
        let mut topics: Vec<Topic> = metadata.topics.into_values().collect();
        topics.sort_by(|topic, other| topic.name.cmp(&other.name));
        Ok(topics)
    }

    /// Returns a topic. Fails if it does not exist.
    pub async fn describe_topic(&self, name: &str) -> Result<Topic> {
        let (mut metadata, errors) = self.client.refresh_metadata(Some(&[name]), false).await?;
        if let Some(topic) = metadata.topics.remove(name) {
            return Ok(topic);
        }

        let code = errors.first().map_or(ErrorCode::UnknownTopicOrPartition, |(_, code)| *code);
        Err(Error::broker(code, &format!("topic {name}"), None).needs(&self.client, Operation::Describe, name))
    }

    /// Adds partitions to a topic until it has `total`. A dry run only checks whether that is possible.
    pub async fn create_partitions(&self, name: &str, total: i32, mode: ChangeMode) -> Result<()> {
        only(self.grow_topics(&[PartitionTotal { topic: name, total }], mode).await?)
    }

    /// Does what [`Admin::create_partitions`] does for several topics with one request, and returns the result of each.
    pub async fn grow_topics(&self, totals: &[PartitionTotal<'_>], mode: ChangeMode) -> Result<Vec<Result<()>>> {
        let mut names = Vec::new();
        let mut topics = Vec::new();
        for &PartitionTotal { topic: name, total: count } in totals {
            names.push(name.to_owned());
            topics.push(CreatePartitionsTopic { name: name.to_owned(), count, assignments: None });
        }
        let request = CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: mode.is_dry_run() };

        let quota = QuotaWait::start();
        let response = loop {
            let response = self.client.call_controller(&request).await?;
            let codes = response.results.iter().map(|result| result.error_code).collect();
            if !quota.has_waited(codes, response.throttle_time_ms).await {
                break response;
            }
        };

        let results = response.results.into_iter().map(|result| (result.name, result.error_code, result.error_message));
        Ok(self.topic_results(&names, results.collect(), "adding partitions to", Operation::Alter))
    }

    /// Deletes the records below an offset in each of these partitions; -1 means the end. Returns the new log start of
    /// each.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Delete offsets 0 to 99 of partition 0, and all records of partition 1.
    /// for (partition, start) in admin.delete_records("orders", &[(0, 100), (1, -1)]).await? {
    ///     println!("partition {partition} now starts at {start}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn delete_records(&self, name: &str, before: &[(i32, i64)]) -> Result<Vec<(i32, i64)>> {
        let topic = self.describe_topic(name).await?;
        let mut leaders: BTreeMap<i32, Vec<DeleteRecordsPartition>> = BTreeMap::new();
        for (partition, offset) in before {
            let leader = topic.leader_of(*partition)?;
            let wanted = DeleteRecordsPartition { partition_index: *partition, offset: *offset };
            leaders.entry(leader).or_default().push(wanted);
        }
        let mut starts = Vec::new();
        for (leader, partitions) in leaders {
            let topics = vec![DeleteRecordsTopic { name: name.to_owned(), partitions }];
            let response = self.client.call(leader, &DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS }).await?;
            for result in response.topics.into_iter().flat_map(|topic| topic.partitions) {
                let index = result.partition_index;
                let detail = match ErrorCode::from_number(result.error_code) {
                    ErrorCode::PolicyViolation => Some(
                        "a compacted topic keeps its records unless its cleanup.policy also has delete, and a mirrored topic follows its source",
                    ),
                    ErrorCode::OffsetOutOfRange => Some("the partition ends before this offset"),
                    _ => None,
                };
                check_code(result.error_code, || format!("deleting records of {name}-{index}"), detail).needs(
                    &self.client,
                    Operation::Delete,
                    name,
                )?;
                starts.push((index, result.low_watermark));
            }
        }
        starts.sort_unstable();
        Ok(starts)
    }
}

impl Topic {
    /// Returns the leader's broker id.
    pub(crate) fn leader_of(&self, partition: i32) -> Result<i32> {
        let Some(leader) = self.partition(partition).map(|known| known.leader) else {
            return Err(no_partition(&self.name, self.partitions.len(), partition));
        };
        if leader < 0 {
            return Err(Error::broker(ErrorCode::LeaderNotAvailable, &format!("{}-{partition}", self.name), None));
        }
        Ok(leader)
    }
}

/// Returns the error for a response without a result.
pub(super) fn missing_result() -> Error {
    Error::new(Kind::Protocol, "the broker's response contains no result")
}

/// Waits while the quota for creating and deleting partitions is used up (KIP-599), for as long as a request may take.
struct QuotaWait {
    deadline: Instant,
}

impl QuotaWait {
    fn start() -> Self {
        Self { deadline: Instant::now() + Duration::from_millis(TIMEOUT_MS.unsigned_abs().into()) }
    }

    /// Waits out the throttle time if the quota has rejected the whole request. Returns whether to send it again.
    async fn has_waited(&self, error_codes: Vec<i16>, throttle_time_ms: i32) -> bool {
        let pause = Duration::from_millis(throttle_time_ms.try_into().unwrap_or(0)).max(RETRY_BACKOFF);
        let exceeded = ErrorCode::ThrottlingQuotaExceeded.number();
        let are_all_throttled = !error_codes.is_empty() && error_codes.iter().all(|code| *code == exceeded);
        let may_wait = are_all_throttled && Instant::now() + pause < self.deadline;
        if may_wait {
            sleep(pause).await;
        }
        may_wait
    }
}

fn creatable_topic(topic: &NewTopic) -> CreatableTopic {
    let configs = topic.configs.iter().cloned().map(|(name, value)| CreatableTopicConfig { name, value: Some(value) });
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions: topic.partitions,
        replication_factor: topic.replication,
        assignments: Vec::new(),
        configs: configs.collect(),
    }
}

fn delete_request(names: &[String], version: i16) -> DeleteTopicsRequest {
    if version < 6 {
        return DeleteTopicsRequest { topics: Vec::new(), topic_names: names.to_vec(), timeout_ms: TIMEOUT_MS };
    }

    let topics = names.iter().map(|name| DeleteTopicState { name: Some(name.clone()), topic_id: Uuid::nil() });
    DeleteTopicsRequest { topics: topics.collect(), topic_names: Vec::new(), timeout_ms: TIMEOUT_MS }
}
