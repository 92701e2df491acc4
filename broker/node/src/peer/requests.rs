//! Requests that wait for another node's response. The caller sends and receives the bytes.

use std::collections::BTreeMap;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;

use crate::base::outbox::Outbox;
use crate::peer::messages::{PeerRequest, PeerResponse, RequestEnvelope, ResponseEnvelope};

/// A request to send to another node.
#[derive(Clone, Debug)]
pub struct OutgoingRequest {
    /// The node to ask.
    pub to: i32,
    /// Id of the request, for [`Node::receive_response`](crate::Node::receive_response).
    pub id: u64,
    /// The encoded request.
    pub request: Bytes,
}

/// Handles the response; `None` if there is none.
type ResponseHandler = Box<dyn FnOnce(Option<PeerResponse>, &mut dyn Outbox) + Send>;

struct PendingRequest {
    handler: ResponseHandler,
    /// The receiver's node id, if the request was sent to it as the controller's leader.
    controller: Option<i32>,
}

#[derive(Default)]
struct PendingRequests {
    next: u64,
    pending: BTreeMap<u64, PendingRequest>,
    outgoing: Vec<OutgoingRequest>,
}

/// All requests that this node has sent or is about to send.
#[derive(Default)]
pub(crate) struct PeerRequests(Mutex<PendingRequests>);

impl PeerRequests {
    pub(crate) fn send(&self, to: i32, request: PeerRequest, handler: ResponseHandler, outbox: &mut dyn Outbox) {
        let mut state = self.0.lock();
        state.next += 1;
        let id = state.next;

        let controller = matches!(request, PeerRequest::Controller(_) | PeerRequest::Quorum(_)).then_some(to);
        state.pending.insert(id, PendingRequest { handler, controller });

        let request = RequestEnvelope { request: Some(request) }.encode_to_vec().into();
        state.outgoing.push(OutgoingRequest { to, id, request });
        outbox.notify_requests();
    }

    pub(crate) fn take(&self) -> Vec<OutgoingRequest> {
        std::mem::take(&mut self.0.lock().outgoing)
    }

    /// Handles a response. `None` means that none will come.
    pub(crate) fn receive_response(&self, id: u64, response: Option<Bytes>, outbox: &mut dyn Outbox) {
        // The lock is released before the handler runs, so that the handler can send another request.
        let waiting = self.0.lock().pending.remove(&id);
        let response = response.and_then(|bytes| ResponseEnvelope::decode(bytes).ok());
        if let Some(PendingRequest { handler, .. }) = waiting {
            handler(response.and_then(|response| response.response), outbox);
        }
    }

    /// Forgets all requests, without calling their handlers.
    pub(crate) fn abandon(&self) {
        let _pending = std::mem::take(&mut self.0.lock().pending);
    }

    /// Gives up requests to the controller's leader on nodes that are gone.
    pub(crate) fn fail_controller_requests(&self, is_gone: impl Fn(i32) -> bool, outbox: &mut dyn Outbox) {
        let mut state = self.0.lock();
        let extracted = state.pending.extract_if(.., |_, request| request.controller.is_some_and(&is_gone));
        let failed: Vec<PendingRequest> = extracted.map(|(_, request)| request).collect();
        drop(state);

        for PendingRequest { handler, .. } in failed {
            handler(None, outbox);
        }
    }
}
