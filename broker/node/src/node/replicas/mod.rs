//! The replicas that run on this node, and the delivery of Raft messages to them.
//!
//! Every request and every Raft message looks up its replica, so the lookup must not wait while replicas are created or
//! deleted. Each kind of machine therefore has a table with a read lock of its own, which is held only for the lookup.
//! The first leader of a new partition can be faster than the image, so a few messages without entries are kept for
//! replicas that do not exist yet.
//!
//! Only `hosting` changes the tables: for a new image, and after a segment transfer.
//!
//! Invariant: each replica is stored under its own partition.

mod table;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use highwater_core::controller::ControllerMachine;
use highwater_core::data::{self, DataMachine};
use highwater_core::group::{self, GroupMachine};
use highwater_core::machine::Machine;
use highwater_core::txn::{self, TxnMachine};
use highwater_core::view::View;
use highwater_protocol::ids::{Index, PartitionId};
use parking_lot::{Mutex, RwLock};
use raft::eraftpb::Message;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{EARLY_MESSAGES, EARLY_PARTITIONS};
use crate::node::replicas::table::PartitionTable;
use crate::peer::frame::Hibernate;
use crate::replica::Replica;
use crate::replica::partition::Partition;
use crate::replica::raft_step::RaftReplica;

/// The replicas with one kind of machine, by partition.
pub(super) struct ReplicaTable<M: Machine>(RwLock<PartitionTable<Arc<Replica<M>>>>);

impl<M: Machine> ReplicaTable<M> {
    fn new() -> Self {
        Self(RwLock::default())
    }

    fn check_invariants(&self) {
        let table = self.0.read();
        table.check_invariants(|replica| replica.key().partition_id());
        for replica in table.values() {
            replica.check_invariants();
        }
    }
}

/// A machine whose replicas are created and removed as the image says.
pub(super) trait HostedMachine: Machine<View = View> {
    /// Returns the table of the replicas with this machine.
    fn table(replicas: &HostedReplicas) -> &ReplicaTable<Self>;
    /// The request that tells the machine about a new image or configuration, if it needs one.
    fn update_request(needs_update: bool) -> Option<Self::Request>;
}

impl HostedMachine for DataMachine {
    fn table(replicas: &HostedReplicas) -> &ReplicaTable<Self> {
        &replicas.data
    }

    fn update_request(needs_update: bool) -> Option<data::Request> {
        needs_update.then_some(data::Request::UpdateConfig)
    }
}

impl HostedMachine for GroupMachine {
    fn table(replicas: &HostedReplicas) -> &ReplicaTable<Self> {
        &replicas.groups
    }

    fn update_request(_: bool) -> Option<group::Request> {
        Some(group::Request::UpdateCluster)
    }
}

impl HostedMachine for TxnMachine {
    fn table(replicas: &HostedReplicas) -> &ReplicaTable<Self> {
        &replicas.txns
    }

    fn update_request(_: bool) -> Option<txn::Request> {
        None
    }
}

/// The replicas of this node, one map per kind of machine.
pub(crate) struct HostedReplicas {
    controller: Arc<Replica<ControllerMachine>>,
    data: ReplicaTable<DataMachine>,
    groups: ReplicaTable<GroupMachine>,
    txns: ReplicaTable<TxnMachine>,
    early: Mutex<EarlyMessages>,
}

impl HostedReplicas {
    /// Creates a table that has only the controller's replica.
    pub(super) fn new(controller: Arc<Replica<ControllerMachine>>) -> Self {
        Self {
            controller,
            data: ReplicaTable::new(),
            groups: ReplicaTable::new(),
            txns: ReplicaTable::new(),
            early: Mutex::default(),
        }
    }

    /// Returns the replica of a partition, if it is on this node and has the machine `M`.
    pub(super) fn get<M: HostedMachine>(&self, partition_id: PartitionId) -> Option<Arc<Replica<M>>> {
        M::table(self).0.read().get(&partition_id).cloned()
    }

    /// Adds a replica, in place of an earlier one of the same partition.
    pub(super) fn insert<M: HostedMachine>(&self, replica: Arc<Replica<M>>) {
        M::table(self).0.write().insert(replica.key().partition_id(), replica);
    }

    /// Removes and returns the replicas of these topics for which `is_unassigned` is true.
    pub(super) fn take_unassigned<M: HostedMachine>(
        &self,
        topics: Vec<RangeInclusive<Uuid>>,
        is_unassigned: impl Fn(&Replica<M>) -> bool,
    ) -> Vec<Arc<Replica<M>>> {
        let mut table = M::table(self).0.write();
        let mut unassigned = Vec::new();
        for range in topics {
            for replica in table.values_of(range) {
                if is_unassigned(replica) {
                    unassigned.push(replica.key().partition_id());
                }
            }
        }
        unassigned.iter().filter_map(|partition_id| table.remove(partition_id)).collect()
    }

    /// Gives a new replica the Raft messages that arrived before it was created.
    pub(super) fn deliver_early_messages<M: HostedMachine>(&self, replica: &Arc<Replica<M>>, outbox: &mut dyn Outbox) {
        for message in self.early.lock().take(replica.key().partition_id()) {
            Arc::clone(replica).receive(message, Index(0), outbox);
        }
    }

    pub(crate) fn controller(&self) -> &Arc<Replica<ControllerMachine>> {
        &self.controller
    }

    pub(crate) fn data(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<DataMachine>>> {
        self.data.0.read().get(&(topic, partition)).cloned()
    }

    pub(crate) fn group(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<GroupMachine>>> {
        self.groups.0.read().get(&(topic, partition)).cloned()
    }

    pub(crate) fn txn(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<TxnMachine>>> {
        self.txns.0.read().get(&(topic, partition)).cloned()
    }

    pub(crate) fn partition(&self, topic: Uuid, partition: i32) -> Option<Arc<dyn Partition>> {
        if let Some(replica) = self.data(topic, partition) {
            return Some(replica);
        }
        if let Some(replica) = self.group(topic, partition) {
            return Some(replica);
        }
        Some(self.txn(topic, partition)?)
    }

    pub(crate) fn all_data(&self) -> Vec<Arc<Replica<DataMachine>>> {
        self.data.0.read().values().cloned().collect()
    }

    pub(crate) fn all_groups(&self) -> Vec<Arc<Replica<GroupMachine>>> {
        self.groups.0.read().values().cloned().collect()
    }

    pub(crate) fn all_txns(&self) -> Vec<Arc<Replica<TxnMachine>>> {
        self.txns.0.read().values().cloned().collect()
    }

    pub(crate) fn partitions(&self) -> Vec<Arc<dyn Partition>> {
        let data = self.all_data().into_iter().map(|replica| replica as Arc<dyn Partition>);
        let groups = self.all_groups().into_iter().map(|replica| replica as Arc<dyn Partition>);
        let txns = self.all_txns().into_iter().map(|replica| replica as Arc<dyn Partition>);
        data.chain(groups).chain(txns).collect()
    }

    /// All replicas of this node, including the controller's.
    pub(crate) fn raft_replicas(&self) -> Vec<Arc<dyn RaftReplica>> {
        let controller = std::iter::once(Arc::clone(&self.controller) as Arc<dyn RaftReplica>);
        let data = self.all_data().into_iter().map(|replica| replica as Arc<dyn RaftReplica>);
        let groups = self.all_groups().into_iter().map(|replica| replica as Arc<dyn RaftReplica>);
        let txns = self.all_txns().into_iter().map(|replica| replica as Arc<dyn RaftReplica>);
        controller.chain(data).chain(groups).chain(txns).collect()
    }

    pub(crate) fn raft_replica(&self, (topic, partition): PartitionId) -> Option<Arc<dyn RaftReplica>> {
        if topic.is_nil() {
            return Some(Arc::clone(&self.controller) as Arc<dyn RaftReplica>);
        }
        if let Some(replica) = self.data(topic, partition) {
            return Some(replica);
        }
        if let Some(replica) = self.group(topic, partition) {
            return Some(replica);
        }
        Some(self.txn(topic, partition)?)
    }

    /// Passes a Raft message to its replica, or keeps it for a replica that is about to be created.
    pub(crate) fn deliver(
        &self,
        partition_id: PartitionId,
        message: Message,
        held_by_all: Index,
        outbox: &mut dyn Outbox,
    ) {
        match self.raft_replica(partition_id) {
            Some(replica) => replica.receive(message, held_by_all, outbox),
            None => self.early.lock().keep(partition_id, message),
        }
    }

    /// Starts hibernation of a replica, as its leader says.
    pub(crate) fn hibernate(&self, message: &Hibernate, outbox: &mut dyn Outbox) {
        let Ok(topic) = Uuid::from_slice(&message.topic_id) else { return };
        if let Some(replica) = self.raft_replica((topic, message.partition)) {
            replica.hibernate(message, outbox);
        }
    }

    /// Handles the resignation of a leader on another node.
    pub(crate) fn leader_lost(&self, partition_id: PartitionId, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        if let Some(replica) = self.raft_replica(partition_id) {
            replica.node_lost(node_id, clock, outbox);
        }
    }

    /// Panics if a replica breaks its invariants or is stored under another partition, or too many early messages wait.
    pub(crate) fn check_invariants(&self) {
        self.controller.check_invariants();
        self.data.check_invariants();
        self.groups.check_invariants();
        self.txns.check_invariants();

        let early = self.early.lock();
        assert!(early.0.len() <= EARLY_PARTITIONS, "early messages are kept for too many partitions");
        for messages in early.0.values() {
            assert!(messages.len() <= EARLY_MESSAGES, "too many early messages are kept for a partition");
            assert!(messages.iter().all(|message| message.get_entries().is_empty()), "an early message has entries");
        }
    }
}

/// Raft messages for replicas that the image does not name yet. The first leader of a new partition can be faster than
/// the image.
#[derive(Default)]
struct EarlyMessages(BTreeMap<PartitionId, Vec<Message>>);

impl EarlyMessages {
    fn keep(&mut self, partition_id: PartitionId, message: Message) {
        if self.0.len() >= EARLY_PARTITIONS {
            self.0.clear();
        }
        let messages = self.0.entry(partition_id).or_default();
        if message.get_entries().is_empty() && messages.len() < EARLY_MESSAGES {
            messages.push(message);
        }
    }

    fn take(&mut self, partition_id: PartitionId) -> Vec<Message> {
        self.0.remove(&partition_id).unwrap_or_default()
    }
}
