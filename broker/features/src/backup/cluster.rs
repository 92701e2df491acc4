//! Restores a whole cluster into this one.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_client::StartFrom;
use highwater_core::controller::backup::SavedState;
use highwater_core::controller::bucket::Beginning;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::restore::{Phase, Step};
use highwater_core::controller::topics::is_internal;
use highwater_node::peer::backups::TaskKind;
use highwater_node::tiering::RestorePoint;
use highwater_protocol::acl::{Acl, CLUSTER, Operation, ResourceType};
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::random;
use highwater_services::security::{Access, Session};
use uuid::Uuid;

use super::groups::Occasion;
use super::objects::{self, GroupsObject, Index, Script, StateObject, newest_state, script_key};
use super::partitions::TopicSource;
use super::report::{Report, time};
use super::tasks::{Task, partitions_of};
use super::times::Evidence;
use super::{Rejection, Restore, ask_controller, bucket_failed, compute, groups, invalid, make_step};

/// The advice in the error for a cluster into which no backup can be restored.
const START_AGAIN: &str =
    "start the nodes on empty data directories, and keep clients away until the restore has begun";
/// The maximum number of topics named in the error that rejects a restore into a non-empty cluster.
const NAMED_TOPICS: usize = 10;

impl Restore {
    /// Begins or continues the restore of the cluster `source` into this cluster. When this returns, state and groups
    /// are restored, but the partitions may still be fetching their records.
    pub async fn cluster(&self, source: Uuid, session: &Session) -> Result<Report, Rejection> {
        let _lock = self.lock_restores().await?;
        let image = self.backups.cluster.image();
        let earlier = image.restore.source();
        match image.restore.phase() {
            Phase::None => self.begin(source, session).await,
            Phase::Running | Phase::Finished if earlier == source => self.resume(&image).await,
            Phase::Cancelled => Err(invalid(format!("a restore into this cluster was cancelled: {START_AGAIN}"))),
            _ => Err(invalid(format!("cluster {earlier} was restored into this one. For another one, {START_AGAIN}"))),
        }
    }

    /// Cancels a cluster restore that cannot be finished. The cluster keeps what was restored so far.
    pub async fn cancel(&self) -> Result<Report, Rejection> {
        // It does not wait for its turn, which a restore that hangs would have.
        ask_controller(&self.backups.cluster, requests::no_change()).await?;
        let image = self.backups.cluster.image();
        if !image.is_restoring() {
            return Err(invalid(
                "no restore of a cluster is under way. To give up that of a topic, delete the topic".to_owned(),
            ));
        }
        let mut report = Report::default();
        report.warn(
            "cancelled",
            format!(
                "The cluster keeps the part of {} that it has so far. Groups that have no offsets yet start where their \
                 auto.offset.reset says. Another restore needs empty data directories",
                image.restore.source()
            ),
        );
        if !self.is_dry_run {
            make_step(&self.backups, Step::cancel(image.restore.run)).await?;
        }
        Ok(report)
    }

    async fn begin(&self, source: Uuid, session: &Session) -> Result<Report, Rejection> {
        let run = random();
        let mut report = Report::default();
        if source == self.backups.cluster.image().cluster_id {
            let advice = "restore it into a new cluster, or add --topic OLD --as NEW for one topic";
            return Err(invalid(format!("{source} is this cluster itself: {advice}")));
        }

        let index = Index::list(&*self.bucket, source).await.map_err(bucket_failed)?;
        let newest = self.state_of(source, &index, RestorePoint::default()).await?;
        let mut backup = self.read_backup(source, &index, &newest, &mut report).await?;
        let successor = self.check_successor(source, &newest, &mut report).await?;
        self.report_relatives(source, &newest.state.origins(), None, &mut report).await;
        let used_ids = self.used_ids(source, &index, &backup.state).await.map_err(bucket_failed)?;
        backup.state.raise_ids(used_ids);
        let groups = index.groups(&*self.bucket, self.point).await.map_err(bucket_failed)?;
        self.wait_for_own_folder().await?;

        let first = self.first_step(run, source, &backup.state).await?;
        let (after, skipped) = self.rehearse(first, run, backup.state.clone()).await?;
        // A successor deletes the backups that its own have replaced.
        let cluster_ids: Vec<Uuid> = [source].into_iter().chain(successor).collect();
        let mut topics = Vec::new();
        for topic in &backup.state.topics {
            topics.push((
                TopicSource { cluster_ids: cluster_ids.clone(), topic_id: topic.uuid(), queues: Vec::new() },
                topic,
            ));
        }
        let survey = self.survey(&topics, &after).await?;
        self.check_disk_space(&survey, &after).await?;

        survey.report(source, &backup.state.topics, &mut report);
        let last = if self.point.history.is_some() { &backup } else { &newest };
        let reaches = index.reaches(&*self.bucket).await.map_err(bucket_failed)?;
        let at_ms = self.point.at_ms.unwrap_or(i64::MAX).min(last.saved_at);
        Evidence { reaches, state: Some(last), at_ms }.report(&survey, &topics, &mut report);
        report_old_groups(groups.as_ref(), backup.old_ms(), &mut report);
        let groups = groups::fit(groups.unwrap_or_default().into_groups(), &survey, &mut report);
        self.report_running_members(&groups, &mut report).await;
        self.report_state(&backup.state, &after, skipped, session, &mut report);
        if self.is_dry_run {
            return Ok(report);
        }

        for topic in &mut backup.state.topics {
            topic.beginnings = survey.beginnings(topic.uuid());
        }
        let state = backup.state.clone();
        let clamp = move |topic_id, partition, offset| survey.clamp(topic_id, partition, offset).unwrap_or(0);
        let steps = compute(move || Step::after_begin(run, state, clamp)).await;
        let script = Script {
            steps,
            groups,
            report,
            saved_at: newest.saved_at,
            at_ms: self.point.at_ms,
            history: self.point.history,
        };

        // The script is in the bucket before the first step, because a second attempt continues with it.
        let key = script_key(after.cluster_id, run);
        let script = objects::write(&*self.bucket, &key, script).await.map_err(bucket_failed)?;

        self.close_replaced_topics(&backup.state).await;
        // Clients may have written since the first look.
        let first = self.first_step(run, source, &backup.state).await?;
        make_step(&self.backups, first).await?;
        tracing::info!(%source, "began to restore a cluster");
        self.carry_out(script).await
    }

    async fn resume(&self, image: &Image) -> Result<Report, Rejection> {
        let key = script_key(image.cluster_id, image.restore.run);
        let mut script: Script = objects::read(&*self.bucket, key).await.map_err(bucket_failed)?;
        if !self.point.is_newest() && self.point != (RestorePoint { at_ms: script.at_ms, history: script.history }) {
            return Err(invalid(format!(
                "a backup of another time or history was restored into this cluster. To continue that restore, leave out --at and \
                 --history. For another one, {START_AGAIN}"
            )));
        }
        if !image.is_restoring() {
            let topics = &mut script.report.topics;
            topics.retain(|topic| Uuid::from_slice(&topic.id).is_ok_and(|id| image.topic_by_id(id).is_some()));
            script.report.warn("done", "This backup was restored before, so nothing is changed now");
            return Ok(script.report);
        }
        script.report.warn("continued", "This continues a restore that has begun before, with the backup of that time");
        if self.is_dry_run { Ok(script.report) } else { self.carry_out(script).await }
    }

    async fn carry_out(&self, Script { mut steps, groups, mut report, .. }: Script) -> Result<Report, Rejection> {
        let last = steps.pop();
        let (shares, consumers) = groups.into_iter().partition(|group| group.share_origin.is_some());

        // Offsets come before their topics. So not even a coordinator whose image is behind, and which has not closed its groups,
        // tells a consumer that it has none. Queues need their topics, and no coordinator loads one whose topic it lacks.
        let mut taken = self.set_groups(consumers, Occasion::Cluster).await?;
        for step in steps {
            make_step(&self.backups, step).await?;
        }
        taken.extend(self.set_groups(shares, Occasion::Cluster).await?);
        let message =
            "These groups did not get their offsets, because this cluster has a group of another type with that id";
        report.warn_until_dismissed("groups_taken", message, taken);
        if !report.findings.is_empty() {
            make_step(&self.backups, Step::keep_findings(report.findings.clone())).await?;
        }
        if let Some(last) = last {
            make_step(&self.backups, last).await?;
        }

        tracing::info!("restored the state and the groups of a cluster; its partitions are fetching their records");
        Ok(report)
    }

    /// Reads the backup of the cluster state at the requested restore point, but with the permissions of the newest
    /// backup, so that revoked permissions do not come back.
    async fn read_backup(
        &self,
        source: Uuid,
        index: &Index,
        newest: &StateObject,
        report: &mut Report,
    ) -> Result<StateObject, Rejection> {
        let mut backup =
            if self.point.is_newest() { newest.clone() } else { self.state_of(source, index, self.point).await? };
        if backup.state.is_restoring
            && let Some(origin) = backup.state.origins().first()
        {
            return Err(invalid(format!("cluster {source} is only half restored: run `highwater restore {origin}`")));
        }
        if let Some(history) = self.point.history {
            report.warn("time", format!("The backup is of history {history}. Partitions that lost nothing when it was left may have later records, too"));
        }
        self.check_time(index, newest, report).await?;
        self.check_history(source, None, report).await?;

        let revoked = backup.state.take_rights_of(&newest.state);
        let message = "The newest backup lacks these permissions, so they do not come back. `highwater acl allow` grants them again";
        report.warn_until_dismissed("revoked", message, revoked.iter().map(describe_right));
        Ok(backup)
    }

    /// Returns the cluster that has taken over from `source`, if any. Fails if the operator should restore that cluster
    /// instead.
    async fn check_successor(
        &self,
        source: Uuid,
        newest: &StateObject,
        report: &mut Report,
    ) -> Result<Option<Uuid>, Rejection> {
        let Some(newer) = self.successor(source).await.map_err(bucket_failed)? else {
            if newest.is_recent(self.backups.cluster.clock().earliest().0) {
                let message =
                    "The backup is recent, so its cluster may still be running. The restore does not disturb it";
                report.warn("running", message);
            }
            return Ok(None);
        };
        if self.point.is_newest()
            && let Some(of_newer) = newest_state(&*self.bucket, newer).await.map_err(bucket_failed)?
            && !of_newer.state.is_restoring
        {
            return Err(invalid(format!(
                "cluster {source} was restored before, and cluster {newer} has taken over. Its backup is of {}: run \
                 `highwater restore {newer}`. To go back before that, add --history or --at",
                time(of_newer.saved_at)
            )));
        }
        report.warn("taken_over", format!("Cluster {newer} has taken over from this one. What it has written is missing, and so are its permission changes"));
        Ok(Some(newer))
    }

    /// Returns the controller step that begins a cluster restore. Fails if this cluster already has records or schemas.
    async fn first_step(&self, run: u64, source: Uuid, state: &SavedState) -> Result<Step, Rejection> {
        let image = self.backups.cluster.image();
        let mut contents: Vec<String> = self.topics_with_records(&image).await?.into_iter().collect();
        if contents.len() > NAMED_TOPICS {
            let more = contents.split_off(NAMED_TOPICS).len();
            contents.push(format!("{more} more topics"));
        }
        if image.registry.contexts().next().is_some() {
            contents.push("schemas".to_owned());
        }
        if !contents.is_empty() {
            return Err(invalid(format!(
                "a whole cluster can only be restored into an empty one, and this one has {}: {START_AGAIN}. To add one topic \
                 to this cluster, add --topic OLD --as NEW",
                contents.join(", ")
            )));
        }

        let names: BTreeSet<&str> = state.topics.iter().map(|topic| topic.name.as_str()).collect();
        let mut kept = Vec::new();
        let mut replaced = Vec::new();
        for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
            if names.contains(topic.name.as_str()) {
                replaced.push(topic.id);
            } else {
                kept.push(topic.id);
            }
        }
        Ok(Step::begin(run, source, state, &kept, &replaced))
    }

    /// Closes the empty topics that the restore will replace, so that no record arrives between the last check that
    /// they are empty and their deletion.
    async fn close_replaced_topics(&self, state: &SavedState) {
        let image = self.backups.cluster.image();
        let mut partitions = Vec::new();
        for topic in state.topics.iter().filter_map(|topic| image.topic(&topic.name)) {
            partitions.extend(partitions_of(topic));
        }
        Task::new(TaskKind::Close).run(&self.backups.cluster, partitions).await;
    }

    async fn topics_with_records(&self, image: &Image) -> Result<BTreeSet<String>, Rejection> {
        let mut lookups = Vec::new();
        for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
            for partition in &topic.partitions {
                lookups.push((topic.name.clone(), partition.index, StartFrom::Latest));
            }
        }
        if lookups.is_empty() {
            return Ok(BTreeSet::new());
        }

        let unknown = |why| {
            Rejection::new(ErrorCode::LeaderNotAvailable, format!("cannot tell whether this cluster is empty: {why}"))
        };
        let client = self.backups.cluster.own_client().await.map_err(unknown)?;
        let ends = client.admin().list_offsets(&lookups).await.map_err(|error| unknown(error.to_string()))?;
        Ok(ends.into_iter().filter(|end| end.offset > 0).map(|end| format!("records in {}", end.topic)).collect())
    }

    /// Applies all restore steps to a copy of the metadata image, so that nothing is changed unless all steps can
    /// succeed. Returns the resulting image, and what the steps had to skip.
    async fn rehearse(&self, first: Step, run: u64, mut state: SavedState) -> Result<(Image, Vec<String>), Rejection> {
        let image = self.backups.cluster.image();
        let fixed = Arc::clone(self.backups.cluster.node().static_config());
        compute(move || {
            for topic in &mut state.topics {
                topic.beginnings = vec![Beginning::default(); topic.partitions as usize];
            }
            let steps = Step::after_begin(run, state, |_, _, offset| offset);
            image.rehearse([&first].into_iter().chain(&steps), &fixed)
        })
        .await
    }

    fn report_state(
        &self,
        state: &SavedState,
        after: &Image,
        skipped: Vec<String>,
        session: &Session,
        report: &mut Report,
    ) {
        let before = self.backups.cluster.image();
        let replaced = state.topics.iter().filter(|topic| before.topic(&topic.name).is_some());
        let message = "These topics of this cluster have no records, and are replaced by those of the backup";
        report.warn_about("replaced_topics", message, replaced.map(|topic| topic.name.clone()));
        super::topic::report_replicas(&state.topics, after, report);

        report.warn_until_dismissed(
            "not_applied",
            "These are not applied",
            state.omitted_settings.iter().cloned().chain(skipped),
        );
        super::left_out::of_cluster(state, after, report);

        let access =
            self.backups.security.authorizer().decide(after, session, Operation::Alter, ResourceType::Cluster, CLUSTER);
        if access != Access::Allowed {
            let principal = &session.principal;
            let message = format!(
                "The ACLs of the backup take ALTER on the cluster away from {principal}, who then cannot finish a restore that \
                 fails. Add {principal} to super.users first, or log in as a user who is there"
            );
            report.warn("locked_out", message);
        }
    }
}

fn describe_right(acl: &Acl) -> String {
    let resource = format!("{} {} {}", acl.pattern_type.name(), acl.resource_type.name(), acl.resource_name);
    format!("{} on {resource} for {} from {}", acl.operation.name(), acl.principal, acl.host)
}

/// Warns if the groups of any coordinator were never backed up, or were last backed up before `old_ms`.
fn report_old_groups(saved: Option<&GroupsObject>, old_ms: i64, report: &mut Report) {
    let oldest_ms = match saved {
        Some(saved) => {
            let unanswered = saved.coordinators.iter().filter(|coordinator| !coordinator.is_current);
            unanswered.map(|coordinator| coordinator.saved_at).min()
        }
        None => Some(0),
    };
    let Some(oldest_ms) = oldest_ms else { return };

    if oldest_ms == 0 {
        report.warn("old_groups", "Some groups were never saved, and start where their auto.offset.reset says");
    } else if oldest_ms < old_ms {
        report.warn("old_groups", format!("The offsets of some groups are of {}", time(oldest_ms)));
    }
}
