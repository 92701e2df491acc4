//! `/v1/tickets`: a login that fits into a URL, because a page's `EventSource` cannot set headers. It only reads some topics.
//!
//! A ticket is signed with the cluster's secret, so every node accepts it and none has to remember it.

use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use highwater_common::json::api::Ticket;
use highwater_common::json::sorted;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::security::access::Resource;
use ring::hmac;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;

use super::caller::{Caller, check_for_login};
use super::error::HttpError;
use super::extract::{Json, Query, Sorted};
use super::limits::{HTTP_SESSION_TIME, TICKET_BYTES, TICKET_TOPICS};
use super::login::{HttpLogin, valid_stamps};
use super::{Port, browser};

const DEFAULT_SECONDS: u64 = 3600;

/// The signed content of a ticket, which is a login that fits into a URL and may only read some topics.
#[derive(Serialize, Deserialize)]
struct TicketClaims {
    user: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    topics: Vec<String>,
    ends_ms: i64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    groups: Vec<String>,
    /// Whether `groups` has all groups of the user. It is false for the tickets of older releases, so that they cannot
    /// escape a DENY for a group.
    #[serde(default)]
    has_all_groups: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TicketRequest {
    topics: Vec<String>,
    seconds: Option<u64>,
}

/// Handles `POST /v1/tickets`: issues a ticket with which the caller can read some topics.
pub(super) async fn create(
    caller: Caller,
    Json(request): Json<TicketRequest>,
) -> Result<Json<Sorted<Ticket>>, HttpError> {
    let server = &caller.server;
    let topics = request.topics;
    let seconds = request.seconds.unwrap_or(DEFAULT_SECONDS);
    let longest = HTTP_SESSION_TIME.as_secs();
    if !(1..=longest).contains(&seconds) {
        return Err(HttpError::invalid(format!("seconds is {seconds}: write 1 to {longest}")));
    }
    if !(1..=TICKET_TOPICS).contains(&topics.len()) {
        return Err(HttpError::invalid(format!("{} topics: name 1 to {TICKET_TOPICS}", topics.len())));
    }
    for topic in &topics {
        caller.require(ApiKey::Fetch, Operation::Read, Resource::Topic(topic))?;
    }

    let login = match &caller.login {
        Some(login) => login.clone(),
        // A node without logins ignores tickets. It issues them, so that a page needs no other code for it.
        None => HttpLogin {
            user: caller.name().to_owned(),
            name: None,
            token_groups: TokenGroups::default(),
            stamp: Vec::new(),
            password_use: None,
            ends_ms: None,
        },
    };
    let login = login.for_at_most(server, Duration::from_secs(seconds));
    let claims = TicketClaims {
        user: login.user,
        name: login.name,
        topics,
        ends_ms: login.ends_ms.unwrap_or_default(),
        groups: login.token_groups.names.iter().cloned().collect(),
        has_all_groups: !login.token_groups.is_incomplete,
    };
    let text = URL_SAFE_NO_PAD.encode(sorted(&claims).to_string());
    let ticket = format!("{text}.{}", signature(server, &login.stamp, &text)?);
    if ticket.len() > TICKET_BYTES {
        return Err(HttpError::invalid(format!(
            "the ticket would have {} bytes, and the limit is {TICKET_BYTES}: name fewer topics, or use a token with fewer groups",
            ticket.len()
        )));
    }
    Ok(Json(Sorted(Ticket { ticket, expires: claims.ends_ms })))
}

/// Signs a ticket's claims together with a digest of the user's password, so that a password change invalidates the
/// ticket.
fn signature(server: &Server, stamp: &[u8], claims: &str) -> Result<String, HttpError> {
    let no_secret = "the cluster has not stored its secret yet: try again";
    let secret = server.image().security.secret.clone();
    let secret = secret.ok_or_else(|| HttpError::new(ErrorCode::BrokerNotAvailable, no_secret))?;
    let key = hmac::Key::new(hmac::HMAC_SHA256, &secret.0);
    Ok(URL_SAFE_NO_PAD.encode(hmac::sign(&key, &[b"ticket ", stamp, claims.as_bytes()].concat())))
}

/// The caller of a route that reads records. It may have a ticket instead of another login.
pub(super) struct ReadingCaller {
    pub(super) caller: Caller,
    /// The topics that the caller's ticket allows, or `None` if it has no ticket.
    pub(super) topics: Option<Vec<String>>,
}

impl FromRequestParts<Port> for ReadingCaller {
    type Rejection = HttpError;

    async fn from_request_parts(request: &mut Parts, port: &Port) -> Result<Self, HttpError> {
        let server = port.server()?;
        let query = Query::of(request)?;
        let ticket = if server.config().identifies_clients() { query.get("ticket") } else { None };
        let Some(ticket) = ticket else {
            return Ok(Self { caller: Caller::from_request_parts(request, port).await?, topics: None });
        };
        browser::check(server.config(), request)?;
        let address = check_for_login(server, request)?;
        let Some((login, topics)) = verify(server, ticket) else {
            return Err(HttpError::needs_login(
                "the ticket is invalid or has expired: get another from POST /v1/tickets",
            ));
        };
        Ok(Self { caller: Caller::new(port, address, Some(login))?.sender_of(request), topics: Some(topics) })
    }
}

fn verify(server: &Server, ticket: &str) -> Option<(HttpLogin, Vec<String>)> {
    let (text, signed) = ticket.split_once('.')?;
    let TicketClaims { user, name, topics, ends_ms, groups, has_all_groups } =
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
    let stamp = valid_stamps(server, &user).into_iter().find(|stamp| {
        signature(server, stamp, text).is_ok_and(|expected| expected.as_bytes().ct_eq(signed.as_bytes()).into())
    })?;

    let token_groups = TokenGroups::new(groups, !has_all_groups);
    let login = HttpLogin { user, name, token_groups, stamp, password_use: None, ends_ms: Some(ends_ms) };
    login.is_valid(server).then_some((login, topics))
}
