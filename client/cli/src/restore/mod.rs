//! `restore`: brings back a cluster or a topic from the cluster's bucket.

pub(crate) mod change;
pub(crate) mod show;
mod waiting;

use highwater_client::admin::{Restore, RestoreOptions};
use highwater_common::position::instant;
use highwater_common::units;

use self::change::ChangeFlags;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "Examples:
  # Undo the deletion of a topic
  highwater restore --topic orders
  # Restore a topic as it was two hours ago
  highwater restore -t orders --as before --at 2h
  # Restore a whole cluster into this empty one
  highwater restore CLUSTER_ID
  # List the clusters and the deleted topics
  highwater backup list";
/// How far in the future a restore time may be, to allow for clock skew.
const CLOCK_SKEW_MS: i64 = 60_000;
/// The earliest accepted restore time, in 2001. A smaller number was not meant as milliseconds since 1970.
const EARLIEST_MS: i64 = 1_000_000_000_000;

/// Arguments of `restore`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("restored").args(["source", "old"]).multiple(true))]
pub struct RestoreArguments {
    #[command(flatten)]
    connect: Connect,
    /// Restore the cluster with this id, or s3://NAME/PREFIX/ID, into this empty one (default: list the backups).
    #[arg(value_name = "CLUSTER")]
    source: Option<String>,
    /// Restore only the topic with this name or id, also a deleted one; without CLUSTER, one of this cluster.
    #[arg(short = 't', long = "topic", value_name = "OLD")]
    old: Option<String>,
    /// Give the restored topic this name (default: its old one, with which a deleted topic also gets its groups back).
    #[arg(long = "as", value_name = "NEW", requires = "old")]
    new: Option<String>,
    /// Restore the newest backup at or before this time, such as 2h or 2026-11-24T12:00:00Z (default: the newest).
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true, requires = "restored")]
    at: Option<i64>,
    /// Restore this history, which a recovery has left (default: the present one).
    #[arg(long, value_name = "N", value_parser = units::number::<u32>(0), requires = "restored")]
    history: Option<u32>,
    /// Restore the topic without its schemas, even if their ids mean other schemas here.
    #[arg(long, requires = "old")]
    no_schemas: bool,
    /// Print what would come back and what would be missing, and change nothing.
    #[arg(long, requires = "restored")]
    dry_run: bool,
    /// Return once the restore has begun, without waiting for the records.
    #[arg(long, requires = "restored")]
    no_wait: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long, requires = "restored")]
    yes: bool,
    /// Print JSON, as one object.
    #[arg(long)]
    json: bool,
}

/// Runs `restore`.
pub(crate) async fn run(arguments: RestoreArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let Some(restore) = arguments.restore() else {
        return show::listing(&admin.list_backups().await?, arguments.json);
    };

    let mut options = RestoreOptions::default();
    options.at_ms = arguments.at;
    options.history = arguments.history;
    options.skips_schemas = arguments.no_schemas;

    let RestoreArguments { dry_run, no_wait, yes, json, .. } = arguments;
    change::run(&client, restore, options, ChangeFlags { dry_run, no_wait, yes, json }).await
}

impl RestoreArguments {
    fn restore(&self) -> Option<Restore> {
        if let Some(old) = &self.old {
            return Some(Restore::Topic {
                cluster: self.source.clone(),
                topic: old.trim().to_owned(),
                new_name: self.new.as_deref().unwrap_or_default().trim().to_owned(),
            });
        }
        self.source.clone().map(Restore::Cluster)
    }
}

/// Parses a time in the past: a date, or how long ago.
pub(crate) fn time(text: &str) -> Result<i64, String> {
    let text = text.trim();
    let now_ms = crate::now_ms();
    let time_ms = instant(&format!("-{text}"), now_ms).or_else(|_| instant(text, now_ms))?;
    if !(EARLIEST_MS..=now_ms + CLOCK_SKEW_MS).contains(&time_ms) {
        let advice = "write an age such as 2h, or a time with its zone; without one, it is UTC";
        return Err(format!("that is {}, and it is {} now: {advice}", output::time(time_ms), output::time(now_ms)));
    }
    Ok(time_ms)
}
