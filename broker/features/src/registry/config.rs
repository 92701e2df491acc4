//! Reads the config of a subject or a context from the fields of the REST API.

use highwater_core::controller::registry::{Compatibility, Config};
use serde_json::{Map, Value};

use super::contract::is_empty;

/// The config fields of Confluent's registry that Highwater does not support. Accepting one without its effect could
/// let unchecked or unencrypted data through.
const UNSUPPORTED: [&str; 10] = [
    "alias",
    "aliasForDeks",
    "compatibilityGroup",
    "defaultMetadata",
    "defaultRuleSet",
    "overrideMetadata",
    "overrideRuleSet",
    "validateFields",
    "validateNewSchemas",
    "validateRules",
];
pub const POLICIES: [(&str, bool); 2] = [("STRICT", false), ("LENIENT", true)];

/// Returns the name of a registry config field that is set in the request, but not supported.
pub fn unsupported_field(fields: &Map<String, Value>) -> Option<&'static str> {
    for name in UNSUPPORTED {
        let Some(value) = given(fields, name) else { continue };
        // A field may say what happens anyway: new schemas are checked, and all else is off.
        let is_on_here = name == "validateNewSchemas";
        if *value != is_on_here {
            return Some(name);
        }
    }
    None
}

pub fn supported_fields(fields: &Map<String, Value>) -> Result<Config, String> {
    let field = |name| given(fields, name);
    let levels = Compatibility::ALL.map(|level| (level.name(), i32::from(level)));
    Ok(Config {
        compatibility: choose("compatibility", field("compatibility").or(field("compatibilityLevel")), &levels)?,
        normalize: choose("normalize", field("normalize"), &[("true", true), ("false", false)])?,
        is_lenient: choose("compatibilityPolicy", field("compatibilityPolicy"), &POLICIES)?,
    })
}

/// Looks up the value for a keyword, ignoring case.
pub fn choose<T: Copy>(field: &str, given: Option<&Value>, words: &[(&str, T)]) -> Result<Option<T>, String> {
    let Some(given) = given else { return Ok(None) };
    let text = given.as_str().map_or_else(|| given.to_string(), str::to_owned);
    match words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text.trim())) {
        Some((_, meaning)) => Ok(Some(*meaning)),
        None => {
            let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            Err(format!("{field} is {text:.40}: write one of {}", words.join(", ")))
        }
    }
}

fn given<'a>(fields: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    fields.get(name).filter(|value| !is_empty(value) && **value != "")
}
