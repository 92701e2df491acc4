//! The arguments of a transcript's commands.

use std::collections::BTreeMap;

use highwater_core::controller::features::Supported;
use highwater_core::controller::image::ReplicaId;
use highwater_protocol::message::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use highwater_protocol::message::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use highwater_protocol::message::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use highwater_protocol::message::incremental_alter_configs_request::{
    AlterConfigsResource as IncrementalResource, AlterableConfig as IncrementalConfig,
};
use highwater_protocol::message::update_features_request::FeatureUpdateKey;

use crate::transcript::Command;

/// `feature=lowest-highest`. The default is what this release supports.
pub(crate) fn supported(part: &Command<'_>) -> Supported {
    let levels = part.words.iter().filter_map(|word| {
        let (name, levels) = word.split_once('=').filter(|(name, _)| name.contains(".version"))?;
        let (lowest, highest) = levels.split_once('-').expect("lowest-highest");
        Some((name.to_owned(), lowest.parse().expect("a level")..=highest.parse().expect("a level")))
    });
    let levels: BTreeMap<_, _> = levels.collect();
    if levels.is_empty() { Supported::default() } else { Supported(levels) }
}

/// `feature level`, with an optional upgrade type: `down`, `unsafe`, `flag` (as in version 0), or a number.
pub(crate) fn finalized(part: &Command<'_>) -> FeatureUpdateKey {
    let upgrade_type = match part.words.get(1) {
        None | Some(&"flag") => 1,
        Some(&"down") => 2,
        Some(&"unsafe") => 3,
        Some(number) => number.parse().expect("a type"),
    };
    FeatureUpdateKey {
        feature: part.name.to_owned(),
        max_version_level: part.words[0].parse().expect("a level"),
        allow_downgrade: part.has("flag"),
        upgrade_type,
    }
}

/// `topic 0=1,2 1=cancel`.
pub(crate) fn reassigned(part: &Command<'_>) -> ReassignableTopic {
    let partition = |(index, nodes): (&str, &str)| ReassignablePartition {
        partition_index: index.parse().expect("a partition"),
        replicas: (nodes != "cancel").then(|| brokers_of(nodes)),
    };
    let partitions = part.words.iter().filter_map(|word| word.split_once('=')).map(partition).collect();
    ReassignableTopic { name: part.name.to_owned(), partitions }
}

/// `node/number`.
pub(crate) fn raft_id(text: &str) -> u64 {
    let (node, number) = text.split_once('/').expect("node/number");
    ReplicaId::new(node.parse().expect("a node"), number.parse().expect("a number")).raft_id
}

/// `name partitions=3 replicas=1 at=0:1,2 set:key=value`. `''` is the empty name, `long` a name with 250 bytes.
pub(crate) fn creatable(part: &Command<'_>) -> CreatableTopic {
    let configs = part.words.iter().filter_map(|word| word.strip_prefix("set:")).map(|setting| {
        let (name, value) = setting.split_once('=').map_or((setting, None), |(name, value)| (name, Some(value)));
        CreatableTopicConfig { name: name.to_owned(), value: value.map(str::to_owned) }
    });
    let assignments: Vec<CreatableReplicaAssignment> = part
        .words
        .iter()
        .filter_map(|word| word.strip_prefix("at="))
        .map(|assignment| {
            let (index, brokers) = assignment.split_once(':').expect("partition:brokers");
            CreatableReplicaAssignment {
                partition_index: index.parse().expect("a partition"),
                broker_ids: brokers_of(brokers),
            }
        })
        .collect();
    let default = if assignments.is_empty() { 1 } else { -1 };
    CreatableTopic {
        name: name_of(part.name),
        num_partitions: i32::try_from(part.number("partitions").unwrap_or(default)).expect("a count"),
        replication_factor: i16::try_from(part.number("replicas").unwrap_or(default)).expect("a count"),
        assignments,
        configs: configs.collect(),
    }
}

pub(crate) fn growing(part: &Command<'_>) -> CreatePartitionsTopic {
    let assignment = |brokers: &str| CreatePartitionsAssignment { broker_ids: brokers_of(brokers) };
    let given: Vec<_> = part.words.iter().filter_map(|word| word.strip_prefix("at=")).map(assignment).collect();
    CreatePartitionsTopic {
        name: part.name.to_owned(),
        count: i32::try_from(part.number("count").expect("a count")).expect("a count"),
        assignments: (!given.is_empty() || part.has("none")).then_some(given),
    }
}

pub(crate) fn brokers_of(list: &str) -> Vec<i32> {
    list.split(',').filter(|id| !id.is_empty()).map(|id| id.parse().expect("a broker")).collect()
}

pub(crate) fn name_of(name: &str) -> String {
    match name {
        "''" => String::new(),
        "longest" => "n".repeat(249),
        "long" => "n".repeat(250),
        name => name.to_owned(),
    }
}

/// `topic:name`, `broker:1`, `group:name`, `metrics:name`, or the number of a type.
pub(crate) fn resource_of(part: &Command<'_>) -> (i8, String) {
    let (kind, name) = part.name.split_once(':').expect("type:name");
    let kind = match kind {
        "topic" => 2,
        "broker" => 4,
        "metrics" => 16,
        "group" => 32,
        number => number.parse().expect("a type"),
    };
    (kind, name.to_owned())
}

pub(crate) fn value_of(value: &str) -> String {
    match value.strip_suffix("-bytes").and_then(|length| length.parse().ok()) {
        Some(length) => "v".repeat(length),
        None => value.to_owned(),
    }
}

pub(crate) fn replaced(part: &Command<'_>) -> AlterConfigsResource {
    let (resource_type, resource_name) = resource_of(part);
    let config = |word: &&str| {
        let (name, value) = word.split_once('=').map_or((*word, None), |(name, value)| (name, Some(value_of(value))));
        AlterableConfig { name: name.to_owned(), value }
    };
    let configs = part.words.iter().map(config).collect();
    AlterConfigsResource { resource_type, resource_name, configs }
}

pub(crate) fn changed(part: &Command<'_>) -> IncrementalResource {
    let (resource_type, resource_name) = resource_of(part);
    let config = |word: &&str| {
        let (operation, setting) = word.split_once(':').expect("operation:setting");
        let (name, value) =
            setting.split_once('=').map_or((setting, None), |(name, value)| (name, Some(value_of(value))));
        let config_operation = match operation {
            "set" => 0,
            "delete" => 1,
            "append" => 2,
            "subtract" => 3,
            number => number.parse().expect("an operation"),
        };
        IncrementalConfig { name: name.to_owned(), config_operation, value }
    };
    let configs = part.words.iter().map(config).collect();
    IncrementalResource { resource_type, resource_name, configs }
}
