//! `topic copy`: copies the committed records of a topic into another one, with its settings and schemas.
//!
//! A copy has two phases. The plan reads all records once, and creates nothing unless the target would take them. The
//! copier then reads them again and writes them in rounds. It saves a checkpoint before each round, from which a later
//! run continues.
//!
//! Invariant: each partition of the target has a prefix of the records that are meant for it.

mod checkpoint;
mod conversion;
mod copier;
mod groups;
mod job;
mod placement;
mod plan;
mod reader;
mod schemas;
mod subjects;
mod survey;
mod target;
mod topic_log;

use std::cell::Cell;

use highwater_common::{units, wording};
use serde_json::json;

use self::checkpoint::CheckpointStore;
use self::copier::Copier;
use self::job::CopyJob;
use self::placement::KeyHash;
use self::plan::CopyPlan;
use self::topic_log::TopicLog;
use super::setting;
use crate::connect::Connect;
use crate::consume::Conditions;
use crate::failure::Failure;
use crate::mirror::SourceFlags;
use crate::output;
use crate::progress::Progress;
use crate::registry::RegistryFlags;
use crate::signals::StopSignals;

const EXAMPLES: &str = "\
Examples:
  # Replay one hour into a new topic
  highwater topic copy orders replay -o @-2h:-1h
  # Repartition, and follow the source until you press Ctrl-C
  highwater topic copy orders orders-v2 --partitions 24 --follow
  # Copy what has arrived since, and let a stopped group continue in the copy
  highwater topic copy orders orders-v2 --group billing
  # Copy some records from another cluster into this one
  highwater topic copy orders orders --source prod.example --where 'price > 400'

If a copy is interrupted, run the same command again: it continues without gaps or duplicates.";

/// Arguments of `topic copy`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct CopyArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Topic to read.
    #[arg(value_name = "TOPIC")]
    pub(crate) from: String,
    /// Topic to write; it is created if it does not exist.
    #[arg(value_name = "TARGET")]
    to: String,
    /// Create this many partitions (default: as many as the source has).
    #[arg(short, long, value_name = "N", value_parser = units::number::<i32>(1))]
    partitions: Option<i32>,
    /// Create this many replicas of each partition (default: the node's default.replication.factor).
    #[arg(short, long, value_name = "N", value_parser = units::number::<i16>(1))]
    replicas: Option<i16>,
    /// Give the new topic another setting than the source has, as in retention.ms=30d.
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = setting)]
    set: Vec<(String, String)>,
    /// Place keys as this client does by default (default: find that out from the records).
    #[arg(long, value_enum, value_name = "CLIENT", ignore_case = true)]
    partitioner: Option<KeyHash>,
    /// Begin at an offset or a time, or copy a range of time: start, end, -10, @-1h, @2026-11-01:1h, …
    #[arg(short, long, value_name = "RANGE", allow_hyphen_values = true, default_value = "start")]
    offset: String,
    #[command(flatten)]
    conditions: Conditions,
    /// Keep copying new records. After Ctrl-C, copy what the source has by then, and end.
    #[arg(long)]
    follow: bool,
    /// At the end, give this stopped consumer group a position in the target from which it skips nothing; repeat for several.
    #[arg(short, long = "group", value_name = "GROUP", conflicts_with = "append")]
    groups: Vec<String>,
    /// Begin a copy although the target has records.
    #[arg(long)]
    append: bool,
    /// Continue if records are deleted from the source before they are copied.
    #[arg(long)]
    skip_deleted: bool,
    /// Copy no schemas, and leave the schema ids in records as they are.
    #[arg(long)]
    no_schemas: bool,
    #[command(flatten)]
    registry: RegistryFlags,
    /// Check the records, settings and schemas, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Copy in spite of warnings, without a prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print a JSON object with the number of copied records.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pub(crate) source_cluster: SourceFlags,
    /// Read the source's schemas from this registry (default: the HTTP port of the source, if it is Highwater).
    #[arg(long, value_name = "URL", help_heading = "The source")]
    source_registry: Option<String>,
}

/// Runs `topic copy`.
pub(super) async fn run(arguments: CopyArguments) -> Result<(), Failure> {
    let job = CopyJob::open(&arguments).await?;
    let mut store = CheckpointStore::new(&arguments.to);
    let existing = TopicLog::find(&job.target_client, &arguments.to).await?;
    job.check_permissions(store.group()).await?;
    for group in &arguments.groups {
        groups::check(&job, group).await?;
    }

    let earlier = match &existing {
        Some(target) => store.take_over(target).await?,
        None => None,
    };
    let mut plan = match (existing, earlier) {
        (Some(target), Some(checkpoint)) => Box::pin(CopyPlan::resume(&job, target, checkpoint, store.group())).await?,
        (existing, _) => Box::pin(CopyPlan::begin(&job, existing)).await?,
    };
    if arguments.dry_run {
        return report(&arguments, &plan, plan.records, &[]);
    }

    let target = Box::pin(plan.create(&job)).await?;
    let mut signals = StopSignals::new()?;
    let is_following = Cell::new(arguments.follow);
    let (progress, line) = Progress::start("records", None);
    let result = tokio::select! {
        result = Box::pin(copy(&job, &target, &mut plan, store, &is_following, &progress)) => result,
        signal = interruption(&mut signals, &is_following, &progress) => Err(Failure::Interrupted(signal)),
    };
    line.end();

    match result {
        Ok(CopyOutcome { records, moved_groups }) => report(&arguments, &plan, records, &moved_groups),
        Err(failure @ (Failure::Interrupted(_) | Failure::TimedOut(_))) => {
            eprintln!("highwater: {} keeps what was copied, and the same command continues from there", arguments.to);
            Err(failure)
        }
        Err(failure) => Err(failure),
    }
}

/// What a run has done.
struct CopyOutcome {
    records: u64,
    moved_groups: Vec<String>,
}

/// Copies the records, and then the positions of groups.
async fn copy(
    job: &CopyJob<'_>,
    target: &TopicLog,
    plan: &mut CopyPlan,
    store: CheckpointStore,
    is_following: &Cell<bool>,
    progress: &Progress,
) -> Result<CopyOutcome, Failure> {
    let records = Copier::new(job, target, plan, store, progress)?.run(is_following).await?;

    let mut moved_groups = Vec::new();
    for group in &job.arguments.groups {
        if groups::carry_over(job, target, plan, group).await? {
            progress.say(&format!("group {group} continues in {}", target.name()));
            moved_groups.push(group.clone());
        } else {
            progress.say(&format!("group {group} keeps the position that it already has in {}", target.name()));
        }
    }
    Ok(CopyOutcome { records, moved_groups })
}

/// Waits for the signal that ends the command at once, and returns its number. With `--follow` that is the second one,
/// and the first one only ends the following.
async fn interruption(signals: &mut StopSignals, is_following: &Cell<bool>, progress: &Progress) -> u8 {
    if is_following.get() {
        signals.arrival().await;
        is_following.set(false);
        progress.say("copying the remaining records; press Ctrl-C again to stop at once");
    }
    signals.arrival().await
}

fn report(arguments: &CopyArguments, plan: &CopyPlan, records: u64, moved_groups: &[String]) -> Result<(), Failure> {
    let CopyArguments { from, to, dry_run, .. } = arguments;
    let object = json!({
        "source": from,
        "target": to,
        "records": records,
        "partitions": plan.checkpoint.targets.len(),
        "partitioner": plan.checkpoint.partitioner,
        "resumed": plan.is_resumed,
        "groups": moved_groups,
        "dry_run": dry_run,
    });

    let records = wording::count(records, "record");
    let sentence = match (*dry_run, plan.is_resumed) {
        (true, true) => format!("the copy from {from} to {to} can be continued"),
        (true, false) => format!("{records} can be copied from {from} to {to}"),
        (false, _) => format!("copied {records} from {from} to {to}"),
    };
    output::changed(arguments.json, &object, &sentence)
}
