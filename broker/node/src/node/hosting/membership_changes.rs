//! Carries out the changes of replicas that the controller has decided, and asks it to replace offline replicas.
//!
//! The controller only writes the wanted replicas into the image. The leader of each Raft group has to change its
//! membership, and report when that is done. The node that leads the controller also takes the next steps of
//! operations, such as a drain. All of this is repeated at each run of the periodic tasks until the image shows the
//! result, so lost requests and new leaders do no harm.
//!
//! Invariant: the list of changing partitions belongs to the image that is stored with it.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{Observation, Operation};
use highwater_protocol::ids::PartitionId;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::context::OfflineReplica;
use crate::limits::{REPLACE_AFTER_MS, REPORT_OFFLINE_MS};
use crate::node::controller_client;
use crate::node::hosting::copy_rates::{self, NewReplicas};
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::replica::conf_change::WantedMembers;
use crate::replica::raft_step::RaftReplica;

/// Carries out the changes of Raft membership that the image asks for.
#[derive(Default)]
pub(crate) struct MembershipChanges {
    pending: Mutex<PendingWork>,
}

/// The membership changes that one image leaves to this node. They are worked out once for each image, so that an idle
/// node does not scan all partitions ten times a second.
#[derive(Default)]
struct PendingWork {
    image: Arc<Image>,
    /// The partitions with replicas to add or remove that have one on this node.
    changing: Vec<PartitionId>,
    /// The last operation that had nothing to do in this image, so that it is not checked again.
    idle_with: Option<Operation>,
    new_replicas: NewReplicas,
}

impl MembershipChanges {
    /// Takes the next step of each membership change and operation that an image leaves to this node.
    pub(crate) fn advance(&self, local: &LocalNode, image: &Arc<Image>, clock: Clock, outbox: &mut dyn Outbox) {
        let work = &mut *self.pending.lock();
        if !Arc::ptr_eq(&work.image, image) {
            let changing = partitions_to_change(image, local.node_id());
            *work = PendingWork { image: Arc::clone(image), changing, ..PendingWork::default() };
        }
        copy_rates::refill_throttle(local, image, &mut work.new_replicas, clock.now);
        change_memberships(local, work, clock, outbox);
        lead_controller(local, work, clock, outbox);
    }

    /// Panics if a listed partition has no replica on this node, or no change, in the image that it came from.
    pub(crate) fn check_invariants(&self, own_id: i32) {
        let work = self.pending.lock();
        for &(topic_id, index) in &work.changing {
            let partition = work.image.partition(topic_id, index).expect("a changing partition is in its image");
            assert!(partition.raft_id_on(own_id).is_some(), "a changing partition has no replica on this node");
            assert!(!partition.joining.is_empty() || !partition.leaving.is_empty(), "a listed partition has no change");
        }
    }
}

/// Asks the controller to replace offline replicas if another node leads the partition: its leader has all
/// committed records. Without a leader, the rest of the log may still be needed. If the whole disk has failed, the
/// process ends soon, and a restart may help. For a replica that has withdrawn, first reports where its log ends. One
/// with a conflict waits for an operator (rule 22).
pub(crate) fn replace_offline_replicas(local: &LocalNode, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
    let mut due: Vec<OfflineReplica> = Vec::new();
    for offline in local.context.offline.lock().values_mut() {
        let report_at = *offline.report_at.get_or_insert(clock.now.after_ms(REPLACE_AFTER_MS));
        if report_at <= clock.now {
            offline.report_at = Some(clock.now.after_ms(REPORT_OFFLINE_MS));
            due.push(*offline);
        }
    }

    for OfflineReplica { topic_id, partition, raft_id, end, has_conflict, .. } in due {
        if let Some(end) = end
            && let Some(known) = image.partition(topic_id, partition)
            && (!known.log_ends.contains(&end) || known.lacks_majority() || known.recovers_from == raft_id)
        {
            drop(controller_client::send_to_controller(
                local,
                Request::WithdrawReplica { topic_id, partition, end },
                clock,
                outbox,
            ));
            continue;
        }

        let leader = local.leader(topic_id, partition).map(|leader| leader.node_id);
        let is_led = leader.is_some_and(|leader| leader != local.node_id() && local.is_alive(leader));
        if is_led && !has_conflict && full_disks::check_space(&local.store).is_ok() {
            drop(controller_client::send_to_controller(
                local,
                Request::ReplaceReplica { topic_id, partition, raft_id },
                clock,
                outbox,
            ));
        }
    }
}

/// Changes the membership of partitions that are led here, and reports completed changes to the controller.
fn change_memberships(local: &LocalNode, work: &PendingWork, clock: Clock, outbox: &mut dyn Outbox) {
    for &(topic_id, partition) in &work.changing {
        let Some(led) = local.replicas.raft_replica((topic_id, partition)) else { continue };
        let voters = match work.image.partition(topic_id, partition) {
            Some(assigned) => assigned.replicas.iter().map(|replica| replica.raft_id).collect(),
            None => Vec::new(),
        };
        let wanted = WantedMembers { voters, learners: Vec::new() };
        if led.change_membership(&wanted, outbox) {
            let request = Request::MembershipReported { topic_id, partition, voters: wanted.voters };
            drop(controller_client::send_to_controller(local, request, clock, outbox));
        }
    }
}

/// If this node leads the controller, changes the membership of its Raft group as the image says, and takes the next
/// steps of operations.
fn lead_controller(local: &LocalNode, work: &mut PendingWork, clock: Clock, outbox: &mut dyn Outbox) {
    let image = &work.image;
    let Some(group) = &image.controllers else { return };
    if local.controller().serving().is_none() {
        return;
    }

    let chosen = image.controller_voters();
    let all = group.replicas.iter().map(|replica| replica.raft_id);
    let (voters, learners) = all.clone().partition(|raft_id| chosen.contains(&node_of(*raft_id)));
    let is_done = Arc::clone(local.controller()).change_membership(&WantedMembers { voters, learners }, outbox);
    let is_changing = !group.joining.is_empty() || !group.leaving.is_empty();
    if is_done && is_changing {
        let request = Request::MembershipReported { topic_id: Uuid::nil(), partition: 0, voters: all.collect() };
        drop(controller_client::send_to_controller(local, request, clock, outbox));
    }

    if !image.has_base_level() {
        return;
    }
    let operation = Operation::Continue(Observation {
        voters: if is_done { chosen.into_iter().collect() } else { Vec::new() },
        silent: image.operations.nodes.keys().copied().filter(|node_id| !local.is_alive(*node_id)).collect(),
        absent: controller_client::absent_nodes(local),
        without_memory: local.context.memory.free_memory(local.node_id()).full_nodes(image),
    });
    if work.idle_with.as_ref() != Some(&operation) {
        if operation.check(image) == Ok(true) {
            drop(local.controller().submit(Request::Operate(operation), clock, outbox));
        } else {
            work.idle_with = Some(operation);
        }
    }
}

/// The partitions with replicas to add or remove that have one on a node.
fn partitions_to_change(image: &Image, node_id: i32) -> Vec<PartitionId> {
    let mut changing = Vec::new();
    for topic in image.changing_topics() {
        for partition in &topic.partitions {
            let is_changing = !partition.joining.is_empty() || !partition.leaving.is_empty();
            if is_changing && partition.raft_id_on(node_id).is_some() {
                changing.push((topic.id, partition.index));
            }
        }
    }
    changing
}
