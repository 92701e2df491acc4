//! Consumer groups: their members and committed offsets.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_describe_response::Assignment;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_fetch_response::OffsetFetchResponseGroup;
use highwater_protocol::message::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest, OffsetCommitRequest, OffsetFetchRequest,
    Request, offset_fetch_request::OffsetFetchRequestGroup,
};

use super::live_groups::groups_of;
use super::states::{GroupState, GroupType};
use super::{Admin, TIMEOUT_MS};
use crate::cluster::Needs;
use crate::coordinator::KeyType;
use crate::denial::denied_name;
use crate::error::{Error, Kind, Result, check_code};
use crate::group::offsets::{
    LAST_VERSION_WITH_NAMES, offset_commit_code, offset_fetch_code, offset_fetch_group, offset_fetch_request,
};
use crate::group::subscription::decode_assignment;

/// Pause before a retry while a coordinator loads or moves.
const RETRY: Duration = Duration::from_millis(100);

/// A group in a list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct GroupListing {
    /// The group id.
    pub group: String,
    /// The group's state.
    pub state: GroupState,
    /// The group's protocol.
    pub kind: GroupType,
    /// The protocol type: `consumer`, `connect`, …; empty if the group never had a member.
    pub protocol_type: String,
}

/// A group and its members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupDescription {
    /// The group id.
    pub group: String,
    /// The group's state.
    pub state: GroupState,
    /// The protocol type: `consumer`, `connect`, …
    pub protocol_type: String,
    /// The group's protocol.
    pub kind: GroupType,
    /// The assignor, once the group is stable.
    pub protocol: String,
    /// In the consumer protocol and in a share group: the epoch of the group, and the epoch of its target assignment.
    pub epochs: Option<GroupEpochs>,
    /// The coordinator's broker id.
    pub coordinator: i32,
    /// The members.
    pub members: Vec<MemberDescription>,
}

/// The epochs of a share group, or of a group in the consumer protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupEpochs {
    /// The epoch of the group.
    pub group: i32,
    /// The group epoch for which the target assignment was computed.
    pub assignment: i32,
}

/// A member of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberDescription {
    /// The member id.
    pub member: String,
    /// The `group.instance.id` of a static member.
    pub instance: Option<String>,
    /// The client id.
    pub client: String,
    /// The client's host.
    pub host: String,
    /// The partitions that the member owns, by topic. Empty for other protocol types than `consumer`.
    pub partitions: Vec<(String, Vec<i32>)>,
    /// The target assignment, in the consumer protocol.
    pub target: Option<MemberTarget>,
}

/// The target assignment of a member in the consumer protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberTarget {
    /// The member epoch.
    pub epoch: i32,
    /// The partitions that the member will own, by topic, once other members have revoked them.
    pub partitions: Vec<(String, Vec<i32>)>,
}

/// A group's committed offset of a partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CommittedOffset {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset that the group reads next.
    pub offset: i64,
}

impl Admin {
    /// Returns all groups, ordered by id.
    pub async fn list_groups(&self) -> Result<Vec<GroupListing>> {
        let metadata = self.client.metadata(Some(&[])).await?;
        let mut groups = Vec::new();
        for broker in &metadata.brokers {
            groups.extend(groups_of(&self.client, broker.id).await?);
        }
        groups.sort();
        Ok(groups)
    }

    /// Returns a consumer group of either protocol, or a share group. Fails if it does not exist.
    pub async fn describe_group(&self, group: &str) -> Result<GroupDescription> {
        match self.describe_consumer_group(group).await {
            Err(error) if is_other_type(&error) => {}
            described => return described,
        }
        let missing = match self.describe_classic_group(group).await {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => error,
            described => return described,
        };
        self.describe_share_group(group).await.map_err(|error| if is_other_type(&error) { missing } else { error })
    }

    async fn describe_consumer_group(&self, group: &str) -> Result<GroupDescription> {
        let request =
            ConsumerGroupDescribeRequest { group_ids: vec![group.to_owned()], include_authorized_operations: false };
        let what = || format!("describing group {group}");
        let (coordinator, mut response) = self
            .call_coordinator(group, &request, |response| response.groups.first().map(|described| described.error_code))
            .await?;

        let Some(described) = response.groups.pop() else {
            return Err(Error::new(Kind::Protocol, format!("{}: the response lacks the group", what())));
        };
        let checked = check_code(described.error_code, what, described.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, group)?;

        let members = described.members.into_iter().map(|member| MemberDescription {
            member: member.member_id,
            instance: member.instance_id,
            client: member.client_id,
            host: member.client_host.trim_start_matches('/').to_owned(),
            partitions: partitions_by_topic(member.assignment),
            target: Some(MemberTarget {
                epoch: member.member_epoch,
                partitions: partitions_by_topic(member.target_assignment),
            }),
        });
        Ok(GroupDescription {
            group: described.group_id,
            state: GroupState::from_name(&described.group_state),
            protocol_type: "consumer".to_owned(),
            kind: GroupType::Consumer,
            protocol: described.assignor_name,
            epochs: Some(GroupEpochs { group: described.group_epoch, assignment: described.assignment_epoch }),
            coordinator,
            members: members.collect(),
        })
    }

    async fn describe_classic_group(&self, group: &str) -> Result<GroupDescription> {
        let request = DescribeGroupsRequest { groups: vec![group.to_owned()], ..DescribeGroupsRequest::default() };
        let what = || format!("describing group {group}");
        let (coordinator, mut response) = self
            .call_coordinator(group, &request, |response| response.groups.first().map(|described| described.error_code))
            .await?;

        let Some(described) = response.groups.pop() else {
            return Err(Error::new(Kind::Protocol, format!("{}: the response lacks the group", what())));
        };
        let checked = check_code(described.error_code, what, described.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, group)?;
        if GroupState::from_name(&described.group_state) == GroupState::Dead {
            return Err(Error::broker(ErrorCode::GroupIdNotFound, &what(), None));
        }

        let members = described.members.into_iter().map(|member| MemberDescription {
            member: member.member_id,
            instance: member.group_instance_id,
            client: member.client_id,
            host: member.client_host.trim_start_matches('/').to_owned(),
            partitions: assigned_partitions(&member.member_assignment),
            target: None,
        });
        Ok(GroupDescription {
            group: described.group_id,
            state: GroupState::from_name(&described.group_state),
            protocol_type: described.protocol_type,
            kind: GroupType::Classic,
            protocol: described.protocol_data,
            epochs: None,
            coordinator,
            members: members.collect(),
        })
    }

    /// Returns the committed offsets of a group, ordered by topic and partition.
    pub async fn group_offsets(&self, group: &str) -> Result<Vec<CommittedOffset>> {
        let mut offsets = Vec::new();
        for topic in self.fetch_offsets(group).await?.topics {
            for partition in topic.partitions.iter().filter(|partition| partition.committed_offset >= 0) {
                offsets.push(CommittedOffset {
                    topic: topic.name.clone(),
                    partition: partition.partition_index,
                    offset: partition.committed_offset,
                });
            }
        }
        offsets.sort();
        Ok(offsets)
    }

    /// Returns the coordinator's answer with all offsets of a group.
    pub(super) async fn fetch_offsets(&self, group: &str) -> Result<OffsetFetchResponseGroup> {
        let lookup = OffsetFetchRequestGroup { group_id: group.to_owned(), topics: None, ..Default::default() };
        // Use topic names: a broker that does not know a new topic yet cannot resolve its id.
        let (_, response) = self
            .call_coordinator_versioned(
                LAST_VERSION_WITH_NAMES,
                (KeyType::Group, group),
                |version| OffsetFetchRequest { require_stable: false, ..offset_fetch_request(&lookup, version) },
                offset_fetch_code,
            )
            .await?;
        let fetched = offset_fetch_group(response);
        let checked = check_code(fetched.error_code, || format!("looking up the offsets of group {group}"), None);
        checked.needs(&self.client, Operation::Describe, group)?;
        Ok(fetched)
    }

    /// Sets the committed offsets of a group. The group must have no active members.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Let a new group start where an old one stopped.
    /// let offsets = admin.group_offsets("billing").await?;
    /// admin.alter_group_offsets("billing-v2", &offsets).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_group_offsets(&self, group: &str, offsets: &[CommittedOffset]) -> Result<()> {
        let metadata = self.client.metadata(None).await?;
        let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
        for offset in offsets {
            topics.entry(&offset.topic).or_default().push(OffsetCommitRequestPartition {
                partition_index: offset.partition,
                committed_offset: offset.offset,
                committed_metadata: Some(String::new()),
                ..OffsetCommitRequestPartition::default()
            });
        }
        let topics = topics.into_iter().map(|(name, partitions)| OffsetCommitRequestTopic {
            name: name.to_owned(),
            topic_id: metadata.topics.get(name).map(|topic| topic.id).unwrap_or_default(),
            partitions,
        });
        self.commit_offsets(group, topics.collect(), i16::MAX).await
    }

    /// Commits offsets for a group without members, with a request whose version is at most `highest`.
    pub(super) async fn commit_offsets(
        &self,
        group: &str,
        topics: Vec<OffsetCommitRequestTopic>,
        highest: i16,
    ) -> Result<()> {
        let request = OffsetCommitRequest { group_id: group.to_owned(), topics, ..OffsetCommitRequest::default() };
        let (_, response) = self
            .call_coordinator_versioned(highest, (KeyType::Group, group), |_| request.clone(), offset_commit_code)
            .await?;

        let what = || format!("setting the offsets of group {group}");
        // Newer versions of the response have the id of a topic in place of its name.
        let names: BTreeMap<_, _> = request.topics.iter().map(|topic| (topic.topic_id, &topic.name)).collect();
        for topic in &response.topics {
            let name = match names.get(&topic.topic_id) {
                Some(name) if topic.name.is_empty() => name,
                _ => &topic.name,
            };
            for partition in &topic.partitions {
                let code = partition.error_code;
                let has_members = code == ErrorCode::UnknownMemberId.number();
                let advice = has_members.then_some("the group has members: stop them first");
                let denied = denied_name(code, group, name);
                check_code(code, what, advice).needs(&self.client, Operation::Read, denied)?;
            }
        }
        Ok(())
    }

    /// Deletes a group and its offsets. The group must have no active members.
    pub async fn delete_group(&self, group: &str) -> Result<()> {
        let request = DeleteGroupsRequest { groups_names: vec![group.to_owned()] };
        let (_, response) = self
            .call_coordinator(group, &request, |response| response.results.first().map(|result| result.error_code))
            .await?;
        let code = response.results.first().map_or(0, |result| result.error_code);
        let detail = (code == ErrorCode::NonEmptyGroup.number())
            .then_some("the group has members: stop them first; if it is a subscription, delete that");
        check_code(code, || format!("deleting group {group}"), detail).needs(&self.client, Operation::Delete, group)
    }

    /// Sends a request to a group's coordinator. Retries while it loads, moves or is down. `code` returns the
    /// response's error code.
    pub(super) async fn call_coordinator<R: Request + Clone + Sync>(
        &self,
        group: &str,
        request: &R,
        code: impl Fn(&R::Response) -> Option<i16>,
    ) -> Result<(i32, R::Response)> {
        self.call_coordinator_versioned(i16::MAX, (KeyType::Group, group), |_| request.clone(), code).await
    }

    /// Like [`Admin::call_coordinator`], for any coordinator, and a request whose fields depend on the version.
    pub(super) async fn call_coordinator_versioned<R: Request>(
        &self,
        highest: i16,
        (key_type, key): (KeyType, &str),
        request: impl Fn(i16) -> R,
        code: impl Fn(&R::Response) -> Option<i16>,
    ) -> Result<(i32, R::Response)> {
        let deadline = tokio::time::Instant::now() + Duration::from_millis(u64::try_from(TIMEOUT_MS).unwrap_or(0));
        loop {
            let asked = async {
                let coordinator = self.client.coordinator(key_type, key).await?.id;
                let connection = self.client.connection(coordinator).await?;
                let version = connection.version(R::KEY)?.min(highest);
                let response = connection.send(&request(version), version)?.await?;
                let code = ErrorCode::from_number(code(&response).unwrap_or(0));
                match code {
                    ErrorCode::CoordinatorLoadInProgress
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::ConcurrentTransactions
                    | ErrorCode::NotCoordinator => {
                        Err(Error::broker(code, &format!("calling the coordinator of {key_type} {key}"), None))
                    }
                    _ => Ok((coordinator, response)),
                }
            };
            let last = match asked.await {
                Err(error) if error.is_retriable() => error,
                answered => return answered,
            };
            if tokio::time::Instant::now() >= deadline {
                return Err(last);
            }
            tokio::time::sleep(RETRY).await;
        }
    }
}

/// Returns whether the error means that the group has another type, or that the broker does not support this type.
fn is_other_type(error: &Error) -> bool {
    error.kind() == Kind::Protocol
        || matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion))
}

fn partitions_by_topic(assignment: Assignment) -> Vec<(String, Vec<i32>)> {
    assignment.topic_partitions.into_iter().map(|topic| (topic.topic_name, topic.partitions)).collect()
}

/// Reads a consumer's assignment. Returns nothing if it cannot be read: other protocol types use their own format.
fn assigned_partitions(bytes: &Bytes) -> Vec<(String, Vec<i32>)> {
    let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for assigned in decode_assignment(bytes).unwrap_or_default() {
        topics.entry(assigned.topic).or_default().push(assigned.partition);
    }
    topics.into_iter().collect()
}
