//! Change events in the format `schema`, whose parts are columns already.

use highwater_iceberg::{Field, Schema, Type};

use super::caveat::{Caveat, Caveats};
use super::{Changes, Column, UNDECODED_KEY, newest_cell};
use crate::rows::Drift;
use crate::rows::kafka::DECODED_KEY;
use crate::sql::script::quoted_text;

/// The SQL condition that a row's key was decoded without errors. The key's errors come last in `kafka_error`, so a
/// truncated list may have lost them, and fails the condition too.
const IS_KEY_DECODED: &str =
    "kafka_key_decoded IS NOT NULL AND NOT regexp_matches(coalesce(kafka_error, ''), 'kafka_key_decoded| more$')";

/// Returns the columns of the database's table, if these are the columns of change events.
fn row_fields(schema: &Schema) -> Option<&[Field]> {
    match ["op", "before", "after"].map(|name| column(schema, name).map(|field| &field.kind)) {
        [Some(Type::String), Some(Type::Struct(_)), Some(Type::Struct(fields))] => Some(fields),
        _ => None,
    }
}

pub(in crate::sql) fn changes_of_columns(schema: &Schema, drift: &Drift) -> Option<Changes> {
    let fields = row_fields(schema)?;
    let mut caveats = Caveats::default();
    let mut columns = Vec::new();
    for (index, field) in fields.iter().enumerate() {
        caveats.add_if(is_in_some_schemas(schema, "after", field, drift), Caveat::Lacking, &field.name);
        caveats.add_if(drift.retyped.contains(&field.id), Caveat::Retyped, &field.name);
        caveats.add_if(lacks_placeholder(&field.kind), Caveat::LostArray, &field.name);

        let name = quoted_text(&field.name);
        let typed = format!("highwater_fitting({}, {name}, about)", newest_cell(index));
        columns.push(Column { name: field.name.clone(), cell: format!("after[{name}]"), typed });
    }

    let key_type = column(schema, DECODED_KEY).map(|field| &field.kind);
    let key_fields = if let Some(Type::Struct(fields)) = key_type { &fields[..] } else { &[] };
    let mut has_key_changed = false;
    for field in key_fields {
        let is_in_some_keys = is_in_some_schemas(schema, DECODED_KEY, field, drift);
        caveats.add_if(is_in_some_keys, Caveat::KeyChanged, &field.name);
        has_key_changed |= is_in_some_keys;
    }

    let source = if column(schema, "source").is_some() { "to_json(source)" } else { "'{}'" };
    Some(Changes {
        envelope: format!("{{op: op, source: highwater_source({source})}}"),
        key: if key_type.is_some() { decoded_key(key_fields, has_key_changed) } else { UNDECODED_KEY.to_owned() },
        is_key_decoded: if key_type.is_some() { IS_KEY_DECODED } else { "false" },
        key_cell: format!("{}[list_position({}, name)]", texts("after", fields), names(fields)),
        row_source: "after, kafka_error",
        row_parts: "after, kafka_error AS about".to_owned(),
        columns,
        caveats: caveats.warnings(),
    })
}

fn column<'a>(schema: &'a Schema, name: &str) -> Option<&'a Field> {
    schema.fields.iter().find(|field| field.name == name)
}

/// Whether a field of the struct `parent` is in only some schemas. The first fields of a struct got their ids before the next
/// column did, so this also covers the schemas that only a table has seen.
fn is_in_some_schemas(schema: &Schema, parent: &str, field: &Field, drift: &Drift) -> bool {
    let parent_id = column(schema, parent).expect("it has the field").id;
    let was_added = schema.fields.iter().any(|other| parent_id < other.id && other.id < field.id);
    was_added || drift.lacking.contains(&field.id)
}

/// Whether it is an array for which Debezium may have no placeholder. `smallint[]` has the same type here as `integer[]`.
fn lacks_placeholder(kind: &Type) -> bool {
    let Type::List(item) = kind else { return false };
    !matches!(item.kind, Type::String | Type::Binary | Type::Long | Type::Date)
}

/// Returns the SQL expression that identifies a row by its key. It uses the decoded fields if all keys were decoded,
/// because a key's bytes change with its schema.
fn decoded_key(fields: &[Field], has_changed: bool) -> String {
    let names = names(fields);
    let cells = if fields.is_empty() { format!("[{DECODED_KEY}::VARCHAR]") } else { texts(DECODED_KEY, fields) };
    let key = if has_changed {
        format!("highwater_key_without_nulls({names}, {cells})")
    } else {
        format!("{{names: {names}, cells: {cells}}}")
    };
    format!("if(are_keys_decoded AND {DECODED_KEY} IS NOT NULL, {key}, {UNDECODED_KEY})")
}

fn names(fields: &[Field]) -> String {
    let names: Vec<_> = fields.iter().map(|field| quoted_text(&field.name)).collect();
    format!("[{}]", names.join(", "))
}

/// Returns a list with the fields of a struct, as the cells of a key.
fn texts(parent: &str, fields: &[Field]) -> String {
    let mut texts = Vec::new();
    for field in fields {
        let text = format!("{parent}[{}]::VARCHAR", quoted_text(&field.name));
        let is_decimal = matches!(field.kind, Type::Decimal { .. });
        texts.push(if is_decimal { format!("highwater_without_zeros({text})") } else { text });
    }
    format!("[{}]", texts.join(", "))
}
