//! Users, ACLs and quotas in the controller's log. Fields may be added, but never changed or removed.

use std::fmt;

use prost::Message;

/// A quota of a user, a client id, both, or an address. Without a value it is removed.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct QuotaChange {
    #[prost(message, optional, tag = "1")]
    pub(in crate::controller) user: Option<QuotaSubject>,
    #[prost(message, optional, tag = "2")]
    pub(in crate::controller) client_id: Option<QuotaSubject>,
    #[prost(message, optional, tag = "3")]
    pub(in crate::controller) ip: Option<QuotaSubject>,
    #[prost(string, tag = "4")]
    pub(in crate::controller) key: String,
    #[prost(double, optional, tag = "5")]
    pub(in crate::controller) value: Option<f64>,
}

/// A name, or the default if there is none.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct QuotaSubject {
    #[prost(string, optional, tag = "1")]
    pub(in crate::controller) name: Option<String>,
}

/// The cluster's secret.
#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub(in crate::controller) struct SecretChange {
    #[prost(bytes = "vec", tag = "1")]
    pub(in crate::controller) bytes: Vec<u8>,
}

impl fmt::Debug for SecretChange {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("(secret)")
    }
}

#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub(in crate::controller) struct CredentialChange {
    #[prost(string, tag = "1")]
    pub(in crate::controller) user: String,
    #[prost(int32, tag = "2")]
    pub(in crate::controller) mechanism: i32,
    #[prost(bytes = "vec", tag = "3")]
    pub(in crate::controller) salt: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    pub(in crate::controller) stored_key: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    pub(in crate::controller) server_key: Vec<u8>,
    #[prost(int32, tag = "6")]
    pub(in crate::controller) iterations: i32,
    /// In snapshots and rotations only: the epoch in which the credential was created.
    #[prost(uint64, tag = "7")]
    pub(in crate::controller) since: u64,
}

/// Omits the keys, which must never be printed.
impl fmt::Debug for CredentialChange {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { user, mechanism, iterations, since, .. } = self;
        write!(
            to,
            "CredentialChange {{ user: {user:?}, mechanism: {mechanism}, iterations: {iterations}, since: {since} }}"
        )
    }
}

#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct CredentialRemovedChange {
    #[prost(string, tag = "1")]
    pub(in crate::controller) user: String,
    #[prost(int32, tag = "2")]
    pub(in crate::controller) mechanism: i32,
}

/// The old password that a user keeps beside the new one.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct RotationChange {
    #[prost(string, tag = "1")]
    pub(in crate::controller) user: String,
    /// The credentials of the old password, without the user's name.
    #[prost(message, repeated, tag = "2")]
    pub(in crate::controller) old: Vec<CredentialChange>,
    #[prost(int64, tag = "3")]
    pub(in crate::controller) started_ms: i64,
    #[prost(int64, tag = "4")]
    pub(in crate::controller) ends_ms: i64,
}

/// An ACL rule as the controller's log stores it, with Kafka's numeric codes for its enums.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct AclChange {
    #[prost(int32, tag = "1")]
    pub(in crate::controller) resource_type: i32,
    #[prost(string, tag = "2")]
    pub(in crate::controller) resource_name: String,
    #[prost(int32, tag = "3")]
    pub(in crate::controller) pattern_type: i32,
    #[prost(string, tag = "4")]
    pub(in crate::controller) principal: String,
    #[prost(string, tag = "5")]
    pub(in crate::controller) host: String,
    #[prost(int32, tag = "6")]
    pub(in crate::controller) operation: i32,
    #[prost(int32, tag = "7")]
    pub(in crate::controller) permission: i32,
}

/// A member that is added or removed. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct MemberChange {
    #[prost(string, tag = "1")]
    pub(in crate::controller) group: String,
    #[prost(string, tag = "2")]
    pub(in crate::controller) principal: String,
    #[prost(bool, tag = "3")]
    pub(in crate::controller) is_removed: bool,
    /// The id of the cluster from which a mirror has copied this member. It is empty if an administrator has added the
    /// member.
    #[prost(string, tag = "4")]
    pub(in crate::controller) source: String,
}
