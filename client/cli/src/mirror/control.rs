//! `mirror pause`, `resume`, `resync` and `delete`.

use highwater_client::admin::UnpromotedTopics;
use serde_json::json;

use super::{Target, findings, promote};
use crate::failure::Failure;
use crate::{confirm, output};

/// Arguments of `mirror pause` and `resume`.
#[derive(clap::Args, Clone, Debug)]
pub struct PauseArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Names of topics (default: the whole mirror).
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
}

/// Arguments of `mirror resync`.
#[derive(clap::Args, Clone, Debug)]
pub struct ResyncArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Names of topics. Records that the source no longer has are lost.
    #[arg(value_name = "TOPIC", required = true)]
    topics: Vec<String>,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
}

/// Arguments of `mirror delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Promote the topics that are still copied, with the records that they have.
    #[arg(long)]
    force: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
}

pub(super) async fn pause(PauseArguments { target, topics }: PauseArguments) -> Result<(), Failure> {
    target.client().await?.admin().pause_mirror(&target.name, &topics).await?;
    report(&target, &topics, "paused")
}

pub(super) async fn resume(PauseArguments { target, topics }: PauseArguments) -> Result<(), Failure> {
    target.client().await?.admin().resume_mirror(&target.name, &topics).await?;
    report(&target, &topics, "resumed")
}

pub(super) async fn resync(ResyncArguments { target, topics, yes }: ResyncArguments) -> Result<(), Failure> {
    let subject = target.subject(&topics);
    confirm::destruction(&format!("delete {subject} here, and copy what the source still has"), yes)?;
    target.client().await?.admin().resync_mirror(&target.name, &topics).await?;
    report(&target, &topics, "restarted")
}

pub(super) async fn delete(DeleteArguments { target, force, yes }: DeleteArguments) -> Result<(), Failure> {
    let admin = target.client().await?.admin();
    if force {
        findings::print_before_promotion(&admin, &target.name).await;
    }
    let loss = if force { promote::loss(&admin, &target, &[]).await? } else { String::new() };
    confirm::destruction(&format!("delete {}{loss}", target.subject(&[])), yes)?;
    let unpromoted = if force { UnpromotedTopics::Promote } else { UnpromotedTopics::Reject };
    admin.delete_mirror(&target.name, unpromoted).await?;
    report(&target, &[], "deleted")
}

fn report(target: &Target, topics: &[String], result: &str) -> Result<(), Failure> {
    let object = json!({ "mirror": target.name, "topics": topics, "result": result });
    output::changed(target.json, &object, &format!("{result} {}", target.subject(topics)))
}
