//! What the arguments of a copy refer to: the two clusters, their registries, and the source topic.

use std::ops::Range;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use highwater_client::Client;
use highwater_client::admin::{ConfigEntry, Operation};
use highwater_client::internal::{self, AdminOffsetMetadataExt};
use highwater_client::registry::Registry;
use highwater_common::cleanup::Cleanup;
use highwater_common::position::{OffsetRange, Position};
use highwater_protocol::message::DescribeTopicPartitionsRequest;
use highwater_protocol::message::describe_topic_partitions_request::TopicRequest;
use serde_json::json;

use super::CopyArguments;
use super::conversion::Conversion;
use super::placement::Placement;
use super::schemas::RecordSchemas;
use super::subjects::{Subjects, TopicRegistry};
use super::topic_log::TopicLog;
use crate::failure::Failure;
use crate::now_ms;
use crate::produce::TopicRules;

pub(super) struct CopyJob<'a> {
    pub(super) arguments: &'a CopyArguments,
    pub(super) range: OffsetRange,
    pub(super) source: TopicLog,
    pub(super) source_settings: Vec<ConfigEntry>,
    pub(super) target_client: Client,
    pub(super) is_same_cluster: bool,
    source_cluster_id: Option<String>,
    /// The registry of a source that has flags of its own, or why it has none.
    source_registry: Option<Result<Registry, String>>,
}

impl<'a> CopyJob<'a> {
    /// Checks the arguments, connects to both clusters, and looks up the source topic.
    pub(super) async fn open(arguments: &'a CopyArguments) -> Result<Self, Failure> {
        let range = range(arguments)?;
        let has_own_source = arguments.source_cluster.is_given();
        if arguments.source_registry.is_some() && !has_own_source {
            return Err(Failure::Usage("--source-registry needs --source or --source-config".to_owned()));
        }

        let target_client = arguments.connect.client().await?;
        let mut source_client = target_client.clone();
        let mut source_registry = None;
        if has_own_source {
            let cluster = Box::pin(arguments.source_cluster.open(arguments.source_registry.as_deref())).await?;
            source_client = cluster.client;
            source_registry = Some(cluster.registry.map_err(|failure| failure.about("the source").to_string()));
        }

        let source_cluster_id = source_client.metadata(Some(&[])).await?.cluster_id;
        let is_same_cluster = source_cluster_id == target_client.metadata(Some(&[])).await?.cluster_id;
        if is_same_cluster && arguments.from == arguments.to {
            let why =
                format!("cannot copy {} into itself: name another target, or a cluster with --source", arguments.to);
            return Err(Failure::Usage(why));
        }

        let described = source_client.admin().describe_topic(&arguments.from).await;
        let topic = described.map_err(|error| error.needing(Operation::Read))?;
        let source = TopicLog { client: source_client, topic };
        let source_settings = source.settings().await?;
        Ok(Self {
            arguments,
            range,
            source,
            source_settings,
            target_client,
            is_same_cluster,
            source_cluster_id,
            source_registry,
        })
    }

    /// Fails unless this client may write and read the target, and commit the checkpoint to `group`.
    pub(super) async fn check_permissions(&self, group: &str) -> Result<(), Failure> {
        let target = &self.arguments.to;
        self.target_client.admin().check_may_commit(group, target).await?;

        // Unlike Metadata, this request also reports the permissions for a topic that does not exist. Old brokers lack it.
        let request = |_version: i16| DescribeTopicPartitionsRequest {
            topics: vec![TopicRequest { name: target.clone() }],
            response_partition_limit: 1,
            cursor: None,
        };
        let Ok(response) = internal::call(&self.target_client, internal::Target::Any, 0, request).await else {
            return Ok(());
        };
        let operations = response.topics.first().map_or(0, |topic| topic.topic_authorized_operations);
        let allows = |operation: Operation| operations & (1 << operation.number()) != 0;

        // READ was checked above, so without it the broker has not reported any permission.
        if allows(Operation::Read) && !allows(Operation::Write) {
            return Err(Failure::Error(format!(
                "you may not write to topic {target}: ask for the WRITE permission on it"
            )));
        }
        Ok(())
    }

    /// Returns a digest that differs for another source topic, even if that has the same name.
    pub(super) fn source_digest(&self) -> String {
        digest(&json!([self.source_cluster_id, self.source.name(), self.source.topic.id.to_string()]))
    }

    /// Returns a digest of the arguments that choose and change records.
    pub(super) fn selection_digest(&self) -> String {
        let CopyArguments { offset, conditions, no_schemas, .. } = self.arguments;
        digest(&json!([offset, conditions.by_kind(), no_schemas, self.filters_compacted_values()]))
    }

    /// Whether the source is compacted, and the filter may take some records of a key and leave out others.
    pub(super) fn filters_compacted_values(&self) -> bool {
        Cleanup::of(&self.source_settings).compacts && self.arguments.conditions.looks_beyond_key()
    }

    /// Returns the conversion for a target with these settings and partitions. It has no partitioner yet.
    pub(super) async fn conversion(
        &self,
        times: Range<i64>,
        target_settings: &[ConfigEntry],
        target_partitions: usize,
    ) -> Result<Conversion, Failure> {
        let CopyArguments { from, to, conditions, no_schemas, .. } = self.arguments;
        let filter = conditions.filter()?;
        // Without its tombstone, a deleted key would live on in the target.
        let tombstone_filter =
            if self.filters_compacted_values() { conditions.on_key().filter()? } else { conditions.filter()? };
        let placement = Placement { source_partitions: self.source.partitions(), target_partitions, partitioner: None };

        let mut schemas = None;
        if !no_schemas {
            let subjects = Box::pin(self.subjects(target_settings)).await;
            let rules = TopicRules::new(target_settings, None).schemas;
            schemas = Some(RecordSchemas::new(subjects, from, to, &rules).await);
        }
        Ok(Conversion { times, filter, tombstone_filter, schemas, placement })
    }

    async fn subjects(&self, target_settings: &[ConfigEntry]) -> Result<Subjects, String> {
        let opened = self.arguments.registry.open(&self.arguments.connect).await;
        let target = opened.map_err(|failure| failure.to_string())?;
        let source = match &self.source_registry {
            Some(registry) => registry.clone()?,
            None => target.clone(),
        };

        let source = TopicRegistry::new(source, &self.source_settings);
        let target = TopicRegistry::new(target, target_settings);
        Ok(Subjects::new(source, target, self.source_registry.is_none()))
    }
}

fn range(arguments: &CopyArguments) -> Result<OffsetRange, Failure> {
    let text = &arguments.offset;
    let wrong = |why: &str| Failure::Usage(format!("--offset {text}: {why}"));
    let range = OffsetRange::parse(text, now_ms()).map_err(|why| wrong(&why))?;
    match range.end {
        Some(_) if arguments.follow => Err(wrong("a copy with --follow has no end: leave out one of them")),
        None | Some(Position::Time(_)) => Ok(range),
        Some(_) => Err(wrong("a copy can end only at a time, as in @-2h:-1h")),
    }
}

fn digest(value: &serde_json::Value) -> String {
    BASE64_STANDARD.encode(ring::digest::digest(&ring::digest::SHA256, value.to_string().as_bytes()))
}
