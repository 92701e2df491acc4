//! `highwater topic`: topics, their settings and their records.

mod add_partitions;
mod alter;
mod copy;
mod create;
mod delete;
mod describe;
mod hot;
mod list;
mod offsets;
mod remote;
mod trim;

pub(crate) use list::{ListArguments, run as list};

use highwater_common::units;

use crate::failure::Failure;

/// Commands for topics.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Topic {
    /// List topics.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Show the partitions and settings of topics.
    #[command(visible_alias = "get")]
    Describe(describe::DescribeArguments),
    /// Create topics.
    Create(create::CreateArguments),
    /// Change the settings of topics, or add partitions.
    Alter(alter::AlterArguments),
    /// Add partitions to a topic.
    AddPartitions(add_partitions::AddPartitionsArguments),
    /// Copy a topic with its settings and schemas, to replay, repartition or rename it, also from another cluster.
    Copy(Box<copy::CopyArguments>),
    /// Delete topics and their records.
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArguments),
    /// Delete the oldest records of a topic.
    Trim(trim::TrimArguments),
    /// Show the first and last offsets of partitions.
    Offsets(offsets::OffsetsArguments),
    /// Show which partitions and keys get most of the recent records.
    Hot(hot::HotArguments),
}

/// Runs a command.
pub(crate) async fn run(topic: Topic) -> Result<(), Failure> {
    match topic {
        Topic::List(arguments) => list::run(arguments).await,
        Topic::Describe(arguments) => describe::run(arguments).await,
        Topic::Create(arguments) => create::run(arguments).await,
        Topic::Alter(arguments) => alter::run(arguments).await,
        Topic::AddPartitions(arguments) => add_partitions::run(arguments).await,
        Topic::Copy(arguments) => Box::pin(copy::run(*arguments)).await,
        Topic::Delete(arguments) => delete::run(arguments).await,
        Topic::Trim(arguments) => trim::run(arguments).await,
        Topic::Offsets(arguments) => offsets::run(arguments).await,
        Topic::Hot(arguments) => hot::run(arguments).await,
    }
}

/// Parses `key=value` of a setting. The value may have a unit.
pub(crate) fn setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = pair(text)?;
    let value = units::setting(&key, &value)?;
    Ok((key, value))
}

/// Parses `key=value`.
fn pair(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or_else(|| format!("{text} is not KEY=VALUE"))?;
    Ok((key.trim().to_owned(), value.to_owned()))
}
