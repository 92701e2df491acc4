//! Positions in the form of HTTP, as in the parameter `from`.

use std::ops::Range;
use std::str::FromStr;

use super::Position;

/// Timestamps that were evidently given in seconds (the years 2001 to 2286). As milliseconds, they would be in a few
/// weeks of 1970, which no caller means.
pub(crate) const TIMES_IN_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

impl FromStr for Position {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parsed = match (text.to_lowercase().as_str(), text.split_at_checked(1)) {
            ("earliest", _) => Some(Self::Earliest),
            ("latest", _) => Some(Self::Latest),
            (_, Some(("-", count))) => number(count).map(Self::BeforeEnd),
            (_, Some(("@", ms))) => number(ms).map(Self::Time),
            _ => number(text).map(Self::Offset).or_else(|| timestamp_ms(text).map(Self::Time)),
        };
        if text.starts_with('@') && matches!(parsed, Some(Self::Time(time)) if TIMES_IN_SECONDS.contains(&time)) {
            return Err("this looks like seconds: write milliseconds since 1970");
        }
        parsed.ok_or("write earliest, latest, an offset, -COUNT, @MILLISECONDS or a time such as 2026-12-25T18:00:00Z")
    }
}

fn number(digits: &str) -> Option<i64> {
    digits.parse().ok().filter(|number| *number >= 0)
}

/// Parses a time with a zone. One before 1970 counts as 0.
fn timestamp_ms(text: &str) -> Option<i64> {
    let timestamp: jiff::Timestamp = match text.parse() {
        Ok(timestamp) => timestamp,
        // In a query, the plus of a time zone stands for a space unless it is encoded.
        Err(_) => text.replace(' ', "+").parse().ok()?,
    };
    Some(timestamp.as_millisecond().max(0))
}
