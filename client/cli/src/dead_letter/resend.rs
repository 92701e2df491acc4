//! `dead-letter resend`: sends the records of letters to their group again, and says which cannot be sent.

use std::collections::BTreeMap;

use highwater_common::dead_letters::{DeadLetter, DeadLetterRange, Outcome, Resender};
use highwater_common::wording;
use serde_json::json;

use super::ChosenDeadLetters;
use crate::failure::Failure;
use crate::{acl, output};

/// The most ranges of letters that the summary names for one reason, and the most reasons.
const SHOWN: usize = 100;

const EXAMPLES: &str = "\
Examples:
  # Send all letters that were not sent yet
  highwater dead-letter resend billing
  # Send these
  highwater dead-letter resend billing 0:17 0:20-30
  # Produce the letter's copy if the log no longer has the record
  highwater dead-letter resend billing 0:3 --copy";

/// Arguments of `dead-letter resend`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ResendArguments {
    #[command(flatten)]
    letters: ChosenDeadLetters,
    /// Produce the letter's copy where its record cannot be sent; every group of the topic gets that new record.
    #[arg(long)]
    copy: bool,
    /// Print JSON, one object per letter.
    #[arg(long)]
    json: bool,
}

/// What the user can do about a dead letter that was not sent. The summary lists them in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Remedy {
    Retry,
    Nothing,
    Copy,
}

/// What became of all dead letters.
#[derive(Default)]
struct Summary {
    resent: u64,
    copied: u64,
    unsent: u64,
    /// The dead letters that were not sent, by remedy and reason.
    reasons: BTreeMap<(Remedy, String), Vec<DeadLetterRange>>,
}

/// Runs `dead-letter resend`.
pub(super) async fn run(arguments: ResendArguments) -> Result<(), Failure> {
    let letters = arguments.letters.find().await?;
    let mut resender = letters.resend(&arguments.letters.selection(), arguments.copy).await?;
    let mut summary = Summary::default();
    let result = summary.collect(&mut resender, arguments.json).await;

    summary.report(&arguments.letters);
    for sentence in resender.merged() {
        eprintln!("not sent: {sentence}");
    }
    super::report_skipped(&letters, resender.skipped());
    match result {
        // A reader that has gone must not look like a success.
        Err(Failure::OutputClosed) => {
            Err(Failure::error("the output was closed: run this again for the other letters"))
        }
        Ok(()) if summary.unsent > 0 => {
            Err(Failure::error(format!("{} not sent", wording::count(summary.unsent, "letter"))))
        }
        Ok(()) if !resender.merged().is_empty() => Err(Failure::error("some failed records were not sent")),
        Ok(()) if summary.resent + summary.copied == 0 && !arguments.letters.chosen.is_empty() => {
            Err(Failure::NotFound(format!("none of these is a letter of {}", output::escaped(&letters.group))))
        }
        result => result,
    }
}

impl Summary {
    async fn collect(&mut self, resender: &mut Resender, is_json: bool) -> Result<(), Failure> {
        while let Some(outcomes) = resender.next().await? {
            for (dead_letter, outcome) in &outcomes {
                self.count(dead_letter, outcome);
            }
            if !is_json {
                continue;
            }
            for (dead_letter, outcome) in outcomes {
                output::object(&json!({
                    "letter": dead_letter.id().to_string(), "topic": dead_letter.topic,
                    "partition": dead_letter.partition, "offset": dead_letter.offset,
                    "result": outcome.name(), "reason": outcome.reason(),
                }))?;
            }
        }
        Ok(())
    }

    fn count(&mut self, dead_letter: &DeadLetter, outcome: &Outcome) {
        match outcome {
            Outcome::Resent => self.resent += 1,
            Outcome::Copied => self.copied += 1,
            Outcome::NeedsCopy(reason) => self.count_unsent(dead_letter, Remedy::Copy, reason),
            Outcome::Impossible(reason) => self.count_unsent(dead_letter, Remedy::Nothing, reason),
            Outcome::Failed(reason) => self.count_unsent(dead_letter, Remedy::Retry, reason),
        }
    }

    fn count_unsent(&mut self, dead_letter: &DeadLetter, remedy: Remedy, reason: &str) {
        self.unsent += 1;

        let key = (remedy, reason.to_owned());
        if self.reasons.len() < SHOWN || self.reasons.contains_key(&key) {
            DeadLetterRange::append(self.reasons.entry(key).or_default(), dead_letter.id());
        }
    }

    fn report(&self, letters: &ChosenDeadLetters) {
        eprintln!("sent {} to {} again", wording::count(self.resent, "record"), output::escaped(&letters.group));
        if self.copied > 0 {
            eprintln!("produced the copies of {}, which every group gets", wording::count(self.copied, "letter"));
        }

        let topic = letters.topic.as_ref().map(|topic| format!(" --topic {}", acl::quoted(topic))).unwrap_or_default();
        let command = format!("highwater dead-letter resend {}{topic}", acl::quoted(&letters.group));
        for ((remedy, reason), ranges) in &self.reasons {
            let ids = ranges.iter().take(SHOWN).map(ToString::to_string).collect::<Vec<_>>().join(" ");
            let more =
                if ranges.len() > SHOWN { " and more, which `highwater dead-letter list --all` shows" } else { "" };
            eprintln!("not sent: {ids}{more}: {reason}");
            match remedy {
                Remedy::Copy => eprintln!(
                    "  these wait no longer; to produce their copies, which every group gets: {command} {ids} --copy"
                ),
                Remedy::Retry => {
                    eprintln!("  some may not be among the waiting letters any more; to try again: {command} {ids}")
                }
                Remedy::Nothing => {}
            }
        }
    }
}
