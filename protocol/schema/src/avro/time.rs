//! Dates and times, between Avro's numbers and the text of RFC 3339.

use jiff::SignedDuration;
use jiff::civil::{self, Date};
use jiff::fmt::temporal::Pieces;

const EPOCH: Date = Date::constant(1970, 1, 1);
const DAY_SECONDS: i64 = 86_400;
/// The dates that RFC 3339 can express, from 0000-01-01 to 9999-12-31, in days since the Unix epoch.
const DAYS: std::ops::RangeInclusive<i64> = -719_528..=2_932_896;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Time {
    Date,
    OfDay(Unit),
    Utc(Unit),
    Local(Unit),
}

/// The precision of a time. The variant's value is the number of digits after the decimal point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Millis = 3,
    Micros = 6,
    Nanos = 9,
}

impl Time {
    /// Returns the number as a JSON string in `buffer`, or `None` if RFC 3339 cannot express it.
    pub(super) fn print(self, number: i64, buffer: &mut [u8; 32]) -> Option<&[u8]> {
        *buffer = *b"\"0000-00-00T00:00:00.000000000Z\"";
        let (start, end) = match self {
            Time::Date => (0, print_date(number, buffer)?),
            Time::OfDay(unit) if (0..unit.per_day()).contains(&number) => (11, print_time(number, unit, buffer)),
            Time::OfDay(_) => return None,
            Time::Utc(unit) | Time::Local(unit) => {
                print_date(number.div_euclid(unit.per_day()), buffer)?;
                let end = print_time(number.rem_euclid(unit.per_day()), unit, buffer);
                buffer[end] = b'Z';
                (0, end + usize::from(self == Time::Utc(unit)))
            }
        };
        buffer[start] = b'"';
        buffer[end] = b'"';
        Some(&buffer[start..=end])
    }

    /// Parses an RFC 3339 text into Avro's number. Returns `None` for another form, and for a time that is too exact or
    /// too distant for the unit.
    pub(super) fn parse(self, text: &str) -> Option<i64> {
        let (duration, unit) = match self {
            Time::Date => {
                let pieces = Pieces::parse(text).ok().filter(|pieces| pieces.time().is_none())?;
                return Some(pieces.date().duration_since(EPOCH).as_secs() / DAY_SECONDS);
            }
            Time::OfDay(unit) => {
                // The parser would also take a date or an offset, and drop it.
                let is_plain = text.contains(':') && text.bytes().all(|byte| matches!(byte, b'0'..=b':' | b'.'));
                if !is_plain {
                    return None;
                }
                let time = text.parse::<civil::Time>().ok()?;
                (time.duration_since(civil::Time::midnight()), unit)
            }
            Time::Utc(unit) | Time::Local(unit) => {
                let pieces = Pieces::parse(text).ok()?;
                let offset_seconds = match (self, pieces.to_numeric_offset()) {
                    (Time::Utc(_), Some(offset)) => offset.seconds(),
                    (Time::Local(_), None) => 0,
                    _ => return None,
                };
                let local = pieces.date().to_datetime(pieces.time()?).duration_since(EPOCH.at(0, 0, 0, 0));
                (local - SignedDuration::from_secs(offset_seconds.into()), unit)
            }
        };
        let unit_nanos = i128::from(1_000_000_000 / unit.per_second());
        if duration.as_nanos() % unit_nanos != 0 {
            return None;
        }
        i64::try_from(duration.as_nanos() / unit_nanos).ok()
    }

    pub(super) fn example(self) -> String {
        String::from_utf8_lossy(self.print(0, &mut [0; 32]).expect("the epoch is in range")).into_owned()
    }
}

impl Unit {
    pub(super) fn name(self) -> &'static str {
        match self {
            Unit::Millis => "millis",
            Unit::Micros => "micros",
            Unit::Nanos => "nanos",
        }
    }

    fn per_second(self) -> i64 {
        10_i64.pow(self as u32)
    }

    fn per_day(self) -> i64 {
        DAY_SECONDS * self.per_second()
    }
}

/// Prints a date into `buffer`, and returns where it ends.
fn print_date(days: i64, buffer: &mut [u8; 32]) -> Option<usize> {
    if !DAYS.contains(&days) {
        return None;
    }
    let date = EPOCH.checked_add(SignedDuration::from_secs(days * DAY_SECONDS)).ok()?;
    print_digits(date.year().into(), &mut buffer[1..5]);
    print_digits(date.month().into(), &mut buffer[6..8]);
    print_digits(date.day().into(), &mut buffer[9..11]);
    Some(11)
}

/// Prints a time of day into `buffer`, and returns where it ends.
fn print_time(since_midnight: i64, unit: Unit, buffer: &mut [u8; 32]) -> usize {
    let seconds = since_midnight / unit.per_second();
    let end = 21 + unit as usize;
    print_digits(seconds / 3600, &mut buffer[12..14]);
    print_digits(seconds / 60 % 60, &mut buffer[15..17]);
    print_digits(seconds % 60, &mut buffer[18..20]);
    print_digits(since_midnight, &mut buffer[21..end]);
    end
}

/// Fills `digits` with the last digits of `number`.
fn print_digits(mut number: i64, digits: &mut [u8]) {
    for digit in digits.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}
