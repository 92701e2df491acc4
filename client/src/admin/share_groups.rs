//! Share groups: their members, and where their queues start.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::delete_share_group_offsets_request::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use highwater_protocol::message::share_group_describe_response::Member;
use highwater_protocol::message::{DescribeLagsRequest, ShareGroupDescribeRequest};

use super::states::{GroupState, GroupType};
use super::topics::missing_result;
use super::{Admin, CommittedOffset, GroupDescription, GroupEpochs, GroupListing, MemberDescription};
use crate::cluster::Needs;
use crate::denial::denied_name;
use crate::error::{Kind, Result, check_code};
use crate::topic_partition::TopicPartition;

/// The type and the protocol type of a share group.
const SHARE: &str = "share";

/// A share group's start offset and lag in one partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct ShareGroupOffset {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The first offset that is not finished; `None` until the group has fetched from the partition.
    pub start: Option<i64>,
    /// The number of records that are not finished; `None` if the broker does not know it.
    pub lag: Option<i64>,
}

impl GroupListing {
    /// Returns whether this is a share group.
    pub fn is_share_group(&self) -> bool {
        self.kind == GroupType::Share
    }
}

impl GroupDescription {
    /// Returns whether this is a share group. If so, [`Admin::share_group_offsets`] has its offsets.
    pub fn is_share_group(&self) -> bool {
        self.kind == GroupType::Share
    }
}

impl Admin {
    /// Returns a share group. Fails if it does not exist, or if it is another type of group.
    pub async fn describe_share_group(&self, group: &str) -> Result<GroupDescription> {
        let request =
            ShareGroupDescribeRequest { group_ids: vec![group.to_owned()], include_authorized_operations: false };
        let (coordinator, mut response) =
            self.call_coordinator(group, &request, |response| Some(response.groups.first()?.error_code)).await?;
        let described = response.groups.pop().ok_or_else(missing_result)?;
        let result = (described.error_code, described.error_message.as_deref());
        self.check_share_code(result, "describing", group, "", Operation::Describe)?;

        Ok(GroupDescription {
            group: described.group_id,
            state: GroupState::from_name(&described.group_state),
            protocol_type: SHARE.to_owned(),
            kind: GroupType::Share,
            protocol: described.assignor_name,
            epochs: Some(GroupEpochs { group: described.group_epoch, assignment: described.assignment_epoch }),
            coordinator,
            members: described.members.into_iter().map(member).collect(),
        })
    }

    /// Returns start and lag of a share group in each partition, ordered by topic and partition.
    pub async fn share_group_offsets(&self, group: &str) -> Result<Vec<ShareGroupOffset>> {
        let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id: group.to_owned(), topics: None }];
        let request = DescribeShareGroupOffsetsRequest { groups };
        let (_, mut response) =
            self.call_coordinator(group, &request, |response| Some(response.groups.first()?.error_code)).await?;
        let described = response.groups.pop().ok_or_else(missing_result)?;
        let action = "looking up the offsets of";
        let result = (described.error_code, described.error_message.as_deref());
        self.check_share_code(result, action, group, "", Operation::Describe)?;

        let mut offsets = Vec::new();
        for topic in described.topics {
            for partition in topic.partitions {
                let result = (partition.error_code, partition.error_message.as_deref());
                let checked = self.check_share_code(result, action, group, &topic.topic_name, Operation::Describe);
                // One partition without a leader does not hide the others.
                if let Err(error) = checked
                    && !error.is_retriable()
                {
                    return Err(error);
                }

                offsets.push(ShareGroupOffset {
                    topic: topic.topic_name.clone(),
                    partition: partition.partition_index,
                    start: (partition.start_offset >= 0).then_some(partition.start_offset),
                    lag: (partition.lag >= 0 && partition.error_code == 0).then_some(partition.lag),
                });
            }
        }
        offsets.sort();
        Ok(offsets)
    }

    /// Returns the number of delayed records of a share group that are not due yet, by topic and partition. They do not
    /// count as lag. A record is counted once the group has reached it, and partitions without delayed records are left
    /// out. Only Highwater has delayed records.
    pub async fn delayed_records(&self, group: &str) -> Result<BTreeMap<TopicPartition, i64>> {
        let request = DescribeLagsRequest { share_group: group.to_owned(), ..Default::default() };
        let (_, response) = self.call_coordinator(group, &request, |response| Some(response.error_code)).await?;
        let result = (response.error_code, response.error_message.as_deref());
        self.check_share_code(result, "counting the delayed records of", group, "", Operation::Describe)?;
        Ok(response
            .delayed
            .into_iter()
            .map(|delayed| (TopicPartition::new(delayed.topic, delayed.partition), delayed.records))
            .collect())
    }

    /// Returns how many records a share group has yet to finish, by topic and partition: its lag, and the records that
    /// are backing off after a failed attempt. The number is `None` if the partition's leader does not say.
    pub async fn queue_depths(&self, group: &str) -> Result<BTreeMap<TopicPartition, Option<i64>>> {
        let mut depths = BTreeMap::new();
        let request = DescribeLagsRequest { share_group: group.to_owned(), wants_depths: true, ..Default::default() };
        match self.call_coordinator(group, &request, |response| Some(response.error_code)).await {
            Ok((_, response)) => {
                let result = (response.error_code, response.error_message.as_deref());
                self.check_share_code(result, "counting the records of", group, "", Operation::Describe)?;
                for depth in response.depths {
                    let partition = TopicPartition::new(depth.topic, depth.partition);
                    depths.insert(partition, (depth.records >= 0).then_some(depth.records));
                }
            }
            Err(error) if error.kind() == Kind::Protocol => {}
            Err(error) => return Err(error),
        }

        // Apache Kafka and older releases report only the lag.
        if depths.is_empty() {
            for queue in self.share_group_offsets(group).await? {
                let depth = if queue.start.is_some() { queue.lag } else { Some(0) };
                depths.insert(TopicPartition::new(queue.topic, queue.partition), depth);
            }
        }
        Ok(depths)
    }

    /// Lets a share group start again at these offsets, and creates it if necessary. The group must have no members. It
    /// forgets which records of these partitions are done, and how often the others were delivered.
    pub async fn alter_share_group_offsets(&self, group: &str, offsets: &[CommittedOffset]) -> Result<()> {
        let mut topics: BTreeMap<&str, Vec<AlterShareGroupOffsetsRequestPartition>> = BTreeMap::new();
        for offset in offsets {
            let start = AlterShareGroupOffsetsRequestPartition {
                partition_index: offset.partition,
                start_offset: offset.offset,
            };
            topics.entry(&offset.topic).or_default().push(start);
        }
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| AlterShareGroupOffsetsRequestTopic { topic_name: name.to_owned(), partitions });
        let request = AlterShareGroupOffsetsRequest {
            group_id: group.to_owned(),
            topics: topics.collect(),
            is_from_highwater: true,
        };
        let (_, response) = self.call_coordinator(group, &request, |response| Some(response.error_code)).await?;

        let action = "setting the offsets of";
        let result = (response.error_code, response.error_message.as_deref());
        self.check_share_code(result, action, group, "", Operation::Read)?;
        for topic in &response.responses {
            for partition in &topic.partitions {
                let result = (partition.error_code, partition.error_message.as_deref());
                self.check_share_code(result, action, group, &topic.topic_name, Operation::Read)?;
            }
        }
        Ok(())
    }

    /// Makes a share group forget these topics, as if it had never read them. The group must have no members.
    pub async fn delete_share_group_offsets(&self, group: &str, topics: &[String]) -> Result<()> {
        let topics = topics.iter().map(|name| DeleteShareGroupOffsetsRequestTopic { topic_name: name.clone() });
        let request = DeleteShareGroupOffsetsRequest { group_id: group.to_owned(), topics: topics.collect() };
        let (_, response) = self.call_coordinator(group, &request, |response| Some(response.error_code)).await?;

        let action = "deleting offsets of";
        let result = (response.error_code, response.error_message.as_deref());
        self.check_share_code(result, action, group, "", Operation::Delete)?;
        for topic in &response.responses {
            let result = (topic.error_code, topic.error_message.as_deref());
            self.check_share_code(result, action, group, &topic.topic_name, Operation::Read)?;
        }
        Ok(())
    }

    /// Turns the code and message for a group, or for one of its topics, into a result. `topic` is empty for the group.
    pub(super) fn check_share_code(
        &self,
        (code, message): (i16, Option<&str>),
        action: &str,
        group: &str,
        topic: &str,
        needed: Operation,
    ) -> Result<()> {
        let advice = (code == ErrorCode::NonEmptyGroup.number()).then_some("the group has members: stop them first");
        let message = message.filter(|message| !message.is_empty());
        let checked = check_code(code, || describe_action(action, group, topic), message.or(advice));

        match denied_name(code, group, topic) {
            // The broker does not say which topic of the group's members this client may not see.
            "" => checked,
            name => checked.needs(&self.client, needed, name),
        }
    }
}

fn member(member: Member) -> MemberDescription {
    let topics = member.assignment.topic_partitions.into_iter();
    MemberDescription {
        member: member.member_id,
        instance: None,
        client: member.client_id,
        host: member.client_host.trim_start_matches('/').to_owned(),
        partitions: topics.map(|topic| (topic.topic_name, topic.partitions)).collect(),
        target: None,
    }
}

fn describe_action(action: &str, group: &str, topic: &str) -> String {
    match topic {
        "" => format!("{action} share group {group}"),
        topic => format!("{action} share group {group} in topic {topic}"),
    }
}
