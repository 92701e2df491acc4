//! Wakes the threads and tasks of a node.

use std::sync::Arc;
use std::task::Wake;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use tokio::sync::{Notify, watch};

use super::fetch_wakeups::FetchWakeups;
use super::flush_pacer::FlushNotifier;
use super::gathering::Gathering;
use super::links::Links;

/// Notifiers for all threads and tasks of a node.
#[derive(Default)]
pub struct Notifiers {
    pub flusher: FlushNotifier,
    pub ticker: Notifier,
    pub reconciler: Notifier,
    pub maintenance: Notifier,
    pub write_back: Notifier,
    pub reader: Notifier,
    pub cleaner: Notifier,
    pub memory: Notifier,
    pub retention: Notifier,
    pub tiering: Arc<Notifier>,
    pub timestamps: Notifier,
    pub heartbeats: Notifier,
    /// The controller's image has changed.
    pub(crate) image: Notify,
    /// Tells the task that starts the deliveries of subscriptions that the controller's image has changed.
    pub subscriptions: Notify,
    /// Tells the task that starts to copy the records of mirrors that the controller's image has changed.
    pub mirrors: Notify,
    /// Number of changes of users and ACLs.
    pub security: watch::Sender<u64>,
    /// Requests to other nodes are queued.
    pub calls: Notify,
    pub links: Links,
    pub(crate) gathering: Gathering,
    pub fetch_wakeups: FetchWakeups,
}

/// Wakes one thread. Notifications that arrive while it works count as one.
#[derive(Default)]
pub struct Notifier {
    is_notified: Mutex<bool>,
    changed: Condvar,
}

impl Notifier {
    pub fn notify(&self) {
        let mut is_notified = self.is_notified.lock();
        if !std::mem::replace(&mut *is_notified, true) {
            self.changed.notify_one();
        }
    }

    pub fn wait(&self, at_most: Duration) {
        let mut is_notified = self.is_notified.lock();
        if !*is_notified {
            self.changed.wait_for(&mut is_notified, at_most);
        }
        *is_notified = false;
    }
}

impl Wake for Notifier {
    fn wake(self: Arc<Self>) {
        self.notify();
    }
}
