//! The language of `--offset`: where to begin and where to end.
//!
//! A range is `BEGIN`, `BEGIN:END` or `:END`. Each is `start` (or `beginning`, `earliest`), `end` (or `latest`), an offset, `+N` from the
//! start or `-N` from the end. After `@` both are times: `-1h` ago, `2026-11-24`, `2026-11-24T12:00:00Z`, `1764000000` in seconds or
//! `1764000000000` in milliseconds. An END that is a bare duration counts from BEGIN, as in `@2026-11-24:1h`, and one in the future is
//! awaited. `s@MS` and `e@MS` work as in kcat.

use std::ops::Range;

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;

use super::Position;
use crate::units;

/// Numbers of 13 digits or more are milliseconds, smaller ones are seconds.
const MILLISECONDS_FROM: i64 = 1_000_000_000_000;

/// The records to read. Without an end, later records are awaited.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetRange {
    pub begin: Position,
    pub end: Option<Position>,
}

impl OffsetRange {
    /// Parses a range; `@-1h` counts from `now_ms`.
    pub fn parse(text: &str, now_ms: i64) -> Result<Self, String> {
        let range = Self::parse_ends(text, now_ms)?;
        if range.is_reversed() {
            return Err(format!("{text} ends before it begins: write BEGIN:END, as in 3:5"));
        }
        Ok(range)
    }

    /// Returns the timestamps that records of this range may have. A log need not be in the order of its timestamps, so
    /// the offsets that belong to two times do not enclose exactly the records between them.
    pub fn times(&self) -> Range<i64> {
        match (self.begin, self.end) {
            (Position::Time(begin), Some(Position::Time(end))) => begin..end,
            (_, Some(Position::Time(end))) => i64::MIN..end,
            _ => i64::MIN..i64::MAX,
        }
    }

    fn is_reversed(&self) -> bool {
        use Position::{AfterStart, BeforeEnd, Offset, Time};
        match (self.begin, self.end) {
            (Offset(begin), Some(Offset(end)))
            | (AfterStart(begin), Some(AfterStart(end)))
            | (BeforeEnd(end), Some(BeforeEnd(begin)))
            | (Time(begin), Some(Time(end))) => begin > end,
            _ => false,
        }
    }

    fn parse_ends(text: &str, now_ms: i64) -> Result<Self, String> {
        if let Some(number) = text.strip_prefix("s@") {
            return Ok(Self { begin: Position::Time(instant(number, now_ms)?), end: None });
        }
        if let Some(number) = text.strip_prefix("e@") {
            return Ok(Self { begin: Position::Earliest, end: Some(Position::Time(instant(number, now_ms)?)) });
        }
        if let Some(times) = text.strip_prefix('@') {
            return time_range(times, now_ms);
        }
        let (begin, end) = match text.split_once(':') {
            None => (text, None),
            Some((begin, end)) => (begin, Some(end)),
        };
        let begin = if begin.is_empty() && end.is_some() { Position::Earliest } else { offset(begin)? };
        let end = end.filter(|end| !end.is_empty()).map(offset).transpose()?;
        Ok(Self { begin, end })
    }
}

impl Position {
    /// Parses a position in the form of the command line: one end of a range.
    pub fn parse_argument(text: &str, now_ms: i64) -> Result<Self, String> {
        match OffsetRange::parse(text, now_ms)? {
            OffsetRange { begin, end: None } if !text.starts_with("e@") && !text.ends_with(':') => Ok(begin),
            _ => Err(format!("{text} is a range: write a single offset or time, as in 42, end or @-1h")),
        }
    }
}

fn offset(text: &str) -> Result<Position, String> {
    let position = match text {
        "start" | "beginning" | "earliest" | "oldest" => Some(Position::Earliest),
        "end" | "latest" | "newest" => Some(Position::Latest),
        _ => match text.split_at_checked(1) {
            Some(("+", count)) => number(count).map(Position::AfterStart),
            Some(("-", count)) => number(count).map(Position::BeforeEnd),
            _ => number(text).map(Position::Offset),
        },
    };
    position.ok_or_else(|| {
        format!("{text} is not an offset: write start, end, a number, +N from the start, -N from the end, or @time")
    })
}

/// Parses digits without a sign.
fn number(text: &str) -> Option<i64> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// Parses `BEGIN:END` after `@`. Times contain colons too, so each colon is tried from the right until the text before it is a time.
fn time_range(text: &str, now_ms: i64) -> Result<OffsetRange, String> {
    if let Ok(begin) = instant(text, now_ms) {
        return Ok(OffsetRange { begin: Position::Time(begin), end: None });
    }
    for (at, _) in text.rmatch_indices(':') {
        let first = text.get(..at).unwrap_or_default();
        let last = text.get(at + 1..).unwrap_or_default();
        let begin = if first.is_empty() { Ok(None) } else { instant(first, now_ms).map(Some) };
        let Ok(begin) = begin else { continue };
        let end = match last {
            "" => None,
            "end" => Some(Position::Latest),
            _ => match units::span(last) {
                Ok(length) => Some(Position::Time(begin.unwrap_or(0).saturating_add(milliseconds(length)))),
                Err(_) => Some(Position::Time(instant(last.trim_start_matches('@'), now_ms)?)),
            },
        };
        return Ok(OffsetRange { begin: begin.map_or(Position::Earliest, Position::Time), end });
    }
    Err(wrong_time(text))
}

/// Parses a time: how long ago, milliseconds since the epoch, or a date.
pub fn instant(text: &str, now_ms: i64) -> Result<i64, String> {
    if let Some(ago) = text.strip_prefix('-') {
        return units::span(ago).map(|ago| now_ms.saturating_sub(milliseconds(ago)));
    }
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        let number: i64 = text.parse().map_err(|_| wrong_time(text))?;
        return Ok(if number >= MILLISECONDS_FROM { number } else { number.saturating_mul(1000) });
    }
    if let Ok(timestamp) = text.parse::<jiff::Timestamp>() {
        return Ok(timestamp.as_millisecond());
    }
    let date = text.parse::<DateTime>().ok().or_else(|| text.parse::<Date>().ok().map(DateTime::from));
    let zoned = date.and_then(|date| date.to_zoned_datetime(TimeZone::UTC).ok());
    zoned.map(|zoned| zoned.timestamp().as_millisecond()).ok_or_else(|| wrong_time(text))
}

fn wrong_time(text: &str) -> String {
    format!("{text} is not a time: write -1h, 2026-11-24, 2026-11-24T12:00:00Z, seconds or milliseconds since 1970")
}

fn milliseconds(duration: std::time::Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: i64 = 1_800_000_000_000;
    const HOUR: i64 = 3_600_000;
    /// 2026-11-01 at midnight in UTC.
    const NOVEMBER: i64 = 1_793_491_200_000;

    fn check(text: &str, begin: Position, end: Option<Position>) {
        assert_eq!(OffsetRange::parse(text, NOW), Ok(OffsetRange { begin, end }), "{text}");
    }

    #[test]
    fn offsets_are_parsed() {
        check("start", Position::Earliest, None);
        check("beginning", Position::Earliest, None);
        check("end", Position::Latest, None);
        check("42", Position::Offset(42), None);
        check("-10", Position::BeforeEnd(10), None);
        check("+5", Position::AfterStart(5), None);
        check("10:20", Position::Offset(10), Some(Position::Offset(20)));
        check(":end", Position::Earliest, Some(Position::Latest));
        check("start:", Position::Earliest, None);
        check("-10:end", Position::BeforeEnd(10), Some(Position::Latest));
    }

    #[test]
    fn times_are_parsed() {
        check("@-1h", Position::Time(NOW - HOUR), None);
        check("@-1h:end", Position::Time(NOW - HOUR), Some(Position::Latest));
        check("@-2h:-1h", Position::Time(NOW - 2 * HOUR), Some(Position::Time(NOW - HOUR)));
        check("@2026-11-01", Position::Time(NOVEMBER), None);
        check("@2026-11-01:1h", Position::Time(NOVEMBER), Some(Position::Time(NOVEMBER + HOUR)));
        check("@2026-11-01T00:00:00Z", Position::Time(NOVEMBER), None);
        let later = Some(Position::Time(NOVEMBER + HOUR));
        check("@2026-11-01T00:00:00Z:2026-11-01T01:00:00Z", Position::Time(NOVEMBER), later);
        check("@1793491200", Position::Time(NOVEMBER), None);
        check("@1793491200000:1h", Position::Time(NOVEMBER), later);
        check("s@1793491200000", Position::Time(NOVEMBER), None);
        check("e@1793491200000", Position::Earliest, Some(Position::Time(NOVEMBER)));
    }

    #[test]
    fn a_single_offset_is_not_a_range() {
        assert_eq!(Position::parse_argument("-10", NOW), Ok(Position::BeforeEnd(10)));
        assert_eq!(Position::parse_argument("@-1h", NOW), Ok(Position::Time(NOW - HOUR)));
        for text in ["1:2", "start:", ":end", "e@1793491200000", "@-2h:-1h"] {
            let error = Position::parse_argument(text, NOW).expect_err(text);
            assert!(error.contains("is a range"), "{text}: {error}");
        }
    }

    #[test]
    fn errors_say_what_to_write() {
        for text in [
            "5:3",
            "+5:+3",
            "-3:-5",
            "@-1h:-2h",
            "",
            "x",
            "1x",
            "--1",
            "+-1",
            "@",
            "@x",
            "@-1",
            "1:x",
            "99999999999999999999",
        ] {
            let error = OffsetRange::parse(text, NOW).expect_err(text);
            assert!(error.contains("write"), "{text}: {error}");
        }
    }

    proptest! {
        #[test]
        fn parsing_never_panics(text in ".*", now: i64) {
            let _parsed = OffsetRange::parse(&text, now);
        }

        #[test]
        fn any_offsets_are_parsed(begin in 0..i64::MAX / 2, length in 0..i64::MAX / 2) {
            let end = begin + length;
            let range = OffsetRange::parse(&format!("{begin}:{end}"), NOW);
            prop_assert_eq!(range, Ok(OffsetRange { begin: Position::Offset(begin), end: Some(Position::Offset(end)) }));
        }
    }
}
