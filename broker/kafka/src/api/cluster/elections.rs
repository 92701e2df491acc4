//! ElectLeaders (key 43), versions 0 to 2: transfers leadership to preferred replicas.
//!
//! Version 1 added unclean elections: a partition that has lost most of its replicas continues with the first live one,
//! and with the records that this one has. Only this explicit request can make a replica lead that may lack committed
//! records.

use std::sync::Arc;
use std::time::Duration;

use highwater_core::controller::image::{Image, ReplicaId};
use highwater_core::controller::operations::Mode;
use highwater_core::controller::requests;
use highwater_features::server::Server;
use highwater_node::{LeaderTransfer, Node};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use highwater_protocol::message::{ElectLeadersRequest, ElectLeadersResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::{ByTopic, by_topic};
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::leaders::current::PartitionLeader;
use crate::api::leaders::leaderless::recoverable_replica;
use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;
/// Interval between requests to a leader that has not transferred its leadership yet.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Why a partition gets no new leader: Kafka's error code and a message.
type ElectionError = (ErrorCode, &'static str);
/// The replica that should lead a partition, or why none is chosen.
type Choice = Result<LeaderTransfer, ElectionError>;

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

    let topics = choose_leaders(&context.server, &request);
    let deadline = Instant::now() + request_timeout(request.timeout_ms).min(CONTROLLER_WAIT);
    let is_unclean = request.election_type == UNCLEAN;
    let owned_context = context.clone();
    context.respond_later(async move {
        let server = &owned_context.server;
        let choices = topics.iter().flat_map(|(_, _, partitions)| partitions);
        let transfers = choices.filter_map(|(_, choice)| choice.clone().ok()).collect();
        if is_unclean {
            recover(server, transfers, deadline).await;
            response(server.node(), topics, NOT_RECOVERED)
        } else {
            transfer_leadership(server, transfers, deadline).await;
            response(server.node(), topics, PREFERRED_BEHIND)
        }
    })
}

/// Builds the ElectLeaders response, with a result for each partition. A partition whose chosen replica is not the
/// leader yet gets the error `unfinished`.
fn response(node: &Node, topics: ByTopic<Choice>, unfinished: ElectionError) -> ElectLeadersResponse {
    let mut response = ElectLeadersResponse::default();
    for (topic, _, partitions) in topics {
        let mut partition_result = Vec::with_capacity(partitions.len());
        for (partition_id, choice) in partitions {
            partition_result.push(match choice {
                Ok(transfer) if is_done(node, &transfer) => {
                    PartitionResult { partition_id, error_code: 0, error_message: None }
                }
                Ok(_) => partition_failed(partition_id, unfinished),
                Err(error) => partition_failed(partition_id, error),
            });
        }
        response.replica_election_results.push(ReplicaElectionResult { topic, partition_result });
    }
    response
}

fn partition_failed(partition_id: i32, (code, message): (ErrorCode, &str)) -> PartitionResult {
    PartitionResult { partition_id, error_code: code.number(), error_message: Some(message.to_owned()) }
}

/// Returns the response to a request that is rejected as a whole. Version 0 has errors only for partitions.
fn failed(request: &ElectLeadersRequest, version: i16, code: ErrorCode, message: &str) -> ElectLeadersResponse {
    let mut response = ElectLeadersResponse::default();
    if version > 0 {
        response.error_code = code.number();
    }
    for named in request.topic_partitions.iter().flatten() {
        let partition_result = named.partitions.iter().map(|index| partition_failed(*index, (code, message))).collect();
        response.replica_election_results.push(ReplicaElectionResult { topic: named.topic.clone(), partition_result });
    }
    response
}

/// Chooses leaders for the partitions that a request names, or else for all that need one.
fn choose_leaders(server: &Server, request: &ElectLeadersRequest) -> ByTopic<Choice> {
    let image = server.image();
    if let Some(named) = &request.topic_partitions {
        let partitions = named.iter().flat_map(|named| named.partitions.iter().map(|index| (&named.topic, *index)));
        return choose_each(server, &image, partitions, request.election_type);
    }

    let all = image.topics().flat_map(|topic| (0..).zip(&topic.partitions).map(|(index, _)| (&topic.name, index)));
    let mut topics = choose_each(server, &image, all, request.election_type);
    // For requests about all partitions, Kafka lists only those that changed their leader.
    for (_, _, partitions) in &mut topics {
        partitions.retain(|(_, choice)| *choice != Err(NOT_NEEDED));
    }
    topics.retain(|(_, _, partitions)| !partitions.is_empty());
    topics
}

fn choose_each<'a>(
    server: &Server,
    image: &Image,
    partitions: impl Iterator<Item = (&'a String, i32)>,
    election: i8,
) -> ByTopic<Choice> {
    by_topic(partitions.map(|(topic, index)| {
        let choice = choose_leader(server, image, topic, index, election);
        (topic.clone(), Uuid::nil(), index, choice)
    }))
}

fn choose_leader(server: &Server, image: &Image, topic: &str, index: i32, election: i8) -> Choice {
    let topic = image.topic(topic).ok_or(UNKNOWN)?;
    let partition = image.partition(topic.id, index).ok_or(UNKNOWN)?;
    let leader = PartitionLeader::of(server, topic, index);
    let first = partition.replicas.first().ok_or(UNKNOWN)?;
    if leader.error.is_none() && (election == UNCLEAN || leader.node_id == first.node_id) {
        return Err(NOT_NEEDED);
    }

    let transfer_to = |raft_id| LeaderTransfer { topic_id: topic.id.as_bytes().to_vec(), partition: index, raft_id };
    if election == UNCLEAN {
        if partition.has_majority(|node_id| server.node().is_alive(node_id)) {
            return Err(HAS_MAJORITY);
        }
        let replica = recoverable_replica(server, partition).ok_or(NO_LIVE_REPLICA)?;
        return Ok(transfer_to(replica.raft_id));
    }

    // The first replica is the preferred one.
    if !server.node().is_alive(first.node_id) {
        return Err(PREFERRED_OFFLINE);
    }
    if image.operations.mode(first.node_id) != Mode::Active {
        return Err(PREFERRED_DRAINED);
    }
    if server.node().is_full(first.node_id) {
        return Err(PREFERRED_FULL);
    }
    if partition.joining.contains(&first.raft_id) {
        return Err(PREFERRED_BEHIND);
    }
    Ok(transfer_to(first.raft_id))
}

/// Runs an unclean election: makes each chosen replica the partition's only voter, and waits until it leads.
async fn recover(server: &Arc<Server>, chosen: Vec<LeaderTransfer>, deadline: Instant) {
    for LeaderTransfer { topic_id, partition, raft_id } in &chosen {
        let topic_id = Uuid::from_slice(topic_id).unwrap_or_default();
        let request = requests::RecoverPartition { topic_id, partition: *partition, raft_id: *raft_id };
        let reply = server.cluster().act(|actions| {
            server.cluster().ask_controller(request, deadline.saturating_duration_since(Instant::now()), actions)
        });
        match reply.await {
            Ok(Ok(())) => {}
            rejected => {
                tracing::warn!(%topic_id, partition, ?rejected, "the controller rejected the recovery of a partition")
            }
        }
    }
    let done = server.node().when(move |node| chosen.iter().all(|election| is_done(node, election)));
    // Partitions whose replica does not lead by then get an error in the response.
    drop(tokio::time::timeout_at(deadline, done).await);
}

/// Asks the leaders to transfer leadership, until all have done so or the deadline has passed.
async fn transfer_leadership(server: &Server, mut transfers: Vec<LeaderTransfer>, deadline: Instant) {
    loop {
        transfers.retain(|transfer| !is_done(server.node(), transfer));
        if transfers.is_empty() || Instant::now() >= deadline {
            return;
        }
        ask(server, &transfers);
        let waited_for = transfers.clone();
        let done = server.node().when(move |node| waited_for.iter().all(|transfer| is_done(node, transfer)));
        // Ask the remaining leaders again.
        drop(tokio::time::timeout_at(deadline.min(Instant::now() + RETRY_INTERVAL), done).await);
    }
}

fn ask(server: &Server, transfers: &[LeaderTransfer]) {
    server.cluster().act(|actions| server.node().request_leader_transfers(transfers.to_vec(), actions));
}

fn is_done(node: &Node, transfer: &LeaderTransfer) -> bool {
    let leader = node.leader(Uuid::from_slice(&transfer.topic_id).unwrap_or_default(), transfer.partition);
    leader.is_some_and(|leader| leader.node_id == ReplicaId::from_raft_id(transfer.raft_id).node_id)
}

impl ChangeRequest for ElectLeadersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let detail = if self.election_type == PREFERRED {
            "elect preferred leaders"
        } else {
            "elect leaders that may lack records"
        };
        let code = response.map(|response| response.error_code);
        match &self.topic_partitions {
            Some(topics) => {
                topics.iter().map(|named| change(topic_resource(&named.topic), detail, code)).collect::<Vec<_>>()
            }
            None => vec![change("cluster", detail, code)],
        }
    }
}
