//! The records that share groups have given up without a dead-letter topic.

use std::ops::RangeInclusive;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::DescribeFailedRecordsRequest;
use highwater_protocol::message::describe_failed_records_response::DescribedFailedRange;
use uuid::Uuid;

use super::Admin;
use crate::error::Result;

/// Consecutive records that have failed in a share group or a push subscription.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FailedRecords {
    /// The group or subscription.
    pub group: String,
    /// The topic of the records.
    pub topic: String,
    /// The id of that topic.
    pub topic_id: Uuid,
    /// The partition of the failed records.
    pub partition: i32,
    /// The offsets of the failed records. Retention may have deleted some of them since.
    pub offsets: RangeInclusive<i64>,
    /// A leader epoch in which the records had these offsets.
    pub leader_epoch: Option<i32>,
    /// How often the records were delivered.
    pub attempts: u32,
    /// When the group stopped retrying the last of these records, in milliseconds since the Unix epoch.
    pub failed_at: Option<i64>,
    /// Why the records failed. It is empty unless the client may read the topic.
    pub reason: String,
    /// If the broker has merged several ranges into this one, an upper limit of the number of failed records in it.
    /// Otherwise `None`.
    pub merged_records: Option<i64>,
    /// Whether the records block a push subscription, which keeps retrying them.
    pub is_blocking: bool,
}

impl Admin {
    /// Returns the records that a share group or a subscription has given up without a dead-letter topic. Only
    /// Highwater keeps them. [`Queue::resend`](crate::queue::Queue::resend) delivers them again.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// for failed in admin.failed_records("billing").await? {
    ///     println!("{}-{} {:?}: {}", failed.topic, failed.partition, failed.offsets, failed.reason);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn failed_records(&self, group: &str) -> Result<Vec<FailedRecords>> {
        let request = DescribeFailedRecordsRequest { group_id: group.to_owned(), max_bytes: i32::MAX };
        let (_, response) = self.call_coordinator(group, &request, |response| Some(response.error_code)).await?;
        let result = (response.error_code, response.error_message.as_deref());
        self.check_share_code(result, "listing the failed records of", group, "", Operation::Describe)?;
        Ok(response.ranges.into_iter().map(failed_records).collect())
    }

    /// Returns the failed records of all groups that a node coordinates, merged into one range for each partition. It
    /// leaves out the groups that the client may not see, and those whose coordinator is loading.
    pub async fn failed_records_on(&self, node: i32) -> Result<Vec<FailedRecords>> {
        let response = self.client.call(node, &DescribeFailedRecordsRequest::default()).await?;
        Ok(response.ranges.into_iter().map(failed_records).collect())
    }
}

fn failed_records(range: DescribedFailedRange) -> FailedRecords {
    FailedRecords {
        group: range.group_id,
        topic: range.topic,
        topic_id: range.topic_id,
        partition: range.partition,
        offsets: range.first_offset..=range.last_offset,
        leader_epoch: (range.leader_epoch >= 0).then_some(range.leader_epoch),
        attempts: range.attempts,
        failed_at: (range.failed_at > 0).then_some(range.failed_at),
        reason: range.reason,
        merged_records: (range.merged_records > 0).then_some(range.merged_records),
        is_blocking: range.is_blocking,
    }
}
