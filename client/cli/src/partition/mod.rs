//! `highwater partition`: replicas and leaders of partitions.

mod list;
mod recover;
mod recovery_plan;
mod relocate;
mod rewind;
mod transfer_leader;

pub(crate) use list::PartitionObject;

use crate::failure::Failure;

/// Commands for partitions.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Partition {
    /// List partitions with their leaders and replicas.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Move a partition to other nodes, or change its number of replicas.
    Move(relocate::MoveArguments),
    /// Make partitions available again that lost most of their replicas; show first which records may be lost.
    Recover(recover::RecoverArguments),
    /// Make another replica the leader, and the preferred leader, of a partition.
    TransferLeader(transfer_leader::TransferLeaderArguments),
}

/// Runs a command.
pub(crate) async fn run(partition: Partition) -> Result<(), Failure> {
    match partition {
        Partition::List(arguments) => list::run(arguments).await,
        Partition::Move(arguments) => relocate::run(arguments).await,
        Partition::Recover(arguments) => recover::run(arguments).await,
        Partition::TransferLeader(arguments) => transfer_leader::run(arguments).await,
    }
}
