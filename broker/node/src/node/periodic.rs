//! Periodic tasks for the cluster: register, fence silent brokers, change memberships, replace offline replicas, and
//! move leadership back to preferred replicas.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, Partition};
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::context::OfflineReplica;
use crate::limits::{
    FENCE_MS, LEADER_BALANCE_MS, LEADERS_MOVED_AT_A_TIME, PERIODIC_TASKS_MS, REPLACE_AFTER_MS, REPORT_OFFLINE_MS,
};
use crate::node::Node;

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
        self.register(clock, outbox);
        self.check_hanging_transactions(clock, outbox);
        let image = self.image();
        // The only node left of several may still have partitions to recover.
        if self.peers_count() == 0 && image.brokers.len() < 2 {
            return;
        }
        self.fence_silent_brokers(&image, clock, outbox);
        self.change_memberships(&image, clock, outbox);
        self.replace_offline_replicas(&image, clock, outbox);
        let mut next = self.next_leader_balance.lock();
        if *next <= clock.now {
            *next = clock.now.after_ms(LEADER_BALANCE_MS);
            self.balance_leaders(&image, outbox);
        }
    }

    /// Fences brokers that have been silent for too long, if this node leads the controller.
    fn fence_silent_brokers(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        if self.controller().serving().is_none() {
            return;
        }
        let own = self.identity.node_id;
        for broker in image.brokers.values().filter(|broker| broker.node_id != own && !broker.is_fenced) {
            if self.context.heartbeats.last_heard(broker.node_id).after_ms(FENCE_MS) <= clock.now {
                tracing::warn!(node_id = broker.node_id, "fencing a silent broker");
                let (node_id, directory_id) = (broker.node_id, broker.directory_id);
                drop(self.ask_controller(Request::Fence { node_id, directory_id }, clock, outbox));
            }
        }
    }

    /// Changes the membership of partitions that are led here, and reports completed changes to the controller.
    fn change_memberships(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        for (topic_id, partition) in partitions_to_change(image) {
            let Some(member) = self.hosting.raft_replica((topic_id, partition.index)) else { continue };
            let wanted: Vec<u64> = partition.replicas.iter().map(|replica| replica.raft_id).collect();
            if let Some(voters) = member.change_membership(&wanted, outbox) {
                let partition = partition.index;
                drop(self.ask_controller(Request::MembershipReported { topic_id, partition, voters }, clock, outbox));
            }
        }
    }

    /// Asks the controller to replace offline replicas if another node leads the partition: its leader has all
    /// committed records. Without a leader, the rest of the log may still be needed. If the whole disk has failed, the
    /// process ends soon, and a restart may help. For a replica that has withdrawn, first reports where its log ends.
    fn replace_offline_replicas(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        let mut due: Vec<OfflineReplica> = Vec::new();
        for one in self.context.offline.lock().values_mut() {
            if *one.report_at.get_or_insert(clock.now.after_ms(REPLACE_AFTER_MS)) <= clock.now {
                one.report_at = Some(clock.now.after_ms(REPORT_OFFLINE_MS));
                due.push(*one);
            }
        }
        for OfflineReplica { topic_id, partition, raft_id, end, .. } in due {
            let known = image.partition(topic_id, partition);
            if let Some(end) = end
                && known.is_some_and(|known| {
                    !known.log_ends.contains(&end) || known.lacks_majority() || known.recovers_from == raft_id
                })
            {
                drop(self.ask_controller(Request::WithdrawReplica { topic_id, partition, end }, clock, outbox));
                continue;
            }
            let leader = self.leader(topic_id, partition).map(|leader| leader.node_id);
            let is_led = leader.is_some_and(|leader| leader != self.identity.node_id && self.is_alive(leader));
            if is_led && self.check_space().is_ok() {
                drop(self.ask_controller(Request::ReplaceReplica { topic_id, partition, raft_id }, clock, outbox));
            }
        }
    }

    /// Transfers leadership to preferred replicas that are alive and stable.
    fn balance_leaders(&self, image: &Image, outbox: &mut dyn Outbox) {
        let own = self.identity.node_id;
        let mut given = 0;
        for topic in image.topics() {
            for partition in &topic.partitions {
                let Some(first) = partition.replicas.first().filter(|first| first.node_id != own) else { continue };
                let leads = self.leader(topic.id, partition.index).is_some_and(|leader| leader.node_id == own);
                let is_fenced = image.brokers.get(&first.node_id).is_none_or(|broker| broker.is_fenced);
                if !leads || is_fenced || !self.context.heartbeats.is_stable(first.node_id) {
                    continue;
                }
                if let Some(member) = self.hosting.raft_replica((topic.id, partition.index))
                    && Arc::clone(&member).transfer_leadership_to(first.raft_id, outbox)
                {
                    given += 1;
                }
                if given >= LEADERS_MOVED_AT_A_TIME {
                    return;
                }
            }
        }
    }
}

/// The partitions with replicas to add or remove, including the controller's.
fn partitions_to_change(image: &Image) -> impl Iterator<Item = (Uuid, &Partition)> {
    let controllers = image.controllers.iter().map(|partition| (Uuid::nil(), partition));
    let all = image.topics().flat_map(|topic| topic.partitions.iter().map(|partition| (topic.id, partition)));
    controllers.chain(all).filter(|(_, partition)| !partition.joining.is_empty() || !partition.leaving.is_empty())
}
