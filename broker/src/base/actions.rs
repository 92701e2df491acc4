//! Actions to run once all locks are released: send replies, wake fetches, notify threads and peers.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_node::{DeferredAction, FetchWaiter, Outbox, Urgency};

use super::notifiers::Notifiers;

/// The actions that follow from one input. [`Actions::run`] runs them; dropping them does nothing.
#[derive(Default)]
pub(crate) struct Actions {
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
    pub(crate) fn run(&mut self, notifiers: &Notifiers) {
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
