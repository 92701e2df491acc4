//! Durations, sizes and rates: `30s`, `64k`, `1000/s`.

use std::time::Duration;

/// Returns a parser for whole numbers from `min` on.
pub fn number<T: TryFrom<i128>>(min: i128) -> impl Fn(&str) -> Result<T, String> + Clone {
    move |text| {
        let number = text.parse::<i128>().ok().filter(|number| *number >= min);
        let number = number.ok_or_else(|| format!("must be an integer of at least {min}"))?;
        T::try_from(number).map_err(|_| "the number is too large".to_owned())
    }
}

/// Parses a duration: a number with `ms`, `s`, `m`, `h` or `d`. A number alone is in seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { span(&format!("{text}s")) } else { span(text) }
}

/// Parses a duration that must have a unit.
pub fn span(text: &str) -> Result<Duration, String> {
    let wrong = || format!("{text} is not a duration: write a number and ms, s, m, h or d, as in 30s");
    let (number, unit) = parts(text).ok_or_else(wrong)?;
    if text.ends_with('M') && unit == "m" {
        return Err(format!(
            "{text} may mean months, millions or minutes: write days, as in 30d, or {number}m for minutes"
        ));
    }
    let factor_ms: u64 = match unit.as_str() {
        "ms" => 1,
        "s" | "sec" => 1000,
        "m" | "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return Err(wrong()),
    };
    number.checked_mul(factor_ms).map(Duration::from_millis).ok_or_else(wrong)
}

/// Parses a size: a number of bytes, or with `k`, `m`, `g` or `t`, each 1024 times the one before.
pub fn size(text: &str) -> Result<usize, String> {
    let wrong =
        || format!("{text} is not a size: write a number and optionally KiB, MiB, GiB or TiB, as in 64k or 10GiB");
    let (number, unit) = parts(text).ok_or_else(wrong)?;
    let shift = match unit.as_str() {
        "" | "b" => 0,
        "k" | "kib" => 10,
        "m" | "mib" => 20,
        "g" | "gib" => 30,
        "t" | "tib" => 40,
        _ => return Err(wrong()),
    };
    number.checked_mul(1 << shift).and_then(|bytes| usize::try_from(bytes).ok()).ok_or_else(wrong)
}

/// Splits a number from its unit, and returns the unit in lower case.
fn parts(text: &str) -> Option<(u64, String)> {
    let digits = text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    Some((number.parse().ok()?, unit.trim_start().to_ascii_lowercase()))
}

/// Converts the value of a setting. If the setting's name ends with `.ms`, `.bytes`, `.bytes.per.second` or
/// `.throttled.rate`, the value may have a unit, as in `7d` or `10GiB`. The broker checks everything else.
pub fn setting(name: &str, value: &str) -> Result<String, String> {
    let value = value.trim();
    if !has_unit(value) {
        return Ok(value.to_owned());
    }

    let named = |error: String| format!("{name}: {error}");
    if name.ends_with(".ms") {
        return span(value).map(|span| span.as_millis().to_string()).map_err(named);
    }
    if [".bytes", ".bytes.per.second", ".throttled.rate"].iter().any(|end| name.ends_with(end)) {
        return size(value).map(|size| size.to_string()).map_err(named);
    }
    Ok(value.to_owned())
}

/// Whether a value looks like a number with a unit.
pub(crate) fn has_unit(value: &str) -> bool {
    value.starts_with(|first: char| first.is_ascii_digit()) && value.ends_with(char::is_alphabetic)
}

/// Formats a size with one decimal, in the largest unit that is not larger than the size.
pub fn human_size(bytes: i64) -> String {
    /// The name of each power of 1024.
    const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let bytes = bytes.max(0);
    let power = usize::try_from(bytes.max(1).ilog2() / 10).unwrap_or(0).min(UNITS.len() - 1);
    let unit = 1i64 << (10 * power);
    let tenths = bytes % unit * 10 / unit;
    if power == 0 { format!("{bytes} B") } else { format!("{}.{tenths} {}", bytes / unit, UNITS[power]) }
}

/// Formats a duration, rounded down, in the largest unit of which it has at least two.
pub fn human_duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let units = [("d", 24 * 60 * 60), ("h", 60 * 60), ("min", 60)];
    let (unit, length) = units.into_iter().find(|(_, length)| seconds >= 2 * length).unwrap_or(("s", 1));
    format!("{} {unit}", seconds / length)
}

/// Parses a rate: a number, optionally followed by `/s`.
pub fn rate(text: &str) -> Result<f64, String> {
    let number: Result<f64, _> = text.strip_suffix("/s").unwrap_or(text).parse();
    match number {
        Ok(number) if number.is_finite() && number > 0.0 => Ok(number),
        _ => Err(format!("{text} is not a rate: write records per second, as in 50000/s")),
    }
}

/// Formats milliseconds in the largest unit that divides them, such as `7 days` or `30 milliseconds`.
pub fn exact_duration(ms: i64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")];
    let (unit_ms, name) = units.into_iter().find(|(unit_ms, _)| ms % unit_ms == 0).unwrap_or((1, "millisecond"));
    crate::wording::count(ms / unit_ms, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_sizes_and_rates_are_parsed() {
        assert_eq!(duration("30s"), Ok(Duration::from_secs(30)));
        assert_eq!(duration("5ms"), Ok(Duration::from_millis(5)));
        assert_eq!(duration("2h"), Ok(Duration::from_secs(7200)));
        assert_eq!((duration("30"), duration("5 min")), (Ok(Duration::from_secs(30)), Ok(Duration::from_secs(300))));
        assert!(span("30").is_err(), "in an offset, a number alone is a time since 1970");
        for text in ["", "s", "-5", "5x", "99999999999999999999d"] {
            assert!(duration(text).is_err(), "{text}");
        }
        assert_eq!((size("1024"), size("64k"), size("1MiB")), (Ok(1024), Ok(65536), Ok(1_048_576)));
        assert!(size("x").is_err() && size("10GB").is_err() && size("99999999999t").is_err());
        assert_eq!(rate("1000/s"), Ok(1000.0));
        assert!(rate("0").is_err() && rate("-1").is_err() && rate("inf").is_err());
    }

    #[test]
    fn settings_in_ms_and_bytes_may_have_units() {
        for (name, value, expected) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", " 604800000 ", "604800000"),
            ("retention.ms", "-1", "-1"),
            ("retention.ms", "x", "x"),
            ("segment.bytes", "10GiB", "10737418240"),
            ("cleanup.policy", "7d", "7d"),
            ("log.retention.hours", "7d", "7d"),
        ] {
            assert_eq!(setting(name, value).as_deref(), Ok(expected), "{name}={value}");
        }
        for (name, value) in [("retention.ms", "10GiB"), ("retention.bytes", "7d"), ("segment.bytes", "10GB")] {
            let error = setting(name, value).expect_err(value);
            assert!(error.contains(name) && error.contains(value), "{error}");
        }
    }

    #[test]
    fn sizes_are_shown_with_units() {
        for (bytes, expected) in [(0, "0 B"), (1023, "1023 B"), (1536, "1.5 KiB"), (10 << 30, "10.0 GiB")] {
            assert_eq!(human_size(bytes), expected);
        }
        assert_eq!(human_size(i64::MAX), "8191.9 PiB");
    }

    /// `retention.ms=6M` kept records for six minutes.
    #[test]
    fn a_capital_m_is_no_unit_of_time() {
        for text in ["6M", "6 M"] {
            assert!(duration(text).is_err() && setting("retention.ms", text).expect_err(text).contains("months"));
        }
        assert_eq!(setting("retention.ms", "6MIN"), setting("retention.ms", "6m"));
        assert_eq!(setting("retention.bytes", "6M").as_deref(), Ok("6291456"));
    }
}
