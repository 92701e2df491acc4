//! `dead-letter discard`: lets letters stop waiting without sending their records.

use highwater_common::wording;
use serde_json::json;

use super::ChosenDeadLetters;
use crate::failure::Failure;
use crate::{acl, confirm, output};

/// Arguments of `dead-letter discard`.
#[derive(clap::Args, Clone, Debug)]
pub struct DiscardArguments {
    #[command(flatten)]
    letters: ChosenDeadLetters,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs `dead-letter discard`.
pub(super) async fn run(arguments: DiscardArguments) -> Result<(), Failure> {
    let letters = arguments.letters.find().await?;
    let group = &letters.group;
    let which = if arguments.letters.chosen.is_empty() { "all waiting" } else { "these" };
    confirm::destruction(&format!("discard {which} dead letters of {group}"), arguments.yes)?;

    let discarded = letters.discard(&arguments.letters.selection()).await?;
    let object = json!({ "group": group, "discarded": discarded.letters });
    let text = format!("discarded {} of {}", wording::count(discarded.letters, "letter"), output::escaped(group));
    output::changed(arguments.json, &object, &text)?;

    match discarded.blocking.first() {
        None => Ok(()),
        Some(first) => Err(Failure::error(format!(
            "the subscription keeps retrying {first}: to give such records up, run \
             `highwater subscription alter {} --dead-letter TOPIC`",
            acl::quoted(group)
        ))),
    }
}
