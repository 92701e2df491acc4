//! ElectLeaders (key 43), versions 0 to 2: transfers leadership to preferred replicas.
//!
//! Version 1 added unclean elections: a partition that has lost most of its replicas continues with the first live one,
//! and with the records that this one has. Only this explicit request can make a replica lead that may lack committed
//! records.

use std::sync::Arc;
use std::time::Duration;

use highwater_core::controller::image::{Image, ReplicaId};
use highwater_core::controller::operations::Mode;
use highwater_core::controller::{Reply, Request};
use highwater_node::{LeaderTransfer, Node};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use highwater_protocol::message::{ElectLeadersRequest, ElectLeadersResponse};
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::leaders::current::PartitionLeader;
use crate::api::leaders::leaderless::recoverable_replica;
use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::by_topic::by_topic;
use crate::base::limits::CONTROLLER_WAIT;
use crate::security::access::Resource;
use crate::shell::Shell;

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;
/// Interval between requests to a leader that has not transferred its leadership yet.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Why a partition gets no new leader: Kafka's error code and a message.
type ElectionError = (ErrorCode, &'static str);

const UNKNOWN: ElectionError = (ErrorCode::UnknownTopicOrPartition, "unknown topic or partition");
const NOT_NEEDED: ElectionError = (ErrorCode::ElectionNotNeeded, "the partition already has the requested leader");
const PREFERRED_OFFLINE: ElectionError =
    (ErrorCode::PreferredLeaderNotAvailable, "the broker of the preferred replica is offline");
const PREFERRED_DRAINED: ElectionError =
    (ErrorCode::PreferredLeaderNotAvailable, "the broker of the preferred replica is drained, or being removed");
const PREFERRED_FULL: ElectionError =
    (ErrorCode::PreferredLeaderNotAvailable, "the disk of the preferred replica is full, so it would reject records");
const PREFERRED_BEHIND: ElectionError =
    (ErrorCode::PreferredLeaderNotAvailable, "the preferred replica has not caught up yet");
const NO_LIVE_REPLICA: ElectionError =
    (ErrorCode::EligibleLeadersNotAvailable, "no broker with a complete replica is online");
const HAS_MAJORITY: ElectionError = (
    ErrorCode::EligibleLeadersNotAvailable,
    "a majority of the replicas is available, and will elect a leader without losing records",
);
const NOT_RECOVERED: ElectionError = (
    ErrorCode::EligibleLeadersNotAvailable,
    "the chosen replica does not lead yet; if this persists, see its broker's log",
);

pub(crate) fn elect(context: &RequestContext, request: ElectLeadersRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&failed(&request, context.version, code, &missing_right(Operation::Alter)));
    }
    if !has_time(request.timeout_ms) {
        let message = "the request's timeout allows no time for an election";
        return context.respond(&failed(&request, context.version, ErrorCode::RequestTimedOut, message));
    }
    if !matches!(request.election_type, PREFERRED | UNCLEAN) {
        let error_code = ErrorCode::InvalidRequest.number();
        return context.respond(&ElectLeadersResponse { error_code, ..ElectLeadersResponse::default() });
    }
    let image = context.shell.image();
    let seek = |(topic, index): (&str, i32)| {
        (
            topic.to_owned(),
            Uuid::nil(),
            index,
            choose_leader(&context.shell, &image, topic, index, request.election_type),
        )
    };
    let mut topics = match &request.topic_partitions {
        Some(topics) => by_topic(
            topics
                .iter()
                .flat_map(|named| named.partitions.iter().map(|index| (named.topic.as_str(), *index)))
                .map(seek),
        ),
        None => by_topic(
            image
                .topics()
                .flat_map(|topic| (0..).zip(&topic.partitions).map(|(index, _)| (topic.name.as_str(), index)))
                .map(seek),
        ),
    };
    if request.topic_partitions.is_none() {
        // For requests about all partitions, Kafka lists only those that changed their leader.
        topics.iter_mut().for_each(|(_, _, partitions)| partitions.retain(|(_, sought)| *sought != Err(NOT_NEEDED)));
        topics.retain(|(_, _, partitions)| !partitions.is_empty());
    }
    let deadline = Instant::now() + request_timeout(request.timeout_ms).min(CONTROLLER_WAIT);
    let is_unclean = request.election_type == UNCLEAN;
    let owned_context = context.clone();
    context.respond_later(async move {
        let shell = &owned_context.shell;
        let handovers =
            topics.iter().flat_map(|(_, _, partitions)| partitions).filter_map(|(_, sought)| sought.clone().ok());
        if is_unclean {
            recover(shell, handovers.collect(), deadline).await;
        } else {
            transfer_leadership(shell, handovers.collect(), deadline).await;
        }
        let result = |(partition_id, sought): (i32, Result<LeaderTransfer, ElectionError>)| {
            let rejected = match sought {
                Ok(handover) if !is_done(&shell.node, &handover) => {
                    Some(if is_unclean { NOT_RECOVERED } else { PREFERRED_BEHIND })
                }
                sought => sought.err(),
            };
            let (code, message) = rejected.unzip();
            PartitionResult {
                partition_id,
                error_code: code.unwrap_or(ErrorCode::None).number(),
                error_message: message.map(str::to_owned),
            }
        };
        let topics = topics.into_iter().map(|(topic, _, partitions)| ReplicaElectionResult {
            topic,
            partition_result: partitions.into_iter().map(result).collect(),
        });
        ElectLeadersResponse { replica_election_results: topics.collect(), ..ElectLeadersResponse::default() }
    })
}

/// Returns the response to a request that is rejected as a whole. Version 0 has errors only for partitions.
fn failed(request: &ElectLeadersRequest, version: i16, code: ErrorCode, message: &str) -> ElectLeadersResponse {
    let error_code = code.number();
    let partition = |partition_id: &i32| PartitionResult {
        partition_id: *partition_id,
        error_code,
        error_message: Some(message.to_owned()),
    };
    let topics = request.topic_partitions.iter().flatten().map(|named| ReplicaElectionResult {
        topic: named.topic.clone(),
        partition_result: named.partitions.iter().map(partition).collect(),
    });
    ElectLeadersResponse {
        error_code: if version > 0 { error_code } else { 0 },
        replica_election_results: topics.collect(),
        ..ElectLeadersResponse::default()
    }
}

/// Chooses the replica that should lead a partition, or returns why none is chosen.
fn choose_leader(
    shell: &Shell,
    image: &Image,
    topic: &str,
    index: i32,
    election: i8,
) -> Result<LeaderTransfer, ElectionError> {
    let topic = image.topic(topic).ok_or(UNKNOWN)?;
    let partition = image.partition(topic.id, index).ok_or(UNKNOWN)?;
    let leader = PartitionLeader::of(shell, topic, index);
    let first = partition.replicas.first().ok_or(UNKNOWN)?;
    if leader.error.is_none() && (election == UNCLEAN || leader.node_id == first.node_id) {
        return Err(NOT_NEEDED);
    }
    let to = |raft_id| LeaderTransfer { topic_id: topic.id.as_bytes().to_vec(), partition: index, raft_id };
    if election == UNCLEAN {
        let is_alive = |node_id| shell.node.is_alive(node_id);
        if partition.has_majority(is_alive) {
            return Err(HAS_MAJORITY);
        }
        return recoverable_replica(shell, partition).map(|replica| to(replica.raft_id)).ok_or(NO_LIVE_REPLICA);
    }
    if !shell.node.is_alive(first.node_id) {
        return Err(PREFERRED_OFFLINE);
    }
    if image.operations.mode(first.node_id) != Mode::Active {
        return Err(PREFERRED_DRAINED);
    }
    if shell.node.is_full(first.node_id) {
        return Err(PREFERRED_FULL);
    }
    if partition.joining.contains(&first.raft_id) {
        return Err(PREFERRED_BEHIND);
    }
    Ok(to(first.raft_id))
}

/// Lets each chosen replica continue alone, and waits until it leads.
async fn recover(shell: &Arc<Shell>, chosen: Vec<LeaderTransfer>, deadline: Instant) {
    for LeaderTransfer { topic_id, partition, raft_id } in &chosen {
        let topic_id = Uuid::from_slice(topic_id).unwrap_or_default();
        let request = Request::RecoverPartition { topic_id, partition: *partition, raft_id: *raft_id };
        let mut actions = Actions::default();
        let reply = shell.ask_controller(request, deadline.saturating_duration_since(Instant::now()), &mut actions);
        actions.run(&shell.notifiers);
        match reply.await {
            Ok(Reply::Accepted) => {}
            rejected => {
                tracing::warn!(%topic_id, partition, ?rejected, "the controller rejected the recovery of a partition")
            }
        }
    }
    let done = shell.node.when(move |node| chosen.iter().all(|election| is_done(node, election)));
    // Partitions whose replica does not lead by then get an error in the response.
    drop(tokio::time::timeout_at(deadline, done).await);
}

/// Asks the leaders to transfer leadership, until all have done so or the deadline has passed.
async fn transfer_leadership(shell: &Shell, mut handovers: Vec<LeaderTransfer>, deadline: Instant) {
    loop {
        handovers.retain(|handover| !is_done(&shell.node, handover));
        if handovers.is_empty() || Instant::now() >= deadline {
            return;
        }
        ask(shell, &handovers);
        let waited_for = handovers.clone();
        let done = shell.node.when(move |node| waited_for.iter().all(|handover| is_done(node, handover)));
        // Ask the remaining leaders again.
        drop(tokio::time::timeout_at(deadline.min(Instant::now() + RETRY_INTERVAL), done).await);
    }
}

fn ask(shell: &Shell, handovers: &[LeaderTransfer]) {
    let mut actions = Actions::default();
    shell.node.request_leader_transfers(handovers.to_vec(), &mut actions);
    actions.run(&shell.notifiers);
}

fn is_done(node: &Node, handover: &LeaderTransfer) -> bool {
    let leader = node.leader(Uuid::from_slice(&handover.topic_id).unwrap_or_default(), handover.partition);
    leader.is_some_and(|leader| leader.node_id == ReplicaId::from_raft_id(handover.raft_id).node_id)
}

impl ChangeRequest for ElectLeadersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let detail =
            if self.election_type == 0 { "elect preferred leaders" } else { "elect leaders that may lack records" };
        let named = self.topic_partitions.iter().flatten();
        let named = named.map(|named_topic| {
            change(topic_resource(&named_topic.topic), detail, response.map(|response| response.error_code))
        });
        let all = self
            .topic_partitions
            .is_none()
            .then(|| change("cluster", detail, response.map(|response| response.error_code)));
        named.chain(all).collect()
    }
}
