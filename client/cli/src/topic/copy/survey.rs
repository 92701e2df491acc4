//! Reads the records of a copy once without writing them, and checks them against the settings of the target.

use std::ops::Range;
use std::sync::Arc;

use highwater_client::Compression;
use highwater_common::record::CliRecord;
use highwater_common::{units, wording};

use super::conversion::{Conversion, name_of};
use super::job::CopyJob;
use super::placement::KeyEvidence;
use super::reader::{OffsetReader, OnDeletion};
use crate::failure::Failure;
use crate::now_ms;
use crate::produce::TopicRules;
use crate::progress::Progress;

/// What the records of a copy are like.
pub(super) struct RecordSurvey {
    pub(super) records: u64,
    /// The evidence of all keys that were read, including those that the filter leaves out.
    pub(super) keys: KeyEvidence,
    /// The size of the keys and values.
    bytes: usize,
    /// The number of records that the target's retention would delete soon.
    expiring: u64,
}

/// What the target would not keep.
#[derive(Default)]
pub(super) struct CopyLosses {
    /// Losses that the source does not have, and that the user has to confirm.
    pub(super) warnings: Vec<String>,
    /// Losses that the source has too.
    pub(super) notes: Vec<String>,
}

impl RecordSurvey {
    /// Reads these offsets of the source, and plans to copy their schemas. Fails at a record that the target would reject.
    pub(super) async fn run(
        job: &CopyJob<'_>,
        ranges: Vec<Range<i64>>,
        conversion: &mut Conversion,
        rules: &TopicRules,
    ) -> Result<Self, Failure> {
        let mut survey = Self { records: 0, keys: KeyEvidence::new(job.source.partitions()), bytes: 0, expiring: 0 };
        let reader = OffsetReader::new(&job.source, ranges, OnDeletion::Skip);

        let (progress, line) = Progress::start("records checked", None);
        let result = survey.read(job, reader, conversion, rules, &progress).await;
        line.end();
        result?;
        Ok(survey)
    }

    async fn read(
        &mut self,
        job: &CopyJob<'_>,
        mut reader: OffsetReader<'_>,
        conversion: &mut Conversion,
        rules: &TopicRules,
        progress: &Progress,
    ) -> Result<(), Failure> {
        let target: Arc<str> = Arc::from(job.arguments.to.as_str());
        // The producer reports a value that is no codec.
        let codec = job.arguments.connect.value_of("compression.type")?.map(|name| name.to_ascii_lowercase());
        let compression = codec.and_then(|name| Compression::from_name(&name)).unwrap_or(Compression::Lz4);

        while let Some(fetched) = reader.next_batch().await? {
            for key in fetched.records().filter_map(|record| record.key) {
                self.keys.add(key, fetched.partition);
            }

            let now_ms = now_ms();
            for record in conversion.select(&fetched).await? {
                if let Some(schemas) = &mut conversion.schemas
                    && schemas.concerns(&record)
                {
                    schemas.plan(&record).await.map_err(|failure| failure.about(name_of(&record)))?;
                }

                let offset = record.offset;
                let record = CliRecord { topic: Arc::clone(&target), partition: None, ..CliRecord::from(record) };
                if let Err(why) = self.add(&record, rules, compression, now_ms) {
                    let place = format!("offset {offset} of {}-{}", job.source.name(), fetched.partition);
                    return Err(Failure::Error(why).about(place));
                }
            }
            progress.add(fetched.batch.len() as u64);
            progress.set_left(reader.offsets_left());
        }
        Ok(())
    }

    /// Counts a record, or says why the target would reject it.
    fn add(&mut self, record: &CliRecord, rules: &TopicRules, codec: Compression, now_ms: i64) -> Result<(), String> {
        if rules.cleanup.compacts && record.key.is_none() {
            return Err(format!("the record has no key, so {} needs cleanup.policy=delete", record.topic));
        }
        rules.check(record, codec, now_ms)?;

        self.records += 1;
        self.bytes += record.key.as_ref().map_or(0, |key| key.len());
        self.bytes += record.value.as_ref().map_or(0, |value| value.len());
        self.expiring += u64::from(rules.is_too_old(record, now_ms));
        Ok(())
    }

    /// Compares what the source and the target keep of these records.
    pub(super) fn losses(&self, name: &str, source: &TopicRules, target: &TopicRules) -> CopyLosses {
        let mut losses = CopyLosses::default();
        if let Some(retention_ms) = target.cleanup.retention_ms
            && self.expiring > 0
        {
            let message = format!(
                "retention may delete {} of {} within minutes, because {name} keeps each for {} from its timestamp: to keep \
                 them, it needs retention.ms=-1",
                self.expiring,
                wording::count(self.records, "record"),
                units::exact_duration(retention_ms)
            );
            // Retention deletes whole segments, so most topics have records that are overdue.
            if source.cleanup.retention_ms.is_some_and(|own_ms| own_ms <= retention_ms) {
                losses.notes.push(message);
            } else {
                losses.warnings.push(message);
            }
        }

        let bytes = i64::try_from(self.bytes).unwrap_or(i64::MAX);
        if capacity(target) < capacity(source) && capacity(target) < bytes {
            losses.warnings.push(format!(
                "the records have {} before compression, and {name} keeps only {}: to keep all, raise its retention.bytes",
                units::human_size(bytes),
                units::human_size(capacity(target))
            ));
        }
        if target.cleanup.compacts && !source.cleanup.compacts {
            losses.warnings.push(format!("{name} is compacted, and will keep only the newest record of each key"));
        }
        if source.delays_delivery && !target.delays_delivery {
            losses.warnings.push(format!("{name} lacks delivery.delay.enable, and delivers delayed records at once"));
        }
        losses
    }
}

/// Returns how many bytes all partitions of a topic keep together.
fn capacity(rules: &TopicRules) -> i64 {
    let partitions = i64::try_from(rules.partitions).unwrap_or(i64::MAX);
    rules.cleanup.retention_bytes.map_or(i64::MAX, |bytes| bytes.saturating_mul(partitions))
}
