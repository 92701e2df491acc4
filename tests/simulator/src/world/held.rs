//! Messages between nodes, and to the bucket, that a script holds back, to deliver them later or never.

use highwater_core::queue::StoreOperation;
use highwater_node::calls::{PeerRequest, PeerResponse, QueueMessage, RequestEnvelope, ResponseEnvelope};
use highwater_node::peer_frame::PeerMessage;
use highwater_protocol::ids::PartitionId;
use prost::Message;

use super::bucket::BucketRequest;
use super::tiering_checks::{is_manifest, is_owner};
use super::{Event, ProcessEvent, World};
use crate::bucket::Operation;
use crate::ledger::Violation;

/// Time in which a cluster without faults does all that follows from one request.
pub const MOMENT_MS: u64 = 50;

/// A kind of messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Traffic {
    /// A leader asks a coordinator whether a transaction may begin.
    VerifyRequests,
    /// The coordinator answers.
    VerifyResponses,
    /// A coordinator sends markers.
    Markers,
    /// The partitions confirm them.
    Confirmations,
    /// A leader asks coordinators whether they know its open transactions.
    Searches,
    /// They answer.
    SearchResults,
    /// A leader saves queues. Its loads and checks pass.
    Saves,
    /// Raft messages of a partition.
    Raft(PartitionId),
    /// Those of them that the node with this id sends.
    RaftFrom(PartitionId, i32),
    /// Raft messages of the controller to a host.
    Images(usize),
    /// Announcements of leaders to a host.
    Leaders(usize),
    /// A host writes objects with records.
    Uploads(usize),
    /// It reads `owner`.
    OwnerReads(usize),
    /// It writes `owner`.
    OwnerWrites(usize),
    /// The bucket answers it.
    BucketAnswers(usize),
}

/// Messages that were held back. They are lost unless they are delivered.
pub struct Held(Vec<Event>);

impl Held {
    /// Sends the requests to another host, as a node does that has not heard of a new leader.
    pub fn redirect(mut self, host: usize) -> Self {
        for event in &mut self.0 {
            if let Event::Request { to, .. } = event {
                *to = host;
            }
        }
        self
    }
}

impl Traffic {
    fn includes(self, event: &Event) -> bool {
        match event {
            Event::Request { request, .. } if self == Self::Saves => {
                let request = RequestEnvelope::decode(request.clone()).unwrap_or_default().request;
                let Some(PeerRequest::StoreQueues(messages)) = request else { return false };
                let mut requests = messages.queues.into_iter().filter_map(QueueMessage::into_request);
                requests.any(|request| matches!(request.operation, StoreOperation::Save(_)))
            }
            Event::Request { request, .. } => matches!(
                (self, RequestEnvelope::decode(request.clone()).unwrap_or_default().request),
                (Self::VerifyRequests, Some(PeerRequest::Verify(_)))
                    | (Self::Markers, Some(PeerRequest::WriteMarkers(_)))
                    | (Self::Searches, Some(PeerRequest::Known(_)))
            ),
            Event::Of(_, _, ProcessEvent::Response { response: Some(response), .. }) => matches!(
                (self, ResponseEnvelope::decode(response.clone()).unwrap_or_default().response),
                (Self::VerifyResponses, Some(PeerResponse::Verified(_)))
                    | (Self::Confirmations, Some(PeerResponse::MarkersWritten(_)))
                    | (Self::SearchResults, Some(PeerResponse::Known(_)))
            ),
            Event::Bucket(BucketRequest { host, operation, .. }) => match operation {
                Operation::Get(key, _) if is_owner(key) => self == Self::OwnerReads(*host),
                Operation::Put(key, _) if is_owner(key) => self == Self::OwnerWrites(*host),
                Operation::Put(key, _) => self == Self::Uploads(*host) && !is_manifest(key),
                _ => false,
            },
            Event::Of(host, _, ProcessEvent::BucketAnswer(..)) => self == Self::BucketAnswers(*host),
            Event::Of(host, _, ProcessEvent::Frame { frame, from, .. }) => match PeerMessage::decode(frame.clone()) {
                Ok(PeerMessage::Raft { topic_id, .. }) if topic_id.is_nil() => self == Self::Images(*host),
                Ok(PeerMessage::Raft { topic_id, partition, .. }) => {
                    self == Self::Raft((topic_id, partition)) || self == Self::RaftFrom((topic_id, partition), *from)
                }
                Ok(PeerMessage::Hibernate(message)) => uuid::Uuid::from_slice(&message.topic_id)
                    .is_ok_and(|topic_id| self == Self::RaftFrom((topic_id, message.partition), *from)),
                Ok(PeerMessage::Leaders(_)) => self == Self::Leaders(*host),
                _ => false,
            },
            _ => false,
        }
    }
}

impl World {
    /// Holds back a kind of messages from now on.
    pub fn hold(&mut self, traffic: Traffic) {
        self.held.push((traffic, Vec::new()));
    }

    /// Waits a moment, lets later messages of this kind pass again, and returns those that were held back.
    pub fn take_held(&mut self, traffic: Traffic) -> Result<Held, Violation> {
        self.live(MOMENT_MS)?;
        let events: Vec<Event> =
            self.held.extract_if(.., |(kind, _)| *kind == traffic).flat_map(|(_, events)| events).collect();
        assert!(!events.is_empty(), "the script expects {traffic:?}, but no such message was sent");
        Ok(Held(events))
    }

    /// Delivers messages, and waits a moment.
    pub fn deliver(&mut self, held: Held) -> Result<(), Violation> {
        held.0.into_iter().for_each(|event| self.at(0, event));
        self.live(MOMENT_MS)
    }

    /// Returns an event, unless it is a message to hold back.
    pub(super) fn unless_held(&mut self, event: Event) -> Option<Event> {
        let Some((_, events)) = self.held.iter_mut().find(|(traffic, _)| traffic.includes(&event)) else {
            return Some(event);
        };
        events.push(event);
        None
    }
}
