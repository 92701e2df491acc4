//! The query for the current rows of a database's table, from Debezium's change events.

use highwater_iceberg::{Schema, Type};
use highwater_schema::Meaning;

use super::script::{quoted_name, quoted_text};
use crate::rows::OPEN_SCALE;
use crate::rows::json::{Json, Kind};
use crate::rows::kafka::DECODED_KEY;

const ENVELOPE: [&str; 3] = ["op", "before", "after"];
/// What the query needs.
pub(super) const MACROS: &str = include_str!("changes.sql");

/// What counts of a field in Connect's schema.
const FIELD: &str = r#"{"field":"VARCHAR","name":"VARCHAR","parameters":{"scale":"INTEGER"}}"#;
/// The bytes of a key change with its schema, so its values count, if all rows have them.
const DECODED_ROW_KEY: &str = "if(
      bool_and(kafka_key_decoded IS NOT NULL AND NOT contains(coalesce(kafka_error, ''), 'kafka_key_decoded'))
        FILTER (kafka_key IS NOT NULL) OVER () AND kafka_key IS NOT NULL,
      encode([one FOR one IN json_extract_string(to_json(kafka_key_decoded), '$.*') IF one IS NOT NULL]::VARCHAR), kafka_key)";

/// Expressions of SQL for the parts of an event.
pub(super) struct Changes {
    key: &'static str,
    operation: String,
    /// What `columns` read from.
    parts: String,
    columns: Vec<String>,
}

impl Changes {
    /// For the format `schema`.
    pub(super) fn of_columns(schema: &Schema) -> Option<Self> {
        let kinds = ENVELOPE.map(|name| schema.fields.iter().find(|field| field.name == name).map(|field| &field.kind));
        let is_envelope = matches!(kinds, [Some(Type::String), Some(Type::Struct(_)), Some(Type::Struct(_))]);
        let has_key_fields =
            schema.fields.iter().any(|field| field.name == DECODED_KEY && matches!(field.kind, Type::Struct(_)));
        is_envelope.then(|| Self {
            key: if has_key_fields { DECODED_ROW_KEY } else { "kafka_key" },
            operation: "op".to_owned(),
            parts: "after".to_owned(),
            columns: vec!["after.*".to_owned()],
        })
    }

    /// For the format `json`, with or without Connect's schemas. The newest event names the columns.
    pub(super) fn of_values(sample: &[&[u8]]) -> Option<Self> {
        let mut tokens = vec![Vec::new(); sample.len()];
        let values = sample.iter().zip(&mut tokens).filter_map(|(value, tokens)| Json::parse(value, tokens).ok());
        let events: Vec<_> = values.filter_map(ChangeEvent::parse).collect();
        let newest = events.iter().max_by_key(|event| (event.has_all_columns, event.time_ms))?;

        let mut columns = Vec::new();
        for (name, _) in newest.row.members() {
            let name = name.content();
            let pointer = format!("/{}", name.replace('~', "~0").replace('/', "~1"));
            let cell = format!("json_extract(after, {})", quoted_text(&pointer));
            let typed = match newest.schema.and_then(|schema| field(schema, &name)) {
                Some(field) => by_schema(&cell, field)?,
                None => by_values(&cell, events.iter().filter_map(|event| event.row.member(&name))),
            };
            columns.push(format!("{typed} AS {}", quoted_name(&name)));
        }

        let [operation, after] =
            ["op", "after"].map(|part| format!("coalesce(value ->> '/payload/{part}', value ->> '/{part}')"));
        let fields =
            format!("[(one.field, one) FOR one IN from_json(value -> '/schema/fields/1/fields', '[{FIELD}]')]");
        Some(Self {
            key: "kafka_key",
            operation,
            parts: format!("{after} AS after, map_from_entries({fields}) AS fields"),
            columns,
        })
    }

    /// `order` begins the order of a partition's records. A truncation has no key, and ends all rows before it.
    pub(super) fn query(&self, records: &str, order: &str) -> String {
        let Self { key, operation, parts, columns } = self;
        let columns = columns.join(",\n    ");
        let offsets_count = order.is_empty();
        format!(
            "WITH \"all events\" AS (
    SELECT {key} AS event_key, kafka_partition, kafka_offset, kafka_timestamp,
      CASE WHEN kafka_tombstone THEN 'd' ELSE {operation} END AS op, {parts}
    FROM {records}
  ), changes AS (
    SELECT *, highwater_row_key(event_key) AS row_key
    FROM \"all events\" WHERE op IN ('c', 'r', 'u', 'd')
  ), of_partitions AS (
    SELECT * FROM changes
    QUALIFY row_number() OVER (PARTITION BY row_key, kafka_partition ORDER BY {order}kafka_offset DESC) = 1
  ), newest AS (
    SELECT * FROM of_partitions
    QUALIFY row_number() OVER (PARTITION BY row_key ORDER BY kafka_timestamp DESC NULLS LAST, kafka_partition DESC) = 1
  )
  SELECT {columns}
  FROM newest ANTI JOIN (SELECT * FROM \"all events\" WHERE op = 't') AS truncation
    ON CASE WHEN {offsets_count} AND truncation.kafka_partition = newest.kafka_partition
      THEN truncation.kafka_offset > newest.kafka_offset ELSE truncation.kafka_timestamp > newest.kafka_timestamp END
  WHERE newest.op <> 'd'"
        )
    }
}

struct ChangeEvent<'a> {
    row: Json<'a>,
    /// Connect's schema of the row.
    schema: Option<Json<'a>>,
    /// That of a deletion may have only the key.
    has_all_columns: bool,
    time_ms: Option<i64>,
}

impl<'a> ChangeEvent<'a> {
    fn parse(value: Json<'a>) -> Option<Self> {
        let payload = value.member("payload").unwrap_or(value);
        let [Some(_), Some(before), Some(after)] = ENVELOPE.map(|name| payload.member(name)) else { return None };
        let row =
            [after, before].into_iter().find(|row| row.kind() == Kind::Object && row.members().next().is_some())?;
        Some(Self {
            row,
            schema: value.member("schema").and_then(|schema| field(schema, "after")),
            has_all_columns: after.kind() == Kind::Object,
            time_ms: payload.member("ts_ms").and_then(|time| time.raw().parse().ok()),
        })
    }
}

fn field<'a>(schema: Json<'a>, name: &str) -> Option<Json<'a>> {
    schema.member("fields")?.items().find(|field| field.member("field").is_some_and(|own| own.content() == name))
}

/// Casts a value to the type that Connect's schema gives it.
fn by_schema(cell: &str, field: Json<'_>) -> Option<String> {
    // An event without a schema is read by the newest one.
    let own = format!("fields[{}]", quoted_text(&field.member("field")?.content()));
    let newest = format!("from_json({}, '{FIELD}')", quoted_text(field.raw()));
    let text = format!("highwater_text({cell}, coalesce({own}, {newest}))");

    let name = field.member("name").map(Json::content).unwrap_or_default();
    if name == "org.apache.kafka.connect.data.Decimal" {
        let scale: i32 = field.member("parameters")?.member("scale")?.content().parse().ok()?;
        return Some(format!("{text}::DECIMAL(38, {})", scale.clamp(0, 38)));
    }
    let kind = match Meaning::of_connect_name(&name) {
        Some(Meaning::Decimal { .. }) => &format!("DECIMAL(38, {OPEN_SCALE})"),
        Some(Meaning::Date) => "DATE",
        Some(Meaning::Time { .. }) => "INTERVAL",
        Some(Meaning::LocalTimestamp { .. }) => "TIMESTAMP",
        Some(Meaning::Timestamp) => "TIMESTAMPTZ",
        None => match &*field.member("type")?.content() {
            "bytes" => return Some(format!("from_base64({text})")),
            "boolean" => "BOOLEAN",
            "int8" | "int16" | "int32" | "int64" => "BIGINT",
            "float" => "FLOAT",
            "double" => "DOUBLE",
            _ => "VARCHAR",
        },
    };
    Some(format!("{text}::{kind}"))
}

/// Casts a value to the type that the sample suggests. The query fails rather than round a number, or compare it as text.
fn by_values<'a>(cell: &str, values: impl Iterator<Item = Json<'a>>) -> String {
    let values: Vec<_> = values.filter(|value| value.kind() != Kind::Null).collect();
    let text = format!("highwater_text({cell}, from_json('{{}}', '{FIELD}'))");
    if values.is_empty() {
        format!("(highwater_no_number({cell}) ->> '$')")
    } else if values.iter().all(|value| value.kind() == Kind::Boolean) {
        format!("{text}::BOOLEAN")
    } else if values.iter().all(|value| value.raw().parse::<i64>().is_ok()) {
        format!("highwater_whole({text})::BIGINT")
    } else if values.iter().all(|value| value.raw().parse::<i128>().is_ok()) {
        format!("highwater_whole({text})::DECIMAL(38, 0)")
    } else if values.iter().all(|value| value.is_double()) {
        format!("{text}::DOUBLE")
    } else {
        text
    }
}
