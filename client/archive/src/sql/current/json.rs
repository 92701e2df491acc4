//! Change events in the format `json`, with or without Connect's schemas.

use std::collections::{BTreeMap, HashMap};

use highwater_common::wording::count;

use super::caveat::{Caveat, Caveats};
use super::json_column::{EventFacts, JsonColumn};
use super::{Changes, Column, UNDECODED_KEY, newest_cell};
use crate::limits;
use crate::rows::json::{Json, Kind, Token};
use crate::sql::script::quoted_text;

/// What the JSON change events seen so far reveal about their database table, such as its columns and keys.
#[derive(Default)]
pub(in crate::sql) struct JsonEvents {
    /// The event that names the columns, and its [`ChangeEvent::rank`].
    newest: Vec<u8>,
    newest_rank: (bool, Option<i64>),
    /// The events that have a whole row.
    rows: u64,
    columns: HashMap<String, JsonColumn>,
    last_schema: String,
    /// The keys that are objects, and how many of them have each name.
    keys: u64,
    key_names: BTreeMap<String, u64>,
    /// The values without an operation.
    other_values: u64,
    tokens: Vec<Token>,
}

struct ChangeEvent<'a> {
    row: Json<'a>,
    /// Connect's schemas of the row's columns.
    fields: Option<Json<'a>>,
    /// Whether `row` has all columns. The row of a deletion may have only the key.
    has_all_columns: bool,
    facts: EventFacts,
}

impl JsonEvents {
    pub(in crate::sql) fn is_empty(&self) -> bool {
        self.newest.is_empty()
    }

    pub(in crate::sql) fn add(&mut self, key: Option<&[u8]>, value: &[u8]) {
        let mut tokens = std::mem::take(&mut self.tokens);
        let is_event = Json::parse(value, &mut tokens).is_ok_and(|value| self.add_value(value));
        if is_event
            && let Some(key) = key
            && let Ok(key) = Json::parse(key, &mut tokens)
        {
            self.add_key(key.member("schema").and(key.member("payload")).unwrap_or(key));
        }
        self.tokens = tokens;
    }

    pub(in crate::sql) fn changes(&self) -> Option<Changes> {
        let mut tokens = Vec::new();
        let newest = ChangeEvent::parse(Json::parse(&self.newest, &mut tokens).ok()?)?;
        let fields: HashMap<_, _> = newest.named_fields().collect();
        let names: Vec<_> = newest.row.members().map(|(name, _)| name.content()).collect();
        if names.len() > limits::COLUMNS {
            return None;
        }

        let unseen = JsonColumn::default();
        let mut caveats = Caveats::default();
        let mut columns = Vec::new();
        let mut pointers = Vec::new();
        for (index, name) in names.iter().enumerate() {
            let column = self.columns.get(&**name).unwrap_or(&unseen);
            let field = fields.get(&**name).copied();
            column.add_caveats(name, field.is_some(), self.rows, &mut caveats);

            let cells = if column.needs_all_digits(field) { "exact_after" } else { "after" };
            let typed = column.typed(name, &newest_cell(index), field);
            columns.push(Column { name: name.to_string(), cell: format!("{cells}[{}]", index + 1), typed });
            pointers.push(quoted_text(&format!("/{}", name.replace('~', "~0").replace('/', "~1"))));
        }

        let pointers = pointers.join(", ");
        Some(Changes {
            envelope: "highwater_envelope(value)".to_owned(),
            key: UNDECODED_KEY.to_owned(),
            is_key_decoded: "false",
            key_cell:
                "highwater_key_cell(highwater_after(highwater_key_text(value)), highwater_row_fields(value), name)"
                    .to_owned(),
            row_source: "value",
            row_parts: format!(
                "json_extract(highwater_after(value), [{pointers}]) AS after,
      json_extract(highwater_after(highwater_exact(value)), [{pointers}]) AS exact_after,
      map_from_entries([(own.field, own) FOR own IN highwater_row_fields(value)]) AS about"
            ),
            columns,
            caveats: self.warnings(caveats),
        })
    }

    fn warnings<'a>(&'a self, mut caveats: Caveats<'a>) -> Vec<String> {
        for (name, keys) in &self.key_names {
            caveats.add_if(*keys < self.keys, Caveat::KeyChanged, name);
        }
        let mut warnings = caveats.warnings();
        if self.other_values > 0 {
            warnings.push(format!("it leaves out {} without the field op", count(self.other_values, "record")));
        }
        warnings
    }

    /// Adds a record's value to the statistics. Returns whether it is a change event for a row.
    fn add_value(&mut self, value: Json<'_>) -> bool {
        let Some(event) = ChangeEvent::parse(value) else {
            let payload = value.member("payload").unwrap_or(value);
            self.other_values += u64::from(payload.kind() != Kind::Null && payload.member("op").is_none());
            return false;
        };
        if event.rank() >= self.newest_rank {
            self.newest_rank = event.rank();
            value.raw().as_bytes().clone_into(&mut self.newest);
        }

        if let Some(fields) = event.fields.filter(|fields| fields.raw() != self.last_schema) {
            fields.raw().clone_into(&mut self.last_schema);
            for (name, field) in event.named_fields() {
                if let Some(column) = self.column(&name) {
                    column.add_field(field);
                }
            }
        }
        if event.has_all_columns {
            self.rows += 1;
            for (name, cell) in event.row.members() {
                if let Some(column) = self.column(&name.content()) {
                    column.add_cell(cell, event.facts);
                }
            }
        }
        true
    }

    fn add_key(&mut self, key: Json<'_>) {
        if key.kind() != Kind::Object || self.key_names.len() >= limits::SAMPLED_KEYS {
            return;
        }
        self.keys += 1;
        for (name, _) in key.members() {
            *self.key_names.entry(name.content().into_owned()).or_default() += 1;
        }
    }

    fn column(&mut self, name: &str) -> Option<&mut JsonColumn> {
        if !self.columns.contains_key(name) && self.columns.len() < limits::SAMPLED_KEYS {
            self.columns.insert(name.to_owned(), JsonColumn::default());
        }
        self.columns.get_mut(name)
    }
}

impl<'a> ChangeEvent<'a> {
    fn parse(value: Json<'a>) -> Option<Self> {
        let payload = value.member("payload").unwrap_or(value);
        let operation = payload.member("op")?.content();
        let before = payload.member("before")?;
        let after = payload.member("after")?;
        let row =
            [after, before].into_iter().find(|row| row.kind() == Kind::Object && row.members().next().is_some())?;

        let facts = EventFacts {
            time_ms: payload.member("ts_ms").and_then(|time| time.raw().parse().ok()),
            is_snapshot: operation == "r",
            may_lack_values: operation == "u" && before.kind() == Kind::Null,
        };
        Some(Self { row, fields: row_fields(value), has_all_columns: after.kind() == Kind::Object, facts })
    }

    fn rank(&self) -> (bool, Option<i64>) {
        (self.has_all_columns, self.facts.time_ms)
    }

    fn named_fields(&self) -> impl Iterator<Item = (String, Json<'a>)> {
        let fields = self.fields.into_iter().flat_map(Json::items);
        fields.filter_map(|field| Some((field.member("field")?.content().into_owned(), field)))
    }
}

fn row_fields(value: Json<'_>) -> Option<Json<'_>> {
    let mut parts = value.member("schema")?.member("fields")?.items();
    let after = parts.find(|part| part.member("field").is_some_and(|name| name.content() == "after"))?;
    after.member("fields")
}
