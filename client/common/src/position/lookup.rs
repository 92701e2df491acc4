//! Looks up the offsets that a [`Position`] stands for in each partition.

use highwater_client::admin::{Admin, CommittedOffset, OffsetQuery};
use highwater_client::{Error, StartFrom};

use super::Position;
use crate::partitions::Partitions;

/// Returns the offsets of `positions` in each partition. A partition without a leader is an error of its own. Only [`Position::Offset`] may lie
/// after the end of the log: a range may wait for records there. A deleted offset becomes the start of the log, which a
/// reader must reject with [`check_not_deleted`].
pub async fn resolve<const N: usize>(
    admin: &Admin,
    topic: &str,
    partitions: &[i32],
    positions: [Position; N],
) -> Result<Vec<Result<[i64; N], Error>>, Error> {
    let times = positions.map(|position| match position {
        Position::Time(time) => StartFrom::Timestamp(time),
        // Answered by the client itself, without a request.
        _ => StartFrom::Offset(0),
    });

    let starts = [&[StartFrom::Earliest, StartFrom::Latest], &times[..]].concat();
    let mut queries = Vec::new();
    for partition in partitions {
        queries.extend(starts.iter().map(|start| OffsetQuery::new(topic, *partition, *start)));
    }
    // One call for all partitions: it waits for missing leaders, and so waits only once.
    let listed = admin.list_offsets_each(&queries).await?;

    let mut resolved = Vec::new();
    for answers in listed.chunks(starts.len()) {
        let offsets: Result<Vec<i64>, Error> = answers.iter().cloned().map(|answer| Ok(answer?.offset)).collect();
        resolved.push(offsets.map(|offsets| resolve_in_partition(positions, offsets)));
    }
    Ok(resolved)
}

/// Fails if a reader has named an offset that is deleted. `resolved` is what [`resolve`] has returned for `begin` in this
/// partition, and `flag` is the flag that has named it.
pub fn check_not_deleted(
    begin: Position,
    resolved: i64,
    topic: &str,
    partition: i32,
    flag: &str,
) -> Result<(), String> {
    match begin {
        Position::Offset(offset) if offset < resolved => Err(format!(
            "offset {offset} of {topic}-{partition} was deleted, and the partition now begins at offset {resolved}: \
             name a later offset, or read all remaining records with `{flag} start`"
        )),
        _ => Ok(()),
    }
}

/// Resolves `positions` to offsets in one partition. `listed` has the log's start, its end, and then one listed offset
/// for each position.
fn resolve_in_partition<const N: usize>(positions: [Position; N], listed: Vec<i64>) -> [i64; N] {
    let mut listed = listed.into_iter();
    let start = listed.next().unwrap_or(-1);
    let end = listed.next().unwrap_or(-1);

    positions.map(|position| {
        let at_time = listed.next();
        match position {
            Position::Offset(offset) => offset.max(start),
            _ => position.offset_in(&(start..end), at_time),
        }
    })
}

/// Returns the offsets that a reset of a group to `to` commits in some partitions of a topic, or in all.
pub async fn reset_offsets(
    admin: &Admin,
    name: &str,
    partitions: Option<&Partitions>,
    to: Position,
) -> Result<Vec<CommittedOffset>, Error> {
    let topic = admin.describe_topic(name).await?;
    let partitions: Vec<i32> = match partitions {
        Some(chosen) => chosen.0.clone(),
        None => topic.partitions.iter().map(|partition| partition.index).collect(),
    };
    let resolved = resolve(admin, name, &partitions, [to, Position::Latest]).await?;

    let mut commits = Vec::new();
    for (partition, offsets) in partitions.into_iter().zip(resolved) {
        let [offset, end] = offsets?;
        // After the end of the log, the group would be out of range and might read everything again.
        commits.push(CommittedOffset { topic: name.to_owned(), partition, offset: offset.min(end) });
    }
    Ok(commits)
}
