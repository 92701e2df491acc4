//! Renews a session at the identity provider, which so confirms its user and says the groups again.

use std::sync::Arc;
use std::time::Duration;

use highwater_common::sso::{IssuedTokens, RefreshError};
use highwater_core::controller::logins::{LoginUpdate, StoredLogin};
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::user_group::TokenGroups;
use tokio::time::timeout;

use super::{ConsoleSignOn, superseded};
use crate::http::browser_sessions::{BrowserSessions, NotUpdated};
use crate::http::error::HttpError;
use crate::http::limits::{REFRESH_TOKEN_BYTES, RENEWAL_CLAIM, RENEWAL_PATIENCE, RENEWAL_PAUSE, RENEWAL_TIME};
use crate::http::session_secret::SessionSecret;

/// Renews a session at the identity provider. On success, either the session is renewed, or another request is renewing
/// it.
pub(in crate::http) async fn renew(
    sessions: Arc<BrowserSessions>,
    server: Arc<Server>,
    secret: SessionSecret,
    stored: StoredLogin,
) -> Result<(), HttpError> {
    let renewal = stored.renewal.as_ref().expect("only such a session outlives its login");
    let claim = LoginUpdate {
        id: stored.id.clone(),
        version: renewal.version,
        claimed_until_ms: server.cluster().clocks().end_after(RENEWAL_CLAIM),
        ..LoginUpdate::default()
    };
    match sessions.update(&server, claim.clone()).await {
        Ok(()) => {}
        Err(NotUpdated::Outdated) => return Ok(()),
        Err(NotUpdated::NoController) => return Err(without_controller()),
    }

    let mut update = LoginUpdate { version: claim.version + 1, claimed_until_ms: 0, ..claim };
    let asked = timeout(RENEWAL_TIME, ask_provider(&server, &secret, &stored, &mut update)).await;
    let failure = match asked.unwrap_or_else(|_| Err(RefreshError::Failed("no answer in time".to_owned()))) {
        Ok(()) => None,
        Err(RefreshError::Failed(reason)) => Some(reason),
        Err(RefreshError::Rejected(reason)) if superseded::keep(&server, &stored, &reason, &mut update) => None,
        Err(RefreshError::Rejected(reason)) => {
            tracing::info!(user = stored.user, %reason, "the identity provider ended a session");
            // Even if this fails, the session lets nobody in: its time is over.
            drop(sessions.end(&server, &secret).await);
            superseded::end_older(&sessions, &server, &stored).await;
            return Err(HttpError::needs_login("the identity provider has ended the session: log in again"));
        }
    };

    // A failed renewal is stored too, because it may have used up the old refresh token.
    if failure.is_some() {
        update.claimed_until_ms = server.cluster().clocks().end_after(RENEWAL_PAUSE);
    }
    if let Err(NotUpdated::NoController) = sessions.update(&server, update).await {
        return Err(without_controller());
    }
    let Some(reason) = failure else { return Ok(()) };
    // Some providers answer for a removed user as if they were down, so the console has to offer a login in the end.
    if server.clock().earliest().0 - stored.ends_ms > RENEWAL_PATIENCE.as_millis() as i64 {
        return Err(HttpError::needs_login(format!("cannot renew the session: {reason}; log in again")));
    }
    Err(HttpError::new(ErrorCode::NetworkException, format!("cannot renew the session: {reason}")))
}

/// Refreshes a session's tokens at the identity provider. What the provider returns is added to `update`, even if a
/// later step fails.
async fn ask_provider(
    server: &Server,
    secret: &SessionSecret,
    stored: &StoredLogin,
    update: &mut LoginUpdate,
) -> Result<(), RefreshError> {
    let rejected = |why: &str| RefreshError::Rejected(why.to_owned());
    let console = ConsoleSignOn::of(server).map_err(|_| rejected("this node has no single sign-on"))?;
    let renewal_time = console.client.renewal_time.ok_or_else(|| rejected("this node renews no sessions"))?;
    let old_token = stored.renewal.as_ref().and_then(|renewal| secret.open(&renewal.sealed_token));
    let old_token = old_token.ok_or_else(|| rejected("its refresh token is damaged"))?;

    let provider = server.security().provider().discover(console.settings).await.map_err(RefreshError::Failed)?;
    let client_secret = tokio::task::block_in_place(|| console.client.secret()).map_err(RefreshError::Failed)?;
    let tokens = provider.client(&console.client.id, client_secret).refresh(&old_token, &console.client.scopes).await?;
    if let Some(token) = tokens.refresh_token.as_ref().filter(|token| **token != old_token) {
        if token.len() > REFRESH_TOKEN_BYTES {
            return Err(RefreshError::Rejected(format!("the refresh token has more than {REFRESH_TOKEN_BYTES} bytes")));
        }
        update.sealed_token = Some(secret.seal(token));
    }

    let lifetime = check_user(server, console, stored, &tokens, update).await?;
    update.ends_ms = Some(server.cluster().clocks().end_after(lifetime.min(renewal_time).max(RENEWAL_PAUSE)));
    Ok(())
}

/// Checks that refreshed tokens belong to the session's user, and adds the user's current groups to `update`. Returns
/// the lifetime of the new ID token, or `Duration::MAX` if the provider sent none.
async fn check_user(
    server: &Server,
    console: ConsoleSignOn<'_>,
    stored: &StoredLogin,
    tokens: &IssuedTokens,
    update: &mut LoginUpdate,
) -> Result<Duration, RefreshError> {
    let old_groups = TokenGroups::new(stored.token_groups.clone(), !stored.has_all_groups);
    let mut groups = TokenGroups::new(Vec::new(), true);
    let mut lifetime = Duration::MAX;
    if tokens.id_token.is_some() {
        let login;
        (login, lifetime) = console.login_of(server, tokens, None).await.map_err(RefreshError::Rejected)?;
        if login.user != stored.user {
            return Err(RefreshError::Rejected("the new ID token names another user".to_owned()));
        }
        groups = login.token_groups;
    }

    // A failure of UserInfo must neither take the groups away, nor leave the old ones.
    let are_unknown = |groups: &TokenGroups| groups.is_incomplete && groups.names.is_empty();
    if are_unknown(&groups) && !are_unknown(&old_groups) {
        let asked = server.security().provider().current_groups(console.settings, &tokens.access_token).await;
        groups = asked.map_err(RefreshError::Failed)?;
        if are_unknown(&groups) && tokens.id_token.is_none() {
            return Err(RefreshError::Rejected("only a new login tells the groups".to_owned()));
        }
    }
    if groups != old_groups {
        update.token_groups = groups.names.iter().cloned().collect();
        update.has_all_groups = Some(!groups.is_incomplete);
    }
    Ok(lifetime)
}

/// Returns the error for a session that cannot be renewed without a controller. It asks for a new login, which this
/// node can store on its own.
fn without_controller() -> HttpError {
    HttpError::needs_login("the session cannot be renewed while the cluster has no controller: log in again")
}
