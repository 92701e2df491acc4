//! `highwater dead-letter`: the records that a share group or a subscription has failed on.

mod discard;
mod list;
mod resend;

use highwater_client::Client;
use highwater_common::dead_letters::{DeadLetterError, DeadLetterRange, DeadLetters, Selection};
use highwater_common::wording;

use crate::connect::Connect;
use crate::failure::Failure;

/// Commands for dead letters.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum DeadLetter {
    /// List the dead letters of a share group or subscription, with the reason of each.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Send the records of dead letters to their group again.
    Resend(resend::ResendArguments),
    /// Give dead letters up for good, without sending their records.
    Discard(discard::DiscardArguments),
}

/// Runs a command.
pub(crate) async fn run(command: DeadLetter) -> Result<(), Failure> {
    match command {
        DeadLetter::List(arguments) => list::run(arguments).await,
        DeadLetter::Resend(arguments) => resend::run(arguments).await,
        DeadLetter::Discard(arguments) => discard::run(arguments).await,
    }
}

/// Which letters a command is about.
#[derive(clap::Args, Clone, Debug)]
struct ChosenDeadLetters {
    #[command(flatten)]
    connect: Connect,
    /// Name of the share group or subscription.
    group: String,
    /// Take only these letters, named as in the list: 0:17, 0:17-30 or orders:0:17 (default: all that wait).
    #[arg(value_name = "LETTER")]
    chosen: Vec<DeadLetterRange>,
    /// Read the letters from this topic (default: the one in the settings of the group).
    #[arg(short, long, value_name = "TOPIC")]
    topic: Option<String>,
}

impl ChosenDeadLetters {
    async fn find(&self) -> Result<DeadLetters, Failure> {
        self.find_with(&self.connect.client().await?).await
    }

    async fn find_with(&self, client: &Client) -> Result<DeadLetters, Failure> {
        let letters = DeadLetters::find(client, &self.group, self.topic.as_deref()).await?;
        if letters.hides_topic {
            eprintln!(
                "highwater: you may not see the group's settings: if it has a dead-letter topic, name that with --topic"
            );
        }
        Ok(letters)
    }

    fn selection(&self) -> Selection {
        if self.chosen.is_empty() { Selection::Waiting } else { Selection::Chosen(self.chosen.clone()) }
    }
}

fn report_skipped(letters: &DeadLetters, skipped: u64) {
    if let DeadLetters { topic: Some(topic), group, .. } = letters
        && skipped > 0
    {
        eprintln!(
            "skipped {} of {topic}: no letters of {}",
            wording::count(skipped, "record"),
            crate::output::escaped(group)
        );
    }
}

impl From<DeadLetterError> for Failure {
    fn from(error: DeadLetterError) -> Self {
        match error {
            DeadLetterError::Client(error) => error.into(),
            DeadLetterError::NotFound(text) => Self::NotFound(text),
            DeadLetterError::Rejected(text) => Self::error(text),
            DeadLetterError::TimedOut(text) => Self::TimedOut(text),
        }
    }
}
