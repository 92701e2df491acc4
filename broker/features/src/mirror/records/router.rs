//! Holds the partitions of a mirror that are not being fetched, and passes each to the link for its leader at the source.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use futures_util::future::join_all;
use highwater_client::{Client, Metadata, internal};
use highwater_core::controller::mirrors::Mirror;
use highwater_core::data::mirror::{MirrorRequest, Stop, StopReason};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::mirror::CopyState;
use highwater_services::base::owned_task::OwnedTask;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::link::{self, Shared};
use super::partition::{CopyFailure, LedPartition, check_code};
use crate::mirror::Source;
use crate::mirror::limits::{MIRROR_BACKOFF, MIRROR_CHECK, MIRROR_GONE_TIME, MIRROR_QUIET_FAILURES};
use crate::mirror::service::Mirrors;

/// The task that assigns the partitions of one revision of a mirror to source connections. Dropping it ends the task
/// and those connections.
///
/// Its channels need no bounds, because each partition is in only one of them at a time.
pub(super) struct Router {
    _task: OwnedTask,
    inbox: UnboundedSender<(LedPartition, Step)>,
}

/// The next step that a mirrored partition needs before it can be copied.
pub(super) enum Step {
    /// Check whether the partition is stopped.
    Begin { is_paused: bool, forgets_failure: bool },
    /// Find the partition's leader at the source.
    Route,
    /// Store why the partition is stopped.
    Stop(Stop),
}

impl Router {
    pub(super) fn start(mirrors: &Arc<Mirrors>, mirror: &Arc<Mirror>) -> Self {
        let (inbox, arrivals) = unbounded_channel();
        let task = Task {
            mirrors: Arc::clone(mirrors),
            mirror: Arc::clone(mirror),
            source: None,
            waiting: Vec::new(),
            links: BTreeMap::new(),
            running: JoinSet::new(),
        };
        Self { inbox, _task: OwnedTask::spawn(task.run(arrivals)) }
    }

    pub(super) fn add(&self, partition: LedPartition, step: Step) {
        // If the task has panicked, the supervisor notices that the partition is gone.
        drop(self.inbox.send((partition, step)));
    }
}

struct Task {
    mirrors: Arc<Mirrors>,
    mirror: Arc<Mirror>,
    /// The state that the links to the source share. Set once the mirror's settings have passed their check.
    source: Option<Arc<Shared>>,
    /// The partitions, each with the time of its next step.
    waiting: Vec<(Instant, LedPartition, Step)>,
    /// The channels to the links, by the id of the source's broker.
    links: BTreeMap<i32, UnboundedSender<Vec<LedPartition>>>,
    running: JoinSet<()>,
}

impl Task {
    async fn run(mut self, mut arrivals: UnboundedReceiver<(LedPartition, Step)>) {
        let (back, mut returns) = unbounded_channel();
        loop {
            let mut arrived = Vec::new();
            let mut failures = Vec::new();
            tokio::select! {
                1.. = arrivals.recv_many(&mut arrived, usize::MAX) => {}
                1.. = returns.recv_many(&mut failures, usize::MAX) => {}
                () = tokio::time::sleep(MIRROR_CHECK), if !self.waiting.is_empty() => {}
            }
            self.note_failures(failures);

            let now = Instant::now();
            let due = self.waiting.extract_if(.., |(due, partition, _)| *due <= now || !partition.is_wanted());
            arrived.extend(due.map(|(_, partition, step)| (partition, step)));
            arrived.retain(|(partition, _)| partition.is_wanted());
            let ready = self.take_local_steps(arrived).await;
            if !ready.is_empty() {
                self.route(ready, &back).await;
            }
        }
    }

    /// Runs the steps that need no request to the source. Returns the partitions whose source leader has to be looked
    /// up.
    async fn take_local_steps(&mut self, partitions: Vec<(LedPartition, Step)>) -> Vec<LedPartition> {
        let steps =
            partitions.iter().map(|(partition, step)| local_step(&self.mirrors, &self.mirror.name, partition, step));
        let outcomes = join_all(steps.collect::<Vec<_>>()).await;
        let mut ready = Vec::new();
        for ((mut partition, step), outcome) in partitions.into_iter().zip(outcomes) {
            match outcome {
                Ok(true) => ready.push(partition),
                Ok(false) => {}
                Err(_) => {
                    let due = next_try(&mut partition);
                    self.waiting.push((due, partition, step));
                }
            }
        }
        ready
    }

    async fn route(&mut self, partitions: Vec<LedPartition>, back: &UnboundedSender<(LedPartition, CopyFailure)>) {
        let (shared, client) = match self.connect(back).await {
            Ok(connected) => connected,
            Err(why) => return self.retry_all(partitions, &why),
        };
        let mut names: Vec<&str> = partitions.iter().map(|partition| &*partition.topic).collect();
        names.sort_unstable();
        names.dedup();
        let (metadata, errors) = match internal::metadata(&client, Some(&names)).await {
            Ok((metadata, errors)) => (metadata, errors.into_iter().collect()),
            Err(error) => return self.retry_all(partitions, &error.to_string()),
        };

        let mut by_leader = BTreeMap::<i32, Vec<LedPartition>>::new();
        let mut failures = Vec::new();
        for partition in partitions {
            match leader(&metadata, &errors, &partition) {
                Ok((leader, source_epoch)) => {
                    by_leader.entry(leader).or_default().push(LedPartition {
                        source_epoch,
                        gone_since: None,
                        ..partition
                    });
                }
                Err(failure) => failures.push((partition, failure)),
            }
        }
        self.note_failures(failures);
        for (leader, partitions) in by_leader {
            let link = self.links.entry(leader).or_insert_with(|| {
                let (link, arrivals) = unbounded_channel();
                self.running.spawn(link::run(Arc::clone(&shared), client.clone(), leader, arrivals));
                link
            });
            // If the link has panicked, the supervisor notices that the partitions are gone.
            drop(link.send(partitions));
        }
    }

    async fn connect(
        &mut self,
        back: &UnboundedSender<(LedPartition, CopyFailure)>,
    ) -> Result<(Arc<Shared>, Client), String> {
        let shared = match &self.source {
            Some(shared) => Arc::clone(shared),
            None => Arc::new(Shared::new(&self.mirrors, Source::new(&self.mirrors, &self.mirror)?, back.clone())),
        };
        self.source = Some(Arc::clone(&shared));
        let client = shared.source.client().await?;
        Ok((shared, client))
    }

    fn retry_all(&mut self, partitions: Vec<LedPartition>, why: &str) {
        self.note_failures(
            partitions.into_iter().map(|partition| (partition, CopyFailure::Retry(why.to_owned()))).collect(),
        );
    }

    /// Reports why partitions are not being copied, and schedules their retries.
    fn note_failures(&mut self, failures: Vec<(LedPartition, CopyFailure)>) {
        let mut lasting = Vec::new();
        for (mut partition, failure) in failures.into_iter().filter(|(partition, _)| partition.is_wanted()) {
            partition.show(&failure);
            let step = match failure {
                CopyFailure::Stop(stop) => Step::Stop(stop),
                CopyFailure::Gone(why) if is_gone_for_good(&mut partition) => {
                    Step::Stop(Stop::new(StopReason::SourceDeleted, why))
                }
                CopyFailure::Retry(why) | CopyFailure::Gone(why) => {
                    if partition.failures == MIRROR_QUIET_FAILURES {
                        lasting.push((Arc::clone(&partition.topic), why));
                    }
                    Step::Route
                }
            };
            let due = if matches!(step, Step::Route) { next_try(&mut partition) } else { Instant::now() };
            self.waiting.push((due, partition, step));
        }
        if let Some((topic, error)) = lasting.first() {
            let mirror = &self.mirror.name;
            let partitions = lasting.len();
            tracing::warn!(mirror, partitions, %topic, error, "a mirror cannot copy some partitions; retrying");
        }
    }
}

/// Runs a step of a mirrored partition that needs no request to the source. Returns whether the partition is to be
/// copied.
async fn local_step(
    mirrors: &Mirrors,
    mirror: &str,
    partition: &LedPartition,
    step: &Step,
) -> Result<bool, CopyFailure> {
    match step {
        Step::Route => Ok(true),
        Step::Stop(stop) => {
            partition.submit(mirrors, MirrorRequest::Stop(Some(stop.clone()))).await?;
            let topic = &partition.topic;
            let reason = stop.reason().name();
            let error = &stop.message;
            tracing::warn!(mirror, %topic, partition = partition.index, reason, error, "a mirror has stopped copying a partition");
            Ok(false)
        }
        Step::Begin { is_paused, forgets_failure } => {
            match partition.position(mirrors).await?.stop {
                Some(stop) if *forgets_failure && stop.reason() == StopReason::Failed => {
                    partition.submit(mirrors, MirrorRequest::Stop(None)).await?;
                }
                Some(stop) => {
                    partition.show(&stop.into());
                    return Ok(false);
                }
                None => {}
            }
            if *is_paused {
                partition.set_state(CopyState::Paused, None);
            } else {
                partition.set_state(CopyState::Retrying, Some("connecting to the source"));
            }
            Ok(!is_paused)
        }
    }
}

/// Counts a failure, and returns when to try again.
fn next_try(partition: &mut LedPartition) -> Instant {
    let pause = MIRROR_BACKOFF.pause(partition.failures);
    partition.failures = partition.failures.saturating_add(1);
    Instant::now() + pause
}

/// Whether a source without topic ids has lacked the topic for so long that it counts as deleted. With ids, each check
/// shows a deletion again, so it need not be stored.
fn is_gone_for_good(partition: &mut LedPartition) -> bool {
    if !partition.source_id.is_nil() {
        return false;
    }
    let gone_since = partition.gone_since.get_or_insert_with(Instant::now);
    gone_since.elapsed() >= MIRROR_GONE_TIME
}

/// Returns the broker that leads a partition at the source, and its epoch.
fn leader(
    metadata: &Metadata,
    errors: &HashMap<String, ErrorCode>,
    partition: &LedPartition,
) -> Result<(i32, i32), CopyFailure> {
    let Some(topic) = metadata.topics.get(&*partition.topic) else {
        if let Some(code) = errors.get(&*partition.topic)
            && *code != ErrorCode::UnknownTopicOrPartition
        {
            check_code(code.number())?;
        }
        return Err(CopyFailure::Gone("the source no longer has the topic".to_owned()));
    };
    if !topic.id.is_nil() && !partition.source_id.is_nil() && topic.id != partition.source_id {
        return Err(CopyFailure::Gone("the source has deleted the topic, and created another of that name".to_owned()));
    }

    let Ok(index) = topic.partitions.binary_search_by_key(&partition.index, |known| known.index) else {
        return Err(CopyFailure::Gone(format!("the source's topic has only {} partitions", topic.partitions.len())));
    };
    let at_source = &topic.partitions[index];
    if at_source.leader < 0 {
        return Err(CopyFailure::Retry("the partition has no leader at the source".to_owned()));
    }
    Ok((at_source.leader, at_source.leader_epoch))
}
