//! The jobs that fill the bucket and keep it in order: uploads, backups, restores, and the deletion of garbage.
//!
//! A job is a future that waits only for the bucket and for replicas, and one thread polls them all. A partition has at
//! most one job at a time on its leader, and one for the tiered files of each replica. Readers never come here.
//! `docs/internals/tiering.md` has the rules that comments cite.
//!
//! Invariant: no failure of the bucket reaches a replica.

mod backup;
mod contents;
mod continuation;
mod cut_transactions;
mod deleted_topics;
mod files;
mod garbage;
mod holds;
mod job;
mod led;
mod lineage;
mod local_files;
mod log_ends;
mod names;
mod object_check;
mod owner;
mod plan;
mod renewal;
mod restore;
mod sweep;
mod tasks;
mod upload;
mod uptime;
mod verification;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use highwater_protocol::ids::{Monotonic, PartitionId};

pub use self::contents::{Contents, Leftovers};
use self::deleted_topics::TopicDeletions;
pub use self::files::{Folder, SavedManifest, cluster_key, seal, unseal};
pub use self::garbage::{Garbage, SavedGarbage};
pub use self::holds::{Holder, Marker};
use self::job::{Job, Shared};
use self::led::LedPartition;
use self::local_files::FileJob;
pub use self::names::{BackupName, RestorePoint};
use self::owner::OwnerChecks;
pub use self::owner::{OwnerFile, read_owner};
pub use self::plan::RestorePlan;
use self::uptime::UptimeCounter;
use crate::base::bucket::Bucket;
use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{BUCKET_JOBS, BUCKET_SCAN_MS, CHECK_JOBS};
use crate::node::Node;
pub use crate::node::bucket::tiering_status::{BucketStatus, Ownership, RemoteStatus};

/// Runs all tiering, backup and restore jobs of a node. It stays on one thread.
#[derive(Default)]
pub struct Tiering {
    /// The jobs and their state for the current bucket. They are dropped and started again if the bucket changes.
    jobs: Option<Jobs>,
}

struct Jobs {
    job: Job,
    running: Vec<Pin<Box<dyn Future<Output = Finished>>>>,
    /// The state of the checks of the object `owner`. It is `None` while their job runs and owns the state.
    owner: Option<OwnerChecks>,
    uptime: Option<UptimeCounter>,
    deleted: Option<TopicDeletions>,
    led: BTreeMap<PartitionId, Option<LedPartition>>,
    /// The led partitions that have work, in the order in which their jobs start.
    due: VecDeque<PartitionId>,
    /// The replicas whose local tiered segments may need a job, in the order in which their jobs start.
    files_due: VecDeque<PartitionId>,
    files_running: BTreeSet<PartitionId>,
    next_scan: Monotonic,
}

/// The state that a finished job returns to the scheduler.
enum Finished {
    Owner(OwnerChecks),
    Uptime(UptimeCounter),
    Deleted(TopicDeletions),
    Partition(Box<LedPartition>),
    Files { id: PartitionId, has_succeeded: bool },
}

impl Tiering {
    /// Starts the jobs that are due, and lets all take a step. Call it when `waker` is woken, and at least once a
    /// second. May wait for the disk.
    pub fn run(
        &mut self,
        node: &Arc<Node>,
        bucket: Option<&Arc<dyn Bucket>>,
        clock: Clock,
        waker: &Waker,
        outbox: &mut dyn Outbox,
    ) {
        // A node is ready only once every node knows the commands that add rows (tiering rule 12).
        let may_run = bucket.is_some() && node.is_ready();
        let bucket = if may_run { bucket } else { None };
        let must_end_jobs = match (&self.jobs, bucket) {
            (Some(jobs), Some(bucket)) => !Arc::ptr_eq(bucket, &jobs.job.bucket),
            (Some(_), None) => true,
            (None, _) => false,
        };
        if must_end_jobs {
            self.jobs = None;
            node.tiering_status().clear();
            node.local_copies().clear();
        }
        let Some(bucket) = bucket else { return };
        let jobs = self.jobs.get_or_insert_with(|| Jobs::new(node, bucket));

        jobs.job.shared.clock.set(clock);
        let was_woken = node.tiering_status().register_waker(waker);
        if was_woken || jobs.next_scan <= clock.now {
            jobs.next_scan = clock.now.after_ms(BUCKET_SCAN_MS);
            jobs.job.shared.config.set(node.remote_config());
            node.backup_tasks().expire(clock.now);
            jobs.scan();
            jobs.scan_files();
        }
        jobs.start_due();
        if jobs.poll(waker) {
            waker.wake_by_ref();
        }
        jobs.job.run_calls(clock, outbox);
    }
}

impl Jobs {
    fn new(node: &Arc<Node>, bucket: &Arc<dyn Bucket>) -> Self {
        let shared = Rc::new(Shared::new(node.remote_config()));
        Self {
            job: Job { node: Arc::clone(node), bucket: Arc::clone(bucket), shared },
            running: Vec::new(),
            owner: Some(OwnerChecks::default()),
            uptime: Some(UptimeCounter::default()),
            deleted: Some(TopicDeletions::default()),
            led: BTreeMap::new(),
            due: VecDeque::new(),
            files_due: VecDeque::new(),
            files_running: BTreeSet::new(),
            next_scan: Monotonic(0),
        }
    }

    /// Updates the set of partitions that this node leads, and queues those that have work.
    fn scan(&mut self) {
        let job = &self.job;
        self.led.retain(|_, led| led.as_ref().is_none_or(LedPartition::is_current));
        job.node.tiering_status().retain_led(|id| self.led.contains_key(id));
        for replica in job.node.local().replicas.all_data() {
            let Some(serving) = replica.serving() else { continue };
            let id = replica.key().partition_id();
            self.led.entry(id).or_insert_with(|| Some(LedPartition::new(job, replica, serving.epoch)));
        }

        // Those that wait keep their turn.
        let waiting: BTreeSet<PartitionId> = self.due.iter().copied().collect();
        for (id, led) in &mut self.led {
            if led.as_mut().is_some_and(|led| led.look(job)) && !waiting.contains(id) {
                self.due.push_back(*id);
            }
        }
    }

    /// Queues the replicas that have tiered objects, so that the objects of their local segments get checked.
    fn scan_files(&mut self) {
        let node = &self.job.node;
        let mut tiered = BTreeSet::new();
        for replica in node.local().replicas.all_data() {
            if replica.config().tiering.is_enabled
                && replica.manifest().is_some_and(|manifest| !manifest.rows().is_empty())
            {
                tiered.insert(replica.key().partition_id());
            }
        }
        node.local_copies().forget_stale(node.local(), &tiered, self.job.clock().now);

        for id in self.files_due.iter().chain(&self.files_running) {
            tiered.remove(id);
        }
        self.files_due.extend(tiered);
    }

    fn start_due(&mut self) {
        let job = &self.job;
        if let Some(checks) = self.owner.take_if(|checks| checks.is_due(job)) {
            let job = job.clone();
            self.running.push(Box::pin(async move { Finished::Owner(checks.run(&job).await) }));
        }
        if let Some(counter) = self.uptime.take_if(|counter| counter.look(job)) {
            let job = job.clone();
            self.running.push(Box::pin(async move { Finished::Uptime(counter.run(&job).await) }));
        }
        // While the bucket fails, one request at a time finds out when it is back.
        let status = job.node.bucket_status();
        if status.ownership != Ownership::Ours || status.failure.is_some() {
            return;
        }

        if let Some(deleted) = self.deleted.take_if(|deleted| deleted.is_due(job)) {
            let job = job.clone();
            self.running.push(Box::pin(async move { Finished::Deleted(deleted.run(&job).await) }));
        }
        while self.files_running.len() < CHECK_JOBS
            && let Some(id) = self.files_due.pop_front()
        {
            let Some(files) = FileJob::find(job, id) else { continue };
            let job = job.clone();
            self.files_running.insert(id);
            self.running.push(Box::pin(async move { Finished::Files { id, has_succeeded: files.run(&job).await } }));
        }
        while self.running.len() < BUCKET_JOBS + self.files_running.len()
            && let Some(id) = self.due.pop_front()
        {
            let Some(led) = self.led.get_mut(&id).and_then(Option::take) else { continue };
            let job = job.clone();
            self.running.push(Box::pin(async move { Finished::Partition(Box::new(led.run(&job).await)) }));
        }
    }

    /// Polls all running jobs, and takes back the state of those that have finished. Returns whether any has finished.
    fn poll(&mut self, waker: &Waker) -> bool {
        let mut context = Context::from_waker(waker);
        let mut finished = Vec::new();
        self.running.retain_mut(|running| match running.as_mut().poll(&mut context) {
            Poll::Ready(state) => {
                finished.push(state);
                false
            }
            Poll::Pending => true,
        });

        let has_ended = !finished.is_empty();
        for state in finished {
            match state {
                Finished::Owner(checks) => self.owner = Some(checks),
                Finished::Uptime(counter) => self.uptime = Some(counter),
                Finished::Deleted(deleted) => self.deleted = Some(deleted),
                Finished::Files { id, has_succeeded } => {
                    self.files_running.remove(&id);
                    if has_succeeded {
                        self.files_due.push_back(id);
                    }
                }
                Finished::Partition(mut led) => {
                    if led.look(&self.job) {
                        self.due.push_back(led.id());
                    }
                    self.led.insert(led.id(), Some(*led));
                }
            }
        }
        has_ended
    }
}
