//! A topic, and the registry of its schemas.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use highwater_client::consumer::BatchRecords;
use highwater_client::internal::CodecExt;
use highwater_client::registry::{Codec, RegistryErrorKind};
use highwater_client::{Client, Isolation, StartFrom, Topic};
use highwater_iceberg::Offsets;
use highwater_schema::Renames;
use highwater_schema::frame::SchemaId;

use crate::error::Result;
use crate::files::Writer;
use crate::retry::RetryPolicy;
use crate::rows::Record;

/// A record's schema, or why it has none.
type Lookup = std::result::Result<Arc<highwater_schema::Schema>, String>;

/// Where records come from.
#[derive(Clone)]
pub struct Source {
    pub client: Client,
    pub topic: String,
    /// The codec that looks up schemas. It is set only for the format `schema`.
    pub codec: Option<Codec>,
    pub retry: RetryPolicy,
}

/// The last stable offset of each partition, at one time.
#[derive(Clone, Debug, Default)]
pub struct Ends(pub BTreeMap<i32, i64>);

impl Ends {
    /// Returns how many offsets are between a position and these ends.
    pub fn left_after(&self, offsets: &Offsets) -> u64 {
        let mut left = 0_u64;
        for (partition, end) in &self.0 {
            let next = offsets.next.get(partition).map_or(0, |position| position.offset);
            left = left.saturating_add(end.saturating_sub(next).max(0).unsigned_abs());
        }
        left
    }
}

impl Source {
    /// Returns the present ends, and says if a transaction holds one back. It does not wait for the cluster.
    pub async fn ends(&self) -> Result<Ends> {
        let topic = self.client.admin().describe_topic(&self.topic).await?;
        let written = self.list_offsets(&topic, StartFrom::Latest, Isolation::ReadUncommitted).await?;
        let ends = self.list_offsets(&topic, StartFrom::Latest, Isolation::ReadCommitted).await?;
        if let Some((partition, end)) = ends.iter().find(|(partition, end)| written.get(partition) > Some(end)) {
            let name = &self.topic;
            self.retry.say(&format!(
                "records from offset {end} of {name}-{partition} on wait for an open transaction: see `highwater txn list`"
            ));
        }
        Ok(Ends(ends))
    }

    /// Whether retention or a trim has deleted the first records of a partition.
    pub async fn is_trimmed(&self) -> Result<bool> {
        let topic = self.client.admin().describe_topic(&self.topic).await?;
        let starts = self.list_offsets(&topic, StartFrom::Earliest, Isolation::ReadCommitted).await?;
        Ok(starts.values().any(|start| *start > 0))
    }

    /// Checks that the registry knows at least one schema of the topic's newest records. If it knows none, it is
    /// probably not the producers' registry, and this returns a lookup error as the reason.
    pub async fn registry_warning(&self) -> Result<Option<String>> {
        let Some(codec) = &self.codec else { return Ok(None) };
        let sample = self.sample().await?;
        let ids = sample
            .values()
            .into_iter()
            .filter_map(|value| Record { value: Some(value), ..Record::default() }.schema_id());

        let mut warning = None;
        for id in HashSet::<SchemaId>::from_iter(ids) {
            match codec.schema(id).await {
                Ok(_) => return Ok(None),
                Err(error) if error.is_about_record() => warning = Some(error.to_string()),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(warning)
    }

    /// Adds records of one partition to a writer. Returns true as soon as that has files: take them, and call this again.
    pub async fn feed(&self, partition: i32, records: &mut BatchRecords<'_>, writer: &mut Writer) -> Result<bool> {
        let mut headers = Vec::new();
        let mut last: Option<(SchemaId, Lookup)> = None;
        let mut last_key = None;
        for record in records {
            headers.clear();
            headers.extend(record.headers());
            let record = Record {
                partition,
                offset: record.offset,
                timestamp: record.timestamp,
                key: record.key,
                value: record.value,
                headers: &headers,
            };

            let mut schema = None;
            if let Some(codec) = &self.codec
                && let Some(id) = record.schema_id()
            {
                if last.as_ref().is_none_or(|(last_id, _)| *last_id != id) {
                    last = Some((id, self.look_up(codec, id).await?));
                }
                schema = last.as_ref().map(|(_, lookup)| lookup.clone());
            }

            let mut key_schema = None;
            if let Some(codec) = &self.codec
                && let Some(named) = record.key_schema_id()
            {
                if last_key.as_ref().is_none_or(|(last_named, _)| *last_named != named) {
                    last_key = Some((named, self.look_up_key(codec, named).await?));
                }
                key_schema = last_key.as_ref().and_then(|(_, schema)| schema.clone());
            }
            writer.push_with_key(&record, schema, key_schema);
            if writer.has_files() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the fields that the subject `TOPIC-value` has renamed, or `None` if this client may not read its versions.
    pub async fn renames(&self) -> Result<Option<Renames>> {
        let Some(codec) = &self.codec else { return Ok(Some(Renames::default())) };
        let attempt = async || match codec.versions(&format!("{}-value", self.topic)).await {
            Ok(versions) => Ok(Some(Renames::between(versions.iter().map(Arc::as_ref)))),
            Err(error) if error.kind() == RegistryErrorKind::NotFound => Ok(Some(Renames::default())),
            Err(error) if error.kind() == RegistryErrorKind::Denied => Ok(None),
            Err(error) => Err(error),
        };
        self.retry.run("the schema registry", attempt).await
    }

    /// Fetches a record's schema. It retries while the registry is unavailable, because an outage does not mean that
    /// the record is invalid.
    async fn look_up(&self, codec: &Codec, id: SchemaId) -> Result<Lookup> {
        let attempt = async || match codec.schema(id).await {
            Err(error) if error.is_about_record() => Ok(Err(error.to_string())),
            schema => schema.map(Ok),
        };
        self.retry.run("the schema registry", attempt).await
    }

    /// Fetches the schema that a record's key seems to name. Returns `None` if that is missing or not accessible,
    /// because a binary key may only happen to look like a schema id.
    async fn look_up_key(
        &self,
        codec: &Codec,
        (id, may_be_number): (SchemaId, bool),
    ) -> Result<Option<Arc<highwater_schema::Schema>>> {
        let attempt = async || {
            if may_be_number
                && let SchemaId::Id(id) = id
                && !codec.is_of_keys(id).await?
            {
                return Ok(None);
            }
            match codec.schema(id).await {
                Err(error) if error.is_about_record() || error.kind() == RegistryErrorKind::Denied => Ok(None),
                schema => schema.map(Some),
            }
        };
        self.retry.run("the schema registry", attempt).await
    }

    pub(super) async fn describe(&self) -> highwater_client::Result<(Topic, Ends)> {
        let topic = self.client.admin().describe_topic(&self.topic).await?;
        let ends = self.list_offsets(&topic, StartFrom::Latest, Isolation::ReadCommitted).await?;
        Ok((topic, Ends(ends)))
    }

    /// Returns one offset of each partition.
    pub(super) async fn list_offsets(
        &self,
        topic: &Topic,
        at: StartFrom,
        isolation: Isolation,
    ) -> highwater_client::Result<BTreeMap<i32, i64>> {
        let queries: Vec<_> =
            topic.partitions.iter().map(|partition| (topic.name.clone(), partition.index, at)).collect();
        let listed = self.client.admin().isolation(isolation).list_offsets(&queries).await?;
        Ok(listed.into_iter().map(|answer| (answer.partition, answer.offset)).collect())
    }
}
