//! `group reset`: sets the committed offsets of a group.

use highwater_client::ErrorCode;
use highwater_client::admin::{Admin, CommittedOffset};
use highwater_common::partitions::Partitions;
use highwater_common::position::{Position, reset_offsets};
use highwater_common::wording;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::GroupName;
use crate::{confirm, now_ms, output};

/// Arguments of `group reset`.
#[derive(clap::Args, Clone, Debug)]
pub struct ResetArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) group: GroupName,
    #[command(flatten)]
    pub(crate) topics: Topics,
    /// Reset only these partitions, as in 0,2,4-6 (default: all).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse, conflicts_with = "all_topics")]
    partitions: Option<Partitions>,
    /// Set this offset: start, end, a number, +N from the start, -N from the end, @-1h, @2026-11-24.
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true, value_parser = offset)]
    to: Position,
    /// Show the new offsets without setting them.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per partition.
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args, Clone, Debug)]
#[group(required = true, multiple = false)]
pub(crate) struct Topics {
    /// Reset this topic; repeat for several.
    #[arg(short, long = "topic", value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Reset every topic for which the group has committed offsets.
    #[arg(long)]
    all_topics: bool,
}

impl Topics {
    /// Returns the topics, sorted and without duplicates or deleted ones.
    async fn list(&self, admin: &Admin, group: &str, committed: &[CommittedOffset]) -> Result<Vec<String>, Failure> {
        let mut topics = self.topics.clone();
        if self.all_topics {
            let there = admin.list_topics().await?.into_iter().map(|topic| topic.name);
            topics = there.filter(|name| committed.iter().any(|one| one.topic == *name)).collect();
        }
        topics.sort_unstable();
        topics.dedup();
        if topics.is_empty() {
            return Err(Failure::NotFound(format!("group {group} has no committed offsets: name topics with --topic")));
        }
        Ok(topics)
    }
}

fn offset(text: &str) -> Result<Position, String> {
    Position::parse_argument(text, now_ms())
}

/// Fails if the group has members, since they would overwrite the new offsets. The group need not exist.
async fn check_no_members(admin: &Admin, group: &str) -> Result<(), Failure> {
    match admin.describe_group(group).await {
        Ok(found) if !found.members.is_empty() => {
            let members = wording::count(found.members.len(), "member");
            Err(Failure::error(format!(
                "group {group} is {} and has {members}: stop all its consumers first",
                found.state
            )))
        }
        Err(error) if error.code() != Some(ErrorCode::GroupIdNotFound) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Runs `group reset`.
pub(super) async fn run(arguments: ResetArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    if !arguments.dry_run {
        check_no_members(&admin, arguments.group.get()).await?;
    }
    let before = admin.group_offsets(arguments.group.get()).await?;
    let mut after = Vec::new();
    for name in arguments.topics.list(&admin, arguments.group.get(), &before).await? {
        after.extend(reset_offsets(&admin, &name, arguments.partitions.as_ref(), arguments.to).await?);
    }
    let mut rows = Vec::new();
    for one in &after {
        let old = before.iter().find(|old| (&old.topic, old.partition) == (&one.topic, one.partition));
        let old = old.map(|old| old.offset);
        if arguments.json {
            output::object(&json!({
                "group": arguments.group.get(), "topic": one.topic, "partition": one.partition, "offset": old,
                "new_offset": one.offset,
            }))?;
        }
        rows.push(vec![one.topic.clone(), one.partition.to_string(), output::or_dash(old), one.offset.to_string()]);
    }
    if !arguments.json {
        output::table(&["TOPIC", "PARTITION", "OFFSET", "NEW"], &rows)?;
    }
    if arguments.dry_run {
        return Ok(());
    }
    confirm::destruction(
        &format!("set these offsets of group {}", output::escaped(arguments.group.get())),
        arguments.yes,
    )?;
    admin.alter_group_offsets(arguments.group.get(), &after).await?;
    eprintln!("set the offsets of group {}", arguments.group.get());
    Ok(())
}
