//! Reads of entries that may have to wait for the disk. They run on threads of their own, without a replica's lock.

use std::collections::VecDeque;

use parking_lot::Mutex;

use crate::base::outbox::Outbox;

/// A deferred disk read of entries for a lagging follower. It returns the entries, ready to be delivered to the leading
/// replica.
pub(crate) type ColdRead = Box<dyn FnOnce() -> ColdEntries + Send>;

type Delivery = Box<dyn FnOnce(&mut dyn Outbox) + Send>;

/// Entries that were read for followers which lag.
pub struct ColdEntries(pub(crate) Delivery);

impl ColdEntries {
    /// Passes the entries to their replica, which sends them if it still leads.
    pub fn deliver(self, outbox: &mut dyn Outbox) {
        (self.0)(outbox);
    }
}

/// The queue of disk reads for lagging followers, oldest first.
#[derive(Default)]
pub(crate) struct ColdReads(Mutex<VecDeque<ColdRead>>);

impl ColdReads {
    pub(crate) fn push(&self, read: ColdRead, outbox: &mut dyn Outbox) {
        self.0.lock().push_back(read);
        outbox.notify_reader();
    }

    /// Drops all waiting reads without running them.
    pub(crate) fn abandon(&self) {
        let _waiting = std::mem::take(&mut *self.0.lock());
    }

    pub(crate) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Runs the oldest read.
    pub(crate) fn read_next(&self) -> Option<ColdEntries> {
        let read = self.0.lock().pop_front()?;
        Some(read())
    }
}
