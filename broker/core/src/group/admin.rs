//! Requests of administrators: describe, list and delete groups, and delete their offsets.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_describe_response::DescribedGroup as DescribedConsumerGroup;
use highwater_protocol::message::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use highwater_protocol::message::list_groups_response::ListedGroup;
use highwater_protocol::message::offset_delete_request::OffsetDeleteRequestTopic;
use highwater_protocol::message::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_protocol::message::offset_fetch_response::{OffsetFetchResponseGroup, OffsetFetchResponsePartitions};
use highwater_protocol::message::{ListGroupsRequest, OffsetDeleteRequest, OffsetDeleteResponse};

use super::classic::{CONSUMER, ClassicGroup, ClassicState};
use super::{Decision, Group, GroupMachine, offsets, records};
use crate::controller::image::Image;
use crate::machine::LeaderContext;
use crate::record::Change;

impl GroupMachine {
    pub(super) fn describe(&self, group_id: String) -> DescribedGroup {
        let message = match self.groups.get(&group_id) {
            Some(Group::Classic(group)) => return describe_classic(group, group_id),
            Some(Group::Consumer(..)) => {
                format!("Group {group_id} is a consumer group: use ConsumerGroupDescribe.")
            }
            Some(Group::Share(_)) => format!("Group {group_id} is a share group: use ShareGroupDescribe."),
            None => format!("Group {group_id} does not exist."),
        };
        DescribedGroup {
            error_code: ErrorCode::GroupIdNotFound.number(),
            error_message: Some(message),
            group_id,
            group_state: "Dead".to_owned(),
            ..DescribedGroup::default()
        }
    }

    pub(super) fn describe_consumer(&self, group_id: String, at: &LeaderContext<'_>) -> DescribedConsumerGroup {
        match self.consumer_group(&group_id) {
            Ok(group) => group.describe(at.cluster.group_config.consumer.default_assignor().name(), &at.cluster.image),
            Err(rejection) => DescribedConsumerGroup {
                error_code: rejection.code.number(),
                error_message: Some(rejection.message),
                group_id,
                ..DescribedConsumerGroup::default()
            },
        }
    }

    pub(super) fn fetch_offsets(
        &mut self,
        request: &OffsetFetchRequestGroup,
        requires_stable: bool,
        image: &Image,
    ) -> OffsetFetchResponseGroup {
        let mut verdict = match self.groups.get(&request.group_id) {
            Some(Group::Consumer(group, _)) => group.check_fetch(request.member_id.as_deref(), request.member_epoch),
            Some(Group::Classic(_) | Group::Share(_)) | None => Ok(()),
        };
        if verdict.is_ok() && self.holds_back(request, image) {
            verdict = Err(ErrorCode::CoordinatorLoadInProgress);
        }
        if let Err(code) = verdict {
            return OffsetFetchResponseGroup {
                group_id: request.group_id.clone(),
                error_code: code.number(),
                ..OffsetFetchResponseGroup::default()
            };
        }

        let mut response = self.offsets.fetch(request, image);
        if requires_stable && self.pending.has_group(&request.group_id) {
            self.reject_unstable(&mut response);
        }
        response
    }

    /// Replaces each offset in an OffsetFetch response that an open transaction is about to change with
    /// `UNSTABLE_OFFSET_COMMIT`, so that the client retries.
    fn reject_unstable(&self, response: &mut OffsetFetchResponseGroup) {
        if planted!(PendingOffsetsUnseen) {
            return;
        }
        for topic in &mut response.topics {
            for partition in &mut topic.partitions {
                let index = partition.partition_index;
                if self.pending.has(&response.group_id, &topic.name, index) {
                    *partition = OffsetFetchResponsePartitions {
                        partition_index: index,
                        committed_offset: -1,
                        committed_leader_epoch: -1,
                        metadata: Some(String::new()),
                        error_code: ErrorCode::UnstableOffsetCommit.number(),
                    };
                }
            }
        }
    }

    pub(super) fn list(&self, request: &ListGroupsRequest) -> Vec<ListedGroup> {
        let mut listed = Vec::new();
        for (id, group) in &self.groups {
            let (protocol_type, group_state, group_type) = match group {
                Group::Classic(group) => (group.protocol_type().unwrap_or_default(), group.state().name(), "classic"),
                Group::Consumer(group, _) => (CONSUMER, group.state().name(), "consumer"),
                Group::Share(group) => ("share", group.state(), "share"),
            };
            if passes(&request.states_filter, group_state) && passes(&request.types_filter, group_type) {
                listed.push(ListedGroup {
                    group_id: id.clone(),
                    protocol_type: protocol_type.to_owned(),
                    group_state: group_state.to_owned(),
                    group_type: group_type.to_owned(),
                });
            }
        }
        listed
    }

    pub(super) fn delete(&mut self, id: &str, at: &LeaderContext<'_>, out: &mut Decision) -> ErrorCode {
        let is_empty = match self.groups.get(id) {
            Some(Group::Share(_)) => return self.delete_share_group(id, &at.cluster.image, out),
            None if at.cluster.image.subscription(id).is_some() => false,
            None => return ErrorCode::GroupIdNotFound,
            Some(Group::Classic(group)) => group.state() == ClassicState::Empty,
            Some(Group::Consumer(group, _)) => group.is_empty(),
        };
        if !is_empty {
            return ErrorCode::NonEmptyGroup;
        }

        // The marker of an open transaction must not bring the group back.
        let pending = self.pending.keys(id).map(|key| Change::offset(&key, None));
        let tombstones = self.offsets.delete_group(id).chain(pending);
        match records::within_limit(tombstones, at.config.max_message_bytes) {
            None => return ErrorCode::MessageTooLarge,
            Some(changes) => out.changes = changes,
        }
        self.delete_group(id, out);
        ErrorCode::None
    }

    /// Deletes a group that has no offsets. A classic group is removed from memory at once, and a consumer group only
    /// when its tombstones are folded.
    pub(super) fn delete_group(&mut self, id: &str, out: &mut Decision) {
        self.soft.rebalances.forget(id);
        match self.groups.get(id) {
            Some(Group::Consumer(group, _)) => out.changes.extend(group.tombstones()),
            Some(Group::Share(_)) => unreachable!("a share group has no offsets, and never expires"),
            Some(Group::Classic(_)) | None => {
                self.groups.remove(id);
                self.schedule(id);
            }
        }
        if self.generations.contains_key(id) {
            out.changes.push(Change::group(id, None));
        }
        out.changes.extend(self.partition_counts.delete_group(id));
    }

    /// Returns a tombstone for a group's offset in a partition, or `None` if there is neither a committed offset nor
    /// one pending in a transaction.
    fn delete_offset(&self, group: &str, topic: &str, partition: i32) -> Option<Change> {
        let exists = self.offsets.has(group, topic, partition) || self.pending.has(group, topic, partition);
        exists.then(|| Change::offset(&offsets::key(group, topic, partition), None))
    }

    /// Returns a tombstone for a partition count if a request deletes all offsets in its topic. The group has stopped
    /// reading that topic, and must not get offsets there when it grows.
    fn delete_partition_count(&self, group: &str, topic: &OffsetDeleteRequestTopic) -> Option<Change> {
        if !self.partition_counts.has(group, &topic.name) {
            return None;
        }
        let deleted: BTreeSet<i32> = topic.partitions.iter().map(|partition| partition.partition_index).collect();
        let deletes_all = self.offsets.partitions(group, &topic.name).all(|partition| deleted.contains(&partition));
        deletes_all.then(|| Change::partition_count(group, &topic.name, None))
    }

    pub(super) fn delete_offsets(
        &self,
        request: &OffsetDeleteRequest,
        max_bytes: usize,
        out: &mut Decision,
    ) -> OffsetDeleteResponse {
        let rejection = |code: ErrorCode| OffsetDeleteResponse { error_code: code.number(), ..Default::default() };
        let id = &request.group_id;
        let subscribed = match self.groups.get(id) {
            None | Some(Group::Share(_)) => return rejection(ErrorCode::GroupIdNotFound),
            Some(Group::Consumer(group, _)) => Some(group.subscribed_topics()),
            Some(Group::Classic(group)) if group.state() == ClassicState::Empty => Some(BTreeSet::new()),
            Some(Group::Classic(group)) if !group.has_consumers() => return rejection(ErrorCode::NonEmptyGroup),
            Some(Group::Classic(group)) => group.subscribed_topics(),
        };

        // Until the members have agreed on a protocol, the subscriptions of the group are unknown.
        let is_read = |topic: &str| subscribed.as_ref().is_none_or(|topics| topics.contains(topic));
        let tombstones = request.topics.iter().filter(|topic| !is_read(&topic.name)).flat_map(|topic| {
            let partitions = topic.partitions.iter();
            let offsets =
                partitions.filter_map(|partition| self.delete_offset(id, &topic.name, partition.partition_index));
            offsets.chain(self.delete_partition_count(id, topic))
        });
        match records::within_limit(tombstones, max_bytes) {
            None => return rejection(ErrorCode::MessageTooLarge),
            Some(changes) => out.changes = changes,
        }

        let mut topics = Vec::new();
        for topic in &request.topics {
            let code = if is_read(&topic.name) { ErrorCode::GroupSubscribedToTopic } else { ErrorCode::None };
            let partitions = topic.partitions.iter().map(|partition| OffsetDeleteResponsePartition {
                partition_index: partition.partition_index,
                error_code: code.number(),
            });
            topics.push(OffsetDeleteResponseTopic { name: topic.name.clone(), partitions: partitions.collect() });
        }
        OffsetDeleteResponse { topics, ..OffsetDeleteResponse::default() }
    }
}

/// Whether a state or type name passes a filter of ListGroups, ignoring case. An empty filter lets all names pass.
fn passes(filter: &[String], name: &str) -> bool {
    filter.is_empty() || filter.iter().any(|allowed| allowed.eq_ignore_ascii_case(name))
}

fn describe_classic(group: &ClassicGroup, group_id: String) -> DescribedGroup {
    // The protocol is final once the group is stable.
    let protocol = if group.state() == ClassicState::Stable { group.protocol() } else { None };
    let members = group.members().map(|(id, member)| DescribedGroupMember {
        member_id: id.clone(),
        group_instance_id: member.group_instance_id.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        member_metadata: protocol.and_then(|name| member.metadata(name)).cloned().unwrap_or_default(),
        member_assignment: member.assignment.clone(),
    });
    DescribedGroup {
        members: members.collect(),
        group_state: group.state().name().to_owned(),
        protocol_type: group.protocol_type().unwrap_or_default().to_owned(),
        protocol_data: protocol.unwrap_or_default().to_owned(),
        group_id,
        ..DescribedGroup::default()
    }
}
