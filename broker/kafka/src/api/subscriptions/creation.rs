//! What a new subscription, or a new topic of one, needs from other nodes: that no group has the name, and where to begin.

use std::collections::HashMap;
use std::fmt::Display;
use std::sync::Arc;

use highwater_client::internal::BrokerConnection;
use highwater_client::{Client, Isolation, StartFrom};
use highwater_common::position::instant;
use highwater_common::units;
use highwater_core::controller::image::Topic;
use highwater_core::controller::subscriptions::{START, Subscription};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_features::mirror::state::position_group;
use highwater_features::server::Server;
use highwater_node::coordinator_partition;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ListGroupsRequest;
use highwater_services::base::limits::CONTROLLER_WAIT;
use tokio::time::{Instant, sleep, timeout};

use super::Rejection;
use crate::api::groups::coordinator::create_topic;
use crate::api::limits::{GROUP_REMOVAL_CHECK, GROUP_REMOVAL_WAIT};

/// The first version of ListGroups with the types of groups.
const WITH_TYPES: i16 = 5;
/// The start position that means: continue where the subscription of the same name is on the mirror's source.
const MIRRORED: &str = "mirrored";
/// How far a client's clock may be ahead.
const CLOCK_SKEW_MS: i64 = 60_000;
/// The smallest number that is accepted as a start time. Smaller numbers would be times before 2001, and are probably
/// meant as offsets, years or dates.
const EARLIEST_TIME_NUMBER: u64 = 1_000_000_000;

/// What a coordinator says about the name of a group.
enum GroupLookup {
    Missing,
    Exists {
        group_type: String,
    },
    /// The coordinator cannot tell now.
    Unavailable,
}

/// Checks the name of a new subscription, and resolves the start offsets of the topics that `old` did not have.
pub(super) async fn prepare(
    server: &Arc<Server>,
    new: &mut Subscription,
    old: Option<&Subscription>,
    is_dry_run: bool,
) -> Result<(), Rejection> {
    let image = server.image();
    let added = new.topics.iter().filter(|topic| old.is_none_or(|old| !old.topics.contains(topic)));
    let added: Vec<&Arc<Topic>> = added.filter_map(|name| image.topic(name)).collect();
    if old.is_some() && added.is_empty() {
        return Ok(());
    }

    let start = parse_start(new.setting(START).expect("it has a default"), server.clock().best_guess().0)?;
    let client = server.cluster().own_client().await.map_err(unavailable)?;
    let mut mirrored = HashMap::new();
    if old.is_none() && new.setting(START) == Some(MIRRORED) {
        mirrored = in_time("the coordinator of its position", mirrored_position(&client, &new.name)).await?;
    }

    if old.is_none() {
        in_time("the coordinator of its group", check_group(server, &client, &new.name)).await?;
    }
    if is_dry_run {
        return Ok(());
    }

    let reads_committed = new.settings.as_ref().is_ok_and(|settings| settings.reads_committed);
    let offsets = in_time("a leader of its topics", offsets(&client, &added, start, reads_committed)).await?;
    let mut offsets = offsets.into_iter();
    for topic in added {
        let mut starts = Vec::new();
        for (partition, start) in topic.partitions.iter().zip(&mut offsets) {
            let mirrored_start = mirrored.remove(&(topic.name.clone(), partition.index));
            starts.push(mirrored_start.unwrap_or(start));
        }
        new.starts.insert(topic.id, starts);
    }

    if image.topic(OFFSETS_TOPIC).is_none() {
        create_topic(server, OFFSETS_TOPIC).await;
    }
    Ok(())
}

fn parse_start(text: &str, now_ms: i64) -> Result<StartFrom, Rejection> {
    let wrong = |why: &str| Rejection::new(ErrorCode::InvalidConfig, format!("{START}={text:.100}: {why}"));
    let time = text.strip_prefix('@').unwrap_or(text);
    let time_ms = match text {
        "latest" => return Ok(StartFrom::Latest),
        "earliest" | MIRRORED => return Ok(StartFrom::Earliest),
        _ if time.parse::<u64>().is_ok_and(|number| number < EARLIEST_TIME_NUMBER) => {
            return Err(wrong(
                "this is read as seconds since 1970, not as an offset: write earliest, or a date as 2026-11-24",
            ));
        }
        _ if units::span(time).is_ok() => instant(&format!("-{time}"), now_ms),
        _ => instant(time, now_ms),
    };
    match time_ms {
        Ok(time_ms) if time_ms > now_ms + CLOCK_SKEW_MS => {
            Err(wrong("that is in the future: write latest, or an earlier time"))
        }
        Ok(time_ms) => Ok(StartFrom::Timestamp(time_ms)),
        Err(_) => Err(wrong("write latest, earliest, an age such as 2h, or a time such as 2026-11-24T12:00:00Z")),
    }
}

/// Returns the offsets that a mirror has copied for a subscription, by topic and partition.
async fn mirrored_position(client: &Client, name: &str) -> Result<HashMap<(String, i32), i64>, Rejection> {
    let group = position_group(name);
    let offsets = match client.admin().group_offsets(&group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Vec::new(),
        offsets => offsets.map_err(unavailable)?,
    };
    if offsets.is_empty() {
        let message = format!(
            "{START}={MIRRORED}: no mirror has copied the position of a subscription {name} into the group {group}: use the name \
             that it has on the source, or write earliest or a time"
        );
        return Err(Rejection::new(ErrorCode::InvalidConfig, message));
    }
    Ok(offsets.into_iter().map(|copied| ((copied.topic, copied.partition), copied.offset)).collect())
}

/// Returns the start of each partition of the topics, in their order.
async fn offsets(
    client: &Client,
    topics: &[&Arc<Topic>],
    start: StartFrom,
    reads_committed: bool,
) -> Result<Vec<i64>, Rejection> {
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let isolation = if reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
    let admin = client.admin().isolation(isolation);

    // The ends come first, so that a record that arrives between both questions is not skipped.
    let ends = admin.list_offsets(&offset_queries(topics, StartFrom::Latest)).await.map_err(unavailable)?;
    let starts = match start {
        StartFrom::Latest => ends.clone(),
        start => admin.list_offsets(&offset_queries(topics, start)).await.map_err(unavailable)?,
    };
    Ok(starts.iter().zip(ends).map(|(start, end)| if start.offset < 0 { end.offset } else { start.offset }).collect())
}

/// Returns an offset lookup at `start` for each partition of the topics.
fn offset_queries(topics: &[&Arc<Topic>], start: StartFrom) -> Vec<(String, i32, StartFrom)> {
    let mut queries = Vec::new();
    for topic in topics {
        for partition in &topic.partitions {
            queries.push((topic.name.clone(), partition.index, start));
        }
    }
    queries
}

/// Checks that no group has the subscription's name. If one is created after this check, the coordinator keeps the
/// subscription from using it.
async fn check_group(server: &Server, client: &Client, name: &str) -> Result<(), Rejection> {
    let deadline = Instant::now() + GROUP_REMOVAL_WAIT;
    loop {
        match look_up_group(server, client, name).await {
            GroupLookup::Missing => return Ok(()),
            GroupLookup::Exists { group_type } => {
                // A share group may be that of a subscription that was just deleted.
                let may_disappear = group_type.eq_ignore_ascii_case("share") && Instant::now() < deadline;
                if !may_disappear {
                    let message = format!(
                        "group {name} exists, and a subscription needs its name: choose another, or delete the group"
                    );
                    return Err(Rejection::new(ErrorCode::DuplicateResource, message));
                }
            }
            GroupLookup::Unavailable => {}
        }
        sleep(GROUP_REMOVAL_CHECK).await;
    }
}

async fn look_up_group(server: &Server, client: &Client, name: &str) -> GroupLookup {
    let image = server.image();
    let Some(topic) = image.topic(OFFSETS_TOPIC) else { return GroupLookup::Missing };
    let Some(coordinator) = server.node().leader(topic.id, coordinator_partition(topic, name)) else {
        return GroupLookup::Unavailable;
    };
    let Ok(connection) = BrokerConnection::open(client, coordinator.node_id).await else {
        return GroupLookup::Unavailable;
    };
    let Ok(response) = connection.call(&ListGroupsRequest::default(), WITH_TYPES).await else {
        return GroupLookup::Unavailable;
    };
    if response.error_code != 0 {
        return GroupLookup::Unavailable;
    }

    match response.groups.into_iter().find(|group| group.group_id == name) {
        Some(group) => GroupLookup::Exists { group_type: group.group_type },
        None => GroupLookup::Missing,
    }
}

async fn in_time<T>(whom: &str, asking: impl Future<Output = Result<T, Rejection>>) -> Result<T, Rejection> {
    match timeout(CONTROLLER_WAIT, asking).await {
        Ok(result) => result,
        Err(_) => Err(Rejection::new(
            ErrorCode::RequestTimedOut,
            format!("{whom} does not answer: see `highwater cluster health`"),
        )),
    }
}

fn unavailable(error: impl Display) -> Rejection {
    Rejection::new(ErrorCode::LeaderNotAvailable, format!("cannot find where the subscription begins: {error}"))
}
