//! Looks up the offsets that a [`OffsetSpec`] stands for in each partition.

use highwater_client::admin::{Admin, CommittedOffset};
use highwater_client::{Error, StartFrom};

use super::OffsetSpec;
use crate::partitions::Partitions;

/// Returns the offsets of `specs` in each partition. A partition without a leader is an error of its own. Only [`OffsetSpec::At`] may lie
/// after the end of the log: a range may wait for records there.
pub async fn resolve<const N: usize>(
    admin: &Admin,
    topic: &str,
    partitions: &[i32],
    specs: [OffsetSpec; N],
) -> Result<Vec<Result<[i64; N], Error>>, Error> {
    let times = specs.map(|spec| match spec {
        OffsetSpec::Time(time) => StartFrom::Timestamp(time),
        // Answered by the client itself, without a request.
        _ => StartFrom::Offset(0),
    });
    // One call for all partitions: it waits for missing leaders, and so waits only once.
    let starts = [&[StartFrom::Earliest, StartFrom::Latest], &times[..]].concat();
    let of_partition =
        |partition: &i32| starts.iter().map(|start| (topic.to_owned(), *partition, *start)).collect::<Vec<_>>();
    let wanted: Vec<_> = partitions.iter().flat_map(of_partition).collect();
    let listed = admin.list_offsets_each(&wanted).await?;
    let resolved = listed.chunks(starts.len()).map(|listed| {
        let listed = listed.iter().cloned().collect::<Result<Vec<_>, Error>>()?;
        let mut offsets = listed.into_iter().map(|one| one.offset);
        let mut next = || offsets.next().unwrap_or(-1);
        let (first, last) = (next(), next());
        Ok(specs.map(|spec| match (spec, next()) {
            (OffsetSpec::Start, _) => first,
            (OffsetSpec::End, _) => last,
            (OffsetSpec::At(offset), _) => offset.max(first),
            (OffsetSpec::FromStart(count), _) => first.saturating_add(count).min(last),
            (OffsetSpec::FromEnd(count), _) => last.saturating_sub(count).max(first),
            // Every record is older.
            (OffsetSpec::Time(_), -1) => last,
            (OffsetSpec::Time(_), offset) => offset,
        }))
    });
    Ok(resolved.collect())
}

/// Returns the offsets that a reset of a group to `to` commits in some partitions of a topic, or in all.
pub async fn reset_offsets(
    admin: &Admin,
    name: &str,
    partitions: Option<&Partitions>,
    to: OffsetSpec,
) -> Result<Vec<CommittedOffset>, Error> {
    let topic = admin.describe_topic(name).await?;
    let all = || topic.partitions.iter().map(|partition| partition.index).collect();
    let partitions: Vec<i32> = partitions.map_or_else(all, |chosen| chosen.0.clone());
    let resolved = resolve(admin, name, &partitions, [to, OffsetSpec::End]).await?;
    let mut new = Vec::new();
    for (partition, offsets) in partitions.into_iter().zip(resolved) {
        let [offset, end] = offsets?;
        // After the end of the log, the group would be out of range and might read everything again.
        new.push(CommittedOffset { topic: name.to_owned(), partition, offset: offset.min(end) });
    }
    Ok(new)
}
