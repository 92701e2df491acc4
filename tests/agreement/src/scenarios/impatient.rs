//! Requests to the controller whose timeout allows no time. Those about topics are in the scenarios of their keys.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::elect_leaders_request::TopicPartitions;
use highwater_protocol::message::{
    AlterPartitionReassignmentsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest,
};

use super::Scenario;
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 3] = [
    Scenario { key: ApiKey::ElectLeaders, name: "impatient", run: elect },
    Scenario { key: ApiKey::AlterPartitionReassignments, name: "impatient", run: reassign },
    Scenario { key: ApiKey::ListPartitionReassignments, name: "impatient", run: list },
];

const TIMEOUTS: [i32; 2] = [-1, 0];

fn elect(side: &mut Side) {
    let a = side.make("a", 1, &[]);
    for timeout_ms in TIMEOUTS {
        let topic_partitions = Some(vec![TopicPartitions { topic: a.name.clone(), partitions: vec![0] }]);
        let request = ElectLeadersRequest { topic_partitions, timeout_ms, ..Default::default() };
        side.case(&format!("timeout-{timeout_ms}"), &request);
    }
}

fn reassign(side: &mut Side) {
    use highwater_protocol::message::alter_partition_reassignments_request::{
        ReassignablePartition, ReassignableTopic,
    };
    let a = side.make("a", 1, &[]);
    for timeout_ms in TIMEOUTS {
        let partitions = vec![ReassignablePartition { partition_index: 0, replicas: Some(vec![1]) }];
        let topics = vec![ReassignableTopic { name: a.name.clone(), partitions }];
        let request = AlterPartitionReassignmentsRequest { topics, timeout_ms, ..Default::default() };
        side.case(&format!("timeout-{timeout_ms}"), &request);
    }
}

fn list(side: &mut Side) {
    for timeout_ms in TIMEOUTS {
        side.case(&format!("timeout-{timeout_ms}"), &ListPartitionReassignmentsRequest { timeout_ms, topics: None });
    }
}
