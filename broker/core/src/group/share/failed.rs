//! Reports the failed records that queues keep, for `dead-letter`, health and mirrors.

use highwater_protocol::ids::PartitionId;

use super::queues::GroupQueues;
use crate::controller::image::Image;
use crate::controller::subscriptions::{Exhausted, Subscription};
use crate::group::{GroupMachine, ReportedFailures};
use crate::queue::{FailedRange, shorten};

/// The failure reason that is reported for a record that has no attempts left, but that its subscription keeps
/// retrying.
const BLOCKING: &str = "no attempts left: the subscription is blocked, and keeps retrying";

impl GroupMachine {
    /// Returns the failed records of each queue of a group. Older ranges are merged so that all queues together fit
    /// into `max_bytes`.
    pub(in crate::group) fn report_failures(&self, id: &str, max_bytes: usize, image: &Image) -> Vec<ReportedFailures> {
        let queues = self.queues_of(id);
        let bytes_each = queues.bytes_per_failed_queue(max_bytes);
        let subscription = image.subscription(id);

        let mut reports = Vec::new();
        for topic in queues.topics().filter_map(|topic_id| image.topic_by_id(topic_id)) {
            for partition in queues.partitions(topic.id) {
                let ranges = shorten(queues.failed(partition), bytes_each);
                let blocking = subscription.map(|subscription| blocking(subscription, queues, partition));
                let blocking = blocking.unwrap_or_default();
                if ranges.is_empty() && blocking.is_empty() {
                    continue;
                }
                reports.push(ReportedFailures {
                    group: id.to_owned(),
                    topic: topic.name.clone(),
                    partition,
                    leader_epoch: queues.state(partition).epoch,
                    ranges,
                    blocking,
                });
            }
        }
        reports
    }

    /// Returns a summary of each queue that has failed records, in all groups. Each queue's failed records are merged
    /// into one range.
    pub(in crate::group) fn summarize_failures(&self, image: &Image) -> Vec<ReportedFailures> {
        let ids = self.queues.ids().filter(|id| self.queues_of(id).failed_queues() > 0);
        ids.flat_map(|id| self.report_failures(id, 0, image)).collect()
    }
}

/// Returns the records that have no attempts left, and that a subscription retries nevertheless.
fn blocking(subscription: &Subscription, queues: GroupQueues<'_>, partition: PartitionId) -> Vec<FailedRange> {
    let Ok(settings) = &subscription.settings else { return Vec::new() };
    if settings.exhausted != Exhausted::Block {
        return Vec::new();
    }

    let mut ranges = Vec::new();
    for range in queues.state(partition).unfinished {
        if range.dead.is_none() && settings.retry.is_exhausted(range.attempts) {
            ranges.push(FailedRange {
                first: range.first,
                last: range.last,
                attempts: range.attempts,
                reason: BLOCKING.to_owned(),
                ..FailedRange::default()
            });
        }
    }
    ranges
}
