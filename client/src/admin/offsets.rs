//! Looks up offsets: the start and end of partitions, or the first record at a time.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use tokio::time::Instant;

use super::{Admin, TIMEOUT_MS};
use crate::cluster::{Needs, RETRY_BACKOFF};
use crate::error::{Error, Result, check_code};
use crate::read_options::StartFrom;

/// How long to retry while a partition has no leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The timestamp with which ListOffsets asks for the end of a partition.
const LATEST: i64 = -1;
/// The timestamp with which ListOffsets asks for the start of a partition.
const EARLIEST: i64 = -2;

/// A partition's offset from ListOffsets.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(admin: Admin) -> Result<()> {
/// let new_year = StartFrom::Timestamp(1_767_225_600_000);
/// for listed in admin.list_offsets(&[("orders".to_owned(), 0, new_year)]).await? {
///     match listed.offset {
///         -1 => println!("{}-{} has no record since then", listed.topic, listed.partition),
///         offset => println!("offset {offset} has the timestamp {}", listed.timestamp),
///     }
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedOffset {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset; -1 if no record has the requested timestamp or a later one.
    pub offset: i64,
    /// The record's timestamp, if the request was for a time.
    pub timestamp: i64,
}

/// One partition's lookup in a ListOffsets request: the timestamp to search for, and where to store the result.
#[derive(Clone, Copy)]
struct OffsetLookup {
    /// The index of this lookup's result in the list of results.
    slot: usize,
    /// A time, [`EARLIEST`] or [`LATEST`].
    timestamp: i64,
}

/// The lookups of one request, by topic and partition.
type OffsetLookups = BTreeMap<String, BTreeMap<i32, OffsetLookup>>;

/// An offset for [`Admin::list_offsets_each`] to look up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetQuery {
    /// The topic's name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The start of the partition, its end, or a time.
    pub at: StartFrom,
}

impl OffsetQuery {
    /// Asks for the offset of a partition at its start, at its end, or at a time.
    pub fn new(topic: impl Into<String>, partition: i32, at: StartFrom) -> Self {
        Self { topic: topic.into(), partition, at }
    }
}

impl Admin {
    /// Looks up offsets and returns them in the order of `wanted`. Retries while leaders move.
    pub async fn list_offsets(&self, wanted: &[(String, i32, StartFrom)]) -> Result<Vec<ListedOffset>> {
        let queries: Vec<_> =
            wanted.iter().map(|(topic, partition, at)| OffsetQuery::new(topic, *partition, *at)).collect();
        self.list_offsets_each(&queries).await?.into_iter().collect()
    }

    /// Like [`Admin::list_offsets`], but with a separate result for each partition.
    pub async fn list_offsets_each(&self, wanted: &[OffsetQuery]) -> Result<Vec<Result<ListedOffset>>> {
        if self.client.trusts_cached_leaders
            && let Ok(listed) =
                self.ask_leaders(wanted, |topic, partition| Some(self.cached_leader(topic, partition))).await
            && !listed.iter().any(|offset| offset.as_ref().is_err_and(may_pass))
        {
            return Ok(listed);
        }

        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            let listed = self.list_offsets_once(wanted).await;
            let is_worth_a_try = match &listed {
                Ok(listed) => listed.iter().filter_map(|offset| offset.as_ref().err()).any(may_pass),
                Err(error) => may_pass(error),
            };
            if !is_worth_a_try || Instant::now() >= deadline {
                for (OffsetQuery { topic, partition, .. }, offset) in wanted.iter().zip(listed.iter().flatten()) {
                    // For all this time, the leader has said that it does not lead.
                    if offset.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::NotLeaderOrFollower))
                        && let Some((leader, _)) = self.client.leader(topic, *partition)
                    {
                        self.client.distrust_connection(leader);
                    }
                }
                return listed;
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    pub(super) async fn list_offsets_once(&self, wanted: &[OffsetQuery]) -> Result<Vec<Result<ListedOffset>>> {
        let mut names: Vec<&str> = wanted.iter().map(|query| query.topic.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        let metadata = self.client.metadata(Some(&names)).await?;
        self.ask_leaders(wanted, |topic, partition| Some(metadata.topics.get(topic)?.leader_of(partition))).await
    }

    fn cached_leader(&self, topic: &str, partition: i32) -> Result<i32> {
        match self.client.leader(topic, partition) {
            Some((leader, _)) => Ok(leader),
            None => Err(Error::broker(ErrorCode::LeaderNotAvailable, &format!("{topic}-{partition}"), None)),
        }
    }

    /// Looks up the offsets at the partitions' leaders. `leader_of` returns `None` for a topic that the metadata lacks.
    async fn ask_leaders(
        &self,
        wanted: &[OffsetQuery],
        leader_of: impl Fn(&str, i32) -> Option<Result<i32>>,
    ) -> Result<Vec<Result<ListedOffset>>> {
        let mut leaders: BTreeMap<i32, Vec<OffsetLookup>> = BTreeMap::new();
        let mut results: Vec<Result<ListedOffset>> = Vec::with_capacity(wanted.len());
        for (slot, OffsetQuery { topic, partition, at: start }) in wanted.iter().enumerate() {
            let timestamp = match start {
                StartFrom::Earliest => Some(EARLIEST),
                StartFrom::Latest => Some(LATEST),
                StartFrom::Timestamp(timestamp) => Some((*timestamp).max(0)),
                StartFrom::Offset(_) => None,
            };
            let offset = if let StartFrom::Offset(offset) = start { *offset } else { -1 };
            results.push(Ok(ListedOffset { topic: topic.clone(), partition: *partition, offset, timestamp: -1 }));

            let Some(leader) = leader_of(topic, *partition) else { continue };
            let Some(timestamp) = timestamp else { continue };
            match leader {
                Ok(leader) => leaders.entry(leader).or_default().push(OffsetLookup { slot, timestamp }),
                Err(error) if error.is_retriable() => set_result(&mut results, slot, Err(error)),
                Err(error) => return Err(error),
            }
        }

        for (leader, lookups) in leaders {
            if let Err(error) = self.list_offsets_of_leader(leader, &lookups, &mut results).await {
                for lookup in lookups {
                    set_result(&mut results, lookup.slot, Err(error.clone()));
                }
            }
        }
        Ok(results)
    }

    /// Looks up offsets of partitions with the same leader. A request may contain a partition only once, so repeated
    /// ones need more requests.
    async fn list_offsets_of_leader(
        &self,
        leader: i32,
        lookups: &[OffsetLookup],
        results: &mut [Result<ListedOffset>],
    ) -> Result<()> {
        let mut left = lookups.to_vec();
        while !left.is_empty() {
            let mut topics = OffsetLookups::new();
            let mut later = Vec::new();
            for lookup in left {
                let Some(Ok(listed)) = results.get(lookup.slot) else { continue };
                match topics.entry(listed.topic.clone()).or_default().entry(listed.partition) {
                    Entry::Vacant(vacant) => {
                        vacant.insert(lookup);
                    }
                    Entry::Occupied(_) => later.push(lookup),
                }
            }
            self.send_list_offsets(leader, &topics, results).await?;
            left = later;
        }
        Ok(())
    }

    async fn send_list_offsets(
        &self,
        leader: i32,
        lookups: &OffsetLookups,
        results: &mut [Result<ListedOffset>],
    ) -> Result<()> {
        let mut topics = Vec::new();
        for (name, partitions) in lookups {
            let partitions = partitions.iter().map(|(index, lookup)| ListOffsetsPartition {
                partition_index: *index,
                current_leader_epoch: -1,
                timestamp: lookup.timestamp,
                ..ListOffsetsPartition::default()
            });
            topics.push(ListOffsetsTopic { name: name.clone(), partitions: partitions.collect() });
        }
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: self.isolation as i8,
            topics,
            timeout_ms: TIMEOUT_MS,
        };
        let call = Box::pin(self.client.call(leader, &request));
        let response =
            self.client.unless_leader_changes(leader, Duration::ZERO, || partitions_of(lookups), call).await?;

        for topic in response.topics {
            for answer in topic.partitions {
                let index = answer.partition_index;
                let what = || format!("listing offsets of {}-{index}", topic.name);
                let checked =
                    check_code(answer.error_code, what, None).needs(&self.client, Operation::Describe, &topic.name);

                if let Some(lookup) = lookups.get(&topic.name).and_then(|partitions| partitions.get(&index)) {
                    let listed = ListedOffset {
                        topic: topic.name.clone(),
                        partition: index,
                        offset: answer.offset,
                        timestamp: answer.timestamp,
                    };
                    set_result(results, lookup.slot, checked.map(|()| listed));
                }
            }
        }
        Ok(())
    }

    /// Returns the offsets at which to start reading. If no record is late enough, that is the end of the log.
    pub(crate) async fn start_offsets(&self, wanted: &[(String, i32, StartFrom)]) -> Result<Vec<i64>> {
        let mut listed = self.list_offsets(wanted).await?;

        let mut too_late = Vec::new();
        let mut ends = Vec::new();
        for (listed, (_, _, start)) in listed.iter_mut().zip(wanted) {
            if listed.offset < 0 && !matches!(start, StartFrom::Offset(_)) {
                ends.push((listed.topic.clone(), listed.partition, StartFrom::Latest));
                too_late.push(listed);
            }
        }

        if !too_late.is_empty() {
            for (late, end) in too_late.into_iter().zip(self.list_offsets(&ends).await?) {
                late.offset = end.offset;
            }
        }
        Ok(listed.into_iter().map(|listed| listed.offset).collect())
    }
}

fn partitions_of(lookups: &OffsetLookups) -> Vec<(String, i32)> {
    let mut all = Vec::new();
    for (topic, partitions) in lookups {
        all.extend(partitions.keys().map(|partition| (topic.clone(), *partition)));
    }
    all
}

fn set_result(results: &mut [Result<ListedOffset>], slot: usize, result: Result<ListedOffset>) {
    if let Some(old) = results.get_mut(slot) {
        *old = result;
    }
}

/// Returns whether an offset lookup should be retried after this error. An unknown topic or partition is not retried.
fn may_pass(error: &Error) -> bool {
    error.is_retriable() && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
}
