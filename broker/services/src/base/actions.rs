//! Actions to run once all locks are released: send replies, wake fetches, notify threads and peers.

use std::sync::Arc;

use highwater_core::data::{DataMachine, Reply, Request};
use highwater_node::{Clock, DeferredAction, FetchWaiter, Outbox, Replica, Urgency};

use super::gathering;
use super::limits::SMALL_BYTES;
use super::notifiers::Notifiers;

/// The actions that follow from one input. [`Actions::run`] runs them; dropping them does nothing.
#[derive(Default)]
pub struct Actions {
    /// Whether another produce request has arrived already, and is handled before these actions run.
    pub more_records_follow: bool,
    /// Replicas that may delay writing their batches until the following produce requests are handled.
    held: Vec<Arc<Replica<DataMachine>>>,
    replies: Vec<DeferredAction>,
    fetches: Vec<Arc<FetchWaiter>>,
    pub(super) shared: SharedSteps,
    image: bool,
    upkeep: bool,
    reads: bool,
    calls: bool,
}

/// The actions that several inputs can share: writing delayed batches, waking the flusher, and sending to peers.
#[derive(Default)]
pub(super) struct SharedSteps {
    /// Replicas that delay writing small batches, to combine them with those of other connections.
    pub(super) held: Vec<Arc<Replica<DataMachine>>>,
    flusher: Option<Urgency>,
    peers: Vec<i32>,
}

impl Actions {
    /// Submits a batch. If more follow, or are likely to, it is written together with them.
    pub fn submit_batch(
        &mut self,
        replica: &Arc<Replica<DataMachine>>,
        request: Request,
        clock: Clock,
    ) -> highwater_node::Reply<Reply> {
        let is_small = matches!(&request, Request::Produce { batch, .. } if batch.len() <= SMALL_BYTES);
        if is_small && gathering::has_queue() && replica.is_busy() {
            self.shared.held.push(Arc::clone(replica));
            return replica.submit_and_hold(request, clock, self);
        }
        if !self.more_records_follow {
            return replica.submit(request, clock, self);
        }
        if !self.held.last().is_some_and(|last| Arc::ptr_eq(last, replica)) {
            self.held.push(Arc::clone(replica));
        }
        replica.submit_and_hold(request, clock, self)
    }

    /// Runs the actions that follow from one input, such as a request. Under load, writes and notifications are batched
    /// with those of the next inputs.
    pub fn run_gathered(&mut self, notifiers: &Arc<Notifiers>) {
        self.write_held();
        gathering::offer(&mut self.shared, notifiers);
        self.run(notifiers);
    }

    pub fn run(&mut self, notifiers: &Notifiers) {
        self.held.append(&mut self.shared.held);
        self.write_held();
        if let Some(haste) = self.shared.flusher.take() {
            notifiers.flusher.notify(haste);
        }
        for node_id in self.shared.peers.drain(..) {
            notifiers.links.write(node_id);
        }
        if std::mem::take(&mut self.calls) {
            notifiers.calls.notify_one();
        }
        for fire in self.replies.drain(..) {
            fire();
        }
        notifiers.fetch_wakeups.wake(&mut self.fetches);
        if std::mem::take(&mut self.image) {
            notifiers.reconciler.notify();
            notifiers.image.notify_one();
            notifiers.subscriptions.notify_one();
            notifiers.mirrors.notify_one();
        }
        if std::mem::take(&mut self.upkeep) {
            notifiers.maintenance.notify();
        }
        if std::mem::take(&mut self.reads) {
            notifiers.reader.notify();
        }
    }

    fn write_held(&mut self) {
        self.more_records_follow = false;
        for replica in std::mem::take(&mut self.held) {
            replica.write_held(self);
        }
    }
}

impl SharedSteps {
    pub(super) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.flusher.is_none() && self.peers.is_empty()
    }

    pub(super) fn take_from(&mut self, other: &mut Self) {
        self.held.append(&mut other.held);
        self.take_notices_from(other);
    }

    /// Moves the notifications for the flusher and for peers out of `other`. These never block.
    pub(super) fn take_notices_from(&mut self, other: &mut Self) {
        self.flusher = self.flusher.max(other.flusher.take());
        for node_id in other.peers.drain(..) {
            self.add_peer(node_id);
        }
    }

    fn add_peer(&mut self, node_id: i32) {
        if let Err(position) = self.peers.binary_search(&node_id) {
            self.peers.insert(position, node_id);
        }
    }
}

impl Outbox for Actions {
    fn notify_flusher(&mut self, haste: Urgency) {
        self.shared.flusher = self.shared.flusher.max(Some(haste));
    }

    fn run_later(&mut self, reply: DeferredAction) {
        self.replies.push(reply);
    }

    fn wake(&mut self, waiter: Arc<FetchWaiter>) {
        self.fetches.push(waiter);
    }

    fn image_changed(&mut self) {
        self.image = true;
    }

    fn notify_maintenance(&mut self) {
        self.upkeep = true;
    }

    fn notify_reader(&mut self) {
        self.reads = true;
    }

    fn notify_peer(&mut self, node_id: i32) {
        self.shared.add_peer(node_id);
    }

    fn notify_requests(&mut self) {
        self.calls = true;
    }
}
