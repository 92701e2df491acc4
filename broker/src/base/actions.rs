//! Actions to run once all locks are released: send replies, wake fetches, notify threads and peers.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_core::data::{DataMachine, Reply, Request};
use highwater_node::{Clock, DeferredAction, FetchWaiter, Outbox, Replica, Urgency};

use super::notifiers::Notifiers;

/// The actions that follow from one input. [`Actions::run`] runs them; dropping them does nothing.
#[derive(Default)]
pub(crate) struct Actions {
    /// Whether another produce request has arrived already, and is handled before these actions run.
    pub(crate) more_records_follow: bool,
    /// Replicas that may hold batches back.
    held: Vec<Arc<Replica<DataMachine>>>,
    replies: Vec<DeferredAction>,
    fetches: Vec<Arc<FetchWaiter>>,
    flusher: Option<Urgency>,
    image: bool,
    upkeep: bool,
    reads: bool,
    peers: BTreeSet<i32>,
    calls: bool,
}

impl Actions {
    /// Submits a batch. If more follow, it is written together with them.
    pub(crate) fn submit_batch(
        &mut self,
        replica: &Arc<Replica<DataMachine>>,
        request: Request,
        clock: Clock,
    ) -> highwater_node::Reply<Reply> {
        if !self.more_records_follow {
            return replica.submit(request, clock, self);
        }
        if !self.held.last().is_some_and(|last| Arc::ptr_eq(last, replica)) {
            self.held.push(Arc::clone(replica));
        }
        replica.submit_and_hold(request, clock, self)
    }

    pub(crate) fn run(&mut self, notifiers: &Notifiers) {
        self.more_records_follow = false;
        for replica in std::mem::take(&mut self.held) {
            replica.write_held(self);
        }
        if let Some(haste) = self.flusher.take() {
            notifiers.flusher.notify(haste);
        }
        for node_id in std::mem::take(&mut self.peers) {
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
}

impl Outbox for Actions {
    fn notify_flusher(&mut self, haste: Urgency) {
        self.flusher = self.flusher.max(Some(haste));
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
        self.peers.insert(node_id);
    }

    fn notify_requests(&mut self) {
        self.calls = true;
    }
}
