//! Values that stand for another type, such as Debezium's days since 1970. A new column gets that type, and an older one keeps its own.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_iceberg::Type;
use highwater_schema::{Meaning, Outline};
use jiff::SignedDuration;
use jiff::civil::Time;

use super::columns::DECIMAL_DIGITS;
use super::json::{Json, Kind};
use super::number;
use super::record::{DAY_MS, TIMESTAMPS_MS};
use super::scalar::{self, Scalar};

/// The digits after the point in the column of a decimal whose values each have their own scale.
pub(crate) const OPEN_SCALE: u32 = 9;

pub(super) fn column_type(meaning: Meaning) -> Type {
    match meaning {
        Meaning::Decimal { scale } => Type::Decimal { precision: DECIMAL_DIGITS, scale: column_scale(scale) },
        Meaning::Date => Type::Date,
        // Spark reads no table that has the type `time`.
        Meaning::Time { .. } => Type::String,
        Meaning::LocalTimestamp { .. } => Type::Timestamp,
        Meaning::Timestamp => Type::Timestamptz,
    }
}

/// Like [`scalar::convert`], for a column of the [`column_type`].
pub(super) fn convert<'a>(json: Json<'a>, plain: &Outline, meaning: Meaning) -> Option<(Scalar<'a>, bool)> {
    let scalar = match meaning {
        Meaning::Decimal { scale } => {
            let text = decimal_text(json, plain, scale)?;
            Scalar::Decimal(number::decimal(&text, DECIMAL_DIGITS, column_scale(scale))?)
        }
        Meaning::Date => {
            let days: i64 = json.content().parse().ok()?;
            let timestamp_ms = days.checked_mul(DAY_MS)?;
            if !TIMESTAMPS_MS.contains(&timestamp_ms) {
                return None;
            }
            Scalar::Integer(days)
        }
        Meaning::Time { digits } => {
            let time = time_of_day(&json.content(), digits)?;
            Scalar::Text(time.to_string().into())
        }
        Meaning::LocalTimestamp { digits } => return scalar::convert_epoch(json, 6 - digits.cast_signed()),
        Meaning::Timestamp => return scalar::convert(json, &Outline::Timestamp),
    };
    Some((scalar, true))
}

fn column_scale(scale: Option<u32>) -> u32 {
    scale.filter(|scale| *scale <= DECIMAL_DIGITS).unwrap_or(OPEN_SCALE)
}

/// Reads a decimal in each form of Connect's converters. `plain` is what its schema declares.
pub(crate) fn decimal_text(json: Json<'_>, plain: &Outline, scale: Option<u32>) -> Option<String> {
    match (json.kind(), plain) {
        (Kind::Object, _) => {
            let own_scale = json.member("scale")?.content().parse().ok()?;
            from_base64(&json.member("value")?.content(), own_scale)
        }
        // Only the converter for JSON Schema declares these.
        (Kind::String, Outline::Double | Outline::String) => from_base64(&json.content(), scale?.try_into().ok()?),
        _ => json.number().map(Into::into),
    }
}

/// Formats a base64-encoded decimal as text. Its bytes are the unscaled value, as a signed big-endian number.
fn from_base64(text: &str, scale: i32) -> Option<String> {
    let bytes = STANDARD.decode(text).ok()?;

    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    let mut unscaled: i128 = if is_negative { -1 } else { 0 };
    for byte in bytes {
        unscaled = unscaled.checked_mul(256)? + i128::from(byte);
    }
    let Ok(scale @ 0..=DECIMAL_DIGITS) = u32::try_from(scale) else {
        return Some(format!("{unscaled}e{}", scale.checked_neg()?));
    };

    let digits = format!("{:01$}", unscaled.unsigned_abs(), scale as usize + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale as usize);
    let sign = if is_negative { "-" } else { "" };
    let point = if scale > 0 { "." } else { "" };
    Some(format!("{sign}{whole}{point}{fraction}"))
}

fn time_of_day(text: &str, digits: u32) -> Option<Time> {
    let Ok(units) = text.parse::<i64>() else { return text.parse().ok() };
    let nanos = units.checked_mul(10_i64.pow(9 - digits))?;
    Time::midnight().checked_add(SignedDuration::from_nanos(nanos)).ok()
}
