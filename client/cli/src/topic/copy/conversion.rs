//! Turns the records of the source into those of the target: selects them, translates their schema ids, and places them.

use std::ops::Range;

use highwater_client::ConsumerRecord;
use highwater_common::json::command_line::Decoding;
use highwater_filter::Filter;

use super::placement::Placement;
use super::reader::FetchedBatch;
use super::schemas::RecordSchemas;
use crate::consume::passes;
use crate::failure::Failure;

pub(super) struct Conversion {
    pub(super) times: Range<i64>,
    pub(super) filter: Filter,
    /// The filter for records without a value.
    pub(super) tombstone_filter: Filter,
    /// Copies the schemas of records and translates their ids. `None` with `--no-schemas`.
    pub(super) schemas: Option<RecordSchemas>,
    pub(super) placement: Placement,
}

/// A record as the target gets it. Its topic, partition and offset are still those of the source.
pub(super) struct PlacedRecord {
    pub(super) target_partition: usize,
    pub(super) record: ConsumerRecord,
}

impl Conversion {
    /// Returns the records of a batch that are to be copied, as the source has them.
    pub(super) async fn select(&self, fetched: &FetchedBatch) -> Result<Vec<ConsumerRecord>, Failure> {
        let mut selected = Vec::with_capacity(fetched.batch.len());
        for record in fetched.records().filter(|record| self.times.contains(&record.timestamp)) {
            let record = record.to_record();
            let filter = if record.value.is_some() { &self.filter } else { &self.tombstone_filter };
            let is_selected = match &self.schemas {
                Some(schemas) if !filter.is_empty() && schemas.concerns(&record) => {
                    let (decoded, key_decoding) = Box::pin(schemas.decode(&record)).await?;
                    passes(filter, &decoded, &key_decoding)
                }
                _ => passes(filter, &record, &Decoding::None),
            };
            if is_selected {
                selected.push(record);
            }
        }
        Ok(selected)
    }

    /// Appends what the target gets of a batch to `placed`. Registers the schemas that the target lacks for that.
    pub(super) async fn convert(
        &mut self,
        fetched: &FetchedBatch,
        placed: &mut Vec<PlacedRecord>,
    ) -> Result<(), Failure> {
        for mut record in self.select(fetched).await? {
            let mut is_new_key = false;
            if let Some(schemas) = &mut self.schemas
                && schemas.concerns(&record)
            {
                let old_key = record.key.clone();
                let translated = schemas.translate(&mut record).await;
                translated.map_err(|failure| failure.about(name_of(&record)))?;
                is_new_key = record.key != old_key;
            }

            let chosen = self.placement.partition(fetched.partition, record.key.as_deref(), is_new_key);
            let target_partition = chosen.map_err(|failure| failure.about(name_of(&record)))?;
            placed.push(PlacedRecord { target_partition, record });
        }
        Ok(())
    }
}

/// Names a record of the source in a message.
pub(super) fn name_of(record: &ConsumerRecord) -> String {
    format!("offset {} of {}-{}", record.offset, record.topic, record.partition)
}
