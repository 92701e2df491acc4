//! `group config`: shows the settings of a group.

use serde::Serialize;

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

/// The output of `group config --json`.
#[derive(Serialize)]
struct GroupSettings<'a> {
    group: &'a str,
    configs: Vec<settings::ConfigObject>,
}

/// Runs `group config`.
pub(super) async fn run(arguments: ConfigArguments) -> Result<(), Failure> {
    let group = arguments.group.get();
    let mut configs = arguments.connect.client().await?.admin().describe_group_configs(group).await?;
    configs.retain(|config| arguments.all || SettingSource::of(config) == SettingSource::Group);
    configs.sort_by(|left, right| left.name.cmp(&right.name));
    if arguments.json {
        return output::object(&GroupSettings { group, configs: settings::objects(&configs) });
    }
    output::table(&settings::NAMES, &configs.iter().map(settings::row).collect::<Vec<_>>())
}
