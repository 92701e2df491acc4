//! How far a group has come in each partition, whatever its type. The lag is measured as for `/metrics`.

use highwater_client::admin::Admin;
use highwater_common::json::console::{self, GroupPartition};
use highwater_common::json::status::PartitionPosition;
use highwater_core::group::ReportedOffset;
use highwater_node::Lag;

use super::Caller;
use crate::metrics::lag;

/// A group's committed offset in a partition, or the start of its queue.
pub(super) struct GroupOffset {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) offset: i64,
    lag: LagSource,
}

enum LagSource {
    /// The lag is all records of the log from the offset on.
    Log,
    /// The lag is what the share group's coordinator reports, if it knows. The log would overstate it, because records
    /// after the start offset may be finished already.
    Queue(Option<i64>),
}

/// A group's total lag in some partitions, as a number of records and an age. Partitions whose lag is unknown are only
/// counted.
#[derive(Clone, Copy, Default)]
pub(super) struct Behind {
    pub(super) lag: console::Lag,
    pub(super) unknown_partitions: usize,
}

impl Behind {
    pub(super) fn add(&mut self, lag: Option<Lag>, now: i64) {
        let Some(Lag { records, since, .. }) = lag else {
            self.unknown_partitions += 1;
            return;
        };
        self.lag.records = Some(self.lag.records.unwrap_or(0).saturating_add(records));
        let age = if records == 0 { Some(0) } else { since.map(|since| now.saturating_sub(since).max(0)) };
        self.lag.ms = self.lag.ms.max(age);
    }
}

/// What a page shows of a group in one partition. A partition without an offset has no lag.
#[derive(Default)]
pub(super) struct PartitionProgress {
    offset: Option<i64>,
    behind: Behind,
}

impl PartitionProgress {
    pub(super) fn add(&mut self, offset: &GroupOffset, lag: Option<Lag>, now: i64) {
        self.offset = Some(offset.offset);
        self.behind.add(lag, now);
    }

    pub(super) fn describe(&self, topic: &str, partition: i32) -> GroupPartition {
        GroupPartition { position: PartitionPosition::new(topic, partition, self.offset), lag: self.behind.lag }
    }
}

/// Returns the partitions in which a group has an offset. A coordinator sends only those of topics that the caller may describe.
pub(super) async fn load(admin: &Admin, group: &str, is_share: bool) -> highwater_client::Result<Vec<GroupOffset>> {
    let mut all = Vec::new();
    if is_share {
        for queue in admin.share_group_offsets(group).await? {
            let Some(offset) = queue.start else { continue };
            all.push(GroupOffset {
                topic: queue.topic,
                partition: queue.partition,
                offset,
                lag: LagSource::Queue(queue.lag),
            });
        }
    } else {
        for committed in admin.group_offsets(group).await? {
            all.push(GroupOffset {
                topic: committed.topic,
                partition: committed.partition,
                offset: committed.offset,
                lag: LagSource::Log,
            });
        }
    }
    Ok(all)
}

/// Returns the lag of each offset in `all`, or `None` where it is unknown.
pub(super) async fn measure(caller: &Caller, all: &[&GroupOffset]) -> Vec<Option<Lag>> {
    let reported = all.iter().map(|progress| ReportedOffset {
        topic: progress.topic.clone(),
        partition: progress.partition,
        committed: progress.offset,
    });
    let in_logs = lag::measure(&caller.server, reported.collect()).await;

    let lags = all.iter().zip(in_logs).map(|(progress, in_log)| match progress.lag {
        LagSource::Log => in_log,
        LagSource::Queue(records) => {
            Some(Lag { records: records?, since: in_log.and_then(|lag| lag.since), deleted: 0 })
        }
    });
    lags.collect()
}
