//! Gathers the offsets of groups from their coordinators, and gives them to those of a new cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::summary::Summary;
use highwater_core::group::{SavedGroup, SavedOffset};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_node::{GroupsRequest, GroupsResponse, coordinator_partition};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::CONTROLLER_CHECK;
use highwater_services::cluster::Cluster;
use highwater_services::security::OwnChanges;
use prost::Message as _;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::limits::{
    COORDINATOR_REQUESTS, COORDINATOR_WAIT, RESTORE_GROUP_BYTES, RESTORE_RETRY_TIME, SAVED_GROUP_OFFSETS,
};
use super::partitions::Survey;
use super::report::Report;
use super::{Rejection, Restore, ask_controller, silent};

/// The kind of restore that sets the offsets of groups: of a whole cluster, or of a deleted topic.
#[derive(Clone, Copy)]
pub(super) enum Occasion {
    Cluster,
    DeletedTopic,
}

/// Returns the groups of each coordinator, or `None` for a coordinator that does not answer. If `topic_ids` is not
/// empty, only the offsets in those topics are included.
pub(crate) async fn gather(cluster: &Cluster, image: &Image, topic_ids: &[Uuid]) -> Vec<Option<Vec<SavedGroup>>> {
    let partitions = image.topic(OFFSETS_TOPIC).into_iter().flat_map(|topic| &topic.partitions);
    let partitions: Vec<i32> = partitions.map(|partition| partition.index).collect();
    stream::iter(partitions)
        .map(|partition| groups_of(cluster, partition, topic_ids))
        .buffered(COORDINATOR_REQUESTS)
        .collect()
        .await
}

async fn groups_of(cluster: &Cluster, partition: i32, topic_ids: &[Uuid]) -> Option<Vec<SavedGroup>> {
    let topic_ids = topic_ids.iter().map(|id| id.as_bytes().to_vec()).collect();
    let response = ask(cluster, GroupsRequest { partition, topic_ids, ..GroupsRequest::default() }).await?;
    Some(response.groups)
}

impl Restore {
    /// Restores the offsets of groups. Returns the ids of the groups that were skipped because this cluster has a group
    /// of another type with the same id.
    pub(super) async fn set_groups(
        &self,
        groups: Vec<SavedGroup>,
        occasion: Occasion,
    ) -> Result<Vec<String>, Rejection> {
        if groups.is_empty() {
            return Ok(Vec::new());
        }

        let summary = |group: &SavedGroup| Summary {
            resource: format!("group:{}", group.id),
            detail: "set the offsets".to_owned(),
        };
        let audited = OwnChanges::new(
            self.backups.security.audit(),
            super::AUDIT_CLIENT,
            ApiKey::RestoreBackup,
            groups.iter().map(summary).collect(),
        );

        let mut requests = Vec::new();
        for (partition, batch) in batches(&self.backups.cluster, groups).await? {
            requests.push(match occasion {
                Occasion::Cluster => GroupsRequest { partition, restored: batch, ..GroupsRequest::default() },
                Occasion::DeletedTopic => GroupsRequest { partition, resumed: batch, ..GroupsRequest::default() },
            });
        }

        let mut answers =
            stream::iter(requests).map(|request| self.insist(request)).buffer_unordered(COORDINATOR_REQUESTS);
        let mut taken = Vec::new();
        while let Some(answer) = answers.next().await {
            taken.extend(answer?.taken);
        }
        audited.confirm();
        taken.sort_unstable();
        taken.dedup();
        Ok(taken)
    }

    /// Sends a request to a group coordinator, and retries for up to `RESTORE_RETRY_TIME` while the coordinator is
    /// being elected or its metadata image is behind.
    async fn insist(&self, request: GroupsRequest) -> Result<GroupsResponse, Rejection> {
        let deadline = Instant::now() + RESTORE_RETRY_TIME;
        while Instant::now() < deadline {
            match ask(&self.backups.cluster, request.clone()).await {
                Some(response) => return Ok(response),
                None => sleep(CONTROLLER_CHECK).await,
            }
        }
        Err(silent(&format!("the leader of {OFFSETS_TOPIC}-{}", request.partition)))
    }
}

/// Splits groups into batches that each fit into one request, and returns each batch with the partition of its
/// coordinator. Creates `__consumer_offsets` if it does not exist.
pub(crate) async fn batches(
    cluster: &Cluster,
    groups: Vec<SavedGroup>,
) -> Result<Vec<(i32, Vec<SavedGroup>)>, Rejection> {
    let image = with_offsets_topic(cluster).await?;
    let topic = image.topic(OFFSETS_TOPIC).ok_or_else(|| silent("the controller"))?;
    let mut by_partition: BTreeMap<i32, Vec<SavedGroup>> = BTreeMap::new();
    for group in groups {
        by_partition.entry(coordinator_partition(topic, &group.id)).or_default().push(group);
    }

    let mut batches = Vec::new();
    for (partition, groups) in by_partition {
        for batch in pack(groups) {
            batches.push((partition, batch));
        }
    }
    Ok(batches)
}

pub(crate) async fn ask(cluster: &Cluster, request: GroupsRequest) -> Option<GroupsResponse> {
    let response = cluster.act(|actions| cluster.node().ask_about_groups(request, cluster.clock(), actions));
    timeout(COORDINATOR_WAIT, response).await.ok()?
}

pub(super) async fn with_offsets_topic(cluster: &Cluster) -> Result<Arc<Image>, Rejection> {
    if cluster.image().topic(OFFSETS_TOPIC).is_some() {
        return Ok(cluster.image());
    }
    let id = cluster.node().random_id();
    let fixed = Arc::clone(cluster.node().static_config());
    let response = ask_controller(cluster, requests::CreateOffsetsTopic { id, fixed }).await?;
    cluster.notifiers().reconciler.notify();
    let image = cluster.image();
    if image.topic(OFFSETS_TOPIC).is_none() {
        let why = response.topics.into_iter().find_map(|topic| topic.error_message).unwrap_or_default();
        let message = format!("cannot create {OFFSETS_TOPIC}: {why}");
        return Err(Rejection::new(ErrorCode::CoordinatorNotAvailable, message));
    }
    Ok(image)
}

/// Clamps the offsets of groups to the offset ranges of the restored partitions, and warns of groups that were ahead.
/// Drops offsets of partitions that are not restored, and groups that have no offset left.
pub(super) fn fit(mut groups: Vec<SavedGroup>, survey: &Survey, report: &mut Report) -> Vec<SavedGroup> {
    let mut ahead = BTreeSet::new();
    for group in &mut groups {
        group.offsets.retain_mut(|saved: &mut SavedOffset| {
            let Some(offset) = survey.clamp(saved.topic_uuid(), saved.partition, saved.offset) else { return false };
            if offset < saved.offset {
                ahead.insert(format!("{} in {}", group.id, saved.topic));
            }
            // A negative offset stands for none.
            if saved.offset >= 0 && offset != saved.offset {
                saved.offset = offset;
                saved.leader_epoch = -1;
            }
            // The backup of the groups may be newer than that of the topics.
            if let Some(restored) = survey.partition_count(saved.topic_uuid()) {
                saved.partition_count = saved.partition_count.map(|count| count.min(restored));
            }
            true
        });
    }
    let message = "These groups had read records that the backup lacks, and continue at its end";
    report.warn_about("groups_ahead", message, ahead);
    groups.retain(|group| !group.offsets.is_empty());
    groups
}

/// Packs groups into batches of a limited size. A large group is spread over several.
fn pack(groups: Vec<SavedGroup>) -> Vec<Vec<SavedGroup>> {
    let mut batches = Vec::new();
    let mut batch = Vec::<SavedGroup>::new();
    let mut bytes = 0;
    for SavedGroup { id, share_origin, offsets } in groups {
        for offset in offsets {
            if batch.last().is_none_or(|last| last.id != id || last.offsets.len() >= SAVED_GROUP_OFFSETS) {
                batch.push(SavedGroup { id: id.clone(), share_origin, offsets: Vec::new() });
            }
            // The key of each record has the group's id.
            bytes += id.len() + offset.encoded_len();
            batch.last_mut().expect("it was just added").offsets.push(offset);
            if bytes >= RESTORE_GROUP_BYTES {
                batches.push(std::mem::take(&mut batch));
                bytes = 0;
            }
        }
    }
    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_group_is_spread_over_requests_without_losing_an_offset() {
        let offset = |partition| SavedOffset { partition, metadata: "m".repeat(4000), ..SavedOffset::default() };
        let group = |id: &str, count| SavedGroup {
            id: id.to_owned(),
            share_origin: None,
            offsets: (0..count).map(offset).collect(),
        };
        let batches = pack(vec![group("small", 1), group("large", 500), group("last", 2)]);

        let bytes = |batch: &Vec<SavedGroup>| batch.iter().map(SavedGroup::encoded_len).sum::<usize>();
        assert!(batches.iter().all(|batch| bytes(batch) < RESTORE_GROUP_BYTES + 8000));
        let groups = batches.iter().flatten();
        assert_eq!(groups.map(|group| group.offsets.len()).sum::<usize>(), 503);
    }
}
