//! What a client may do to a setting while the brokers run, beyond what its declaration allows.

use highwater_protocol::error_code::ErrorCode;

use super::declared::broker::{MAX_CONNECTIONS, MAX_CONNECTIONS_PER_IP, MAX_CONNECTIONS_PER_IP_OVERRIDES};
use super::describe::BrokerSettings;
use super::{ConfigDef, Settings, Value, list_items};
use crate::rejection::Rejection;

/// The lowest connection limit that may be set at runtime. An admin client keeps the connection to its bootstrap server
/// while it opens the next one.
const LEAST_CONNECTIONS: usize = 2;

const THREAD_COUNTS: [&str; 6] = [
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
];

const CLIENT_ATTRIBUTES: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

/// Appends the items of `added` to a comma-separated list, except those that it already contains.
pub(crate) fn append(list: &str, added: &str) -> String {
    // Appending an empty list means appending one empty word, which no choice accepts.
    let added = if added.is_empty() { vec![""] } else { list_items(added).collect() };

    let mut list: Vec<&str> = list_items(list).collect();
    for word in added {
        if !list.contains(&word) {
            list.push(word);
        }
    }
    list.join(",")
}

/// Removes words from a list.
pub(crate) fn subtract(list: &str, removed: &str) -> String {
    let mut list: Vec<&str> = list_items(list).collect();
    for word in list_items(removed) {
        list.retain(|known| *known != word);
    }
    list.join(",")
}

/// Whether a broker setting opens ports, reads files or names addresses. Only a node's own configuration may do that.
pub(crate) fn belongs_to_node(name: &str) -> bool {
    const PREFIXES: [&str; 8] =
        ["ssl.", "sasl.", "listener.name.", "audit.", "tls.", "http.", "security.admin", "config.providers"];
    const NAMES: [&str; 3] = ["listeners", "listener.security.protocol.map", "principal.builder.class"];
    PREFIXES.iter().any(|prefix| name.starts_with(prefix)) || NAMES.contains(&name)
}

/// Checks a new value for a broker setting, given in its canonical spelling. `now` has the broker's current settings.
pub(crate) fn check_broker_value(definition: &ConfigDef, now: &Settings, value: &str) -> Result<(), String> {
    let name = definition.name;
    for setting in [MAX_CONNECTIONS, MAX_CONNECTIONS_PER_IP] {
        if name == setting.name() && setting.parse(value).is_some_and(|limit| limit < LEAST_CONNECTIONS as i32) {
            let why = "no client could connect to change it again";
            return Err(format!("{name} must be at least {LEAST_CONNECTIONS} while brokers run: with {value}, {why}"));
        }
    }

    if name == MAX_CONNECTIONS_PER_IP_OVERRIDES.name()
        && let Some(limits) = MAX_CONNECTIONS_PER_IP_OVERRIDES.parse(value)
        && limits.0.iter().any(|(address, limit)| address.is_loopback() && *limit < LEAST_CONNECTIONS)
    {
        let why = "so that a client on the broker's host can change it again";
        return Err(format!("{name} must allow {LEAST_CONNECTIONS} connections from a loopback address, {why}"));
    }

    if THREAD_COUNTS.contains(&name) {
        check_threads(definition, now, value)?;
    }
    Ok(())
}

/// Like Kafka, allows a thread count to be at most halved or doubled at a time.
fn check_threads(definition: &ConfigDef, now: &Settings, value: &str) -> Result<(), String> {
    let Some(current) = now.get(definition.name).map(String::as_str).or(definition.default) else { return Ok(()) };
    let Ok(current) = i64::parse(&definition.canonical(current)) else { return Ok(()) };
    let threads = i64::parse(value)?;

    let low = current / 2;
    let high = current * 2;
    if threads >= 1 && (low..=high).contains(&threads) {
        return Ok(());
    }
    Err(format!("{} is {current}, and can only change to a value between {low} and {high}", definition.name))
}

/// Checks a new value for a group setting, given in its canonical spelling, against the broker settings that limit it.
pub(crate) fn check_group_value(
    definition: &ConfigDef,
    value: &str,
    broker: &BrokerSettings<'_>,
) -> Result<(), String> {
    if definition.upper_limit.is_none() {
        return Ok(());
    }
    let (low, high) = broker.limits_of(definition);
    if (low..=high).contains(&i32::parse(value)?) {
        return Ok(());
    }

    let bounds = if low == i32::MIN { format!("at most {high}") } else { format!("in the range {low} to {high}") };
    Err(format!("{} must be {bounds}", definition.name))
}

/// Checks the canonical new value of a client metrics subscription, with Kafka's error codes.
pub(crate) fn check_client_metrics_value(definition: &ConfigDef, value: &str) -> Result<(), Rejection> {
    match definition.name {
        "interval.ms" if !i32::parse(value).is_ok_and(|ms| (100..=3_600_000).contains(&ms)) => {
            let message =
                format!("Invalid value {value} for interval.ms, interval must be between 100 and 3600000 (1 hour)");
            Err(Rejection::new(ErrorCode::InvalidRequest, message))
        }
        "match" if let Some(word) = list_items(value).find(|word| !is_pattern(word)) => {
            Err(Rejection::new(ErrorCode::InvalidConfig, format!("Illegal client matching pattern: {word}")))
        }
        _ => Ok(()),
    }
}

/// Whether a word is a client attribute with a pattern.
fn is_pattern(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, pattern)| {
        CLIENT_ATTRIBUTES.contains(&name.trim()) && has_balanced_brackets(pattern.trim())
    })
}

/// Whether a client metrics pattern is not empty and its brackets are balanced. It is not checked further, because
/// Highwater does not use these patterns.
fn has_balanced_brackets(pattern: &str) -> bool {
    !pattern.is_empty()
        && pattern.matches('[').count() == pattern.matches(']').count()
        && pattern.matches('(').count() == pattern.matches(')').count()
        && !pattern.ends_with('\\')
}
