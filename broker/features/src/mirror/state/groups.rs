//! Reads where the groups of a source stand. Each broker lists the groups that it coordinates, so none has to be looked up.

use std::collections::{BTreeSet, HashMap};

use highwater_client::admin::OffsetQuery;
use highwater_client::internal::{self, Target, call};
use highwater_client::{Client, Error, StartFrom};
use highwater_core::queue::{FailedRange, Origin};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_protocol::message::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup as QueueGroup;
use highwater_protocol::message::list_groups_response::ListedGroup;
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_protocol::message::{
    DescribeFailedRecordsRequest, DescribeLagsRequest, DescribeShareGroupOffsetsRequest, DescribeSubscriptionsRequest,
    ListGroupsRequest, OffsetFetchRequest,
};
use highwater_protocol::mirror::Severity;
use tokio::time::timeout;

use super::pass::{Pass, concurrently, is_unsupported};
use crate::mirror::findings::FindingKind;
use crate::mirror::limits::{MIRROR_FAILED_BYTES, MIRROR_FETCHED_GROUPS, MIRROR_GROUPS_WAIT, MIRROR_REASON_CHARACTERS};

/// The suffix that turns the name of a source's subscription into the id of the consumer group that holds its mirrored
/// position.
pub(super) const POSITION_SUFFIX: &str = ".mirrored-position";
/// The first version of OffsetFetch that takes several groups.
const WITH_GROUPS: i16 = 8;
/// The last version of `OffsetFetch` that names topics.
const WITH_NAMES: i16 = 9;
/// The last version of DescribeShareGroupOffsets for which the source does not measure lag.
const WITHOUT_LAG: i16 = 0;
/// The protocol types of groups that consumers have joined.
const CONSUMER_PROTOCOL_TYPES: [&str; 2] = ["consumer", "streams"];

/// A group of a mirror's source cluster, with its offsets.
pub(super) struct SourceGroup {
    pub(super) id: String,
    /// How the group was created, if it is a share group. It is `None` for a consumer group.
    pub(super) origin: Option<Origin>,
    /// Whether consumers have joined the group. Consumers that assign their own partitions only commit offsets, and
    /// never join.
    pub(super) has_had_consumers: bool,
    pub(super) offsets: Vec<SourceOffset>,
}

/// The position of a source cluster's group in one partition.
pub(super) struct SourceOffset {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) metadata: String,
    /// The failed records that a share group keeps for this partition.
    pub(super) failed: Vec<FailedRange>,
}

/// The failed records of a share group, by topic and partition.
type Failures = HashMap<(String, i32), Vec<FailedRange>>;

/// The answer to one OffsetFetch.
struct FetchedOffsets {
    groups: Vec<SourceGroup>,
    /// Whether the source has answered for all groups of the request. Older versions of OffsetFetch answer only for the
    /// first.
    takes_several: bool,
}

/// The details of a share group that only a Highwater source reports.
#[derive(Default)]
struct QueueDetails {
    origin: Origin,
    /// The offset of the first delayed record, by topic and partition. A share group's start offset ignores delayed
    /// records.
    first_delayed: HashMap<(String, i32), i64>,
}

impl Pass<'_> {
    /// Reads the groups that the mirror copies from all brokers of the source. If a broker fails, the groups of the
    /// others are still returned.
    pub(super) async fn read_groups(&self, client: &Client) -> Result<Vec<SourceGroup>, String> {
        let (metadata, _) = internal::metadata(client, Some(&[])).await.map_err(|error| error.to_string())?;
        let requests = metadata.brokers.iter().map(|broker| self.read_coordinator(client, broker.id)).collect();

        let mut groups = Vec::new();
        for answer in concurrently(requests).await {
            match answer {
                Ok(coordinated) => groups.extend(coordinated),
                Err(error) => self.fail(error),
            }
        }
        Ok(groups)
    }

    async fn read_coordinator(&self, client: &Client, broker: i32) -> Result<Vec<SourceGroup>, Error> {
        let listing = call(client, Target::Broker(broker), i16::MAX, |_| ListGroupsRequest::default());
        let Ok(listed) = timeout(MIRROR_GROUPS_WAIT, listing).await else {
            self.fail(format_args!(
                "broker {broker} of the source has not listed its groups within {MIRROR_GROUPS_WAIT:?}"
            ));
            return Ok(Vec::new());
        };
        let listed = listed?;
        if listed.error_code != 0 {
            let code = ErrorCode::from_number(listed.error_code);
            self.fail(format_args!("broker {broker} of the source answers {code} when asked for its groups"));
        }

        let mut consumers = Vec::new();
        let mut shares = Vec::new();
        let mut joined = BTreeSet::new();
        for ListedGroup { group_id, group_type, protocol_type, .. } in listed.groups {
            if !self.source.settings.wants_group(&group_id) {
                continue;
            }
            if group_type.eq_ignore_ascii_case("streams") {
                let message = format!(
                    "group {group_id} uses the streams protocol, which Highwater does not serve: its offsets are copied, so start the \
                     application here with group.protocol=classic"
                );
                self.note(Severity::Warning, FindingKind::Feature, &group_id, &message);
            }
            if CONSUMER_PROTOCOL_TYPES.contains(&protocol_type.as_str()) {
                joined.insert(group_id.clone());
            }
            if group_type.eq_ignore_ascii_case("share") {
                shares.push(group_id);
            } else {
                consumers.push(group_id);
            }
        }

        let mut groups = self.read_consumer_groups(client, broker, &consumers).await?;
        for group in &mut groups {
            group.has_had_consumers = joined.contains(&group.id);
        }
        if !shares.is_empty() {
            groups.extend(self.read_queues(client, broker, shares).await?);
        }
        Ok(groups)
    }

    async fn read_consumer_groups(
        &self,
        client: &Client,
        broker: i32,
        ids: &[String],
    ) -> Result<Vec<SourceGroup>, Error> {
        let chunks = ids.chunks(MIRROR_FETCHED_GROUPS);
        let requests = chunks.clone().map(|chunk| self.fetch_offsets(client, broker, chunk)).collect();
        let answers = concurrently(requests).await;

        let mut groups = Vec::new();
        let mut singles = Vec::new();
        for (chunk, answer) in chunks.zip(answers) {
            let fetched = answer?;
            groups.extend(fetched.groups);
            if !fetched.takes_several {
                singles.extend(chunk[1..].chunks(1));
            }
        }

        // An older source takes one group in each request.
        let requests = singles.into_iter().map(|id| self.fetch_offsets(client, broker, id)).collect();
        for answer in concurrently(requests).await {
            groups.extend(answer?.groups);
        }
        Ok(groups)
    }

    /// Fetches the committed offsets of these groups from a source broker. For an offset in an open transaction, the
    /// source returns the previous committed offset.
    async fn fetch_offsets(&self, client: &Client, broker: i32, ids: &[String]) -> Result<FetchedOffsets, Error> {
        let request = |version| offset_fetch_request(ids, version);
        let response = call(client, Target::Broker(broker), WITH_NAMES, request).await?;
        let takes_several = !response.groups.is_empty();
        let answers = if takes_several { response.groups } else { vec![internal::offset_fetch_group(response)] };

        let mut groups = Vec::new();
        for answer in answers {
            let id = if takes_several { answer.group_id } else { ids[0].clone() };
            let mut offsets = Vec::new();
            for topic in answer.topics {
                for partition in topic.partitions {
                    if self.is_answered(&id, partition.error_code) {
                        offsets.push(SourceOffset {
                            failed: Vec::new(),
                            topic: topic.name.clone(),
                            partition: partition.partition_index,
                            offset: partition.committed_offset,
                            metadata: partition.metadata.unwrap_or_default(),
                        });
                    }
                }
            }
            if self.is_answered(&id, answer.error_code) {
                groups.push(SourceGroup { id, origin: None, has_had_consumers: false, offsets });
            }
        }
        Ok(FetchedOffsets { groups, takes_several })
    }

    async fn read_queues(&self, client: &Client, broker: i32, ids: Vec<String>) -> Result<Vec<SourceGroup>, Error> {
        let subscriptions = subscriptions(client).await?;
        let is_highwater = subscriptions.is_some();

        let mut groups = Vec::new();
        for ids in ids.chunks(MIRROR_FETCHED_GROUPS) {
            // Delayed records are read on both sides of the starts, because one may be put off or become due in between.
            let before = self.queue_details(client, broker, ids, is_highwater).await?;
            let answers = if is_highwater {
                queue_starts(client, broker, ids, WITHOUT_LAG).await?
            } else {
                starts_in_kafka(client, broker, ids).await?
            };
            let after = self.queue_details(client, broker, ids, is_highwater).await?;

            // These come after the starts, so that they have every failed record that a start has passed.
            let mut failures = if is_highwater { self.failures(client, broker, ids).await? } else { None };

            for answer in answers {
                if !self.is_answered(&answer.group_id, answer.error_code) {
                    continue;
                }
                let Some(before) = before.get(&answer.group_id) else { continue };
                let Some(after) = after.get(&answer.group_id) else { continue };
                let failed = match &mut failures {
                    Some(failures) => failures.remove(&answer.group_id),
                    None => Some(Failures::new()),
                };
                let Some(failed) = failed else { continue };
                let offsets = self.queue_offsets(&answer, before, after, failed);

                let id = answer.group_id;
                if subscriptions.as_ref().is_some_and(|names| names.contains(&id)) {
                    // A subscription here needs its name, and no group may have that.
                    let id = position_group(&id);
                    groups.push(SourceGroup { id, origin: None, has_had_consumers: false, offsets });
                } else {
                    groups.push(SourceGroup { id, origin: Some(after.origin), has_had_consumers: false, offsets });
                }
            }
        }
        Ok(groups)
    }

    /// Returns where a share group continues in each partition: at its start offset, or at an earlier record that is
    /// delayed.
    fn queue_offsets(
        &self,
        group: &QueueGroup,
        before: &QueueDetails,
        after: &QueueDetails,
        mut failures: Failures,
    ) -> Vec<SourceOffset> {
        let mut offsets = Vec::new();
        for topic in &group.topics {
            for partition in &topic.partitions {
                if !self.is_answered(&group.group_id, partition.error_code) {
                    continue;
                }

                let key = (topic.topic_name.clone(), partition.partition_index);
                let mut offset = partition.start_offset;
                for details in [before, after] {
                    if let Some(first_delayed) = details.first_delayed.get(&key) {
                        offset = offset.min(*first_delayed);
                    }
                }

                let failed = failures.remove(&key).unwrap_or_default();
                let (topic, partition) = key;
                offsets.push(SourceOffset { topic, partition, offset, metadata: String::new(), failed });
            }
        }
        offsets
    }

    /// Returns the details of the share groups that the source answers for. An older release does not report which
    /// records are delayed, so the copy of its queue starts again.
    async fn queue_details(
        &self,
        client: &Client,
        broker: i32,
        ids: &[String],
        is_highwater: bool,
    ) -> Result<HashMap<String, QueueDetails>, Error> {
        if !is_highwater {
            return Ok(ids.iter().map(|id| (id.clone(), QueueDetails::default())).collect());
        }
        let mut requests = Vec::new();
        for id in ids {
            let request = move |_| DescribeLagsRequest { share_group: id.clone(), ..Default::default() };
            requests.push(call(client, Target::Broker(broker), i16::MAX, request));
        }

        let mut groups = HashMap::new();
        for (id, response) in ids.iter().zip(concurrently(requests).await) {
            let response = response?;
            if self.is_answered(id, response.error_code) {
                let mut first_delayed = HashMap::new();
                for delayed in response.delayed {
                    first_delayed.insert((delayed.topic, delayed.partition), delayed.first_offset);
                }
                let origin = match (response.has_safe_defaults, response.is_http_queue) {
                    (true, _) => Origin::Tools,
                    (false, true) => Origin::Http,
                    (false, false) => Origin::Members,
                };
                groups.insert(id.clone(), QueueDetails { origin, first_delayed });
            }
        }
        Ok(groups)
    }

    /// Returns the failed records of the share groups that the source answers for, or `None` if the source's release
    /// does not keep failed records.
    async fn failures(
        &self,
        client: &Client,
        broker: i32,
        ids: &[String],
    ) -> Result<Option<HashMap<String, Failures>>, Error> {
        let mut requests = Vec::new();
        for id in ids {
            let request =
                move |_| DescribeFailedRecordsRequest { group_id: id.clone(), max_bytes: MIRROR_FAILED_BYTES };
            requests.push(call(client, Target::Broker(broker), i16::MAX, request));
        }

        let mut groups = HashMap::new();
        for (id, response) in ids.iter().zip(concurrently(requests).await) {
            let response = match response {
                Err(error) if is_unsupported(&error) => return Ok(None),
                response => response?,
            };
            if !self.is_answered(id, response.error_code) {
                continue;
            }

            let mut failures = Failures::new();
            for range in response.ranges.into_iter().filter(|range| !range.is_blocking) {
                failures.entry((range.topic, range.partition)).or_default().push(FailedRange {
                    first: range.first_offset,
                    last: range.last_offset,
                    attempts: range.attempts,
                    failed_at: range.failed_at,
                    reason: range.reason.chars().take(MIRROR_REASON_CHARACTERS).collect(),
                    merged_records: range.merged_records,
                });
            }
            groups.insert(id.clone(), failures);
        }
        Ok(Some(groups))
    }

    /// Whether the source's error code for a group means success. Any error is recorded in the sync pass, unless it
    /// means that the group or the topic was just deleted.
    fn is_answered(&self, group: &str, code: i16) -> bool {
        match ErrorCode::from_number(code) {
            ErrorCode::None => return true,
            ErrorCode::GroupIdNotFound | ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {}
            ErrorCode::GroupAuthorizationFailed => {
                let right = format!("DESCRIBE on group {group}");
                self.note_right(Severity::Blocking, group, &right, "leave the group out with --groups");
            }
            code => self.fail(format_args!("the source answers {code} for the offsets of group {group}")),
        }
        false
    }
}

fn offset_fetch_request(ids: &[String], version: i16) -> OffsetFetchRequest {
    if version < WITH_GROUPS {
        return OffsetFetchRequest { group_id: ids[0].clone(), topics: None, ..OffsetFetchRequest::default() };
    }
    let groups =
        ids.iter().map(|id| OffsetFetchRequestGroup { group_id: id.clone(), topics: None, ..Default::default() });
    OffsetFetchRequest { groups: groups.collect(), ..OffsetFetchRequest::default() }
}

fn queue_starts_request(ids: &[String]) -> DescribeShareGroupOffsetsRequest {
    let groups = ids.iter().map(|id| DescribeShareGroupOffsetsRequestGroup { group_id: id.clone(), topics: None });
    DescribeShareGroupOffsetsRequest { groups: groups.collect() }
}

async fn queue_starts(client: &Client, broker: i32, ids: &[String], highest: i16) -> Result<Vec<QueueGroup>, Error> {
    let request = |_| queue_starts_request(ids);
    Ok(call(client, Target::Broker(broker), highest, request).await?.groups)
}

/// Reads the start offsets of share groups from Apache Kafka, whose stored start offset is one acknowledgement behind.
/// To correct that, a partition without lag gets the end offset that was read just before.
async fn starts_in_kafka(client: &Client, broker: i32, ids: &[String]) -> Result<Vec<QueueGroup>, Error> {
    let first = queue_starts(client, broker, ids, i16::MAX).await?;
    let mut drained = BTreeSet::new();
    for topic in first.iter().flat_map(|group| &group.topics) {
        let partitions = topic.partitions.iter().filter(|partition| partition.lag == 0);
        drained.extend(partitions.map(|partition| (topic.topic_name.clone(), partition.partition_index)));
    }
    if drained.is_empty() {
        return Ok(first);
    }

    let lookups: Vec<_> =
        drained.iter().map(|(topic, partition)| OffsetQuery::new(topic, *partition, StartFrom::Latest)).collect();
    let listed = client.admin().list_offsets_each(&lookups).await?;
    let ends: HashMap<_, _> = drained.into_iter().zip(listed).collect();

    let mut groups = queue_starts(client, broker, ids, i16::MAX).await?;
    for topic in groups.iter_mut().flat_map(|group| &mut group.topics) {
        for partition in &mut topic.partitions {
            let is_drained = partition.lag == 0 && partition.start_offset >= 0;
            if is_drained && let Some(Ok(end)) = ends.get(&(topic.topic_name.clone(), partition.partition_index)) {
                partition.start_offset = partition.start_offset.max(end.offset);
            }
        }
    }
    Ok(groups)
}

/// Returns the id of the consumer group that holds the mirrored position of one of the source's subscriptions.
pub fn position_group(subscription: &str) -> String {
    format!("{subscription}{POSITION_SUFFIX}")
}

/// Returns the names of the source's push subscriptions, or `None` if the source is not a Highwater cluster.
pub(super) async fn subscriptions(client: &Client) -> Result<Option<BTreeSet<String>>, Error> {
    let request = |_| DescribeSubscriptionsRequest::default();
    match call(client, Target::Any, i16::MAX, request).await {
        Ok(response) => Ok(Some(response.subscriptions.into_iter().map(|subscription| subscription.name).collect())),
        Err(error) if is_unsupported(&error) => Ok(None),
        Err(error) => Err(error),
    }
}
