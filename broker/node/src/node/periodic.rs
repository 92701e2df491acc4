//! Periodic tasks for the cluster: register, fence silent brokers, change memberships, replace offline replicas,
//! continue operations, and move leadership off nodes that are unfit for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, Partition};
use highwater_core::controller::operations::{Mode, Observation, Operation};
use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::context::OfflineReplica;
use crate::limits::{FENCE_MS, LEADERS_MOVED_AT_A_TIME, PERIODIC_TASKS_MS, REPLACE_AFTER_MS, REPORT_OFFLINE_MS};
use crate::node::Node;
use crate::node::hosting::copy_rates::NewReplicas;
use crate::replica::conf_change::WantedMembers;
use crate::replica::raft_step::RaftReplica;

/// What the newest image leaves to do. It is worked out once for each image, so that an idle node does not look at every partition of
/// the cluster ten times a second.
#[derive(Default)]
pub(crate) struct PendingWork {
    image: Arc<Image>,
    /// The partitions with replicas to add or remove that have one on this node.
    changing: Vec<PartitionId>,
    /// The last operation that had nothing to do in this image, so that it is not checked again.
    idle_with: Option<Operation>,
    new_replicas: NewReplicas,
}

/// How well a node can lead, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fitness {
    Well,
    SetAside,
    Full,
    /// It is drained or leaving.
    Inactive,
}

impl Node {
    /// Runs the tasks that are due.
    pub(crate) fn run_periodic_tasks(&self, clock: Clock, outbox: &mut dyn Outbox) {
        {
            let mut next = self.next_tasks.lock();
            if *next > clock.now {
                return;
            }
            *next = clock.now.after_ms(PERIODIC_TASKS_MS);
        }

        self.context.leaders.log_new(clock.now);
        self.context.problems.log_due(clock.now);
        let image = self.image();
        let is_unfit = self.fitness(&image, self.identity.node_id) != Fitness::Well;
        self.has_handed_over.store(is_unfit && self.led_partitions(&image).next().is_none(), Ordering::Relaxed);
        self.check_handover(&image);
        // Several tasks below take the controller's lock. A node with a slow disk has to go on handing over meanwhile.
        if self.is_set_aside(self.identity.node_id) && self.controller().is_blocked() {
            return self.shed_leaderships(&image, outbox);
        }

        self.update_peers(clock.now, outbox);
        self.check_other_clusters(clock.now);
        self.schedule_progress_save(clock.now, outbox);
        self.ask_for_nodes(clock, outbox);
        self.register(clock, outbox);
        self.raise_to_base_level(clock, outbox);
        self.check_hanging_transactions(clock, outbox);
        self.finish_promotions(&image, clock, outbox);
        if self.is_only_node(&image) {
            return;
        }

        self.fence_silent_brokers(&image, clock, outbox);
        let work = &mut *self.pending_work.lock();
        if !Arc::ptr_eq(&work.image, &image) {
            let changing = partitions_to_change(&image, self.identity.node_id);
            *work = PendingWork { image: Arc::clone(&image), changing, ..PendingWork::default() };
        }
        self.refill_throttle(&image, &mut work.new_replicas, clock.now);
        self.change_memberships(work, clock, outbox);
        self.lead_controller(work, clock, outbox);
        self.replace_offline_replicas(&image, clock, outbox);

        if is_unfit {
            self.shed_leaderships(&image, outbox);
        } else {
            self.balance_leaders(&image, clock.now, outbox);
        }
    }

    /// Whether the cluster knows no other node. The only node left of several may still have partitions to recover.
    fn is_only_node(&self, image: &Image) -> bool {
        if self.peers_count() > 0 || image.brokers.len() > 1 {
            return false;
        }
        image.controllers.as_ref().is_none_or(|group| group.replicas.len() + group.leaving.len() == 1)
    }

    /// Fences brokers that have been silent for too long, if this node leads the controller.
    fn fence_silent_brokers(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        if self.controller().serving().is_none() {
            return;
        }
        let own = self.identity.node_id;
        for broker in image.brokers.values().filter(|broker| broker.node_id != own && !broker.is_fenced) {
            if self.context.heartbeats.last_heard(broker.node_id).after_ms(FENCE_MS) <= clock.now {
                tracing::warn!(node_id = broker.node_id, "fencing an unreachable node");
                let node_id = broker.node_id;
                let directory_id = broker.directory_id;
                drop(self.send_to_controller(Request::Fence { node_id, directory_id }, clock, outbox));
            }
        }
    }

    /// Changes the membership of partitions that are led here, and reports completed changes to the controller.
    fn change_memberships(&self, work: &PendingWork, clock: Clock, outbox: &mut dyn Outbox) {
        for &(topic_id, partition) in &work.changing {
            let Some(led) = self.hosting.raft_replica((topic_id, partition)) else { continue };
            let voters = match work.image.partition(topic_id, partition) {
                Some(assigned) => assigned.replicas.iter().map(|replica| replica.raft_id).collect(),
                None => Vec::new(),
            };
            let wanted = WantedMembers { voters, learners: Vec::new() };
            if led.change_membership(&wanted, outbox) {
                let request = Request::MembershipReported { topic_id, partition, voters: wanted.voters };
                drop(self.send_to_controller(request, clock, outbox));
            }
        }
    }

    /// Does the same for the controller's Raft group if this node leads it, and takes the next steps of operations.
    fn lead_controller(&self, work: &mut PendingWork, clock: Clock, outbox: &mut dyn Outbox) {
        let image = &work.image;
        let Some(group) = &image.controllers else { return };
        if self.controller().serving().is_none() {
            return;
        }

        let chosen = image.controller_voters();
        let all = group.replicas.iter().map(|replica| replica.raft_id);
        let (voters, learners) = all.clone().partition(|raft_id| chosen.contains(&node_of(*raft_id)));
        let is_done = Arc::clone(self.controller()).change_membership(&WantedMembers { voters, learners }, outbox);
        let is_changing = !group.joining.is_empty() || !group.leaving.is_empty();
        if is_done && is_changing {
            let request = Request::MembershipReported { topic_id: Uuid::nil(), partition: 0, voters: all.collect() };
            drop(self.send_to_controller(request, clock, outbox));
        }

        if !image.has_base_level() {
            return;
        }
        let operation = Operation::Continue(Observation {
            voters: if is_done { chosen.into_iter().collect() } else { Vec::new() },
            silent: image.operations.nodes.keys().copied().filter(|node_id| !self.is_alive(*node_id)).collect(),
            absent: self.absent_nodes(),
            without_memory: self.context.memory.free_memory(self.identity.node_id).full_nodes(image),
        });
        if work.idle_with.as_ref() != Some(&operation) {
            if operation.check(image) == Ok(true) {
                drop(self.controller().submit(Request::Operate(operation), clock, outbox));
            } else {
                work.idle_with = Some(operation);
            }
        }
    }

    /// Asks the controller to replace offline replicas if another node leads the partition: its leader has all
    /// committed records. Without a leader, the rest of the log may still be needed. If the whole disk has failed, the
    /// process ends soon, and a restart may help. For a replica that has withdrawn, first reports where its log ends. One
    /// with a conflict waits for an operator (rule 22).
    fn replace_offline_replicas(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        let mut due: Vec<OfflineReplica> = Vec::new();
        for offline in self.context.offline.lock().values_mut() {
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
                drop(self.send_to_controller(Request::WithdrawReplica { topic_id, partition, end }, clock, outbox));
                continue;
            }

            let leader = self.leader(topic_id, partition).map(|leader| leader.node_id);
            let is_led = leader.is_some_and(|leader| leader != self.identity.node_id && self.is_alive(leader));
            if is_led && !has_conflict && self.check_space().is_ok() {
                drop(self.send_to_controller(Request::ReplaceReplica { topic_id, partition, raft_id }, clock, outbox));
            }
        }
    }

    pub(super) fn has_link(&self, one: i32, other: i32) -> bool {
        !self.context.reports.table().is_broken(one, other)
    }

    /// Whether another node would keep a leadership. Its own word counts too, because either image may be out of date.
    pub(super) fn takes_leaderships(&self, image: &Image, node_id: i32) -> bool {
        image.brokers.get(&node_id).is_some_and(|broker| !broker.is_fenced)
            && image.operations.mode(node_id) == Mode::Active
            && !self.context.heartbeats.is_inactive(node_id)
    }

    fn fitness(&self, image: &Image, node_id: i32) -> Fitness {
        if image.operations.mode(node_id) != Mode::Active {
            Fitness::Inactive
        } else if self.is_full(node_id) {
            Fitness::Full
        } else if self.is_set_aside(node_id) || self.cannot_sign(node_id) {
            Fitness::SetAside
        } else {
            Fitness::Well
        }
    }

    /// Transfers the leaderships of this node, each to the fittest replica that is fitter than this one.
    fn shed_leaderships(&self, image: &Image, outbox: &mut dyn Outbox) {
        let own = self.identity.node_id;
        let is_able = |node_id| {
            self.takes_leaderships(image, node_id)
                && self.context.heartbeats.can_lead(node_id)
                && self.fitness(image, node_id) < self.fitness(image, own)
                && self.has_link(own, node_id)
        };
        if !self.context.peers.nodes().into_iter().any(is_able) {
            return;
        }
        if self.controller().serving().is_some() && !self.controller().is_blocked() {
            let choices: [&dyn Fn(i32) -> bool; 2] =
                [&|node_id| is_able(node_id) && self.fitness(image, node_id) == Fitness::Well, &is_able];
            for to in choices {
                if Arc::clone(self.controller()).transfer_leadership(to, outbox) {
                    break;
                }
            }
        }

        let mut started = 0;
        for (led, partition) in self.led_partitions(image) {
            let mut able: Vec<_> = partition.replicas.iter().filter(|replica| is_able(replica.node_id)).collect();
            let is_preferred = partition.nodes().next() == Some(self.identity.node_id);
            if is_preferred {
                // The second replica of all partitions that a node leads is often on the same node.
                let turn = usize::try_from(partition.index).unwrap_or(0) % able.len().max(1);
                able.rotate_left(turn);
            }
            able.sort_by_key(|replica| self.fitness(image, replica.node_id));

            if able.into_iter().any(|next| Arc::clone(&led).transfer_leadership_to(next.raft_id, outbox)) {
                started += 1;
            }
            if started == LEADERS_MOVED_AT_A_TIME {
                break;
            }
        }
    }

    /// Returns the replicas that lead on this node, with their partitions.
    pub(super) fn led_partitions<'a>(
        &self,
        image: &'a Image,
    ) -> impl Iterator<Item = (Arc<dyn RaftReplica>, &'a Partition)> {
        self.partitions().into_iter().filter(|replica| replica.serving().is_some()).filter_map(|replica| {
            let id = replica.key().partition_id();
            self.hosting.raft_replica(id).zip(image.partition(id.0, id.1))
        })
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
