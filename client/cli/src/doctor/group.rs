//! A consumer group or share group: the right to use it, its coordinator, its members, and its offsets.

use futures_util::future::join_all;
use highwater_client::admin::{CommittedOffset, GroupDescription, GroupState};
use highwater_client::internal::Prober;
use highwater_client::{ClientBuilder, ErrorCode};
use highwater_common::archive::GROUP_PREFIX;
use highwater_common::wording;
use highwater_protocol::message::HeartbeatRequest;

use super::address::Reached;
use super::brokers::ReachedBrokers;
use super::finding::{Check, Finding};
use super::topic::{self, Logs};
use crate::acl;

const OFFSETS_TOPIC: &str = "__consumer_offsets";
const FIRST_START: &str =
    "A consumer starts where auto.offset.reset says: in most clients at the end, so that it sees only new records";

/// Finds the coordinator with a heartbeat of a member that does not exist. That needs the same right as a join, and changes nothing.
pub(super) async fn coordinator(
    prober: &Prober,
    first: &Reached,
    brokers: &ReachedBrokers,
    group: &str,
) -> Result<Finding, Finding> {
    let group_id = group.to_owned();
    let member_id = "highwater-doctor".to_owned();
    let request = HeartbeatRequest { group_id, generation_id: -1, member_id, group_instance_id: None };
    let answers = join_all(brokers.values().map(|broker| broker.probe.call(&request, i16::MAX))).await;
    let mut is_unavailable = false;
    let mut is_complete = brokers.len() == first.metadata.brokers.len();
    for (id, answer) in brokers.keys().zip(answers) {
        match answer.map(|answer| ErrorCode::from_number(answer.error_code)) {
            Ok(ErrorCode::GroupAuthorizationFailed) => return Err(super::denied(prober, &format!("group:{group}"))),
            Ok(ErrorCode::NotCoordinator) => {}
            Ok(ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress) => is_unavailable = true,
            Ok(_) => {
                return Ok(Finding::ok(
                    Check::Group,
                    format!("node {id} coordinates {group}, and this client may use it"),
                ));
            }
            Err(_) => is_complete = false,
        }
    }
    let offsets_topic = topic::metadata(first, Some(OFFSETS_TOPIC)).await.unwrap_or_default();
    let exists = offsets_topic.iter().any(|topic| topic.error_code == 0);
    Err(if !is_complete {
        Finding::skipped(Check::Group, format!("no node that this client can use coordinates {group}"))
    } else if exists || is_unavailable {
        Finding::problem(Check::Group, format!("no node coordinates {group}")).advice("See `highwater cluster health`")
    } else {
        let text =
            format!("this client may use {group}; the first consumer of the cluster will create its coordinator");
        Finding::ok(Check::Group, text).advice(FIRST_START)
    })
}

/// Checks the members of a group that has a coordinator, its rebalances, and its offsets in a topic.
pub(super) async fn examine(builder: ClientBuilder, group: &str, topic: Option<&str>, logs: &Logs) -> Vec<Finding> {
    let asking = async {
        let admin = builder.connect().await?.admin();
        let described = admin.describe_group(group).await?;
        if described.is_share_group() {
            return super::share_group::examine(&admin, &described, topic).await;
        }
        let mut committed = admin.group_offsets(group).await?;
        committed.retain(|commit| Some(commit.topic.as_str()) == topic && logs.contains_key(&commit.partition));
        let lag = admin.describe_lags(&committed).await?.into_iter().sum();
        let offsets = match topic {
            Some(topic) if !logs.is_empty() => Some(offsets(&described, topic, &committed, logs, lag)),
            _ => None,
        };
        let rebalances = super::rebalances::examine(&admin, &described).await;
        Ok(std::iter::once(members(&described, topic)).chain(rebalances).chain(offsets).collect())
    };
    match asking.await {
        Ok(findings) => findings,
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
            vec![
                Finding::warning(Check::Members, format!("{group} has no members and no offsets yet"))
                    .advice(FIRST_START),
            ]
        }
        Err(error) => vec![Finding::problem(Check::Members, error.to_string())],
    }
}

fn members(described: &GroupDescription, topic: Option<&str>) -> Finding {
    let GroupDescription { group, state, members, .. } = described;
    let text = format!("{group} is {state}, with {}", wording::count(members.len(), "member"));
    let mut assigned = members.iter().flat_map(|member| &member.partitions).filter(|(_, list)| !list.is_empty());
    let idle = members.iter().filter(|member| member.partitions.iter().all(|(_, list)| list.is_empty())).count();

    if members.is_empty() {
        return Finding::warning(Check::Members, text).advice("No consumer is running. Start one, and check its log");
    }
    if described.state != GroupState::Stable {
        let advice = format!("If this persists, run `highwater group describe {}` to see why", acl::quoted(group));
        return Finding::warning(Check::Members, text).advice(advice);
    }
    if let Some(topic) = topic
        && assigned.all(|(name, _)| name != topic)
    {
        let advice = "Check the topics that the consumers subscribe to";
        return Finding::warning(Check::Members, format!("{text}, and none of them reads {topic}")).advice(advice);
    }
    if idle > 0 {
        let advice = "A partition has one member at a time: add partitions, or give consumers that need all records \
                      groups of their own";
        return Finding::warning(Check::Members, format!("{text}, {idle} of them without a partition")).advice(advice);
    }
    Finding::ok(Check::Members, text)
}

/// Checks a group's committed offsets in a topic against the partitions' offset ranges. `measured` is the group's lag,
/// if the brokers measure it.
fn offsets(
    described: &GroupDescription,
    topic: &str,
    committed: &[CommittedOffset],
    logs: &Logs,
    measured: Option<i64>,
) -> Finding {
    let group = &described.group;
    let mut has_committed = false;
    let mut deleted = Vec::new();
    let mut beyond = Vec::new();
    let mut distance: i64 = 0;
    for commit in committed.iter().filter(|commit| commit.topic == topic) {
        let Some(log) = logs.get(&commit.partition) else { continue };
        has_committed = true;
        if commit.offset < log.start {
            deleted.push(commit.partition);
        }
        // Members may have committed more since the ends were read.
        if described.members.is_empty() && commit.offset > log.end {
            beyond.push(commit.partition);
        }
        distance = distance.saturating_add(log.end.saturating_sub(commit.offset).max(0));
    }

    let mut uncommitted = Vec::new();
    for (partition, log) in logs {
        let has_offset = committed.iter().any(|commit| commit.topic == topic && commit.partition == *partition);
        if !has_offset && log.start < log.end {
            uncommitted.push(*partition);
        }
    }

    let lag = measured.unwrap_or(distance);
    let reset = format!("`highwater group reset {} --topic {} --to start`", acl::quoted(group), acl::quoted(topic));
    let warning = |text: String| Finding::warning(Check::Offsets, text);
    if !has_committed {
        warning(format!("{group} has committed no offset in {topic}")).advice(FIRST_START)
    } else if !deleted.is_empty() && group.starts_with(GROUP_PREFIX) {
        warning(format!("records were deleted before they were archived, in partitions {}", wording::ranges(&deleted)))
            .advice("Run `highwater archive` with --exit. It says what is missing, and how to continue")
    } else if !deleted.is_empty() {
        warning(format!("records were deleted before {group} read them, in partitions {}", wording::ranges(&deleted)))
            .advice(format!("Consumers jump to where auto.offset.reset says, or fail. To read what is left: {reset}"))
    } else if !beyond.is_empty() {
        warning(format!("the offsets of {group} are beyond the end of partitions {}", wording::ranges(&beyond)))
            .advice(format!("Consumers jump to where auto.offset.reset says, or fail. To read what is there: {reset}"))
    } else if !uncommitted.is_empty() {
        let behind = wording::count(lag, "offset");
        let partitions = wording::ranges(&uncommitted);
        let text =
            format!("{group} is at least {behind} behind in {topic}: it has no offset in partitions {partitions}");
        Finding::ok(Check::Offsets, text)
    } else if lag == 0 {
        Finding::ok(Check::Offsets, format!("{group} has read all of {topic}; to read it again, run {reset}"))
    } else {
        Finding::ok(Check::Offsets, format!("{group} is {} behind in {topic}", wording::count(lag, "offset")))
    }
}
