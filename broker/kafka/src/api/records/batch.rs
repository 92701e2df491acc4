//! Prepares a producer's batch for its replica: validates the records, corrects their offsets and the header's
//! timestamp, and recompresses the batch if the topic has its own codec.

use bytes::BytesMut;
use highwater_core::config::topic::TopicConfig;
use highwater_node::Clock;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::{
    Batch, BatchHeader, HEADER_BYTES, RecordsError, stamp_create_time, stamp_max_timestamp,
};
use highwater_protocol::records::builder::recompress;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::filter::renumbered;
use highwater_protocol::records::stream::RecordStream;

use super::decompression_budget;
use super::record_check::{BatchError, RecordCheck};

/// The maximum number of bytes of a batch that are decompressed directly on a network thread. This takes about a
/// millisecond.
pub(super) const INFLATED_HERE: usize = 1 << 20;
/// A compressed batch above this size hardly ever stays within [`INFLATED_HERE`].
const COMPRESSED_HERE: usize = INFLATED_HERE / 4;
/// The maximum number of bytes that are decompressed in one time slice of a producer on a thread for heavy work.
const INFLATED_PER_JOB: usize = 64 << 20;

/// How much work [`prepare`] may do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum WorkLimit {
    /// Only work that takes about as long as the rest of a request.
    Small,
    /// One time slice on a thread for heavy work, which is enough for any batch of the size that clients usually
    /// produce.
    Usual,
    /// All work that is necessary.
    Unlimited,
}

/// Result of [`prepare`].
pub(super) enum PreparedBatch {
    /// The batch is ready for its replica.
    Ready {
        batch: BytesMut,
        header: BatchHeader,
        /// Positions in the batch of records whose timestamps the topic rejects.
        bad_times: Vec<i32>,
    },
    /// The batch is unchanged, and needs more work than allowed.
    Heavy(BytesMut, BatchHeader),
}

/// Prepares a produced batch for the log: validates its records, corrects their offsets, and recompresses it if the
/// topic requires another codec. Its header and CRC must have been checked already.
pub(super) fn prepare(
    mut batch: BytesMut,
    mut header: BatchHeader,
    config: &TopicConfig,
    clock: Clock,
    work_limit: WorkLimit,
) -> Result<PreparedBatch, BatchError> {
    let producer_codec = header.compression()?;
    let new_codec = config.compression.filter(|codec| *codec != producer_codec);
    let is_large = producer_codec != Compression::None && batch.len() > COMPRESSED_HERE;
    if work_limit == WorkLimit::Small && (new_codec.is_some() || is_large) {
        return Ok(PreparedBatch::Heavy(batch, header));
    }

    if !config.log_append_time && header.is_log_append_time() {
        // The topic uses the producer's timestamps, so ignore the batch's mark for the broker's.
        stamp_create_time(&mut batch);
        header = BatchHeader::decode(&batch)?;
    }

    // Validation holds one block at a time, so the topic's limit applies only if the node does more with the records.
    let needs_records = new_codec.is_some() || config.compacts() || config.delays_delivery;
    let topic_limit = if needs_records { config.max_decompressed_bytes } else { usize::MAX };
    let limit = match work_limit {
        WorkLimit::Small if producer_codec != Compression::None => topic_limit.min(INFLATED_HERE),
        WorkLimit::Usual if producer_codec != Compression::None => topic_limit.min(INFLATED_PER_JOB),
        WorkLimit::Small | WorkLimit::Usual | WorkLimit::Unlimited => topic_limit,
    };
    let check = match check_records(&batch, &header, config, clock, limit) {
        Err(BatchError::Records(RecordsError::TooLarge(_))) if limit < topic_limit => {
            return Ok(PreparedBatch::Heavy(batch, header));
        }
        checked => checked?,
    };

    // The size of the records was checked above, and correct offsets may add a few bytes to it.
    if check.has_wrong_offsets || check.has_trailing_data {
        if work_limit == WorkLimit::Small {
            return Ok(PreparedBatch::Heavy(batch, header));
        }
        batch = renumbered(&Batch { header, bytes: batch.freeze() }, usize::MAX)?;
        header = BatchHeader::decode(&batch)?;
    }
    if let Some(codec) = new_codec {
        let whole = Batch { header, bytes: batch.freeze() };
        batch = recompress(&whole, codec, config.level(codec), usize::MAX, config.max_message_bytes)?;
        header = BatchHeader::decode(&batch)?;
    }
    if !config.log_append_time && check.newest != header.max_timestamp {
        stamp_max_timestamp(&mut batch, Timestamp(check.newest));
        header = BatchHeader::decode(&batch)?;
    }
    Ok(PreparedBatch::Ready { batch, header, bad_times: check.bad_times })
}

/// Returns how much memory [`prepare`] may need, beside the window of a zstd frame. The size of zstd's tables depends
/// on the level.
pub(super) fn memory_needed(config: &TopicConfig) -> usize {
    match config.compression {
        Some(Compression::Zstd) if config.zstd_level > 12 => 160 << 20,
        Some(_) => 48 << 20,
        None => 16 << 20,
    }
}

/// Validates the records of a batch, and charges the decompressed bytes to this thread's decompression budget.
fn check_records(
    batch: &[u8],
    header: &BatchHeader,
    config: &TopicConfig,
    clock: Clock,
    limit: usize,
) -> Result<RecordCheck, BatchError> {
    let payload = batch.get(HEADER_BYTES..).unwrap_or_default();
    let mut stream = RecordCheck::strict(RecordStream::new(header, payload, limit)?, config);
    let checked = RecordCheck::of(&mut stream, header, config, clock);
    // A codec may have decompressed megabytes beyond the record that failed.
    decompression_budget::count(if checked.is_ok() { stream.decompressed_bytes() } else { INFLATED_HERE });
    checked
}

#[cfg(test)]
mod tests {
    use highwater_core::config::Settings;
    use highwater_core::config::describe::BrokerSettings;
    use highwater_protocol::records::batch::{validate, verify_crc};
    use highwater_protocol::records::builder::BatchBuilder;
    use highwater_protocol::records::compression::compress;
    use highwater_protocol::records::record::Record;

    use super::*;

    const WALL: i64 = 1_800_000_000_000;
    const HOUR: i64 = 3_600_000;

    fn config(settings: &[(&str, &str)]) -> TopicConfig {
        let own = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        TopicConfig::of(&own, BrokerSettings::at_start(&Settings::new()))
    }

    /// Builds a batch with these timestamps, whose header claims `claimed` as the newest.
    fn batch(codec: Compression, timestamps: &[i64], claimed: i64) -> BytesMut {
        let mut builder = BatchBuilder::new(codec);
        timestamps.iter().for_each(|timestamp| builder.push(&Record::new(Some("key"), Some("value"), *timestamp)));
        let mut batch = builder.build().expect("builds");
        stamp_max_timestamp(&mut batch, Timestamp(claimed));
        batch
    }

    fn prepared(
        batch: BytesMut,
        settings: &[(&str, &str)],
        work_limit: WorkLimit,
    ) -> Option<(BytesMut, BatchHeader, Vec<i32>)> {
        let header = validate(&batch).expect("valid");
        match prepare(batch, header, &config(settings), Clock { wall: Timestamp(WALL), ..Clock::default() }, work_limit)
        {
            Ok(PreparedBatch::Ready { batch, header, bad_times }) => Some((batch, header, bad_times)),
            Ok(PreparedBatch::Heavy(..)) => None,
            Err(_) => panic!("the batch is good"),
        }
    }

    #[test]
    fn timestamps_before_1970_are_checked() {
        let patient = [("message.timestamp.before.max.ms", "1000")];
        for (timestamp, bad) in [(-1, vec![]), (-2, vec![0])] {
            let sent = batch(Compression::None, &[timestamp], timestamp);
            assert_eq!(prepared(sent, &patient, WorkLimit::Small).expect("needs little work").2, bad, "{timestamp}");
        }
    }

    #[test]
    fn timestamps_of_records_count_and_not_those_of_the_header() {
        let strict = [("message.timestamp.after.max.ms", "1000")];
        let patient = [("message.timestamp.before.max.ms", "1000")];
        for codec in Compression::ALL {
            let bad = |timestamps: &[i64], claimed, settings: &[(&str, &str)]| {
                let (batch, header, bad) =
                    prepared(batch(codec, timestamps, claimed), settings, WorkLimit::Small).expect("needs little work");
                assert_eq!(verify_crc(&batch), Ok(()), "{codec:?}");
                assert_eq!(Some(header.max_timestamp), timestamps.iter().copied().max(), "{codec:?}, {claimed}");
                bad
            };
            for claimed in [-1, WALL, WALL + 2 * HOUR] {
                assert_eq!(bad(&[WALL, WALL + 1001, WALL + 1000], claimed, &strict), [1], "{codec:?}, {claimed}");
                assert_eq!(bad(&[WALL, WALL - 1000, WALL - 1001], claimed, &patient), [2], "{codec:?}, {claimed}");
            }
            // sarama up to 1.45 sends -1 in the header. The default still rejects timestamps more than an hour ahead.
            assert_eq!(bad(&[WALL, WALL + HOUR + 1], -1, &[]), [1], "{codec:?}");
            assert_eq!(bad(&[WALL, WALL - HOUR], WALL + 2 * HOUR, &[]), [0; 0], "{codec:?}");
        }
    }

    /// A batch of 57 KB that decompressed to 1.8 GB, and zstd at level 22, blocked a thread that serves sockets for
    /// seconds.
    #[test]
    fn slow_work_is_left_to_other_threads() {
        let mut builder = BatchBuilder::new(Compression::Zstd);
        builder.push(&Record { key: Some("key".into()), value: Some(vec![0; 8 << 20].into()), ..Record::default() });
        let bomb = builder.build().expect("builds");
        let compacted = [("cleanup.policy", "compact")];
        assert!(prepared(bomb.clone(), &compacted, WorkLimit::Small).is_none());
        assert!(prepared(bomb, &compacted, WorkLimit::Usual).is_some());
        let small = batch(Compression::None, &[WALL], WALL);
        let packs = [("compression.type", "zstd"), ("compression.zstd.level", "22")];
        assert!(prepared(small.clone(), &packs, WorkLimit::Small).is_none());
        let (_, header, _) = prepared(small, &packs, WorkLimit::Usual).expect("is done");
        assert_eq!(header.compression(), Ok(Compression::Zstd));
    }

    /// Consumers with librdkafka got only the records of the first gzip member, and stopped at bytes after an LZ4 frame.
    #[test]
    fn data_after_the_first_member_or_frame_is_repaired() {
        let plain = batch(Compression::None, &[WALL, WALL + 1], WALL + 1);
        let records = &plain[HEADER_BYTES..];
        let compressed = |codec, part| compress(codec, None, part).expect("compresses");
        let members = [compressed(Compression::Gzip, &records[..5]), compressed(Compression::Gzip, &records[5..])];
        let frame_and_byte = [compressed(Compression::Lz4, records), vec![0].into()];

        for (codec, payload) in [(Compression::Gzip, members.concat()), (Compression::Lz4, frame_and_byte.concat())] {
            let usual = batch(codec, &[WALL, WALL + 1], WALL + 1);
            let mut sent = BytesMut::from(&[&usual[..HEADER_BYTES], &payload].concat()[..]);
            let length = i32::try_from(sent.len() - 12).expect("is short");
            sent[8..12].copy_from_slice(&length.to_be_bytes());
            // This also computes the CRC.
            stamp_max_timestamp(&mut sent, Timestamp(WALL + 1));

            let (stored, ..) = prepared(sent, &[], WorkLimit::Usual).expect("is done");
            assert_eq!(stored, usual, "{codec:?}");
        }
    }

    /// A producer of such batches on two topics held both threads of a node for seconds.
    #[test]
    fn a_huge_batch_does_not_fit_into_a_turn() {
        let mut builder = BatchBuilder::new(Compression::Zstd);
        builder.push(&Record { value: Some(vec![0; INFLATED_PER_JOB].into()), ..Record::default() });
        let huge = builder.build().expect("builds");
        assert!(prepared(huge.clone(), &[], WorkLimit::Usual).is_none());
        assert!(prepared(huge, &[], WorkLimit::Unlimited).is_some());
    }
}
