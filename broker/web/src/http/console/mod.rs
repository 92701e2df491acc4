//! The web console: its files under `/console/`, and the JSON routes under `/console/api/` that only they use. The
//! pages are in `broker/web/console`, and the structs of the responses in [`highwater_common::json::console`]. Records
//! are read and written through `/v1`, and schemas through the routes of the registry.
//!
//! The routes translate calls of the admin client that acts for the caller, so ACLs, quotas and the audit log treat the console
//! like any other client. Every GET only reads. Offsets are strings, because JavaScript rounds numbers above 2^53.

mod access;
mod allowed;
mod backups;
mod cluster;
mod dead_letters;
mod files;
mod groups;
mod history;
mod lag_history;
mod limits;
mod mirrors;
mod nodes;
mod progress;
mod subscriptions;
mod top;
mod topics;
mod transactions;

use std::collections::BTreeSet;

use axum::Router;
use axum::http::StatusCode;
use axum::response::Redirect;
use axum::routing::{delete, get, post};
use tokio::time::{Instant, timeout_at};

use super::Port;
use super::caller::Caller;
use super::error::HttpError;
use super::extract::{Json, Query, Sorted};

/// The answer of a route that reads.
type Answer<T> = Result<Json<Sorted<T>>, HttpError>;
/// The answer of a route that changes something.
type Changed = Result<StatusCode, HttpError>;

const DONE: Changed = Ok(StatusCode::NO_CONTENT);

/// Returns the routes, and starts to record the history for the charts.
pub(super) fn router(port: &Port) -> Router<Port> {
    tokio::spawn(history::record(port.clone()));
    tokio::spawn(lag_history::record(port.clone()));
    let api = Router::new()
        .route("/health", get(cluster::health))
        .route("/allowed", get(allowed::overview))
        .route("/subject", get(allowed::subject))
        .route("/top", get(top::describe))
        .route("/history", get(history::of_cluster))
        .route("/nodes", get(nodes::list))
        .route("/node", get(nodes::settings))
        .route("/moves", get(nodes::preview).post(nodes::start))
        .route("/events", get(cluster::events))
        .route("/topics", get(topics::list).post(topics::create).delete(topics::delete))
        .route("/partitions", get(topics::partitions).post(topics::add_partitions))
        .route("/partition-warnings", get(topics::partition_warnings))
        .route("/records", delete(topics::empty))
        .route("/settings", get(topics::settings).post(topics::change_setting))
        .route("/setting", get(topics::preview_setting))
        .route("/setting-warnings", get(topics::setting_warnings))
        .route("/groups", get(groups::list))
        .route("/group", get(groups::describe).delete(groups::delete))
        .route("/lag-history", get(lag_history::of_group))
        .route("/offsets", get(groups::preview_reset).post(groups::reset))
        .route("/group-settings", get(groups::settings).post(groups::change_setting))
        .route("/letters", get(dead_letters::list).post(dead_letters::resend))
        .route("/letter-topic", post(dead_letters::turn_on))
        .route("/subscriptions", get(subscriptions::list).post(subscriptions::create))
        .route("/subscription", get(subscriptions::describe).post(subscriptions::alter).delete(subscriptions::delete))
        .route("/pause", post(subscriptions::pause).delete(subscriptions::resume))
        .route("/replay", get(subscriptions::preview_replay).post(subscriptions::replay))
        .route("/backups", get(backups::list))
        .route("/restore", get(backups::preview_restore).post(backups::restore))
        .route("/mirrors", get(mirrors::list))
        .route("/mirror", get(mirrors::describe))
        .route("/transactions", get(transactions::list))
        .route("/transaction", get(transactions::describe).delete(transactions::abort))
        .route("/users", get(access::users).post(access::create_user).delete(access::delete_user))
        .route("/user-warnings", get(access::user_warnings))
        .route("/password", post(access::change_password))
        .route("/acls", get(access::acls).post(access::create_acl).delete(access::delete_acl))
        .route("/acl-warnings", get(access::acl_warnings))
        .route("/user-groups", get(access::user_groups))
        .route("/identity", get(access::identity))
        .route("/sessions", delete(access::end_sessions))
        .route("/rights", get(access::rights))
        .route("/limits", get(access::limits))
        .route("/quotas", get(access::quotas).post(access::change_quota));
    // All addresses are relative, so that a proxy may put a prefix before them.
    let start = get(async || Redirect::temporary("console/"));
    files::router().route("/", start.clone()).route("/console", start).nest("/console/api", api)
}

fn answer<T>(body: T) -> Answer<T> {
    Ok(Json(Sorted(body)))
}

/// Returns a required query parameter. Names are passed in the query, because a browser would resolve a group named
/// `..` in a path.
fn required<'a>(query: &'a Query, name: &str) -> Result<&'a str, HttpError> {
    query.get(name).ok_or_else(|| HttpError::invalid(format!("the query has no {name}")))
}

/// Waits until `deadline` for an optional part of a response. The error says why the part is missing.
async fn part<T>(
    deadline: Instant,
    what: &str,
    call: impl Future<Output = highwater_client::Result<T>>,
) -> Result<T, String> {
    match timeout_at(deadline, call).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no answer in time for {what}")),
    }
}

/// Returns an optional part of a response, or adds its error to `missing`.
fn note_missing<T>(part: Result<T, String>, missing: &mut BTreeSet<String>) -> Option<T> {
    match part {
        Ok(part) => Some(part),
        Err(why) => {
            missing.insert(why);
            None
        }
    }
}
