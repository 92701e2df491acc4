//! Checks `log.level`.

use highwater_client::internal::suggestion::nearest;
use tracing_subscriber::EnvFilter;

use super::ConfigError;
use super::suggestion::did_you_mean;

const LEVELS: &[&str] = &["error", "warn", "info", "debug", "trace", "off"];

/// Checks a level, or a filter as in `RUST_LOG`: levels and TARGET=LEVEL, separated by commas. In such a filter, a
/// single word is a module name that enables only this module, so a misspelt level would silence the node.
pub(super) fn checked_level(filter: &str) -> Result<String, ConfigError> {
    for part in filter.split(',').map(str::trim).filter(|part| !part.contains(['[', ']', '{', '}'])) {
        let (target, level) = part.rsplit_once('=').unwrap_or(("", part));
        let is_module = target.is_empty() && (level.contains("::") || level.starts_with("highwater"));
        if !is_module && !LEVELS.contains(&level.to_lowercase().as_str()) {
            return Err(not_one_of("log.level", part, LEVELS));
        }
    }
    if let Err(error) = EnvFilter::try_new(filter) {
        return Err(ConfigError::BadValue(format!("log.level {filter}: {error}")));
    }
    Ok(filter.to_owned())
}

fn not_one_of(key: &str, value: &str, words: &[&str]) -> ConfigError {
    let meant = nearest(value.rsplit('=').next().unwrap_or(value), words.iter().copied());
    ConfigError::BadValue(format!("{key} {value} is not one of {}{}", words.join(", "), did_you_mean(meant.as_ref())))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `warning` was read as a module name, which silenced the log.
    #[test]
    fn unknown_levels_are_rejected() {
        for good in ["info", "WARN", "off", "info,highwater_node=debug", "highwater=trace", "highwater_node", "a::b"] {
            assert_eq!(checked_level(good).expect("good"), good);
        }
        for (bad, reason) in [
            ("warning", "log.level warning is not one of error, warn, info, debug, trace, off; did you mean warn?"),
            ("verbose", "log.level verbose is not one of"),
            ("info,highwater=warning", "log.level highwater=warning is not one of"),
            ("", "log.level  is not one of"),
        ] {
            let error = checked_level(bad).expect_err(reason).to_string();
            assert!(error.starts_with(reason), "{error}");
        }
    }
}
