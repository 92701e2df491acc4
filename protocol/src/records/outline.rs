//! Reads offset, timestamp and key presence of records while their batch is decompressed, so that only one block is in
//! memory at a time.

use super::batch::{Batch, BatchHeader, RecordsError};
use super::stream::RecordStream;

/// A record without key, value and headers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outline {
    /// The offset.
    pub offset: i64,
    /// The timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// Whether the key is not null.
    pub has_key: bool,
}

/// Calls `visit` for each record until it returns `false`. Fails if the records exceed `limit` bytes when decompressed.
pub fn outlines(batch: &Batch, limit: usize, visit: impl FnMut(Outline) -> bool) -> Result<(), RecordsError> {
    outlines_of(&batch.header, &batch.payload(), limit, visit)
}

/// Like [`outlines`], for a header and the bytes after it.
pub fn outlines_of(
    header: &BatchHeader,
    payload: &[u8],
    limit: usize,
    mut visit: impl FnMut(Outline) -> bool,
) -> Result<(), RecordsError> {
    let mut stream = RecordStream::new(header, payload, limit)?;
    while let Some(outline) = stream.advance()? {
        stream.skip_record()?;
        if !visit(outline) {
            break;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::builder::BatchBuilder;
    use crate::records::compression::Compression;
    use crate::records::record::{Record, records};
    use crate::testing::Chance;

    fn batch(builder: BatchBuilder) -> Batch {
        Batch::split_off(&mut builder.build().expect("builds").freeze()).expect("one batch")
    }

    #[test]
    fn outlines_match_the_records() {
        let mut chance = Chance::new(8);
        for codec in Compression::ALL {
            let mut builder = BatchBuilder::new(codec);
            for _ in 0..500 {
                let value = "v".repeat(usize::try_from(chance.below(200)).expect("small"));
                let key = (chance.below(2) == 0).then_some("key");
                builder.push(&Record::new(key, Some(&value), 1_000 + i64::try_from(chance.below(90)).expect("small")));
            }
            let batch = batch(builder);
            let mut found = Vec::new();
            outlines(&batch, 1 << 20, |outline| {
                found.push(outline);
                true
            })
            .expect("reads");
            let outline = |record: Record| Outline {
                offset: record.offset,
                timestamp: record.timestamp,
                has_key: record.key.is_some(),
            };
            let wanted: Vec<Outline> =
                records(&batch, 1 << 20).expect("inflates").map(|record| outline(record.expect("decodes"))).collect();
            assert_eq!(found, wanted, "{codec:?}");
        }
    }

    /// Compaction, recompression and look-ups by time decompressed whole batches: a megabyte from a client could become
    /// gigabytes.
    #[test]
    fn batches_are_decompressed_one_block_at_a_time() {
        for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
            let mut builder = BatchBuilder::new(codec);
            builder.push(&Record { value: Some(vec![0; 64 << 20].into()), ..Record::default() });
            let batch = batch(builder);
            let mut read = Ok(());
            let used = allocation_counter::measure(|| read = outlines(&batch, 128 << 20, |_| true));
            assert_eq!(read, Ok(()), "{codec:?}");
            assert!(used.bytes_max < 512 * 1024, "{codec:?}: {} bytes held", used.bytes_max);
            assert_eq!(outlines(&batch, 1 << 20, |_| true), Err(RecordsError::TooLarge(1 << 20)), "{codec:?}");
        }
    }
}
