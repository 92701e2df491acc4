//! The levels of the log, which clients may change while the process runs. A restart returns to `log.level`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use parking_lot::Mutex;
use tracing::Level;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::{EnvFilter, Registry, reload};

/// The logger for all lines without a level of their own.
const ROOT: &str = "root";
/// The loggers whose level can be changed at runtime. All but the first are prefixes of `tracing` targets.
pub const LOGGERS: &[&str] = &[ROOT, "highwater", "highwater_node", "raft"];
/// The crates whose modules a log filter can name with the prefix `highwater`.
const CRATES: [&str; 4] = ["highwater_services", "highwater_features", "highwater_kafka", "highwater_web"];

static LEVELS: OnceLock<Levels> = OnceLock::new();

struct Levels {
    /// The configured log filter (`log.level`).
    configured: String,
    changed: Mutex<BTreeMap<&'static str, LevelFilter>>,
    filter: reload::Handle<EnvFilter, Registry>,
}

/// Returns the filter of the process's log, which starts with the value of `log.level`.
pub fn filter(configured: &str) -> reload::Layer<EnvFilter, Registry> {
    let (layer, filter) = reload::Layer::new(parsed(configured));
    LEVELS.get_or_init(|| Levels { configured: configured.to_owned(), changed: Mutex::default(), filter });
    layer
}

/// Returns the level of a logger.
pub fn get(logger: &str) -> LevelFilter {
    LEVELS.get().map_or(LevelFilter::OFF, |levels| level_in(&levels.text(&levels.changed.lock()), logger))
}

/// Sets the level of a logger. With `None`, `log.level` decides again.
pub fn set(logger: &'static str, level: Option<LevelFilter>) {
    let Some(levels) = LEVELS.get() else { return };
    let mut changed = levels.changed.lock();
    match level {
        Some(level) => changed.insert(logger, level),
        None => changed.remove(logger),
    };
    // This fails only if the filter is not in use.
    drop(levels.filter.reload(parsed(&levels.text(&changed))));
}

impl Levels {
    /// Returns a filter as in `RUST_LOG`, in which the last level of a target counts. No client can silence the audit log.
    fn text(&self, changed: &BTreeMap<&'static str, LevelFilter>) -> String {
        let mut parts = vec![self.configured.clone()];
        for (&logger, level) in changed {
            match logger {
                ROOT => parts.push(level.to_string()),
                target => parts.push(format!("{target}={level}")),
            }
        }
        parts.push(format!("audit={}", level_in(&self.configured, "audit")));
        parts.join(",")
    }
}

fn parsed(filter: &str) -> EnvFilter {
    EnvFilter::try_new(in_all_crates(filter)).unwrap_or_else(|_| EnvFilter::new("info"))
}

/// Makes `highwater::push=debug` hold for that module in whichever crate of the broker has it.
fn in_all_crates(filter: &str) -> String {
    let mut parts = vec![filter.to_owned()];
    for module in filter.split(',').filter_map(|part| part.trim().strip_prefix("highwater::")) {
        parts.extend(CRATES.map(|name| format!("{name}::{module}")));
    }
    parts.join(",")
}

/// Returns the most verbose level that a log filter enables for a logger.
fn level_in(filter: &str, logger: &str) -> LevelFilter {
    let of_targets: Vec<&str> = filter.split(',').map(str::trim).filter(|part| !part.contains(['[', ']'])).collect();
    let targets: Targets = of_targets.join(",").parse().unwrap_or_default();
    let levels = [Level::TRACE, Level::DEBUG, Level::INFO, Level::WARN, Level::ERROR];
    levels.into_iter().find(|level| targets.would_enable(logger, level)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_of_the_broker_is_found_without_its_crate() {
        let filter = in_all_crates("warn, highwater::push=debug");
        assert_eq!(level_in(&filter, "highwater_features::push::worker"), LevelFilter::DEBUG);
        assert_eq!(level_in(&filter, "highwater_features::mirror"), LevelFilter::WARN);
    }
}
