//! Restores one topic into a running cluster, under a new id.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::config::declared::topic::{RETENTION_BYTES, RETENTION_MS};
use highwater_core::controller::backup::{SavedState, SavedTopic, UsedIds};
use highwater_core::controller::bucket::{Beginning, BucketEdit};
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::restore::Step;
use highwater_node::peer::backups::TaskKind;
use highwater_node::tiering::RestorePoint;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::random;
use tokio::time::Instant;
use uuid::Uuid;

use super::catalog::TopicCandidate;
use super::limits::SOURCE_CHECK_TIME;
use super::objects::Index;
use super::partitions::{Survey, TopicSource};
use super::positions::Positions;
use super::report::{Report, ReportedTopic, time};
use super::tasks::{Task, partitions_of};
use super::times::{Evidence, Reaches};
use super::{Rejection, Restore, bucket_failed, change_cluster, compute, invalid, make_step};

/// The maximum number of topics with the same name that an error lists.
const LISTED_CANDIDATES: usize = 10;

/// The topic that a restore has decided to create.
struct NewTopic {
    topic: SavedTopic,
    source: TopicSource,
    schemas: Vec<Step>,
    deleted_at: Option<i64>,
    /// Whether it takes the place of a topic that this cluster has deleted.
    undoes_deletion: bool,
}

impl Restore {
    /// Restores one topic, found by its name or else by its id, as `new_name`. An empty `new_name` keeps the old name.
    /// When this returns, the partitions may still be fetching their records.
    pub async fn topic(&self, cluster_id: Uuid, (name, id): (&str, Uuid), new_name: &str) -> Result<Report, Rejection> {
        let _lock = self.lock_restores().await?;
        let image = self.backups.cluster.image();
        let cluster_id = if cluster_id.is_nil() { image.cluster_id } else { cluster_id };
        let mut report = Report::default();

        let state = self.state_for_topic(cluster_id, &mut report).await?;
        let mut candidates = self.candidates(cluster_id, state.as_ref(), name);
        let has_deleted =
            candidates.iter().any(|candidate| candidate.topic.name == name && candidate.deleted_at.is_some());
        if has_deleted && cluster_id == image.cluster_id && ["", name].contains(&new_name) {
            // The topic that has the name now cannot be meant.
            candidates.retain(|candidate| image.topic_by_id(candidate.topic.uuid()).is_none());
            if self.point.is_newest() {
                candidates = self.without_outdated(candidates, name).await?;
            }
        }
        let TopicCandidate { mut topic, deleted_at } = choose(candidates, cluster_id, name, id, "--topic")?;
        let new_name = if new_name.is_empty() { topic.name.clone() } else { new_name.to_owned() };

        let origins = state.as_ref().map_or_else(|| image.bucket.origins.clone(), SavedState::origins);
        let may_be_older = deleted_at.is_some() || self.point.at_ms.is_some();
        let source = TopicSource::of(cluster_id, topic.uuid(), may_be_older, &origins);
        self.check_history(cluster_id, Some(source.topic_id), &mut report).await?;
        self.report_relatives(cluster_id, &origins, Some(source.topic_id), &mut report).await;

        let mark = mark_of(source.topic_id, self.point);
        if let Some(report) = restored_before(&image, cluster_id, mark, &new_name) {
            return Ok(report);
        }
        if image.topic(&new_name).is_some() {
            let advice = "choose another name with --as. If a client has created it again after a deletion, stop that client, and delete it first";
            return Err(Rejection::new(
                ErrorCode::TopicAlreadyExists,
                format!("topic {new_name} already exists: {advice}"),
            ));
        }

        let is_foreign = cluster_id != image.cluster_id || self.point.history.is_some();
        let schemas = match state {
            Some(state) if is_foreign => self.schema_steps(state, &topic.name, &new_name, &mut report).await?,
            _ => Vec::new(),
        };
        // An earlier state does not know of the deletion.
        let deleted_here = if is_foreign { None } else { image.bucket.deleted.get(&source.topic_id) };
        let deleted_at = deleted_here.map(|deleted| deleted.deleted_at).or(deleted_at);
        let undoes_deletion = deleted_here.is_some() && topic.name == new_name;
        if !undoes_deletion || self.point.at_ms.is_some() {
            for name in [RETENTION_MS.name(), RETENTION_BYTES.name()] {
                topic.settings.insert(name.to_owned(), "-1".to_owned());
            }
            report.warn("keeps_all", "The topic keeps all records until you set its retention.ms");
        }

        topic.id = Uuid::from_u64_pair(random(), mark).as_bytes().to_vec();
        topic.name = new_name;
        topic.beginnings = vec![Beginning::default(); topic.partitions as usize];
        self.bring_back(NewTopic { topic, source, schemas, deleted_at, undoes_deletion }, name, &mut report).await?;
        Ok(report)
    }

    /// Plans the restore of a topic's partitions, and creates the topic unless this is a dry run. `old_name` is the
    /// name by which the operator has selected the topic.
    async fn bring_back(&self, new: NewTopic, old_name: &str, report: &mut Report) -> Result<(), Rejection> {
        let NewTopic { mut topic, mut source, schemas, deleted_at, undoes_deletion } = new;
        let image = self.backups.cluster.image();
        let (after, _) = image.rehearse([&Step::topic(topic.clone())], self.backups.cluster.node().static_config())?;
        if !self.is_dry_run {
            self.wait_for_own_folder().await?;
            if image.bucket.deleted.contains_key(&source.topic_id) {
                let edit = BucketEdit::Keep(source.topic_id.as_bytes().to_vec());
                change_cluster(&self.backups, requests::EditBucket(edit)).await?;
            }
        }

        let last = self.last_backup(&source, deleted_at).await.map_err(bucket_failed)?;
        let mut reaches = self.verify_source(&source).await;
        reaches.add_saved(&last.reaches);
        let mut positions = Positions::default();
        match deleted_at {
            Some(deleted_at) if undoes_deletion => {
                positions = self.positions(&source, last, deleted_at, &topic, report).await.map_err(bucket_failed)?;
                source.queues.clone_from(&positions.queues);
            }
            _ => super::left_out::of_topic(report),
        }

        let cluster_id = source.cluster_ids[0];
        let surveyed = [(source, &topic)];
        let survey = self.survey(&surveyed, &after).await?;
        if survey.is_empty() {
            return Err(no_backup(old_name, self.point));
        }
        self.check_disk_space(&survey, &after).await?;
        self.check_limits(&survey, &after, &topic.name).await?;

        let topics = std::slice::from_ref(&topic);
        survey.report(cluster_id, topics, report);
        self.report_time(&survey, &surveyed, reaches, deleted_at, report).await?;
        report_replicas(topics, &after, report);
        self.prepare_readers(positions, &survey, &topic.name, report).await?;
        if self.is_dry_run {
            return Ok(());
        }

        // Schemas come before the records that name them.
        for step in schemas {
            make_step(&self.backups, step).await?;
        }
        topic.beginnings = survey.beginnings(topic.uuid());
        make_step(&self.backups, Step::topic(topic)).await
    }

    /// Makes the leaders of a source topic that still exists verify its backup, and returns their backup progress.
    /// Otherwise, if the newest manifest were missing, an older one would be mistaken for the newest.
    async fn verify_source(&self, source: &TopicSource) -> Reaches {
        let image = self.backups.cluster.image();
        let mut reaches = Reaches::default();
        let is_own = source.cluster_ids[0] == image.cluster_id && self.point.history.is_none();
        if is_own && let Some(topic) = image.topic_by_id(source.topic_id) {
            let task = Task {
                patience: Duration::ZERO,
                deadline: Some(Instant::now() + SOURCE_CHECK_TIME),
                ..Task::new(TaskKind::Verify)
            };
            reaches.add_reported(&task.run(&self.backups.cluster, partitions_of(topic)).await);
        }
        reaches
    }

    /// Reports up to which time the backup of a topic is complete. `newer` has backup progress that is more recent than
    /// the backup heartbeat of the topic's cluster.
    async fn report_time(
        &self,
        survey: &Survey,
        surveyed: &[(TopicSource, &SavedTopic); 1],
        newer: Reaches,
        deleted_at: Option<i64>,
        report: &mut Report,
    ) -> Result<(), Rejection> {
        let [(source, _)] = surveyed;
        let index = Index::list(&*self.bucket, source.cluster_ids[0]).await.map_err(bucket_failed)?;
        let mut reaches = index.reaches(&*self.bucket).await.map_err(bucket_failed)?;
        reaches.0.extend(newer.0);

        // A topic of this cluster comes back even if the state is damaged.
        let state = index.state(&*self.bucket, RestorePoint { at_ms: None, ..self.point }).await.ok().flatten();
        let at_ms = self.point.at_ms.into_iter().chain(deleted_at).fold(self.backups.cluster.clock().wall.0, i64::min);
        Evidence { reaches, state: state.as_ref(), at_ms }.report(survey, surveyed, report);
        Ok(())
    }

    /// Returns the controller steps that restore a topic's schemas with it. Fails if its records would be decoded with
    /// other schemas.
    async fn schema_steps(
        &self,
        state: SavedState,
        old: &str,
        new: &str,
        report: &mut Report,
    ) -> Result<Vec<Step>, Rejection> {
        let theirs = compute(move || state.registry()).await;
        if theirs.schema_count() == 0 {
            return Ok(Vec::new());
        }
        let image = self.backups.cluster.image();
        if self.skips_schemas {
            let message = "The topic comes without its schemas. Records that name one are decoded with whichever has that id here";
            report.warn("schemas", message);
            return Ok(Vec::new());
        }

        let mut adoption = image.registry.adoption(&theirs, old, new);
        let message = "The schemas of these subjects do not come along. Records that name one are decoded with another schema, or not at all";
        report.warn_about("schemas", message, std::mem::take(&mut adoption.other_subjects));
        let mut steps = Step::schemas(adoption, theirs.last_id());
        if image.registry.last_id() <= theirs.last_id() {
            // The next ids are those that the other cluster gives out next.
            steps.push(Step::skip_ids(UsedIds { schema: theirs.last_id(), producer: 0 }, random()));
        }
        if let Err(Rejection { code, message: why }) =
            image.rehearse(&steps, self.backups.cluster.node().static_config())
        {
            let advice = "restore it into a cluster without schemas, or add --no-schemas if its readers do not use this registry";
            return Err(Rejection::new(
                code,
                format!("the schemas of topic {old} cannot come along, because {why}: {advice}"),
            ));
        }
        Ok(steps)
    }

    /// Returns the backed-up cluster state in which to look for the topic to restore. Returns `None` if this cluster's
    /// own metadata is to be used instead.
    async fn state_for_topic(&self, cluster_id: Uuid, report: &mut Report) -> Result<Option<SavedState>, Rejection> {
        let is_own = cluster_id == self.backups.cluster.image().cluster_id;
        if is_own && self.point.is_newest() {
            return Ok(None);
        }
        let index = Index::list(&*self.bucket, cluster_id).await.map_err(bucket_failed)?;
        if self.point.at_ms.is_some()
            && let Some(newest) = index.state(&*self.bucket, RestorePoint::default()).await.map_err(bucket_failed)?
        {
            self.check_time(&index, &newest, report).await?;
        }
        match self.state_of(cluster_id, &index, self.point).await {
            Err(Rejection { code: ErrorCode::ResourceNotFound, .. }) if is_own => Ok(None),
            object => Ok(Some(object?.state)),
        }
    }

    /// Returns the deleted topics that had this name. Except for the last one deleted, topics that were already
    /// restored or have nothing in the bucket are left out.
    async fn without_outdated(
        &self,
        mut deleted: Vec<TopicCandidate>,
        name: &str,
    ) -> Result<Vec<TopicCandidate>, Rejection> {
        let image = self.backups.cluster.image();
        deleted.retain(|candidate| candidate.topic.name == name);
        deleted.sort_by_key(|candidate| candidate.deleted_at);
        let marks: BTreeSet<u64> = deleted.iter().map(|candidate| candidate.topic.uuid().as_u64_pair().1).collect();

        // The last one stays even without a backup, or an earlier one would pass for it.
        let mut left = Vec::from_iter(deleted.pop());
        for candidate in deleted {
            let id = candidate.topic.uuid();
            let was_restored = marks.contains(&mark_of(id, RestorePoint::default()));
            let source = TopicSource::of(image.cluster_id, id, true, &image.bucket.origins);
            if !was_restored && self.first_backup(source).await.map_err(bucket_failed)?.is_some() {
                left.push(candidate);
            }
        }
        Ok(left)
    }

    /// Returns the topics among which a restore looks up a name or an id. In a restore of an earlier time, a name means
    /// the topic that had it then.
    fn candidates(&self, cluster_id: Uuid, state: Option<&SavedState>, name: &str) -> Vec<TopicCandidate> {
        let Some(state) = state else { return self.own_topics() };
        let mut candidates: Vec<TopicCandidate> = state.topics.iter().cloned().map(TopicCandidate::live).collect();
        if !self.point.is_newest() && state.topics.iter().any(|topic| topic.name == name) {
            return candidates;
        }
        candidates.extend(state.deleted.iter().map(TopicCandidate::deleted));
        if cluster_id == self.backups.cluster.image().cluster_id {
            candidates.extend(self.own_topics());
            candidates.sort_by_key(|candidate| candidate.topic.uuid());
            candidates.dedup_by_key(|candidate| candidate.topic.uuid());
        }
        candidates
    }
}

fn no_backup(name: &str, point: RestorePoint) -> Rejection {
    let why = match point.at_ms {
        Some(at_ms) => format!("none is from {} or before; `highwater backup list` shows the times", time(at_ms)),
        None => {
            "either it was deleted or lost, or none has finished yet. Only tiered topics have one without remote.backup.ms"
                .to_owned()
        }
    };
    Rejection::new(ErrorCode::ResourceNotFound, format!("the bucket has no backup of topic {name:.255}: {why}"))
}

/// Warns of topics that get fewer replicas than they had.
pub(super) fn report_replicas(topics: &[SavedTopic], after: &Image, report: &mut Report) {
    let mut fewer = Vec::new();
    for topic in topics {
        let Some(partition) = after.partition(topic.uuid(), 0) else { continue };
        let replicas = partition.replicas.len();
        if replicas < topic.replicas as usize {
            fewer.push(format!("{} ({replicas} of {})", topic.name, topic.replicas));
        }
    }

    let message = "These get fewer replicas than they had until more nodes join, and reject acks=all if that is below their \
                   min.insync.replicas";
    report.warn_about("replicas", message, fewer);
}

pub(super) fn choose(
    mut candidates: Vec<TopicCandidate>,
    cluster_id: Uuid,
    name: &str,
    id: Uuid,
    flag: &str,
) -> Result<TopicCandidate, Rejection> {
    let has_name = candidates.iter().any(|candidate| candidate.topic.name == name);
    candidates.retain(|candidate| if has_name { candidate.topic.name == name } else { candidate.topic.uuid() == id });
    if candidates.len() > 1 {
        candidates.sort_by_key(|candidate| std::cmp::Reverse(candidate.deleted_at.unwrap_or(i64::MAX)));
        let mut choices = Vec::new();
        for TopicCandidate { topic, deleted_at } in candidates.iter().take(LISTED_CANDIDATES) {
            choices.push(match deleted_at {
                Some(ms) => format!("{flag} {} for the one that was deleted at {}", topic.uuid(), time(*ms)),
                None => format!("{flag} {} for the one that exists", topic.uuid()),
            });
        }
        return Err(invalid(format!(
            "{} topics had the name {name}: write {}",
            candidates.len(),
            choices.join(", or ")
        )));
    }
    candidates.pop().ok_or_else(|| {
        let advice = "`highwater backup list` shows the deleted topics that are left, and the ids of other clusters";
        Rejection::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("cluster {cluster_id} has no topic {name:.255}: {advice}"),
        )
    })
}

/// Returns the second half of the id of any topic that is restored from the topic `source` at this restore point. A
/// retried restore uses it to recognize the topic that the first attempt has created.
fn mark_of(source: Uuid, point: RestorePoint) -> u64 {
    let (high, low) = source.as_u64_pair();
    let history = point.history.map_or(0, |number| u64::from(number) + 1);
    high ^ low ^ point.at_ms.unwrap_or(0).cast_unsigned() ^ history.reverse_bits()
}

fn restored_before(image: &Image, cluster_id: Uuid, mark: u64, name: &str) -> Option<Report> {
    let topic = image.topic(name).filter(|topic| topic.id.as_u64_pair().1 == mark)?;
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
