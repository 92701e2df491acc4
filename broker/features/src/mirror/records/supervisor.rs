//! Keeps each mirrored partition that this node leads with the router of its mirror.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Mirror, MirroredTopic, Phase};
use highwater_core::data::DataMachine;
use highwater_node::Replica;
use highwater_protocol::ids::LeaderEpoch;
use highwater_protocol::mirror::CopyState;
use tokio::time::Instant;
use uuid::Uuid;

use super::partition::LedPartition;
use super::router::{Router, Step};
use crate::mirror::limits::MIRROR_CHECK;
use crate::mirror::progress::Progress;
use crate::mirror::service::Mirrors;

/// Starts and stops mirroring of partitions as the metadata and the leaders change. Dropping this future stops all of
/// it.
pub async fn copy_records(mirrors: Arc<Mirrors>) {
    let mut supervisor =
        RecordSupervisor { mirrors: Arc::clone(&mirrors), routers: BTreeMap::new(), jobs: BTreeMap::new() };
    loop {
        let started = Instant::now();
        let image = mirrors.cluster.image();
        supervisor.reconcile(&image);
        let has_work = image.mirrors.topics().any(|topic| topic.is_copied());
        drop(image);

        // With thousands of partitions, this loop still takes only a hundredth of a core.
        tokio::time::sleep((100 * started.elapsed()).clamp(MIRROR_CHECK, 10 * MIRROR_CHECK)).await;
        if !has_work {
            mirrors.cluster.notifiers().mirrors.notified().await;
        }
    }
}

struct RecordSupervisor {
    mirrors: Arc<Mirrors>,
    /// The routers, by the id and the revision of their mirror.
    routers: BTreeMap<(Uuid, u64), Router>,
    /// The partitions being copied, by our topic id and partition number.
    jobs: BTreeMap<(Uuid, i32), Job>,
}

/// The copying of one partition. Dropping it ends the copying.
struct Job {
    conditions: Conditions,
    progress: Arc<Progress>,
    wanted: Arc<()>,
}

/// The conditions under which a partition is copied. Copying restarts when any of them changes.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Conditions {
    term: LeaderEpoch,
    revision: u64,
    is_paused: bool,
}

impl RecordSupervisor {
    fn reconcile(&mut self, image: &Image) {
        let revisions: Vec<_> = image.mirrors.iter().map(|mirror| (mirror.uuid(), mirror.revision)).collect();
        self.routers.retain(|key, _| revisions.contains(key));

        let mut ended = std::mem::take(&mut self.jobs);
        for topic in image.mirrors.topics().filter(|topic| topic.is_copied()) {
            let Some(mirror) = image.mirrors.get(&topic.mirror) else { continue };
            let Some(local) = image.topic(&topic.name) else { continue };
            let is_paused = mirror.is_paused || topic.phase() == Phase::Paused;
            for partition in &local.partitions {
                let key = (local.id, partition.index);
                let Some(replica) = self.mirrors.cluster.node().data(local.id, partition.index) else { continue };
                let Some(serving) = replica.serving() else { continue };
                let conditions = Conditions { term: serving.epoch, revision: mirror.revision, is_paused };
                let job = match ended.remove(&key) {
                    Some(job) if job.conditions == conditions => job.checked(),
                    old => self.start(mirror, topic, replica, conditions, old),
                };
                self.jobs.insert(key, job);
            }
        }

        let mut table = self.mirrors.progress.0.lock();
        for key in ended.keys() {
            table.remove(key);
        }
    }

    fn start(
        &mut self,
        mirror: &Arc<Mirror>,
        topic: &MirroredTopic,
        replica: Arc<Replica<DataMachine>>,
        conditions: Conditions,
        old: Option<Job>,
    ) -> Job {
        let index = replica.key().partition;
        let term = conditions.term;

        // In the same term, only an operator changes the conditions.
        let old = old.filter(|old| old.conditions.term == term);
        let step = Step::Begin { is_paused: conditions.is_paused, forgets_failure: old.is_some() };
        let progress = old.map_or_else(|| Arc::new(Progress::new(replica)), |old| old.progress);
        self.mirrors.progress.0.lock().insert((topic.uuid(), index), Arc::clone(&progress));

        let job = Job { conditions, progress, wanted: Arc::new(()) };
        let partition = LedPartition {
            topic: topic.name.as_str().into(),
            index,
            source_id: topic.source_uuid(),
            source_epoch: -1,
            term,
            progress: Arc::clone(&job.progress),
            wanted: Arc::downgrade(&job.wanted),
            failures: 0,
            gone_since: None,
        };
        let router = self.routers.entry((mirror.uuid(), mirror.revision));
        router.or_insert_with(|| Router::start(&self.mirrors, mirror)).add(partition, step);
        job
    }
}

impl Job {
    /// Marks the partition as failed if its copy task has panicked. That is the case if the task has dropped a
    /// partition that is neither paused nor stopped.
    fn checked(self) -> Self {
        if Arc::weak_count(&self.wanted) == 0 {
            let state = self.progress.state();
            if state != CopyState::Paused && !state.is_stopped() {
                let why = "copying has failed on a bug: see the node's log, and resume the mirror";
                self.progress.set_state(CopyState::Failed, Some(why));
            }
        }
        self
    }
}
