//! Client properties under Kafka's names.

pub(crate) mod keys;
mod librdkafka;

use std::time::Duration;

pub use self::librdkafka::javas_name;
use crate::error::{Error, Kind, Result};
use crate::suggestion;

/// Kafka's longest duration: milliseconds in 32 bits.
pub(crate) const MAX_DURATION: Duration = Duration::from_millis(0x7fff_ffff);

/// Handles a property that is not among a builder's `known` ones. Accepts it only if its value matches what the client
/// always does, and otherwise returns an error with advice.
pub(crate) fn check_other(key: &str, value: &str, known: &[&str]) -> Result<()> {
    if boolean(key, value).is_ok_and(|is_on| librdkafka::is_always(key, is_on)) {
        return Ok(());
    }
    if let Some(advice) = librdkafka::advice(key) {
        return Err(Error::new(Kind::Config, format!("property {key} is not supported: {advice}")));
    }
    if let Some(builder) = keys::builder_of(javas_name(key)) {
        return Err(Error::new(
            Kind::Config,
            format!("property {key} belongs to another builder: set it on {builder}"),
        ));
    }
    Err(unknown_property(key, known))
}

/// Returns the error for an unknown property, with the most similar known name.
pub(crate) fn unknown_property(key: &str, known: &[&str]) -> Error {
    let hint = match suggestion::nearest(key, known.iter().copied()) {
        Some(name) => format!("did you mean {name}?"),
        None => format!("known properties: {}", known.join(", ")),
    };
    Error::new(Kind::Config, format!("unknown property {key}: {hint}"))
}

/// Returns the error for an invalid value.
pub(crate) fn invalid_value(key: &str, value: &str, wanted: &str) -> Error {
    Error::new(Kind::Config, format!("property {key} must be {wanted}, not {value}"))
}

/// Warns that a property has no effect, because another one contradicts it.
pub(crate) fn warn_of_override(ignored: &str, used: &str) {
    tracing::warn!(ignored, used, "two properties contradict each other; change one of them");
}

pub(crate) fn number<T: std::str::FromStr>(key: &str, value: &str) -> Result<T> {
    value.parse().map_err(|_| invalid_value(key, value, "a number"))
}

/// Reads a number of KiB, and returns it in bytes.
pub(crate) fn kibibytes(key: &str, value: &str) -> Result<usize> {
    Ok(number::<usize>(key, value)?.saturating_mul(1024))
}

/// Reads librdkafka's interval between refreshes, in which -1 and 0 mean never.
pub(crate) fn refresh_interval(key: &str, value: &str) -> Result<Duration> {
    if matches!(value, "-1" | "0") { Ok(MAX_DURATION) } else { milliseconds(key, value) }
}

pub(crate) fn milliseconds(key: &str, value: &str) -> Result<Duration> {
    let error = match number(key, value) {
        Ok(whole) => return Ok(Duration::from_millis(whole)),
        Err(error) => error,
    };

    // librdkafka allows a fraction, as in `linger.ms=0.5`.
    let Ok(fractional) = value.parse::<f64>() else { return Err(error) };
    Duration::try_from_secs_f64(fractional / 1000.0).map_err(|_| error)
}

/// Limits durations to [`MAX_DURATION`], because adding [`Duration::MAX`] to an instant overflows.
pub(crate) fn limit_durations<const COUNT: usize>(durations: [&mut Duration; COUNT]) {
    for duration in durations {
        *duration = MAX_DURATION.min(*duration);
    }
}

pub(crate) fn boolean(key: &str, value: &str) -> Result<bool> {
    // Java ignores the case, and librdkafka has the short forms.
    match value.to_ascii_lowercase().as_str() {
        "true" | "t" | "1" => Ok(true),
        "false" | "f" | "0" => Ok(false),
        _ => Err(invalid_value(key, value, "true or false")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_property_suggests_the_most_similar_name() {
        let error = unknown_property("liger.ms", &["linger.ms", "batch.size"]);
        assert_eq!(error.to_string(), "unknown property liger.ms: did you mean linger.ms?");
        let error = unknown_property("zzz", &["linger.ms", "batch.size"]);
        assert_eq!(error.to_string(), "unknown property zzz: known properties: linger.ms, batch.size");
        assert_eq!(number::<u8>("acks", "300").map_err(|error| error.kind()), Err(Kind::Config));
    }
}
