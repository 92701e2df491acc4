//! Reads all records of a produced batch in one pass: checks that consumers can decode them and that the topic accepts
//! them, and finds what has to be corrected.

use highwater_core::config::topic::TopicConfig;
use highwater_core::queue::MAX_HEADERS;
use highwater_node::Clock;
use highwater_protocol::queue::deliver_at;
use highwater_protocol::records::batch::{BatchHeader, RecordsError};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Header;
use highwater_protocol::records::stream::RecordStream;

/// Maximum number of bad records that a response lists: a few bytes may decompress to millions of records.
const NAMED_RECORDS: usize = 100;
/// Maximum number of headers in a batch. A megabyte may decompress to billions of empty ones, which take a minute to
/// read.
const BATCH_HEADERS: usize = 1 << 27;
/// The smallest plausible delivery time in milliseconds since the Unix epoch, a date in 2001. Smaller positive values
/// are rejected, because they are probably seconds, a duration, or the digits of a date.
const SECONDS_NOT_MS: i64 = 1_000_000_000_000;
const NO_TIMESTAMP: i64 = -1;

/// The findings from validating the records of a well-formed batch.
pub(super) struct RecordCheck {
    /// The highest timestamp, and at least -1.
    pub(super) newest: i64,
    /// Positions of records whose timestamps the topic rejects.
    pub(super) bad_times: Vec<i32>,
    /// Whether the offset of any record differs from its position.
    pub(super) has_wrong_offsets: bool,
    /// Whether bytes follow the first gzip member or the LZ4 frame, so that librdkafka could not read the batch.
    pub(super) has_trailing_data: bool,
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

impl RecordCheck {
    /// Gives a stream the limits for produced records, which are stricter than those for stored ones.
    pub(super) fn strict<'a>(stream: RecordStream<'a>, config: &TopicConfig) -> RecordStream<'a> {
        let headers = if config.delays_delivery { MAX_HEADERS } else { BATCH_HEADERS };
        stream.with_header_limit(headers).with_short_numbers()
    }

    /// Reads and validates all records of a batch from a stream, and returns the findings.
    pub(super) fn of(
        stream: &mut RecordStream<'_>,
        header: &BatchHeader,
        config: &TopicConfig,
        clock: Clock,
    ) -> Result<Self, BatchError> {
        // While clocks disagree, a timestamp has to be wrong by all of them.
        let earliest = clock.earliest().0.saturating_sub(config.timestamp_before_max_ms);
        let latest = clock.wall.0.saturating_add(config.timestamp_after_max_ms);
        let allowed_times = if config.log_append_time { i64::MIN..=i64::MAX } else { earliest..=latest };
        let needs_keys = config.compacts();
        // Kafka does not compress a batch again only to correct its offsets.
        let codec = header.compression()?;
        let keeps_compressed_data = codec != Compression::None && config.compression.is_none_or(|own| own == codec);

        let mut check =
            Self { newest: NO_TIMESTAMP, bad_times: Vec::new(), has_wrong_offsets: false, has_trailing_data: false };
        let mut keyless = Vec::new();
        let mut position = 0;
        while let Some(record) = stream.advance()? {
            if config.delays_delivery {
                let due = stream.summary(|_| ())?.deliver_at;
                check_delay(due.as_slice(), record.timestamp, config, clock)
                    .map_err(|reason| BatchError::Undeliverable(position, reason))?;
            } else {
                stream.check_record()?;
            }

            check.newest = check.newest.max(record.timestamp);
            if record.timestamp != NO_TIMESTAMP && !allowed_times.contains(&record.timestamp) {
                name_record(&mut check.bad_times, position);
            }
            if needs_keys && !record.has_key {
                name_record(&mut keyless, position);
            }

            check.has_wrong_offsets |= record.offset != header.base_offset + i64::from(position);
            if check.has_wrong_offsets && keeps_compressed_data {
                let reason = "its offset differs from its position";
                return Err(RecordsError::BadRecord { index: position, reason }.into());
            }
            position += 1;
        }

        check.has_trailing_data = stream.has_trailing_data();
        if keyless.is_empty() { Ok(check) } else { Err(BatchError::Keyless(keyless)) }
    }
}

impl From<RecordsError> for BatchError {
    fn from(error: RecordsError) -> Self {
        Self::Records(error)
    }
}

fn name_record(named: &mut Vec<i32>, position: i32) {
    if named.len() < NAMED_RECORDS {
        named.push(position);
    }
}

/// Checks the time at which a record is due. The error says what is wrong with its header.
fn check_delay(headers: &[Header], timestamp: i64, config: &TopicConfig, clock: Clock) -> Result<(), String> {
    let now = clock.wall.0;
    match deliver_at(headers) {
        Err(text) => Err(format!("is {text:?}, not a time in ms since 1970 such as {now}")),
        Ok(Some(due)) if due > 0 && due < SECONDS_NOT_MS => {
            Err(format!("is {due}, which is not in ms since 1970: now is {now}"))
        }
        Ok(Some(due)) if is_due_too_late(config, clock, timestamp, due) => Err(format!(
            "is {due}, which is beyond nine tenths of retention.ms={}: choose an earlier time, or raise that",
            config.retention_ms
        )),
        Ok(_) => Ok(()),
    }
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
