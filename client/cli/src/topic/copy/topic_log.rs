//! One of the two topics of a copy, with the client of its cluster.

use highwater_client::admin::{ConfigEntry, ConfigResource};
use highwater_client::{Client, ErrorCode, Isolation, Topic};
use highwater_common::position::{Position, resolve};
use highwater_common::wording;

use crate::confirm;
use crate::failure::Failure;

#[derive(Clone)]
pub(super) struct TopicLog {
    pub(super) client: Client,
    /// The topic as it was when the command began.
    pub(super) topic: Topic,
}

impl TopicLog {
    /// Looks up a topic, and returns `None` if it does not exist.
    pub(super) async fn find(client: &Client, name: &str) -> Result<Option<Self>, Failure> {
        match client.admin().describe_topic(name).await {
            Ok(topic) => Ok(Some(Self { client: client.clone(), topic })),
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.topic.name
    }

    pub(super) fn partitions(&self) -> usize {
        self.topic.partitions.len()
    }

    pub(super) async fn settings(&self) -> Result<Vec<ConfigEntry>, Failure> {
        let resource = ConfigResource::Topic(self.topic.name.clone());
        Ok(self.client.admin().describe_configs(&resource, None, false).await?)
    }

    /// Returns the offset of a position in each partition. An open transaction counts as the end of its partition.
    pub(super) async fn offsets(&self, position: Position) -> Result<Vec<i64>, Failure> {
        self.resolve(position, Isolation::ReadCommitted).await
    }

    pub(super) async fn high_watermarks(&self) -> Result<Vec<i64>, Failure> {
        self.resolve(Position::Latest, Isolation::ReadUncommitted).await
    }

    async fn resolve(&self, position: Position, isolation: Isolation) -> Result<Vec<i64>, Failure> {
        let admin = self.client.admin().isolation(isolation);
        let partitions: Vec<i32> = self.topic.partitions.iter().map(|partition| partition.index).collect();

        let mut offsets = Vec::new();
        for resolved in resolve(&admin, self.name(), &partitions, [position]).await? {
            let [offset] = resolved?;
            offsets.push(offset);
        }
        Ok(offsets)
    }

    /// Fails if the topic was deleted, recreated or given more partitions. If the cluster does not answer, it only warns.
    pub(super) async fn check_unchanged(&self) -> Result<(), Failure> {
        let name = self.name();
        match Self::find(&self.client, name).await {
            Err(failure) => {
                confirm::warn(&[format!("cannot look up {name}, retrying: {failure}")]);
                Ok(())
            }
            Ok(None) => Err(Failure::Error(format!("topic {name} was deleted"))),
            Ok(Some(now)) if now.topic.id != self.topic.id => {
                Err(Failure::Error(format!("topic {name} was deleted and created again")))
            }
            Ok(Some(now)) if now.partitions() > self.partitions() => Err(Failure::Error(format!(
                "{name} now has {}, so its keys have moved: begin a new copy",
                wording::count(now.partitions(), "partition")
            ))),
            Ok(Some(_)) => Ok(()),
        }
    }
}

/// Converts the index of a partition in a list to its number.
pub(super) fn partition_number(index: usize) -> i32 {
    i32::try_from(index).expect("partitions are numbered with 32 bits")
}

/// Converts the number of a partition to its index in a list.
pub(super) fn partition_index(number: i32) -> usize {
    usize::try_from(number).expect("partitions are numbered from 0")
}
