//! Consumer groups and share groups, their lag and their offsets.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use highwater_client::admin::{Admin, CommittedOffset, GroupDescription, GroupListing, Operation, ResourceType};
use highwater_common::json::console::{self, Group, GroupDetails, GroupList, TopicLag};
use highwater_common::partitions::Partitions;
use highwater_common::position::{Position, reset_offsets};
use highwater_common::{subscription, wording};
use highwater_core::config::{ConfigDef, table};
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::Instant;

use super::limits::{CONCURRENT_GROUPS, PART_WAIT};
use super::progress::{self, Behind, GroupOffset, PartitionProgress, measure};
use super::topics::config_change;
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, answer, note_missing, part, required};

/// A group with its offsets.
struct LoadedGroup {
    description: GroupDescription,
    offsets: Vec<GroupOffset>,
}

impl LoadedGroup {
    /// Returns the partitions that are assigned to members, but have no committed offset.
    fn uncommitted(&self) -> BTreeSet<(&str, i32)> {
        let mut partitions = BTreeSet::new();
        for (topic, numbers) in self.description.members.iter().flat_map(|member| &member.partitions) {
            partitions.extend(numbers.iter().map(|number| (topic.as_str(), *number)));
        }
        for offset in &self.offsets {
            partitions.remove(&(offset.topic.as_str(), offset.partition));
        }
        partitions
    }
}

async fn load(admin: &Admin, listing: &GroupListing) -> highwater_client::Result<LoadedGroup> {
    let group = &listing.group;
    let is_share = listing.is_share_group();
    let describe =
        async { if is_share { admin.describe_share_group(group).await } else { admin.describe_group(group).await } };
    let (description, offsets) = tokio::try_join!(describe, progress::load(admin, group, is_share))?;
    Ok(LoadedGroup { description, offsets })
}

/// Whether a group is a share group. A group that does not exist is not, because a reset creates a consumer group.
async fn is_share_group(admin: &Admin, group: &str) -> highwater_client::Result<bool> {
    match admin.describe_group(group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(false),
        described => Ok(described?.is_share_group()),
    }
}

/// Returns the names of the subscriptions that the caller may see. Each is also the id of a share group.
async fn subscription_names(admin: &Admin) -> highwater_client::Result<BTreeSet<String>> {
    match admin.list_subscriptions().await {
        Err(error) if subscription::is_absent(&error) => Ok(BTreeSet::new()),
        all => Ok(all?.into_iter().map(|subscription| subscription.name).collect()),
    }
}

pub(super) async fn list(caller: Caller) -> Answer<GroupList> {
    let admin = caller.client().await?.admin();
    let listed = admin.list_live_groups(PART_WAIT).await?;
    let subscriptions = subscription_names(&admin).await?;
    let mut missing: BTreeSet<String> = listed.missing.iter().map(ToString::to_string).collect();

    // Callers who may describe the cluster get the names of all groups.
    let may_describe = |group: &str| caller.allows(Operation::Describe, ResourceType::Group, group);
    let deadline = Instant::now() + PART_WAIT;
    let requests = listed.groups.iter().map(|listing| async {
        if !may_describe(&listing.group) {
            return None;
        }
        Some(part(deadline, "some groups", load(&admin, listing)).await)
    });
    let answers: Vec<_> = stream::iter(requests.collect::<Vec<_>>()).buffered(CONCURRENT_GROUPS).collect().await;
    let mut loaded = Vec::new();
    for answer in answers {
        loaded.push(answer.and_then(|answer| note_missing(answer, &mut missing)));
    }

    // The lags are in the order of the groups and their offsets.
    let offsets: Vec<_> = loaded.iter().flatten().flat_map(|group| &group.offsets).collect();
    let mut lags = measure(&caller, &offsets).await.into_iter();
    let now = caller.server.clock().wall.0;

    let mut groups = Vec::new();
    for (listing, loaded) in listed.groups.iter().zip(&loaded) {
        let mut topics: BTreeMap<&str, Behind> = BTreeMap::new();
        for offset in loaded.iter().flat_map(|group| &group.offsets) {
            topics.entry(&offset.topic).or_default().add(lags.next().flatten(), now);
        }
        for (topic, _) in loaded.iter().flat_map(LoadedGroup::uncommitted) {
            topics.entry(topic).or_default().add(None, now);
        }
        let topics = topics.into_iter().map(|(topic, Behind { lag, unknown_partitions })| TopicLag {
            topic: topic.to_owned(),
            lag,
            unknown_partitions,
        });
        groups.push(Group {
            name: listing.group.clone(),
            may_describe: may_describe(&listing.group),
            state: listing.state.to_string(),
            is_share: listing.is_share_group(),
            is_subscription: subscriptions.contains(&listing.group),
            members: loaded.as_ref().map(|group| group.description.members.len()),
            topics: topics.collect(),
        });
    }
    answer(GroupList { groups, missing })
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer<GroupDetails> {
    let admin = caller.client().await?.admin();
    let group = admin.describe_group(required(&query, "group")?).await?;
    let offsets = progress::load(&admin, &group.group, group.is_share_group()).await?;
    let is_subscription = group.is_share_group() && subscription_names(&admin).await?.contains(&group.group);
    let lags = measure(&caller, &offsets.iter().collect::<Vec<_>>()).await;
    let now = caller.server.clock().wall.0;

    let mut missing = BTreeSet::new();
    let mut history = None;
    if !group.is_share_group() {
        let described = part(Instant::now() + PART_WAIT, "the rebalances", admin.describe_rebalances(&group.group));
        history = note_missing(described.await, &mut missing).flatten();
    }

    let mut partitions: BTreeMap<(&str, i32), PartitionProgress> = BTreeMap::new();
    for (topic, numbers) in group.members.iter().flat_map(|member| &member.partitions) {
        for number in numbers {
            partitions.entry((topic, *number)).or_default();
        }
    }
    // A partition without a commit has no lag, but may have unread records.
    let image = caller.server.image();
    for name in offsets.iter().map(|offset| offset.topic.as_str()).collect::<BTreeSet<_>>() {
        let count = image.topic(name).map_or(0, |topic| topic.partitions.len());
        for number in (0..).take(count) {
            partitions.entry((name, number)).or_default();
        }
    }
    for (committed, lag) in offsets.iter().zip(lags) {
        partitions.entry((&committed.topic, committed.partition)).or_default().add(committed, lag, now);
    }

    let partitions = partitions.iter().map(|(&(topic, partition), progress)| progress.describe(topic, partition));
    answer(GroupDetails {
        status: (&group).into(),
        kind: group.kind.to_string(),
        is_subscription,
        assignor: group.protocol.clone(),
        members: group.members.iter().map(Into::into).collect(),
        partitions: partitions.collect(),
        allowed: allowed::operations(&caller, ResourceType::Group, &group.group),
        rebalances: history.as_ref().map(Into::into),
        missing,
    })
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
pub(super) async fn preview_reset(caller: Caller, query: Query) -> Answer<Vec<console::NewOffset>> {
    let admin = caller.client().await?.admin();
    let group = required(&query, "group")?;
    let old = progress::load(&admin, group, is_share_group(&admin, group).await?).await?;
    let topics: BTreeSet<&str> = match query.get("topic") {
        Some(topic) => BTreeSet::from([topic]),
        None => old.iter().map(|offset| offset.topic.as_str()).collect(),
    };
    let now_ms = caller.server.clock().best_guess().0;
    let mut new = Vec::new();
    for topic in topics {
        let offsets = new_offsets(&admin, topic, query.get("partitions"), required(&query, "to")?, now_ms);
        new.extend(offsets.await.map_err(HttpError::invalid)?);
    }
    answer(preview_rows(&old, &new))
}

/// Returns the rows of an offset reset's preview, each with a partition's old and new offset.
pub(super) fn preview_rows(old: &[GroupOffset], new: &[CommittedOffset]) -> Vec<console::NewOffset> {
    let old: BTreeMap<_, _> =
        old.iter().map(|offset| ((&offset.topic, offset.partition), offset.offset.into())).collect();

    let mut rows = Vec::new();
    for CommittedOffset { topic, partition, offset } in new {
        rows.push(console::NewOffset {
            topic: topic.clone(),
            partition: *partition,
            old: old.get(&(topic, *partition)).copied(),
            offset: (*offset).into(),
        });
    }
    rows
}

/// Returns the new offsets in one topic. `partitions` and `to` are written as for the flags of `group reset`.
async fn new_offsets(
    admin: &Admin,
    topic: &str,
    partitions: Option<&str>,
    to: &str,
    now_ms: i64,
) -> Result<Vec<CommittedOffset>, String> {
    let partitions = partitions.map(Partitions::parse).transpose()?;
    let to = Position::parse_argument(to, now_ms)?;
    reset_offsets(admin, topic, partitions.as_ref(), to).await.map_err(|error| wording::client_error(&error))
}

#[derive(Deserialize)]
pub(super) struct Reset {
    pub(super) group: String,
    offsets: Vec<NewOffset>,
}

#[derive(Deserialize)]
struct NewOffset {
    topic: String,
    partition: i32,
    offset: String,
}

impl Reset {
    pub(super) fn offsets(&self) -> Result<Vec<CommittedOffset>, HttpError> {
        let mut offsets = Vec::new();
        for NewOffset { topic, partition, offset } in &self.offsets {
            let Ok(offset @ 0..) = offset.parse::<i64>() else {
                return Err(HttpError::invalid(format!("{offset} is not an offset: must be an integer of at least 0")));
            };
            offsets.push(CommittedOffset { topic: topic.clone(), partition: *partition, offset });
        }
        Ok(offsets)
    }
}

/// Resets a group to the offsets that a preview has shown. The coordinator rejects that while the group has members.
pub(super) async fn reset(caller: Caller, Json(reset): Json<Reset>) -> Changed {
    let offsets = reset.offsets()?;
    let admin = caller.client().await?.admin();
    if is_share_group(&admin, &reset.group).await? {
        admin.alter_share_group_offsets(&reset.group, &offsets).await?;
    } else {
        admin.alter_group_offsets(&reset.group, &offsets).await?;
    }
    DONE
}

/// Returns the settings that matter to a share group.
pub(super) async fn settings(caller: Caller, query: Query) -> Answer<Vec<console::Setting>> {
    let mut settings = caller.client().await?.admin().describe_group_configs(required(&query, "group")?).await?;
    settings.retain(|setting| ["share.", "errors."].iter().any(|prefix| setting.name.starts_with(prefix)));
    for setting in &mut settings {
        setting.documentation = table::GROUP.find(&setting.name).map(ConfigDef::documentation);
    }
    answer(settings.iter().map(Into::into).collect())
}

#[derive(Deserialize)]
pub(super) struct Setting {
    group: String,
    name: String,
    /// The new value, or `None` to restore the default.
    value: Option<String>,
}

pub(super) async fn change_setting(caller: Caller, Json(Setting { group, name, value }): Json<Setting>) -> Changed {
    caller.client().await?.admin().alter_group_configs(&group, &[config_change(name, value)?], false).await?;
    DONE
}
