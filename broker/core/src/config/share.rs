//! The broker's settings for share groups, parsed.

use super::Settings;
use super::group::{LimitedValue, number};

/// `group.share.*`
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareConfig {
    session_timeout_ms: LimitedValue,
    heartbeat_interval_ms: LimitedValue,
    assignment_interval_ms: LimitedValue,
    lock_ms: LimitedValue,
    attempt_limit: LimitedValue,
    window: LimitedValue,
    /// `group.share.max.size`
    pub max_size: usize,
    /// `group.share.max.share.sessions`
    pub max_sessions: usize,
}

/// The settings in force for one share group that the broker limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShareSettings {
    /// `share.session.timeout.ms`
    pub session_timeout_ms: u64,
    /// `share.heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `share.assignment.interval.ms`
    pub assignment_interval_ms: i64,
    /// `share.record.lock.duration.ms`
    pub lock_ms: u64,
    /// `share.delivery.count.limit`
    pub attempt_limit: u32,
    /// `share.partition.max.record.locks`
    pub window: usize,
}

impl ShareConfig {
    pub(super) fn from_values(value: &dyn Fn(&str) -> String) -> Self {
        let limited = |name| LimitedValue::read(value, "group.share", name);
        Self {
            session_timeout_ms: limited("session.timeout.ms"),
            heartbeat_interval_ms: limited("heartbeat.interval.ms"),
            assignment_interval_ms: limited("assignment.interval.ms"),
            lock_ms: limited("record.lock.duration.ms"),
            attempt_limit: limited("delivery.count.limit"),
            window: limited("partition.max.record.locks"),
            max_size: number(value, "group.share.max.size"),
            max_sessions: number(value, "group.share.max.share.sessions"),
        }
    }

    /// Returns the settings in force for a group that has set `own`.
    pub fn for_group(&self, own: &Settings) -> ShareSettings {
        let positive = |value: &LimitedValue, name: &str| value.of(own.get(name)).max(1).unsigned_abs();
        ShareSettings {
            session_timeout_ms: positive(&self.session_timeout_ms, "share.session.timeout.ms").into(),
            heartbeat_interval_ms: self.heartbeat_interval_ms.of(own.get("share.heartbeat.interval.ms")),
            assignment_interval_ms: self.assignment_interval_ms.of(own.get("share.assignment.interval.ms")).into(),
            lock_ms: positive(&self.lock_ms, "share.record.lock.duration.ms").into(),
            attempt_limit: positive(&self.attempt_limit, "share.delivery.count.limit"),
            window: positive(&self.window, "share.partition.max.record.locks") as usize,
        }
    }
}

/// Parses a duration of ISO 8601 as Java does, such as `PT1H30M` or `P2DT0.5S`. Returns `None` for a negative one, too.
pub fn parse_duration_ms(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_uppercase();
    let rest = text.trim_start_matches('+').strip_prefix('P')?;
    let (days, mut time) = rest.split_once('T').unwrap_or((rest, ""));
    if rest.is_empty() || rest.ends_with('T') {
        return None;
    }

    let mut total = if days.is_empty() { 0 } else { in_ms(days.strip_suffix('D')?, 86_400_000)? };
    for (unit, ms) in [('H', 3_600_000), ('M', 60_000)] {
        if let Some((count, after)) = time.split_once(unit) {
            total = total.checked_add(in_ms(count, ms)?)?;
            time = after;
        }
    }
    if time.is_empty() {
        return Some(total);
    }

    let seconds = time.strip_suffix('S')?;
    let (whole, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, ""));
    let is_fraction = fraction.len() <= 9 && fraction.bytes().all(|digit| digit.is_ascii_digit());
    if !is_fraction {
        return None;
    }
    let fraction_ms: u64 = format!("{fraction:0<3.3}").parse().ok()?;
    total.checked_add(in_ms(whole, 1000)?)?.checked_add(fraction_ms)
}

fn in_ms(count: &str, unit_ms: u64) -> Option<u64> {
    count.parse::<u64>().ok()?.checked_mul(unit_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_in_java() {
        for (text, ms) in [("PT1H30M", 5_400_000), ("p2d", 172_800_000), ("P1DT0.5S", 86_400_500), ("PT0S", 0)] {
            assert_eq!(parse_duration_ms(text), Some(ms), "{text}");
        }
        for text in ["", "P", "PT", "1H", "PT-1H", "-PT1H", "P1M", "PT1S1M", "PT1.5H", "PT99999999999999999999S"] {
            assert_eq!(parse_duration_ms(text), None, "{text}");
        }
    }
}
