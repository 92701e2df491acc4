//! `topic describe`: shows the partitions and settings of topics.

use highwater_client::admin::{ConfigEntry, ConfigResource};
use highwater_client::{Client, Partition, Topic};
use highwater_common::json::status::TopicStatus;
use highwater_common::position::Position;
use highwater_common::remote::Remote;
use highwater_common::wording;
use serde::Serialize;

use super::list::replicas;
use super::offsets::{PartitionOffsets, ends};
use super::remote;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::names::TopicNames;
use crate::partition::PartitionObject;
use crate::{output, settings};

/// Arguments of `topic describe`.
#[derive(clap::Args, Clone, Debug)]
pub struct DescribeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    /// Show only the partitions.
    #[arg(short, long)]
    partitions: bool,
    /// Show only the settings, including defaults.
    #[arg(short, long)]
    configs: bool,
    /// Print JSON, one object per topic.
    #[arg(long)]
    json: bool,
}

/// What to show of a topic. Without `--configs`, settings that have their default are omitted.
struct TopicDescription {
    topic: Topic,
    partitions: Option<Vec<PartitionOffsets>>,
    remote: Remote,
    configs: Option<Vec<ConfigEntry>>,
}

/// A topic in `topic describe --json`.
#[derive(Serialize)]
struct TopicObject<'a> {
    topic: &'a str,
    #[serde(flatten)]
    status: TopicStatus,
    replication_factor: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    partitions: Option<Vec<DescribedPartition<'a>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    configs: Option<Vec<settings::ConfigObject>>,
}

#[derive(Serialize)]
struct DescribedPartition<'a> {
    #[serde(flatten)]
    partition: PartitionObject<'a>,
    log_start_offset: Option<i64>,
    end_offset: Option<i64>,
    /// Only a partition that uses the bucket has this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    remote: Option<remote::RemoteObject>,
}

/// Runs `topic describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    for (at, name) in arguments.topics.all().iter().enumerate() {
        let described = describe(&client, name, &arguments).await?;
        if arguments.json {
            output::object(&described.json())?;
        } else {
            if at > 0 {
                output::line("")?;
            }
            described.print()?;
        }
    }
    Ok(())
}

async fn describe(client: &Client, name: &str, arguments: &DescribeArguments) -> Result<TopicDescription, Failure> {
    let admin = client.admin();
    let topic = admin.describe_topic(name).await?;
    let is_all = arguments.partitions == arguments.configs;
    let mut partitions = None;
    let mut remote = Remote::default();
    if is_all || arguments.partitions {
        remote = Remote::of_topics(&admin, std::slice::from_ref(&topic)).await;
        partitions = Some(offsets(client, &topic, &remote).await?);
    }
    if !remote.partitions.is_empty() {
        for (node, why) in &remote.unanswered {
            eprintln!("highwater: node {node} has not said what it has in the bucket: {why}");
        }
    }
    let configs = if is_all || arguments.configs {
        let mut configs = admin.describe_configs(&ConfigResource::Topic(name.to_owned()), None, false).await?;
        configs.retain(|config| arguments.configs || SettingSource::of(config) == SettingSource::Topic);
        Some(configs)
    } else {
        None
    };
    Ok(TopicDescription { topic, partitions, remote, configs })
}

/// Returns the offsets of all partitions. One that is being restored has none yet.
async fn offsets(client: &Client, topic: &Topic, remote: &Remote) -> Result<Vec<PartitionOffsets>, Failure> {
    let indices = topic.partitions.iter().map(|partition| partition.index);
    let serving: Vec<i32> = indices.clone().filter(|index| !is_restoring(remote, topic, *index)).collect();
    let mut of_serving = ends(client, &topic.name, &serving, Position::Latest).await?.into_iter();

    let mut offsets = Vec::new();
    for index in indices {
        let known = if is_restoring(remote, topic, index) { None } else { of_serving.next() };
        offsets.push(known.unwrap_or_default());
    }
    Ok(offsets)
}

fn is_restoring(remote: &Remote, topic: &Topic, index: i32) -> bool {
    remote.partitions.get(&(topic.name.clone(), index)).is_some_and(|partition| partition.is_restoring)
}

impl TopicDescription {
    fn rows(&self) -> impl Iterator<Item = (&Partition, &PartitionOffsets)> {
        self.topic.partitions.iter().zip(self.partitions.iter().flatten())
    }

    fn json(&self) -> TopicObject<'_> {
        let partitions = self.rows().map(|(partition, ends)| DescribedPartition {
            partition: partition.into(),
            log_start_offset: ends.log_start,
            end_offset: ends.end,
            remote: self.remote.partitions.get(&(self.topic.name.clone(), partition.index)).map(Into::into),
        });
        TopicObject {
            topic: &self.topic.name,
            status: (&self.topic).into(),
            replication_factor: replicas(&self.topic),
            partitions: self.partitions.is_some().then(|| partitions.collect()),
            configs: self.configs.as_deref().map(settings::objects),
        }
    }

    fn print(&self) -> Result<(), Failure> {
        let partitions = wording::count(self.topic.partitions.len(), "partition");
        let replicas = wording::count(replicas(&self.topic), "replica");
        output::line(&format!("{}: {partitions}, {replicas}", self.topic.name))?;
        if self.partitions.is_some() {
            let mut rows = Vec::new();
            for (partition, ends) in self.rows() {
                rows.push(vec![
                    partition.index.to_string(),
                    partition.leader.to_string(),
                    partition.leader_epoch.to_string(),
                    output::numbers(&partition.replicas),
                    output::numbers(&partition.isr),
                    output::or_dash(ends.log_start),
                    output::or_dash(ends.end),
                ]);
            }
            let names = ["PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "LOG-START", "END"];
            output::table(&names, &rows)?;
            remote::print(&self.remote.partitions.values().collect::<Vec<_>>())?;
        }
        if let Some(configs) = self.configs.as_ref().filter(|configs| !configs.is_empty()) {
            output::table(&settings::NAMES, &configs.iter().map(settings::row).collect::<Vec<_>>())?;
        }
        Ok(())
    }
}
