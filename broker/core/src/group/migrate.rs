//! Groups that change between the classic and the consumer protocol while they have members. The members keep their
//! partitions.
//!
//! A classic group is upgraded when a member with the consumer protocol joins. Its classic members stay, and are still
//! served by the classic protocol. A consumer group is downgraded when its last member with the consumer protocol leaves,
//! or comes back with the classic protocol.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_protocol::coordinator_record::consumer_group_member_metadata_value::{
    ClassicMemberMetadata, ClassicProtocol,
};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use uuid::Uuid;

use super::classic::{ClassicGroup, ClassicMember, ClassicState};
use super::consumer::{ConsumerGroup, GroupError, Member as ConsumerMember, Owned, Partitions};
use super::embedded::{self, ByName};
use super::{Context, Decision};
use crate::controller::image::Image;
use crate::record::Change;
use crate::time::millis;

/// The reason that is reported when a group cannot be upgraded because its members do not use the embedded consumer
/// protocol.
const MALFORMED: &str = "the subscription or assignment of a member cannot be decoded";

/// A static member that comes back with the classic protocol, under a new id.
#[derive(Clone, Copy)]
pub(super) struct ReturningMember<'a> {
    /// The member's former id.
    pub(super) replaces: &'a str,
    pub(super) id: &'a str,
    pub(super) member: &'a ConsumerMember,
}

/// Returns the consumer group that the first heartbeat of a member creates. It replaces the classic group with this id, if
/// there is one.
pub(super) fn new_consumer_group(
    id: &str,
    classic: Option<&ClassicGroup>,
    is_joining: bool,
    at: Context<'_>,
    out: &mut Vec<Change>,
) -> Result<ConsumerGroup, GroupError> {
    if !is_joining {
        let message = match classic {
            None => format!("Group {id} does not exist: join with epoch 0."),
            Some(_) => format!("Group {id} is a classic group: join with epoch 0."),
        };
        return Err(GroupError::new(ErrorCode::GroupIdNotFound, message));
    }
    let Some(classic) = classic.filter(|classic| classic.state() != ClassicState::Empty) else {
        return Ok(ConsumerGroup::new(id));
    };
    let group = upgrade(id, classic, at).map_err(|reason| {
        let message = format!("Classic group {id} cannot change to the consumer protocol: {reason}.");
        GroupError::new(ErrorCode::GroupIdNotFound, message)
    })?;
    out.extend(group.records());
    Ok(group)
}

/// Returns the consumer group that replaces a classic group, or why the group cannot be upgraded.
fn upgrade(id: &str, classic: &ClassicGroup, at: Context<'_>) -> Result<ConsumerGroup, &'static str> {
    if !at.config.consumer.migration.upgrades() {
        return Err("group.consumer.migration.policy does not allow an upgrade");
    }
    if !classic.has_consumers() {
        return Err("its members are not consumers");
    }
    if classic.members().count() > at.config.consumer.max_size {
        return Err("it has more members than group.consumer.max.size allows");
    }

    let protocol = classic.protocol().map(str::to_owned).or_else(|| classic.selected_protocol()).unwrap_or_default();
    let mut members = BTreeMap::new();
    let mut given: BTreeSet<(Uuid, i32)> = BTreeSet::new();
    for (id, member) in classic.members() {
        let metadata = member.metadata(&protocol).or_else(|| member.protocols.first().map(|first| &first.metadata));
        let subscription = embedded::read_subscription(metadata.unwrap_or(&Bytes::new())).map_err(|_| MALFORMED)?;
        let assignment = if member.assignment.is_empty() {
            embedded::ConsumerAssignment::default()
        } else {
            embedded::read_assignment(&member.assignment).map_err(|_| MALFORMED)?
        };
        if assignment.has_user_data {
            return Err(
                "its assignor sends members data of its own, which the broker's assignors cannot do; switch to one of the \
                 client's standard assignors first",
            );
        }

        let assigned = by_id(&assignment.partitions, at.image);
        for (topic, partitions) in &assigned {
            if !partitions.iter().all(|partition| given.insert((*topic, *partition))) {
                return Err("its assignor gave the same partition to two members");
            }
        }

        let upgraded = consumer_member(member, subscription, &assigned, classic.generation());
        members.insert(id.clone(), (upgraded, assigned));
    }

    let mut group = ConsumerGroup::upgraded(id, classic.generation(), members);
    if classic.state() == ClassicState::Stable {
        group.update_metadata_hash(at.image);
    }
    Ok(group)
}

fn consumer_member(
    member: &ClassicMember,
    subscription: embedded::ConsumerSubscription,
    assigned: &Partitions,
    generation: i32,
) -> ConsumerMember {
    let mut owned = Owned::new();
    for (topic, partitions) in assigned {
        owned.insert(*topic, partitions.iter().map(|partition| (*partition, generation)).collect());
    }

    ConsumerMember {
        epoch: generation,
        previous_epoch: generation,
        instance_id: member.group_instance_id.clone(),
        rack_id: subscription.rack_id,
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        topics: subscription.topics.into_iter().collect(),
        assigned: owned,
        classic: Some(classic_metadata(member.session_timeout_ms, &member.protocols)),
        ..ConsumerMember::default()
    }
}

/// Returns the session timeout and protocols of a classic member, in the form in which the member's record stores them.
pub(super) fn classic_metadata(
    session_timeout_ms: i32,
    protocols: &[JoinGroupRequestProtocol],
) -> ClassicMemberMetadata {
    let supported = protocols
        .iter()
        .map(|protocol| ClassicProtocol { name: protocol.name.clone(), metadata: protocol.metadata.clone() });
    ClassicMemberMetadata { session_timeout_ms, supported_protocols: supported.collect() }
}

/// Whether a consumer group is downgraded when these members leave, because only classic members remain.
pub(super) fn downgrades(group: &ConsumerGroup, leaving: &BTreeSet<String>, at: Context<'_>) -> bool {
    let mut staying = group.members.iter().filter(|(id, _)| !leaving.contains(*id)).map(|(_, member)| member);
    let count = staying.clone().count();
    staying.all(ConsumerMember::is_classic) && count > 0 && may_downgrade(count, at)
}

/// Whether a consumer group is downgraded when this static member comes back as a classic member.
pub(super) fn downgrades_on_rejoin(group: &ConsumerGroup, replaced: &str, at: Context<'_>) -> bool {
    let is_last_consumer = group
        .members
        .iter()
        .all(|(id, member)| if id == replaced { !member.is_classic() } else { member.is_classic() });
    is_last_consumer && may_downgrade(group.members.len(), at)
}

fn may_downgrade(members: usize, at: Context<'_>) -> bool {
    at.config.consumer.migration.downgrades() && members <= at.config.max_size
}

/// Returns the classic group that replaces a consumer group. The members `leaving` are left out.
///
/// All members must join again, so that one of them learns that it is the leader and watches the topics.
pub(super) fn downgrade(
    group: &ConsumerGroup,
    leaving: &BTreeSet<String>,
    returning: Option<ReturningMember<'_>>,
    at: Context<'_>,
    out: &mut Decision,
) -> ClassicGroup {
    let mut members = BTreeMap::new();
    for (id, member) in &group.members {
        let is_replaced = returning.is_some_and(|returning| returning.replaces == id);
        if leaving.contains(id) || is_replaced {
            continue;
        }
        if let Some(member) = classic_member(member, group.target.get(id), at) {
            members.insert(id.clone(), member);
        }
    }
    if let Some(ReturningMember { replaces, id, member }) = returning
        && let Some(member) = classic_member(member, group.target.get(replaces), at)
    {
        members.insert(id.to_owned(), member);
    }

    let mut classic = ClassicGroup::stable(&group.id, group.epoch, members, at.wall);
    out.changes.extend(group.tombstones());
    // With this record, a new coordinator starts a rebalance as well, whichever generation this one reaches.
    out.changes.push(classic.next_generation_record());
    classic.prepare_rebalance(at, out);
    classic
}

fn classic_member(member: &ConsumerMember, target: Option<&Partitions>, at: Context<'_>) -> Option<ClassicMember> {
    let classic = member.classic.as_ref()?;
    let protocols = classic
        .supported_protocols
        .iter()
        .map(|protocol| JoinGroupRequestProtocol { name: protocol.name.clone(), metadata: protocol.metadata.clone() });
    let version = classic.supported_protocols.first().map_or(0, |first| embedded::version(&first.metadata));
    let partitions = target.map(|target| by_name(target, at.image)).unwrap_or_default();
    Some(ClassicMember {
        group_instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        session_timeout_ms: classic.session_timeout_ms,
        protocols: protocols.collect(),
        assignment: embedded::write_assignment(&partitions, version),
        pending_join: None,
        pending_sync: None,
        is_new: false,
        has_synced: true,
        session_deadline: at.now.after_ms(millis(classic.session_timeout_ms)),
    })
}

/// Converts topic names to ids, without topics that do not exist.
pub(super) fn by_id(partitions: &ByName, image: &Image) -> Partitions {
    let mut all = Partitions::new();
    for (name, partitions) in partitions {
        if !partitions.is_empty()
            && let Some(topic) = image.topic(name)
        {
            all.entry(topic.id).or_default().extend(partitions);
        }
    }
    all
}

fn by_name(partitions: &Partitions, image: &Image) -> ByName {
    let mut all = ByName::new();
    for (id, partitions) in partitions {
        if let Some(topic) = image.topic_by_id(*id) {
            all.push((topic.name.clone(), partitions.iter().copied().collect()));
        }
    }
    all
}

/// Returns the assignment of a classic member in the embedded consumer protocol.
pub(super) fn embedded_assignment(owned: &Owned, version: i16, image: &Image) -> Bytes {
    let partitions = owned.iter().map(|(topic, partitions)| (*topic, partitions.keys().copied().collect())).collect();
    embedded::write_assignment(&by_name(&partitions, image), version)
}
