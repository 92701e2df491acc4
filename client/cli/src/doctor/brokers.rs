//! The brokers of the cluster: their advertised addresses, their versions, their memory, and the controller's clock.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::FORMATS;
use highwater_client::internal::Prober;
use highwater_client::{Broker, ErrorCode};
use highwater_common::health::{MIXED_RELEASES, MIXED_RELEASES_ADVICE, Problem, addresses};
use highwater_common::wording;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::describe_quorum_request::{PartitionData, TopicData};
use highwater_protocol::message::{ApiVersionsRequest, DescribeNodesRequest, DescribeQuorumRequest};

use super::address::{self, Reached};
use super::finding::{Check, Finding, Outcome};
use crate::now_ms;

/// The requests that a producer and a consumer in a group need.
const NEEDED: [ApiKey; 7] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::OffsetFetch,
    ApiKey::OffsetCommit,
];
/// The clock skew from which `doctor` warns, in seconds: the default of `sasl.oauthbearer.clock.skew.seconds`.
const NOTABLE_SKEW_S: i64 = 30;
/// How far a timestamp may be ahead: the default of `message.timestamp.after.max.ms`.
const REJECTED_SKEW_S: i64 = 3600;
const ADVERTISE: &str = "Clients connect to the address that a node advertises. If this one runs, give it one that this host \
                         reaches: --advertise, or --external (HIGHWATER_EXTERNAL) for clients outside its network";

/// The brokers that accept this client at their advertised addresses, by id.
pub(super) type ReachedBrokers = BTreeMap<i32, Reached>;

/// Checks that all bootstrap addresses belong to the same cluster.
pub(super) fn one_cluster(bootstrap: &[Reached]) -> Option<Finding> {
    let first = bootstrap.first()?;
    let other = bootstrap.iter().find(|other| other.metadata.cluster_id != first.metadata.cluster_id)?;
    let text = format!("{} and {} belong to different clusters", first.address, other.address);
    let advice = "Remove one of them. If they should be one cluster, a node was first started without --nodes";
    Some(Finding::problem(Check::Cluster, text).advice(advice))
}

/// Connects to each broker at the address that it advertises.
pub(super) async fn advertised(
    prober: &Prober,
    first: &Reached,
    time_limit: Duration,
    findings: &mut Vec<Finding>,
) -> ReachedBrokers {
    let mut all = Vec::new();
    for listed in &first.metadata.brokers {
        all.push(Broker { id: listed.node_id, host: listed.host.clone(), port: listed.port, rack: None });
    }
    all.sort_by_key(|broker| broker.id);
    let id = first.metadata.cluster_id.as_deref().unwrap_or("without an id");
    let text = format!("cluster {id} lists {} for clients", wording::count(all.len(), "node"));
    findings.push(if first.metadata.controller_id < 0 || all.is_empty() {
        Finding::problem(Check::Cluster, format!("{text}, and has no controller"))
            .advice("See `highwater cluster health`")
    } else {
        Finding::ok(Check::Cluster, text)
    });
    let attempts = all.iter().map(|broker| async { address::reach(prober, &broker.address(), time_limit).await });
    let shared = addresses::shared(&all);
    let mut brokers = ReachedBrokers::new();
    for (broker, (steps, reached)) in all.iter().zip(join_all(attempts).await) {
        let finding = finding_for(broker, &shared, first, steps, reached.as_ref());
        if let Some(reached) = reached
            && finding.outcome != Outcome::Problem
        {
            brokers.insert(broker.id, reached);
        }
        findings.push(finding);
    }
    findings.extend(addresses::partly_loopback(&all).map(|text| Finding::warning(Check::Broker, text)));
    brokers
}

/// Summarizes the connection checks for one broker's advertised address in a single finding. `shared` has the
/// problems of addresses that several brokers advertise.
fn finding_for(
    broker: &Broker,
    shared: &[Problem],
    first: &Reached,
    steps: Vec<Finding>,
    reached: Option<&Reached>,
) -> Finding {
    let id = broker.id;
    let address = broker.address();
    let advertises = format!("node {id} advertises {address}");
    if let Some(problem) = shared.iter().find(|problem| problem.brokers.contains(&id)) {
        return address_problem(problem);
    }
    if reached.is_some_and(|reached| reached.metadata.cluster_id != first.metadata.cluster_id) {
        return address_problem(&addresses::of_other_cluster(broker));
    }
    let Some(step) = steps.into_iter().rfind(|step| step.outcome != Outcome::Ok) else {
        return Finding::ok(Check::Broker, format!("{advertises}, and accepts this client there"));
    };
    let is_loopback = addresses::is_loopback(broker);
    let aside = if is_loopback && !first.is_local { ", which is the client's own host" } else { "" };
    let advice = if matches!(step.step, Check::Name | Check::Port) { Some(ADVERTISE.to_owned()) } else { step.advice };
    Finding { step: Check::Broker, outcome: step.outcome, text: format!("{advertises}{aside}: {}", step.text), advice }
}

fn address_problem(problem: &Problem) -> Finding {
    Finding::problem(Check::Broker, problem.cause.clone()).advice(problem.advice.as_str())
}

/// Checks that the brokers have the requests that clients need, and run the same release.
pub(super) async fn versions(first: &Reached, brokers: &ReachedBrokers) -> Option<Finding> {
    let all: Vec<&Reached> = std::iter::once(first).chain(brokers.values()).collect();
    if let Some(error) = all.iter().find_map(|reached| NEEDED.iter().find_map(|key| reached.probe.version(*key).err()))
    {
        let advice =
            "Upgrade the older side. If this is the port of a controller of Apache Kafka, use that of a broker";
        return Some(Finding::problem(Check::Versions, error.to_string()).advice(advice));
    }
    let request = ApiVersionsRequest {
        client_software_name: "highwater".to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        ..ApiVersionsRequest::default()
    };
    // As in the first request of a connection: later versions may be newer than the broker.
    let answers = join_all(all.iter().map(|reached| reached.probe.call(&request, 3))).await;
    let mut releases = BTreeSet::new();
    for answer in answers.into_iter().flatten() {
        let formats = answer.supported_features.iter().find(|feature| feature.name == FORMATS);
        let keys: Vec<_> = answer.api_keys.iter().map(|key| (key.api_key, key.min_version, key.max_version)).collect();
        releases.insert((formats.map(|formats| formats.max_version), keys));
    }
    if releases.len() > 1 {
        return Some(Finding::warning(Check::Versions, MIXED_RELEASES.to_owned()).advice(MIXED_RELEASES_ADVICE));
    }
    let (_, keys) = releases.first()?;
    let mut ranges = Vec::new();
    for key in [ApiKey::Produce, ApiKey::Fetch, ApiKey::JoinGroup] {
        if let Some((_, low, high)) = keys.iter().find(|(number, ..)| *number == key.number()) {
            ranges.push(format!("{} {low}-{high}", key.name()));
        }
    }
    Some(Finding::ok(Check::Versions, format!("the nodes support what this client needs ({})", ranges.join(", "))))
}

/// Returns the brokers' warnings about low memory, which makes clients wait or closes their connections. Apache Kafka
/// has no such warnings, and no broker sends them to a client that may not describe the cluster.
pub(super) async fn memory(brokers: &ReachedBrokers) -> Vec<Finding> {
    let request = DescribeNodesRequest { only_warnings: true, ..Default::default() };
    let answers = join_all(brokers.values().map(|reached| reached.probe.call(&request, i16::MAX))).await;
    let warnings = answers.into_iter().flatten().flat_map(|answer| answer.warnings);
    warnings.filter(|text| text.contains("memory")).map(|text| Finding::warning(Check::Memory, text)).collect()
}

/// Compares this host's clock with the controller's, the only one that Kafka's protocol shows: the leader of its Raft group reports
/// the present as the time at which it heard from itself.
pub(super) async fn clock(first: &Reached) -> Finding {
    let partitions = vec![PartitionData { partition_index: 0 }];
    let topics = vec![TopicData { topic_name: "__cluster_metadata".to_owned(), partitions }];
    let before = now_ms();
    let answer = match first.probe.call(&DescribeQuorumRequest { topics }, i16::MAX).await {
        Ok(answer) => answer,
        Err(error) => return Finding::skipped(Check::Clock, error.to_string()),
    };
    let after = now_ms();
    let quorum = answer.topics.iter().flat_map(|topic| &topic.partitions).next();
    let leader =
        quorum.and_then(|quorum| quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id));
    let Some(leader) = leader.filter(|leader| leader.last_fetch_timestamp >= 0) else {
        let is_denied = answer.error_code == ErrorCode::ClusterAuthorizationFailed.number();
        let why = if is_denied { "this client may not describe the cluster" } else { "no controller answers" };
        return Finding::skipped(Check::Clock, format!("the clocks cannot be compared: {why}"));
    };
    let theirs = leader.last_fetch_timestamp;
    let ahead_s = theirs.clamp(before, after.max(before)).saturating_sub(theirs) / 1000;
    let direction = if ahead_s > 0 { "ahead of" } else { "behind" };
    let text = format!("this host's clock is {} s {direction} that of node {}", ahead_s.abs(), leader.replica_id);
    match ahead_s {
        REJECTED_SKEW_S.. => Finding::problem(Check::Clock, text)
            .advice("Synchronize both clocks. Topics reject records that are more than an hour ahead"),
        _ if ahead_s.abs() >= NOTABLE_SKEW_S => Finding::warning(Check::Clock, text)
            .advice("Synchronize both clocks. Retention, offsets by time, tokens and certificates depend on them"),
        _ => Finding::ok(
            Check::Clock,
            format!("this host and node {} agree within {NOTABLE_SKEW_S} s", leader.replica_id),
        ),
    }
}
