//! The logical types that give a value another form in JSON.

use std::fmt;

use super::time::{Time, Unit};
use super::types::Kind;
use crate::json::Json;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Logical {
    Time(Time),
    Decimal {
        precision: i32,
        scale: i32,
    },
    /// A decimal whose scale is in each value.
    BigDecimal,
    /// A UUID in a `fixed`. In a string, a UUID is a string like any other.
    Uuid,
}

impl Logical {
    /// Parses a type's `logicalType`. Returns `None` for an unknown or invalid one, since the specification says to
    /// ignore those.
    pub(super) fn parse(kind: &Kind, json: &Json) -> Option<Logical> {
        let time = match (json.get("logicalType")?.as_str()?, kind) {
            ("decimal", Kind::Bytes | Kind::Fixed(_)) => return decimal(kind, json),
            ("big-decimal", Kind::Bytes) => return Some(Logical::BigDecimal),
            ("uuid", Kind::Fixed(16)) => return Some(Logical::Uuid),
            ("date", Kind::Int) => Time::Date,
            ("time-millis", Kind::Int) => Time::OfDay(Unit::Millis),
            ("time-micros", Kind::Long) => Time::OfDay(Unit::Micros),
            ("timestamp-millis", Kind::Long) => Time::Utc(Unit::Millis),
            ("timestamp-micros", Kind::Long) => Time::Utc(Unit::Micros),
            ("timestamp-nanos", Kind::Long) => Time::Utc(Unit::Nanos),
            ("local-timestamp-millis", Kind::Long) => Time::Local(Unit::Millis),
            ("local-timestamp-micros", Kind::Long) => Time::Local(Unit::Micros),
            ("local-timestamp-nanos", Kind::Long) => Time::Local(Unit::Nanos),
            _ => return None,
        };
        Some(Logical::Time(time))
    }

    /// Whether stored bytes mean the same under both logical types. A decimal's precision only limits its values.
    pub(super) fn means_the_same(first: Option<Logical>, other: Option<Logical>) -> bool {
        match (first, other) {
            (Some(Logical::Decimal { scale, .. }), Some(Logical::Decimal { scale: other, .. })) => scale == other,
            _ => first == other,
        }
    }
}

impl fmt::Display for Logical {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Logical::Time(Time::Date) => f.write_str("date"),
            Logical::Time(Time::OfDay(unit)) => write!(f, "time-{}", unit.name()),
            Logical::Time(Time::Utc(unit)) => write!(f, "timestamp-{}", unit.name()),
            Logical::Time(Time::Local(unit)) => write!(f, "local-timestamp-{}", unit.name()),
            Logical::Decimal { precision, scale } => write!(f, "decimal with precision {precision} and scale {scale}"),
            Logical::BigDecimal => f.write_str("big-decimal"),
            Logical::Uuid => f.write_str("uuid"),
        }
    }
}

fn decimal(kind: &Kind, json: &Json) -> Option<Logical> {
    let integer = |json: &Json| json.as_number()?.parse::<i32>().ok();
    let precision = integer(json.get("precision")?)?;
    let scale = json.get("scale").map_or(Some(0), integer)?;
    let fits = match kind {
        Kind::Fixed(size) => f64::from(precision) <= std::f64::consts::LOG10_2 * (8.0 * *size as f64 - 1.0),
        _ => true,
    };
    (fits && precision > 0 && (0..=precision).contains(&scale)).then_some(Logical::Decimal { precision, scale })
}
