//! A table's metadata file. What we do not know of it stays as it is.

use std::collections::{BTreeMap, HashMap};
use std::io::Write;

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::decompress;
use super::manifest::DAY_FIELD;
use crate::{DAY_COLUMN, Schema};

pub(crate) const MAIN: &str = "main";

pub(crate) type Properties = BTreeMap<String, String>;

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Metadata {
    format_version: i32,
    pub table_uuid: String,
    pub location: String,
    pub last_sequence_number: i64,
    pub last_updated_ms: i64,
    pub last_column_id: i32,
    pub current_schema_id: i32,
    pub schemas: Vec<Value>,
    pub default_spec_id: i32,
    pub partition_specs: Vec<Value>,
    #[serde(default)]
    pub properties: Properties,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub current_snapshot_id: Option<i64>,
    #[serde(default)]
    pub refs: BTreeMap<String, Value>,
    #[serde(default)]
    pub snapshots: Vec<Snapshot>,
    #[serde(default)]
    pub snapshot_log: Vec<LoggedSnapshot>,
    #[serde(default)]
    pub metadata_log: Vec<Value>,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Snapshot {
    pub snapshot_id: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent_snapshot_id: Option<i64>,
    #[serde(default)]
    pub sequence_number: i64,
    pub timestamp_ms: i64,
    pub manifest_list: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub summary: Properties,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<i32>,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct LoggedSnapshot {
    pub snapshot_id: i64,
    pub timestamp_ms: i64,
}

/// A partition spec whose only field is the day of [`DAY_COLUMN`].
pub(crate) struct DaySpec {
    pub id: i32,
    pub field_id: i64,
    pub fields: Value,
}

impl Metadata {
    pub(crate) fn new(location: &str, schema: &Schema, spec: &DaySpec, properties: &Properties, now_ms: i64) -> Self {
        let json = json!({
            "format-version": 2,
            "table-uuid": Uuid::new_v4().to_string(),
            "location": location,
            "last-sequence-number": 0,
            "last-updated-ms": now_ms,
            "last-column-id": schema.field_ids().iter().max(),
            "current-schema-id": schema.id,
            "schemas": [schema.to_json()],
            "default-spec-id": spec.id,
            "partition-specs": [spec.to_json()],
            "last-partition-id": spec.field_id,
            "default-sort-order-id": 0,
            "sort-orders": [{"order-id": 0, "fields": []}],
            "properties": properties,
        });
        Self::parse(json.to_string().as_bytes()).expect("our own metadata is valid")
    }

    /// Parses table metadata from JSON, which may be gzip-compressed.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        #[derive(Deserialize)]
        #[serde(rename_all = "kebab-case")]
        struct Head {
            format_version: i32,
        }

        let is_gzip = bytes.starts_with(&[0x1f, 0x8b]);
        let plain = if is_gzip { Some(decompress(&mut MultiGzDecoder::new(bytes))?) } else { None };
        let bytes = plain.as_deref().unwrap_or(bytes);

        let parsed = serde_json::from_slice::<Self>(bytes);
        let version = match &parsed {
            Ok(metadata) => Some(metadata.format_version),
            Err(_) => serde_json::from_slice::<Head>(bytes).ok().map(|head| head.format_version),
        };
        if let Some(version) = version
            && version != 2
        {
            return Err(format!("the table has format version {version}, and an archive needs 2: choose a new table"));
        }

        let mut metadata = parsed.map_err(|error| error.to_string())?;
        if metadata.current_snapshot_id == Some(-1) {
            metadata.current_snapshot_id = None;
        }
        if let Some(id) = metadata.current_snapshot_id
            && metadata.current_snapshot().is_none()
        {
            return Err(format!("its current snapshot {id} is missing"));
        }
        Ok(metadata)
    }

    pub(crate) fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("all keys are strings")
    }

    /// Returns the file, in gzip if the table asks for that.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let json = self.to_json();
        if !self.is_compressed() {
            return json;
        }
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&json).and_then(|()| encoder.finish()).expect("a Vec takes all bytes")
    }

    pub(crate) fn is_compressed(&self) -> bool {
        self.has_property("write.metadata.compression-codec", "gzip")
    }

    pub(crate) fn has_property(&self, name: &str, value: &str) -> bool {
        self.properties.get(name).is_some_and(|set| set.trim().eq_ignore_ascii_case(value))
    }

    pub(crate) fn number_property(&self, name: &str) -> Option<i64> {
        self.properties.get(name)?.trim().parse().ok()
    }

    pub(crate) fn schema_json(&self, id: i32) -> Option<&Value> {
        self.schemas.iter().find(|schema| schema["schema-id"] == id)
    }

    pub(crate) fn current_snapshot(&self) -> Option<&Snapshot> {
        self.snapshots.iter().rev().find(|snapshot| Some(snapshot.snapshot_id) == self.current_snapshot_id)
    }

    /// Returns a snapshot and its ancestors, as far as they have not expired.
    pub(crate) fn ancestry(&self, mut id: Option<i64>) -> Vec<&Snapshot> {
        let mut by_id: HashMap<_, _> = self.snapshots.iter().map(|snapshot| (snapshot.snapshot_id, snapshot)).collect();
        let mut ancestry = Vec::new();
        while let Some(snapshot) = id.and_then(|id| by_id.remove(&id)) {
            ancestry.push(snapshot);
            id = snapshot.parent_snapshot_id;
        }
        ancestry
    }

    /// Returns the default spec, unless it is of another kind.
    pub(crate) fn day_spec(&self, schema: &Schema) -> Option<DaySpec> {
        let spec = self.partition_specs.iter().find(|spec| spec["spec-id"] == self.default_spec_id)?;
        let [field] = spec["fields"].as_array()?.as_slice() else { return None };
        if field["transform"] != "day" || field["source-id"] != day_column(schema)? {
            return None;
        }
        Some(DaySpec { id: self.default_spec_id, field_id: field["field-id"].as_i64()?, fields: json!([field]) })
    }
}

impl Snapshot {
    /// Whether the table may have rows in this snapshot. It is false only if the summary says that the table is empty.
    pub(crate) fn may_have_rows(&self) -> bool {
        self.summary.get("total-records").is_none_or(|rows| rows != "0")
    }
}

impl DaySpec {
    /// Returns the spec of a new table.
    pub(crate) fn first(schema: &Schema) -> Option<Self> {
        let field = json!({"name": DAY_FIELD, "transform": "day", "source-id": day_column(schema)?, "field-id": 1_000});
        Some(Self { id: 0, field_id: 1_000, fields: json!([field]) })
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({"spec-id": self.id, "fields": self.fields})
    }
}

fn day_column(schema: &Schema) -> Option<i32> {
    schema.fields.iter().find(|field| field.name == DAY_COLUMN).map(|field| field.id)
}
