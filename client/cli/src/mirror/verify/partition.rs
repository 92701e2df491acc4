//! Chooses the offsets of a partition that both clusters must have, and reads them side by side.

use std::ops::Range;

use super::comparison::{Comparison, Side};
use super::reader::{Log, PartitionName, RangeReader};
use crate::progress::Progress;

/// What is known of a partition before it is read.
pub(super) struct Expectation<'a> {
    pub(super) place: PartitionName<'a>,
    pub(super) is_compacted: bool,
    /// Where the copy ended, if the topic is promoted.
    pub(super) promoted_at: Option<i64>,
    /// Whether the mirror begins at a time, or local retention runs.
    pub(super) may_start_later: bool,
    /// The partition's offsets in this cluster. They were fetched before the source's, so they cannot be ahead of them.
    pub(super) here: Log,
    pub(super) source: Log,
}

/// The result for a partition.
#[derive(Default)]
pub(super) struct Verdict {
    pub(super) comparison: Comparison,
    /// The offsets that were compared.
    pub(super) offsets: Range<i64>,
    /// The number of offsets at the source after the compared range.
    pub(super) later: i64,
}

pub(super) async fn verify<'a>(
    expected: &Expectation<'a>,
    source: &mut RangeReader<'a>,
    here: &mut RangeReader<'a>,
    progress: &Progress,
) -> Result<Verdict, String> {
    let mut comparison = Comparison::new(expected.is_compacted);
    let copied_end = expected.promoted_at.unwrap_or(expected.here.stable_end);
    if copied_end > expected.source.end {
        let end = expected.source.end;
        comparison.differ(end, || format!("the source ends there, and the copy at offset {copied_end}"));
    }
    let start = if expected.may_start_later { expected.here.start.min(copied_end) } else { 0 };
    let start = start.max(expected.source.start);
    // What the source got after the promotion is missing here for ever.
    let end = if expected.promoted_at.is_some() { i64::MAX } else { copied_end }.min(expected.source.stable_end);

    source.open(expected.place, start..end).await?;
    here.open(expected.place, start.max(expected.here.start)..end.min(copied_end)).await?;
    compare(&mut comparison, source, here, progress).await?;
    if comparison.keep_open_keys(source.log_start.max(here.log_start)) {
        add_later_records(&mut comparison, source, expected.place, end).await?;
        add_later_records(&mut comparison, here, expected.place, end.min(copied_end)).await?;
    }
    comparison.finish();
    let offsets = start.min(end)..end;
    Ok(Verdict { comparison, offsets, later: (expected.source.end - end.max(start)).max(0) })
}

async fn compare(
    comparison: &mut Comparison,
    source: &mut RangeReader<'_>,
    here: &mut RangeReader<'_>,
    progress: &Progress,
) -> Result<(), String> {
    let mut theirs = source.next().await?;
    let mut ours = here.next().await?;
    loop {
        let [their_offset, our_offset] =
            [&theirs, &ours].map(|record| record.as_ref().map_or(i64::MAX, |it| it.offset));
        match (&theirs, &ours) {
            (None, None) => return Ok(()),
            (Some(theirs), Some(ours)) if their_offset == our_offset => comparison.add_pair(theirs, ours)?,
            // Retention has deleted it on the other side meanwhile.
            _ if their_offset.min(our_offset) < source.log_start.max(here.log_start) => {}
            (Some(record), _) if their_offset < our_offset => comparison.add_single(Side::Source, record)?,
            (Some(record), None) => comparison.add_single(Side::Source, record)?,
            (_, Some(record)) => comparison.add_single(Side::Here, record)?,
        }
        progress.add(1);
        if their_offset <= our_offset {
            theirs = source.next().await?;
        }
        if our_offset <= their_offset {
            ours = here.next().await?;
        }
    }
}

/// Adds the records from offset `from` up to the partition's current end to the comparison. A record that arrived
/// during the comparison may have caused compaction to remove an earlier one.
async fn add_later_records<'a>(
    comparison: &mut Comparison,
    reader: &mut RangeReader<'a>,
    place: PartitionName<'a>,
    from: i64,
) -> Result<(), String> {
    let log = reader.present_log(place).await?;
    reader.open(place, from.max(log.start)..log.stable_end).await?;
    while let Some(record) = reader.next().await? {
        comparison.add_later(&record);
    }
    Ok(())
}
