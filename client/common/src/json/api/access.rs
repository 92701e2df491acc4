//! Sessions and tickets.

use serde::Serialize;

/// Who the caller is.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Session {
    pub user: String,
    pub logged_in: bool,
    /// Whether the HTTP port lets the caller change things. ACLs may still deny that.
    pub may_change: bool,
    /// What people call the user, if the identity provider has said that. It is only for display.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// With `sso.groups.claim`: the groups in the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token_groups: Option<Vec<String>>,
    /// With `sso.groups.claim`: false if that claim is missing or cut.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_all_groups: Option<bool>,
    /// For the header `X-CSRF-Token`, if the caller has a cookie.
    pub csrf: Option<String>,
}

/// A login that fits into a URL, and only reads some topics.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ticket {
    pub ticket: String,
    /// Milliseconds since 1970.
    pub expires: i64,
}
