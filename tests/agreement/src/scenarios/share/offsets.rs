//! DescribeShareGroupOffsets, AlterShareGroupOffsets, DeleteShareGroupOffsets.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_protocol::message::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest,
};

use super::consumer::{ACCEPT, Consumer, FINAL, REJECT};
use super::{FROM_EARLIEST, assigned, configured, emptied, filled, leave, reading};
use crate::scenarios::groups::simple;
use crate::scenarios::{Scenario, UNKNOWN};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 5] = [
    Scenario { key: ApiKey::DescribeShareGroupOffsets, name: "absent", run: absent },
    Scenario { key: ApiKey::DescribeShareGroupOffsets, name: "progress", run: progress },
    Scenario { key: ApiKey::AlterShareGroupOffsets, name: "rejected", run: alter_rejected },
    Scenario { key: ApiKey::AlterShareGroupOffsets, name: "altered", run: altered },
    Scenario { key: ApiKey::DeleteShareGroupOffsets, name: "deleted", run: deleted },
];

fn describe(group: &str, topics: Option<&[(&str, &[i32])]>) -> DescribeShareGroupOffsetsRequest {
    let topic = |(name, partitions): &(&str, &[i32])| DescribeShareGroupOffsetsRequestTopic {
        topic_name: (*name).to_owned(),
        partitions: partitions.to_vec(),
    };
    let topics = topics.map(|topics| topics.iter().map(topic).collect());
    DescribeShareGroupOffsetsRequest {
        groups: vec![DescribeShareGroupOffsetsRequestGroup { group_id: group.to_owned(), topics }],
    }
}

/// Each start is a topic, a partition and an offset.
fn alter(group: &str, starts: &[(&str, i32, i64)]) -> AlterShareGroupOffsetsRequest {
    let topic = |(name, partition, offset): &(&str, i32, i64)| AlterShareGroupOffsetsRequestTopic {
        topic_name: (*name).to_owned(),
        partitions: vec![AlterShareGroupOffsetsRequestPartition { partition_index: *partition, start_offset: *offset }],
    };
    AlterShareGroupOffsetsRequest {
        group_id: group.to_owned(),
        topics: starts.iter().map(topic).collect(),
        ..Default::default()
    }
}

fn delete(group: &str, topics: &[&str]) -> DeleteShareGroupOffsetsRequest {
    let topic = |name: &&str| DeleteShareGroupOffsetsRequestTopic { topic_name: (*name).to_owned() };
    DeleteShareGroupOffsetsRequest { group_id: group.to_owned(), topics: topics.iter().map(topic).collect() }
}

fn observe_offsets(side: &mut Side, case: &str, group: &str) {
    let answer = side.setup(&describe(group, None), 1);
    side.observe(case, &answer);
}

fn absent(side: &mut Side) {
    let topic = filled(side, "t", &[3]);
    let absent = configured(side, "absent", &[]);
    side.case("no-groups", &DescribeShareGroupOffsetsRequest::default());
    side.case("group-without-name", &describe("", None));
    side.case("absent-group", &describe(&absent, None));
    side.case("absent-group-with-topic", &describe(&absent, Some(&[(&topic.name, &[0])])));

    let classic = simple(side, "classic");
    side.case("classic", &describe(&classic, None));
    side.case("classic-with-topic", &describe(&classic, Some(&[(&topic.name, &[0])])));

    let group = reading(side, "g", &topic, &[]);
    let other = filled(side, "u", &[1]);
    side.case("not-begun", &describe(&group, None));
    side.case("no-topics", &describe(&group, Some(&[])));
    side.case("no-partitions", &describe(&group, Some(&[(&topic.name, &[])])));
    side.case("unknown-topic", &describe(&group, Some(&[(UNKNOWN, &[0])])));
    side.case("unknown-partition", &describe(&group, Some(&[(&topic.name, &[1])])));
    side.case("not-subscribed", &describe(&group, Some(&[(&other.name, &[0])])));
}

fn progress(side: &mut Side) {
    let topic = filled(side, "t", &[5, 5]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    consumer.take(side);

    consumer.settle(side, &[(2, 3, &[ACCEPT, REJECT])]);
    side.case("finished-after-the-start", &describe(&group, None));
    consumer.settle(side, &[(0, 1, &[ACCEPT])]);
    side.case("start-moved", &describe(&group, Some(&[(&topic.name, &[0])])));
    consumer.settle(side, &[(4, 9, &[ACCEPT])]);
    side.case("all-finished", &describe(&group, None));
}

fn alter_rejected(side: &mut Side) {
    let topic = filled(side, "t", &[3]);
    let start = [(topic.name.as_str(), 0, 1)];
    side.case("group-without-name", &alter("", &start));
    let classic = simple(side, "classic");
    side.case("classic", &alter(&classic, &start));

    let group = reading(side, "g", &topic, &[]);
    side.case("with-a-member", &alter(&group, &start));
    leave(side, &group, "m-a");
    side.case("no-topics", &alter(&group, &[]));
    side.case("unknown-topic", &alter(&group, &[(UNKNOWN, 0, 1)]));
    side.case("unknown-partition", &alter(&group, &[(&topic.name, 1, 1)]));
    side.case("negative-partition", &alter(&group, &[(&topic.name, -1, 1)]));
    side.case("good-and-unknown", &alter(&group, &[start[0], (UNKNOWN, 0, 1)]));
    observe_offsets(side, "the-good-one-counts", &group);
    for offset in [100, -1, -2] {
        side.case(&format!("offset-{offset}"), &alter(&group, &[(&topic.name, 0, offset)]));
        observe_offsets(side, &format!("after-offset-{offset}"), &group);
    }
}

fn altered(side: &mut Side) {
    let topic = filled(side, "t", &[3, 3]);
    let group = configured(side, "g", &[]);
    side.case("creates-the-group", &alter(&group, &[(&topic.name, 0, 4)]));
    observe_offsets(side, "of-the-new-group", &group);

    assigned(side, &group, "m-a", &[&topic]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    let answer = side.setup(&consumer.fetch(), 1);
    side.observe("begins-there", &answer);
    consumer.at(FINAL).settle(side, &[(4, 5, &[ACCEPT])]);
    leave(side, &group, "m-a");

    side.case("moves-back", &alter(&group, &[(&topic.name, 0, 0)]));
    observe_offsets(side, "after-moving-back", &group);
}

fn deleted(side: &mut Side) {
    let (topic, other) = (filled(side, "t", &[3]), filled(side, "u", &[1]));
    side.case("group-without-name", &delete("", &[&topic.name]));
    let absent = configured(side, "absent", &[]);
    side.case("absent-group", &delete(&absent, &[&topic.name]));
    let classic = simple(side, "classic");
    side.case("classic", &delete(&classic, &[&topic.name]));
    let busy = reading(side, "busy", &topic, &[]);
    side.case("with-a-member", &delete(&busy, &[&topic.name]));

    let group = emptied(side, "g", &topic);
    side.case("no-topics", &delete(&group, &[]));
    side.case("unknown-topic", &delete(&group, &[UNKNOWN]));
    side.case("never-read", &delete(&group, &[&other.name]));
    side.case("good-and-unknown", &delete(&group, &[&topic.name, UNKNOWN]));
    observe_offsets(side, "nothing-is-left", &group);
    side.case("again", &delete(&group, &[&topic.name]));
}
