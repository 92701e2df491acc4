//! A topic, as a consumer sees it: whether it exists, its leaders, the right to read it, and what there is to read.

use std::collections::BTreeMap;
use std::ops::Range;

use futures_util::future::join_all;
use highwater_client::admin::Operation;
use highwater_client::internal::{Prober, suggestion};
use highwater_client::{Error, ErrorCode};
use highwater_common::wording;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::fetch_response::PartitionData;
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::metadata_response::MetadataResponseTopic;
use highwater_protocol::message::{FetchRequest, ListOffsetsRequest, MetadataRequest};

use super::address::Reached;
use super::brokers::ReachedBrokers;
use super::finding::{Check, Finding};
use super::{bucket, denied};
use crate::acl;

/// The last version of Fetch that names topics.
pub(super) const FETCH_BY_NAME: i16 = 12;
/// The timestamp in ListOffsets that stands for the log start.
const EARLIEST: i64 = -2;

/// Log start and high watermark of each partition that can be read.
pub(super) type Logs = BTreeMap<i32, Range<i64>>;

/// Checks a topic, and reads the first batch of each leader.
pub(super) async fn examine(
    prober: &Prober,
    first: &Reached,
    brokers: &ReachedBrokers,
    name: &str,
    findings: &mut Vec<Finding>,
) -> Logs {
    let topic = match find(prober, first, name).await {
        Ok(topic) => topic,
        Err(problem) => {
            findings.push(problem);
            return Logs::new();
        }
    };
    let partitions = wording::count(topic.partitions.len(), "partition");
    findings.push(Finding::ok(Check::Topic, format!("{name} has {partitions}")));

    let led = partitions_by_leader(&topic);
    findings.extend(leaders(&led, brokers));

    let reads = led.iter().filter_map(|(leader, partitions)| Some(fetch(brokers.get(leader)?, name, partitions)));
    let mut fetched = Vec::new();
    for read in join_all(reads).await {
        match read {
            Ok(partitions) => fetched.extend(partitions),
            Err(error) => findings.push(Finding::problem(Check::Records, error.to_string())),
        }
    }

    fetched.sort_by_key(|partition| partition.partition_index);
    let (read, failed): (Vec<_>, Vec<_>) = fetched.into_iter().partition(|partition| partition.error_code == 0);
    findings.extend(failures(prober, name, &failed));
    if !read.is_empty() {
        findings.push(rights(name, topic.topic_authorized_operations));
        findings.push(records(name, &read));
    }

    let logs = read
        .iter()
        .map(|partition| (partition.partition_index, partition.log_start_offset..partition.high_watermark))
        .collect();
    let old_reads = led.keys().filter_map(|node| Some(bucket::examine(*node, brokers.get(node)?, name, &logs)));
    findings.extend(join_all(old_reads).await.into_iter().flatten());
    logs
}

fn partitions_by_leader(topic: &MetadataResponseTopic) -> BTreeMap<i32, Vec<i32>> {
    let mut led: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for partition in &topic.partitions {
        led.entry(partition.leader_id).or_default().push(partition.partition_index);
    }
    for partitions in led.values_mut() {
        partitions.sort_unstable();
    }
    led
}

/// Reports that the client may read a topic, and whether it may also write to it. `operations` is the bit field of
/// authorized operations, or negative if the broker did not report it.
fn rights(name: &str, operations: i32) -> Finding {
    let may_write = operations & (1 << Operation::Write.number()) != 0;
    let write = if operations < 0 {
        ""
    } else if may_write {
        ", and write to it"
    } else {
        ", but not write to it"
    };
    Finding::ok(Check::Rights, format!("this client may read {name}{write}"))
}

/// Requests the metadata of one topic, or of all topics if `name` is `None`, without auto-creating any.
pub(super) async fn metadata(broker: &Reached, name: Option<&str>) -> Result<Vec<MetadataResponseTopic>, Error> {
    /// The first version of Metadata that can return the client's authorized operations.
    const WITH_RIGHTS: i16 = 8;
    let topic = name.map(|name| MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() });
    let request = MetadataRequest {
        topics: topic.map(|topic| vec![topic]),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: broker.probe.version(ApiKey::Metadata)? >= WITH_RIGHTS,
        ..MetadataRequest::default()
    };
    Ok(broker.probe.call(&request, i16::MAX).await?.topics)
}

async fn find(prober: &Prober, first: &Reached, name: &str) -> Result<MetadataResponseTopic, Finding> {
    let problem = |text| Finding::problem(Check::Topic, text);
    let found = metadata(first, Some(name)).await.map_err(|error| problem(error.to_string()))?.pop();
    let topic = found.ok_or_else(|| problem(format!("{} says nothing about {name}", first.address)))?;
    match ErrorCode::from_number(topic.error_code) {
        ErrorCode::None => Ok(topic),
        ErrorCode::TopicAuthorizationFailed => Err(denied(prober, &format!("topic:{name}"))),
        ErrorCode::UnknownTopicOrPartition | ErrorCode::InvalidTopicException => {
            let all = metadata(first, None).await.unwrap_or_default();
            let advice = match suggestion::nearest(name, all.iter().filter_map(|topic| topic.name.as_deref())) {
                Some(near) => format!("Did you mean {near}?"),
                None => format!("Create it with `highwater topic create {}`", acl::quoted(name)),
            };
            Err(problem(format!("topic {name} does not exist")).advice(advice))
        }
        code => Err(problem(format!("topic {name}: {code}"))),
    }
}

fn leaders(led: &BTreeMap<i32, Vec<i32>>, brokers: &ReachedBrokers) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (leader, partitions) in led.iter().filter(|(leader, _)| !brokers.contains_key(leader)) {
        let partitions = wording::ranges(partitions);
        if *leader < 0 {
            let text = format!("no node leads partitions {partitions}");
            findings.push(Finding::problem(Check::Leaders, text).advice("See `highwater cluster health`"));
        } else {
            let text = format!("this client cannot use node {leader}, which leads partitions {partitions}");
            findings.push(Finding::skipped(Check::Leaders, text));
        }
    }

    if findings.is_empty() {
        findings.push(Finding::ok(Check::Leaders, "each partition has a leader that this client reaches".to_owned()));
    }
    findings
}

/// Fetches from the start of partitions, without waiting. The broker sends one batch at most.
async fn fetch(leader: &Reached, name: &str, partitions: &[i32]) -> Result<Vec<PartitionData>, Error> {
    let mut earliest = Vec::new();
    for &partition_index in partitions {
        earliest.push(ListOffsetsPartition { partition_index, timestamp: EARLIEST, ..Default::default() });
    }
    let topics = vec![ListOffsetsTopic { name: name.to_owned(), partitions: earliest }];
    let starts =
        leader.probe.call(&ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }, i16::MAX).await?;
    let mut partitions = Vec::new();
    for start in starts.topics.iter().flat_map(|topic| &topic.partitions) {
        partitions.push(FetchPartition {
            partition: start.partition_index,
            fetch_offset: start.offset.max(0),
            partition_max_bytes: 1,
            ..FetchPartition::default()
        });
    }
    let topics = vec![FetchTopic { topic: name.to_owned(), partitions, ..FetchTopic::default() }];
    let fetched =
        leader.probe.call(&FetchRequest { max_bytes: 1, topics, ..Default::default() }, FETCH_BY_NAME).await?;
    Ok(fetched.responses.into_iter().flat_map(|topic| topic.partitions).collect())
}

/// Returns one problem for each error code.
fn failures(prober: &Prober, name: &str, failed: &[PartitionData]) -> Vec<Finding> {
    let mut by_code: BTreeMap<i16, Vec<i32>> = BTreeMap::new();
    for partition in failed {
        by_code.entry(partition.error_code).or_default().push(partition.partition_index);
    }

    let mut findings = Vec::new();
    for (code, partitions) in by_code {
        let partitions = wording::ranges(&partitions);
        findings.push(match ErrorCode::from_number(code) {
            ErrorCode::TopicAuthorizationFailed => denied(prober, &format!("topic:{name}")),
            code @ ErrorCode::KafkaStorageError => {
                let text = format!("cannot read the oldest records of partitions {partitions}: {code}");
                let advice = "A disk or the bucket is failing: see `highwater cluster health`";
                Finding::problem(Check::Records, text).advice(advice)
            }
            code => Finding::problem(Check::Records, format!("cannot read partitions {partitions}: {code}"))
                .advice("Try again, in case a leader has just changed; then see `highwater cluster health`"),
        });
    }
    findings
}

fn records(name: &str, read: &[PartitionData]) -> Finding {
    let mut held = Vec::new();
    let mut offsets: i64 = 0;
    for partition in read {
        if (0..partition.high_watermark).contains(&partition.last_stable_offset) {
            held.push(partition.partition_index);
        }
        offsets = offsets.saturating_add(partition.high_watermark.saturating_sub(partition.log_start_offset));
    }
    if !held.is_empty() {
        let text =
            format!("consumers of committed records wait for a transaction in partitions {}", wording::ranges(&held));
        let advice = format!("If this persists, see `highwater txn list --topic {}`", acl::quoted(name));
        Finding::warning(Check::Records, text).advice(advice)
    } else if offsets > 0 {
        Finding::ok(Check::Records, format!("{name} has {} to read", wording::count(offsets, "offset")))
    } else if read.iter().any(|partition| partition.high_watermark > 0) {
        Finding::warning(Check::Records, format!("all records of {name} were deleted, by retention or a trim"))
    } else {
        Finding::warning(Check::Records, format!("no record was written to {name} yet"))
    }
}
