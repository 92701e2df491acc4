//! The status of a consumer group's worker.

use std::sync::Arc;

use super::Worker;
use crate::admin::OffsetQuery;
use crate::group::Group;
use crate::read_options::StartFrom;
use crate::supervision::{LAG_INTERVAL, RunningCall, WorkerStatus};

impl Worker {
    pub(super) fn status(&self) -> WorkerStatus {
        let Group { shared, stall, missing_topic, .. } = &*self.group;
        let oldest_call = self.backlog.oldest_running().map(|(started, slot, offset)| RunningCall {
            partition: shared.partitions.lock()[slot].name(),
            offset,
            duration: started.elapsed(),
        });
        let problem = [missing_topic, stall, &shared.fetch_stall].into_iter().find_map(|stall| stall.reason());
        WorkerStatus { lag: self.lag(), running_calls: self.tasks.len(), oldest_call, problem }
    }

    fn lag(&self) -> Option<u64> {
        let states = self.group.shared.partitions.lock();
        let mut lag = None;
        for slot in self.owned.values().chain(&self.blocked) {
            let state = &states[*slot];
            if state.delivered < 0 {
                return None;
            }
            let end = state.end?;
            let unread = end.saturating_sub(state.delivered).max(0).unsigned_abs();
            // The backlog of a blocked partition is that of an earlier assignment.
            let unfinished = if self.blocked.contains(slot) { 0 } else { self.backlog.count_unfinished(*slot) };
            *lag.get_or_insert(0) += unread + unfinished as u64;
        }
        lag
    }
}

/// Periodically looks up the end offsets of the owned partitions, to keep their lag up to date. Fetch responses are not
/// enough, because a partition with a large backlog is not fetched.
pub(super) async fn watch_ends(group: Arc<Group>) {
    let admin = group.client.admin().isolation(group.settings.isolation);
    loop {
        tokio::time::sleep(LAG_INTERVAL).await;
        let mut lookups = Vec::new();
        for state in group.shared.partitions.lock().iter() {
            if state.is_owned && state.waiting_since.is_none() {
                lookups.push(OffsetQuery::new(state.topic.to_string(), state.partition, StartFrom::Latest));
            }
        }
        if lookups.is_empty() {
            continue;
        }

        // The fetcher and the member report a cluster that does not answer.
        let ends = admin.list_offsets_each(&lookups).await.unwrap_or_default();
        for end in ends.into_iter().flatten() {
            let _revoked = group.shared.update(&end.topic, end.partition, |state| state.end = Some(end.offset));
        }
    }
}
