//! Types, equality and arithmetic of JSON values, as JSON Schema defines them.

use std::cmp::Ordering;
use std::fmt::{self, Write};
use std::ops::{BitAnd, BitOr, Sub};

use serde_json::{Number, Value};

/// A set of JSON Schema types, as bit flags. The type `number` is represented as two flags, for integers and for
/// fractions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Types(u8);

impl Types {
    pub(super) const NONE: Types = Types(0);
    pub(super) const NULL: Types = Types(1);
    pub(super) const BOOLEAN: Types = Types(2);
    pub(super) const INTEGER: Types = Types(4);
    pub(super) const FRACTION: Types = Types(8);
    pub(super) const NUMBER: Types = Types(4 | 8);
    pub(super) const STRING: Types = Types(16);
    pub(super) const ARRAY: Types = Types(32);
    pub(super) const OBJECT: Types = Types(64);
    pub(super) const ALL: Types = Types(127);

    const NAMES: [(&str, Types); 7] = [
        ("object", Types::OBJECT),
        ("array", Types::ARRAY),
        ("string", Types::STRING),
        ("number", Types::NUMBER),
        ("integer", Types::INTEGER),
        ("boolean", Types::BOOLEAN),
        ("null", Types::NULL),
    ];

    pub(super) fn from_name(name: &str) -> Option<Types> {
        Types::NAMES.iter().find(|(known, _)| *known == name).map(|(_, types)| *types)
    }

    pub(super) fn of(value: &Value) -> Types {
        match value {
            Value::Null => Types::NULL,
            Value::Bool(_) => Types::BOOLEAN,
            Value::Number(number) if float(number).fract() == 0.0 => Types::INTEGER,
            Value::Number(_) => Types::FRACTION,
            Value::String(_) => Types::STRING,
            Value::Array(_) => Types::ARRAY,
            Value::Object(_) => Types::OBJECT,
        }
    }

    pub(super) fn overlaps(self, other: Types) -> bool {
        self & other != Types::NONE
    }

    pub(super) fn each(self) -> impl Iterator<Item = Types> {
        (0..7).map(|bit| Types(1 << bit)).filter(move |single| self.overlaps(*single))
    }
}

impl BitAnd for Types {
    type Output = Types;

    fn bitand(self, other: Types) -> Types {
        Types(self.0 & other.0)
    }
}

impl BitOr for Types {
    type Output = Types;

    fn bitor(self, other: Types) -> Types {
        Types(self.0 | other.0)
    }
}

impl Sub for Types {
    type Output = Types;

    fn sub(self, other: Types) -> Types {
        Types(self.0 & !other.0)
    }
}

impl fmt::Display for Types {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = if self.overlaps(Types::FRACTION) { Types::NUMBER } else { Types::INTEGER };
        let names = Types::NAMES.iter().filter(|(_, types)| self.overlaps(*types));
        let names = names.filter(|(_, types)| *types == shown || !types.overlaps(Types::NUMBER));
        match *self {
            Types::NONE => f.write_str("no value"),
            Types::ALL => f.write_str("any type"),
            _ => f.write_str(&names.map(|(name, _)| *name).collect::<Vec<_>>().join(" or ")),
        }
    }
}

/// Returns a canonical JSON text of a value. Equal values get the same text, such as `1` and `1.0`, or objects whose
/// keys are in a different order.
pub(super) fn canonical(value: &Value) -> String {
    let mut text = String::new();
    write_canonical(value, &mut text).expect("a string takes any text");
    text
}

fn write_canonical(value: &Value, out: &mut String) -> fmt::Result {
    match value {
        Value::Number(number) if float(number).fract() == 0.0 && float(number).abs() < 1e30 => {
            write!(out, "{}", whole_part(number))
        }
        Value::Array(items) => {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                out.push_str(if index == 0 { "" } else { "," });
                write_canonical(item, out)?;
            }
            out.write_char(']')
        }
        Value::Object(members) => {
            let mut members = Vec::from_iter(members);
            members.sort_by_key(|(key, _)| *key);
            out.push('{');
            for (index, (key, value)) in members.into_iter().enumerate() {
                out.push_str(if index == 0 { "" } else { "," });
                crate::json::print_string(key, out);
                out.push(':');
                write_canonical(value, out)?;
            }
            out.write_char('}')
        }
        _ => write!(out, "{value}"),
    }
}

pub(super) fn float(number: &Number) -> f64 {
    number.as_f64().expect("serde_json keeps a number in 64 bits")
}

fn whole_part(number: &Number) -> i128 {
    number.as_i128().unwrap_or_else(|| float(number) as i128)
}

/// Compares two JSON numbers. Distinguishes even integers that round to the same float.
pub(super) fn order(first: &Number, other: &Number) -> Ordering {
    let rounded = float(first).partial_cmp(&float(other)).expect("JSON has no NaN");
    rounded.then_with(|| whole_part(first).cmp(&whole_part(other)))
}

/// Returns whether `number` is a multiple of `divisor`, which must be positive. It uses decimal arithmetic, so that
/// 19.99 is a multiple of 0.01.
pub(super) fn is_multiple(number: &Number, divisor: &Number) -> bool {
    let (digits, exponent) = decimal(number);
    let (divisor, divisor_exponent) = decimal(divisor);
    // 64 factors of 10 bring all the twos and fives that the divisor can have.
    let remainder = (divisor_exponent..exponent).take(64).fold(digits % divisor, |rest, _| rest * 10 % divisor);
    digits == 0 || (exponent >= divisor_exponent && remainder == 0)
}

/// Splits the absolute value of a number into its significant decimal digits, without trailing zeros, and a power of
/// ten.
fn decimal(number: &Number) -> (u128, i32) {
    let text = match number.as_i128() {
        Some(integer) => format!("{:e}", integer.unsigned_abs()),
        None => format!("{:e}", float(number).abs()),
    };
    let (digits, exponent) = text.split_once('e').expect("the format has an exponent");
    let digits = digits.replace('.', "");
    let exponent = exponent.parse::<i32>().expect("an exponent") + 1 - digits.len() as i32;
    (digits.parse().expect("at most 20 digits"), exponent)
}

/// Truncates user-supplied text to 80 characters for an error message.
pub(super) fn short(text: &str) -> String {
    match text.char_indices().nth(80) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
