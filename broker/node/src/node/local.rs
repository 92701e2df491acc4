//! What every part of the node may use, and the questions that many of them ask: the newest image, a partition's
//! leader, whether a peer is alive.
//!
//! State does not belong here. What only one part changes is a private field of that part.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::config::tiering::RemoteConfig;
use highwater_core::config::{Setting, Settings, Value};
use highwater_core::controller::ControllerMachine;
use highwater_core::controller::image::{Image, Partition};
use highwater_storage::disk::Disk;
use highwater_storage::store::Store;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::base::options::NodeOptions;
use crate::base::outbox::Outbox;
use crate::cluster::identity::{Identity, random_uuid};
use crate::cluster::leaders::Leader;
use crate::context::NodeContext;
use crate::error::ReplicaError;
use crate::node::replicas::HostedReplicas;
use crate::peer::messages::{PeerRequest, PeerResponse};
use crate::peer::queue::PeerQueue;
use crate::replica::Replica;
use crate::replica::raft_step::RaftReplica;
use crate::replica::replies::Reply;

/// The configuration, store, replicas and shared context that every component of a node may use. `LocalNode` holds no
/// component's own state, and no field changes after the start.
pub(crate) struct LocalNode {
    pub(crate) options: NodeOptions,
    pub(crate) identity: Identity,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) store: Arc<Store>,
    pub(crate) context: Arc<NodeContext>,
    pub(crate) replicas: HostedReplicas,
    /// The source of all randomness, which the simulator seeds.
    pub(crate) random: Mutex<Box<dyn FnMut() -> u64 + Send>>,
}

impl LocalNode {
    /// Returns the settings in force for the bucket.
    pub(crate) fn remote_config(&self) -> RemoteConfig {
        RemoteConfig::of(&self.image().broker_settings(self.node_id(), self.static_config()))
    }

    /// Sends a request to a leader on another node. Without a valid response it is rejected as if that node did not
    /// lead.
    pub(crate) fn ask_leader<T: Send + 'static>(
        &self,
        leader: Leader,
        request: PeerRequest,
        read: impl FnOnce(PeerResponse) -> Option<T> + Send + 'static,
        outbox: &mut dyn Outbox,
    ) -> Reply<T> {
        let (sender, reply) = Reply::pair();
        let handler = move |response: Option<PeerResponse>, outbox: &mut dyn Outbox| {
            let answer = response.and_then(read).ok_or(ReplicaError::NotLeader { epoch: leader.epoch });
            sender.send(answer, outbox);
        };
        self.context.requests.send(leader.node_id, request, Box::new(handler), outbox);
        reply
    }

    /// The index of the last controller entry that is in the image, or of an earlier one.
    pub(crate) fn image_index(&self) -> u64 {
        self.controller().committed_index().0
    }

    /// Whether the image contains this process's registration, and so is not from before this start.
    pub(crate) fn is_registered_in(&self, image: &Image) -> bool {
        let known = image.brokers.get(&self.node_id()).map(|broker| broker.incarnation);
        known == Some(self.context.heartbeats.incarnation)
    }

    /// Whether clients may be sent to a node: it sends heartbeats to this node, or only the link between the two is
    /// broken.
    pub(crate) fn is_reachable(&self, node_id: i32) -> bool {
        self.is_alive(node_id)
            || self.context.reports.of(self.node_id()).is_some_and(|own| own.cut_from.contains(&node_id))
    }

    /// Whether a node is demoted: its disk or its links are slow or broken, or were so lately, so other nodes should
    /// lead in its place.
    pub(crate) fn is_demoted(&self, node_id: i32) -> bool {
        self.context.reports.is_demoted(node_id)
    }

    /// This node's HOST:PORT for other nodes, if it has one.
    pub(crate) fn own_address(&self) -> Option<&str> {
        self.options.nodes.get(&self.node_id()).map(String::as_str)
    }

    /// The id of this node.
    pub(crate) fn node_id(&self) -> i32 {
        self.identity.node_id
    }

    /// Kafka's static broker configuration, by setting name.
    pub(crate) fn static_config(&self) -> &Arc<Settings> {
        &self.options.static_config
    }

    /// Returns the value of a broker setting that is in force on this node.
    pub(crate) fn setting<T: Value>(&self, setting: Setting<T>) -> T {
        setting.get(&self.image().broker_settings(self.node_id(), self.static_config()))
    }

    /// How many connections carry entries to each node, and how many threads each kind of background work has.
    pub(crate) fn parallelism(&self) -> usize {
        self.options.storage.parallelism
    }

    /// The data directory.
    pub(crate) fn data_dir(&self) -> &std::path::Path {
        &self.options.data_dir
    }

    /// The controller's replica on this node.
    pub(crate) fn controller(&self) -> &Arc<Replica<ControllerMachine>> {
        self.replicas.controller()
    }

    /// The newest committed image that this node knows.
    pub(crate) fn image(&self) -> Arc<Image> {
        self.controller().committed().unwrap_or_default()
    }

    /// The leader of a partition. The controller's topic has the nil id.
    pub(crate) fn leader(&self, topic: Uuid, partition: i32) -> Option<Leader> {
        self.context.leaders.of(topic, partition)
    }

    /// The node on which the controller leads, if it is alive.
    pub(crate) fn controller_node(&self) -> Option<i32> {
        let node_id = self.leader(Uuid::nil(), 0)?.node_id;
        let is_there =
            if node_id == self.node_id() { self.controller().serving().is_some() } else { self.is_alive(node_id) };
        is_there.then_some(node_id)
    }

    /// The number of other nodes.
    pub(crate) fn peers_count(&self) -> usize {
        self.context.peers.nodes().len()
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.context.is_stopping.load(Ordering::Acquire)
    }

    /// Whether a node has sent a heartbeat recently. This node counts as alive.
    pub(crate) fn is_alive(&self, node_id: i32) -> bool {
        node_id == self.node_id() || self.context.heartbeats.is_alive(node_id)
    }

    /// The frames to send to another node, in order; `None` if that node is no peer.
    pub(crate) fn peer_queue(&self, node_id: i32) -> Option<Arc<PeerQueue>> {
        self.context.peers.queue_to(node_id)
    }

    /// A random id, for a new topic.
    pub(crate) fn random_id(&self) -> Uuid {
        random_uuid(&mut **self.random.lock())
    }

    /// Returns the replicas that lead on this node, with their partitions.
    pub(crate) fn led_partitions<'a>(
        &self,
        image: &'a Image,
    ) -> impl Iterator<Item = (Arc<dyn RaftReplica>, &'a Partition)> {
        self.replicas.partitions().into_iter().filter(|replica| replica.serving().is_some()).filter_map(|replica| {
            let id = replica.key().partition_id();
            self.replicas.raft_replica(id).zip(image.partition(id.0, id.1))
        })
    }
}
