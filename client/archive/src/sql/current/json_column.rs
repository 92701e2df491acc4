//! The type of one column of change events in JSON: by Connect's schema, or else by all its values.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_schema::{Meaning, Outline};

use super::caveat::{Caveat, Caveats};
use crate::rows::connect_decimals::DECIMAL;
use crate::rows::json::{Json, Kind};
use crate::rows::{DECIMAL_DIGITS, OPEN_SCALE, decimal_text, number};
use crate::sql::script::quoted_text;

/// The size above which a JSON array may be stored out of line by PostgreSQL (TOAST). PostgreSQL moves values out of a
/// row of about 2,000 bytes, the longest first, and JSON may be shorter than what it stores.
const LONG_ARRAY_BYTES: usize = 250;
/// The length of a decimal with 38 digits in base64.
const DECIMAL_BASE64_BYTES: usize = 24;

#[derive(Clone, Copy)]
pub(super) struct EventFacts {
    pub time_ms: Option<i64>,
    pub is_snapshot: bool,
    /// Whether it is an update without the whole row before it.
    pub may_lack_values: bool,
}

/// What the events so far have in a column.
#[derive(Default)]
pub(super) struct JsonColumn {
    cells: u64,
    is_in_snapshot: bool,
    /// The kind of the newest cell that is not null.
    kind: Option<CellKind>,
    kind_time_ms: Option<i64>,
    has_several_kinds: bool,
    /// Connect's type and its name.
    declared: Option<[String; 2]>,
    has_several_declarations: bool,
    numbers: Numbers,
    has_padded_base64: bool,
    has_other_text: bool,
    has_long_array: bool,
    has_null_in_update: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CellKind {
    Boolean,
    Number,
    /// A Kafka Connect decimal, written as an object with `scale` and `value`.
    Decimal,
    Text,
}

/// The precision and range needed to hold all numbers seen in a column.
#[derive(Default)]
struct Numbers {
    whole_digits: u32,
    scale: u32,
    has_fraction: bool,
    exceeds_long: bool,
    exceeds_double: bool,
    /// Whether a number does not fit a decimal, because it has too many digits or is a value such as `"NaN"`.
    exceeds_decimal: bool,
}

impl JsonColumn {
    pub(super) fn add_field(&mut self, field: Json<'_>) {
        // A wider integer changes no value.
        let kind = member(field, "type").replace(|letter: char| letter.is_ascii_digit(), "");
        let declared = [kind, member(field, "name")];
        self.has_several_declarations |= self.declared.as_ref().is_some_and(|earlier| *earlier != declared);
        self.declared = Some(declared);
        self.numbers.scale = self.numbers.scale.max(fixed_scale(field).unwrap_or(0));
    }

    pub(super) fn add_cell(&mut self, cell: Json<'_>, event: EventFacts) {
        self.cells += 1;
        self.is_in_snapshot |= event.is_snapshot;
        let kind = match cell.kind() {
            Kind::Null => {
                self.has_null_in_update |= event.may_lack_values;
                return;
            }
            Kind::Boolean => CellKind::Boolean,
            Kind::Number => {
                self.numbers.add(cell.raw());
                CellKind::Number
            }
            // It may as well be text, so the other cells decide.
            Kind::String if cell.is_double() => {
                self.numbers.has_fraction = true;
                self.numbers.exceeds_decimal = true;
                return;
            }
            Kind::String => {
                self.add_text(&cell.content());
                CellKind::Text
            }
            Kind::Object if let Some(text) = decimal_text(cell, &Outline::Json, None) => {
                self.numbers.add(&text);
                CellKind::Decimal
            }
            Kind::Object => CellKind::Text,
            Kind::Array => {
                self.has_long_array |= cell.raw().len() > LONG_ARRAY_BYTES;
                for item in cell.items().filter(|item| item.kind() == Kind::Number) {
                    self.numbers.add(item.raw());
                }
                CellKind::Text
            }
        };

        self.has_several_kinds |= self.kind.is_some_and(|earlier| earlier != kind);
        if event.time_ms >= self.kind_time_ms {
            self.kind = Some(kind);
            self.kind_time_ms = event.time_ms;
        }
    }

    /// Adds the reasons why this column's values may be wrong in the view. `rows` is the number of events of the whole
    /// table.
    pub(super) fn add_caveats<'a>(&self, name: &'a str, has_schema: bool, rows: u64, caveats: &mut Caveats<'a>) {
        caveats.add_if(self.cells < rows && !self.is_in_snapshot, Caveat::Lacking, name);
        caveats.add_if(self.has_several_kinds || self.has_several_declarations, Caveat::Retyped, name);
        caveats.add_if(self.has_long_array && self.has_null_in_update, Caveat::LostArray, name);
        if !has_schema {
            caveats.add_if(self.has_padded_base64 && !self.has_other_text, Caveat::Base64, name);
        }
    }

    /// Whether its numbers must not pass through a double.
    pub(super) fn needs_all_digits(&self, field: Option<Json<'_>>) -> bool {
        self.numbers.exceeds_double || field.and_then(fixed_scale).is_some()
    }

    /// Casts a cell to the column's type. `field` is its newest schema.
    pub(super) fn typed(&self, name: &str, cell: &str, field: Option<Json<'_>>) -> String {
        let name = quoted_text(name);
        match field {
            Some(field) => self.by_schema(&name, cell, field),
            None => self.by_values(&name, cell),
        }
    }

    fn add_text(&mut self, text: &str) {
        if self.has_other_text || text.len() > DECIMAL_BASE64_BYTES || STANDARD.decode(text).is_err() {
            self.has_other_text = true;
        } else {
            self.has_padded_base64 |= text.ends_with('=');
        }
    }

    fn by_schema(&self, name: &str, cell: &str, field: Json<'_>) -> String {
        // An event without a schema is read by the newest one.
        let text =
            format!("highwater_text({cell}, coalesce(about[{name}], highwater_field({})))", quoted_text(field.raw()));
        if let Some(scale) = fixed_scale(field) {
            // If the scale has shrunk, this rounds as the database has.
            return format!("{text}::DECIMAL(38, {scale})");
        }
        let kind = match Meaning::of_connect_name(&member(field, "name")) {
            Some(Meaning::Decimal { .. }) => return decimal(name, &text, self.numbers.open_scale()),
            Some(Meaning::Date) => "DATE",
            Some(Meaning::Time { .. }) => "INTERVAL",
            Some(Meaning::LocalTimestamp { .. }) => "TIMESTAMP",
            Some(Meaning::Timestamp) => "TIMESTAMPTZ",
            None => match member(field, "type").as_str() {
                "bytes" => return format!("from_base64({text})"),
                "boolean" => "BOOLEAN",
                "int8" | "int16" | "int32" | "int64" => "BIGINT",
                "float" => "FLOAT",
                "double" => "DOUBLE",
                _ => "VARCHAR",
            },
        };
        format!("{text}::{kind}")
    }

    /// Returns the SQL that casts a cell to the type inferred from the values seen. Older events in a table were not
    /// seen, so for them the query fails rather than round a number or compare it as text.
    fn by_values(&self, name: &str, cell: &str) -> String {
        let text = format!("({cell} ->> '$')");
        let numbers = &self.numbers;
        let needs_decimal = numbers.exceeds_double || !numbers.has_fraction;
        match self.kind {
            None if !numbers.has_fraction => format!("(highwater_no_number({cell}, {name}) ->> '$')"),
            Some(CellKind::Text) => text,
            Some(CellKind::Boolean) => format!("{text}::BOOLEAN"),
            Some(CellKind::Decimal) => decimal(name, &format!("highwater_open_decimal({cell})"), numbers.open_scale()),
            _ if !numbers.has_fraction && !numbers.exceeds_long => {
                format!("highwater_unrounded({text}, 0, {name})::BIGINT")
            }
            _ if needs_decimal && numbers.fit_decimal() => decimal(name, &text, numbers.scale),
            _ => format!("highwater_short({text}, {name})::DOUBLE"),
        }
    }
}

impl Numbers {
    fn add(&mut self, text: &str) {
        self.has_fraction |= text.contains(['.', 'e', 'E']);
        self.exceeds_long |= text.parse::<i64>().is_err();
        self.exceeds_double |= !text.parse().is_ok_and(|double| number::keeps_digits(text, double));
        match number::digits(text) {
            Some((whole_digits, scale)) => {
                self.whole_digits = self.whole_digits.max(whole_digits);
                self.scale = self.scale.max(scale);
            }
            None => self.exceeds_decimal = true,
        }
    }

    fn fit_decimal(&self) -> bool {
        !self.exceeds_decimal && self.whole_digits + self.scale <= DECIMAL_DIGITS
    }

    /// Returns the scale for decimals of which each has its own.
    fn open_scale(&self) -> u32 {
        self.scale.max(OPEN_SCALE).min(DECIMAL_DIGITS - self.whole_digits)
    }
}

fn decimal(name: &str, text: &str, scale: u32) -> String {
    format!("highwater_unrounded({text}, {scale}, {name})::DECIMAL(38, {scale})")
}

fn fixed_scale(field: Json<'_>) -> Option<u32> {
    let scale: i32 = member(field.member("parameters")?, "scale").parse().ok()?;
    (member(field, "name") == DECIMAL).then(|| scale.max(0).unsigned_abs().min(DECIMAL_DIGITS))
}

fn member(object: Json<'_>, name: &str) -> String {
    object.member(name).map(Json::content).unwrap_or_default().into_owned()
}
