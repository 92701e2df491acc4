//! Manifests, which list files, and manifest lists, which list the manifests of a snapshot.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};

use super::avro::Layout;
use super::metadata::{DaySpec, Snapshot};
use crate::{ColumnMetrics, DataFile, Schema};

pub(crate) const EXISTING: i32 = 0;
pub(crate) const ADDED: i32 = 1;
pub(crate) const DELETED: i32 = 2;

/// What we call the one field of a partition. Readers find it by its id.
pub(crate) const DAY_FIELD: &str = "kafka_timestamp_day";

/// A manifest field that is not interpreted, only copied from one manifest to the next.
type Carried = Option<Box<RawValue>>;

/// A line of a manifest list.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub manifest_path: String,
    manifest_length: u64,
    pub partition_spec_id: i32,
    content: i32,
    sequence_number: i64,
    min_sequence_number: i64,
    added_snapshot_id: i64,
    added_files_count: u32,
    existing_files_count: u32,
    deleted_files_count: u32,
    added_rows_count: u64,
    existing_rows_count: u64,
    deleted_rows_count: u64,
    partitions: Carried,
    key_metadata: Carried,
}

/// A line of a manifest. An added file leaves its snapshot and sequence numbers to the manifest list.
#[derive(Serialize, Deserialize)]
pub(crate) struct Entry {
    pub status: i32,
    pub snapshot_id: Option<i64>,
    pub sequence_number: Option<i64>,
    file_sequence_number: Option<i64>,
    pub data_file: ListedFile,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ListedFile {
    pub content: i32,
    pub file_path: String,
    file_format: String,
    partition: BTreeMap<String, Value>,
    pub record_count: u64,
    pub file_size_in_bytes: u64,
    column_sizes: Carried,
    value_counts: Carried,
    null_value_counts: Carried,
    nan_value_counts: Carried,
    lower_bounds: Carried,
    upper_bounds: Carried,
    key_metadata: Carried,
    split_offsets: Carried,
    equality_ids: Carried,
    sort_order_id: Option<i32>,
}

impl Manifest {
    pub(crate) fn has_deletes(&self) -> bool {
        self.content != 0
    }

    pub(crate) fn live_files(&self) -> usize {
        self.added_files_count as usize + self.existing_files_count as usize
    }

    /// Returns the entries that are part of the table, with all that they inherit.
    pub(crate) fn read_live_entries(&self, file: &[u8]) -> Result<Vec<Entry>, String> {
        static LAYOUT: LazyLock<Layout> = LazyLock::new(|| entry_layout(1_000));
        let mut entries: Vec<Entry> = read(&LAYOUT, file)?;
        entries.retain(|entry| entry.status != DELETED);
        // Avro does not notice a file that ends between two blocks.
        if entries.len() < self.live_files() {
            return Err(format!("it lists {} files, and should list {}", entries.len(), self.live_files()));
        }
        for entry in &mut entries {
            entry.snapshot_id.get_or_insert(self.added_snapshot_id);
            if entry.status == ADDED {
                entry.sequence_number.get_or_insert(self.sequence_number);
                entry.file_sequence_number.get_or_insert(self.sequence_number);
            }
        }
        Ok(entries)
    }

    /// Returns a manifest of data files for a new snapshot, and its bytes.
    pub(crate) fn write(
        manifest_path: String,
        entries: &[Entry],
        snapshot: &Snapshot,
        schema: &Schema,
        spec: &DaySpec,
    ) -> Result<(Self, Vec<u8>), String> {
        let properties = [
            ("schema", &*schema.to_json().to_string()),
            ("schema-id", &schema.id.to_string()),
            ("partition-spec", &spec.fields.to_string()),
            ("partition-spec-id", &spec.id.to_string()),
            ("format-version", "2"),
            ("content", "data"),
        ];
        let bytes = entry_layout(spec.field_id).write(&properties, &to_json(entries))?;

        let added = Totals::of(entries, ADDED);
        let existing = Totals::of(entries, EXISTING);
        let deleted = Totals::of(entries, DELETED);
        let existing_entries = entries.iter().filter(|entry| entry.status == EXISTING);
        let oldest = existing_entries.filter_map(|entry| entry.sequence_number).min();

        let manifest = Self {
            manifest_path,
            manifest_length: bytes.len() as u64,
            partition_spec_id: spec.id,
            content: 0,
            sequence_number: snapshot.sequence_number,
            min_sequence_number: oldest.unwrap_or(snapshot.sequence_number),
            added_snapshot_id: snapshot.snapshot_id,
            added_files_count: added.files,
            existing_files_count: existing.files,
            deleted_files_count: deleted.files,
            added_rows_count: added.rows,
            existing_rows_count: existing.rows,
            deleted_rows_count: deleted.rows,
            partitions: carried(&range_of_days(entries)),
            key_metadata: None,
        };
        Ok((manifest, bytes))
    }
}

impl Entry {
    pub(crate) fn added(file: &DataFile, snapshot_id: i64) -> Self {
        let data_file = ListedFile {
            file_path: file.location.clone(),
            file_format: "PARQUET".to_owned(),
            partition: BTreeMap::from([(DAY_FIELD.to_owned(), file.day.into())]),
            record_count: file.records,
            file_size_in_bytes: file.bytes,
            column_sizes: metric(file, |column| Some(column.bytes.into())),
            value_counts: metric(file, |column| Some(column.values.into())),
            null_value_counts: metric(file, |column| Some(column.nulls.into())),
            lower_bounds: metric(file, |column| Some(STANDARD.encode(&column.bounds.as_ref()?.0).into())),
            upper_bounds: metric(file, |column| Some(STANDARD.encode(&column.bounds.as_ref()?.1).into())),
            ..ListedFile::default()
        };
        let snapshot_id = Some(snapshot_id);
        Self { status: ADDED, snapshot_id, sequence_number: None, file_sequence_number: None, data_file }
    }

    /// Prepares a live entry for a manifest of a later snapshot, which may delete its file.
    pub(crate) fn carry_over(&mut self, deleted_by: Option<i64>) {
        self.status = if deleted_by.is_some() { DELETED } else { EXISTING };
        self.snapshot_id = deleted_by.or(self.snapshot_id);
        self.data_file.partition = BTreeMap::from([(DAY_FIELD.to_owned(), self.day().into())]);
    }

    pub(crate) fn nulls(&self, field_id: i32) -> Option<u64> {
        let json = self.data_file.null_value_counts.as_ref()?.get();
        let counts: Vec<Value> = serde_json::from_str(json).ok()?;
        let count = counts.iter().find(|count| count["key"] == field_id)?;
        count["value"].as_u64()
    }

    /// Returns the day of the entry's file. It is meaningful only in a manifest that is partitioned by day.
    pub(crate) fn day(&self) -> Option<i32> {
        self.data_file.partition.values().next()?.as_i64()?.try_into().ok()
    }
}

/// What the entries of one status add up to.
#[derive(Default)]
struct Totals {
    files: u32,
    rows: u64,
}

impl Totals {
    fn of(entries: &[Entry], status: i32) -> Self {
        let mut totals = Self::default();
        for entry in entries.iter().filter(|entry| entry.status == status) {
            totals.files += 1;
            totals.rows = totals.rows.saturating_add(entry.data_file.record_count);
        }
        totals
    }
}

pub(crate) fn read_list(file: &[u8]) -> Result<Vec<Manifest>, String> {
    read(&LIST_LAYOUT, file)
}

pub(crate) fn write_list(manifests: &[Manifest], snapshot: &Snapshot) -> Result<Vec<u8>, String> {
    let properties = [
        ("snapshot-id", &*snapshot.snapshot_id.to_string()),
        ("parent-snapshot-id", &json!(snapshot.parent_snapshot_id).to_string()),
        ("sequence-number", &snapshot.sequence_number.to_string()),
        ("format-version", "2"),
    ];
    LIST_LAYOUT.write(&properties, &to_json(manifests))
}

fn read<T: DeserializeOwned>(layout: &Layout, file: &[u8]) -> Result<Vec<T>, String> {
    let mut records = Vec::new();
    for block in layout.read(file)? {
        records.append(&mut serde_json::from_slice(&block).map_err(|error| error.to_string())?);
    }
    Ok(records)
}

fn to_json(records: &[impl Serialize]) -> Vec<String> {
    records.iter().map(|record| serde_json::to_string(record).expect("all keys are strings")).collect()
}

fn carried(value: &Value) -> Carried {
    Some(to_raw_value(value).expect("it is JSON"))
}

/// Returns one metric of each column that has it, by the column's field id.
fn metric(file: &DataFile, value_of: fn(&ColumnMetrics) -> Option<Value>) -> Carried {
    let mut pairs = Vec::new();
    for column in &file.columns {
        if let Some(value) = value_of(column) {
            pairs.push(json!({"key": column.field_id, "value": value}));
        }
    }
    carried(&Value::Array(pairs))
}

fn range_of_days(entries: &[Entry]) -> Value {
    let days: Vec<i32> = entries.iter().filter_map(Entry::day).collect();
    let encoded = |day: &i32| STANDARD.encode(day.to_le_bytes());
    json!([{
        "contains_null": days.len() < entries.len(),
        "contains_nan": false,
        "lower_bound": days.iter().min().map(encoded),
        "upper_bound": days.iter().max().map(encoded),
    }])
}

static LIST_LAYOUT: LazyLock<Layout> = LazyLock::new(|| {
    let range = [
        required(509, "contains_null", "boolean"),
        optional(518, "contains_nan", "boolean"),
        optional(510, "lower_bound", "bytes"),
        optional(511, "upper_bound", "bytes"),
    ];
    let fields = [
        required(500, "manifest_path", "string"),
        required(501, "manifest_length", "long"),
        required(502, "partition_spec_id", "int"),
        required(517, "content", "int"),
        required(515, "sequence_number", "long"),
        required(516, "min_sequence_number", "long"),
        required(503, "added_snapshot_id", "long"),
        required(504, "added_files_count", "int"),
        required(505, "existing_files_count", "int"),
        required(506, "deleted_files_count", "int"),
        required(512, "added_rows_count", "long"),
        required(513, "existing_rows_count", "long"),
        required(514, "deleted_rows_count", "long"),
        optional(507, "partitions", list(508, record("r508", &range))),
        optional(519, "key_metadata", "bytes"),
    ];
    Layout::new(record("manifest_file", &fields))
});

fn entry_layout(day_field_id: i64) -> Layout {
    let day = optional(day_field_id, DAY_FIELD, json!({"type": "int", "logicalType": "date"}));
    let file = [
        required(134, "content", "int"),
        required(100, "file_path", "string"),
        required(101, "file_format", "string"),
        required(102, "partition", record("r102", &[day])),
        required(103, "record_count", "long"),
        required(104, "file_size_in_bytes", "long"),
        optional(108, "column_sizes", by_column(117, 118, "long")),
        optional(109, "value_counts", by_column(119, 120, "long")),
        optional(110, "null_value_counts", by_column(121, 122, "long")),
        optional(137, "nan_value_counts", by_column(138, 139, "long")),
        optional(125, "lower_bounds", by_column(126, 127, "bytes")),
        optional(128, "upper_bounds", by_column(129, 130, "bytes")),
        optional(131, "key_metadata", "bytes"),
        optional(132, "split_offsets", list(133, "long".into())),
        optional(135, "equality_ids", list(136, "int".into())),
        optional(140, "sort_order_id", "int"),
    ];
    let fields = [
        required(0, "status", "int"),
        optional(1, "snapshot_id", "long"),
        optional(3, "sequence_number", "long"),
        optional(4, "file_sequence_number", "long"),
        required(2, "data_file", record("r2", &file)),
    ];
    Layout::new(record("manifest_entry", &fields))
}

fn required(id: i64, name: &str, kind: impl Into<Value>) -> Value {
    json!({"name": name, "type": kind.into(), "field-id": id})
}

fn optional(id: i64, name: &str, kind: impl Into<Value>) -> Value {
    json!({"name": name, "type": ["null", kind.into()], "default": null, "field-id": id})
}

fn record(name: &str, fields: &[Value]) -> Value {
    json!({"type": "record", "name": name, "fields": fields})
}

fn list(element_id: i64, element: Value) -> Value {
    json!({"type": "array", "items": element, "element-id": element_id})
}

fn by_column(key_id: i64, value_id: i64, value: &str) -> Value {
    let pair = [required(key_id, "key", "int"), required(value_id, "value", value)];
    json!({"type": "array", "logicalType": "map", "items": record(&format!("k{key_id}_v{value_id}"), &pair)})
}
