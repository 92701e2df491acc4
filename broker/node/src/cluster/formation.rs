//! Forms a cluster of empty nodes, or joins an existing one.
//!
//! The node with the lowest id forms the cluster, once all configured nodes have answered that they are empty. If a
//! cluster exists, an empty node joins it: as a new node, or as one that lost its disk. It needs to know only one of
//! its nodes.
//!
//! A cluster that has grown may have nodes that a short list lacks. They keep connecting to a node that has lost its
//! disk, so a node with a short list waits for such callers before it forms a cluster.
//!
//! Every node asks all others repeatedly and adopts what they answer, so lost messages and crashes do no harm.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::controller::operations::peer_addresses;
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{Reply, Request, forward};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Monotonic;
use highwater_storage::disk::Disk;
use prost::Message;
use uuid::Uuid;

use crate::base::options::NodeOptions;
use crate::cluster::caller::Caller;
use crate::cluster::identity::{Identity, random_uuid};
use crate::error::NodeError;
use crate::limits::{CALLER_WAIT_MS, CALLERS_KEPT, DUPLICATE_ID_MS, SAFE_LIST_NODES};
use crate::peer::messages::{Founder, Introduction, PeerRequest, PeerResponse, RequestEnvelope, ResponseEnvelope};

/// After this many join requests have not reached the controller's leader, the joining node requests the list of nodes
/// again.
const UNANSWERED_LIMIT: u32 = 100;

/// A node whose directory does not belong to a cluster yet.
pub struct Formation {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    identity: Identity,
    /// How this broker registers with the controller.
    registration: Registration,
    /// HOST:PORT by node id of the configured nodes, including this one, and of the cluster's nodes that their
    /// responses have listed.
    nodes: BTreeMap<i32, String>,
    /// Number of requests to join that have not reached the controller's leader.
    unanswered: u32,
    introductions: BTreeMap<i32, Introduction>,
    /// The founders of an existing cluster that this node is joining.
    joining: Option<Vec<Founder>>,
    /// The id of the cluster that this node is joining.
    joining_cluster_id: Option<Uuid>,
    has_short_list: bool,
    wait: CallerWait,
    /// Since when the cluster has rejected this node because another node has the same id.
    rejected_since: Option<Monotonic>,
}

/// The state of an empty node's wait for an existing cluster to connect to it. The node forms no cluster until the wait
/// is over.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CallerWait {
    Over,
    /// The wait begins at the next tick.
    Due,
    Until(Monotonic),
    /// A cluster has this node's id and address.
    Forever,
}

impl Formation {
    /// Returns `None` if the directory already belongs to a cluster, or if this node has no address for other nodes.
    pub fn open(
        disk: Arc<dyn Disk>,
        options: &NodeOptions,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<Option<Self>, NodeError> {
        let root = options.data_dir.clone();
        let nodes = options.nodes.clone();
        if nodes.is_empty() {
            return Ok(None);
        }

        let identity = Identity::open(disk.as_ref(), &root, options.node_id, random)?;
        let registration = identity.registration(options, random());
        if !identity.cluster_id.is_nil() {
            return Ok(None);
        }

        Ok(Some(Self {
            disk,
            root,
            identity,
            registration,
            has_short_list: nodes.len() < SAFE_LIST_NODES,
            wait: CallerWait::Over,
            nodes,
            unanswered: 0,
            introductions: BTreeMap::new(),
            joining: None,
            joining_cluster_id: None,
            rejected_since: None,
        }))
    }

    /// Begins the wait for an existing cluster to connect, if the configured list of nodes is short. Call it once other
    /// nodes can connect, and then call [`Self::tick`].
    pub fn wait_for_callers(&mut self) {
        if self.has_short_list && self.wait != CallerWait::Forever {
            self.wait = CallerWait::Due;
        }
    }

    /// Advances the wait for callers that `wait_for_callers` began, and ends it when its time is up.
    pub fn tick(&mut self, now: Monotonic) {
        match self.wait {
            CallerWait::Due => self.wait = CallerWait::Until(now.after_ms(CALLER_WAIT_MS)),
            CallerWait::Until(end) if end <= now => self.wait = CallerWait::Over,
            _ => {}
        }
    }

    /// Handles a node of a cluster that has connected. If that cluster has this node, the node asks to join it.
    pub fn receive_caller(&mut self, caller: Caller) {
        if !self.has_short_list {
            return;
        }
        self.wait_for_callers();

        let is_claimed = caller.claims(&self.registration.peer_address);
        if is_claimed || caller.claimed_address.is_none() {
            self.wait = CallerWait::Forever;
        }
        if is_claimed
            && self.nodes.len() < CALLERS_KEPT
            && let Some(address) = caller.address
        {
            self.nodes.entry(caller.node_id).or_insert(address);
        }
    }

    /// Whether a caller keeps this node from forming a cluster, although this node cannot ask it to join.
    pub fn is_held_up_by(&self, node_id: i32) -> bool {
        let is_lowest = self.nodes.keys().min() == Some(&self.identity.node_id);
        self.has_short_list && is_lowest && self.joining.is_none() && !self.nodes.contains_key(&node_id)
    }

    /// Whether this node is to form a cluster of its own, which [`Node::open`](crate::Node::open) does.
    pub fn is_alone(&self) -> bool {
        self.wait == CallerWait::Over && self.others().next().is_none()
    }

    /// The cluster that this node asks to join, once it has found one.
    pub fn joining_cluster_id(&self) -> Option<Uuid> {
        self.joining_cluster_id
    }

    /// Returns the response to another node's request, whatever it asks.
    pub fn introduction(&self) -> Bytes {
        let response = Some(PeerResponse::Introduction(Introduction::of(&self.identity)));
        ResponseEnvelope { response }.encode_to_vec().into()
    }

    /// Returns the ids of the other nodes, to which this node sends its requests.
    pub fn others(&self) -> impl Iterator<Item = i32> {
        self.nodes.keys().copied().filter(|node_id| *node_id != self.identity.node_id)
    }

    /// Returns HOST:PORT of this node and of the nodes that it asks, by id.
    pub fn node_addresses(&self) -> &BTreeMap<i32, String> {
        &self.nodes
    }

    /// Returns the request for the other nodes: it asks who they are or, once a node has named a cluster, to join it.
    pub fn request(&self) -> Bytes {
        let request = if self.joining.is_none() || self.unanswered >= UNANSWERED_LIMIT {
            PeerRequest::Introduction(true)
        } else {
            PeerRequest::Controller(forward::encode(Request::RegisterBroker(self.registration.clone())).into())
        };
        RequestEnvelope { request: Some(request) }.encode_to_vec().into()
    }

    /// Returns the id of the node that a response says it comes from, if it does.
    pub fn responder(answer: &Bytes) -> Option<i32> {
        match ResponseEnvelope::decode(answer.clone()).ok()?.response? {
            PeerResponse::Introduction(introduction) => Some(introduction.node_id),
            _ => None,
        }
    }

    /// Handles another node's response. Returns `true` once this directory belongs to a cluster.
    pub fn receive_response(
        &mut self,
        answer: Bytes,
        now: Monotonic,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<bool, NodeError> {
        match ResponseEnvelope::decode(answer).ok().and_then(|response| response.response) {
            Some(PeerResponse::Introduction(introduction)) if self.joining.is_none() => {
                self.receive_introduction(introduction, random)
            }
            Some(PeerResponse::Introduction(introduction)) if self.unanswered >= UNANSWERED_LIMIT => {
                self.learn_nodes(&introduction);
                Ok(false)
            }
            // Only the controller's leader answers this request.
            Some(PeerResponse::Controller(controlled)) => match forward::decode_reply(&controlled.reply) {
                Ok(reply) => self.receive_registration(reply, now),
                Err(error) => Err(NodeError::Identity(error.to_string())),
            },
            _ => {
                self.unanswered += 1;
                Ok(false)
            }
        }
    }

    /// Learns the cluster's nodes from a member's introduction. This node needs them all, because only the controller's
    /// leader can admit it.
    fn learn_nodes(&mut self, introduction: &Introduction) {
        let others =
            introduction.nodes.iter().filter(|node| node.node_id != self.identity.node_id && !node.is_removed());
        self.nodes = peer_addresses(others, &self.nodes);
        self.unanswered = 0;
    }

    fn receive_introduction(
        &mut self,
        introduction: Introduction,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<bool, NodeError> {
        let cluster_id = Uuid::from_slice(&introduction.cluster_id).unwrap_or_default();
        // The directory has partitions of a cluster, and rejoins it under a new id.
        let rejoins = !self.identity.founders.is_empty();

        if !cluster_id.is_nil() {
            // Only a directory that the founder has listed is an initial voter. Any other may replace a lost disk, and
            // must get a new Raft id from the controller (safety rule 12).
            if introduction.founders.contains(&self.identity.as_founder()) && !rejoins {
                self.identity.found_cluster(self.disk.as_ref(), &self.root, cluster_id, introduction.founders)?;
                return Ok(true);
            }
            tracing::info!(%cluster_id, "joining the existing cluster");
            self.learn_nodes(&introduction);
            self.joining = Some(introduction.founders);
            self.joining_cluster_id = Some(cluster_id);
            return Ok(false);
        }
        if rejoins || !introduction.founders.is_empty() {
            return Ok(false);
        }

        // Only one node forms the cluster, and only when it knows that no other has one (safety rule 14).
        self.introductions.insert(introduction.node_id, introduction);
        let is_lowest = self.nodes.keys().min() == Some(&self.identity.node_id);
        let mut has_heard_all = self.others().all(|other| self.introductions.contains_key(&other));
        if planted!(FormedTooEarly) {
            has_heard_all = true;
        }
        if !is_lowest || !has_heard_all || self.wait != CallerWait::Over {
            return Ok(false);
        }

        let mut founders = vec![self.identity.as_founder()];
        for other in self.introductions.values() {
            founders.push(Founder { node_id: other.node_id, directory_id: other.directory_id.clone() });
        }
        self.identity.found_cluster(self.disk.as_ref(), &self.root, random_uuid(random), founders)?;
        Ok(true)
    }

    /// Handles the controller's reply to the registration. If another node seems to be alive with the same id, it may
    /// be the previous process of this node, from before its disk was lost. So the node retries until it is certain.
    fn receive_registration(&mut self, reply: Reply, now: Monotonic) -> Result<bool, NodeError> {
        let node_id = self.identity.node_id;
        match reply {
            Reply::Registered { cluster_id, controllers } => {
                let Some(founders) = self.joining.take() else { return Ok(false) };
                let Some(raft_id) = controllers.raft_id_on(node_id) else { return Ok(false) };
                self.identity.join_cluster(self.disk.as_ref(), &self.root, cluster_id, founders, raft_id)?;
                Ok(true)
            }
            Reply::Rejected { code: ErrorCode::DuplicateBrokerRegistration, message } => {
                let since = *self.rejected_since.get_or_insert_with(|| {
                    tracing::warn!(reason = message, "node registration rejected; retrying");
                    now
                });
                if since.after_ms(DUPLICATE_ID_MS) > now { Ok(false) } else { Err(NodeError::Identity(message)) }
            }
            Reply::Rejected { message, .. } => Err(NodeError::Identity(message)),
            _ => Ok(false),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use highwater_core::controller::image::Partition;
    use highwater_storage::disk::sim::SimDisk;
    use highwater_storage::store::Options;

    use super::*;
    use crate::peer::messages::ControllerReply;

    const NOW: Monotonic = Monotonic(5);

    fn open(disk: &SimDisk, node_id: i32, seed: &mut u64) -> Option<Formation> {
        let mut random = || {
            *seed += 1;
            *seed
        };
        disk.create_dir(Path::new("/data")).ok();
        let options = NodeOptions {
            node_id,
            nodes: (1..=3).map(|node_id| (node_id, format!("host{node_id}:9093"))).collect(),
            data_dir: "/data".into(),
            least_peer_window_bytes: 0,
            storage: Options::default(),
            boot: None,
            scrub_bytes_per_second: 0,
            scrub_pause_ms: 0,
            memory_bytes: usize::MAX,
            majority_time: Arc::default(),
            lacks_consent_to_acls: false,
            static_config: Arc::default(),
            registration: Registration::default(),
        };
        Formation::open(Arc::new(disk.clone()), &options, &mut random).expect("opens")
    }

    fn controlled(reply: &Reply) -> Bytes {
        let response =
            PeerResponse::Controller(ControllerReply { reply: forward::encode_reply(reply).into(), committed: 0 });
        ResponseEnvelope { response: Some(response) }.encode_to_vec().into()
    }

    /// The founder crashes before any other node has heard of the cluster.
    #[test]
    fn the_lowest_forms_the_cluster_once_and_the_others_adopt_it() {
        let mut seed = 0;
        let disks = [SimDisk::new(), SimDisk::new(), SimDisk::new()];
        let mut nodes: Vec<Formation> =
            (1..).zip(&disks).map(|(node_id, disk)| open(disk, node_id, &mut seed).expect("empty")).collect();
        let said: Vec<Bytes> = nodes.iter().map(Formation::introduction).collect();
        assert!(!nodes[1].receive_response(said[0].clone(), NOW, &mut || 7).expect("hears"));
        assert!(
            !nodes[1].receive_response(said[2].clone(), NOW, &mut || 7).expect("hears"),
            "only the node with the lowest id forms the cluster"
        );
        assert!(
            !nodes[0].receive_response(said[1].clone(), NOW, &mut || 7).expect("hears"),
            "node 3 has not answered yet"
        );
        assert!(nodes[0].receive_response(said[2].clone(), NOW, &mut || 7).expect("hears"));
        assert!(open(&disks[0].after_power_cut(1), 1, &mut seed).is_none(), "the directory belongs to the cluster");
        let founded = nodes[0].introduction();
        assert!(nodes[1].receive_response(founded, NOW, &mut || 8).expect("adopts"));
        assert_eq!(nodes[1].identity.cluster_id, nodes[0].identity.cluster_id);
    }

    /// A founder lost its disk. It asks to join, waits while its previous process may still be alive, and gets a new
    /// id.
    #[test]
    fn whoever_comes_later_joins_under_the_id_that_it_is_given() {
        let mut seed = 0;
        let mut founder = open(&SimDisk::new(), 1, &mut seed).expect("empty");
        let founders = vec![founder.identity.as_founder()];
        founder
            .identity
            .found_cluster(founder.disk.as_ref(), &founder.root, Uuid::from_u128(9), founders)
            .expect("founds");
        let disk = SimDisk::new();
        let mut late = open(&disk, 3, &mut seed).expect("empty");
        assert!(!late.receive_response(founder.introduction(), NOW, &mut || 7).expect("hears"));
        let question = RequestEnvelope::decode(late.request()).expect("decodes").request;
        assert!(matches!(question, Some(PeerRequest::Controller(_))), "{question:?}");
        let code = ErrorCode::DuplicateBrokerRegistration;
        let twin = controlled(&Reply::Rejected { code, message: "another node 3 is alive".to_owned() });
        assert!(!late.receive_response(twin.clone(), NOW, &mut || 7).expect("waits"));
        let refused = late
            .receive_response(twin, NOW.after_ms(DUPLICATE_ID_MS), &mut || 7)
            .expect_err("the other node is still alive")
            .to_string();
        assert!(refused.contains("another node 3 is alive"), "{refused}");
        let replica = highwater_core::controller::image::ReplicaId::new(3, 77);
        let controllers = Partition { replicas: vec![replica], joining: vec![replica.raft_id], ..Partition::default() };
        let taken = controlled(&Reply::Registered { cluster_id: Uuid::from_u128(9), controllers });
        assert!(late.receive_response(taken, NOW, &mut || 7).expect("joins"));
        assert!(open(&disk.after_power_cut(1), 3, &mut seed).is_none(), "the directory belongs to the cluster");
        assert_eq!(late.identity.raft_id, replica.raft_id);
        assert_eq!(late.identity.first_voters(), founder.identity.first_voters());
    }
}
