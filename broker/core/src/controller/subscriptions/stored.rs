//! A subscription in the controller's log. Fields may be added, but never changed or removed.

use std::collections::BTreeMap;
use std::fmt;

use prost::{Enumeration, Message};

/// A new or changed subscription.
#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub(in crate::controller) struct SubscriptionChange {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(bytes = "vec", tag = "2")]
    pub(super) id: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub(super) revision: u64,
    #[prost(bool, tag = "4")]
    pub(super) is_paused: bool,
    #[prost(btree_map = "string, string", tag = "5")]
    pub(super) settings: BTreeMap<String, String>,
    #[prost(string, tag = "6")]
    pub(super) principal: String,
    #[prost(string, tag = "7")]
    pub(super) address: String,
    #[prost(bool, tag = "8")]
    pub(super) is_administrator: bool,
    #[prost(message, repeated, tag = "9")]
    pub(super) starts: Vec<TopicStarts>,
    #[prost(string, optional, tag = "10")]
    pub(super) replaced_secret: Option<String>,
    #[prost(int64, tag = "11")]
    pub(super) replaced_secret_until_ms: i64,
    #[prost(string, repeated, tag = "12")]
    pub(super) missing: Vec<String>,
    #[prost(enumeration = "OwnerState", tag = "13")]
    pub(super) owner_state: i32,
    #[prost(bool, tag = "14")]
    pub(super) has_token: bool,
    #[prost(bool, tag = "15")]
    pub(super) is_paused_by_deletion: bool,
}

/// Omits the secrets, which must never be printed.
impl fmt::Debug for SubscriptionChange {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, revision, .. } = self;
        write!(to, "SubscriptionChange {{ name: {name:?}, revision: {revision} }}")
    }
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct TopicStarts {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) topic_id: Vec<u8>,
    #[prost(int64, repeated, tag = "2")]
    pub(super) offsets: Vec<i64>,
}

/// A request to delete a subscription, on its way to the controller.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct DeletedSubscription {
    #[prost(string, tag = "1")]
    pub(in crate::controller) name: String,
    #[prost(bytes = "vec", tag = "2")]
    pub(in crate::controller) id: Vec<u8>,
}

/// Whether the owner of a subscription was deleted. A missing password does not say so: the user may have a certificate
/// or a token.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum OwnerState {
    /// The user became the owner before `highwater.version` 15.
    Unknown = 0,
    /// The owner was not deleted.
    Present = 1,
    /// The owner was deleted, which paused the subscription.
    Deleted = 2,
}
