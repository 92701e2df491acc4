//! The trait of all replicated state machines: the leader decides, every replica folds.
//!
//! A leader has to decide the next request before the previous entry is committed, or each partition would handle one
//! request per round trip. So a machine folds each entry when it is appended, and says for each reply which entry it
//! depends on. The replica holds replies and views back until that entry is committed. A machine does no I/O and reads
//! no clock, so transcripts can test it, and the simulator can run it.
//!
//! The caller's duties:
//! 1. Call `decide`, `expire` and `elected` only on the serving leader, one at a time. Append and fold the entry that
//!    one of them returns before the next call.
//! 2. Pass every entry of the log to `fold` once and in order, on all replicas. Only `fold` changes what `save` writes.
//! 3. Publish a view that `fold` returns once its entry is committed, never earlier.
//! 4. Send a reply or effect only when the condition in its `Until` is met. If that can no longer happen, fail the
//!    request.
//!
//! Invariant: what `save` writes depends only on the folded entries, and so is the same on all replicas.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_protocol::ids::{EntryId, LeaderEpoch, Monotonic, Timestamp};
use highwater_protocol::records::batch::BatchHeader;

use crate::cluster::Cluster;
use crate::config::topic::{FlushMode, TopicConfig};
use crate::effect::Effect;
use crate::manifest::Manifest;
use crate::memory::{MemoryPressure, StateKind};
use crate::producer::OpenTransaction;
use crate::view::ReaderView;

/// Identifies a waiting request within one replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Token(pub u64);

/// What the leader's replica passes to its machine.
pub struct LeaderContext<'a> {
    /// Monotonic clock.
    pub now: Monotonic,
    /// The wall clock time. It is the host's time, unless that is far from the clocks of most nodes. If no majority of
    /// the clocks agrees, it is the latest of the conflicting times.
    pub wall: Timestamp,
    /// How far the earliest clock is behind `wall`, while clocks disagree and there is no majority. Otherwise 0.
    pub dispute_ms: i64,
    /// Term in which this replica leads.
    pub epoch: LeaderEpoch,
    /// Last folded entry.
    pub folded: EntryId,
    /// Number of in-sync voters, including the leader.
    pub in_sync: usize,
    /// Number of voters.
    pub voters: usize,
    /// The worst memory state, for this machine's kind of state, among the nodes of all replicas.
    pub memory: MemoryPressure,
    /// The topic's settings in force.
    pub config: &'a TopicConfig,
    /// Topics and settings of the cluster, for the group machine.
    pub cluster: &'a Cluster,
}

impl LeaderContext<'_> {
    /// Returns the earliest time that may be correct while the nodes' clocks disagree. Expiry uses this time, so that
    /// state that was stamped with `wall` never expires early, whichever clock is right.
    pub fn earliest(&self) -> Timestamp {
        Timestamp(self.wall.0.saturating_sub(self.dispute_ms))
    }
}

/// The content of a new entry.
pub enum Append {
    /// A record batch, which takes offsets. `decide` has written its base offset and leader epoch.
    Batch(BytesMut),
    /// An internal entry, which takes no offsets.
    Command(Bytes),
}

/// The entry that a reply depends on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wait {
    /// The entry that this decision appends.
    NewEntry,
    /// The last entry folded before this decision, because the reply was read from the state as of that entry.
    LastFolded,
    /// An earlier entry, such as the original of a duplicate batch.
    Entry(EntryId),
}

/// What must happen to an entry before a reply is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// The leader has appended it (acks=1).
    Appended(Wait),
    /// The entry is committed.
    Committed(Wait),
    /// The entry is committed, and durable on this many voters (`min.insync.replicas`).
    Replicated(Wait, usize),
}

/// The result of a decision. The replica clears and reuses it.
pub struct Outcome<R> {
    /// The new entry, if there is one.
    pub append: Option<Append>,
    /// Replies. A request whose token is missing here keeps waiting.
    pub replies: Vec<(Token, Until, R)>,
    /// What to do in other partitions.
    pub effects: Vec<(Until, Effect)>,
}

impl<R> Default for Outcome<R> {
    fn default() -> Self {
        Self { append: None, replies: Vec::new(), effects: Vec::new() }
    }
}

/// An entry, as `fold` gets it.
#[derive(Clone, Copy, Debug)]
pub enum Entry<'a> {
    /// A record batch: its header and its bytes. At a start, the bytes may end after the header, except for transaction
    /// markers and for machines with [`Machine::READS_RECORDS`].
    Batch(&'a BatchHeader, &'a [u8]),
    /// A command of this machine.
    Command(&'a [u8]),
    /// An entry that does not change a machine: the first entry of a term, a membership change or a roll.
    Other,
}

/// A snapshot that cannot be decoded.
#[derive(Debug, thiserror::Error)]
#[error("cannot decode the snapshot of a {machine} machine: {reason}")]
pub struct CorruptSnapshot {
    /// Kind of machine.
    pub machine: &'static str,
    /// The decoder's error.
    pub reason: String,
}

/// A replicated state machine.
pub trait Machine: Default + Send + 'static {
    /// A request of a client or of the node.
    type Request: Send;
    /// The answer to a request.
    type Reply: Send;
    /// What readers see, as of one entry.
    type View: ReaderView;
    /// Whether `fold` reads records. If not, it gets only the headers of batches when a node starts.
    const READS_RECORDS: bool = false;
    /// The kind of state that the memory of [`Self::state_bytes`] is accounted to.
    const STATE_KIND: Option<StateKind> = None;
    /// Whether clients choose the timestamps of its batches. A batch that is too new for the active segment then begins
    /// the next one. The roll comes between the decision and its entry, so no decision may rely on its entry's index.
    const HAS_CLIENT_TIMESTAMPS: bool = false;

    /// Decides a request: returns at most one entry, and replies.
    fn decide(&mut self, at: &LeaderContext<'_>, request: Self::Request, token: Token, out: &mut Outcome<Self::Reply>);
    /// Runs the machine's timed work, and may append one entry. It is called once `deadline` has passed, and again as
    /// long as the deadline is still in the past.
    fn expire(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Self::Reply>);
    /// Starts to lead: sets the timers, and derives unfinished effects from the state.
    fn elected(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Self::Reply>);
    /// Steps down: drops all soft state.
    fn deposed(&mut self);
    /// Returns when `expire` must be called.
    fn deadline(&self) -> Option<Monotonic>;
    /// Updates the machine with an entry. Returns the new view, if it changed.
    fn fold(&mut self, at: EntryId, entry: Entry<'_>) -> Option<Self::View>;
    /// Returns when an entry counts as durable, as of the last folded entry.
    fn flush_mode(&self) -> FlushMode {
        FlushMode::Fsync
    }
    /// Whether the leader has to write a command for these settings.
    fn needs_update(&self, _config: &TopicConfig) -> bool {
        false
    }
    /// Whether the flush of the last folded entry may be delayed briefly to batch it with others. This helps machines
    /// that get thousands of small entries.
    fn lingers(&self) -> bool {
        false
    }
    /// Returns the transactions that are open in this log, for the leader of a term.
    fn open_transactions(&self, _term: LeaderEpoch) -> Vec<OpenTransaction> {
        Vec::new()
    }
    /// Returns what the bucket has of this log, as of the last folded entry. `None` for a machine that is never tiered.
    fn manifest(&self) -> Option<Arc<Manifest>> {
        None
    }
    /// Whether the next batch may change the manifest. Otherwise only commands do.
    fn batches_change_manifest(&self) -> bool {
        false
    }
    /// Whether the next batch is one whose records the leader validates, so that its header has their highest
    /// timestamp.
    fn validates_batches(&self) -> bool {
        false
    }
    /// Estimates the memory of the state that clients can pile up. It is called after each step, so it must not
    /// iterate.
    fn state_bytes(&self) -> usize {
        0
    }
    /// Estimates the memory that a request needs on each replica, if that can be far more than its own size. The leader
    /// rejects the request without deciding it unless this much is free.
    fn working_bytes(&self, _request: &Self::Request) -> usize {
        0
    }
    /// Returns the view as of the last folded entry.
    fn view(&self) -> Self::View;
    /// Writes a snapshot of the folded state.
    fn save(&self, out: &mut Vec<u8>);
    /// Reads a snapshot that `save` has written.
    fn load(bytes: &[u8]) -> Result<Self, CorruptSnapshot>;
}
