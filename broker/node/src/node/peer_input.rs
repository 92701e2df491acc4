//! Input from other nodes: their frames and heartbeats, and what happens when they are lost.

use bytes::Bytes;
use highwater_core::controller::operations::Mode;
use highwater_protocol::ids::PartitionId;
use highwater_storage::entry::{Frame, parse_trusted};
use raft::eraftpb::{Entry, Message, MessageType};
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::cluster::heartbeats::SilentNode;
use crate::error::ReplicaError;
use crate::limits::URGENT_FLUSH_WAIT_MS;
use crate::node::Node;
use crate::node::space::disk_shares::PendingWrite;
use crate::peer::frame::{Heartbeat, PeerFrameError, PeerMessage};

impl Node {
    /// Handles another node's frame, without its length field.
    pub fn receive(
        &self,
        from: i32,
        frame: Bytes,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), PeerFrameError> {
        match PeerMessage::decode(frame)? {
            PeerMessage::Raft { message, .. } if node_of(message.to) != self.identity.node_id => {
                return Err(PeerFrameError::Misdirected(node_of(message.to)));
            }
            // Raft gets no input until the peers have compared this node's directory (safety rule 21).
            PeerMessage::Raft { .. } | PeerMessage::Hibernate(_) | PeerMessage::TransferNeeded(_)
                if !self.context.progress.may_vote() => {}
            PeerMessage::Raft { .. } | PeerMessage::Hibernate(_) if self.stuck_disks.ignores(from) => {}
            PeerMessage::Raft { topic_id, partition, held_by_all, message } => {
                // The next heartbeat may wait behind thousands of these. Entries take other connections, and their responses are paced.
                if !matches!(message.get_msg_type(), MessageType::MsgAppend | MessageType::MsgAppendResponse) {
                    self.context.heartbeats.postpone_silence(from, clock.now);
                }
                let write = self.admit_entries((topic_id, partition), &message, outbox);
                let may_free_window = message.get_msg_type() == MessageType::MsgAppendResponse;
                self.hosting.deliver((topic_id, partition), *message, held_by_all, outbox);
                drop(write);
                if may_free_window && let Some(queue) = self.peer_queue(from) {
                    queue.window.serve(outbox);
                }
            }
            PeerMessage::LinkTest(test) => {
                if let Some(queue) = self.peer_queue(from)
                    && let Some(arrivals) = queue.arrivals(test.lane)
                {
                    arrivals.record_test(&test);
                    self.send_extra_heartbeat(from, self.heartbeat(), clock, outbox);
                }
            }
            PeerMessage::Hibernate(message) => self.hosting.hibernate(&message, outbox),
            PeerMessage::TransferNeeded(behind) => {
                if let Ok(topic_id) = Uuid::from_slice(&behind.topic_id)
                    && let Some(replica) = self.hosting.raft_replica((topic_id, behind.partition))
                    && replica.needs_transfer(&behind, outbox)
                    && self.may_replace_files((topic_id, behind.partition), &behind, clock.now)
                {
                    self.start_transfer((topic_id, behind.partition), from, clock, outbox);
                }
            }
            PeerMessage::Heartbeat(heartbeat) => self.receive_heartbeat(from, &heartbeat, clock, outbox),
            PeerMessage::Leaders(announcements) => {
                for partition_id in self.context.leaders.receive(from, &announcements) {
                    self.hosting.leader_lost(partition_id, from, clock, outbox);
                }
                self.context.leader_watchers.wake(outbox);
            }
        }
        Ok(())
    }

    /// Handles a frame of a process that this node has not reached, and that may be a copy of the peer. Its heartbeats
    /// only say whether the process hears any node. What a copy says about data directories would stop the real nodes.
    pub fn receive_one_way(&self, from: i32, frame: Bytes, clock: Clock) -> Result<(), PeerFrameError> {
        if let PeerMessage::Heartbeat(heartbeat) = PeerMessage::decode(frame)? {
            let is_deaf = heartbeat.report.as_ref().is_some_and(|report| report.is_deaf);
            self.deaf_nodes.set(from, is_deaf, clock.now);
        }
        Ok(())
    }

    /// Counts the entries of a message as a pending write, or takes a follower offline whose records would fill the
    /// last of the disk. The rest is for the controller's log: without it, the node could neither start, nor learn that
    /// topics were deleted or moved to free space.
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

        let write = self.begin_write(bytes);
        if write.is_none()
            && message.get_entries().iter().any(holds_records)
            && let Some(replica) = self.data(topic_id, partition)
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

    /// Handles the end of another node's process: the connection broke, and nobody listens on its address.
    pub fn connection_lost(&self, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        self.context.progress.peer_is_down(node_id, clock.now);
        self.stuck_disks.remove(node_id);
        if let Some(is_expected) = self.context.heartbeats.mark_lost(node_id) {
            log_loss(node_id, is_expected);
            self.node_lost(node_id, clock, outbox);
        }
    }

    /// Sends waiting announcements, and a heartbeat if one is due. This takes no replica's lock, so a busy node still counts as alive.
    pub fn send_heartbeat(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.context.leaders.send_unsent(&self.context.peers, outbox);
        let is_urgent = self.is_stopping() || self.context.delays.flush_wait_ms(clock.now) >= URGENT_FLUSH_WAIT_MS;
        let may_be_rare = || !is_urgent && self.image().has_base_level();
        for (node_id, next_in_ms) in self.context.heartbeats.due(clock.now, may_be_rare) {
            self.send_timed_heartbeat(node_id, Heartbeat { next_in_ms, ..self.heartbeat() }, clock, outbox);
        }
    }

    /// Sends a heartbeat out of turn.
    fn send_extra_heartbeat(&self, to: i32, heartbeat: Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        let next_in_ms = self.context.heartbeats.next_in_ms(to, clock.now);
        self.send_timed_heartbeat(to, Heartbeat { next_in_ms, ..heartbeat }, clock, outbox);
    }

    /// Sends a heartbeat with the readings of both clocks.
    fn send_timed_heartbeat(&self, to: i32, mut heartbeat: Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        let cannot_sign = self.cannot_sign(self.identity.node_id);
        heartbeat.clock = Some(Box::new(self.context.clocks.report(clock, cannot_sign)));
        heartbeat.delays = Some(self.context.delays.report(to, clock.now));
        self.send_heartbeat_to(to, heartbeat, outbox);
    }

    /// Sends any heartbeat. One without the report would tell its receiver that this node has seen nothing of its directory.
    pub(crate) fn send_heartbeat_to(&self, to: i32, mut heartbeat: Heartbeat, outbox: &mut dyn Outbox) {
        heartbeat.announcements = self.context.leaders.last_announcement(to);
        heartbeat.directories = Some(self.context.progress.report(to, self.store.durable_sequence()));
        if let Some(queue) = self.peer_queue(to) {
            queue.report_arrivals(&mut heartbeat);
            heartbeat.pending_bytes = queue.window.pending_bytes();
        }
        self.context.peers.send(to, &PeerMessage::Heartbeat(Box::new(heartbeat)), outbox);
    }

    /// Sends heartbeats and handles nodes that have fallen silent.
    pub(crate) fn check_peers(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.send_heartbeat(clock, outbox);
        self.deaf_nodes.forget_silent(clock.now);
        for SilentNode { node_id, is_expected, is_news } in self.context.heartbeats.newly_silent(clock.now) {
            log_loss(node_id, is_expected);
            if is_news {
                for other in self.context.peers.nodes().into_iter().filter(|other| *other != node_id) {
                    let heartbeat = Heartbeat { silent_node: Some(node_id), ..self.heartbeat() };
                    self.send_extra_heartbeat(other, heartbeat, clock, outbox);
                }
            }
            self.node_lost(node_id, clock, outbox);
        }

        // A silent leader of the controller may still respond, unless another node has followed it.
        let controller = self.leader(Uuid::nil(), 0).map(|leader| leader.node_id);
        let is_gone = |node_id| controller != Some(node_id) && !self.context.heartbeats.is_alive(node_id);
        self.context.requests.fail_controller_requests(is_gone, outbox);
    }

    pub(crate) fn heartbeat(&self) -> Heartbeat {
        Heartbeat {
            room: self.disk_room().into(),
            disk_share: self.disk_share(),
            follower_rate: self.fixed_follower_rate(),
            incarnation: self.context.heartbeats.incarnation,
            is_stopping: self.is_stopping(),
            is_inactive: self.image().operations.mode(self.identity.node_id) != Mode::Active,
            has_stuck_disk: self.has_stuck_disk(self.identity.node_id),
            report: self.context.reports.of(self.identity.node_id).map(Box::new),
            memory: Some(Box::new(self.context.memory.report())),
            ..Heartbeat::default()
        }
    }

    fn receive_heartbeat(&self, from: i32, heartbeat: &Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        self.context.clocks.receive(from, heartbeat, clock);
        self.set_disk_stuck(from, heartbeat.has_stuck_disk);
        if self.stuck_disks.ignores(from) {
            if self.context.heartbeats.mark_lost(from).is_some() {
                tracing::warn!(
                    node_id = from,
                    "a disk of another node does not respond; its partitions elect new leaders"
                );
                self.node_lost(from, clock, outbox);
            }
            return;
        }

        let is_deaf = heartbeat.report.as_ref().is_some_and(|report| report.is_deaf);
        self.deaf_nodes.set(from, is_deaf, clock.now);
        if is_deaf {
            if self.context.heartbeats.mark_lost(from).is_some() {
                tracing::warn!(node_id = from, "another node receives no heartbeats; its partitions elect new leaders");
                self.node_lost(from, clock, outbox);
            }
            return;
        }

        let leaders = &self.context.leaders;
        let Some(news) = self.context.heartbeats.receive(from, heartbeat, clock.now) else { return };
        self.context.delays.receive(from, heartbeat.delays, clock.now);
        self.renew_peer_share(from, heartbeat);
        self.compare_directories(from, heartbeat.directories.unwrap_or_default(), clock, outbox);
        self.receive_reports(from, heartbeat, news.is_back || news.has_restarted);
        if news.is_back {
            tracing::info!(node_id = from, "node is alive");
        }
        if news.has_restarted {
            leaders.forget_node(from);
            self.node_lost(from, clock, outbox);
        }

        self.context.memory.set_peer(from, heartbeat.memory.as_deref());

        if heartbeat.asks_for_leaders {
            leaders.send_all(from, &self.context.peers, outbox);
        }
        let asks_for_leaders = leaders.has_missed_announcement(from, heartbeat.announcements);
        if asks_for_leaders || heartbeat.asks_for_heartbeat {
            self.send_extra_heartbeat(from, Heartbeat { asks_for_leaders, ..self.heartbeat() }, clock, outbox);
        }

        if let Some(silent) = heartbeat.silent_node
            && self.context.heartbeats.suspect(silent, clock.now)
        {
            let question = Heartbeat { asks_for_heartbeat: true, ..self.heartbeat() };
            self.send_extra_heartbeat(silent, question, clock, outbox);
        }
    }

    fn receive_reports(&self, from: i32, heartbeat: &Heartbeat, is_new: bool) {
        let Some(queue) = self.peer_queue(from) else { return };
        queue.receive_reports(heartbeat);
        if is_new {
            queue.suspect();
        }

        let Some(report) = heartbeat.report.as_deref() else {
            return self.context.reports.retain(|node_id| node_id != from);
        };
        // The links of the other nodes show at which end the fault is.
        for queue in report.stalled.iter().filter_map(|node_id| self.peer_queue(*node_id)) {
            queue.suspect();
        }
        self.context.reports.set(from, report.clone());
    }

    /// Tells all replicas that a node is lost. Followers of its leaders start elections, and the leaders that it
    /// followed check whether they still have a majority.
    pub(super) fn node_lost(&self, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        self.context.memory.set_peer(node_id, None);
        self.disk_shares.set_peer(node_id, None);
        for replica in self.hosting.raft_replicas() {
            replica.node_lost(node_id, clock, outbox);
        }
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
