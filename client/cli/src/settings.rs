//! Settings of topics and brokers as table rows and JSON.

use highwater_client::admin::ConfigEntry;
use highwater_common::json::status::SettingStatus;
use highwater_common::prefix_limits::with_units;
use serde::Serialize;

/// The header of the table.
pub(crate) const NAMES: [&str; 3] = ["SETTING", "VALUE", "SOURCE"];

/// Returns one row of the table. A duration is followed by its value with a unit, as in `604800000 (7d)`.
pub(crate) fn row(config: &ConfigEntry) -> Vec<String> {
    let mut value = SettingStatus::from(config).text().unwrap_or("-").to_owned();
    let duration = with_units(&config.name, &value);
    if config.name.ends_with(".ms") && duration != value {
        value += &format!(" ({duration})");
    }
    vec![config.name.clone(), value, config.source.to_owned()]
}

/// A setting of a topic, a node or a group, for `--json`.
#[derive(Serialize)]
pub(crate) struct ConfigObject {
    #[serde(flatten)]
    status: SettingStatus,
    source: &'static str,
    is_read_only: bool,
}

/// Converts settings for `--json`.
pub(crate) fn objects(configs: &[ConfigEntry]) -> Vec<ConfigObject> {
    let object = |config: &ConfigEntry| ConfigObject {
        status: config.into(),
        source: config.source,
        is_read_only: config.is_read_only,
    };
    configs.iter().map(object).collect()
}
