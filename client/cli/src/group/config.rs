//! `group config`: shows the settings of a group.

use serde_json::{Value, json};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::names::GroupName;
use crate::{output, settings};

/// Arguments of `group config`.
#[derive(clap::Args, Clone, Debug)]
pub struct ConfigArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    group: GroupName,
    /// Show defaults too.
    #[arg(short, long)]
    all: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `group config`.
pub(super) async fn run(arguments: ConfigArguments) -> Result<(), Failure> {
    let group = arguments.group.get();
    let mut configs = arguments.connect.client().await?.admin().describe_group_configs(group).await?;
    configs.retain(|config| arguments.all || SettingSource::of(config) == SettingSource::Group);
    configs.sort_by(|left, right| left.name.cmp(&right.name));
    if arguments.json {
        let configs: Vec<Value> = configs.iter().map(settings::json).collect();
        return output::object(&json!({ "group": group, "configs": configs }));
    }
    output::table(&settings::NAMES, &configs.iter().map(settings::row).collect::<Vec<_>>())
}
