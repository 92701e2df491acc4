//! Plans operations from what the nodes have on their disks, on request or, with `cluster.balance=auto`, after a node has joined.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use highwater_core::config::declared::broker::{Balance, CLUSTER_BALANCE};
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{Operation, Plan, Removal, Usage, plan_balance, plan_removal};
use highwater_core::controller::requests;
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_node::NodeUsage;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::{CONTROLLER_WAIT, IMAGE_CHECK, USAGE_WAIT};
use tokio::time::{Instant, timeout};

use crate::api::limits::{AUTO_BALANCE_CHECK, AUTO_BALANCE_WAIT};

/// Asks the nodes for their disk usage, and returns the answers that arrive in time. They list all replicas if
/// `of_all_replicas`, and otherwise those of moving partitions.
///
/// The call then waits briefly until this node's image is as new as those of the nodes that answered, so that a
/// client that asks one node after another does not see older state.
pub(crate) async fn usage(server: &Server, of_all_replicas: bool) -> BTreeMap<i32, NodeUsage> {
    let replies = server.cluster().act(|actions| server.node().request_usage(of_all_replicas, actions));

    let waiting =
        replies.into_iter().map(|(node_id, reply)| async move { (node_id, timeout(USAGE_WAIT, reply).await) });
    let mut answers = BTreeMap::new();
    for (node_id, answer) in join_all(waiting).await {
        if let Ok(Ok(usage)) = answer {
            answers.insert(node_id, usage);
        }
    }

    // Wait until this node's image is as new as theirs.
    let deadline = Instant::now() + USAGE_WAIT;
    while answers.values().any(|answer| answer.image_index > server.node().image_index()) && Instant::now() < deadline {
        tokio::time::sleep(IMAGE_CHECK).await;
    }
    answers
}

/// Plans the partition moves that remove the node `leaving` or, if that is `None`, that rebalance the cluster.
pub(crate) async fn plan(server: &Server, leaving: Option<i32>) -> Result<Operation, Rejection> {
    Operation::Cancel(()).check(&server.image())?;
    let mut usage = NodeUsage::joined(&usage(server, true).await);
    usage.leave_out(&server.node().stopping_nodes(server.clock().now));
    plan_from(server.image(), usage, leaving).await
}

async fn plan_from(image: Arc<Image>, usage: Usage, leaving: Option<i32>) -> Result<Operation, Rejection> {
    let planned = tokio::task::spawn_blocking(move || match leaving {
        Some(node_id) => {
            plan_removal(&image, &usage, node_id).map(|moves| Operation::Remove(Removal { node_id, moves }))
        }
        None => Ok(Operation::Balance(Plan { moves: plan_balance(&image, &usage) })),
    });
    planned.await.unwrap_or_else(|_| {
        Err(Rejection::new(ErrorCode::UnknownServerError, "planning failed: see the log".to_owned()))
    })
}

/// Balances the cluster whenever that is due and this node leads the controller.
pub async fn balance_automatically(server: Arc<Server>) {
    let mut waits_since = None;
    loop {
        tokio::time::sleep(AUTO_BALANCE_CHECK).await;
        if !is_balance_due(&server) {
            waits_since = None;
            continue;
        }

        // A plan leaves the partitions of an absent node where they are. During a rolling restart, that may be all of them.
        let may_wait = waits_since.is_none_or(|since: Instant| since.elapsed() < AUTO_BALANCE_WAIT);
        let (image, usage) = match survey(&server, may_wait).await {
            Ok(survey) => survey,
            Err(AbsentNode(node_id)) => {
                if waits_since.is_none() {
                    tracing::info!(node_id, "the balance waits for a node that is away");
                    waits_since = Some(Instant::now());
                }
                continue;
            }
        };

        if let Ok(operation) = plan_from(image, usage, None).await {
            tracing::info!(moves = operation.moves().len(), "balancing the cluster, because a node has joined");
            let reply = server
                .cluster()
                .act(|actions| server.cluster().ask_controller(requests::Operate(operation), CONTROLLER_WAIT, actions));
            // If this fails, the balance is still due.
            drop(reply.await);
        }
    }
}

fn is_balance_due(server: &Server) -> bool {
    let image = server.image();
    image.operations.wants_balance
        && image.operations.moves.is_empty()
        && server.node().controller().serving().is_some()
        && server.node().setting(CLUSTER_BALANCE) == Balance::Auto
        // Nodes that are added together are balanced together.
        && image.brokers.values().all(|broker| broker.is_fenced || server.node().is_stable(broker.node_id))
}

/// The id of a node that is unavailable: fenced by the controller, or not answering.
struct AbsentNode(i32);

/// Collects the cluster state for planning partition moves. With `needs_all_nodes`, fails if a node would be left out.
async fn survey(server: &Server, needs_all_nodes: bool) -> Result<(Arc<Image>, Usage), AbsentNode> {
    // This saves the other nodes a list of all their replicas each second.
    if needs_all_nodes && let Some(fenced) = server.image().brokers.values().find(|broker| broker.is_fenced) {
        return Err(AbsentNode(fenced.node_id));
    }

    let answers = usage(server, true).await;
    let image = server.image();
    // Heartbeats do not prove that a node answers. After a restart with a new address, DNS may still give the old one.
    let absent = image.brokers.values().find(|broker| broker.is_fenced || !answers.contains_key(&broker.node_id));
    if needs_all_nodes && let Some(absent) = absent {
        return Err(AbsentNode(absent.node_id));
    }
    Ok((image, NodeUsage::joined(&answers)))
}
