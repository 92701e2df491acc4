//! Settings of topics and brokers as table rows and JSON.

use highwater_client::admin::ConfigEntry;
use serde_json::{Value, json};

/// The header of the table.
pub(crate) const NAMES: [&str; 3] = ["SETTING", "VALUE", "SOURCE"];

/// Returns one row of the table.
pub(crate) fn row(config: &ConfigEntry) -> Vec<String> {
    let missing = if config.is_sensitive { "(secret)" } else { "-" };
    let value = config.value.clone().unwrap_or_else(|| missing.to_owned());
    vec![config.name.clone(), value, config.source.to_owned()]
}

/// Returns a setting as a JSON object.
pub(crate) fn json(config: &ConfigEntry) -> Value {
    json!({
        "name": config.name, "value": config.value, "source": config.source,
        "is_default": config.is_default, "is_read_only": config.is_read_only, "is_sensitive": config.is_sensitive,
    })
}
