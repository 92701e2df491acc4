//! `subscription replay`: moves a subscription to another position in all its partitions.

use highwater_common::position::Position;
use highwater_common::subscription::{ReplayError, check_replay, replay, replay_offsets, replay_position};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, confirm, now_ms, output};

/// Arguments of `subscription replay`.
#[derive(clap::Args, Clone, Debug)]
pub struct ReplayArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the subscription.
    pub(crate) name: String,
    /// Continue from here: a time ago such as 2h, a time such as 2026-11-24T12:00:00Z, start, end, an offset, or -N from the end.
    #[arg(long, value_name = "POSITION", allow_hyphen_values = true, value_parser = position)]
    from: Position,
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

fn position(text: &str) -> Result<Position, String> {
    replay_position(text, now_ms())
}

/// Runs `subscription replay`.
pub(super) async fn run(arguments: ReplayArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let name = &arguments.name;
    let subscription = admin.describe_subscription(name).await?;
    let before = super::describe::offsets(&admin, name).await;
    let after = replay_offsets(&admin, &subscription, arguments.from).await?;
    check_replay(arguments.from, &after).map_err(Failure::Usage)?;
    let mut rows = Vec::new();
    let mut skipped = 0;
    for commit in &after {
        let old = before.iter().find(|old| (&old.topic, old.partition) == (&commit.topic, commit.partition));
        let old = old.and_then(|old| old.start);
        skipped += old.map_or(0, |old| (commit.offset - old).max(0));
        if arguments.json {
            output::object(&json!({
                "subscription": name, "topic": commit.topic, "partition": commit.partition, "offset": old,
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
    if skipped > 0 {
        eprintln!("this skips records that were not sent: up to {skipped}");
    }
    if arguments.dry_run {
        return Ok(());
    }

    confirm::destruction(&format!("let subscription {name} continue at these offsets"), arguments.yes)?;
    // Ctrl-C between the pause and the resumption would leave it paused.
    let _ignored = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let resume = format!("`highwater subscription resume {}`", acl::quoted(name));
    match replay(&admin, name, &after).await {
        Ok(()) if subscription.is_paused => eprintln!("set the offsets; the subscription stays paused until {resume}"),
        Ok(()) => eprintln!("subscription {} continues at these offsets", output::escaped(name)),
        Err(ReplayError::Failed(error)) => return Err(error.into()),
        Err(paused) => return Err(Failure::error(format!("{paused}; run {resume}"))),
    }
    Ok(())
}
