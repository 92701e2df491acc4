//! The replicas that run on this node, and the delivery of Raft messages to them.
//!
//! Only two things change which replicas there are: a new image (`reconcile.rs`), and a finished segment transfer (`install.rs`).

pub(crate) mod changed_topics;
pub(crate) mod copy_rates;
pub(crate) mod deleted_topics;
mod install;
pub(crate) mod kept_logs;
pub(crate) mod new_partitions;
mod reconcile;
mod table;
pub(crate) mod transfer;

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::ControllerMachine;
use highwater_core::data::{self, DataMachine};
use highwater_core::group::{self, GroupMachine};
use highwater_core::machine::Machine;
use highwater_core::txn::{self, TxnMachine};
use highwater_core::view::View;
use highwater_protocol::ids::{Index, PartitionId};
use highwater_storage::store::Store;
use parking_lot::{Mutex, RwLock};
use raft::eraftpb::Message;
use uuid::Uuid;

use self::reconcile::Reconciliation;
pub(crate) use self::reconcile::RecoveredLogs;
use self::table::PartitionTable;
use crate::base::clock::Clock;
use crate::base::ids::{CONTROLLER, ReplicaKey, controller_log_name};
use crate::base::outbox::Outbox;
use crate::cluster::identity::Identity;
use crate::context::NodeContext;
use crate::error::{COPY_CONTROLLER_LOG, NodeError};
use crate::limits::{EARLY_MESSAGES, EARLY_PARTITIONS};
use crate::peer::frame::Hibernate;
use crate::replica::Replica;
use crate::replica::open::{Environment, StartState, build_replica, first_snapshot, new_log};
use crate::replica::partition::Partition;
use crate::replica::raft_step::RaftReplica;

/// The replicas with one kind of machine, by partition.
type Replicas<M> = RwLock<PartitionTable<Arc<Replica<M>>>>;

/// A machine whose replicas are created and removed as the image says.
trait HostedMachine: Machine<View = View> {
    fn replicas(hosting: &Hosting) -> &Replicas<Self>;
    /// The request that tells the machine about a new image or configuration, if it needs one.
    fn update_request(needs_update: bool) -> Option<Self::Request>;
}

impl HostedMachine for DataMachine {
    fn replicas(hosting: &Hosting) -> &Replicas<Self> {
        &hosting.data
    }

    fn update_request(needs_update: bool) -> Option<data::Request> {
        needs_update.then_some(data::Request::UpdateConfig)
    }
}

impl HostedMachine for GroupMachine {
    fn replicas(hosting: &Hosting) -> &Replicas<Self> {
        &hosting.groups
    }

    fn update_request(_: bool) -> Option<group::Request> {
        Some(group::Request::UpdateCluster)
    }
}

impl HostedMachine for TxnMachine {
    fn replicas(hosting: &Hosting) -> &Replicas<Self> {
        &hosting.txns
    }

    fn update_request(_: bool) -> Option<txn::Request> {
        None
    }
}

/// The replicas of this node, one map per kind of machine.
pub(crate) struct Hosting {
    controller: Arc<Replica<ControllerMachine>>,
    data: Replicas<DataMachine>,
    groups: Replicas<GroupMachine>,
    txns: Replicas<TxnMachine>,
    /// Only one reconciliation runs at a time.
    reconciled: Mutex<Reconciliation>,
    early: Mutex<EarlyMessages>,
}

impl Hosting {
    /// Opens the controller's replica, or creates its log in an empty directory.
    pub(crate) fn open(
        store: &Store,
        context: &Arc<NodeContext>,
        identity: &Identity,
        mut found: RecoveredLogs,
    ) -> Result<Self, NodeError> {
        let name = controller_log_name();
        let others = found.logs.len() + found.lost.len();
        let log = match found.logs.remove(&name) {
            Some(log) => log,
            None if others == 0 => new_log(store.create_log(&name, &first_snapshot(&identity.first_voters()))?),
            None => {
                return Err(NodeError::Controller {
                    reason: format!(
                        "the directory has {others} logs, but {name} is missing: put its folder back. {COPY_CONTROLLER_LOG}"
                    ),
                });
            }
        };
        if let Some(damage) = &log.damage {
            return Err(NodeError::Controller { reason: format!("{damage}. {COPY_CONTROLLER_LOG}") });
        }
        found.has_rejoined = log.log.last().index == Index(0);

        let key = ReplicaKey { topic: CONTROLLER.to_owned(), topic_id: Uuid::nil(), partition: 0 };
        let start = StartState::read(&log, context)?;
        let environment = Environment { config: Arc::default(), cluster: Arc::default() };
        let controller = build_replica(key, identity.raft_id, log.log, start, environment, context)?;
        let reconciled = Mutex::new(Reconciliation::new(found));
        Ok(Self {
            controller,
            data: RwLock::default(),
            groups: RwLock::default(),
            txns: RwLock::default(),
            reconciled,
            early: Mutex::default(),
        })
    }

    pub(crate) fn controller(&self) -> &Arc<Replica<ControllerMachine>> {
        &self.controller
    }

    pub(crate) fn data(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<DataMachine>>> {
        self.data.read().get(&(topic, partition)).cloned()
    }

    pub(crate) fn group(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<GroupMachine>>> {
        self.groups.read().get(&(topic, partition)).cloned()
    }

    pub(crate) fn txn(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<TxnMachine>>> {
        self.txns.read().get(&(topic, partition)).cloned()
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
        self.data.read().values().cloned().collect()
    }

    pub(crate) fn all_groups(&self) -> Vec<Arc<Replica<GroupMachine>>> {
        self.groups.read().values().cloned().collect()
    }

    pub(crate) fn all_txns(&self) -> Vec<Arc<Replica<TxnMachine>>> {
        self.txns.read().values().cloned().collect()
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
