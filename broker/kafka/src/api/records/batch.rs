//! Prepares a producer's batch for its replica: checks the records as the topic's settings require, and recompresses
//! the batch if the topic has its own codec.

use bytes::{Bytes, BytesMut};
use highwater_core::config::topic::TopicConfig;
use highwater_core::queue::MAX_HEADERS;
use highwater_node::Clock;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::queue::{DELIVER_AT, deliver_at};
use highwater_protocol::records::batch::{
    Batch, BatchHeader, HEADER_BYTES, RecordsError, stamp_create_time, stamp_max_timestamp, validate,
};
use highwater_protocol::records::builder::recompress;
use highwater_protocol::records::compression::{Compression, window_bytes};
use highwater_protocol::records::outline::outlines_of;
use highwater_protocol::records::stream::RecordStream;
use highwater_protocol::records::timestamps::timestamp_range;

use super::produce::ProduceError;

/// Maximum number of bad records that a response lists: a few bytes may decompress to millions of records.
const NAMED_RECORDS: usize = 100;
/// Bytes that may be decompressed on a thread that serves sockets. This takes about a millisecond.
pub(super) const INFLATED_HERE: usize = 1 << 20;

/// Times of delivery below this one, in 2001, are meant as seconds, as a duration, or as the digits of a date.
const SECONDS_NOT_MS: i64 = 1_000_000_000_000;

/// How much work [`prepare`] may do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum WorkLimit {
    /// Only work that takes about as long as the rest of a request.
    Small,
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

/// Prepares a batch whose header and CRC are checked.
pub(super) fn prepare(
    mut batch: BytesMut,
    mut header: BatchHeader,
    config: &TopicConfig,
    clock: Clock,
    work_limit: WorkLimit,
) -> Result<PreparedBatch, BatchError> {
    let producer_codec = header.compression()?;
    if let Some(codec) = config.compression
        && codec != producer_codec
    {
        if work_limit == WorkLimit::Small {
            return Ok(PreparedBatch::Heavy(batch, header));
        }
        let whole = Batch { header, bytes: Bytes::from(batch) };
        batch =
            recompress(&whole, codec, config.level(codec), config.max_decompressed_bytes, config.max_message_bytes)?;
        header = validate(&batch)?;
    }

    if !config.log_append_time && header.is_log_append_time() {
        // The topic uses the producer's timestamps, so ignore the batch's mark for the broker's.
        stamp_create_time(&mut batch);
        header = BatchHeader::decode(&batch)?;
    }

    let limit = match work_limit {
        WorkLimit::Small => config.max_decompressed_bytes.min(INFLATED_HERE),
        WorkLimit::Unlimited => config.max_decompressed_bytes,
    };
    let checked = check_delays(&batch, &header, config, clock, limit)
        .and_then(|()| check_records(&batch, &header, config, clock, limit));
    let RecordCheck { newest, bad_times } = match checked {
        Ok(check) => check,
        Err(BatchError::Records(RecordsError::TooLarge(_))) if limit < config.max_decompressed_bytes => {
            return Ok(PreparedBatch::Heavy(batch, header));
        }
        Err(error) => return Err(error),
    };

    if let Some(newest) = newest
        && newest != header.max_timestamp
    {
        stamp_max_timestamp(&mut batch, Timestamp(newest));
        header = BatchHeader::decode(&batch)?;
    }
    Ok(PreparedBatch::Ready { batch, header, bad_times })
}

/// Returns how much memory [`prepare`] may need. The size of zstd's tables depends on the level.
pub(super) fn memory_needed(config: &TopicConfig, batch: &[u8]) -> usize {
    let work_bytes = match config.compression {
        Some(Compression::Zstd) if config.zstd_level > 12 => 160 << 20,
        Some(_) => 48 << 20,
        None => 16 << 20,
    };
    work_bytes + window_bytes(batch)
}

/// Why a batch is rejected.
pub(super) enum BatchError {
    /// The batch is invalid.
    Records(RecordsError),
    /// Positions of records without a key, in a compacted topic.
    Keyless(Vec<i32>),
    /// The position of a record whose time of delivery cannot be kept, and why.
    Undeliverable(i32, String),
}

impl From<RecordsError> for BatchError {
    fn from(error: RecordsError) -> Self {
        Self::Records(error)
    }
}

impl BatchError {
    pub(super) fn into_produce_error(self, log_start: i64) -> ProduceError {
        match self {
            Self::Records(error) => ProduceError::from_records_error(&error, log_start),
            Self::Keyless(records) => {
                let first = records.first().copied().unwrap_or_default();
                let message = format!("record {first} has no key, and the topic is compacted");
                ProduceError { code: ErrorCode::InvalidRecord, message, records, log_start }
            }
            Self::Undeliverable(record, reason) => {
                let message = format!("the header {DELIVER_AT} of record {record} {reason}");
                ProduceError { code: ErrorCode::InvalidRecord, message, records: vec![record], log_start }
            }
        }
    }
}

/// Checks the times at which records are due, if the topic delays records.
fn check_delays(
    batch: &[u8],
    header: &BatchHeader,
    config: &TopicConfig,
    clock: Clock,
    limit: usize,
) -> Result<(), BatchError> {
    if !config.delays_delivery {
        return Ok(());
    }
    let wall = clock.wall;
    let payload = batch.get(HEADER_BYTES..).unwrap_or_default();
    let mut stream = RecordStream::new(header, payload, limit)?.with_header_limit(MAX_HEADERS);
    for position in 0.. {
        let Some(record) = stream.advance()? else { break };
        let reason = match deliver_at(stream.summary(|_| ())?.deliver_at.as_slice()) {
            Err(text) => format!("is {text:?}, not a time in ms since 1970 such as {}", wall.0),
            Ok(Some(due)) if due > 0 && due < SECONDS_NOT_MS => {
                format!("is {due}, which is not in ms since 1970: now is {}", wall.0)
            }
            Ok(Some(due)) if is_due_too_late(config, clock, record.timestamp, due) => {
                format!(
                    "is {due}, which is beyond nine tenths of retention.ms={}: choose an earlier time, or raise that",
                    config.retention_ms
                )
            }
            Ok(_) => continue,
        };
        return Err(BatchError::Undeliverable(position, reason));
    }
    Ok(())
}

/// Whether a record with this timestamp would be due too close to the end of its retention, or after it.
fn is_due_too_late(config: &TopicConfig, clock: Clock, timestamp: i64, due: i64) -> bool {
    if config.retention_ms < 0 || due <= clock.earliest().0 {
        return false;
    }

    // Retention counts from the record's timestamp. Its last tenth is left for the work and its retries.
    let written = if config.log_append_time || timestamp < 0 { clock.wall.0 } else { timestamp };
    due.saturating_sub(written) > config.retention_ms / 10 * 9
}

/// Result of checking a batch's records.
#[derive(Default)]
struct RecordCheck {
    /// The highest timestamp, if the records were read.
    newest: Option<i64>,
    bad_times: Vec<i32>,
}

/// Checks the records as far as the topic's settings require it. If the topic does not limit timestamps, the header of
/// a compressed batch is trusted, unless its timestamps are impossible.
fn check_records(
    batch: &[u8],
    header: &BatchHeader,
    config: &TopicConfig,
    clock: Clock,
    limit: usize,
) -> Result<RecordCheck, BatchError> {
    // While clocks disagree, a timestamp has to be wrong by all of them.
    let is_early = |timestamp: i64| clock.earliest().0.saturating_sub(timestamp) > config.timestamp_before_max_ms;
    let is_late = |timestamp: i64| timestamp.saturating_sub(clock.wall.0) > config.timestamp_after_max_ms;

    let mut newest = None;
    let may_have_bad_times = if config.log_append_time {
        false
    } else if header.compression()? == Compression::None {
        let times = timestamp_range(batch, config.max_decompressed_bytes)?;
        newest = Some(times.newest);
        times.oldest != i64::MAX && (is_early(times.oldest) || is_late(times.newest))
    } else {
        config.limits_timestamps() || header.max_timestamp < header.base_timestamp || is_late(header.max_timestamp)
    };
    if !may_have_bad_times && !config.compacts() {
        return Ok(RecordCheck { newest, bad_times: Vec::new() });
    }

    let mut position = 0;
    let mut highest = -1;
    let mut keyless = Vec::new();
    let mut bad_times = Vec::new();
    outlines_of(header, batch.get(HEADER_BYTES..).unwrap_or_default(), limit, |record| {
        highest = highest.max(record.timestamp);
        // -1 means that the record has no timestamp.
        let is_bad_time = record.timestamp != -1 && (is_early(record.timestamp) || is_late(record.timestamp));
        if !config.log_append_time && is_bad_time && bad_times.len() < NAMED_RECORDS {
            bad_times.push(position);
        }
        if config.compacts() && !record.has_key && keyless.len() < NAMED_RECORDS {
            keyless.push(position);
        }
        position += 1;
        true
    })?;

    if !keyless.is_empty() {
        return Err(BatchError::Keyless(keyless));
    }
    Ok(RecordCheck { newest: (!config.log_append_time).then_some(highest), bad_times })
}

#[cfg(test)]
mod tests {
    use highwater_core::config::Settings;
    use highwater_core::config::describe::BrokerSettings;
    use highwater_protocol::records::batch::verify_crc;
    use highwater_protocol::records::builder::BatchBuilder;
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
        assert!(prepared(bomb, &compacted, WorkLimit::Unlimited).is_some());
        let small = batch(Compression::None, &[WALL], WALL);
        let packs = [("compression.type", "zstd"), ("compression.zstd.level", "22")];
        assert!(prepared(small.clone(), &packs, WorkLimit::Small).is_none());
        let (_, header, _) = prepared(small, &packs, WorkLimit::Unlimited).expect("is done");
        assert_eq!(header.compression(), Ok(Compression::Zstd));
    }
}
