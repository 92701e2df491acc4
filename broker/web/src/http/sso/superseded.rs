//! Sessions whose refresh token a newer login has replaced. Dex keeps only one for each user and client.
//!
//! Such a session is not renewed any more. It lasts until its time is over, or until the provider ends a newer one.

use std::sync::Arc;

use highwater_core::controller::logins::{LoginUpdate, StoredLogin};
use highwater_features::server::Server;

use crate::http::browser_sessions::BrowserSessions;

/// Part of what Dex says about a refresh token that it has replaced or revoked.
const UNKNOWN_TOKEN: &str = "already been claimed by another client";

/// Marks the older sessions of a user who has just logged in as superseded, so that they are no longer renewed and stay
/// valid after a logout of the new session.
pub(super) async fn keep_older(sessions: &BrowserSessions, server: &Arc<Server>, user: &str) {
    let mut older = sessions_of(server, user);
    let Some(newest) = older.pop() else { return };
    for stored in older.iter().filter(|stored| !is_superseded(stored)) {
        let Some(renewal) = &stored.renewal else { continue };
        let mut update = LoginUpdate { id: stored.id.clone(), version: renewal.version, ..LoginUpdate::default() };
        supersede(stored, &newest, &mut update);
        // If this fails, the next renewal of that session does it.
        drop(sessions.update(server, update).await);
    }
}

/// Marks a session as superseded if its renewal was rejected because a newer login has replaced its refresh token.
/// Returns `false` if no newer login explains `reason`.
pub(super) fn keep(server: &Server, stored: &StoredLogin, reason: &str, update: &mut LoginUpdate) -> bool {
    let Some(newest) = sessions_of(server, &stored.user).pop() else { return false };
    let is_replaced = reason.contains(UNKNOWN_TOKEN) && newest.last_ms() > stored.last_ms();
    if is_replaced {
        supersede(stored, &newest, update);
    }
    is_replaced
}

/// Ends the user's superseded sessions that are older than the session `ended`, which the identity provider has ended.
pub(super) async fn end_older(sessions: &BrowserSessions, server: &Arc<Server>, ended: &StoredLogin) {
    for stored in sessions_of(server, &ended.user) {
        if is_superseded(&stored) && stored.last_ms() < ended.last_ms() {
            drop(sessions.end_by_id(server, &stored.id).await);
        }
    }
}

fn supersede(stored: &StoredLogin, newest: &StoredLogin, update: &mut LoginUpdate) {
    update.ends_ms = Some(stored.last_ms());
    update.token_groups.clone_from(&newest.token_groups);
    update.has_all_groups = Some(newest.has_all_groups);
}

/// Whether a session is no longer renewed, because a newer login has replaced its refresh token. This is also true of
/// any other session after its last renewal.
fn is_superseded(stored: &StoredLogin) -> bool {
    stored.ends_ms == stored.last_ms()
}

/// Returns the sessions of a user that began with a refresh token, the oldest first.
fn sessions_of(server: &Server, user: &str) -> Vec<StoredLogin> {
    let image = server.image();
    let own_logins = server.security().own_logins().lock();
    let all = image.logins.iter().chain(own_logins.iter());
    let mut sessions: Vec<_> = all.filter(|login| login.user == user && login.renewal.is_some()).cloned().collect();
    sessions.sort_by_key(StoredLogin::last_ms);
    sessions
}
