//! A client's request to a node: in flight, answered, or lost.

use std::cell::RefCell;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;

use futures_util::FutureExt;
use highwater_node::ReplicaError;

/// How long a client waits for a response.
const PATIENCE_US: u64 = 5_000_000;

/// What a node returns for a request: a future response, or `None` if it has no such replica.
pub type FutureReply<T> = Option<Pin<Box<dyn Future<Output = Result<T, ReplicaError>>>>>;

/// Where the node puts it.
pub type Slot<T> = Rc<RefCell<Option<FutureReply<T>>>>;

/// A request that a client waits for.
pub struct PendingRequest<T> {
    slot: Slot<T>,
    /// The host, and the process on it that got the request.
    to: (usize, u64),
    since_us: u64,
    timeout_us: u64,
}

/// The state of a request.
pub enum Outcome<T> {
    /// No response yet.
    Waits,
    /// There is a response.
    Answered(Result<T, ReplicaError>),
    /// There will be no response: the process is gone, has no such replica, or the client has timed out.
    Lost,
}

impl<T> PendingRequest<T> {
    /// A request that was just sent.
    pub fn new(to: (usize, u64), now_us: u64) -> Self {
        Self { slot: Slot::default(), to, since_us: now_us, timeout_us: PATIENCE_US }
    }

    /// Lets the client wait for this long.
    pub(crate) fn with_timeout(self, timeout_us: u64) -> Self {
        Self { timeout_us, ..self }
    }

    /// Where the node puts its response.
    pub fn slot(&self) -> Slot<T> {
        Rc::clone(&self.slot)
    }

    /// The host that got the request.
    pub fn host(&self) -> usize {
        self.to.0
    }

    /// Returns the state of the request. If the process is gone, the response is lost.
    pub fn look(&mut self, lives: &[u64], now_us: u64) -> Outcome<T> {
        if lives.get(self.to.0) != Some(&self.to.1) || now_us > self.since_us + self.timeout_us {
            return Outcome::Lost;
        }
        match &mut *self.slot.borrow_mut() {
            None => Outcome::Waits,
            Some(None) => Outcome::Lost,
            Some(Some(reply)) => reply.now_or_never().map_or(Outcome::Waits, Outcome::Answered),
        }
    }
}
