//! Looks up the offsets that a [`OffsetSpec`] stands for in each partition.

use highwater_client::admin::Admin;
use highwater_client::{Error, StartFrom};

use super::OffsetSpec;
use crate::failure::Failure;

/// Returns the offsets of `specs` in each partition. A partition without a leader is an error of its own. Only [`OffsetSpec::At`] may lie
/// after the end of the log: a range may wait for records there.
pub(crate) async fn resolve<const N: usize>(
    admin: &Admin,
    topic: &str,
    partitions: &[i32],
    specs: [OffsetSpec; N],
) -> Result<Vec<Result<[i64; N], Error>>, Failure> {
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
