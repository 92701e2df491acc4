//! A client as operators see it: a user with a client id at an address, however many connections it has.

use std::collections::BTreeMap;
use std::net::IpAddr;

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use parking_lot::Mutex;
use uuid::Uuid;

use super::limits::NAME_BYTES;
use super::series::Series;

/// The entry of a client in the table of [`Activity`](super::Activity).
pub struct ActiveClient {
    pub(super) name: ClientName,
    /// The name and version of the client's library, or nothing if it has not sent them.
    pub(super) software: Mutex<String>,
    /// `None` once the table has evicted this entry. Connections may still hold it.
    pub(super) history: Mutex<Option<Box<ClientHistory>>>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientName {
    pub(super) user: String,
    pub(super) client_id: String,
    pub(super) address: IpAddr,
}

/// What a client has done in the last minutes.
#[derive(Default)]
pub(super) struct ClientHistory {
    pub(super) all: Series,
    pub(super) topics: Details<Uuid>,
    pub(super) problems: Details<Problem>,
    /// When the log last had a line about a rejection of this client.
    pub(super) rejection_logged_ms: Option<u64>,
    /// When the log last had a line about the throttling of this client.
    pub(super) throttling_logged_ms: Option<u64>,
}

/// A client's usage, divided by some key. The boxes keep the nodes of the map small: most clients have one entry.
pub(super) type Details<K> = BTreeMap<K, Box<Series>>;

/// Something that keeps a client from doing what it wants.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Problem {
    /// An error in responses. `topic` is empty if the error is not about a topic.
    Error { api: ApiKey, code: ErrorCode, topic: String },
    /// Pauses because of the quota with this name.
    Throttled(&'static str),
}

impl ActiveClient {
    pub(super) fn new(name: ClientName) -> Self {
        Self { name, software: Mutex::default(), history: Mutex::new(Some(Box::default())) }
    }

    /// Whether this entry is still in the table, and belongs to this user and client id.
    pub fn is_current(&self, user: &str, client_id: &str) -> bool {
        self.name.client_id == cut(client_id, NAME_BYTES)
            && self.name.user == cut(user, NAME_BYTES)
            && self.history.lock().is_some()
    }

    /// Records the name and version of the client's library.
    pub fn set_software(&self, software: &str) {
        cut(software, NAME_BYTES).clone_into(&mut self.software.lock());
    }

    /// Takes the library from the entry that a connection had before. A connection names it only once.
    pub fn inherit_software(&self, earlier: &Self) {
        let software = earlier.software.lock().clone();
        if !software.is_empty() {
            self.set_software(&software);
        }
    }

    pub(super) fn weight(&self, now_ms: u64) -> u64 {
        self.history.lock().as_ref().map_or(0, |history| history.all.summary(now_ms).weight())
    }
}

impl ClientName {
    pub(super) fn new(user: &str, client_id: &str, address: IpAddr) -> Self {
        Self {
            user: cut(user, NAME_BYTES).to_owned(),
            client_id: cut(client_id, NAME_BYTES).to_owned(),
            address: address.to_canonical(),
        }
    }
}

/// Returns the whole characters in the first `bytes` of a text.
pub(super) fn cut(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

/// Whether an error means that the node rejects what a client does, and will do so again. Other errors are part of normal
/// operation, as after a change of leaders.
pub(super) fn is_rejection(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::CorruptMessage
            | ErrorCode::InvalidRecord
            | ErrorCode::InvalidTimestamp
            | ErrorCode::InvalidRequiredAcks
            | ErrorCode::InvalidTopicException
            | ErrorCode::MessageTooLarge
            | ErrorCode::RecordListTooLarge
            | ErrorCode::UnsupportedCompressionType
            | ErrorCode::PolicyViolation
            | ErrorCode::ThrottlingQuotaExceeded
            | ErrorCode::GroupMaxSizeReached
            | ErrorCode::InconsistentGroupProtocol
            | ErrorCode::InvalidSessionTimeout
            | ErrorCode::InvalidTransactionTimeout
            | ErrorCode::FencedInstanceId
            | ErrorCode::ProducerFenced
    )
}
