//! The routes by which workers receive and settle the records of a share group.
//!
//! The node that gets a request holds no locks: it acts for the caller at the leaders, so any node can settle what another
//! has received.

pub(super) mod depth;
pub(super) mod receive;
pub(super) mod settle;

use std::ops::RangeInclusive;
use std::time::Duration;

use axum::http::StatusCode;
use highwater_client::queue::Queue;
use highwater_kafka::api::limits::QUEUE_LOCK_MS;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::queue::QUEUES_OFF;
use highwater_services::security::access::Resource;
use serde_json::Value;

use super::caller::Caller;
use super::error::HttpError;
use super::kept::Kept;
use crate::http::limits::{HTTP_GROUP_BYTES, HTTP_QUEUE_TIME, HTTP_QUEUES};

/// A cache of the queue clients of recent callers, with their connections to the leaders.
pub(super) struct KeptQueues(Kept<QueueKey, Queue>);

#[derive(Clone, PartialEq, Eq, Hash)]
struct QueueKey {
    principal: String,
    token_groups: TokenGroups,
    host: String,
    group: String,
}

impl KeptQueues {
    pub(super) fn new() -> Self {
        Self(Kept::new(HTTP_QUEUE_TIME))
    }

    async fn get(&self, caller: &Caller, group: &str) -> Result<Queue, HttpError> {
        // Each idle connection to another node counts as a request.
        if !caller.port.budget.has_plenty_for_http() {
            self.0.clear();
            return Ok(caller.client().await?.queue(group));
        }

        let principal = caller.session.principal.clone();
        let host = caller.session.host.clone();
        let token_groups = caller.session.token_groups.clone();
        let key = QueueKey { principal, token_groups, host, group: group.to_owned() };
        if let Some(known) = self.0.get(&key) {
            return Ok(known);
        }

        let queue = caller.client().await?.queue(group);
        self.0.keep(key.clone(), &queue, HTTP_QUEUES);
        // Workers that arrive together have to get the same queue, in which they share their wait.
        Ok(self.0.get(&key).unwrap_or(queue))
    }
}

/// Checks the name of a group, that the caller may use it, and that the cluster has queues.
fn check_group(caller: &Caller, key: ApiKey, group: &str) -> Result<(), HttpError> {
    if !(1..=HTTP_GROUP_BYTES).contains(&group.len()) {
        let bytes = group.len();
        return Err(HttpError::invalid(format!(
            "the name of the group has {bytes} bytes: write 1 to {HTTP_GROUP_BYTES}"
        )));
    }
    caller.require(key, Operation::Read, Resource::Group(group))?;

    // The leaders cannot say so while they run an older release.
    if caller.server.image().share_version() == 0 {
        let error = HttpError::new(ErrorCode::UnsupportedVersion, QUEUES_OFF);
        return Err(HttpError { status: StatusCode::SERVICE_UNAVAILABLE, ..error });
    }
    Ok(())
}

/// Parses a field that is a whole number. The parser's own error would not name the field.
fn number(name: &str, value: Option<Value>, limits: RangeInclusive<u64>) -> Result<Option<u64>, HttpError> {
    let Some(value) = value else { return Ok(None) };
    if let Some(number) = value.as_u64()
        && limits.contains(&number)
    {
        return Ok(Some(number));
    }

    let value = value.to_string();
    let (lowest, highest) = limits.into_inner();
    Err(HttpError::invalid(format!("{name} is {value:.30}: write a whole number from {lowest} to {highest}")))
}

fn lock_time(value: Option<Value>) -> Result<Option<Duration>, HttpError> {
    Ok(number("lock_ms", value, QUEUE_LOCK_MS)?.map(Duration::from_millis))
}
