//! Messages between nodes, and how they travel.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt;
use highwater_node::calls::{PeerRequest, RequestEnvelope};
use highwater_node::peer_frame::{LENGTH_BYTES, PeerMessage};
use highwater_node::{Lane, Node};
use prost::Message;

use super::{Event, ProcessEvent, SECOND, World};
use crate::host::{Answering, Life};
use crate::ledger::Violation;
use crate::link::LinkTrouble;
use crate::watch::RaftPromise;

/// Delay of a request or response, in µs.
const CALL_US: u64 = 500;
/// On a narrow link, a frame arrives in parts of this size.
pub(super) const PACKET_BYTES: usize = 1400;

impl World {
    /// Sends everything that a node has queued.
    pub(super) fn send(&mut self, host: usize) {
        let effects = &mut self.hosts[host].effects;
        let peers = std::mem::take(&mut effects.peers);
        let flush = std::mem::take(&mut effects.flush);
        if flush && !self.hosts[host].is_flushing {
            self.hosts[host].is_flushing = true;
            self.hosts[host].flush_began_us = self.now_us;
            let takes = match self.hosts[host].disk_speed {
                Some(speed) => speed.delay_us,
                None => self.chance.between(100, self.hosts[host].flush_us.max(101)),
            };
            let waits = self.hosts[host].disk_busy_until_us.saturating_sub(self.now_us);
            self.inside(waits + takes, host, ProcessEvent::Flush);
        }
        if std::mem::take(&mut self.hosts[host].effects.reads) {
            let waits = self.read_us(host);
            self.inside(waits, host, ProcessEvent::Read);
        }
        let Some(node) = self.hosts[host].node().cloned() else { return };
        for peer in peers {
            for lane in node.peer_queue(peer).iter().flat_map(|queue| queue.lanes()) {
                self.send_to(host, &node, peer, lane);
            }
        }
    }

    /// Runs the reads that wait. Anything may happen before their results reach the replicas.
    pub(super) fn read_cold_entries(&mut self, host: usize) {
        self.hosts[host].disk.set_lacks_resources(self.hosts[host].reads_lack_resources);
        while let Some(entries) = self.hosts[host].node().and_then(|node| node.read_cold_entries()) {
            let takes = self.read_us(host) + self.hosts[host].read_delay_us;
            self.inside(takes, host, ProcessEvent::Deliver(entries));
        }
        self.hosts[host].disk.set_lacks_resources(false);
    }

    /// A disk that flushes slowly also reads slowly.
    fn read_us(&mut self, host: usize) -> u64 {
        self.chance.between(10, (self.hosts[host].flush_us / 2).max(11))
    }

    fn send_to(&mut self, host: usize, node: &Arc<Node>, peer: i32, lane: Lane) {
        let Some(queue) = node.peer_queue(peer) else { return };
        let mut frames = Vec::new();
        queue.take(lane, usize::MAX, &mut frames);
        let Some(to) = self.place_of(peer) else { return };
        let from = self.nodes[host];
        self.hosts[host].frames += frames.len() as u64;
        for frame in frames {
            let mut bytes = BytesMut::with_capacity(frame.length());
            frame.into_pieces().for_each(|piece| bytes.extend_from_slice(&piece));
            let frame = bytes.freeze().slice(LENGTH_BYTES..);
            let said = match PeerMessage::decode(frame.clone()) {
                Ok(PeerMessage::Raft { topic_id, partition, message, .. }) => {
                    Some(RaftPromise::of((topic_id, partition), &message))
                }
                Ok(PeerMessage::Heartbeat(heartbeat)) => {
                    self.note_witness(host, to, &heartbeat);
                    None
                }
                _ => None,
            };
            if said.is_some() && self.runs_old_copy() == Some(host) {
                self.violation.get_or_insert(Violation(format!("node {from} takes part in Raft with an old copy")));
            }
            if let Some(Err(violation)) = said.map(|said| self.watch.leaves(&said)) {
                self.violation.get_or_insert(violation);
            }
            self.trace(frame.len() as u64);
            for after in self.network.frame_arrivals((from, peer), lane, frame.len(), self.now_us, &mut self.chance) {
                let mut last_bytes = frame.len();
                if let Some(LinkTrouble::Rate(rate)) = self.network.trouble(from, peer) {
                    while last_bytes > PACKET_BYTES {
                        last_bytes -= PACKET_BYTES;
                        self.inside(after - last_bytes as u64 * SECOND / rate, to, ProcessEvent::Packet { from, lane });
                    }
                }
                self.inside(after, to, ProcessEvent::Frame { from, lane, frame: frame.clone(), said, last_bytes });
            }
        }
    }

    pub(super) fn count_arrival(&self, host: usize, from: i32, lane: Lane, bytes: usize) {
        if let Some(queue) = self.hosts[host].node().and_then(|node| node.peer_queue(from))
            && let Some(arrivals) = lane.number().and_then(|number| queue.arrivals(number))
        {
            arrivals.handle(bytes, || ());
        }
    }

    fn call_us(&self) -> u64 {
        CALL_US + self.network.latency_us
    }

    pub(super) fn place_of(&self, node_id: i32) -> Option<usize> {
        self.nodes.iter().position(|other| *other == node_id)
    }

    /// Requests use a connection, so the sender knows if they do not arrive.
    pub(super) fn request(&mut self, from: usize, node_id: i32, id: u64, request: Bytes) {
        let decoded = RequestEnvelope::decode(request.clone()).unwrap_or_default().request;
        if let Some(PeerRequest::Piece(wanted)) = &decoded {
            self.transfers += u64::from(wanted.shipment == 0);
        }
        let own = self.nodes[from];
        let is_open = self.network.is_open(own, node_id)
            && self.network.is_open(node_id, own)
            && self.network.trouble(own, node_id) != Some(LinkTrouble::Blocked);
        // Requests about transactions and queues are repeated while earlier copies may still be under way.
        let arrivals = match decoded {
            Some(
                PeerRequest::Verify(_)
                | PeerRequest::WriteMarkers(_)
                | PeerRequest::Known(_)
                | PeerRequest::StoreQueues(_)
                | PeerRequest::QueuesReplaced(_)
                | PeerRequest::DeadLettersWait(_),
            ) => self.network.arrivals(own, node_id, &mut self.chance),
            _ => vec![self.call_us()],
        };
        match self.place_of(node_id).filter(|to| is_open && !arrivals.is_empty() && self.hosts[*to].is_up()) {
            Some(to) => {
                let from_life = self.hosts[from].lives;
                for after in arrivals {
                    self.at(after, Event::Request { to, from, from_life, id, request: request.clone() });
                }
            }
            None => self.inside(SECOND, from, ProcessEvent::Response { id, response: None }),
        }
    }

    pub(super) fn answer(&mut self, to: usize, from: usize, from_life: u64, id: u64, request: &Bytes) {
        if let Life::Forming(forming) = &self.hosts[to].life {
            let response = Some(forming.introduction());
            self.at(self.call_us(), Event::Of(from, from_life, ProcessEvent::Response { id, response }));
            return;
        }
        let answer = self.with(to, |node, clock, effects| node.answer_request(request, None, clock, effects));
        match answer {
            None => self.at(SECOND, Event::Of(from, from_life, ProcessEvent::Response { id, response: None })),
            Some(answer) => {
                self.hosts[to].answers.push(Answering { to: from, to_life: from_life, id, answer: Box::pin(answer) });
                self.poll_answers(to);
            }
        }
    }

    pub(super) fn poll_answers(&mut self, host: usize) {
        if self.hosts[host].answers.is_empty() {
            return;
        }
        let mut context = Context::from_waker(Waker::noop());
        let mut done = Vec::new();
        self.hosts[host].answers.retain_mut(|answering| match answering.answer.poll_unpin(&mut context) {
            Poll::Pending => true,
            Poll::Ready(response) => {
                done.push((answering.to, answering.to_life, answering.id, response));
                false
            }
        });
        for (to, life, id, response) in done {
            self.at(self.call_us(), Event::Of(to, life, ProcessEvent::Response { id, response: Some(response) }));
        }
    }

    pub(super) fn take_response(&mut self, host: usize, id: u64, response: Option<Bytes>) -> Result<(), Violation> {
        if matches!(self.hosts[host].life, Life::Forming(_)) {
            return response.map_or(Ok(()), |answer| self.hear(host, answer));
        }
        self.with(host, |node, _, effects| node.receive_response(id, response, effects));
        Ok(())
    }

    /// Sends the requests of a node that belongs to no cluster.
    pub(super) fn introduce(&mut self, host: usize) {
        let Life::Forming(forming) = &self.hosts[host].life else { return };
        let others: Vec<i32> = forming.others().collect();
        let request = forming.request();
        for other in others {
            self.request(host, other, 0, request.clone());
        }
    }

    fn hear(&mut self, host: usize, answer: Bytes) -> Result<(), Violation> {
        let now = self.hosts[host].clock(self.now_us).now;
        let Life::Forming(forming) = &mut self.hosts[host].life else { return Ok(()) };
        let mut source = self.chance.fork();
        let formed = forming.receive_response(answer, now, &mut || source.draw());
        let formed = match formed {
            // The old process still seems to be alive, so the operator restarts the node.
            Err(_) if self.lost_disk.is_some_and(|(lost, _)| lost == host) || self.has_old_directory(host) => {
                self.crash(host, false);
                return Ok(());
            }
            // A node whose disk fails exits, and is started again.
            Err(error) => return self.came_up(host, Err(error)).map(drop),
            Ok(formed) => formed,
        };
        if formed {
            let (nodes, now_us) = (self.nodes.clone(), self.now_us);
            let opened = self.hosts[host].open(&nodes, now_us, &mut self.chance);
            if self.came_up(host, opened)? {
                self.finish_turn(host);
            }
        }
        Ok(())
    }
}
