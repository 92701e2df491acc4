//! Consumer groups, their lag and their offsets. The lag is measured as for `/metrics`.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use highwater_client::admin::{Admin, CommittedOffset, GroupDescription, Operation, ResourceType};
use highwater_common::partitions::Partitions;
use highwater_common::position::{Position, reset_offsets};
use highwater_common::wording;
use highwater_core::group::ReportedOffset;
use highwater_node::Lag;
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use super::limits::{CONCURRENT_GROUPS, PART_WAIT};
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, part, required};
use crate::metrics::lag;

/// A group with its committed offsets.
type Group = (GroupDescription, Vec<CommittedOffset>);

/// How far a group is behind in some partitions. Unknown values are left out of both numbers.
#[derive(Clone, Copy, Default)]
struct Behind {
    records: Option<i64>,
    /// The age of the oldest of these records.
    ms: Option<i64>,
}

impl Behind {
    fn add(&mut self, lag: Option<Lag>, now: i64) {
        let Some(Lag { records, since }) = lag else { return };
        self.records = Some(self.records.unwrap_or(0).saturating_add(records));
        let age = if records == 0 { Some(0) } else { since.map(|since| now.saturating_sub(since).max(0)) };
        self.ms = self.ms.max(age);
    }
}

async fn load(admin: &Admin, group: &str) -> highwater_client::Result<Group> {
    tokio::try_join!(admin.describe_group(group), admin.group_offsets(group))
}

/// Returns the lag of each offset. A coordinator sends only those of topics that the caller may describe.
async fn measure(caller: &Caller, offsets: &[&CommittedOffset]) -> Vec<Option<Lag>> {
    let reported = |one: &&CommittedOffset| ReportedOffset {
        topic: one.topic.clone(),
        partition: one.partition,
        committed: one.offset,
    };
    lag::measure(&caller.shell, offsets.iter().map(reported).collect()).await
}

pub(super) async fn list(caller: Caller) -> Answer {
    let admin = caller.client().await?.admin();
    let listed = admin.list_live_groups(PART_WAIT).await?;
    let mut missing: BTreeSet<String> = listed.missing.iter().map(ToString::to_string).collect();
    // Callers who may describe the cluster get the names of all groups.
    let may_describe = |group: &str| caller.allows(Operation::Describe, ResourceType::Group, group);
    let deadline = Instant::now() + PART_WAIT;
    let requests = listed.groups.iter().map(|listing| async {
        let is_allowed = may_describe(&listing.group);
        if is_allowed { Some(part(deadline, "some groups", load(&admin, &listing.group)).await) } else { None }
    });
    let answers: Vec<_> = stream::iter(requests.collect::<Vec<_>>()).buffered(CONCURRENT_GROUPS).collect().await;
    let loaded: Vec<Option<Group>> =
        answers.into_iter().map(|answer| answer?.map_err(|why| missing.insert(why)).ok()).collect();
    let offsets: Vec<_> = loaded.iter().flatten().flat_map(|(_, offsets)| offsets).collect();
    let (mut lags, now) = (measure(&caller, &offsets).await.into_iter(), caller.shell.clock().wall.0);
    let groups = listed.groups.iter().zip(&loaded).map(|(listing, loaded)| {
        let mut topics: BTreeMap<&str, Behind> = BTreeMap::new();
        for offset in loaded.iter().flat_map(|(_, offsets)| offsets) {
            topics.entry(&offset.topic).or_default().add(lags.next().flatten(), now);
        }
        let topics = topics.iter().map(|(topic, lag)| json!({ "topic": topic, "records": lag.records, "ms": lag.ms }));
        json!({
            "name": listing.group,
            "may_describe": may_describe(&listing.group),
            "state": listing.state,
            "members": loaded.as_ref().map(|(group, _)| group.members.len()),
            "topics": topics.collect::<Vec<_>>(),
        })
    });
    Ok(Json(json!({ "groups": groups.collect::<Vec<_>>(), "missing": missing })))
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer {
    let (group, offsets) = load(&caller.client().await?.admin(), required(&query, "group")?).await?;
    let lags = measure(&caller, &offsets.iter().collect::<Vec<_>>()).await;
    let now = caller.shell.clock().wall.0;
    let mut partitions: BTreeMap<(&str, i32), (Option<String>, Behind)> = BTreeMap::new();
    for (topic, numbers) in group.members.iter().flat_map(|member| &member.partitions) {
        partitions.extend(numbers.iter().map(|number| ((topic.as_str(), *number), Default::default())));
    }
    // A partition without a commit has no lag, but may have unread records.
    let image = caller.shell.image();
    for name in offsets.iter().map(|one| one.topic.as_str()).collect::<BTreeSet<_>>() {
        let count = image.topic(name).map_or(0, |topic| topic.partitions.len());
        partitions.extend((0..).take(count).map(|number| ((name, number), Default::default())));
    }
    for (committed, lag) in offsets.iter().zip(lags) {
        let (offset, behind) = partitions.entry((&committed.topic, committed.partition)).or_default();
        *offset = Some(committed.offset.to_string());
        behind.add(lag, now);
    }
    let partitions = partitions.iter().map(|((topic, partition), (offset, lag))| {
        json!({ "topic": topic, "partition": partition, "offset": offset, "records": lag.records, "ms": lag.ms })
    });
    let members = group.members.iter().map(|one| {
        json!({
            "id": one.member, "instance": one.instance, "client": one.client, "host": one.host, "partitions": one.partitions,
        })
    });
    Ok(Json(json!({
        "state": group.state,
        "allowed": allowed::operations(&caller, ResourceType::Group, &group.group),
        "kind": group.kind,
        "assignor": group.protocol,
        "coordinator": group.coordinator,
        "members": members.collect::<Vec<_>>(),
        "partitions": partitions.collect::<Vec<_>>(),
    })))
}

#[derive(Deserialize)]
pub(super) struct Deletion {
    group: String,
}

pub(super) async fn delete(caller: Caller, Json(Deletion { group }): Json<Deletion>) -> Changed {
    caller.client().await?.admin().delete_group(&group).await?;
    DONE
}

/// Returns the offsets that `highwater group reset` would set: of one topic, or of all that the group has read.
pub(super) async fn preview_reset(caller: Caller, query: Query) -> Answer {
    let admin = caller.client().await?.admin();
    let committed = admin.group_offsets(required(&query, "group")?).await?;
    let old: BTreeMap<_, _> = committed.iter().map(|one| ((one.topic.as_str(), one.partition), one.offset)).collect();
    let topics: BTreeSet<&str> = match query.get("topic") {
        Some(topic) => BTreeSet::from([topic]),
        None => old.keys().map(|(topic, _)| *topic).collect(),
    };
    let mut rows = Vec::new();
    for topic in topics {
        let new = new_offsets(&admin, topic, query.get("partitions"), required(&query, "to")?);
        rows.extend(new.await.map_err(HttpError::invalid)?.iter().map(|new| {
            let old = old.get(&(topic, new.partition)).map(i64::to_string);
            json!({ "topic": topic, "partition": new.partition, "old": old, "offset": new.offset.to_string() })
        }));
    }
    Ok(Json(rows.into()))
}

/// Returns the new offsets in one topic. `partitions` and `to` are written as for the flags of `group reset`.
async fn new_offsets(
    admin: &Admin,
    topic: &str,
    partitions: Option<&str>,
    to: &str,
) -> Result<Vec<CommittedOffset>, String> {
    let partitions = partitions.map(Partitions::parse).transpose()?;
    let to = Position::parse_argument(to, jiff::Timestamp::now().as_millisecond())?;
    reset_offsets(admin, topic, partitions.as_ref(), to).await.map_err(|error| wording::client_error(&error))
}

#[derive(Deserialize)]
pub(super) struct Reset {
    group: String,
    offsets: Vec<NewOffset>,
}

#[derive(Deserialize)]
struct NewOffset {
    topic: String,
    partition: i32,
    offset: String,
}

/// Sets the offsets of a preview. The coordinator rejects that while the group has members.
pub(super) async fn reset(caller: Caller, Json(Reset { group, offsets }): Json<Reset>) -> Changed {
    let parse = |NewOffset { topic, partition, offset }| match offset.parse() {
        Ok(offset @ 0..) => Ok(CommittedOffset { topic, partition, offset }),
        _ => Err(HttpError::invalid(format!("{offset} is not an offset: must be an integer of at least 0"))),
    };
    let offsets: Vec<_> = offsets.into_iter().map(parse).collect::<Result<_, _>>()?;
    caller.client().await?.admin().alter_group_offsets(&group, &offsets).await?;
    DONE
}
