//! Handles the frames of other nodes, and notices when a node falls silent.
//!
//! Raft messages go to their replicas. A heartbeat updates what the parts know about its sender. A peer that sends
//! heartbeats but cannot work, because its disk is stuck or it receives nothing, is treated as lost, so that its
//! partitions elect other leaders.
//!
//! Invariant: Raft gets no input until the peers have compared this node's data directory (safety rule 21).

use bytes::Bytes;
use highwater_protocol::ids::PartitionId;
use highwater_storage::entry::{Frame, parse_trusted};
use raft::eraftpb::{Entry, Message, MessageType};
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::cluster::heartbeats::SilentNode;
use crate::error::ReplicaError;
use crate::node::bucket::local_copies::LocalCopies;
use crate::node::health::send_only_nodes::SendOnlyNodes;
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::heartbeat_sender::HeartbeatSender;
use crate::node::hosting::transfer;
use crate::node::joining::directory_check;
use crate::node::local::LocalNode;
use crate::node::peers::peer_loss;
use crate::node::space::disk_shares::{DiskShares, PendingWrite};
use crate::peer::frame::{Heartbeat, PeerFrameError, PeerMessage};

/// The parts of a node that the frames of its peers reach.
pub(super) struct PeerInput<'a> {
    pub(super) local: &'a LocalNode,
    pub(super) disk_shares: &'a DiskShares,
    pub(super) local_copies: &'a LocalCopies,
    pub(super) stuck_disks: &'a StuckDisks,
    pub(super) send_only_nodes: &'a SendOnlyNodes,
    pub(super) heartbeat_sender: HeartbeatSender<'a>,
}

impl PeerInput<'_> {
    /// Handles another node's frame, without its length field.
    pub(super) fn receive(
        &self,
        from: i32,
        frame: Bytes,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), PeerFrameError> {
        match PeerMessage::decode(frame)? {
            PeerMessage::Raft { message, .. } if node_of(message.to) != self.local.node_id() => {
                return Err(PeerFrameError::Misdirected(node_of(message.to)));
            }
            // Raft gets no input until the peers have compared this node's directory (safety rule 21).
            PeerMessage::Raft { .. } | PeerMessage::Hibernate(_) | PeerMessage::TransferNeeded(_)
                if !self.local.context.progress.may_vote() => {}
            PeerMessage::Raft { .. } | PeerMessage::Hibernate(_) if self.stuck_disks.ignores(from) => {}
            PeerMessage::Raft { topic_id, partition, held_by_all, message } => {
                // The next heartbeat may wait behind thousands of these. Entries take other connections, and their
                // responses are paced.
                if !matches!(message.get_msg_type(), MessageType::MsgAppend | MessageType::MsgAppendResponse) {
                    self.local.context.heartbeats.postpone_silence(from, clock.now);
                }
                let write = self.admit_entries((topic_id, partition), &message, outbox);
                let may_free_window = message.get_msg_type() == MessageType::MsgAppendResponse;
                self.local.replicas.deliver((topic_id, partition), *message, held_by_all, outbox);
                drop(write);
                if may_free_window && let Some(queue) = self.local.peer_queue(from) {
                    queue.window.serve(outbox);
                }
            }
            PeerMessage::LinkProbe(probe) => {
                if let Some(queue) = self.local.peer_queue(from)
                    && let Some(arrivals) = queue.arrivals(probe.lane)
                {
                    arrivals.record_probe(&probe);
                    self.heartbeat_sender.send_extra(from, self.heartbeat_sender.heartbeat(), clock, outbox);
                }
            }
            PeerMessage::Hibernate(message) => self.local.replicas.hibernate(&message, outbox),
            PeerMessage::TransferNeeded(behind) => {
                if let Ok(topic_id) = Uuid::from_slice(&behind.topic_id)
                    && let Some(replica) = self.local.replicas.raft_replica((topic_id, behind.partition))
                    && replica.needs_transfer(&behind, outbox)
                    && self.local_copies.may_replace_files(self.local, (topic_id, behind.partition), &behind, clock.now)
                {
                    transfer::start_transfer(self.local, (topic_id, behind.partition), from, clock, outbox);
                }
            }
            PeerMessage::Heartbeat(heartbeat) => self.receive_heartbeat(from, &heartbeat, clock, outbox),
            PeerMessage::Leaders(announcements) => {
                for partition_id in self.local.context.leaders.receive(from, &announcements) {
                    self.local.replicas.leader_lost(partition_id, from, clock, outbox);
                }
                self.local.context.leader_watchers.wake(outbox);
            }
        }
        Ok(())
    }

    /// Handles a frame from a process that this node has not connected to, and that may be a copy of the peer. Only one
    /// fact is taken from its heartbeats: whether the process receives any. What a copy says about data directories
    /// would stop the real nodes.
    pub(super) fn receive_one_way(&self, from: i32, frame: Bytes, clock: Clock) -> Result<(), PeerFrameError> {
        if let PeerMessage::Heartbeat(heartbeat) = PeerMessage::decode(frame)? {
            let is_send_only = heartbeat.report.as_ref().is_some_and(|report| report.is_send_only);
            self.send_only_nodes.set(from, is_send_only, clock.now);
        }
        Ok(())
    }

    /// Handles the end of another node's process: the connection broke, and nobody listens on its address.
    pub(super) fn connection_lost(&self, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        self.local.context.progress.peer_is_down(node_id, clock.now);
        self.stuck_disks.remove(node_id);
        if let Some(is_expected) = self.local.context.heartbeats.mark_lost(node_id) {
            log_loss(node_id, is_expected);
            peer_loss::node_lost(self.local, self.disk_shares, node_id, clock, outbox);
        }
    }

    /// Sends heartbeats and handles nodes that have fallen silent.
    pub(super) fn check_peers(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.heartbeat_sender.send_due(clock, outbox);
        self.send_only_nodes.forget_silent(clock.now);
        for SilentNode { node_id, is_expected, is_news } in self.local.context.heartbeats.newly_silent(clock.now) {
            log_loss(node_id, is_expected);
            if is_news {
                for other in self.local.context.peers.nodes().into_iter().filter(|other| *other != node_id) {
                    let heartbeat = Heartbeat { silent_node: Some(node_id), ..self.heartbeat_sender.heartbeat() };
                    self.heartbeat_sender.send_extra(other, heartbeat, clock, outbox);
                }
            }
            peer_loss::node_lost(self.local, self.disk_shares, node_id, clock, outbox);
        }

        // A silent leader of the controller may still respond, unless another node has followed it.
        let controller = self.local.leader(Uuid::nil(), 0).map(|leader| leader.node_id);
        let is_gone = |node_id| controller != Some(node_id) && !self.local.context.heartbeats.is_alive(node_id);
        self.local.context.requests.fail_controller_requests(is_gone, outbox);
    }

    /// Counts the entries of a message as a pending write, or takes the follower offline if its records would use the
    /// disk's reserve. The reserve is for the controller's log: without it, the node could neither start, nor learn
    /// that topics were deleted or moved to free space.
    fn admit_entries(
        &self,
        (topic_id, partition): PartitionId,
        message: &Message,
        outbox: &mut dyn Outbox,
    ) -> Option<PendingWrite<'_>> {
        let bytes: u64 = message.get_entries().iter().map(|entry| entry.data.len() as u64).sum();
        if bytes == 0 {
            return None;
        }

        let write = self.disk_shares.begin_write(&self.local.store, bytes);
        if write.is_none()
            && message.get_entries().iter().any(holds_records)
            && let Some(replica) = self.local.replicas.data(topic_id, partition)
            && replica.raft_id() == message.to
            && replica.serving().is_none()
            && replica.state().offline.is_none()
        {
            let reason =
                "the disk has no storage space left for records; make room, and the cluster replaces the replica";
            replica.close(ReplicaError::Offline { reason: reason.to_owned() }, outbox);
        }
        write
    }

    fn receive_heartbeat(&self, from: i32, heartbeat: &Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        self.local.context.clocks.receive(from, heartbeat, clock);
        self.stuck_disks.set(self.local, from, heartbeat.has_stuck_disk);
        if self.stuck_disks.ignores(from) {
            if self.local.context.heartbeats.mark_lost(from).is_some() {
                tracing::warn!(
                    node_id = from,
                    "a disk of another node does not respond; its partitions elect new leaders"
                );
                peer_loss::node_lost(self.local, self.disk_shares, from, clock, outbox);
            }
            return;
        }

        let is_send_only = heartbeat.report.as_ref().is_some_and(|report| report.is_send_only);
        self.send_only_nodes.set(from, is_send_only, clock.now);
        if is_send_only {
            if self.local.context.heartbeats.mark_lost(from).is_some() {
                tracing::warn!(node_id = from, "another node receives no heartbeats; its partitions elect new leaders");
                peer_loss::node_lost(self.local, self.disk_shares, from, clock, outbox);
            }
            return;
        }

        let leaders = &self.local.context.leaders;
        let Some(news) = self.local.context.heartbeats.receive(from, heartbeat, clock.now) else { return };
        self.local.context.delays.receive(from, heartbeat.delays, clock.now);
        self.disk_shares.renew_peer_share(self.local, from, heartbeat);
        directory_check::compare_directories(
            self.local,
            from,
            heartbeat.directories.unwrap_or_default(),
            clock,
            outbox,
        );
        self.receive_reports(from, heartbeat, news.is_back || news.has_restarted);
        if news.is_back {
            tracing::info!(node_id = from, "node is alive");
        }
        if news.has_restarted {
            leaders.forget_node(from);
            peer_loss::node_lost(self.local, self.disk_shares, from, clock, outbox);
        }

        self.local.context.memory.set_peer(from, heartbeat.memory.as_deref());

        if heartbeat.asks_for_leaders {
            leaders.send_all(from, &self.local.context.peers, outbox);
        }
        let asks_for_leaders = leaders.has_missed_announcement(from, heartbeat.announcements);
        if asks_for_leaders || heartbeat.asks_for_heartbeat {
            self.heartbeat_sender.send_extra(
                from,
                Heartbeat { asks_for_leaders, ..self.heartbeat_sender.heartbeat() },
                clock,
                outbox,
            );
        }

        if let Some(silent) = heartbeat.silent_node
            && self.local.context.heartbeats.suspect(silent, clock.now)
        {
            let question = Heartbeat { asks_for_heartbeat: true, ..self.heartbeat_sender.heartbeat() };
            self.heartbeat_sender.send_extra(silent, question, clock, outbox);
        }
    }

    fn receive_reports(&self, from: i32, heartbeat: &Heartbeat, is_new: bool) {
        let Some(queue) = self.local.peer_queue(from) else { return };
        queue.receive_reports(heartbeat);
        if is_new {
            queue.suspect();
        }

        let Some(report) = heartbeat.report.as_deref() else {
            return self.local.context.reports.retain(|node_id| node_id != from);
        };
        // The links of the other nodes show at which end the fault is.
        for queue in report.stalled.iter().filter_map(|node_id| self.local.peer_queue(*node_id)) {
            queue.suspect();
        }
        self.local.context.reports.set(from, report.clone());
    }
}

fn holds_records(entry: &Entry) -> bool {
    matches!(parse_trusted(&entry.data), Ok(Frame::Batch(..)))
}

fn log_loss(node_id: i32, is_expected: bool) {
    if is_expected {
        tracing::info!(node_id, "another node shut down");
    } else {
        tracing::warn!(node_id, "node is unreachable; its partitions elect new leaders if they have a majority");
    }
}
