//! Members that leave a consumer group, or are removed after a timeout.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::message::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::member::{self, Member, Owned};
use super::{ConsumerGroup, ConsumerRecords, ConsumerSoftState, GroupError, metadata_hash};
use crate::group::Context;
use crate::record::Change;

/// The result of a heartbeat with which a member leaves.
pub(in crate::group) enum LeaveOutcome {
    /// A static member leaves temporarily, and keeps its partitions until it returns.
    Temporary(ConsumerGroupHeartbeatResponse),
    /// The member with this id is to be removed.
    Permanent(String, ConsumerGroupHeartbeatResponse),
}

/// Handles the heartbeat of a member that leaves.
pub(in crate::group) fn leave(
    group: &ConsumerGroup,
    request: &ConsumerGroupHeartbeatRequest,
    out: &mut Vec<Change>,
) -> Result<LeaveOutcome, GroupError> {
    let id = &request.member_id;
    let response = ConsumerGroupHeartbeatResponse {
        member_id: Some(id.clone()),
        member_epoch: request.member_epoch,
        ..ConsumerGroupHeartbeatResponse::default()
    };
    let Some(instance) = &request.instance_id else {
        group.member(id)?;
        return Ok(LeaveOutcome::Permanent(id.clone(), response));
    };
    let member = group.check_instance(id, instance)?;
    if request.member_epoch == member::STATIC_LEAVE_EPOCH {
        out.push(ConsumerRecords(&group.id).assignment(id, Some(&member.away())));
        return Ok(LeaveOutcome::Temporary(response));
    }
    Ok(LeaveOutcome::Permanent(id.clone(), response))
}

/// Removes members, and starts a new group epoch.
pub(in crate::group) fn fence(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    ids: &BTreeSet<String>,
    at: Context<'_>,
    out: &mut Vec<Change>,
) {
    let records = ConsumerRecords(&group.id);
    let mut regexes: BTreeMap<&str, usize> = BTreeMap::new();
    for (id, member) in ids.iter().filter_map(|id| Some((id, group.members.get(id)?))) {
        records.remove_member(id, out);
        soft.remove_member(id);
        *regexes.entry(&member.regex).or_default() += 1;
    }

    // A regular expression is forgotten when all its subscribers leave.
    let mut forgotten: BTreeSet<&str> = BTreeSet::new();
    for (regex, leaving) in regexes {
        if group.regex_subscriber_count(regex) != leaving {
            continue;
        }
        forgotten.insert(regex);
        if !regex.is_empty() {
            out.push(records.regex(regex, None));
        }
    }

    let staying = group.members.iter().filter(|(id, _)| !ids.contains(*id));
    let mut topics: BTreeSet<&String> = staying.clone().flat_map(|(_, member)| &member.topics).collect();
    let resolved = group.resolved_regexes.iter().filter(|(regex, _)| !forgotten.contains(regex.as_str()));
    topics.extend(resolved.flat_map(|(_, resolved)| &resolved.topics));

    let epoch = group.epoch + 1;
    out.push(records.metadata(Some((epoch, metadata_hash(topics.into_iter(), at.image)))));
    if staying.count() == 0 {
        out.push(records.target(Some((epoch, at.wall.0))));
    }
}

impl Member {
    /// Returns the state to record for a static member that has left temporarily. It keeps its assigned partitions.
    fn away(&self) -> Self {
        let mut away = Self { epoch: member::STATIC_LEAVE_EPOCH, revoking: Owned::new(), ..self.clone() };
        for since in away.assigned.values_mut().flat_map(BTreeMap::values_mut) {
            *since = 0;
        }
        away
    }
}
