//! Logins in the controller's log.

use prost::Message;

/// One login. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoredLogin {
    /// A digest of the cookie.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The name of the user.
    #[prost(string, tag = "2")]
    pub user: String,
    /// A digest of the cookie and the user's password, with which the login ends.
    #[prost(bytes = "vec", tag = "3")]
    pub password_check: Vec<u8>,
    /// When it ends, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub ends_ms: i64,
    /// The groups in the user's token.
    #[prost(string, repeated, tag = "5")]
    pub token_groups: Vec<String>,
    /// Whether the user is in no others.
    #[prost(bool, tag = "6")]
    pub has_all_groups: bool,
    /// What people call the user, if the identity provider has said that.
    #[prost(string, optional, tag = "7")]
    pub name: Option<String>,
    /// With this, the identity provider can move `ends_ms`.
    #[prost(message, optional, tag = "8")]
    pub renewal: Option<Renewal>,
}

/// What renews a login. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Renewal {
    /// The refresh token, encrypted with a key that only the cookie has.
    #[prost(bytes = "vec", tag = "1")]
    pub sealed_token: Vec<u8>,
    /// When the login ends in any case, in ms since 1970.
    #[prost(int64, tag = "2")]
    pub last_ms: i64,
    /// Counts the updates.
    #[prost(uint64, tag = "3")]
    pub version: u64,
    /// Until then, only one node asks the provider. Providers end a login whose refresh token is used twice.
    #[prost(int64, tag = "4")]
    pub claimed_until_ms: i64,
}

/// A step of a renewal. It has only what changes, because the controller's log keeps it. Fields may be added, but never changed or
/// removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LoginUpdate {
    /// That of the login.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The [`Renewal::version`] that it follows.
    #[prost(uint64, tag = "2")]
    pub version: u64,
    /// See [`Renewal::claimed_until_ms`].
    #[prost(int64, tag = "3")]
    pub claimed_until_ms: i64,
    /// See [`StoredLogin::ends_ms`].
    #[prost(int64, optional, tag = "4")]
    pub ends_ms: Option<i64>,
    /// See [`Renewal::sealed_token`].
    #[prost(bytes = "vec", optional, tag = "5")]
    pub sealed_token: Option<Vec<u8>>,
    /// These count only together with `has_all_groups`.
    #[prost(string, repeated, tag = "6")]
    pub token_groups: Vec<String>,
    /// Is there if the groups have changed.
    #[prost(bool, optional, tag = "7")]
    pub has_all_groups: Option<bool>,
}

impl StoredLogin {
    /// Returns when it ends in any case.
    pub fn last_ms(&self) -> i64 {
        self.renewal.as_ref().map_or(self.ends_ms, |renewal| renewal.last_ms)
    }
}
