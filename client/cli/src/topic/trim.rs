//! `topic trim`: deletes the oldest records of a topic, with Kafka's DeleteRecords.

use std::collections::BTreeMap;

use highwater_client::Kind;
use highwater_client::admin::Admin;
use highwater_common::partitions::Partitions;
use highwater_common::position::{Position, resolve};
use highwater_common::wording;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicName;
use crate::{confirm, now_ms, output};

/// Arguments of `topic trim`.
#[derive(clap::Args, Clone, Debug)]
pub struct TrimArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topic: TopicName,
    /// Delete records before this offset: a number, -N from the end, @time, or end.
    #[arg(short, long, value_name = "OFFSET", allow_hyphen_values = true, value_parser = offset)]
    offset: Position,
    /// Trim only these partitions, as in 0,2,4-6 (default: all).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse)]
    partitions: Option<Partitions>,
    /// Skip the backup. Without this, a cluster with backups deletes records only after it has backed them up.
    #[arg(long)]
    no_backup: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per partition.
    #[arg(long)]
    json: bool,
}

fn offset(text: &str) -> Result<Position, String> {
    Position::parse_argument(text, now_ms())
}

/// Runs `topic trim`.
pub(super) async fn run(arguments: TrimArguments) -> Result<(), Failure> {
    let name = arguments.topic.get();
    confirm::destruction(&format!("delete the oldest records of topic {name}"), arguments.yes)?;
    let client = arguments.connect.client().await?;
    let topic = client.admin().describe_topic(name).await?;
    let partitions: Vec<i32> = match arguments.partitions {
        Some(chosen) => chosen.0,
        None => topic.partitions.iter().map(|partition| partition.index).collect(),
    };
    let resolved = resolve(&client.admin(), name, &partitions, [arguments.offset]).await?;
    // After the offsets are known, so that the backup has all records before them.
    let mut cuts = Vec::new();
    for (partition, offsets) in partitions.iter().zip(&resolved) {
        cuts.extend(offsets.iter().map(|[offset]| (*partition, *offset)));
    }
    let saved_at = if arguments.no_backup { None } else { back_up(&client.admin(), name, &cuts).await? };
    // Any backup after the trim lacks the records.
    let restore_time = saved_at.unwrap_or_else(now_ms);

    let mut rows = Vec::new();
    let mut failed = 0;
    for (partition, offsets) in partitions.into_iter().zip(resolved) {
        // One request per partition, so that a failure does not hide the result of others.
        let trimmed = match offsets {
            Ok([offset]) => client.admin().delete_records(name, &[(partition, offset)]).await,
            Err(error) => Err(error),
        };
        if let Err(error) = &trimmed {
            eprintln!("highwater: {error}");
            failed += 1;
        }
        let start = trimmed.ok().and_then(|starts| starts.first().map(|(_, start)| *start));
        if arguments.json {
            output::object(&json!({ "topic": name, "partition": partition, "log_start_offset": start }))?;
        }
        rows.push(vec![partition.to_string(), output::or_dash(start)]);
    }
    if super::remote::has_backups(&client.admin(), name).await {
        super::remote::say_how_to_restore(&format!("--topic {name} --as NEW_NAME --at {restore_time}"));
    }
    if !arguments.json {
        output::table(&["PARTITION", "LOG-START"], &rows)?;
    }
    if failed > 0 {
        return Err(Failure::Error(format!("failed to trim {}", wording::count(failed, "partition"))));
    }
    Ok(())
}

/// Backs up the records before these partitions' offsets. Returns the time of the backup, if a complete one was made.
async fn back_up(admin: &Admin, name: &str, cuts: &[(i32, i64)]) -> Result<Option<i64>, Failure> {
    match admin.back_up_topic(name).await {
        Ok(saved_at) => Ok(saved_at),
        // The trim needs the same right, and reports that itself.
        Err(error) if error.kind() == Kind::Denied => Ok(None),
        // An open transaction or another partition may hold back only records that stay.
        Err(_) if is_in_bucket(admin, name, cuts).await => Ok(None),
        Err(error) => Err(Failure::Error(format!(
            "no record is deleted, because the backup failed ({error}). Try again, or add --no-backup to trim \
             without one"
        ))),
    }
}

/// Whether the bucket is known to have all records before these partitions' offsets.
async fn is_in_bucket(admin: &Admin, name: &str, cuts: &[(i32, i64)]) -> bool {
    let Ok(ends) = admin.backup_ends(name).await else { return false };
    let ends: BTreeMap<i32, i64> =
        ends.iter().filter(|end| end.is_whole).map(|end| (end.partition, end.offset)).collect();
    cuts.iter().all(|(partition, offset)| ends.get(partition).is_some_and(|end| end >= offset))
}
