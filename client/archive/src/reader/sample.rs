//! Some of the newest records of a topic, which choose and try out a format.

use std::collections::BTreeMap;

use highwater_client::{ConsumerBatch, Isolation, StartFrom};
use highwater_iceberg::{Offsets, Position, Schema};

use super::{Decisions, Ends, IfUnreadable, NO_EPOCH, Reader, Source, Step, id_of};
use crate::error::{Error, Result};
use crate::files::{Writer, last_texts};
use crate::limits::{PROPOSAL_BYTES, SAMPLE_BYTES, SAMPLE_PARTITIONS, SAMPLE_RECORDS};
use crate::rows::{Format, Proposal, kafka};

/// The minimum number of non-null values in a sample. With fewer, as after many tombstones, the sample reaches further
/// back.
const ENOUGH_VALUES: usize = SAMPLE_RECORDS / 2;
/// The gap handling for reading a sample. Unreadable batches are skipped silently, because the command may never have
/// to read them.
const SAMPLING: Decisions =
    Decisions { accepts_loss: false, if_replaced: None, if_unreadable: IfUnreadable::SkipSilently };

#[derive(Default)]
pub struct Sample {
    batches: Vec<ConsumerBatch>,
    values: usize,
    bytes: usize,
}

/// What a new table would make of a sample.
pub struct Preview {
    pub schema: Schema,
    /// The number of sampled records that are not tombstones. `misfits` counts those that do not fit the columns.
    pub values: u64,
    pub misfits: u64,
    pub first_error: Option<String>,
}

impl Sample {
    pub fn values(&self) -> Vec<&[u8]> {
        self.batches
            .iter()
            .flat_map(ConsumerBatch::iter)
            .filter_map(|record| record.value)
            .take(SAMPLE_RECORDS)
            .collect()
    }

    async fn read(&mut self, mut reader: Reader) -> Result<()> {
        while self.bytes < SAMPLE_BYTES && self.values < SAMPLE_RECORDS {
            let batch = match reader.next().await? {
                Step::Batch(batch) => batch,
                Step::Idle => continue,
                Step::End => break,
            };
            let values = batch.iter().filter(|record| record.value.is_some()).count();
            if values > 0 {
                self.values += values;
                self.bytes += batch
                    .iter()
                    .flat_map(|record| [record.key, record.value])
                    .flatten()
                    .map(<[u8]>::len)
                    .sum::<usize>();
                self.batches.push(batch);
            }
        }
        Ok(())
    }
}

impl Source {
    pub async fn sample(&self) -> Result<Sample> {
        let (topic, Ends(mut ends)) = self.describe().await?;
        let starts = self.list_offsets(&topic, StartFrom::Earliest, Isolation::ReadCommitted).await?;
        ends.retain(|partition, end| starts[partition] < *end);
        let ends: BTreeMap<_, _> = ends.into_iter().take(SAMPLE_PARTITIONS).collect();

        let mut each = (SAMPLE_RECORDS / ends.len().max(1)) as i64;
        loop {
            let mut from = Offsets { topic_id: id_of(&topic), ..Offsets::default() };
            for (partition, start) in &starts {
                let offset = ends.get(partition).map_or(*start, |end| (end - each).max(*start));
                from.next.insert(*partition, Position { offset, epoch: NO_EPOCH });
            }
            let is_all = from.next.iter().all(|(partition, position)| position.offset == starts[partition]);

            let mut sample = Sample::default();
            sample.read(Reader::open(self, Some(from), Some(Ends(ends.clone())), SAMPLING).await?).await?;
            if is_all || sample.values >= ENOUGH_VALUES || sample.bytes >= SAMPLE_BYTES {
                return Ok(sample);
            }
            each = each.saturating_mul(2);
        }
    }

    /// Looks at all values, or in a large topic at the oldest and the newest.
    pub async fn proposal(&self) -> Result<Proposal> {
        let (_, ends) = self.describe().await?;
        let decisions = Decisions { accepts_loss: true, ..SAMPLING };
        let mut reader = Reader::open(self, None, Some(ends), decisions).await?;

        let mut proposal = Proposal::default();
        let mut bytes = 0;
        while bytes < PROPOSAL_BYTES {
            let batch = match reader.next().await? {
                Step::Batch(batch) => batch,
                Step::Idle => continue,
                Step::End => return Ok(proposal),
            };
            for record in batch.iter() {
                bytes += [record.key, record.value].into_iter().flatten().map(<[u8]>::len).sum::<usize>();
                if let Some(value) = record.value {
                    proposal.add(value);
                }
            }
        }
        drop(reader);

        self.sample().await?.values().iter().for_each(|value| proposal.add(value));
        Ok(proposal)
    }

    /// Turns a sample into the rows of a new table, and stores nothing.
    pub async fn preview(&self, format: &Format) -> Result<Preview> {
        let sample = self.sample().await?;
        let mut writer = Writer::without_table(format, None).map_err(Error::Contradiction)?;
        let mut files = Vec::new();
        for batch in &sample.batches {
            let mut records = batch.iter();
            while self.feed(batch.partition(), &mut records, &mut writer).await? {
                files.extend(std::iter::from_fn(|| writer.take_file()));
            }
        }
        writer.flush();
        files.extend(std::iter::from_fn(|| writer.take_file()));

        Ok(Preview {
            schema: writer.schema().clone(),
            values: sample.values as u64,
            misfits: files.iter().map(|file| file.errors).sum(),
            first_error: files
                .into_iter()
                .find_map(|file| last_texts(file.bytes, kafka::ERROR, SAMPLE_RECORDS).ok()?.into_iter().next()),
        })
    }
}
