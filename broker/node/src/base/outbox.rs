//! Actions to run once all locks are released.

use std::sync::Arc;

use crate::base::fetch_waiters::FetchWaiter;

/// An action that wakes somebody, such as sending a finished reply.
pub type DeferredAction = Box<dyn FnOnce() + Send>;

/// How soon changes have to be flushed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Urgency {
    /// The flush may wait briefly for more changes of the same kind.
    CanWait,
    /// The flush should start at once.
    #[default]
    Urgent,
}

/// Collects, under a replica's lock, what the caller does after unlocking. No method blocks or wakes anybody.
pub trait Outbox {
    /// Changes wait for [`Node::flush`](crate::Node::flush).
    fn notify_flusher(&mut self, urgency: Urgency);
    /// Runs an action once no lock is held.
    fn run_later(&mut self, reply: DeferredAction);
    /// A fetch has enough bytes, or one of its partitions stopped serving.
    fn wake(&mut self, waiter: Arc<FetchWaiter>);
    /// The controller's image changed, so [`Node::reconcile`](crate::Node::reconcile) has work.
    fn image_changed(&mut self);
    /// Background work waits for [`Node::maintain`](crate::Node::maintain).
    fn notify_maintenance(&mut self);
    /// Reads wait for [`Node::read_cold_entries`](crate::Node::read_cold_entries).
    fn notify_reader(&mut self);
    /// Frames wait in [`Node::peer_queue`](crate::Node::peer_queue) of this node.
    fn notify_peer(&mut self, node_id: i32);
    /// Signals that requests to other nodes are ready in [`Node::take_requests`](crate::Node::take_requests).
    fn notify_requests(&mut self);
}
