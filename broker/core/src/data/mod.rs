//! The data machine: the state of one partition of a user topic.
//!
//! The log holds the records, but a leader needs more than that to accept the next batch: its offset, whether it is a
//! retry, and whether its transaction is open. A new leader needs the same at once. So every replica folds this state
//! from the batches and commands in the log: the next offset, the log start, the last batches of every idempotent
//! producer, the open transactions, and the [manifest](crate::manifest) of the objects in the bucket. A [`mirror`] adds
//! how far it has copied.
//!
//! The leader also has soft state, which it loses when it steps down: the [queues](crate::queue) of the partition, the
//! batches that wait for the verification of their transaction, and its timers.
//!
//! Invariant: `log_start <= last stable offset <= next_offset`, and each batch in the log starts at the offset at which
//! the one before it ends.

mod admit;
mod causes;
mod command;
mod copies;
mod expiry;
mod job;
mod limits;
pub mod mirror;
mod producers;
mod queues;
mod tiering;
mod time_marks;
mod transactional;
mod typed;

use std::sync::Arc;

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, EntryId, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use highwater_protocol::records::marker::TransactionMarker;
use prost::Message;

use self::admit::ProducedBatch;
pub use self::causes::{Objection, Shortage};
use self::command::{Command, Snapshot};
pub use self::copies::Copies;
use self::limits::EXPIRY_CHECK_MS;
use self::mirror::{MirrorRequest, Mirrored, Position};
pub use self::producers::Producer;
use self::producers::Producers;
use self::queues::Queues;
pub use self::tiering::TieringRequest;
use self::time_marks::TimeMarks;
pub use self::typed::{Appended, BatchRejection};
use crate::config::topic::{FlushMode, TopicConfig};
use crate::controller::bucket::Beginning;
use crate::effect::{VerificationId, WriteMarker};
use crate::machine::{Append, CorruptSnapshot, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use crate::manifest::Manifest;
use crate::memory::StateKind;
use crate::producer::{OpenTransaction, ProducerIdAndEpoch};
use crate::queue::{QueueError, QueueReply, QueueRequest};
use crate::rejection::Rejection;
use crate::txn::partition::Transactions;
use crate::txn::verification::Verifications;
use crate::typed_request::declare_replies;
use crate::view::View;

/// How long to wait for a temporarily rejected batch to come again. The previous leader may have been stopped or
/// disconnected together with the producer.
const RETRY_WINDOW_MS: u64 = 10_000;

/// When a produce request is answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Acks {
    /// Once the leader has appended the batch. Also used for `acks=0`, which gets no answer.
    Leader,
    /// Once the batch is committed, and durable on `min.insync.replicas` replicas.
    All,
}

/// The transaction of a batch, as the producer's request names it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BatchTransaction {
    /// The transactional id.
    pub transactional_id: Arc<str>,
    /// Whether this leader adds the partition to the transaction. Older clients add it themselves before they produce.
    pub adds: bool,
    /// How long the producer waits for an answer.
    pub timeout_ms: u64,
}

/// A request to the leader of a partition.
pub enum Request {
    /// Append a batch whose structure and CRC were checked.
    Produce {
        /// The batch.
        batch: BytesMut,
        /// The header of the batch.
        header: BatchHeader,
        /// When to answer.
        acks: Acks,
        /// The first records whose timestamps violate the topic's settings.
        bad_timestamps: Vec<i32>,
        /// A reason to reject the batch, unless it is already in the log.
        objection: Option<Box<Objection>>,
        /// Whether the batch holds dead letters that a node writes. Their records were accepted once, so the topic's
        /// size limit does not apply.
        has_dead_letters: bool,
        /// The transaction that the batch belongs to. Without it, a transactional batch is rejected.
        transaction: Option<BatchTransaction>,
    },
    /// The coordinator's answer to [`crate::effect::Verify`].
    Verified {
        /// The producer.
        producer: ProducerIdAndEpoch,
        /// The verification that this answers.
        verification: VerificationId,
        /// The entry with which the transaction began, or an error.
        answer: Result<DecisionNumber, ErrorCode>,
    },
    /// Write the marker that commits or aborts a transaction in this partition.
    WriteMarker(WriteMarker),
    /// Abort a hanging transaction, which no coordinator knows. The reply is [`Reply::Noted`] if the transaction has
    /// changed or ended since it was found.
    AbortHanging(OpenTransaction),
    /// Reject a batch for which a node lacks disk space or memory, and expect its producer to send it again.
    RejectBatch(Shortage),
    /// Delete all records below an offset (DeleteRecords).
    DeleteRecords {
        /// The first offset to keep; -1 is the high watermark.
        before: Offset,
        /// The high watermark of the node that the client asked.
        high_watermark: Offset,
    },
    /// Advance the log start (retention).
    AdvanceLogStart {
        /// The first offset to keep.
        log_start: Offset,
    },
    /// List the idempotent producers.
    DescribeProducers,
    /// Adopt the topic's new settings.
    UpdateConfig,
    /// Use a group's queue of this partition.
    Queue(QueueRequest),
    /// A request from a job that uploads to the bucket or restores from it, with the term in which the job began.
    Tiering(LeaderEpoch, TieringRequest),
    /// A request from a mirror's job, with the term in which the job began.
    Mirror(LeaderEpoch, MirrorRequest),
}

declare_replies! {
    /// Any reply of the data machine.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub enum Reply {
        /// The batch is in the log.
        Appended {
            /// Offset of the first record.
            base_offset: Offset,
            /// The broker's timestamp, or -1 if the producer's were kept.
            log_append_time: Timestamp,
            /// The log start.
            log_start: Offset,
        },
        /// The request was rejected.
        Rejected {
            /// Kafka's error code.
            code: ErrorCode,
            /// The error message.
            message: String,
            /// The positions of the records that caused it, if it was not the whole batch. Several records are listed
            /// only for their timestamps.
            records: Vec<i32>,
        },
        /// The new log start.
        LogStart(Offset),
        /// The idempotent producers.
        Producers(Vec<Producer>),
        /// The partition uses the new settings.
        ConfigUpdated,
        /// The coordinator's answer, or a job's request, was noted.
        Noted,
        /// The transaction's marker is written to this partition.
        MarkerWritten,
        /// The answer of a queue.
        Queue(QueueReply),
        /// The committed manifest.
        Manifest(Arc<Manifest>),
        /// How far the partition is mirrored.
        Position(Box<Position>),
    }
}

/// The state machine of one partition of a user topic.
#[derive(Default)]
pub struct DataMachine {
    next_offset: Offset,
    log_start: Offset,
    producers: Producers,
    time_marks: TimeMarks,
    transactions: Transactions,
    flush_mode: FlushMode,
    manifest: Arc<Manifest>,
    /// Whether the partition is being restored. From its first entry until the command that ends the restore, only the
    /// restore writes to the log.
    is_restoring: bool,
    mirror: Option<Box<Mirrored>>,
    verifications: Verifications<ProducedBatch>,
    queues: Queues,
    next_expiry: Option<Monotonic>,
    /// When this leader wrote its last time mark, or was elected.
    marked_at: Option<Monotonic>,
    /// When this leader last rejected a new producer because the partition had reached its producer limit.
    producer_rejected_at: Option<Monotonic>,
    /// When this leader last rejected a batch with a retriable error. An election also sets it, because the previous
    /// leader may have rejected batches.
    rejected_at: Option<Monotonic>,
    /// Until this time the leader rejects records, because they would miss the last backup of a topic that is being
    /// deleted.
    closed_until: Monotonic,
}

impl Machine for DataMachine {
    type Request = Request;
    type Reply = Reply;
    type View = View;
    const STATE_KIND: Option<StateKind> = Some(StateKind::Producers);
    const HAS_CLIENT_TIMESTAMPS: bool = true;

    fn decide(&mut self, at: &LeaderContext<'_>, request: Request, token: Token, out: &mut Outcome<Reply>) {
        let mut takes_only_copies = self.is_restoring || self.is_mirrored(at.config);
        if planted!(MarkerAmongCopies) {
            takes_only_copies &= !matches!(request, Request::WriteMarker(_));
        }
        match request {
            Request::Produce { .. } | Request::DeleteRecords { .. } if self.is_restoring => {
                let message = "the partition is being restored from a backup: try again".to_owned();
                let reply = Reply::Rejected { code: ErrorCode::NotLeaderOrFollower, message, records: Vec::new() };
                out.replies.push((token, Until::Appended(Wait::LastFolded), reply));
            }
            Request::Produce { .. } | Request::DeleteRecords { .. } if takes_only_copies => {
                out.replies.push((token, Until::Appended(Wait::LastFolded), mirror::read_only(at.config)));
            }
            Request::Produce { .. } if at.now < self.closed_until => {
                self.rejected_at = Some(at.now);
                let message = "the topic is being deleted".to_owned();
                let reply = Reply::Rejected { code: ErrorCode::NotLeaderOrFollower, message, records: Vec::new() };
                out.replies.push((token, Until::Appended(Wait::LastFolded), reply));
            }
            // The transaction has no records here, and a marker would take the offset of a copied one.
            Request::WriteMarker(_) if takes_only_copies => {
                out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::MarkerWritten));
            }
            Request::Produce { batch, header, acks, bad_timestamps, objection, has_dead_letters, transaction } => {
                let produced =
                    ProducedBatch { batch, header, acks, bad_timestamps, objection, has_dead_letters, transaction };
                self.produce(at, produced, token, out);
            }
            Request::Verified { producer, verification, answer } => {
                out.replies.push((token, Until::Appended(Wait::LastFolded), Reply::Noted));
                self.verified(at, producer, verification, answer, out);
            }
            Request::WriteMarker(marker) => self.write_marker(at, marker, token, out),
            Request::AbortHanging(hanging) => {
                out.append =
                    self.transactions.abort_hanging(hanging, at, self.log_start, self.next_offset).map(Append::Batch);
                if out.append.is_some() {
                    out.replies.push((token, Until::Committed(Wait::NewEntry), Reply::MarkerWritten));
                } else {
                    out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::Noted));
                }
            }
            Request::RejectBatch(shortage) => {
                self.rejected_at = Some(at.now);
                let Rejection { code, message } = shortage.into_rejection();
                let reply = Reply::Rejected { code, message, records: Vec::new() };
                out.replies.push((token, Until::Appended(Wait::LastFolded), reply));
            }
            Request::DeleteRecords { before, high_watermark } => {
                self.delete_records(before, high_watermark, token, out);
            }
            Request::AdvanceLogStart { log_start } => self.move_log_start(log_start, token, out),
            Request::DescribeProducers => {
                let producers = self.producers.list(&self.transactions);
                out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::Producers(producers)));
            }
            Request::UpdateConfig => {
                self.update_config(at, out);
                let wait = if out.append.is_some() { Wait::NewEntry } else { Wait::LastFolded };
                out.replies.push((token, Until::Committed(wait), Reply::ConfigUpdated));
            }
            // A queue that began now would not get its state from the backup.
            Request::Queue(_) if self.is_restoring => {
                let error =
                    QueueError::new(ErrorCode::NotLeaderOrFollower, "the partition is being restored from a backup");
                out.replies.push((token, Until::Appended(Wait::LastFolded), Reply::Queue(QueueReply::Failed(error))));
            }
            Request::Queue(request) => self.queues.decide(at, self.view(), request, token, out),
            Request::Tiering(term, request) => job::answer(self.decide_tiering(at, term, request), token, out),
            Request::Mirror(term, request) => job::answer(self.decide_mirror(at, term, request), token, out),
        }
        self.wake_queues(at, out);
    }

    fn expire(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        self.queues.expire(at, self.view(), out);
        self.append_verified(at, out);
        self.wake_queues(at, out);
        if out.append.is_none() && self.next_expiry.is_some_and(|due| due <= at.now) {
            self.expire_producers(at, out);
        }
    }

    fn elected(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        self.update_config(at, out);
        self.producers.note_election(at.now, at.wall);
        if at.voters > 1 {
            self.rejected_at = Some(at.now);
        }
        self.next_expiry = Some(at.now.after_ms(EXPIRY_CHECK_MS.min(at.config.producer_expiration_ms.max(1))));
        self.marked_at = Some(at.now);
        self.expire_soon_if_crowded(at.now);
    }

    fn deposed(&mut self) {
        self.producers.clear_activity();
        self.verifications.clear();
        self.queues = Queues::default();
        self.next_expiry = None;
        self.marked_at = None;
        self.producer_rejected_at = None;
    }

    fn deadline(&self) -> Option<Monotonic> {
        let expiry = if self.producers.is_empty() { None } else { self.next_expiry };
        expiry.into_iter().chain(self.verifications.deadline()).chain(self.queues.deadline()).min()
    }

    fn validates_batches(&self) -> bool {
        !self.is_restoring && !self.has_copies()
    }

    fn fold(&mut self, at: EntryId, entry: Entry<'_>) -> Option<View> {
        let mut is_copy = self.is_restoring || self.has_copies();
        if planted!(CopiesHaveProducers) {
            is_copy = self.is_restoring;
        }
        match entry {
            Entry::Batch(header, _) if is_copy => self.fold_copy(header),
            Entry::Batch(header, bytes) => {
                self.next_offset = header.next_offset();
                self.producers.fold(at, header);
                if header.is_control() {
                    let marker = TransactionMarker::read(bytes).expect("a control batch in a log is a marker");
                    self.transactions.fold_marker(&marker, Offset(header.base_offset));
                } else if header.is_transactional() {
                    self.transactions.fold_batch(header);
                }
            }
            Entry::Command(bytes) => self.fold_command(at, bytes),
            Entry::Other => return None,
        }
        Some(self.view())
    }

    fn flush_mode(&self) -> FlushMode {
        self.flush_mode
    }

    fn needs_update(&self, config: &TopicConfig) -> bool {
        config.flush_mode != self.flush_mode || self.must_end_mirror(config)
    }

    fn open_transactions(&self, term: LeaderEpoch) -> Vec<OpenTransaction> {
        self.transactions.all_open(term, self.next_offset)
    }

    fn manifest(&self) -> Option<Arc<Manifest>> {
        Some(Arc::clone(&self.manifest))
    }

    fn batches_change_manifest(&self) -> bool {
        self.is_below_source_start()
    }

    fn state_bytes(&self) -> usize {
        self.producers.bytes()
    }

    fn view(&self) -> View {
        View {
            high_watermark: self.next_offset,
            last_stable_offset: self.transactions.last_stable_offset(self.log_start, self.next_offset),
            log_start: self.log_start,
            is_restoring: self.is_restoring,
        }
    }

    fn save(&self, out: &mut Vec<u8>) {
        let snapshot = Snapshot {
            next_offset: self.next_offset.0,
            log_start: self.log_start.0,
            producers: self.producers.save(),
            time_marks: self.time_marks.0.clone(),
            flush_mode: command::number(self.flush_mode),
            transactions: self.transactions.save(),
            rows: self.manifest.rows().iter().cloned().collect(),
            tiered_to: self.manifest.tiered_to.0,
            restored_to: self.manifest.restored_to.map(|end| end.0),
            is_restoring: self.is_restoring,
            mirror: self.mirror.as_deref().cloned(),
        };
        snapshot.encode(out).expect("writing to a vector cannot fail");
    }

    fn load(bytes: &[u8]) -> Result<Self, CorruptSnapshot> {
        let snapshot =
            Snapshot::decode(bytes).map_err(|error| CorruptSnapshot { machine: "data", reason: error.to_string() })?;
        let mut manifest = Manifest::default();
        manifest.log_start = Offset(snapshot.log_start);
        manifest.tiered_to = Offset(snapshot.tiered_to);
        manifest.restored_to = snapshot.restored_to.map(Offset);
        manifest.extend(snapshot.rows.into_iter());
        if planted!(SnapshotWithoutRows) {
            manifest.clear();
        }
        Ok(Self {
            manifest: Arc::new(manifest),
            is_restoring: snapshot.is_restoring,
            mirror: snapshot.mirror.map(Box::new),
            next_offset: Offset(snapshot.next_offset),
            log_start: Offset(snapshot.log_start),
            producers: Producers::load(snapshot.producers),
            time_marks: TimeMarks(snapshot.time_marks),
            flush_mode: command::flush_mode(snapshot.flush_mode),
            transactions: Transactions::load(snapshot.transactions),
            verifications: Verifications::default(),
            queues: Queues::default(),
            next_expiry: None,
            marked_at: None,
            producer_rejected_at: None,
            closed_until: Monotonic(0),
            rejected_at: None,
        })
    }
}

impl DataMachine {
    /// Returns the snapshot with which the log of a restored partition begins.
    pub fn first_snapshot(beginning: &Beginning) -> Vec<u8> {
        let &Beginning { log_start, next_offset, .. } = beginning;
        Snapshot { next_offset, log_start, is_restoring: true, ..Snapshot::default() }.encode_to_vec()
    }

    /// Wakes requests that wait for records of a queue, if the decision appends a batch.
    fn wake_queues(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        if !self.queues.is_empty() && matches!(out.append, Some(Append::Batch(_))) {
            let others = out.replies.len();
            self.queues.wake_for_batch(at, self.view(), out);
            // They come before the producer's answer, so that its next request finds the queue awake.
            out.replies.rotate_left(others);
        }
    }

    fn delete_records(&mut self, before: Offset, high_watermark: Offset, token: Token, out: &mut Outcome<Reply>) {
        let log_start = if before.0 == -1 { high_watermark } else { before };
        if log_start.0 < 0 || log_start > high_watermark {
            let message =
                format!("offset {} is not between 0 and the high watermark {}", log_start.0, high_watermark.0);
            let reply = Reply::Rejected { code: ErrorCode::OffsetOutOfRange, message, records: Vec::new() };
            out.replies.push((token, Until::Committed(Wait::LastFolded), reply));
        } else {
            self.move_log_start(log_start, token, out);
        }
    }

    fn move_log_start(&mut self, to: Offset, token: Token, out: &mut Outcome<Reply>) {
        let to = to.min(self.next_offset);
        if to <= self.log_start {
            out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::LogStart(self.log_start)));
        } else {
            out.append = Some(Append::Command(Command::move_log_start(to).to_bytes()));
            out.replies.push((token, Until::Committed(Wait::NewEntry), Reply::LogStart(to)));
        }
    }

    /// Changes the flush mode and ends a mirror through the log, so that all replicas do it at the same entry.
    fn update_config(&self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        if self.needs_update(at.config) {
            let command = Command::change_flush_mode(at.config.flush_mode);
            let command = Command { ends_mirror: self.must_end_mirror(at.config), ..command };
            out.append = Some(Append::Command(command.to_bytes()));
        }
    }

    fn raise_log_start(&mut self, to: Offset) {
        if to > self.log_start {
            self.log_start = to;
            Arc::make_mut(&mut self.manifest).move_log_start(to);
        }
    }

    fn fold_command(&mut self, at: EntryId, bytes: &[u8]) {
        let command = Command::decode(bytes).expect("our own command decodes once its CRC is checked");
        if let Some(log_start) = command.log_start {
            self.raise_log_start(Offset(log_start));
        }
        self.fold_mirror_command(&command);
        // Of two uploads of the same records, only the first gets a row (tiering rule 2).
        if let Some(tier) = command.tier
            && self.manifest.is_continued_by(&tier)
        {
            Arc::make_mut(&mut self.manifest).add(tier, at.index);
        }
        if command.untiers {
            Arc::make_mut(&mut self.manifest).clear();
        }
        if command.ends_restore {
            self.is_restoring = false;
            Arc::make_mut(&mut self.manifest).restored_to = Some(self.next_offset);
        }
        if let Some(mode) = command.flush_mode {
            self.flush_mode = command::flush_mode(mode);
        }
        if let Some(elapsed_ms) = command.elapsed_ms {
            self.time_marks.fold(at.index, elapsed_ms);
        }
        for producer in command.expired_producers {
            self.producers.remove(producer);
            self.transactions.remove(producer);
        }
    }
}
