//! Replies and replicas as text.

use std::fmt::Write as _;

use highwater_core::controller::Reply;
use highwater_core::controller::image::{Partition, ReplicaId};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ListPartitionReassignmentsResponse;
use highwater_protocol::message::delete_acls_response::DeleteAclsFilterResult;
use highwater_protocol::message::import_users_response::ImportUsersResult;
use highwater_protocol::scram::ImportOutcome;

/// `[node/number ...]`, followed by the replicas that join and leave.
pub(crate) fn replicas_text(partition: &Partition) -> String {
    let listed = |what: &str, replicas: Vec<ReplicaId>| {
        let all: Vec<String> = replicas.iter().map(|one| format!("{}/{}", one.node_id, one.number())).collect();
        if all.is_empty() { String::new() } else { format!("{what}[{}]", all.join(" ")) }
    };
    let joining = partition.joining.iter().map(|raft_id| ReplicaId::from_raft_id(*raft_id)).collect();
    let leaving = partition.leaving.iter().copied();
    let (lost, alive) = leaving.partition(|one| partition.lost.contains(&one.raft_id));
    let back = partition.log_ends.iter().map(|end| ReplicaId::from_raft_id(end.raft_id)).collect();
    let alone = partition.sole_voter.map(|alone| format!("alone[{}]", alone.term)).unwrap_or_default();
    let recovered = match (partition.recovers_from, partition.recovered_in_term) {
        (0, 0) => String::new(),
        (0, term) => format!("recovered[{term}]"),
        (raft_id, _) => listed("chosen", vec![ReplicaId::from_raft_id(raft_id)]),
    };
    let members = listed("", partition.replicas.clone()) + &listed("+", joining) + &listed("-", alive);
    members + &listed("lost", lost) + &listed("back", back) + &alone + &recovered
}

pub(crate) fn reassignments_text(response: &ListPartitionReassignmentsResponse) -> String {
    let mut out = String::new();
    for topic in &response.topics {
        for one in &topic.partitions {
            let (name, index) = (&topic.name, one.partition_index);
            let (adding, removing) = (&one.adding_replicas, &one.removing_replicas);
            writeln!(out, "{name}-{index} {:?} adding {adding:?} removing {removing:?}", one.replicas).expect("prints");
        }
    }
    if out.is_empty() { "none\n".to_owned() } else { out }
}

/// One line for each topic or resource. Long names are shown by their length, and long messages are cut.
pub(crate) fn reply_text(reply: &Reply) -> String {
    let short = |name: &str| if name.len() > 40 { format!("<{} bytes>", name.len()) } else { name.to_owned() };
    let line = |name: &str, code: i16, message: Option<&str>| {
        let code = ErrorCode::from_number(code);
        let message = message.map(|message| message.replace(name, &short(name))).filter(|message| !message.is_empty());
        let message = message.map_or_else(String::new, |message| match message.get(..500) {
            Some(beginning) => format!(": {}... ({} bytes)", &beginning[..40], message.len()),
            None => format!(": {message}"),
        });
        format!("{} {code:?}{message}\n", if name.is_empty() { "''".to_owned() } else { short(name) })
    };
    match reply {
        Reply::Registered { .. } => "registered\n".to_owned(),
        Reply::Rejected { code, message } => format!("{code:?}: {message}\n"),
        Reply::Fenced => "fenced\n".to_owned(),
        Reply::Accepted => "accepted\n".to_owned(),
        Reply::ProducerIds(first) => format!("producer ids from {first}\n"),
        Reply::CreateTopics(response) => response
            .topics
            .iter()
            .map(|topic| match topic.error_code {
                0 => {
                    let own = topic.configs.iter().flatten().filter(|config| config.config_source == 1);
                    let own: String = own
                        .map(|config| format!(" {}={}", config.name, config.value.as_deref().unwrap_or("null")))
                        .collect();
                    let (name, id) = (short(&topic.name), topic.topic_id.as_u128());
                    let (partitions, replicas) = (topic.num_partitions, topic.replication_factor);
                    format!("{name} id {id}, {partitions} partitions, {replicas} replicas{own}\n")
                }
                code => line(&topic.name, code, topic.error_message.as_deref()),
            })
            .collect(),
        Reply::DeleteTopics(response) => response
            .responses
            .iter()
            .map(|topic| {
                let name = topic.name.clone().unwrap_or_else(|| "-".to_owned());
                let id = topic.topic_id.as_u128();
                line(&format!("{name} id {id}"), topic.error_code, topic.error_message.as_deref())
            })
            .collect(),
        Reply::CreatePartitions(response) => response
            .results
            .iter()
            .map(|topic| line(&topic.name, topic.error_code, topic.error_message.as_deref()))
            .collect(),
        Reply::AlterConfigs(response) => response
            .responses
            .iter()
            .map(|one| line(&one.resource_name, one.error_code, one.error_message.as_deref()))
            .collect(),
        Reply::IncrementalAlterConfigs(response) => response
            .responses
            .iter()
            .map(|one| line(&one.resource_name, one.error_code, one.error_message.as_deref()))
            .collect(),
        Reply::AlterPartitionReassignments(response) => {
            let all = response.responses.iter().flat_map(|topic| {
                topic.partitions.iter().map(move |one| {
                    let name = format!("{}-{}", topic.name, one.partition_index);
                    line(&name, one.error_code, one.error_message.as_deref())
                })
            });
            all.collect()
        }
        Reply::UnregisterBroker(response) => line("broker", response.error_code, response.error_message.as_deref()),
        Reply::UpdateFeatures(response) => {
            let names: Vec<&str> = response.results.iter().map(|one| one.feature.as_str()).collect();
            line(&format!("[{}]", names.join(" ")), response.error_code, response.error_message.as_deref())
        }
        Reply::CreateAcls(response) => {
            response.results.iter().map(|one| line("acl", one.error_code, one.error_message.as_deref())).collect()
        }
        Reply::DeleteAcls(response) => {
            let result = |one: &DeleteAclsFilterResult| {
                let found = format!("{} acls", one.matching_acls.len());
                line(&found, one.error_code, one.error_message.as_deref())
            };
            response.filter_results.iter().map(result).collect()
        }
        Reply::AlterQuotas(response) => {
            response.entries.iter().map(|one| line("quota", one.error_code, one.error_message.as_deref())).collect()
        }
        Reply::ImportUsers(response) if response.error_code != 0 => {
            line("users", response.error_code, response.error_message.as_deref())
        }
        Reply::ImportUsers(response) => {
            let result = |one: &ImportUsersResult| match ImportOutcome::from_number(one.outcome) {
                Some(outcome) => format!("{} {}\n", one.name, outcome.name()),
                None => line(&one.name, one.error_code, one.error_message.as_deref()),
            };
            response.results.iter().map(result).collect()
        }
        Reply::AlterCredentials(response) => {
            response.results.iter().map(|one| line(&one.user, one.error_code, one.error_message.as_deref())).collect()
        }
    }
}
