//! Turns the records of one table into rows.

use std::collections::HashMap;
use std::sync::Arc;

use highwater_iceberg::Schema;
use highwater_schema::frame::{Part, SchemaId};
use highwater_schema::{Outline, Schema as RecordSchema};

use super::columns::{Columns, make_storable};
use super::format::VALUE_COLUMN;
use super::json::{BYTE_ORDER_MARK, Json, Kind, Token};
use super::kafka::{DECODED_KEY, KafkaColumns};
use super::leaves::{Leaves, with_leaves};
use super::plan::{Plan, Row};
use super::{DeclaredColumn, Drift, Format, Record, connect_decimals, names};

/// The approximate memory that one record schema takes per table column, in its outline and its plan.
const COLUMN_BYTES: usize = 500;

/// The index of a record's schema among the schemas that a converter has cached.
pub(crate) type SourceIndex = u32;

/// What [`Converter::admit`] and [`Converter::admit_key`] said of a record.
#[derive(Clone, Copy)]
pub(crate) struct Admission<'a> {
    pub source: Result<Option<SourceIndex>, &'a str>,
    pub key: Option<SourceIndex>,
}

/// Converts records to rows, in two steps. [`Converter::admit`] widens the table's schema to fit a record.
/// [`Converter::append`], which may come much later, writes the row.
pub(crate) struct Converter {
    columns: Columns,
    /// How often the columns have changed.
    pub changes: usize,
    pub drift: Drift,
    kafka: KafkaColumns,
    reading: Reading,
    /// The index in `sources` of each schema seen so far, or why it cannot be used. It is keyed by record part, schema
    /// id and, for Protobuf, message name.
    indexes: HashMap<(Part, SchemaId, Option<String>), Result<SourceIndex, String>>,
    sources: Vec<SourceSchema>,
    /// The estimated memory of `indexes` and `sources`.
    pub sources_bytes: usize,
    decoded: Vec<u8>,
    tokens: Vec<Token>,
}

enum Reading {
    Raw,
    Json { value_leaf: usize, plan: Plan, declared: Vec<DeclaredColumn> },
    Schema,
}

/// A schema that records were written with.
struct SourceSchema {
    part: Part,
    schema: Arc<RecordSchema>,
    columns: Vec<DeclaredColumn>,
    has_fields: bool,
    /// The cached plan for writing this schema's values to the table's current columns.
    plan: Option<Plan>,
}

impl Converter {
    pub(crate) fn new(format: &Format, schema: &Schema, last_field_id: i32) -> Result<Self, String> {
        let columns = Columns { schema: schema.clone(), last_field_id }.widened(&format.fields()?)?;
        let kafka = KafkaColumns::find(&columns.schema.fields)?;
        let reading = match format {
            Format::Raw => Reading::Raw,
            Format::Json(declared) => json_reading(&columns.schema, declared)?,
            Format::Schema => Reading::Schema,
        };
        Ok(Self {
            columns,
            changes: 0,
            drift: Drift::default(),
            kafka,
            reading,
            indexes: HashMap::new(),
            sources: Vec::new(),
            sources_bytes: 0,
            decoded: Vec::new(),
            tokens: Vec::new(),
        })
    }

    pub(crate) fn schema(&self) -> &Schema {
        &self.columns.schema
    }

    /// Widens the table's schema to fit a record's value. Returns the index of the value's schema if the format uses
    /// schemas, or the reason why the value cannot be read.
    pub(crate) fn admit(
        &mut self,
        record: &Record<'_>,
        schema: Option<Result<Arc<RecordSchema>, String>>,
    ) -> Result<Option<SourceIndex>, String> {
        let Some(value) = record.value else { return Ok(None) };
        if !matches!(self.reading, Reading::Schema) {
            self.widen_declared(value);
            return Ok(None);
        }
        record.split(Part::Value)?;
        let schema = schema.expect("the caller looks up the schema that a record names")?;
        self.source_of(record, Part::Value, schema).map(Some)
    }

    /// Widens the declared columns that are too narrow for a value, as far as Iceberg allows.
    fn widen_declared(&mut self, value: &[u8]) {
        let Reading::Json { declared, .. } = &self.reading else { return };
        if declared.iter().all(|column| column.widest().is_none()) {
            return;
        }
        let text = value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value);
        let Ok(json) = Json::parse(text, &mut self.tokens) else { return };

        let mut wider = Vec::new();
        for column in declared {
            wider.extend(column.widened_for(json).map(|outline| (column.name.clone(), outline)));
        }
        if !wider.is_empty() {
            self.columns = self.columns.widened(&wider).expect("it adds no column");
            self.reading = json_reading(&self.columns.schema, declared).expect("a wider type is no conflict");
            self.changes += 1;
        }
    }

    /// Widens the table's schema to fit a record's key, and returns the index of the key's schema. Returns `None` if
    /// the key's bytes only seem to have this schema.
    pub(crate) fn admit_key(&mut self, record: &Record<'_>, schema: Arc<RecordSchema>) -> Option<SourceIndex> {
        let (_, payload) = record.split(Part::Key).ok()?;
        schema.validate(&payload).ok()?;
        self.source_of(record, Part::Key, schema).ok()
    }

    fn source_of(&mut self, record: &Record<'_>, part: Part, schema: Arc<RecordSchema>) -> Result<SourceIndex, String> {
        let (id, payload) = record.split(part)?;
        let about = |error: String| format!("schema {id}: {error}");
        let has_messages = schema.format() == highwater_schema::Format::Protobuf;
        let message = if has_messages { schema.record_name(&payload).map_err(|error| about(error.0))? } else { None };

        let key = (part, id, message);
        if let Some(index) = self.indexes.get(&key) {
            return index.clone();
        }
        let index = self.add_source(part, schema, &payload).map_err(about);
        self.sources_bytes += COLUMN_BYTES;
        self.indexes.insert(key, index.clone());
        index
    }

    /// Clears the cache of record schemas. This invalidates their indexes, so no record that was admitted before may be
    /// appended afterwards.
    pub(crate) fn forget_sources(&mut self) {
        self.indexes.clear();
        self.sources.clear();
        self.sources_bytes = 0;
    }

    /// Adds one row to leaves of the present schema.
    pub(crate) fn append(
        &mut self,
        record: &Record<'_>,
        Admission { source, key }: Admission<'_>,
        leaves: &mut Leaves,
    ) {
        let mut drift = std::mem::take(&mut self.drift);
        let mut row = Row::new(leaves, &mut drift);
        let is_complete = match (record.value, source) {
            (None, _) => Ok(true),
            (_, Err(error)) => Err(error.to_owned()),
            (_, Ok(Some(index))) => self.write_decoded(record, index, &mut row),
            (Some(value), Ok(None)) => self.write_plain(value, &mut row),
        };
        let keeps_value = is_complete != Ok(true);
        row.errors.extend(is_complete.err());

        // A field of the value that has the name of the key's column keeps that column.
        let value_source = source.ok().flatten().map(|index| &self.sources[index as usize]);
        if let Some(key) = key
            && value_source.is_none_or(|source| source.columns.iter().all(|column| column.name != DECODED_KEY))
        {
            let written = self.write_decoded(record, key, &mut row);
            row.errors.extend(written.err());
        }

        self.kafka.push(record, row.errors, keeps_value, leaves);
        leaves.finish_row();
        self.drift = drift;
    }

    fn add_source(&mut self, part: Part, schema: Arc<RecordSchema>, payload: &[u8]) -> Result<SourceIndex, String> {
        let mut outline = schema.outline(payload).map_err(|error| error.0)?;
        connect_decimals::annotate(&mut outline, &schema);
        make_storable(&mut outline);
        let (has_fields, fields) = match outline {
            key if part == Part::Key => (false, vec![(DECODED_KEY.to_owned(), key)]),
            Outline::Struct(fields) => (true, fields),
            other => (false, vec![(VALUE_COLUMN.to_owned(), other)]),
        };

        let wider = self.columns.widened(&fields)?;
        if wider.schema != self.columns.schema {
            self.kafka = KafkaColumns::find(&wider.schema.fields)?;
            for source in &mut self.sources {
                source.plan = None;
            }
            self.columns = wider;
            self.changes += 1;
        }
        self.drift.note_lacking(&self.columns.schema.fields, &fields);

        let mut columns = Vec::new();
        for (name, outline) in fields {
            let path = if has_fields { vec![name.clone()] } else { Vec::new() };
            columns.push(DeclaredColumn { name, outline, epoch_scale: None, path });
        }
        self.sources_bytes += schema.memory_bytes() + COLUMN_BYTES * self.columns.schema.field_ids().len();
        self.sources.push(SourceSchema { part, schema, columns, has_fields, plan: None });
        Ok(self.sources.len() as SourceIndex - 1)
    }

    /// Writes a value that has no schema to the row's JSON columns, if the format has any. Returns whether the columns
    /// hold the value without loss.
    fn write_plain(&mut self, value: &[u8], row: &mut Row<'_>) -> Result<bool, String> {
        let Reading::Json { value_leaf, plan, .. } = &self.reading else { return Ok(false) };
        let text = value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value);
        let json = Json::parse(text, &mut self.tokens).map_err(|mistake| format!("the value {mistake}"))?;
        row.leaves.push_bytes(*value_leaf, 0, text);
        plan.write(json, row);
        Ok(text.len() == value.len())
    }

    /// Decodes a key or value with the cached schema at `index`, and writes it to the row. Returns whether the columns
    /// hold it without loss.
    fn write_decoded(&mut self, record: &Record<'_>, index: SourceIndex, row: &mut Row<'_>) -> Result<bool, String> {
        let source = &mut self.sources[index as usize];
        let (id, payload) = record.split(source.part)?;
        self.decoded.clear();
        let decoded = source.schema.decode_outlined(&payload, &mut self.decoded);
        row.is_complete = decoded.map_err(|error| format!("schema {id}: {error}"))?;

        let text = self.decoded.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&self.decoded);
        let json =
            Json::parse(text, &mut self.tokens).map_err(|mistake| format!("schema {id}: the value {mistake}"))?;
        if source.has_fields && !matches!(json.kind(), Kind::Object | Kind::Null) {
            return Err(format!("schema {id}: the value is no object"));
        }
        let plan = source.plan.get_or_insert_with(|| Plan::new(&self.columns.schema.fields, &source.columns));
        plan.write(json, row);
        Ok(row.is_complete)
    }
}

fn json_reading(table: &Schema, declared: &[DeclaredColumn]) -> Result<Reading, String> {
    let value =
        DeclaredColumn { name: VALUE_COLUMN.to_owned(), outline: Outline::Json, epoch_scale: None, path: vec![] };
    let mut declared = declared.to_vec();
    for column in &mut declared {
        let field = table.fields.iter().find(|field| names::source(field, true).as_ref() == Some(&column.name));
        column.widen_to(&field.expect("widening has added it").kind);
    }

    let plan = Plan::new(&table.fields, &declared);
    if let Some((name, kind)) = plan.conflict().or(Plan::new(&table.fields, &[value]).conflict()) {
        return Err(format!(
            "the table's column {name:?} has the type {kind}, and cannot change to the declared one; declare a column with \
             another name"
        ));
    }

    let mut columns = with_leaves(&table.fields, 0);
    let value = columns.find(|(field, _)| names::source(field, true).as_deref() == Some(VALUE_COLUMN));
    let (_, leaves) = value.expect("widening has added it");
    Ok(Reading::Json { value_leaf: leaves.start, plan, declared })
}
