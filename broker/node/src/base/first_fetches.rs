//! Where the consumers of a partition began to read. Until a group commits, nothing else tells a consumer that hangs at
//! an old record from one that waits at the end.

use std::sync::Weak;

use highwater_core::group::ClientDigest;
use highwater_protocol::ids::Offset;
use parking_lot::Mutex;

use crate::limits::FIRST_FETCHES;

/// The first fetch of each open connection.
#[derive(Default)]
pub struct FirstFetches(Mutex<Vec<FirstFetch>>);

struct FirstFetch {
    /// Lives as long as the connection.
    connection: Weak<dyn Send + Sync>,
    client: ClientDigest,
    offset: Offset,
}

impl FirstFetches {
    /// Records the offset of a connection's first fetch. Does nothing if the connection has fetched before, or the
    /// table is full.
    pub fn note(&self, connection: Weak<dyn Send + Sync>, offset: Offset, client: impl FnOnce() -> ClientDigest) {
        let mut fetches = self.0.lock();
        if fetches.iter().any(|fetch| fetch.connection.ptr_eq(&connection)) {
            return;
        }
        fetches.retain(FirstFetch::is_connected);
        if fetches.len() < FIRST_FETCHES {
            fetches.push(FirstFetch { connection, client: client(), offset });
        }
    }

    /// Returns the lowest offset at which an open connection of a client began to fetch, or 0 if it has not fetched.
    /// Returns `None` if the client is not listed and the table is full, so that its fetch may not have been recorded.
    pub(crate) fn start_of(&self, client: ClientDigest) -> Option<Offset> {
        let mut fetches = self.0.lock();
        fetches.retain(FirstFetch::is_connected);
        let offsets = fetches.iter().filter(|fetch| fetch.client == client).map(|fetch| fetch.offset);
        offsets.min().or((fetches.len() < FIRST_FETCHES).then_some(Offset(0)))
    }
}

impl FirstFetch {
    fn is_connected(&self) -> bool {
        self.connection.strong_count() > 0
    }
}
