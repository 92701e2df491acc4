//! `highwater subscription`: push subscriptions, which send records to HTTP endpoints.

mod change;
mod control;
mod describe;
mod list;
mod oldest;
mod replay;
mod settings;

use crate::failure::Failure;

/// Commands for push subscriptions.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Subscription {
    /// List subscriptions, with their state and lag.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Show the settings of a subscription, and lag, oldest unfinished record and last error of each partition.
    #[command(visible_alias = "get")]
    Describe(describe::DescribeArguments),
    /// Create a subscription, and print the secret of its signatures.
    Create(change::CreateArguments),
    /// Change the settings of a subscription, which then runs with your permissions.
    Alter(change::AlterArguments),
    /// Stop the delivery of subscriptions.
    Pause(control::Names),
    /// Continue the delivery of subscriptions.
    Resume(control::Names),
    /// Deliver the records of a subscription again from an earlier time, or skip to a later one.
    Replay(replay::ReplayArguments),
    /// Delete subscriptions and their offsets.
    #[command(visible_alias = "rm")]
    Delete(control::DeleteArguments),
}

/// Runs a command.
pub(crate) async fn run(command: Subscription) -> Result<(), Failure> {
    match command {
        Subscription::List(arguments) => list::run(arguments).await,
        Subscription::Describe(arguments) => describe::run(arguments).await,
        Subscription::Create(arguments) => change::create(arguments).await,
        Subscription::Alter(arguments) => change::alter(arguments).await,
        Subscription::Pause(arguments) => control::pause(arguments).await,
        Subscription::Resume(arguments) => control::resume(arguments).await,
        Subscription::Replay(arguments) => replay::run(arguments).await,
        Subscription::Delete(arguments) => control::delete(arguments).await,
    }
}
