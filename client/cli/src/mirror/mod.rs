//! `highwater mirror`: copies another cluster into this one, with the same offsets.

mod change;
mod control;
mod findings;
mod plan;
mod promote;
mod source;
mod source_token;
mod status;
mod verify;

use highwater_client::Client;
pub(crate) use source::SourceFlags;

use crate::connect::Connect;
use crate::failure::Failure;

/// Commands for mirrors.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Mirror {
    /// List mirrors, with their state and lag.
    #[command(visible_alias = "ls")]
    List(status::ListArguments),
    /// Start to copy the topics, group offsets, ACLs, quotas and schemas of another cluster.
    Create(change::CreateArguments),
    /// Show the lag of each topic, why partitions have stopped, and what is not copied.
    #[command(visible_alias = "describe")]
    Status(status::StatusArguments),
    /// Read the records of both clusters, and compare them; the exit status is 4 if they differ.
    Verify(verify::VerifyArguments),
    /// Wait until everything is copied, and make the topics writable. Stop the producers first.
    Promote(promote::PromoteArguments),
    /// Change what a mirror copies, or how it connects.
    Alter(change::AlterArguments),
    /// Stop copying.
    Pause(control::PauseArguments),
    /// Continue copying, also in partitions that have failed.
    Resume(control::PauseArguments),
    /// Delete mirrored topics here, and copy them again.
    Resync(control::ResyncArguments),
    /// Delete a mirror, and keep its topics. This ends the copying of group offsets.
    #[command(visible_alias = "rm")]
    Delete(control::DeleteArguments),
}

/// Runs a command.
pub(crate) async fn run(command: Mirror) -> Result<(), Failure> {
    match command {
        Mirror::List(arguments) => status::list(arguments).await,
        Mirror::Create(arguments) => change::create(arguments).await,
        Mirror::Status(arguments) => status::run(arguments).await,
        Mirror::Verify(arguments) => verify::run(arguments).await,
        Mirror::Promote(arguments) => promote::run(arguments).await,
        Mirror::Alter(arguments) => change::alter(arguments).await,
        Mirror::Pause(arguments) => control::pause(arguments).await,
        Mirror::Resume(arguments) => control::resume(arguments).await,
        Mirror::Resync(arguments) => control::resync(arguments).await,
        Mirror::Delete(arguments) => control::delete(arguments).await,
    }
}

impl Mirror {
    /// Returns the mirror that must exist for the command.
    pub(crate) fn target(&self) -> Option<&Target> {
        match self {
            Self::List(_) | Self::Create(_) => None,
            Self::Status(given) => Some(&given.target),
            Self::Verify(given) => Some(&given.target),
            Self::Promote(given) => Some(&given.target),
            Self::Alter(given) => Some(&given.change.target),
            Self::Pause(given) | Self::Resume(given) => Some(&given.target),
            Self::Resync(given) => Some(&given.target),
            Self::Delete(given) => Some(&given.target),
        }
    }
}

/// The mirror of a command.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Target {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the mirror.
    pub(crate) name: String,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl Target {
    async fn client(&self) -> Result<Client, Failure> {
        self.connect.client().await
    }

    /// Names the topics, or the whole mirror if there are none.
    fn subject(&self, topics: &[String]) -> String {
        let mirror = format!("mirror {}", crate::output::escaped(&self.name));
        if topics.is_empty() { mirror } else { format!("{} of {mirror}", crate::output::escaped(&topics.join(", "))) }
    }
}
