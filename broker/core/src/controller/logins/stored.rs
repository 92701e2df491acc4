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
    /// A digest of the cookie and the user's password, so that the login ends when the password changes.
    #[prost(bytes = "vec", tag = "3")]
    pub password_check: Vec<u8>,
    /// When the login expires unless it is renewed, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub ends_ms: i64,
    /// The groups in the user's token.
    #[prost(string, repeated, tag = "5")]
    pub token_groups: Vec<String>,
    /// Whether `token_groups` lists all groups of the user.
    #[prost(bool, tag = "6")]
    pub has_all_groups: bool,
    /// The user's display name, if the identity provider has sent one.
    #[prost(string, optional, tag = "7")]
    pub name: Option<String>,
    /// The data for renewing the login at the identity provider, which extends `ends_ms`.
    #[prost(message, optional, tag = "8")]
    pub renewal: Option<Renewal>,
}

/// The data for renewing a login at the identity provider. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Renewal {
    /// The refresh token, encrypted with a key that only the cookie has.
    #[prost(bytes = "vec", tag = "1")]
    pub sealed_token: Vec<u8>,
    /// When the login ends in any case, in ms since 1970.
    #[prost(int64, tag = "2")]
    pub last_ms: i64,
    /// Number of [`LoginUpdate`]s that were applied to the login.
    #[prost(uint64, tag = "3")]
    pub version: u64,
    /// Until this time, only the node that has claimed the renewal contacts the provider. Providers end a login whose
    /// refresh token is used twice.
    #[prost(int64, tag = "4")]
    pub claimed_until_ms: i64,
}

/// A step of a renewal. It has only what changes, because the controller's log keeps it. Fields may be added, but never
/// changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LoginUpdate {
    /// The id of the login to update.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The [`Renewal::version`] that the login must have for the update to apply.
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
    /// The new groups of the user's token. They are ignored unless `has_all_groups` is set.
    #[prost(string, repeated, tag = "6")]
    pub token_groups: Vec<String>,
    /// The new [`StoredLogin::has_all_groups`], or `None` if the groups have not changed.
    #[prost(bool, optional, tag = "7")]
    pub has_all_groups: Option<bool>,
}

impl StoredLogin {
    /// Returns when the login ends even if it keeps being renewed, in ms since 1970.
    pub fn last_ms(&self) -> i64 {
        self.renewal.as_ref().map_or(self.ends_ms, |renewal| renewal.last_ms)
    }
}
