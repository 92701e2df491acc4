//! A column of the format `json`, as `--column` declares it.

use std::fmt;
use std::str::FromStr;

use highwater_iceberg::Type;
use highwater_schema::Outline;

use super::columns::{DECIMAL_DIGITS, holds, scalar_type};
use super::json::Json;
use super::names::split_quoted;
use super::scalar;
use crate::limits;

/// Each type, and for a time that is a number, the power of ten that turns it into microseconds.
const TYPES: [(&str, Outline, Option<i32>); 17] = [
    ("boolean", Outline::Boolean, None),
    ("int", Outline::Int, None),
    ("long", Outline::Long, None),
    ("float", Outline::Float, None),
    ("double", Outline::Double, None),
    ("string", Outline::String, None),
    ("json", Outline::Json, None),
    ("date", Outline::Date, None),
    ("time", Outline::Time, None),
    ("timestamp", Outline::LocalTimestamp, None),
    ("timestamptz", Outline::Timestamp, None),
    ("timestamp_s", Outline::Timestamp, Some(6)),
    ("timestamp_ms", Outline::Timestamp, Some(3)),
    ("timestamp_us", Outline::Timestamp, Some(0)),
    ("timestamp_ns", Outline::Timestamp, Some(-3)),
    ("uuid", Outline::Uuid, None),
    ("binary", Outline::Bytes, None),
];

/// A column that holds one part of a JSON value. Its text form is `name:type=/pointer`, where the pointer defaults to
/// `/name` and the name may be a JSON string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredColumn {
    pub(super) name: String,
    pub(crate) outline: Outline,
    pub(super) epoch_scale: Option<i32>,
    /// The keys and indexes on the way to its value.
    pub(super) path: Vec<String>,
}

impl DeclaredColumn {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the key of the JSON object that the column holds, if the column has another name than that key.
    pub fn renamed_key(&self) -> Option<&str> {
        match &self.path[..] {
            [key] if *key != self.name => Some(key),
            _ => None,
        }
    }

    /// Whether the other column has the same values, in the same type or a wider one.
    pub fn can_become(&self, other: &Self) -> bool {
        let types = scalar_type(&self.outline).zip(scalar_type(&other.outline));
        let is_wider = types.is_some_and(|(narrow, wide)| narrow != wide && holds(&wide, &narrow));
        let has_same_values = self.path == other.path && self.epoch_scale == other.epoch_scale;
        has_same_values && (self.outline == other.outline || is_wider)
    }

    /// Returns its JSON pointer.
    pub(crate) fn pointer(&self) -> String {
        let mut pointer = String::new();
        for key in &self.path {
            pointer.push('/');
            pointer.push_str(&key.replace('~', "~0").replace('/', "~1"));
        }
        pointer
    }

    /// Returns the part of a record's value that this column's pointer selects.
    pub(super) fn find<'a>(&self, value: Json<'a>) -> Option<Json<'a>> {
        self.path.iter().try_fold(value, |json, key| json.member(key))
    }

    /// Returns the widest type that Iceberg lets the column become, unless it has that type.
    pub(super) fn widest(&self) -> Option<Outline> {
        match self.outline {
            Outline::Int => Some(Outline::Long),
            Outline::Float => Some(Outline::Double),
            Outline::Decimal { precision: ..DECIMAL_DIGITS, scale } => {
                Some(Outline::Decimal { precision: DECIMAL_DIGITS, scale })
            }
            _ => None,
        }
    }

    /// Returns the [`Self::widest`] type, if only that holds the column's part of a record's value.
    pub(super) fn widened_for(&self, value: Json<'_>) -> Option<Outline> {
        let widest = self.widest()?;
        let json = self.find(value)?;
        let fits = |outline| scalar::convert(json, outline).is_some();
        (!fits(&self.outline) && fits(&widest)).then(|| widest.clone())
    }

    /// Takes the type of the table's column, if that was widened after the declaration.
    pub(super) fn widen_to(&mut self, kind: &Type) {
        if let Some(widest) = self.widest()
            && scalar_type(&widest).as_ref() == Some(kind)
        {
            self.outline = widest;
        }
    }
}

impl FromStr for DeclaredColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
        let (name, rest) = split_name(text.trim_start()).ok_or_else(|| {
            format!("{text:?} is no column; write name:type or name:type=/pointer, such as user:long=/user/id")
        })?;
        if name.is_empty() || name.len() > limits::COLUMN_NAME_BYTES {
            let bytes = name.len();
            let limit = limits::COLUMN_NAME_BYTES;
            return Err(format!("the name of a column has {bytes} bytes; give it one of 1 to {limit}"));
        }

        let about = |mistake| format!("column {name:?}: {mistake}");
        let (kind, path) = match rest.split_once('=') {
            Some((kind, pointer)) => (kind, parse_pointer(pointer.trim_start()).map_err(about)?),
            None => (rest, vec![name.clone()]),
        };
        let (outline, epoch_scale) = parse_type(&kind.trim().to_lowercase()).map_err(about)?;
        Ok(Self { name, outline, epoch_scale, path })
    }
}

impl fmt::Display for DeclaredColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        if name.contains(':') || name.starts_with('"') || name.trim() != name {
            write!(f, "{}:", serde_json::Value::from(name.as_str()))?;
        } else {
            write!(f, "{name}:")?;
        }

        if let Outline::Decimal { precision, scale } = self.outline {
            write!(f, "decimal({precision},{scale})=")?;
        } else {
            let known = TYPES.iter().find(|(_, outline, scale)| *outline == self.outline && *scale == self.epoch_scale);
            let (type_name, ..) = known.expect("it has one of the types");
            write!(f, "{type_name}=")?;
        }
        f.write_str(&self.pointer())
    }
}

fn split_name(text: &str) -> Option<(String, &str)> {
    if let Some((name, rest)) = split_quoted(text)
        && let Some(rest) = rest.trim_start().strip_prefix(':')
    {
        return Some((name, rest));
    }

    let (name, rest) = text.split_once(':')?;
    Some((name.trim().to_owned(), rest))
}

fn parse_type(name: &str) -> Result<(Outline, Option<i32>), String> {
    if let Some((_, outline, epoch_scale)) = TYPES.into_iter().find(|(known, ..)| *known == name) {
        return Ok((outline, epoch_scale));
    }
    match Type::from_name(name) {
        Some(Type::Decimal { precision: precision @ 1..=DECIMAL_DIGITS, scale }) if scale <= precision => {
            Ok((Outline::Decimal { precision, scale }, None))
        }
        _ if name.starts_with("decimal") => Err(format!(
            "{name:?} is no type; write decimal(P,S) for P digits, at most {DECIMAL_DIGITS}, with S of them after the point"
        )),
        _ => Err(format!("{name:?} is no type; use {} or decimal(P,S)", TYPES.map(|(name, ..)| name).join(", "))),
    }
}

/// Splits a JSON pointer (RFC 6901) into its keys and indexes.
fn parse_pointer(pointer: &str) -> Result<Vec<String>, String> {
    let has_bad_escape = pointer.split('~').skip(1).any(|rest| !rest.starts_with(['0', '1']));
    if has_bad_escape || !(pointer.is_empty() || pointer.starts_with('/')) {
        return Err(format!(
            "{pointer:?} is no JSON pointer; put / before each key, as in /user/id, and write ~0 for a ~ and ~1 for a / \
             within a key"
        ));
    }
    let path: Vec<_> = pointer.split('/').skip(1).map(|key| key.replace("~1", "/").replace("~0", "~")).collect();
    if path.len() > limits::POINTER_STEPS {
        return Err(format!("its pointer has {} keys, and the limit is {}", path.len(), limits::POINTER_STEPS));
    }
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declaration_prints_in_a_form_that_parses_again() {
        for (text, printed) in [
            (" id : LONG ", "id:long=/id"),
            ("a/b~:Decimal(9, 2)", "a/b~:decimal(9,2)=/a~1b~0"),
            ("at:timestamp_ms= /a:b/c=d/0", "at:timestamp_ms=/a:b/c=d/0"),
            (r#""dc:title":string"#, r#""dc:title":string=/dc:title"#),
            (r#"名"前.x=y:json="#, r#"名"前.x=y:json="#),
        ] {
            let column: DeclaredColumn = text.parse().unwrap();
            assert_eq!(column.to_string(), printed);
            assert_eq!(printed.parse(), Ok(column));
        }
    }

    #[test]
    fn a_mistake_is_named() {
        for (text, part) in [
            ("id", "write name:type"),
            (":int", "has 0 bytes"),
            ("id:integer", "use boolean, int, long"),
            ("id:decimal(39,0)", "at most 38"),
            ("id:int=user.id", "put / before each key"),
            ("id:int=/a~b", "write ~0"),
        ] {
            let error = text.parse::<DeclaredColumn>().unwrap_err();
            assert!(error.contains(part), "{error}");
        }
    }
}
