//! The broker's settings for share groups, parsed.

use super::declared::group::*;
use super::declared::share_coordinator::{
    GROUP_SHARE_DELIVERY_COUNT_LIMIT, GROUP_SHARE_MAX_SHARE_SESSIONS, GROUP_SHARE_MAX_SIZE,
};
use super::describe::BrokerSettings;
use super::group::LimitedValue;
use super::{ConfigType, Settings, Value};

crate::choice! {
    /// Which records of transactions a reader gets.
    pub enum IsolationLevel {
        /// The reader gets only the records of committed transactions.
        ReadCommitted = "read_committed",
        /// The reader gets all records, including those of open and aborted transactions.
        ReadUncommitted = "read_uncommitted",
    }
}

crate::choice! {
    /// The order in which a share group gets the records of a partition.
    pub enum DeliveryOrder {
        /// Any record may be handed out while earlier ones are unfinished.
        None = "none",
        /// A record is handed out only after the earlier ones with its key are finished.
        Key = "key",
    }
}

crate::choice! {
    /// What happens to a dead letter that cannot be written.
    pub enum LetterFailure {
        /// The node retries until the dead letter is written.
        Retry = "retry",
        /// The node gives up after five tries, and the queue keeps the record's offset instead.
        Drop = "drop",
    }
}

/// The value of `share.auto.offset.reset`: where a group begins in a topic that is new to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OffsetReset {
    /// At the log start.
    Earliest,
    /// After the records that exist.
    Latest,
    /// At the first record that is at most this many ms old.
    Age(u64),
}

/// `group.share.*`
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareConfig {
    session_timeout_ms: LimitedValue,
    heartbeat_interval_ms: LimitedValue,
    assignment_interval_ms: LimitedValue,
    lock_ms: LimitedValue,
    attempt_limit: LimitedValue,
    /// Whether `group.share.delivery.count.limit` is set on the broker. If so, it is the default for all groups,
    /// whichever client created them.
    has_attempt_limit: bool,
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
    pub(super) fn of(broker: &BrokerSettings<'_>) -> Self {
        Self {
            session_timeout_ms: LimitedValue::new(SHARE_SESSION_TIMEOUT_MS, broker),
            heartbeat_interval_ms: LimitedValue::new(SHARE_HEARTBEAT_INTERVAL_MS, broker),
            assignment_interval_ms: LimitedValue::new(SHARE_ASSIGNMENT_INTERVAL_MS, broker),
            lock_ms: LimitedValue::new(SHARE_RECORD_LOCK_DURATION_MS, broker),
            attempt_limit: LimitedValue::new(SHARE_DELIVERY_COUNT_LIMIT, broker),
            has_attempt_limit: GROUP_SHARE_DELIVERY_COUNT_LIMIT.is_set(broker),
            window: LimitedValue::new(SHARE_PARTITION_MAX_RECORD_LOCKS, broker),
            max_size: GROUP_SHARE_MAX_SIZE.size_limit(broker),
            max_sessions: GROUP_SHARE_MAX_SHARE_SESSIONS.size_limit(broker),
        }
    }

    /// Returns the default delivery limit for a group: `preferred`, moved into the broker's bounds. Returns `None` if
    /// the broker sets the limit for all groups.
    pub(crate) fn default_attempts(&self, preferred: i32) -> Option<i32> {
        (!self.has_attempt_limit).then(|| self.attempt_limit.nearest(preferred))
    }

    /// Returns the settings in force for a share group whose explicitly set values are `own`.
    pub fn for_group(&self, own: &Settings) -> ShareSettings {
        let positive = |value: &LimitedValue| value.of(own).max(1).unsigned_abs();
        ShareSettings {
            session_timeout_ms: positive(&self.session_timeout_ms).into(),
            heartbeat_interval_ms: self.heartbeat_interval_ms.of(own),
            assignment_interval_ms: self.assignment_interval_ms.of(own).into(),
            lock_ms: positive(&self.lock_ms).into(),
            attempt_limit: positive(&self.attempt_limit),
            window: positive(&self.window) as usize,
        }
    }
}

impl Value for OffsetReset {
    const KIND: ConfigType = ConfigType::Text;

    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "earliest" => Ok(Self::Earliest),
            "latest" => Ok(Self::Latest),
            _ if let Some(duration) = text.strip_prefix("by_duration:") => {
                let advice = "write it like by_duration:PT1H30M or by_duration:P2D";
                let age_ms = parse_duration_ms(duration);
                age_ms.map(Self::Age).ok_or_else(|| format!("{text} has no duration of ISO 8601: {advice}"))
            }
            _ => Err(format!("{text} is not one of earliest, latest and by_duration:<duration>")),
        }
    }
}

/// Parses a duration of ISO 8601 as Java does, such as `PT1H30M` or `P2DT0.5S`. Returns `None` for a negative one, too.
fn parse_duration_ms(text: &str) -> Option<u64> {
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
