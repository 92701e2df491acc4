//! Push subscriptions. No answer has a secret, except that to the request which has made it.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use highwater_client::admin::{
    Admin, AlteredSubscription, ChangeMode, PartitionDelivery, ResourceType, SettingChange, Subscription,
};
use highwater_common::dead_letters::{SUBSCRIPTION_TOPIC_SETTING, prepare_subscription_topic};
use highwater_common::json::console::{
    self, NewOffset, NewSecret, Setting, SubscriptionDetails, SubscriptionList, SubscriptionPartition,
};
use highwater_common::subscription::{self, ReplayError};
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::Instant;

use super::groups::{Reset, preview_rows};
use super::limits::{CONCURRENT_GROUPS, PART_WAIT};
use super::progress::{self, Behind, GroupOffset, PartitionProgress};
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, answer, note_missing, part, required};

/// Returns the offsets of a subscription. It has no group until a leader has loaded one of its queues.
async fn load_progress(admin: &Admin, name: &str) -> highwater_client::Result<Vec<GroupOffset>> {
    match progress::load(admin, name, true).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(Vec::new()),
        loaded => loaded,
    }
}

fn unanswered(subscription: &Subscription) -> impl Iterator<Item = String> {
    subscription.unanswered.iter().map(|(node, why)| format!("the partitions that node {node} leads: {why}"))
}

pub(super) async fn list(caller: Caller) -> Answer<SubscriptionList> {
    let admin = caller.client().await?.admin();
    let all = match admin.describe_subscriptions(None).await {
        Err(error) if subscription::is_absent(&error) => Vec::new(),
        all => all?,
    };
    let mut missing: BTreeSet<String> = all.iter().flat_map(unanswered).collect();
    let deadline = Instant::now() + PART_WAIT;
    let requests =
        all.iter().map(|subscription| part(deadline, "the lag of some", load_progress(&admin, &subscription.name)));
    let answers: Vec<_> = stream::iter(requests.collect::<Vec<_>>()).buffered(CONCURRENT_GROUPS).collect().await;
    let mut offsets = Vec::new();
    for answer in answers {
        offsets.push(note_missing(answer, &mut missing).unwrap_or_default());
    }

    let mut lags = progress::measure(&caller, &offsets.iter().flatten().collect::<Vec<_>>()).await.into_iter();
    let now = caller.server.clock().wall.0;
    let mut rows = Vec::new();
    for (subscription, offsets) in all.iter().zip(&offsets) {
        let mut behind = Behind::default();
        for lag in lags.by_ref().take(offsets.len()) {
            behind.add(lag, now);
        }
        rows.push(console::Subscription {
            name: subscription.name.clone(),
            status: subscription.into(),
            lag: behind.lag,
        });
    }
    answer(SubscriptionList { subscriptions: rows, missing })
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer<SubscriptionDetails> {
    let admin = caller.client().await?.admin();
    let name = required(&query, "name")?;
    let subscription = admin.describe_subscription(name).await?;
    let mut missing: BTreeSet<String> = unanswered(&subscription).collect();
    let offsets = part(Instant::now() + PART_WAIT, "its lag", load_progress(&admin, name)).await;
    let offsets = note_missing(offsets, &mut missing).unwrap_or_default();
    let lags = progress::measure(&caller, &offsets.iter().collect::<Vec<_>>()).await;

    let mut partitions: BTreeMap<(&str, i32), PartitionRow<'_>> = BTreeMap::new();
    for (offset, lag) in offsets.iter().zip(lags) {
        let row = partitions.entry((&offset.topic, offset.partition)).or_default();
        row.progress.add(offset, lag, caller.server.clock().wall.0);
    }
    for delivery in &subscription.partitions {
        partitions.entry((&delivery.topic, delivery.partition)).or_default().delivery = Some(delivery);
    }

    let partitions = partitions.iter().map(|(&(topic, partition), row)| row.describe(topic, partition));
    let settings = subscription.settings.iter().map(|setting| Setting::of_owner("subscription", setting.into()));
    answer(SubscriptionDetails {
        name: subscription.name.clone(),
        status: (&subscription).into(),
        partitions: partitions.collect(),
        settings: settings.collect(),
        allowed: allowed::operations(&caller, ResourceType::Group, name),
        missing,
    })
}

/// What the coordinator and the leader know about one partition.
#[derive(Default)]
struct PartitionRow<'a> {
    progress: PartitionProgress,
    delivery: Option<&'a PartitionDelivery>,
}

impl PartitionRow<'_> {
    fn describe(&self, topic: &str, partition: i32) -> SubscriptionPartition {
        SubscriptionPartition {
            progress: self.progress.describe(topic, partition),
            delivery: self.delivery.map(Into::into),
        }
    }
}

#[derive(Deserialize)]
pub(super) struct Change {
    name: String,
    /// The settings to change, by name. A setting without a value is reset to its default.
    settings: Vec<(String, Option<String>)>,
}

#[derive(Clone, Copy)]
enum ChangeKind {
    Create,
    Alter,
}

impl Change {
    /// Creates or alters the subscription. Its dead letter topic is created first if that is missing.
    async fn apply(mut self, caller: &Caller, kind: ChangeKind) -> Answer<NewSecret> {
        for (name, value) in &mut self.settings {
            let converted = value.as_deref().map(|value| subscription::setting(name, value)).transpose();
            *value = converted.map_err(HttpError::invalid)?;
        }
        let admin = caller.client().await?.admin();
        if let Some(topic) = self.get(SUBSCRIPTION_TOPIC_SETTING) {
            prepare_subscription_topic(
                &admin,
                &self.name,
                (topic, self.get("topics")),
                self.send(&admin, kind, true),
                false,
            )
            .await?;
        }
        answer(NewSecret { secret: self.send(&admin, kind, false).await?.secret })
    }

    fn get(&self, wanted: &str) -> Option<&str> {
        self.settings.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted))?.1.as_deref()
    }

    async fn send(
        &self,
        admin: &Admin,
        kind: ChangeKind,
        dry_run: bool,
    ) -> highwater_client::Result<AlteredSubscription> {
        let settings: Vec<_> =
            self.settings.iter().map(|(name, value)| SettingChange { name, value: value.as_deref() }).collect();
        match kind {
            ChangeKind::Create => {
                let settings: Vec<_> =
                    settings.iter().filter_map(|change| Some((change.name, change.value?))).collect();
                admin.create_subscription(&self.name, &settings, dry_run).await
            }
            ChangeKind::Alter => admin.alter_subscription(&self.name, &settings, ChangeMode::dry_run_if(dry_run)).await,
        }
    }
}

pub(super) async fn create(caller: Caller, Json(change): Json<Change>) -> Answer<NewSecret> {
    change.apply(&caller, ChangeKind::Create).await
}

pub(super) async fn alter(caller: Caller, Json(change): Json<Change>) -> Answer<NewSecret> {
    change.apply(&caller, ChangeKind::Alter).await
}

#[derive(Deserialize)]
pub(super) struct Name {
    name: String,
}

pub(super) async fn delete(caller: Caller, Json(Name { name }): Json<Name>) -> Changed {
    caller.client().await?.admin().delete_subscription(&name).await?;
    DONE
}

pub(super) async fn pause(caller: Caller, Json(Name { name }): Json<Name>) -> Changed {
    caller.client().await?.admin().pause_subscription(&name).await?;
    DONE
}

pub(super) async fn resume(caller: Caller, Json(Name { name }): Json<Name>) -> Changed {
    caller.client().await?.admin().resume_subscription(&name).await?;
    DONE
}

/// Returns the offsets that `highwater subscription replay` would set.
pub(super) async fn preview_replay(caller: Caller, query: Query) -> Answer<Vec<NewOffset>> {
    let admin = caller.client().await?.admin();
    let name = required(&query, "group")?;
    let from = subscription::replay_position(required(&query, "to")?, caller.server.clock().best_guess().0);
    let from = from.map_err(HttpError::invalid)?;
    let new = subscription::replay_offsets(&admin, &admin.describe_subscription(name).await?, from).await?;
    subscription::check_replay(from, &new).map_err(HttpError::invalid)?;
    answer(preview_rows(&load_progress(&admin, name).await?, &new))
}

/// Moves a subscription to the offsets that a replay's preview has shown.
pub(super) async fn replay(caller: Caller, Json(reset): Json<Reset>) -> Changed {
    match subscription::replay(&caller.client().await?.admin(), &reset.group, &reset.offsets()?).await {
        Ok(()) => DONE,
        Err(ReplayError::Failed(error)) => Err(error.into()),
        Err(error) => Err(HttpError::new(ErrorCode::RequestTimedOut, error.to_string())),
    }
}
