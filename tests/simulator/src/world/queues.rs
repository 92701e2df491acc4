//! The requests of workers to queues, as the broker's request handlers make them. Random workers and scripts use them, and
//! the history sees them all.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::{FutureExt, TryFutureExt};
use highwater_core::config::declared::group::SHARE_ORDER;
use highwater_core::config::share::DeliveryOrder;
use highwater_core::controller::image::ResourceType;
use highwater_core::group::{self, ReportedQueue};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::queue::{
    Action, Batches, Claim, FailedRange, Generation, Holder, Limits, LockTime, Mode, Origin, QueueId, QueueReply, Read,
    Settlement, Verdict,
};
use highwater_core::{controller, data};
use highwater_node::{Node, coordinator_partition};
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::{AlterShareGroupOffsetsRequest, IncrementalAlterConfigsRequest};
use highwater_protocol::queue::deliver_at;
use highwater_protocol::records::record::{Record, records};

use super::reads::Fetched;
use super::{MOMENT_MS, Meanwhile, SECOND, World};
use crate::ledger::Violation;
use crate::pending_request::{Outcome, PendingRequest};
use crate::queue_history::{Job, Moment};

/// Bytes that a worker reads at once.
const READ_BYTES: usize = 100_000;
/// Time in which a healthy cluster hands out all that a queue has.
const DRAIN_US: u64 = 120 * SECOND;
/// Most records that a draining worker takes at once.
const DRAIN_RECORDS: usize = 2000;

/// Records that were read for a take, and are not locked yet.
pub(super) struct Unlocked {
    queue: Arc<QueueId>,
    pub(super) host: usize,
    read: Read,
    reads_committed: bool,
    /// Whether the queue has to keep the order of the records' keys.
    is_ordered: bool,
    records: BTreeMap<i64, Record>,
}

/// What a queue has for a worker.
pub(super) enum Peeked {
    /// The host does not lead, or has to ask the coordinator first.
    Unavailable,
    Nothing,
    Records(Box<Unlocked>),
}

/// Verdicts that wait for their confirmation.
pub struct Settling {
    pending: PendingRequest<QueueReply>,
    verdicts: Vec<(Job, Verdict)>,
    moment: Moment,
    /// The leader's wall clock at that moment.
    wall: i64,
}

/// A reset or a deletion that waits for its confirmation.
pub(super) struct Replacing {
    pending: PendingRequest<group::Reply>,
    generations: Vec<(Arc<QueueId>, Generation)>,
}

/// Returns a group's queue of a partition.
pub fn queue_of(group: &str, (topic_id, partition): PartitionId) -> Arc<QueueId> {
    Arc::new(QueueId { group: group.to_owned(), topic_id, partition })
}

pub(super) fn place_of(queue: &QueueId) -> PartitionId {
    (queue.topic_id, queue.partition)
}

/// Returns the request that sets settings of groups.
pub(super) fn configure(groups: &[(&str, &[(&str, &str)])]) -> controller::Request {
    let setting = |(name, value): &(&str, &str)| AlterableConfig {
        name: (*name).to_owned(),
        value: Some((*value).to_owned()),
        ..AlterableConfig::default()
    };
    let resource = |(group, settings): &(&str, &[(&str, &str)])| AlterConfigsResource {
        resource_type: ResourceType::Group.number(),
        resource_name: (*group).to_owned(),
        configs: settings.iter().map(setting).collect(),
    };
    let request =
        IncrementalAlterConfigsRequest { resources: groups.iter().map(resource).collect(), validate_only: false };
    controller::Request::IncrementalAlterConfigs(request, Arc::default())
}

impl World {
    /// The partition whose leader coordinates a group.
    pub fn coordinator_of_group(&self, group: &str) -> PartitionId {
        let topic = self.first_image.topic(OFFSETS_TOPIC).expect("clients begin when the topic exists");
        (topic.id, coordinator_partition(topic, group))
    }

    /// The node of a host, unless it is paused.
    fn awake(&self, host: usize) -> Option<Arc<Node>> {
        self.hosts[host].node().filter(|_| self.hosts[host].paused_until_us <= self.now_us).cloned()
    }

    /// Lets a request arrive at a host now.
    fn ask_queue(&mut self, host: usize, queue: &Arc<QueueId>, action: Action) -> PendingRequest<QueueReply> {
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        let replica = self.awake(host).and_then(|node| node.data(queue.topic_id, queue.partition));
        let reply = replica.and_then(|replica| {
            self.with(host, |node, clock, effects| {
                let origin = node.image().subscription(&queue.group).map_or(Origin::Http, |_| Origin::Subscription);
                let reply =
                    node.ask_queue(&replica, (queue, origin), action, clock, effects).map_ok(|reply| match reply {
                        data::Reply::Queue(reply) => reply,
                        other => unreachable!("response to another request: {other:?}"),
                    });
                reply.boxed_local()
            })
        });
        pending.slot().replace(Some(reply));
        pending
    }

    /// The same, for a reply that comes at once or does not matter.
    fn tell_queue(&mut self, host: usize, queue: &Arc<QueueId>, action: Action) -> Option<QueueReply> {
        match self.ask_queue(host, queue, action).look(&self.lives(), self.now_us) {
            Outcome::Answered(reply) => reply.ok(),
            Outcome::Waits | Outcome::Lost => None,
        }
    }

    /// Asks a queue what is available, and reads it.
    pub(super) fn peek(&mut self, host: usize, queue: &Arc<QueueId>, most: usize) -> Result<Peeked, Violation> {
        let place = place_of(queue);
        let Some(node) = self.awake(host) else { return Ok(Peeked::Unavailable) };
        let partition = node.partition(place.0, place.1);
        let Some((serving, partition)) = partition.and_then(|one| Some((one.serving()?, one))) else {
            return Ok(Peeked::Unavailable);
        };
        let wanted = match self.tell_queue(host, queue, Action::Peek(serving.view, most)) {
            Some(QueueReply::Read(wanted)) => wanted,
            Some(QueueReply::Nothing) => return Ok(Peeked::Nothing),
            _ => return Ok(Peeked::Unavailable),
        };

        let end = if wanted.reads_committed { serving.view.last_stable_offset } else { serving.view.high_watermark };
        let found = partition.find_wanted(&wanted, end, READ_BYTES);
        let batches = match self.read_found(host, &partition, wanted.offsets.start..end, found)? {
            Fetched::Batches { bytes, next, aborted, .. } => {
                let aborted = aborted.iter().map(|one| (one.producer_id, one.first_offset..one.marker)).collect();
                Batches { bytes, next, aborted }
            }
            Fetched::Nothing => Batches { bytes: bytes::Bytes::new(), next: end, aborted: Vec::new() },
            Fetched::Unavailable => return Ok(Peeked::Unavailable),
        };
        let config = node.image().topic_config(&partition.key().topic, self.nodes[host], node.static_config());
        let read = Read::of(&batches, &wanted, &config, serving.epoch, serving.view.log_start).expect("has memory");
        let all = batches.all().filter(|batch| !batch.header.is_control());
        let all = all.flat_map(|batch| records(&batch, usize::MAX).into_iter().flatten().flatten());
        let records = all.map(|record| (record.offset, record)).collect();
        let reads_committed = wanted.reads_committed;

        let order = SHARE_ORDER.get(node.image().settings(ResourceType::Group, &queue.group));
        // After compaction, a new leader may have an earlier record of a key that the old one no longer had.
        let is_ordered = order == DeliveryOrder::Key && !config.cleanup_policy.compact;
        let unlocked = Unlocked { queue: Arc::clone(queue), host, read, reads_committed, is_ordered, records };
        Ok(Peeked::Records(Box::new(unlocked)))
    }

    /// Locks records that were read, and checks them. Returns `None` if the queue is no longer available.
    pub(super) fn lock(&mut self, unlocked: Unlocked, limits: Limits) -> Result<Option<Vec<Job>>, Violation> {
        let Unlocked { queue, host, read, reads_committed, is_ordered, records } = unlocked;
        self.connections += 1;
        let lock = Action::Lock(Holder(self.connections), limits, read);
        let Some(QueueReply::Locked(locked)) = self.tell_queue(host, &queue, lock) else { return Ok(None) };

        let (place, mut jobs) = (place_of(&queue), Vec::new());
        if self.is_forgotten(place) {
            self.queue_history.forget(place);
        }
        for offset in locked.ranges.iter().flat_map(|range| range.first..=range.last) {
            let record = records.get(&offset);
            let record =
                record.ok_or_else(|| Violation(format!("{queue:?} locks offset {offset}, which has no record")))?;
            let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default()).into_owned();
            // Below that offset, one replica may have a record that another one has lost with the bucket.
            let has_order = is_ordered && offset >= self.given_up(place).0;
            let key = if has_order { record.key.clone() } else { None };
            let job = Job { queue: Arc::clone(&queue), lock: locked.lock, offset, value, key };
            let due = deliver_at(&record.headers).ok().flatten().filter(|_| self.topics.first() == Some(&place.0));
            if let Some(due) = due.filter(|due| *due > self.latest_wall) {
                return Err(Violation(format!("early: {job:?} is due at {due}, and it is {}", self.latest_wall)));
            }
            if reads_committed && self.is_transactional(place) {
                self.history.poll(place, offset..offset + 1, &[(offset, job.value.clone())].into())?;
            }
            self.queue_history.deliver(&job, self.latest_wall)?;
            jobs.push(job);
        }
        Ok(Some(jobs))
    }

    /// Takes up to `most` of the records that a host has available now. Returns `None` if it cannot say.
    pub fn try_take(&mut self, host: usize, queue: &Arc<QueueId>, most: usize) -> Result<Option<Vec<Job>>, Violation> {
        let limits = Limits {
            max_records: most,
            max_bytes: READ_BYTES,
            mode: Mode::Records,
            lock: LockTime::Millis(30_000),
            has_others: false,
        };
        loop {
            let jobs = match self.peek(host, queue, most)? {
                Peeked::Unavailable => return Ok(None),
                Peeked::Nothing => return Ok(Some(Vec::new())),
                Peeked::Records(unlocked) => self.lock(*unlocked, limits)?,
            };
            // A read may find only markers, holes and delayed records.
            if jobs.as_ref().is_none_or(|jobs| !jobs.is_empty()) {
                return Ok(jobs);
            }
        }
    }

    /// Sends the verdicts about the records of one take: as the holder of their locks, or else with their receipts.
    pub fn send_verdicts(
        &mut self,
        host: usize,
        mut verdicts: Vec<(Job, Verdict)>,
        as_holder: bool,
    ) -> Option<Settling> {
        let Job { queue, lock, .. } = verdicts.first()?.0.clone();
        let partition = self.awake(host)?.partition(queue.topic_id, queue.partition)?;
        let serving = partition.serving()?;
        let action = if as_holder {
            let settlement = |(job, verdict): &(Job, Verdict)| Settlement {
                first: job.offset,
                last: job.offset,
                verdict: verdict.clone(),
            };
            Action::Settle(lock.holder, verdicts.iter().map(settlement).collect())
        } else {
            // A receipt counts only if the log still has the record of its term.
            let same_below = partition.epoch_end(lock.term, serving.view.high_watermark);
            verdicts.retain(|(job, _)| same_below.is_some_and(|(_, end)| job.offset < end.0));
            let claim = |(job, verdict): &(Job, Verdict)| (Offset(job.offset), Claim::Locked(lock, verdict.clone()));
            Action::SettleEach(verdicts.iter().map(claim).collect())
        };
        verdicts.iter().for_each(|(job, verdict)| self.queue_history.send(job, verdict));
        let moment = self.queue_history.moment(serving.epoch);
        // While clocks disagree, a queue counts a delay from the earliest one.
        let wall = self.hosts[host].clock(self.now_us).earliest().0;
        Some(Settling { pending: self.ask_queue(host, &queue, action), verdicts, moment, wall })
    }

    /// Returns whether all verdicts are confirmed, or `None` while they wait. Call it until there is an answer.
    pub fn confirmation(&mut self, settling: &mut Settling) -> Result<Option<bool>, Violation> {
        let results: Vec<bool> = match settling.pending.look(&self.lives(), self.now_us) {
            Outcome::Waits => return Ok(None),
            Outcome::Answered(Ok(QueueReply::Done)) => vec![true; settling.verdicts.len()],
            Outcome::Answered(Ok(QueueReply::Settled(results))) => results.iter().map(Result::is_ok).collect(),
            Outcome::Answered(_) | Outcome::Lost => return Ok(Some(false)),
        };
        for ((job, verdict), _) in settling.verdicts.iter().zip(&results).filter(|(_, is_confirmed)| **is_confirmed) {
            if self.is_forgotten(place_of(&job.queue)) {
                self.queue_history.forget(place_of(&job.queue));
            }
            self.queue_history.confirm(job, verdict, settling.moment, settling.wall)?;
        }
        Ok(Some(!results.contains(&false)))
    }

    /// Ends the locks of a take, as a closed connection does.
    pub(super) fn release(&mut self, host: usize, job: &Job) {
        self.tell_queue(host, &job.queue, Action::Release(job.lock.holder));
    }

    /// Writes the dead letters of a queue, if all its changes are saved. Returns its generation then.
    pub(super) fn write_dead_letters(
        &mut self,
        host: usize,
        queue: &Arc<QueueId>,
    ) -> Result<Option<Generation>, Violation> {
        let Some(QueueReply::DeadLetters(letters)) = self.tell_queue(host, queue, Action::DeadLetters) else {
            return Ok(None);
        };
        self.queue_history.write_dead_letters(queue, &letters)?;
        let offsets = letters.records.iter().map(|record| record.offset).collect();
        self.tell_queue(
            host,
            queue,
            Action::DeadLettersDone { generation: letters.generation, offsets, are_dropped: false },
        );
        Ok(Some(letters.generation))
    }

    /// Lets a request arrive at a group's coordinator now.
    fn ask_coordinator(&mut self, group: &str, request: group::Request) -> Option<PendingRequest<group::Reply>> {
        let place = self.coordinator_of_group(group);
        let host = self.leader(place)?;
        let replica = self.awake(host)?.group(place.0, place.1)?;
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        let reply = self.with(host, |_, clock, effects| replica.submit(request, clock, effects).boxed_local());
        pending.slot().replace(Some(reply));
        Some(pending)
    }

    /// Resets a queue to the beginning of its log, or deletes its whole group.
    pub(super) fn start_over(&mut self, queue: &QueueId, deletes_group: bool) -> Option<Replacing> {
        let group_id = queue.group.clone();
        let generations =
            self.queue_history.generations(|other| other == queue || deletes_group && other.group == group_id);
        let request = if deletes_group {
            group::Request::Delete(group_id)
        } else {
            let topic_name = self.first_image.topic_by_id(queue.topic_id)?.name.clone();
            let partitions =
                vec![AlterShareGroupOffsetsRequestPartition { partition_index: queue.partition, start_offset: 0 }];
            let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name, partitions }];
            group::Request::ResetQueues(
                AlterShareGroupOffsetsRequest { group_id, topics, ..Default::default() },
                Default::default(),
            )
        };
        Some(Replacing { pending: self.ask_coordinator(&queue.group, request)?, generations })
    }

    /// Returns whether a reset or deletion is confirmed, or `None` while it waits.
    pub(super) fn replacement(&mut self, replacing: &mut Replacing) -> Option<bool> {
        let is_confirmed = match replacing.pending.look(&self.lives(), self.now_us) {
            Outcome::Waits => return None,
            Outcome::Answered(Ok(group::Reply::Delete(code))) => code.number() == 0,
            Outcome::Answered(Ok(group::Reply::ResetQueues(response))) => {
                response.error_code == 0 && response.responses[0].partitions[0].error_code == 0
            }
            Outcome::Answered(_) | Outcome::Lost => false,
        };
        if is_confirmed {
            self.queue_history.replace(std::mem::take(&mut replacing.generations));
        }
        Some(is_confirmed)
    }

    /// Asks the coordinator what it has stored.
    fn stored_queue(&mut self, queue: &QueueId) -> Result<Option<ReportedQueue>, Violation> {
        let topic = self.newest_image().and_then(|image| Some(image.topic_by_id(queue.topic_id)?.name.clone()));
        let request = group::Request::DescribeQueues(queue.group.clone());
        let Some(pending) = self.ask_coordinator(&queue.group, request) else { return Ok(None) };
        let Some(group::Reply::DescribeQueues(queues)) = self.response(pending)? else { return Ok(None) };
        Ok(queues.into_iter().find(|one| Some(&one.topic) == topic.as_ref() && one.partition == queue.partition))
    }

    /// Asks the coordinator which failed records it has stored. Returns `None` if it does not answer.
    fn failed_records(&mut self, queue: &QueueId) -> Result<Option<Vec<FailedRange>>, Violation> {
        let request = group::Request::DescribeFailures { group: queue.group.clone(), max_bytes: usize::MAX };
        let Some(pending) = self.ask_coordinator(&queue.group, request) else { return Ok(None) };
        let Some(group::Reply::DescribeFailures(reports)) = self.response(pending)? else { return Ok(None) };
        let report = reports.into_iter().find(|report| report.partition == place_of(queue));
        Ok(Some(report.map(|report| report.ranges).unwrap_or_default()))
    }

    /// Accepts records until the coordinator shows no lag. Returns their values, and the generation of the queue.
    pub fn drain_queue(&mut self, queue: &Arc<QueueId>) -> Result<(Vec<String>, Generation), Violation> {
        let (place, until) = (place_of(queue), self.now_us + DRAIN_US);
        let (mut values, mut stored) = (Vec::new(), None);
        for pause_ms in (0..).map(|round: u64| round.min(200)) {
            if self.now_us > until {
                break;
            }
            self.live(pause_ms)?;
            let host = self.led(place)?;
            let Some(mut jobs) = self.try_take(host, queue, DRAIN_RECORDS)? else { continue };
            while !jobs.is_empty() {
                values.extend(jobs.iter().map(|job| job.value.clone()));
                self.settle_all(host, jobs, &Verdict::Done)?;
                jobs = self.try_take(host, queue, DRAIN_RECORDS)?.unwrap_or_default();
            }

            let Some(generation) = self.write_dead_letters(host, queue)? else { continue };
            stored = self.stored_queue(queue)?;
            let view = self.hosts[host].node().and_then(|node| node.partition(place.0, place.1)?.committed());
            if stored.as_ref().zip(view).is_some_and(|(stored, view)| stored.start == view.high_watermark.0) {
                return Ok((values, generation));
            }
        }
        Err(Violation(format!("{queue:?} keeps a lag after {} s with a worker: {stored:?}", DRAIN_US / SECOND)))
    }

    /// Sends the same verdict about the records of one take. Returns whether it is confirmed.
    pub fn settle_all(&mut self, host: usize, jobs: Vec<Job>, verdict: &Verdict) -> Result<bool, Violation> {
        let verdicts = jobs.into_iter().map(|job| (job, verdict.clone())).collect();
        let Some(mut settling) = self.send_verdicts(host, verdicts, true) else { return Ok(false) };
        loop {
            match self.confirmation(&mut settling)? {
                Some(is_confirmed) => return Ok(is_confirmed),
                None => self.live(1)?,
            }
        }
    }

    /// Drains a queue that began at the beginning of its log, and checks that it has finished every committed record.
    pub fn settle_queue(&mut self, queue: &Arc<QueueId>) -> Result<(), Violation> {
        let (_, generation) = self.drain_queue(queue)?;
        let host = self.led(place_of(queue))?;
        let records = self.records(host, place_of(queue), Meanwhile::Idle)?;

        let until = self.now_us + DRAIN_US;
        while self.now_us < until {
            if let Some(failed) = self.failed_records(queue)? {
                return self.queue_history.verify((queue, generation), &failed, records);
            }
            self.live(MOMENT_MS)?;
        }
        Err(Violation(format!("the coordinator does not report the failed records of {queue:?}")))
    }
}
