//! `group reset`: sets the committed offsets of a consumer group, or where a share group starts.

use highwater_client::ErrorCode;
use highwater_client::admin::{Admin, CommittedOffset, ShareGroupOffset};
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
    pub(crate) topics: ResetTopics,
    /// Reset only these partitions, as in 0,2,4-6 (default: all).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse, conflicts_with = "all_topics")]
    partitions: Option<Partitions>,
    /// Set this offset: start, end, a number, +N from the start, -N from the end, @-1h, @2026-11-24.
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true, value_parser = offset)]
    to: Position,
    /// Create a share group, not a consumer group, if the group does not exist.
    #[arg(long)]
    share: bool,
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
pub(crate) struct ResetTopics {
    /// Reset this topic; repeat for several.
    #[arg(short, long = "topic", value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Reset every topic for which the group has committed offsets.
    #[arg(long)]
    all_topics: bool,
}

impl ResetTopics {
    /// Returns the topics, sorted and without duplicates or deleted ones.
    async fn list(&self, admin: &Admin, group: &str, committed: &[CommittedOffset]) -> Result<Vec<String>, Failure> {
        let mut topics = self.topics.clone();
        if self.all_topics {
            let there = admin.list_topics().await?.into_iter().map(|topic| topic.name);
            topics = there.filter(|name| committed.iter().any(|commit| commit.topic == *name)).collect();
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

/// Returns whether it is a share group. Fails if it has members, since they would overwrite the new offsets. The group need
/// not exist.
async fn check_group(admin: &Admin, arguments: &ResetArguments) -> Result<bool, Failure> {
    let group = arguments.group.get();
    match admin.describe_group(group).await {
        Ok(found) if arguments.share && !found.is_share_group() => {
            Err(Failure::Usage(format!("{group} is a consumer group: leave out --share")))
        }
        Ok(found) if !found.members.is_empty() && !arguments.dry_run => {
            let members = wording::count(found.members.len(), "member");
            Err(Failure::error(format!(
                "group {group} is {} and has {members}: stop all its consumers first",
                found.state
            )))
        }
        Err(error) if error.code() != Some(ErrorCode::GroupIdNotFound) => Err(error.into()),
        Err(_) => Ok(arguments.share),
        Ok(found) => Ok(found.is_share_group()),
    }
}

/// Returns the offsets of a share group. A partition in which it has not begun has -1.
async fn share_offsets(admin: &Admin, group: &str) -> Result<Vec<CommittedOffset>, Failure> {
    let offsets = match admin.share_group_offsets(group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Vec::new(),
        offsets => offsets?,
    };
    let mut starts = Vec::new();
    for ShareGroupOffset { topic, partition, start, .. } in offsets {
        starts.push(CommittedOffset { topic, partition, offset: start.unwrap_or(-1) });
    }
    Ok(starts)
}

/// Runs `group reset`.
pub(super) async fn run(arguments: ResetArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let group = arguments.group.get();
    let is_share = check_group(&admin, &arguments).await?;
    let before = if is_share { share_offsets(&admin, group).await? } else { admin.group_offsets(group).await? };
    let mut after = Vec::new();
    for name in arguments.topics.list(&admin, group, &before).await? {
        after.extend(reset_offsets(&admin, &name, arguments.partitions.as_ref(), arguments.to).await?);
    }
    let mut rows = Vec::new();
    for commit in &after {
        let old = before.iter().find(|old| (&old.topic, old.partition) == (&commit.topic, commit.partition));
        let old = old.map(|old| old.offset).filter(|offset| *offset >= 0);
        if arguments.json {
            output::object(&json!({
                "group": group, "topic": commit.topic, "partition": commit.partition, "offset": old,
                "new_offset": commit.offset,
            }))?;
        }
        rows.push(vec![
            commit.topic.clone(),
            commit.partition.to_string(),
            output::or_dash(old),
            commit.offset.to_string(),
        ]);
    }
    if !arguments.json {
        output::table(&["TOPIC", "PARTITION", "OFFSET", "NEW"], &rows)?;
    }
    if arguments.dry_run {
        return Ok(());
    }
    confirm::destruction(&format!("set these offsets of group {}", output::escaped(group)), arguments.yes)?;
    if is_share {
        admin.alter_share_group_offsets(group, &after).await?;
    } else {
        admin.alter_group_offsets(group, &after).await?;
    }
    eprintln!("set the offsets of group {group}");
    Ok(())
}
