//! `highwater cluster`: brokers, controller, settings and health of a cluster.

mod config;
mod dismiss;
mod events;
mod health;
mod info;
mod leaderships;
mod nodes;
mod operate;
mod quorum;
mod reconfigure;
mod unregister;
mod upgrade;
mod waiting;

use crate::connect::Connect;
use crate::failure::Failure;

/// Commands for a cluster.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Cluster {
    /// Show the cluster's id, controller, nodes and feature levels.
    Info(ClusterArguments),
    /// Check the cluster's health; the exit status is 4 if there are problems.
    Health(health::HealthArguments),
    /// Remove the findings of restores and promotions from the warnings of health.
    Dismiss(ClusterArguments),
    /// Show the settings of nodes, or change them without a restart.
    Config(config::ConfigArguments),
    /// Show what happened: elections, nodes that joined or went down, and changes with their authors.
    Events(events::EventsArguments),
    /// Show the state of each node and the number of its partitions.
    Nodes(ClusterArguments),
    /// Show the replicas of the controller and their progress.
    Quorum(ClusterArguments),
    /// Let a new node join, without restarting the others.
    Add(operate::AddArguments),
    /// Move all leaderships off a node, so that it can be stopped for maintenance.
    Drain(operate::NodeArguments),
    /// Let a drained node lead again, or cancel its removal.
    Undrain(operate::NodeArguments),
    /// Move everything off a node, and take it out of the cluster.
    Remove(operate::RemoveArguments),
    /// Spread replicas and leaders evenly over nodes and racks.
    Balance(operate::Options),
    /// Show the partitions that are moving, or cancel their moves.
    Moves(operate::MovesArguments),
    /// Forget a stopped node that has no replicas; `remove` also moves the replicas away.
    Unregister(unregister::UnregisterArguments),
    /// Finish the upgrade to a new release.
    #[command(subcommand)]
    Upgrade(upgrade::Upgrade),
}

/// Arguments of the commands without options of their own.
#[derive(clap::Args, Clone, Debug)]
pub struct ClusterArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON instead of a table.
    #[arg(long)]
    json: bool,
}

/// Runs a command.
pub(crate) async fn run(cluster: Cluster) -> Result<(), Failure> {
    match cluster {
        Cluster::Info(arguments) => info::run(arguments).await,
        Cluster::Health(arguments) => health::run(arguments).await,
        Cluster::Dismiss(arguments) => dismiss::run(arguments).await,
        Cluster::Config(arguments) => config::run(arguments).await,
        Cluster::Events(arguments) => events::run(arguments).await,
        Cluster::Nodes(arguments) => nodes::run(arguments).await,
        Cluster::Quorum(arguments) => quorum::run(arguments).await,
        Cluster::Add(arguments) => operate::add(arguments).await,
        Cluster::Drain(arguments) => operate::drain(arguments).await,
        Cluster::Undrain(arguments) => operate::undrain(arguments).await,
        Cluster::Remove(arguments) => operate::remove(arguments).await,
        Cluster::Balance(options) => operate::balance(options).await,
        Cluster::Moves(arguments) => operate::moves(arguments).await,
        Cluster::Unregister(arguments) => unregister::run(arguments).await,
        Cluster::Upgrade(upgrade) => upgrade::run(upgrade).await,
    }
}
