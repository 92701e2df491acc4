//! Restores a whole cluster into this one.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_client::StartFrom;
use highwater_core::controller::Request;
use highwater_core::controller::backup::SavedState;
use highwater_core::controller::bucket::Beginning;
use highwater_core::controller::image::Image;
use highwater_core::controller::restore::{Phase, Step};
use highwater_core::controller::topics::is_internal;
use highwater_core::group::{SavedGroup, SavedOffset};
use highwater_protocol::acl::{CLUSTER, Operation, ResourceType};
use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use super::objects::{self, GroupsObject, Script, StateObject, read_newest, script_key};
use super::partitions::{Source, Survey};
use super::report::{Report, time};
use super::{Rejection, Restore, ask_controller, bucket_failed, compute, invalid, make_step};
use crate::base::random;
use crate::security::{Access, Session};

/// What to do with a cluster that cannot take a backup.
const START_AGAIN: &str =
    "start the nodes on empty data directories, and keep clients away until the restore has begun";

impl Restore {
    /// Begins or continues the restore of a cluster. When this returns, only the partitions are still at work.
    pub(crate) async fn cluster(&self, source: Uuid, session: &Session) -> Result<Report, Rejection> {
        let _turn = self.take_turn().await?;
        let image = self.shell.image();
        let earlier = image.restore.source();
        match image.restore.phase() {
            Phase::None => self.begin(source, session).await,
            Phase::Running | Phase::Finished if earlier == source => self.resume(&image).await,
            Phase::Cancelled => Err(invalid(format!("a restore into this cluster was cancelled: {START_AGAIN}"))),
            _ => Err(invalid(format!("cluster {earlier} was restored into this one. For another one, {START_AGAIN}"))),
        }
    }

    /// Gives up a restore that cannot be finished.
    pub(crate) async fn cancel(&self) -> Result<Report, Rejection> {
        // It does not wait for its turn, which a restore that hangs would have.
        ask_controller(&self.shell, Request::no_change()).await?;
        let image = self.shell.image();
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
            make_step(&self.shell, Step::cancel(image.restore.run)).await?;
        }
        Ok(report)
    }

    async fn begin(&self, source: Uuid, session: &Session) -> Result<Report, Rejection> {
        let (run, mut report) = (random(), Report::default());
        let mut backup = self.read_backup(source, &mut report).await?;
        let groups = read_newest::<GroupsObject>(&*self.bucket, source).await.map_err(bucket_failed)?;
        self.wait_for_own_folder().await?;

        let first = self.first_step(run, source, &backup.state).await?;
        let (after, skipped) = self.rehearse(first, run, backup.state.clone()).await?;
        let source_of = |topic_id| Source { cluster_ids: vec![source], topic_id };
        let topics: Vec<_> = backup.state.topics.iter().map(|topic| (source_of(topic.uuid()), topic)).collect();
        let survey = self.survey(&topics, &after).await?;

        survey.report(source, &backup.state.topics, &mut report);
        survey.report_old(&backup, &mut report);
        let groups = fit_groups(groups, &survey, backup.old_ms(), &mut report);
        self.report_state(&backup.state, &after, skipped, session, &mut report);
        if self.is_dry_run {
            return Ok(report);
        }

        backup.state.topics.iter_mut().for_each(|topic| topic.beginnings = survey.beginnings(topic.uuid()));
        let state = backup.state.clone();
        let clamp = move |topic_id, partition, offset| survey.clamp(topic_id, partition, offset).unwrap_or(0);
        let steps = compute(move || Step::after_begin(run, state, clamp)).await;
        let script = Script { steps, groups, report, saved_at: backup.saved_at };
        let key = script_key(after.cluster_id, run);
        let script = objects::write(&*self.bucket, &key, script).await.map_err(bucket_failed)?;

        // Clients may have written since the first look.
        make_step(&self.shell, self.first_step(run, source, &backup.state).await?).await?;
        tracing::info!(%source, "began to restore a cluster");
        self.carry_out(script).await
    }

    async fn resume(&self, image: &Image) -> Result<Report, Rejection> {
        let key = script_key(image.cluster_id, image.restore.run);
        let mut script: Script = objects::read(&*self.bucket, key).await.map_err(bucket_failed)?;
        if !image.is_restoring() {
            let exists = |id: &[u8]| Uuid::from_slice(id).is_ok_and(|id| image.topic_by_id(id).is_some());
            script.report.topics.retain(|topic| exists(&topic.id));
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
        let mut taken = self.set_groups(consumers).await?;
        for step in steps {
            make_step(&self.shell, step).await?;
        }
        taken.extend(self.set_groups(shares).await?);
        if let Some(last) = last {
            make_step(&self.shell, last).await?;
        }

        tracing::info!("restored the state and the groups of a cluster; its partitions are fetching their records");
        let message =
            "These groups did not get their offsets, because this cluster has a group of another type with that id";
        report.warn_about("groups_taken", message, taken);
        Ok(report)
    }

    /// Reads the state of a cluster, unless another one is the right one to restore.
    async fn read_backup(&self, source: Uuid, report: &mut Report) -> Result<StateObject, Rejection> {
        if source == self.shell.image().cluster_id {
            let advice = "restore it into a new cluster, or add --topic OLD --as NEW for one topic";
            return Err(invalid(format!("{source} is this cluster itself: {advice}")));
        }
        let backup = self.state_of(source).await?;
        if let Some(origin) = backup.state.origins().first().filter(|_| backup.state.is_restoring) {
            return Err(invalid(format!("cluster {source} is only half restored: run `highwater restore {origin}`")));
        }

        // Each partition has a rhythm of its own.
        let (at, earliest) = (time(backup.saved_at), time(backup.saved_at.saturating_sub(backup.interval_ms)));
        report.warn("time", format!("The backup is of {at}. Records from {earliest} on may be missing"));
        if let Some(newer) = self.successor(source).await.map_err(bucket_failed)? {
            match self.state_of(newer).await {
                Ok(of_newer) if !of_newer.state.is_restoring => {
                    return Err(invalid(format!(
                        "cluster {source} was restored before, and cluster {newer} has taken over. Its backup is of {}: run \
                         `highwater restore {newer}`",
                        time(of_newer.saved_at)
                    )));
                }
                Err(failed @ (ErrorCode::KafkaStorageError, _)) => return Err(failed),
                _ => report.warn(
                    "taken_over",
                    format!("Cluster {newer} has taken over from this one, but has no backup. What it has written is missing"),
                ),
            }
        } else if backup.is_recent(self.shell.clock().wall.0) {
            let message = "The backup is recent, so its cluster may still be running. The restore does not disturb it";
            report.warn("running", message);
        }
        Ok(backup)
    }

    /// Checks that this cluster has no records and no schemas.
    async fn first_step(&self, run: u64, source: Uuid, state: &SavedState) -> Result<Step, Rejection> {
        let image = self.shell.image();
        let mut contents: Vec<String> = self.topics_with_records(&image).await?.into_iter().collect();
        if contents.len() > 10 {
            let more = contents.split_off(10).len();
            contents.push(format!("{more} more topics"));
        }
        contents.extend(image.registry.contexts().next().map(|_| "schemas".to_owned()));
        if !contents.is_empty() {
            return Err(invalid(format!(
                "a whole cluster can only be restored into an empty one, and this one has {}: {START_AGAIN}. To add one topic \
                 to this cluster, add --topic OLD --as NEW",
                contents.join(", ")
            )));
        }

        let names: BTreeSet<&str> = state.topics.iter().map(|topic| topic.name.as_str()).collect();
        let (mut kept, mut replaced) = (Vec::new(), Vec::new());
        for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
            if names.contains(topic.name.as_str()) { &mut replaced } else { &mut kept }.push(topic.id);
        }
        Ok(Step::begin(run, source, state, &kept, &replaced))
    }

    async fn topics_with_records(&self, image: &Image) -> Result<BTreeSet<String>, Rejection> {
        let mut wanted = Vec::new();
        for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
            wanted.extend(
                topic.partitions.iter().map(|partition| (topic.name.clone(), partition.index, StartFrom::Latest)),
            );
        }
        if wanted.is_empty() {
            return Ok(BTreeSet::new());
        }
        let unknown =
            |why| (ErrorCode::LeaderNotAvailable, format!("cannot tell whether this cluster is empty: {why}"));
        let client = self.shell.own_client().await.map_err(unknown)?;
        let ends = client.admin().list_offsets(&wanted).await.map_err(|error| unknown(error.to_string()))?;
        Ok(ends.into_iter().filter(|end| end.offset > 0).map(|end| format!("records in {}", end.topic)).collect())
    }

    /// Makes all steps on a copy of the image, so that nothing is changed unless all can be.
    async fn rehearse(&self, first: Step, run: u64, mut state: SavedState) -> Result<(Image, Vec<String>), Rejection> {
        let (image, fixed) = (self.shell.image(), Arc::clone(self.shell.node.static_config()));
        compute(move || {
            state
                .topics
                .iter_mut()
                .for_each(|topic| topic.beginnings = vec![Beginning::default(); topic.partitions as usize]);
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
        let before = self.shell.image();
        let replaced = state.topics.iter().filter(|topic| before.topic(&topic.name).is_some());
        let message = "These topics of this cluster have no records, and are replaced by those of the backup";
        report.warn_about("replaced_topics", message, replaced.map(|topic| topic.name.clone()));
        super::topic::report_replicas(&state.topics, after, report);

        let users = state.users.iter().filter(|user| after.security.credentials.of_user(user).is_none());
        let message = "A backup has no passwords. Create these users again with `highwater user create`";
        report.warn_about("users", message, users.cloned());
        let paused = after.subscriptions().filter(|subscription| !subscription.missing.is_empty());
        let paused =
            paused.map(|one| format!("{} ({})", one.name, Vec::from_iter(one.missing.iter().cloned()).join(", ")));
        let message = "These subscriptions come back paused. Set what they lack with `highwater subscription alter`, and resume them";
        report.warn_about("subscriptions", message, paused);
        report.warn_about(
            "not_applied",
            "These are not applied",
            state.omitted_settings.iter().cloned().chain(skipped),
        );

        if self.shell.authorizer.decide(after, session, Operation::Alter, ResourceType::Cluster, CLUSTER)
            != Access::Allowed
        {
            let principal = &session.principal;
            let message = format!(
                "The ACLs of the backup take ALTER on the cluster away from {principal}, who then cannot finish a restore that \
                 fails. Add {principal} to super.users first, or log in as a user who is there"
            );
            report.warn("locked_out", message);
        }
    }
}

/// Returns the groups with offsets that the restored partitions have.
fn fit_groups(saved: Option<GroupsObject>, survey: &Survey, old_ms: i64, report: &mut Report) -> Vec<SavedGroup> {
    let oldest = saved.as_ref().map_or(Some(0), |saved| saved.coordinators.iter().map(|one| one.saved_at).min());
    match oldest {
        Some(0) => {
            report.warn("old_groups", "Some groups were never saved, and start where their auto.offset.reset says")
        }
        Some(ms) if ms < old_ms => report.warn("old_groups", format!("The offsets of some groups are of {}", time(ms))),
        _ => {}
    }

    let mut groups: Vec<SavedGroup> =
        saved.into_iter().flat_map(|saved| saved.coordinators).flat_map(|one| one.groups).collect();
    let mut ahead = BTreeSet::new();
    for group in &mut groups {
        group.offsets.retain_mut(|saved: &mut SavedOffset| {
            let Some(offset) = survey.clamp(saved.topic_uuid(), saved.partition, saved.offset) else { return false };
            if offset < saved.offset {
                ahead.insert(format!("{} in {}", group.id, saved.topic));
            }
            // A negative offset stands for none.
            if saved.offset >= 0 && offset != saved.offset {
                (saved.offset, saved.leader_epoch) = (offset, -1);
            }
            true
        });
    }
    let message = "These groups had read records that the backup lacks, and continue at its end";
    report.warn_about("groups_ahead", message, ahead);
    groups.retain(|group| !group.offsets.is_empty());
    groups
}
