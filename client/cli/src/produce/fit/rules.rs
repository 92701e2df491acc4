//! What the settings of a topic demand of each record. The broker checks the same for each batch.

use highwater_client::Compression;
use highwater_client::admin::ConfigEntry;
use highwater_common::cleanup::{Cleanup, SOON_MS};
use highwater_common::record::CliRecord;
use highwater_protocol::queue::{DELIVER_AT, deliver_at};
use highwater_protocol::records::batch::HEADER_BYTES;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::record::Record;

use super::schemas::SchemaRule;
use crate::output;
use crate::produce::check::size;
use crate::produce::delay;

/// A delivery time below this value (in 2001) was probably given in seconds instead of milliseconds.
const SECONDS_NOT_MS: i64 = 1_000_000_000_000;

pub(crate) struct TopicRules {
    /// Whether the topic is yet to be created, with the partitions that its records name.
    pub is_new: bool,
    pub partitions: usize,
    pub cleanup: Cleanup,
    pub schemas: Vec<SchemaRule>,
    max_bytes: usize,
    max_decompressed_bytes: usize,
    /// The topic's compression codec, or `None` if it keeps the producer's.
    compression: Option<Compression>,
    pub has_append_time: bool,
    before_max_ms: i64,
    after_max_ms: i64,
    pub delays_delivery: bool,
}

impl TopicRules {
    /// Derives the rules from a topic's settings. Settings that the broker does not report impose no limit.
    /// `partitions` is `None` for a topic that is yet to be created.
    pub(crate) fn new(settings: &[ConfigEntry], partitions: Option<usize>) -> Self {
        let value = |name: &str| {
            let setting = settings.iter().find(|setting| setting.name == name);
            setting.and_then(|setting| setting.value.as_deref()).unwrap_or_default().trim().to_ascii_lowercase()
        };
        Self {
            is_new: partitions.is_none(),
            partitions: partitions.unwrap_or(1),
            cleanup: Cleanup::of(settings),
            schemas: SchemaRule::all(&value),
            max_bytes: value("max.message.bytes").parse().unwrap_or(usize::MAX),
            max_decompressed_bytes: value("max.decompressed.message.bytes").parse().unwrap_or(usize::MAX),
            compression: Compression::from_name(&value("compression.type")),
            has_append_time: value("message.timestamp.type") == "logappendtime",
            before_max_ms: value("message.timestamp.before.max.ms").parse().unwrap_or(i64::MAX),
            after_max_ms: value("message.timestamp.after.max.ms").parse().unwrap_or(i64::MAX),
            delays_delivery: value(delay::SETTING) == "true",
        }
    }

    /// Returns the record size up to which no check is needed, or 0 if the topic's rules depend on more than a record's
    /// size.
    pub(super) fn unchecked_bytes(&self, empty: &CliRecord) -> usize {
        let may_delete = self.cleanup.retention_bytes.is_some() || self.expires_soon(empty, 0);
        if may_delete || self.reads_records() || self.check_partition(empty).is_err() { 0 } else { self.safe_bytes() }
    }

    /// Checks whether the topic would accept a record. The error says why it would not.
    pub(crate) fn check(&self, record: &CliRecord, compression: Compression, now_ms: i64) -> Result<(), String> {
        if self.cleanup.compacts && record.key.is_none() {
            return Err(format!(
                "the record has no key, and {} is compacted: give each one a key, as with --key-column",
                record.topic
            ));
        }
        self.check_partition(record)?;
        self.check_timestamp(record, now_ms)?;
        self.check_delay(record, now_ms)?;
        self.check_size(record, compression)
    }

    pub(super) fn expires_soon(&self, record: &CliRecord, now_ms: i64) -> bool {
        self.cleanup.retention_ms.is_some_and(|ms| self.timestamp(record, now_ms).saturating_add(ms) < now_ms + SOON_MS)
    }

    /// Whether retention would delete a record soon because of its old timestamp. A record with a current timestamp
    /// passes even if the topic's retention is only minutes.
    pub(crate) fn is_too_old(&self, record: &CliRecord, now_ms: i64) -> bool {
        let Some(retention_ms) = self.cleanup.retention_ms else { return false };
        self.timestamp(record, now_ms).saturating_add(retention_ms) < now_ms + SOON_MS.min(retention_ms / 2)
    }

    fn timestamp(&self, record: &CliRecord, now_ms: i64) -> i64 {
        record.timestamp.filter(|timestamp| *timestamp >= 0 && !self.has_append_time).unwrap_or(now_ms)
    }

    fn reads_records(&self) -> bool {
        self.cleanup.compacts || self.delays_delivery || !self.schemas.is_empty()
    }

    /// Returns the size of a record that fits with any codec.
    fn safe_bytes(&self) -> usize {
        self.max_bytes.min(self.max_decompressed_bytes).saturating_sub(HEADER_BYTES) / 2
    }

    fn check_partition(&self, record: &CliRecord) -> Result<(), String> {
        match record.partition.and_then(|partition| usize::try_from(partition).ok()) {
            Some(partition) if partition >= self.partitions && !self.is_new => Err(format!(
                "there is no partition {partition} in {}, which has {}: add partitions, or choose them by key with -p -1",
                record.topic, self.partitions
            )),
            _ => Ok(()),
        }
    }

    fn check_timestamp(&self, record: &CliRecord, now_ms: i64) -> Result<(), String> {
        let timestamp = self.timestamp(record, now_ms);
        let (side, limit_ms) =
            if timestamp < now_ms { ("before", self.before_max_ms) } else { ("after", self.after_max_ms) };
        if (timestamp - now_ms).abs() <= limit_ms {
            return Ok(());
        }
        Err(format!(
            "the timestamp {} is beyond message.timestamp.{side}.max.ms={limit_ms} of {}: correct it, or raise that setting",
            output::time(timestamp),
            record.topic
        ))
    }

    fn check_delay(&self, record: &CliRecord, now_ms: i64) -> Result<(), String> {
        if !self.delays_delivery {
            return Ok(());
        }
        let no_time = |text: String| format!("the header {DELIVER_AT} is {text:?}: write a time in ms since 1970");
        let Some(due_ms) = deliver_at(&record.headers).map_err(no_time)? else { return Ok(()) };
        if (1..SECONDS_NOT_MS).contains(&due_ms) {
            return Err(no_time(due_ms.to_string()));
        }
        match self.cleanup.retention_ms {
            Some(ms) if due_ms > now_ms && due_ms - self.timestamp(record, now_ms) > ms / 10 * 9 => Err(format!(
                "the record is due at {}, beyond nine tenths of retention.ms={ms}: choose an earlier time, or raise that",
                output::time(due_ms)
            )),
            _ => Ok(()),
        }
    }

    /// Checks a record against the topic's size limits. Each record only has to fit on its own, because the producer
    /// splits a batch that is too large.
    fn check_size(&self, record: &CliRecord, compression: Compression) -> Result<(), String> {
        if size(record) <= self.safe_bytes() {
            return Ok(());
        }
        let too_large = |bytes: usize, setting: &str, limit: usize| {
            Err(format!(
                "the record takes {bytes} bytes, but {setting} of {} is {limit}: raise that setting",
                record.topic
            ))
        };

        for codec in [compression].into_iter().chain(self.compression) {
            let bytes = batch_bytes(record, codec)?;
            if bytes > self.max_bytes {
                return too_large(bytes, "max.message.bytes", self.max_bytes);
            }
        }
        let is_read = self.reads_records() || self.compression.is_some_and(|own| own != compression);
        let bytes = batch_bytes(record, Compression::None)? - HEADER_BYTES;
        if is_read && compression != Compression::None && bytes > self.max_decompressed_bytes {
            return too_large(bytes, "max.decompressed.message.bytes", self.max_decompressed_bytes);
        }
        Ok(())
    }
}

fn batch_bytes(record: &CliRecord, codec: Compression) -> Result<usize, String> {
    let CliRecord { key, value, headers, .. } = record.clone();
    let mut batch = BatchBuilder::new(codec);
    batch.push(&Record { offset: 0, timestamp: 0, key, value, headers });
    batch.build().map(|bytes| bytes.len()).map_err(|error| error.to_string())
}
