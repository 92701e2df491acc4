//! The group machine: a partition of `__consumer_offsets`, which coordinates the groups that belong to it.
//!
//! Its replicated state is the committed offsets, the last completed generation of each classic group, and the whole of
//! each consumer group ([`consumer`]). The log stores it as records in Apache Kafka's own formats. A live classic group
//! ([`classic`]) is soft state of the leader: which members join, which requests wait, and until when. A new leader starts
//! from the records, as Kafka does.
//!
//! Share groups and their queues are replicated state as well ([`share`]).
//!
//! Every request of a member is dispatched once, by the type of its group ([`members`]). A group has one type at a time,
//! and can change it while it has members ([`migrate`]).
//!
//! Offsets that a transaction is about to commit are part of the state, too ([`pending_offsets`]). So are the
//! partition counts by which a group begins at the first record of an added partition ([`added_partitions`]).

mod added_partitions;
mod admin;
mod backup;
mod classic;
mod consumer;
mod embedded;
mod fold;
mod members;
mod memory;
mod migrate;
mod mirror;
mod offset_expiry;
mod offsets;
mod partition_counts;
mod partitioning;
mod pending_offsets;
mod rebalances;
mod record_memory;
mod records;
mod report;
pub mod requests;
mod share;
mod trace;
mod transactional;
mod uncommitted;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_protocol::coordinator_record::GroupMetadataValue;
use highwater_protocol::ids::{EntryId, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::message::{HeartbeatResponse, OffsetCommitResponse};
use highwater_protocol::records::marker::TransactionMarker;
use prost::Message;
use uuid::Uuid;

pub use self::backup::{Restored, SavedGroup, SavedOffset, SavedQueue};
use self::classic::ClassicGroup;
pub use self::classic::Join;
use self::consumer::{ConsumerGroup, ConsumerSoftState};
pub use self::consumer::{ConsumerHeartbeat, compile as compile_regex};
use self::memory::UnrecordedMembers;
use self::offsets::Offsets;
use self::partition_counts::PartitionCounts;
pub use self::partitioning::partition_of;
use self::pending_offsets::{PendingOffsets, SavedPendingOffset};
use self::rebalances::Histories;
pub use self::rebalances::{NoticeCursor, RebalanceCounts, RebalanceNotice, RebalanceStep};
use self::records::DecodedRecord;
pub use self::report::{GroupSummary, LastUse};
pub use self::requests::{GroupReport, Reply, ReportedFailures, ReportedOffset, ReportedQueue, Request};
pub use self::share::ShareHeartbeat;
use self::share::{ShareGroup, ShareSoftState, StoredQueues, Sweeps};
use self::trace::PendingTrace;
pub use self::transactional::OffsetsTransaction;
use self::transactional::TransactionalCommit;
pub use self::uncommitted::{ClientDigest, UncommittedPartition};
use crate::config::group::{ConsumerSettings, GroupConfig};
use crate::config::share::ShareSettings;
use crate::controller::image::{Image, ResourceType, Topic};
use crate::effect::Effect;
use crate::machine::{Append, CorruptSnapshot, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use crate::memory::StateKind;
use crate::producer::{OpenTransaction, ProducerIdAndEpoch};
use crate::queue::QueueId;
use crate::record::{self, Change};
use crate::time::Deadlines;
use crate::txn::partition::{SavedTransaction, Transactions};
use crate::txn::verification::Verifications;
use crate::view::View;

/// Maximum number of records in one log entry, for records that need not be written atomically.
const MAX_CHANGES_PER_BATCH: usize = 5_000;
/// The log start offset, which is always 0: this log is only compacted, and retention never deletes from it.
const LOG_START: Offset = Offset(0);

/// The records to append and the replies to send as the result of one request or timeout.
#[derive(Default)]
struct Decision {
    changes: Vec<Change>,
    /// The producer whose transaction the changes are part of.
    producer: Option<ProducerIdAndEpoch>,
    replies: Vec<(Token, Reply)>,
    /// The queues that the changes reset or delete.
    replaced: Vec<QueueId>,
    /// Why the group rebalances. [`GroupMachine::trace`] moves the causes to the group's history.
    causes: Vec<DescribedCause>,
}

impl Decision {
    fn reply(&mut self, token: Token, reply: Reply) {
        self.replies.push((token, reply));
    }
}

/// The clocks, settings and topic metadata that a group needs to handle a request.
#[derive(Clone, Copy)]
struct Context<'a> {
    now: Monotonic,
    wall: Timestamp,
    config: &'a GroupConfig,
    image: &'a Image,
}

impl Context<'_> {
    /// Returns the settings in force for a consumer group.
    fn consumer(&self, group: &str) -> ConsumerSettings {
        self.config.consumer.for_group(self.image.settings(ResourceType::Group, group))
    }

    /// Returns the settings in force for a share group.
    fn share(&self, group: &str) -> ShareSettings {
        self.config.share.for_group(self.image.settings(ResourceType::Group, group))
    }
}

/// A group, by the type of its protocol.
enum Group {
    /// A classic group. It is soft state, which only the leader has; [`GroupMachine::generations`] holds the replicated
    /// part.
    Classic(ClassicGroup),
    /// A consumer group: its replicated state, which only `fold` changes, and the leader's soft state.
    Consumer(ConsumerGroup, ConsumerSoftState),
    /// The replicated state of a share group. [`GroupSoftState::shares`] holds the leader's soft state.
    Share(ShareGroup),
}

/// The new soft state of a group that changes its type. It is put in place when the entry with the change is folded. If
/// that entry cannot be appended, the group stays as it is.
enum TypeChange {
    ToClassic(ClassicGroup),
    ToConsumer(ConsumerSoftState),
}

/// The state machine of a group coordinator: one partition of `__consumer_offsets`.
#[derive(Default)]
pub struct GroupMachine {
    next_offset: Offset,
    /// All consumer and share groups and, on the leader, all classic groups. Those include groups that only have offsets.
    groups: BTreeMap<String, Group>,
    /// The last completed generation of each classic group.
    generations: BTreeMap<String, GroupMetadataValue>,
    /// Estimated memory of the recorded generations of classic groups, and of the members of consumer and share groups.
    membership_bytes: usize,
    offsets: Offsets,
    partition_counts: PartitionCounts,
    queues: StoredQueues,
    transactions: Transactions,
    pending: PendingOffsets,
    verifications: Verifications<TransactionalCommit>,
    /// Whether the last folded batch contained a record of a share group.
    has_folded_share_record: bool,
    soft: GroupSoftState,
}

/// Soft state of the leader, apart from the groups.
#[derive(Default)]
struct GroupSoftState {
    deadlines: Deadlines,
    unrecorded: UnrecordedMembers,
    /// The id and new soft state of the group whose type the current decision changes, for example from classic to
    /// consumer.
    type_change: Option<(String, TypeChange)>,
    next_offset_expiry: Option<Monotonic>,
    /// The image that the groups were last updated with.
    image: Arc<Image>,
    /// Deleted topics whose offsets still exist.
    deleted_topics: BTreeSet<(String, Uuid)>,
    /// The groups whose stored partition counts need an update, because a topic has no stored count or has gained
    /// partitions.
    outdated_counts: BTreeSet<String>,
    /// The soft state of each share group that has members, by group id.
    shares: BTreeMap<String, ShareSoftState>,
    sweeps: Sweeps,
    /// When to next remind partition leaders of dead letters that they have not written yet.
    next_reminder: Option<Monotonic>,
    rebalances: Histories,
    /// What to add to `rebalances` when the entry of the current decision is folded.
    pending_trace: Option<PendingTrace>,
}

impl Machine for GroupMachine {
    type Request = Request;
    type Reply = Reply;
    type View = View;
    const STATE_KIND: Option<StateKind> = Some(StateKind::Groups);
    const READS_RECORDS: bool = true;

    fn decide(&mut self, at: &LeaderContext<'_>, request: Request, token: Token, out: &mut Outcome<Reply>) {
        let mut decision = Decision::default();
        self.soft.type_change = None;
        self.soft.pending_trace = None;
        match request {
            Request::Join(join) => self.join(join, token, at, &mut decision),
            Request::Sync(request) => {
                let id = request.group_id.clone();
                self.sync(request, token, at, &mut decision);
                self.count_assigned_topics(&id, at, &mut decision);
            }
            Request::Heartbeat(request) => {
                let code = self.heartbeat(&request, at);
                let response = HeartbeatResponse { error_code: code.number(), ..HeartbeatResponse::default() };
                decision.reply(token, Reply::Heartbeat(response));
            }
            Request::Leave(request) => {
                let response = self.leave(&request, at, &mut decision);
                decision.reply(token, Reply::Leave(response));
            }
            Request::ConsumerHeartbeat(heartbeat) => {
                let response = self.consumer_heartbeat(&heartbeat, at, &mut decision);
                decision.reply(token, Reply::ConsumerHeartbeat(response));
                self.count_assigned_topics(&heartbeat.request.group_id, at, &mut decision);
            }
            Request::DescribeConsumer(group) => {
                decision.reply(token, Reply::DescribeConsumer(self.describe_consumer(group, at)));
            }
            Request::ShareHeartbeat(heartbeat) => {
                let response = self.share_heartbeat(&heartbeat, at, &mut decision);
                decision.reply(token, Reply::ShareHeartbeat(response));
            }
            Request::DescribeShare(group) => {
                decision.reply(token, Reply::DescribeShare(self.describe_share(group, &at.cluster.image)));
            }
            Request::StoreQueues(requests) => {
                self.note_dead_letters(&requests, at);
                let answers = self.store_queues(requests, at, &mut decision);
                decision.reply(token, Reply::QueuesStored(answers));
            }
            Request::DescribeQueues(group) => {
                decision
                    .reply(token, Reply::DescribeQueues(self.report_queues(&group, &at.cluster.image, at.earliest())));
            }
            Request::DescribeFailures { group, max_bytes } => {
                let reports = self.report_failures(&group, max_bytes, &at.cluster.image);
                decision.reply(token, Reply::DescribeFailures(reports));
            }
            Request::SummarizeFailures => {
                decision.reply(token, Reply::DescribeFailures(self.summarize_failures(&at.cluster.image)));
            }
            Request::DescribeOrigins(ids) => decision.reply(token, Reply::DescribeOrigins(self.origins(ids))),
            Request::ResetQueues(request, epochs) => {
                let response = self.reset_queues(&request, &epochs, at, &mut decision);
                decision.reply(token, Reply::ResetQueues(response));
            }
            Request::DeleteQueues(request) => {
                let response = self.delete_queues(&request, &at.cluster.image, &mut decision);
                decision.reply(token, Reply::DeleteQueues(response));
            }
            Request::CommitOffsets { request, version, transaction: Some(transaction) } => {
                let commit = TransactionalCommit { request, version, transaction };
                self.commit_in_transaction(at, commit, token, &mut decision, out);
            }
            Request::Verified { producer, verification, answer } => {
                decision.reply(token, Reply::Noted);
                self.verified(at, producer, verification, answer, &mut decision);
            }
            Request::WriteMarker(marker) => self.write_marker(at, marker, token, &mut decision, out),
            Request::AbortHanging(hanging) => {
                out.append =
                    self.transactions.abort_hanging(hanging, at, LOG_START, self.next_offset).map(Append::Batch);
                decision.reply(token, if out.append.is_some() { Reply::MarkerWritten } else { Reply::Noted });
            }
            Request::CommitOffsets { request, version, transaction: None } => {
                let verdict = self.check_commit(&request, version, at);
                let (topics, changes) = offsets::commit(&request, verdict, at);
                decision.changes = changes;
                let response = OffsetCommitResponse { topics, ..OffsetCommitResponse::default() };
                decision.reply(token, Reply::CommitOffsets(response));
            }
            Request::FetchOffsets { request, requires_stable } => {
                let response = self.fetch_offsets(&request, requires_stable, &at.cluster.image);
                decision.reply(token, Reply::FetchOffsets(response));
            }
            Request::Describe(group) => decision.reply(token, Reply::Describe(self.describe(group))),
            Request::DescribeRebalances(group) => {
                decision.reply(token, Reply::DescribeRebalances(self.describe_rebalances(&group, at.wall)));
            }
            Request::List(request) => decision.reply(token, Reply::List(self.list(&request))),
            Request::Delete(group) => {
                let code = self.delete(&group, at, &mut decision);
                decision.reply(token, Reply::Delete(code));
            }
            Request::DeleteOffsets(request) => {
                let response = self.delete_offsets(&request, at.config.max_message_bytes, &mut decision);
                decision.reply(token, Reply::DeleteOffsets(response));
            }
            Request::BackUp => decision.reply(token, Reply::BackedUp(self.back_up(&at.cluster.image))),
            Request::BackUpTopics(topic_ids) => {
                decision.reply(token, Reply::BackedUp(self.back_up_topics(&at.cluster.image, &topic_ids)));
            }
            Request::Resume(saved) => {
                let resumed = self.set_unused(saved, at, &mut decision);
                decision.reply(token, Reply::Restored(resumed));
            }
            Request::Restore(saved) => {
                let restored = self.restore(&saved, at, &mut decision);
                decision.reply(token, Reply::Restored(restored));
            }
            Request::Copy(source) => {
                let copied = self.copy(source, at, &mut decision);
                decision.reply(token, Reply::Restored(copied));
            }
            Request::UpdateCluster => {
                self.update_cluster(&at.cluster.image);
                self.delete_offsets_of_deleted_topics(&mut decision);
                if decision.changes.is_empty() {
                    self.update_counts(at, &mut decision);
                }
                decision.reply(token, Reply::ClusterUpdated);
            }
        }
        self.finish(at, decision, out);
    }

    fn expire(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        let mut decision = Decision::default();
        self.soft.type_change = None;
        self.soft.pending_trace = None;
        if self.soft.next_reminder.is_some_and(|due| due <= at.now) {
            self.remind(at, out);
        }

        // A decision is one entry, so each step runs only if none before it has records. The others stay due.
        while let Some((due, id)) = self.soft.deadlines.first().cloned()
            && due <= at.now
            && decision.changes.is_empty()
        {
            self.expire_group(&id, at, &mut decision);
        }
        if decision.changes.is_empty() {
            self.commit_verified(at, &mut decision);
        }
        if decision.changes.is_empty() {
            self.delete_offsets_of_deleted_topics(&mut decision);
        }
        if decision.changes.is_empty() {
            self.update_counts(at, &mut decision);
        }
        if decision.changes.is_empty() && self.soft.sweeps.deadline().is_some_and(|due| due <= at.now) {
            self.sweep(at, &mut decision);
        }
        if decision.changes.is_empty() && self.soft.next_offset_expiry.is_some_and(|due| due <= at.now) {
            self.expire_offsets(at, &mut decision);
            // If more offsets expire than one entry takes, the machine stays due.
            let pause_ms =
                if decision.changes.is_empty() { at.cluster.group_config.offsets_check_interval_ms } else { 0 };
            self.soft.next_offset_expiry = Some(at.now.after_ms(pause_ms));
        }
        self.finish(at, decision, out);
    }

    fn elected(&mut self, at: &LeaderContext<'_>, _: &mut Outcome<Reply>) {
        self.deposed();
        self.soft.rebalances = Histories::new(at.epoch, at.wall);
        for (id, group) in &mut self.groups {
            match group {
                Group::Consumer(group, soft) => {
                    *soft = ConsumerSoftState::of(group, context(at));
                    self.soft.deadlines.set(id, soft.deadline());
                }
                Group::Share(group) if !group.members.is_empty() => {
                    let soft = ShareSoftState::of(id, group, context(at));
                    self.soft.deadlines.set(id, soft.deadline());
                    self.soft.shares.insert(id.clone(), soft);
                }
                Group::Classic(_) | Group::Share(_) => {}
            }
        }

        for (id, record) in &self.generations {
            let group = self.groups.entry(id.clone());
            let group = group.or_insert_with(|| Group::Classic(ClassicGroup::from_record(id, record, at.now)));
            self.soft.deadlines.set(id, group.deadline());
        }

        // These come last: only a group without a record of its own is a simple one.
        for id in self.offsets.groups().chain(self.pending.groups()).chain(self.partition_counts.groups()) {
            self.groups.entry(id.clone()).or_insert_with(|| Group::Classic(ClassicGroup::simple(id)));
        }

        self.soft.next_offset_expiry = Some(at.now.after_ms(at.cluster.group_config.offsets_check_interval_ms));
        self.soft.image = Arc::clone(&at.cluster.image);
        self.find_outdated_counts(&at.cluster.image);
        self.resume_sweeps(&at.cluster.image);
        self.resume_reminders(at);
    }

    fn deposed(&mut self) {
        self.soft = GroupSoftState::default();
        self.verifications.clear();
        self.groups.retain(|_, group| match group {
            Group::Classic(_) => false,
            Group::Consumer(_, soft) => {
                *soft = ConsumerSoftState::default();
                true
            }
            Group::Share(_) => true,
        });
    }

    fn deadline(&self) -> Option<Monotonic> {
        let groups = self.soft.deadlines.first().map(|(due, _)| *due);
        let deleted_topics = (!self.soft.deleted_topics.is_empty()).then_some(Monotonic(0));
        let outdated_counts = (!self.soft.outdated_counts.is_empty()).then_some(Monotonic(0));
        let offset_expiry = if self.groups.is_empty() { None } else { self.soft.next_offset_expiry };
        let verifications = self.verifications.deadline();
        let sweeps = self.soft.sweeps.deadline();
        [groups, deleted_topics, outdated_counts, offset_expiry, verifications, sweeps, self.soft.next_reminder]
            .into_iter()
            .flatten()
            .min()
    }

    fn fold(&mut self, _: EntryId, entry: Entry<'_>) -> Option<View> {
        let Entry::Batch(header, bytes) = entry else { return None };
        self.next_offset = header.next_offset();
        self.has_folded_share_record = false;

        if header.is_control() {
            let marker = TransactionMarker::read(bytes).expect("a control batch in a log is a marker");
            self.fold_marker(&marker, Offset(header.base_offset));
        } else if header.is_transactional() {
            // These offsets are pending until their marker (transaction rule 14).
            self.transactions.fold_batch(header);
            for (position, change) in (header.base_offset..).map(Offset).zip(record::read(header, bytes)) {
                if let DecodedRecord::Offset(key, Some(value)) = change.decode() {
                    self.pending.add(header.producer_id, key, value, position);
                }
            }
        } else {
            for change in record::read(header, bytes) {
                self.fold_record(&change);
            }
        }

        if let Some((id, change)) = self.soft.type_change.take() {
            self.finish_type_change(id, change);
        }
        if let Some(trace) = self.soft.pending_trace.take() {
            self.finish_trace(trace);
        }
        Some(self.view())
    }

    /// Whether the last folded entry may wait briefly to be flushed with others. Entries of share groups do not wait,
    /// because a queue save already batches all acknowledgements since the previous save (queue rule 3).
    fn lingers(&self) -> bool {
        !self.has_folded_share_record
    }

    fn open_transactions(&self, term: LeaderEpoch) -> Vec<OpenTransaction> {
        self.transactions.all_open(term, self.next_offset)
    }

    fn state_bytes(&self) -> usize {
        self.estimated_bytes()
    }

    fn working_bytes(&self, request: &Request) -> usize {
        self.record_working_bytes(request)
    }

    fn view(&self) -> View {
        let last_stable_offset = self.transactions.last_stable_offset(LOG_START, self.next_offset);
        View { high_watermark: self.next_offset, last_stable_offset, log_start: LOG_START, is_restoring: false }
    }

    fn save(&self, out: &mut Vec<u8>) {
        let generations = self.generations.iter().map(|(id, value)| Change::group(id, Some(value)));
        let consumers = self.groups.values().filter_map(Group::as_consumer).flat_map(ConsumerGroup::records);
        let shares = self.groups.iter().filter_map(|(id, group)| Some(group.as_share()?.records(id))).flatten();
        let shares = shares.chain(self.queues.records());
        let changes = generations.chain(consumers).chain(shares).chain(self.offsets.all());
        let changes = changes.chain(self.partition_counts.all());

        // Messages in a row decode as one. A list of all records would take more memory than the state itself.
        let mut write = |part: Snapshot| part.encode(out).expect("writing to a vector cannot fail");
        write(Snapshot { next_offset: self.next_offset.0, ..Snapshot::default() });
        for change in changes {
            write(Snapshot { records: vec![SavedRecord::of(change)], ..Snapshot::default() });
        }
        write(Snapshot { transactions: self.transactions.save(), pending: self.pending.save(), ..Snapshot::default() });
    }

    fn load(mut bytes: &[u8]) -> Result<Self, CorruptSnapshot> {
        let corrupt = |error: prost::DecodeError| CorruptSnapshot { machine: "group", reason: error.to_string() };
        let mut machine = Self::default();
        let mut snapshot = Snapshot::default();

        // One field at a time, for the same reason as in `save`.
        while !bytes.is_empty() {
            let (tag, wire_type) = prost::encoding::decode_key(&mut bytes).map_err(corrupt)?;
            snapshot.merge_field(tag, wire_type, &mut bytes, Default::default()).map_err(corrupt)?;
            machine.next_offset = Offset(snapshot.next_offset);
            for SavedRecord { key, value } in snapshot.records.drain(..) {
                machine.fold_record(&Change { key: key.into(), value: Some(value.into()) });
            }
        }

        machine.transactions = Transactions::load(snapshot.transactions);
        machine.pending = PendingOffsets::load(snapshot.pending);
        Ok(machine)
    }
}

/// A snapshot of the group coordinator, with the records from which its state can be rebuilt.
#[derive(Clone, PartialEq, Message)]
struct Snapshot {
    #[prost(int64, tag = "1")]
    next_offset: i64,
    #[prost(message, repeated, tag = "2")]
    records: Vec<SavedRecord>,
    #[prost(message, repeated, tag = "3")]
    transactions: Vec<SavedTransaction>,
    #[prost(message, repeated, tag = "4")]
    pending: Vec<SavedPendingOffset>,
}

#[derive(Clone, PartialEq, Message)]
struct SavedRecord {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

impl SavedRecord {
    fn of(change: Change) -> Self {
        Self { key: change.key.into(), value: change.value.unwrap_or_default().into() }
    }
}

impl Group {
    fn as_consumer(&self) -> Option<&ConsumerGroup> {
        match self {
            Self::Classic(_) | Self::Share(_) => None,
            Self::Consumer(group, _) => Some(group),
        }
    }

    fn member_count(&self) -> usize {
        match self {
            Self::Classic(group) => group.members().count(),
            Self::Consumer(group, _) => group.members.len(),
            Self::Share(group) => group.members.len(),
        }
    }

    fn has_member(&self, member_id: &str) -> bool {
        match self {
            Self::Classic(group) => group.members().any(|(id, _)| id == member_id),
            Self::Consumer(group, _) => group.members.contains_key(member_id),
            Self::Share(group) => group.members.contains_key(member_id),
        }
    }

    fn as_share(&self) -> Option<&ShareGroup> {
        match self {
            Self::Classic(_) | Self::Consumer(..) => None,
            Self::Share(group) => Some(group),
        }
    }

    fn deadline(&self) -> Option<Monotonic> {
        match self {
            Self::Classic(group) => group.deadline(),
            Self::Consumer(_, soft) => soft.deadline(),
            Self::Share(_) => None,
        }
    }
}

/// Methods that turn a decision into a log entry, and that update groups when topics change.
impl GroupMachine {
    /// Puts all records of a decision into one log entry, and makes the decision's replies wait for that entry.
    fn finish(&self, at: &LeaderContext<'_>, decision: Decision, out: &mut Outcome<Reply>) {
        if !decision.changes.is_empty() {
            debug_assert!(out.append.is_none(), "the records of a decision would replace its marker");
            let batch = record::batch(decision.changes, decision.producer, self.next_offset, at.epoch, at.wall);
            out.append = Some(Append::Batch(batch));
        }

        // A reply without an entry of its own was read from the folded state, which may not be committed yet (safety rule 8).
        let wait = if out.append.is_some() { Wait::NewEntry } else { Wait::LastFolded };
        if !decision.replaced.is_empty() {
            out.effects.push((Until::Committed(wait), Effect::QueuesReplaced(decision.replaced)));
        }
        for (token, reply) in decision.replies {
            out.replies.push((token, Until::Committed(wait), reply));
        }
    }

    /// Notes deleted topics, and which groups are affected by changed topics and subscriptions.
    fn update_cluster(&mut self, image: &Arc<Image>) {
        if Arc::ptr_eq(&self.soft.image, image) {
            return;
        }

        let before = std::mem::replace(&mut self.soft.image, Arc::clone(image));
        // Regular expressions may match other topics after a new topic, or a change of the ACLs.
        let mut may_match_more = !Arc::ptr_eq(&before.security, &image.security);
        let mut deleted: Vec<&Topic> = Vec::new();
        let mut changed: Vec<&str> = Vec::new();
        for (then, now) in image.topics_changed_since(&before) {
            match then.zip(now) {
                Some((then, now)) if then.id == now.id => {
                    if then.partitions.len() != now.partitions.len() {
                        changed.push(&now.name);
                    }
                }
                _ => {
                    may_match_more |= now.is_some();
                    deleted.extend(then);
                    changed.extend(then.or(now).map(|topic| topic.name.as_str()));
                }
            }
        }

        let deleted_ids: BTreeSet<Uuid> = deleted.iter().map(|topic| topic.id).collect();
        for group in self.groups.values_mut() {
            let Group::Consumer(group, soft) = group else { continue };
            if may_match_more {
                soft.has_matched_all = false;
            }
            if changed.iter().any(|name| group.is_subscribed(name)) {
                soft.is_hash_current = false;
            }
            soft.note_deleted(group, &deleted_ids);
        }
        if !changed.is_empty() {
            for soft in self.soft.shares.values_mut() {
                soft.is_hash_current = false;
            }
        }

        if !changed.is_empty() || !before.has_partition_counts() {
            self.find_outdated_counts(image);
        }

        self.soft.deleted_topics.extend(deleted.into_iter().map(|topic| (topic.name.clone(), topic.id)));
        self.note_deletions(image);
    }

    /// Updates a consumer group's timer after the deadlines of one member have changed. If the timer already fires
    /// before that member's deadline, the other members need not be checked.
    fn schedule_member(&mut self, id: &str, member: &str) {
        let next = match self.groups.get(id) {
            Some(Group::Consumer(_, soft)) => soft.member_deadline(member),
            _ => None,
        };
        let scheduled = self.soft.deadlines.get(id);
        let is_early_enough = scheduled.zip(next).is_some_and(|(scheduled, next)| scheduled <= next);
        if !is_early_enough {
            self.schedule(id);
        }
    }

    /// Updates the deadline and the memory estimate of a group whose members may have changed.
    fn schedule(&mut self, id: &str) {
        self.count_unrecorded(id);

        let share = self.soft.shares.get(id).and_then(ShareSoftState::deadline);
        let other = self.groups.get(id).and_then(Group::deadline);
        self.soft.deadlines.set(id, share.into_iter().chain(other).min());
    }
}

fn context<'a>(at: &'a LeaderContext<'_>) -> Context<'a> {
    Context { now: at.now, wall: at.wall, config: &at.cluster.group_config, image: &at.cluster.image }
}
