//! `schema config` and `schema mode`.

use highwater_client::registry::{Config, ExistingVersions, Inherited};
use serde_json::{Value, json};

use super::RegistryTarget;
use crate::failure::Failure;
use crate::{confirm, output};

const LEVELS: [&str; 7] =
    ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

const CONFIG_EXAMPLES: &str = "\
Examples:
  # Show the config of the default context
  highwater schema config
  # Change the level of one subject
  highwater schema config orders-value --compatibility full
  # Change the config of a context
  highwater schema config :.shop: --set compatibilityPolicy=lenient
  # Let the subject follow its context again
  highwater schema config orders-value --reset";

const MODE_EXAMPLES: &str = "\
Examples:
  # Reject new versions and deletions
  highwater schema mode --set readonly
  # Let the subject follow its context again
  highwater schema mode orders-value --reset";

/// Arguments of `schema config`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = CONFIG_EXAMPLES)]
pub struct ConfigArguments {
    /// A subject, or a context as in :.shop: (default: the context of the registry's URL).
    #[arg(value_name = "SUBJECT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    scope: Option<String>,
    /// Set the level: backward, forward or full, each also with _transitive, or none.
    #[arg(long, value_name = "LEVEL", value_parser = |text: &str| one_of(&LEVELS, text))]
    compatibility: Option<String>,
    /// Set a field: compatibility, compatibilityPolicy, normalize, or any other that the registry has.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, Value)>,
    /// Remove the config, so that the inherited one applies.
    #[arg(long, conflicts_with_all = ["set", "compatibility"])]
    reset: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

/// Arguments of `schema mode`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = MODE_EXAMPLES)]
pub struct ModeArguments {
    /// A subject, or a context as in :.shop: (default: the context of the registry's URL).
    #[arg(value_name = "SUBJECT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    scope: Option<String>,
    /// Set the mode: readwrite, readonly, readonly_override or import.
    #[arg(long, value_name = "MODE", value_parser = parse_mode)]
    set: Option<String>,
    /// Enter the mode import although there are versions.
    #[arg(long, requires = "set")]
    force: bool,
    /// Remove the mode, so that the inherited one applies.
    #[arg(long, conflicts_with = "set")]
    reset: bool,
    /// Skip the confirmation prompt of --force.
    #[arg(short, long)]
    yes: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

pub(crate) fn parse_mode(text: &str) -> Result<String, String> {
    one_of(&MODES, text)
}

/// Returns a field of a config as the REST API spells it. An object is written as JSON.
pub(crate) fn config_field(key: &str, text: &str) -> Result<(String, Value), String> {
    let text = text.trim();
    let truth = text.to_lowercase().parse::<bool>();
    let (key, value) = match key.trim().to_lowercase().replace(['_', '-', '.'], "").as_str() {
        "compatibility" | "compatibilitylevel" => ("compatibility", one_of(&LEVELS, text)?.into()),
        "compatibilitypolicy" => ("compatibilityPolicy", one_of(&["STRICT", "LENIENT"], text)?.into()),
        "normalize" => ("normalize", truth.map_err(|_| "write true or false")?.into()),
        _ if text.starts_with('{') => {
            (key.trim(), serde_json::from_str(text).map_err(|why| format!("this is not JSON: {why}"))?)
        }
        _ => (key.trim(), truth.map_or_else(|_| text.into(), Value::from)),
    };
    Ok((key.to_owned(), value))
}

/// The reverse of [`config_field`].
pub(crate) fn config_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn assignment(text: &str) -> Result<(String, Value), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE")?;
    config_field(key, value)
}

fn one_of(words: &[&str], text: &str) -> Result<String, String> {
    let word = text.trim().to_uppercase().replace('-', "_");
    if words.contains(&word.as_str()) { Ok(word) } else { Err(format!("write one of {}", words.join(", "))) }
}

pub(super) async fn config(arguments: ConfigArguments) -> Result<(), Failure> {
    let registry = arguments.target.open().await?;
    let scope = arguments.scope.as_deref();
    let level = arguments.compatibility.map(|level| ("compatibility".to_owned(), level.into()));
    let changes: Config = arguments.set.into_iter().chain(level).collect();
    if arguments.reset {
        registry.set_config(scope, None).await?;
    } else if !changes.is_empty() {
        registry.set_config(scope, Some(&changes)).await?;
    }

    let own = registry.config(scope, Inherited::Exclude).await?.unwrap_or_default();
    // A registry ignores the fields that it does not know.
    if let Some(key) = changes.keys().find(|key| !own.contains_key(*key)) {
        return Err(Failure::error(format!("the registry has ignored {key}: check its spelling")));
    }
    let in_force = registry.config(scope, Inherited::Include).await?.unwrap_or_default();
    if arguments.json {
        return output::object(&json!({ "subject": scope, "config": in_force, "own": own }));
    }
    let mut rows = Vec::new();
    for (key, value) in &in_force {
        rows.push(vec![key.clone(), config_text(value), source(own.contains_key(key))]);
    }
    output::table(&["KEY", "VALUE", "SOURCE"], &rows)
}

pub(super) async fn mode(arguments: ModeArguments) -> Result<(), Failure> {
    let scope = arguments.scope.as_deref();
    if arguments.force {
        confirm::destruction("force the mode, in which producers cannot register schemas", arguments.yes)?;
    }
    let registry = arguments.target.open().await?;
    if arguments.reset || arguments.set.is_some() {
        let versions = if arguments.force { ExistingVersions::Allow } else { ExistingVersions::Reject };
        registry.set_mode(scope, arguments.set.as_deref(), versions).await?;
    }

    let own = registry.mode(scope, Inherited::Exclude).await?;
    let in_force = registry.mode(scope, Inherited::Include).await?;
    if arguments.json {
        return output::object(&json!({ "subject": scope, "mode": in_force, "own": own }));
    }
    output::table(&["MODE", "SOURCE"], &[vec![in_force.unwrap_or_else(|| "-".to_owned()), source(own.is_some())]])
}

fn source(is_own: bool) -> String {
    if is_own { "own" } else { "inherited" }.to_owned()
}
