//! Reports the resets of groups' offsets to the audit log.

use std::collections::HashMap;

use highwater_protocol::message::offset_commit_request::OffsetCommitRequestTopic;
use highwater_protocol::message::offset_commit_response::OffsetCommitResponseTopic;

use crate::api::request::{RequestContext, changes};

/// Writes the offsets that a reset of a group has set to the audit log, with one entry for each topic.
pub(super) fn report(
    context: &RequestContext,
    group: &str,
    sent: &[OffsetCommitRequestTopic],
    results: &[OffsetCommitResponseTopic],
) {
    let by_name: HashMap<&str, _> = results.iter().map(|topic| (topic.name.as_str(), &topic.partitions)).collect();
    for topic in sent {
        let results = by_name.get(topic.name.as_str()).into_iter().copied().flatten();
        let codes: HashMap<i32, i16> = results.map(|result| (result.partition_index, result.error_code)).collect();
        let set = topic.partitions.iter().filter(|partition| codes.get(&partition.partition_index) == Some(&0));
        let set: Vec<String> =
            set.map(|partition| format!("{}:{}", partition.partition_index, partition.committed_offset)).collect();
        if !set.is_empty() {
            changes::report_reset(context, group, format!("set offsets of {} to {}", topic.name, set.join(" ")));
        }
    }
}
