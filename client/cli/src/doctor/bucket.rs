//! The old records of a tiered topic, which only the bucket has.

use highwater_client::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::{DescribeRemoteStorageRequest, FetchRequest};

use super::address::Reached;
use super::finding::{Check, Finding};
use super::topic::{FETCH_BY_NAME, Logs};

/// How long a leader may wait for the bucket.
const WAIT_MS: i32 = 3000;

const ADVICE: &str =
    "`highwater cluster health` has the cause. Consumers of older records wait; newer records can be read";

/// Reads the oldest batch of one partition, if this node leads any whose oldest records are not on its disk.
pub(super) async fn examine(node: i32, leader: &Reached, name: &str, logs: &Logs) -> Option<Finding> {
    let request = DescribeRemoteStorageRequest { topics: Some(vec![name.to_owned()]), include_bucket: false };
    let described = leader.probe.call(&request, i16::MAX).await.ok()?.topics.pop()?;
    let (partition, start, local_start) = described.partitions.iter().find_map(|partition| {
        let start = logs.get(&partition.partition)?.start;
        (start < partition.local_start_offset).then_some((partition.partition, start, partition.local_start_offset))
    })?;

    let wanted = FetchPartition { partition, fetch_offset: start, partition_max_bytes: 1, ..Default::default() };
    let topics = vec![FetchTopic { topic: name.to_owned(), partitions: vec![wanted], ..FetchTopic::default() }];
    let request = FetchRequest { max_wait_ms: WAIT_MS, min_bytes: 1, max_bytes: 1, topics, ..Default::default() };
    let records = format!("the records of partition {partition} below offset {local_start}");
    let why = match leader.probe.call(&request, FETCH_BY_NAME).await {
        Ok(mut response) => {
            let fetched = response.responses.pop()?.partitions.pop()?;
            match ErrorCode::from_number(fetched.error_code) {
                ErrorCode::None if fetched.records.is_some_and(|records| !records.is_empty()) => {
                    return Some(Finding::ok(Check::Bucket, format!("node {node} reads {records} from the bucket")));
                }
                ErrorCode::None => format!("nothing came within {WAIT_MS} ms"),
                // Retention has just deleted them.
                ErrorCode::OffsetOutOfRange => return None,
                code => code.to_string(),
            }
        }
        Err(error) => error.to_string(),
    };
    Some(
        Finding::problem(Check::Bucket, format!("node {node} cannot read {records} from the bucket: {why}"))
            .advice(ADVICE),
    )
}
