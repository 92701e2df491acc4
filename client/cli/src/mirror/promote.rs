//! `mirror promote`: repeats the attempt until the source stands still, and says what the source has that this cluster lacks.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use highwater_client::admin::{Admin, MirroredTopic, MirroredTopicState, PartitionEnd, Promotion, PromotionOutcome};
use highwater_common::mirror::READS_REGISTRY;
use highwater_common::mirror::{Progress, lag_time};
use highwater_common::{units, wording};
use serde_json::{Value, json};

use super::{Target, findings};
use crate::failure::Failure;
use crate::signals::StopSignals;
use crate::{confirm, output};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How often to say what the promotion waits for.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout for checking whether the promotion was recorded, after the command was interrupted.
const LAST_LOOK: Duration = Duration::from_secs(5);

/// Arguments of `mirror promote`.
#[derive(clap::Args, Clone, Debug)]
pub struct PromoteArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Names of topics (default: all).
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    /// Wait up to this long for producers to stop, and for the last records.
    #[arg(long, value_name = "DURATION", default_value = "2m", value_parser = units::duration)]
    timeout: Duration,
    /// Do not ask the source. Records that were not copied are lost.
    #[arg(long)]
    force: bool,
    /// Skip the confirmation prompt of --force.
    #[arg(short, long)]
    yes: bool,
    /// Show what prevents the promotion now, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

/// Runs `mirror promote`.
pub(super) async fn run(arguments: PromoteArguments) -> Result<(), Failure> {
    let PromoteArguments { target, topics, .. } = &arguments;
    let admin = target.client().await?.admin();
    findings::print_before_promotion(&admin, &target.name).await;
    if arguments.force && !arguments.dry_run {
        let loss = loss(&admin, target, topics).await;
        let subject = target.subject(topics);
        if arguments.yes {
            // The operator has decided already, and the loss is only a notice: a failed lookup must not stop the promotion.
            eprintln!("about to promote {subject}{}", loss.unwrap_or_default());
        } else {
            let loss = loss?;
            confirm::destruction(&format!("promote {subject}{loss}"), false)?;
        }
    }

    let mut signals = StopSignals::new()?;
    let promotion = tokio::select! {
        promotion = attempt_until_timeout(&admin, &arguments) => promotion?,
        signal = signals.arrival() => {
            // This closes the connection, which makes the node give up its attempt.
            drop(admin);
            report_interruption(&arguments).await;
            return Err(Failure::Interrupted(signal));
        }
    };
    // A reader that has gone must not hide that records are missing.
    let printed = print(&arguments, &promotion);
    check_outcome(&arguments, &promotion).and(printed)?;

    if !topics.is_empty()
        && !arguments.dry_run
        && let Ok(mirror) = admin.describe_mirror(&target.name).await
        && mirror.topics.iter().all(MirroredTopic::is_promoted)
    {
        eprintln!("the mirror has no other topic, and copies no more topics, ACLs, quotas or schemas");
    }
    Ok(())
}

/// Tells the user after an interruption whether the promotion was already recorded, in which case the cluster will
/// finish it.
async fn report_interruption(arguments: &PromoteArguments) {
    let subject = arguments.target.subject(&arguments.topics);
    let status = format!("`highwater mirror status {}`", output::escaped(&arguments.target.name));
    match tokio::time::timeout(LAST_LOOK, is_recorded(arguments)).await {
        Ok(Ok(true)) => eprintln!(
            "the promotion of {subject} was recorded already, and the cluster finishes it: repeat this command for its result"
        ),
        Ok(Ok(false)) => eprintln!(
            "{subject} is not promoted. If the controller was just recording the promotion, {status} will show it"
        ),
        _ => eprintln!("it is unknown whether {subject} is promoted: see {status}"),
    }
}

async fn is_recorded(PromoteArguments { target, topics, .. }: &PromoteArguments) -> Result<bool, Failure> {
    let mut mirror = target.client().await?.admin().describe_mirror(&target.name).await?;
    mirror.topics.retain(|topic| topics.is_empty() || topics.contains(&topic.name));
    Ok(!mirror.topics.is_empty() && mirror.topics.iter().all(has_begun_promotion))
}

fn has_begun_promotion(topic: &MirroredTopic) -> bool {
    matches!(topic.state(), MirroredTopicState::Promoting | MirroredTopicState::Promoted)
}

/// Describes what a forced promotion would lose, as a clause to append to the confirmation prompt.
pub(super) async fn loss(admin: &Admin, target: &Target, topics: &[String]) -> Result<String, Failure> {
    let mut mirror = admin.describe_mirror(&target.name).await?;
    mirror.topics.retain(|topic| !topic.is_promoted() && (topics.is_empty() || topics.contains(&topic.name)));
    if mirror.topics.is_empty() {
        return Ok(String::new());
    }
    let Progress { lag, lag_ms, .. } = Progress::of_mirror(&mirror);
    let lag = lag.map_or_else(|| "unknown".to_owned(), |lag| wording::count(lag, "record"));
    let time = lag_ms.map(|ms| format!("; the source's last {} may be missing", lag_time(ms))).unwrap_or_default();
    Ok(format!(", and lose what was not copied (the last known lag is {lag}{time})"))
}

async fn attempt_until_timeout(admin: &Admin, arguments: &PromoteArguments) -> Result<Promotion, Failure> {
    let PromoteArguments { target, topics, timeout, force, dry_run, .. } = arguments;
    let started = Instant::now();
    let mut last_report = None::<Instant>;
    loop {
        let attempt = admin.promote_mirror(&target.name, topics, *force, *dry_run).await;
        let has_time = !dry_run && started.elapsed() < *timeout;
        let reason = match attempt {
            // The time limit is for producers and records. A large registry takes as long as its own limits make it.
            Ok(promotion) if promotion.reason.as_deref() == Some(READS_REGISTRY) => reason(&promotion),
            Ok(promotion) if has_time && promotion.outcome == PromotionOutcome::Waiting => reason(&promotion),
            Err(error) if has_time && error.is_retriable() => wording::client_error(&error),
            Err(error) if error.is_retriable() => {
                return Err(Failure::from(error).about("the outcome is unknown, and it is safe to repeat this command"));
            }
            attempt => return Ok(attempt?),
        };
        if last_report.is_none_or(|at| at.elapsed() >= LINE_INTERVAL) {
            last_report = Some(Instant::now());
            eprintln!("waiting: {reason}");
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

fn reason(promotion: &Promotion) -> String {
    output::escaped(promotion.reason.as_deref().unwrap_or("a partition is not ready"))
}

/// Returns the partitions that an operator has to look at.
fn troubled(promotion: &Promotion) -> impl Iterator<Item = &PartitionEnd> {
    promotion.ends.iter().filter(|end| promotion.outcome != PromotionOutcome::Done || !end.is_complete())
}

fn print(arguments: &PromoteArguments, promotion: &Promotion) -> Result<(), Failure> {
    let PromoteArguments { target, dry_run, force, .. } = arguments;
    if target.json {
        let result = match promotion.outcome {
            PromotionOutcome::Done => "promoted",
            PromotionOutcome::Waiting => "waiting",
            _ => "stopped",
        };
        return output::object(&json!({
            "mirror": target.name, "result": result, "reason": promotion.reason, "force": force, "dry_run": dry_run,
            "partitions": promotion.ends.iter().map(end_object).collect::<Vec<_>>(),
        }));
    }

    let rows: Vec<_> = troubled(promotion).map(end_row).collect();
    if rows.is_empty() {
        return Ok(());
    }
    output::table(&["TOPIC", "PARTITION", "COPIED-END", "SOURCE-END", "PROBLEM"], &rows)
}

fn end_object(end: &PartitionEnd) -> Value {
    json!({
        "topic": end.topic,
        "partition": end.partition,
        "copied_end": end.copied_end,
        "source_end": end.source_end,
        "obstacle": end.obstacle,
    })
}

fn end_row(end: &PartitionEnd) -> Vec<String> {
    let copied = end.copied_end.unwrap_or(0);
    let problem = match (&end.obstacle, end.source_end) {
        (Some(obstacle), _) => obstacle.clone(),
        (None, Some(source)) if source > copied => format!("offsets {copied} to {} are not copied", source - 1),
        (None, _) => "the end at the source is unknown".to_owned(),
    };
    vec![
        end.topic.clone(),
        end.partition.to_string(),
        output::or_dash(end.copied_end),
        output::or_dash(end.source_end),
        problem,
    ]
}

/// Prints the outcome of a promotion, and returns the result that determines the exit status.
fn check_outcome(arguments: &PromoteArguments, promotion: &Promotion) -> Result<(), Failure> {
    let PromoteArguments { target, topics, dry_run, force, .. } = arguments;
    let subject = target.subject(topics);
    match promotion.outcome {
        PromotionOutcome::Done => {}
        PromotionOutcome::Waiting if !dry_run => {
            let advice = "It is safe to repeat this command, also with a longer --timeout";
            return Err(Failure::TimedOut(format!("{subject} is not promoted yet: {}. {advice}", reason(promotion))));
        }
        _ => return Err(Failure::Unhealthy(format!("{subject} cannot be promoted: {}", reason(promotion)))),
    }
    if *dry_run {
        eprintln!("{subject} can be promoted");
        return Ok(());
    }

    let promoted: BTreeSet<&str> = promotion.ends.iter().map(|end| end.topic.as_str()).collect();
    eprintln!("promoted {} of {}", wording::count(promoted.len(), "topic"), target.subject(&[]));
    let late = troubled(promotion).filter(|end| end.obstacle.is_none() && end.source_end.is_some()).count();
    if *force {
        eprintln!("keep producers away from the source: what it gets, or got after the last contact, is not copied");
    } else if late > 0 {
        return Err(Failure::Unhealthy(format!(
            "a producer wrote to {} of the source during or after the promotion, and those records are not here: stop it, read them there \
             with `highwater consume TOPIC -b SOURCE -p PARTITION -o FIRST_OFFSET -e`, and send them here",
            wording::count(late, "partition")
        )));
    } else if troubled(promotion).next().is_some() {
        return Err(Failure::error(
            "the source could not be read after the promotion: repeat this command, to see whether a late producer wrote there",
        ));
    }
    eprintln!(
        "start the producers with the address of this cluster. Group offsets are copied until you delete the mirror"
    );
    Ok(())
}
