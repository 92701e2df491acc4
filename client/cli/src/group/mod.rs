//! `highwater group`: consumer groups and share groups, their lag, offsets and settings.

mod alter;
mod config;
mod delete;
mod describe;
mod lag;
mod list;
mod rebalances;
mod reset;
mod tails;

use std::time::Duration;

use highwater_client::admin::{Admin, GroupListing};

use crate::failure::Failure;

/// How long to wait for other brokers to take over the groups of a lost one.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// Commands for groups.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Group {
    /// List groups.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Show the members of a group, their partitions, and why the group has rebalanced.
    #[command(visible_alias = "get")]
    Describe(describe::DescribeArguments),
    /// Show the lag of one group or of all.
    Lag(lag::LagArguments),
    /// Set the offsets of a group.
    Reset(reset::ResetArguments),
    /// Show the settings of a group.
    Config(config::ConfigArguments),
    /// Change the settings of a group, or turn on its dead letters. The group need not exist yet.
    Alter(alter::AlterArguments),
    /// Delete groups, their offsets, and the dead letters that they keep.
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArguments),
}

/// Runs a command.
pub(crate) async fn run(group: Group) -> Result<(), Failure> {
    match group {
        Group::List(arguments) => list::run(arguments).await,
        Group::Describe(arguments) => describe::run(arguments).await,
        Group::Lag(arguments) => lag::run(arguments).await,
        Group::Reset(arguments) => reset::run(arguments).await,
        Group::Config(arguments) => config::run(arguments).await,
        Group::Alter(arguments) => alter::run(arguments).await,
        Group::Delete(arguments) => delete::run(arguments).await,
    }
}

/// Lists the groups of all brokers that answer. Standard error says why others may be missing.
async fn list_live(admin: &Admin) -> Result<Vec<GroupListing>, Failure> {
    let listed = admin.list_live_groups(TAKEOVER_TIMEOUT).await?;
    for reason in &listed.missing {
        eprintln!("highwater: some groups may be missing: {reason}");
    }
    Ok(listed.groups)
}
