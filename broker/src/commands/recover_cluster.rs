//! `highwater recover-cluster`: lets one surviving node decide alone, after a cluster has lost most of its nodes for
//! good, or lets a node rejoin its cluster.

use std::path::PathBuf;
use std::sync::Arc;

use highwater_node::{Identity, NodeError, Refusal, StoppedNode};
use highwater_services::base::directory_locks::lock_directories;
use highwater_services::base::random;
use highwater_storage::disk::os::OsDisk;

use crate::start::StartError;

/// Arguments of `recover-cluster`.
#[derive(clap::Args, Clone, Debug)]
pub struct RecoverArguments {
    /// Data directory of a stopped node.
    dir: PathBuf,
    /// Let this node join its cluster again, after a recovery from another node or if its directory is rejected. It keeps its partitions.
    #[arg(long)]
    rejoin: bool,
    /// Apply the change. Without this flag, only explain it.
    #[arg(long)]
    yes: bool,
}

/// Explains the change, and applies it if `--yes` is given.
pub fn run(arguments: &RecoverArguments) -> Result<(), StartError> {
    let RecoverArguments { dir, rejoin, yes } = arguments;
    if Identity::read(&OsDisk, dir)?.is_none() {
        let missing = format!("{} is not the data directory of a node", dir.display());
        return Err(NodeError::Identity(missing).into());
    }
    let _locks = lock_directories(dir, None).map_err(StartError::Directory)?;
    let node = StoppedNode::open(Arc::new(OsDisk), dir, &mut random)?;
    println!("{}", if *rejoin { describe_rejoin(&node) } else { describe_decide_alone(&node)? });
    if !yes {
        println!("Nothing has changed. Add --yes to apply this.");
        return Ok(());
    }
    if *rejoin {
        node.rejoin(&mut random)?
    } else {
        node.decide_alone(random())?
    }
    println!("Done. Start the node.");
    Ok(())
}

fn describe_decide_alone(node: &StoppedNode) -> Result<String, NodeError> {
    let (image, last) = node.image()?;
    let id = node.identity().node_id;
    let others: Vec<String> = image.brokers.keys().filter(|other| **other != id).map(ToString::to_string).collect();
    let others =
        if others.is_empty() { "no other nodes".to_owned() } else { format!("the other nodes {}", others.join(", ")) };
    let topics = image.topics().count();
    let term = last.term.0;
    let index = last.index.0;
    let refusal = match node.refusal() {
        Some(Refusal::OldCopy) => "\nThis directory is an old copy. Choose it only if no node with newer data is left.",
        _ => "",
    };
    Ok(format!(
        "Node {id} of cluster {} will be the only voter of the controller from its next start on.

Its copy of the controller's log ends at term {term}, index {index}. It knows {topics} topics and {others}.{refusal}
Changes to topics, settings, schemas and replicas that the other nodes made without it are lost, and so are the records of topics
that it does not know. If several nodes are left, run this command without --yes on each, and choose the node with the
highest term, and among those the one with the highest index.

Do this only if most nodes are permanently lost. A node whose disk is lost returns with a new one. On every other node
that is left, run `highwater recover-cluster --rejoin` before it starts again. It keeps its partitions.
Afterwards, run `highwater partition recover` for partitions that have lost most of their replicas, and then
`highwater cluster health --wait 60`.",
        image.cluster_id
    ))
}

fn describe_rejoin(node: &StoppedNode) -> String {
    format!(
        "Node {} will copy the controller's log from the other nodes, and keep its partitions. Do this only while they have a
controller, or after `highwater recover-cluster` on one of them. Its own copy of that log, and partitions that the cluster
does not know, move to the folder `kept` of this directory.
Afterwards, `highwater cluster health` names the partitions that need `highwater partition recover`.",
        node.identity().node_id
    )
}
