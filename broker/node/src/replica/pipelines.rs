//! What a leader has sent to each follower, and what their responses change about that.
//!
//! Raft keeps track of where each follower's log ends. Entries are sent only while that is known. Otherwise the leader
//! *asks*, with an empty append. It asks over the connection of the entries, so a rejection proves that they were lost.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use highwater_core::machine::Machine;
use raft::ProgressState;
use raft::eraftpb::{Message, MessageType};

use crate::base::ids::node_of;
use crate::limits::{SILENT_FOLLOWER_TICKS, UNCONFIRMED_TICKS};
use crate::peer::window::{Credit, UnsentBytes, WindowWaiter};
use crate::replica::bursts::shrink_if_empty;
use crate::replica::commit_notices::reports_consumers;
use crate::replica::{Inner, Replica};

/// The pipelines of one term.
#[derive(Default)]
pub(crate) struct Pipelines {
    term: u64,
    pub(super) by_follower: BTreeMap<u64, Pipeline>,
    /// The commit index at the last tick.
    committed: u64,
    /// For how many ticks entries have waited without any being committed.
    pub(super) ticks_without_commit: u32,
}

/// The entries on their way to one follower.
#[derive(Default)]
pub(super) struct Pipeline {
    /// The unconfirmed messages, each with the index of its last entry.
    pub(super) in_flight: VecDeque<(u64, Credit)>,
    /// The new entries that did not fit into the window, while the follower is in sync.
    pub(super) unsent: Option<UnsentBytes>,
    pub(super) waiter: Option<Arc<WindowWaiter>>,
    /// Whether the follower's next entries are being read from the disk.
    pub(super) is_reading: bool,
    /// Whether the follower gets no entries until it has confirmed or rejected all that it was sent.
    pub(super) is_paused: bool,
    pub(super) must_ask: bool,
    /// Whether the follower was sent an empty append since the last tick, to find where its log ends.
    pub(super) has_asked: bool,
    /// The commit index that the follower can know from its appends.
    pub(super) sent_commit: u64,
    pub(super) has_consumers: bool,
    /// Whether the follower was sent the whole log at some time.
    pub(super) was_sent_all: bool,
    /// Whether the follower has responded to an append since it last responded to a heartbeat.
    has_responded: bool,
    silent_ticks: u32,
    unconfirmed_ticks: u32,
}

/// A follower's response, with Raft's progress for that follower from before the response was handled.
pub(super) struct FollowerResponse {
    follower: u64,
    kind: ResponseKind,
    state: ProgressState,
    next_index: u64,
}

enum ResponseKind {
    Heartbeat,
    KeepAlive,
    Confirmation { index: u64, has_consumers: bool },
    ReplicaError,
}

impl Pipeline {
    /// Releases this pipeline's share of the replication window, so that other partitions can use it.
    fn release(&mut self) {
        self.in_flight.clear();
        self.waiter = None;
    }
}

impl<M: Machine> Inner<M> {
    /// Keeps a pipeline for each follower while this replica leads, and none otherwise.
    pub(super) fn update_pipelines(&mut self) {
        let raft = &mut self.raft;
        let leads = raft.is_leader() && self.offline.is_none();
        if !leads || self.leadership.pipelines().term != raft.term() {
            *self.leadership.pipelines_mut() = Pipelines { term: raft.term(), ..Pipelines::default() };
        }
        if !leads {
            return;
        }

        raft.leave_entries_to_pipelines();
        let pipelines = &mut self.leadership.pipelines_mut().by_follower;
        for (follower, _) in raft.replicas().filter(|(id, _)| *id != raft.id()) {
            pipelines.entry(follower).or_insert_with(|| Pipeline { must_ask: true, ..Pipeline::default() });
        }
        if pipelines.len() >= raft.replicas().len() {
            pipelines.retain(|follower, _| raft.progress(*follower).is_some());
        }
    }

    /// Returns what [`Self::record_response`] needs of a message. Call it before Raft gets the message.
    pub(super) fn response_in(&self, message: &Message) -> Option<FollowerResponse> {
        let kind = match (message.get_msg_type(), message.reject) {
            (MessageType::MsgHeartbeatResponse, false) => ResponseKind::Heartbeat,
            (MessageType::MsgHeartbeatResponse, true) => ResponseKind::KeepAlive,
            (MessageType::MsgAppendResponse, false) => {
                ResponseKind::Confirmation { index: message.index, has_consumers: reports_consumers(message) }
            }
            (MessageType::MsgAppendResponse, true) => ResponseKind::ReplicaError,
            _ => return None,
        };
        let raft = &self.raft;
        if message.term != raft.term() {
            return None;
        }
        let progress = raft.progress(message.from)?;
        Some(FollowerResponse { follower: message.from, kind, state: progress.state, next_index: progress.next_idx })
    }

    /// Updates a pipeline after Raft has handled a response.
    pub(super) fn record_response(&mut self, response: &FollowerResponse) {
        let base = self.raft.store().base().index.0;
        let Some(pipeline) = self.leadership.pipelines_mut().by_follower.get_mut(&response.follower) else { return };
        let Some(progress) = self.raft.progress(response.follower) else { return };
        let is_probed = progress.state == ProgressState::Probe;
        pipeline.silent_ticks = 0;

        match response.kind {
            ResponseKind::KeepAlive => {}
            ResponseKind::Heartbeat => {
                let has_responded = std::mem::take(&mut pipeline.has_responded);
                let may_be_lost = !has_responded && !pipeline.in_flight.is_empty();
                pipeline.must_ask |= is_probed || pipeline.is_paused || may_be_lost || progress.next_idx <= base;
                if planted!(UnconfirmedSentAgain) && may_be_lost {
                    pipeline.release();
                    self.raft.continue_after_confirmed(response.follower);
                }
            }
            ResponseKind::Confirmation { index, has_consumers } => {
                pipeline.has_consumers = has_consumers;
                if is_probed && index.saturating_add(1) == progress.next_idx {
                    self.raft.continue_after_confirmed(response.follower);
                }

                let progress = self.raft.progress(response.follower).expect("the follower is still a member");
                while let Some((_, credit)) = pipeline.in_flight.pop_front_if(|(last, _)| *last <= progress.matched) {
                    credit.confirm();
                    pipeline.unconfirmed_ticks = 0;
                }
                shrink_if_empty(&mut pipeline.in_flight);
                pipeline.has_responded = true;
                pipeline.is_paused &= progress.matched + 1 < progress.next_idx;
            }
            ResponseKind::ReplicaError => {
                // Raft ignores the rejections of the appends that were on their way behind the first.
                if progress.state != response.state || progress.next_idx != response.next_index {
                    pipeline.release();
                    pipeline.must_ask = true;
                }
            }
        }
    }
}

impl<M: Machine> Replica<M> {
    /// Notices followers that are silent or confirm nothing.
    pub(super) fn tick_pipelines(&self, inner: &mut Inner<M>) {
        let committed = inner.raft.committed();
        let pipelines = inner.leadership.pipelines_mut();
        let is_stalled = committed == pipelines.committed && committed < inner.folded.index.0;
        pipelines.ticks_without_commit = if is_stalled { pipelines.ticks_without_commit.saturating_add(1) } else { 0 };
        pipelines.committed = committed;

        for (follower, pipeline) in &mut pipelines.by_follower {
            pipeline.silent_ticks = pipeline.silent_ticks.saturating_add(1);
            // Its replica may be offline or deleted, while the others on its node need the window.
            let mut is_silent = pipeline.silent_ticks >= SILENT_FOLLOWER_TICKS;
            if planted!(SilentFollowerKeepsWindow) {
                is_silent = false;
            }
            if is_silent {
                pipeline.release();
                pipeline.is_paused = true;
            }

            let is_waiting = !pipeline.in_flight.is_empty() || std::mem::take(&mut pipeline.has_asked);
            pipeline.unconfirmed_ticks += u32::from(is_waiting);
            if pipeline.unconfirmed_ticks >= UNCONFIRMED_TICKS {
                pipeline.unconfirmed_ticks = 0;
                if let Some(queue) = self.context().peers.queue_to(node_of(*follower)) {
                    queue.suspect();
                }
            }
        }
    }
}
