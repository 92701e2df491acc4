//! Restores one topic into a running cluster, under a new id.

use highwater_core::controller::Request;
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::bucket::{Beginning, BucketEdit};
use highwater_core::controller::image::Image;
use highwater_core::controller::restore::Step;
use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use super::catalog::Candidate;
use super::partitions::Source;
use super::report::{Report, ReportedTopic, time};
use super::{Rejection, Restore, ask_controller, invalid, make_step};
use crate::base::random;

/// Most topics of the same name that an error lists.
const LISTED_CANDIDATES: usize = 10;

impl Restore {
    /// Restores the topic that has a name, or else an id. When this returns, its partitions are still at work.
    pub(crate) async fn topic(
        &self,
        cluster_id: Uuid,
        (name, id): (&str, Uuid),
        new_name: &str,
    ) -> Result<Report, Rejection> {
        let _turn = self.take_turn().await?;
        let image = self.shell.image();
        let cluster_id = if cluster_id.is_nil() { image.cluster_id } else { cluster_id };
        let (candidates, origins) = self.topics_of(cluster_id).await?;
        let Candidate { mut topic, deleted_at } = choose(candidates, cluster_id, name, id)?;
        let source = Source::of(cluster_id, topic.uuid(), deleted_at.is_some(), &origins);
        if let Some(report) = restored_before(&image, cluster_id, source.topic_id, new_name) {
            return Ok(report);
        }

        topic.id = Uuid::from_u64_pair(random(), mark_of(source.topic_id)).as_bytes().to_vec();
        new_name.clone_into(&mut topic.name);
        topic.settings.extend(["retention.ms", "retention.bytes"].map(|name| (name.to_owned(), "-1".to_owned())));
        topic.beginnings = vec![Beginning::default(); topic.partitions as usize];
        let (after, _) = image.rehearse([&Step::topic(topic.clone())], self.shell.node.static_config())?;

        if !self.is_dry_run {
            self.wait_for_own_folder().await?;
        }
        if deleted_at.is_some() && cluster_id == image.cluster_id && !self.is_dry_run {
            ask_controller(&self.shell, Request::EditBucket(BucketEdit::Keep(source.topic_id.as_bytes().to_vec())))
                .await?;
        }
        let survey = self.survey(&[(source, &topic)], &after).await?;
        if survey.is_empty() {
            let why = "it has records only of tiered topics, and of all others while remote.backup.ms is set";
            return Err((ErrorCode::ResourceNotFound, format!("the bucket has no backup of topic {name:.255}: {why}")));
        }

        let (mut report, topics) = (Report::default(), std::slice::from_ref(&topic));
        survey.report(cluster_id, topics, &mut report);
        if let Some(saved_at) = report.topics[0].saved_at {
            report.warn(
                "time",
                format!(
                    "The last backup of the topic is of {}. Later records are missing; other partitions may end an interval earlier",
                    time(saved_at)
                ),
            );
        }
        report_replicas(topics, &after, &mut report);
        if !self.is_dry_run {
            topic.beginnings = survey.beginnings(topic.uuid());
            make_step(&self.shell, Step::topic(topic)).await?;
        }
        Ok(report)
    }
}

/// Warns of topics that get fewer replicas than they had.
pub(super) fn report_replicas(topics: &[SavedTopic], after: &Image, report: &mut Report) {
    let fewer = topics.iter().filter_map(|topic| {
        let replicas = after.partition(topic.uuid(), 0)?.replicas.len();
        (replicas < topic.replicas as usize).then(|| format!("{} ({replicas} of {})", topic.name, topic.replicas))
    });
    let message = "These get fewer replicas than they had until more nodes join, and reject acks=all if that is below their \
                   min.insync.replicas";
    report.warn_about("replicas", message, fewer);
}

fn choose(mut candidates: Vec<Candidate>, cluster_id: Uuid, name: &str, id: Uuid) -> Result<Candidate, Rejection> {
    let has_name = candidates.iter().any(|candidate| candidate.topic.name == name);
    candidates.retain(|candidate| if has_name { candidate.topic.name == name } else { candidate.topic.uuid() == id });
    if candidates.len() > 1 {
        candidates.sort_by_key(|candidate| std::cmp::Reverse(candidate.deleted_at.unwrap_or(i64::MAX)));
        let describe = |Candidate { topic, deleted_at }: &Candidate| match deleted_at {
            Some(ms) => format!("--topic {} for the one that was deleted at {}", topic.uuid(), time(*ms)),
            None => format!("--topic {} for the one that exists", topic.uuid()),
        };
        let choices: Vec<String> = candidates.iter().take(LISTED_CANDIDATES).map(describe).collect();
        return Err(invalid(format!(
            "{} topics had the name {name}: write {}",
            candidates.len(),
            choices.join(", or ")
        )));
    }
    candidates.pop().ok_or_else(|| {
        let advice = "`highwater restore` lists the deleted topics that are left, and the ids of other clusters";
        (ErrorCode::UnknownTopicOrPartition, format!("cluster {cluster_id} has no topic {name:.255}: {advice}"))
    })
}

/// Returns the second half of the id of each topic that is restored from this one. A second attempt finds the first one by it.
fn mark_of(source: Uuid) -> u64 {
    let (high, low) = source.as_u64_pair();
    high ^ low
}

fn restored_before(image: &Image, cluster_id: Uuid, source: Uuid, name: &str) -> Option<Report> {
    let topic = image.topic(name).filter(|topic| topic.id.as_u64_pair().1 == mark_of(source))?;
    let SavedTopic { id, name, partitions, .. } = SavedTopic::of(image, topic);
    let mut report = Report::default();
    report.warn(
        "done",
        format!("Topic {name} was restored before, so nothing is changed now. A newer backup needs another name"),
    );
    report.topics.push(ReportedTopic {
        cluster_id: cluster_id.as_bytes().to_vec(),
        id,
        name,
        partitions,
        ..Default::default()
    });
    Some(report)
}
