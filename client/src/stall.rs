//! Logs the waits and retries that have no time limit, once they take long.

use std::convert::Infallible;
use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::cluster::Client;

/// Time without progress after which an activity counts as stalled. An election or a usual rebalance is shorter.
pub(crate) const STALL_TIME: Duration = Duration::from_secs(10);
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Why one activity makes no progress, and since when.
#[derive(Debug, Default)]
pub(crate) struct Stall(Mutex<Option<StallState>>);

#[derive(Debug)]
struct StallState {
    since: Instant,
    reason: String,
    logged_at: Option<Instant>,
}

impl Stall {
    /// Records that there has been no progress since `since`, unless an earlier call has already set the start of the
    /// stall. Logs a rate-limited warning if the stall has lasted long.
    pub(crate) fn note(&self, client: &Client, since: Instant, reason: String) {
        let mut state = self.0.lock();
        let state = state.get_or_insert(StallState { since, reason: String::new(), logged_at: None });
        state.reason = reason;

        let duration = state.since.elapsed();
        let is_due = duration >= STALL_TIME && state.logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL);
        // A node reports its own troubles, and would repeat them for each of its callers.
        if is_due && !client.is_embedded() {
            state.logged_at = Some(Instant::now());
            tracing::warn!(seconds = duration.as_secs(), reason = %state.reason, "the client is still waiting");
        }
    }

    /// Updates the stall from the start time and the reason of the longest current wait. If there is no wait, or it is
    /// still short, the stall ends.
    pub(crate) fn note_longest(&self, client: &Client, wait: Option<(Instant, String)>) {
        match wait {
            Some((since, reason)) if since.elapsed() >= STALL_TIME => self.note(client, since, reason),
            _ => self.end(),
        }
    }

    /// Ends the stall, because the activity has made progress.
    pub(crate) fn end(&self) {
        let state = self.0.lock().take();
        if let Some(StallState { reason, logged_at: Some(_), .. }) = state {
            tracing::info!(%reason, "the client is no longer waiting");
        }
    }

    /// Returns why there was no progress for a long time, if that is so.
    pub(crate) fn reason(&self) -> Option<String> {
        let state = self.0.lock();
        state.as_ref().filter(|state| state.since.elapsed() >= STALL_TIME).map(|state| state.reason.clone())
    }

    /// Awaits `work`, and records a stall with this reason for as long as `work` is overdue.
    pub(crate) async fn during<T>(
        &self,
        client: &Client,
        reason: impl Fn() -> String,
        work: impl Future<Output = T>,
    ) -> T {
        tokio::select! {
            biased;
            output = work => output,
            never = self.keep_noting(client, reason) => match never {},
        }
    }

    async fn keep_noting(&self, client: &Client, reason: impl Fn() -> String) -> Infallible {
        let since = Instant::now();
        loop {
            sleep(STALL_TIME).await;
            self.note(client, since, reason());
        }
    }

    /// Records a stall for as long as one of these subscribed topics does not exist, and returns once all do. A group
    /// accepts a subscription to any name, even a misspelt one.
    pub(crate) async fn until_topics_exist(&self, client: &Client, group: &str, topics: impl Fn() -> Vec<String>) {
        let since = Instant::now();
        loop {
            sleep(STALL_TIME).await;
            let mut unknown = topics();
            unknown.retain(|topic| client.cached_partition_count(topic).is_none());
            if unknown.is_empty() {
                return self.end();
            }

            let names: Vec<&str> = unknown.iter().map(String::as_str).collect();
            let Ok((_, errors)) = client.refresh_metadata(Some(&names), false).await else { continue };
            if let Some((topic, _)) = errors.iter().find(|(_, code)| *code == ErrorCode::UnknownTopicOrPartition) {
                self.note(client, since, format!("topic {topic} of group {group} does not exist: create it"));
            }
        }
    }
}
