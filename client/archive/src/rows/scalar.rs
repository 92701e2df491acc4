//! One value of JSON as the value of a column that is not nested.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_schema::Outline;
use jiff::SignedDuration;
use jiff::civil::{Date, Time};
use jiff::fmt::temporal::Pieces;
use uuid::Uuid;

use super::json::{self, Json, Kind};
use super::number;
use super::record::TIMESTAMPS_MS;

pub(super) const EPOCH: Date = Date::constant(1970, 1, 1);

pub(super) enum Scalar<'a> {
    /// An integer, a boolean, a date, or a time in microseconds.
    Integer(i64),
    Float(f64),
    Decimal(i128),
    Text(Cow<'a, str>),
    Bytes(Vec<u8>),
}

/// Returns the value, if it has this type, and whether that is all of it: a time loses its nanoseconds, a double its last digits,
/// and a string column does not tell that it got a number.
pub(super) fn convert<'a>(json: Json<'a>, outline: &Outline) -> Option<(Scalar<'a>, bool)> {
    match (outline, json.kind()) {
        (Outline::Json, _) => return Some((Scalar::Text(json.raw().into()), true)),
        (_, Kind::Null | Kind::Array | Kind::Object) => return None,
        (Outline::String, kind) => return Some((Scalar::Text(json.content()), kind == Kind::String)),
        _ => {}
    }

    let text = &*json.content();
    let digits = || (json.kind() == Kind::Number || json::is_number(text)).then_some(text);
    let scalar = match outline {
        Outline::Boolean => Scalar::Integer(text.parse::<bool>().ok()?.into()),
        Outline::Int => {
            let long = number::long(digits()?)?;
            let int = i32::try_from(long).ok()?;
            Scalar::Integer(int.into())
        }
        Outline::Long => Scalar::Integer(number::long(digits()?)?),
        Outline::Float => Scalar::Float(digits().map_or_else(|| special_float(text), number::float)?),
        Outline::Double => {
            let double = digits().map_or_else(|| special_float(text), number::nearest_double)?;
            return Some((Scalar::Float(double), number::keeps_digits(text, double)));
        }
        Outline::Decimal { precision, scale } => Scalar::Decimal(number::decimal(digits()?, *precision, *scale)?),
        _ if json.kind() != Kind::String => return None,
        Outline::Uuid => Scalar::Bytes(Uuid::try_parse(text).ok()?.into_bytes().into()),
        Outline::Bytes => Scalar::Bytes(STANDARD.decode(text).ok()?),
        Outline::Date => Scalar::Integer(days(text)?),
        Outline::Time => return microseconds(time_of_day(text)?, text),
        Outline::Timestamp | Outline::LocalTimestamp => return microseconds(since_epoch(text, outline)?, text),
        Outline::Json
        | Outline::String
        | Outline::List(_)
        | Outline::Map(..)
        | Outline::Struct(_)
        | Outline::Annotated(..) => return None,
    };
    Some((scalar, true))
}

/// Converts a time since 1970, whose unit is 10^`scale` microseconds.
pub(super) fn convert_epoch(json: Json<'_>, scale: i32) -> Option<(Scalar<'_>, bool)> {
    let text = json.content();
    if !json::is_number(&text) {
        return None;
    }

    let (micros, is_exact) = number::scaled(&text, scale)?;
    let micros = i64::try_from(micros).ok()?;
    if !TIMESTAMPS_MS.contains(&micros.div_euclid(1_000)) {
        return None;
    }
    Some((Scalar::Integer(micros), is_exact))
}

/// Returns the bytes that Iceberg gives a decimal in Parquet, or `None` if it is stored as an integer.
pub(crate) fn decimal_bytes(precision: u32) -> Option<usize> {
    if precision <= 18 {
        return None;
    }
    let magnitude_bits = 10_u128.saturating_pow(precision).ilog2() as usize + 1;
    let bits_with_sign = magnitude_bits + 1;
    Some(bits_with_sign.div_ceil(8))
}

fn special_float(text: &str) -> Option<f64> {
    match text {
        "NaN" => Some(f64::NAN),
        "Infinity" => Some(f64::INFINITY),
        "-Infinity" => Some(f64::NEG_INFINITY),
        _ => None,
    }
}

fn days(text: &str) -> Option<i64> {
    let pieces = pieces(text)?;
    if pieces.time().is_some() || pieces.date().year() < 1 {
        return None;
    }
    Some(pieces.date().duration_since(EPOCH).as_hours() / 24)
}

fn time_of_day(text: &str) -> Option<SignedDuration> {
    // The parser would also take a date or an offset, and drop it.
    let is_plain = text.contains(':') && text.bytes().all(|byte| matches!(byte, b'0'..=b':' | b'.'));
    if !is_plain {
        return None;
    }
    Some(text.parse::<Time>().ok()?.duration_since(Time::midnight()))
}

fn since_epoch(text: &str, outline: &Outline) -> Option<SignedDuration> {
    let Some(pieces) = pieces(text) else {
        let needs_zone = *outline == Outline::Timestamp;
        return if needs_zone { spelled_otherwise(text) } else { None };
    };
    let offset_seconds = match (outline, pieces.to_numeric_offset()) {
        (Outline::Timestamp, Some(offset)) => offset.seconds(),
        (Outline::LocalTimestamp, None) => 0,
        _ => return None,
    };
    let local = pieces.date().to_datetime(pieces.time()?).duration_since(EPOCH.at(0, 0, 0, 0));
    Some(local - SignedDuration::from_secs(offset_seconds.into()))
}

/// Reads a time with a space before its zone, as BigQuery, Ruby, Git and Go write it, or one of mail and HTTP.
fn spelled_otherwise(text: &str) -> Option<SignedDuration> {
    let words: Vec<&str> = text.splitn(7, ' ').collect();
    let joined = match words[..] {
        [date, time, "UTC" | "GMT" | "Z"] => format!("{date}T{time}Z"),
        [date_and_time, "UTC" | "GMT" | "Z"] => format!("{date_and_time}Z"),
        [date, time, offset] | [date, time, offset, _] if offset.starts_with(['+', '-']) => {
            format!("{date}T{time}{offset}")
        }
        [date_and_time, offset] if offset.starts_with(['+', '-']) => format!("{date_and_time}{offset}"),
        // That parser would take an unknown zone for UTC.
        [.., zone] if zone == "GMT" || zone.starts_with(['+', '-']) => {
            return jiff::fmt::rfc2822::parse(text).ok().map(|zoned| zoned.timestamp().as_duration());
        }
        _ => return None,
    };
    since_epoch(&joined, &Outline::Timestamp)
}

/// Parses a date or time that begins with `YYYY-MM-DD`. Other forms are rejected first, because the parser would also
/// accept an id such as `20260101`.
fn pieces(text: &str) -> Option<Pieces<'_>> {
    if text.as_bytes().get(4) != Some(&b'-') {
        return None;
    }
    Pieces::parse(text).ok()
}

fn microseconds(time: SignedDuration, text: &str) -> Option<(Scalar<'static>, bool)> {
    let nanos = i64::from(time.subsec_nanos());
    let micros = time.as_secs() * 1_000_000 + nanos.div_euclid(1_000);
    // The parser reads a leap second as the second before it.
    let is_exact = nanos % 1_000 == 0 && !text.as_bytes().windows(3).any(|bytes| bytes == b":60");
    TIMESTAMPS_MS.contains(&micros.div_euclid(1_000)).then_some((Scalar::Integer(micros), is_exact))
}
