//! Recognizes delayed requests of clients that keep their epoch from one transaction to the next.
//!
//! Nothing in such a request says which transaction it means. But a client closes its connection before it repeats a
//! request. So what arrives on an older connection than the last change of the id may be delayed. A new leader does not
//! know the last connection, and accepts only those that were opened after its election. A live client connects again
//! and repeats its request.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_protocol::ids::Monotonic;

/// A client's connection to this node. Newer connections compare as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Connection {
    /// When the node accepted it.
    pub opened: Monotonic,
    /// Orders the connections of one millisecond.
    pub number: u64,
}

/// For each transactional id, the connection whose request last changed it in this term.
#[derive(Default)]
pub(super) struct Connections {
    elected: Monotonic,
    last_used: BTreeMap<Arc<str>, Connection>,
}

impl Connections {
    pub(super) fn since(elected: Monotonic) -> Self {
        Self { elected, last_used: BTreeMap::new() }
    }

    /// Whether a request on this connection may be a delayed one, which the client has already repeated on a newer
    /// connection.
    pub(super) fn is_outdated(&self, id: &str, connection: Connection) -> bool {
        self.last_used.get(id).map_or(connection.opened < self.elected, |last| connection < *last)
    }

    pub(super) fn note(&mut self, id: &Arc<str>, connection: Connection) {
        self.last_used.insert(Arc::clone(id), connection);
    }

    pub(super) fn forget(&mut self, id: &str) {
        self.last_used.remove(id);
    }
}
