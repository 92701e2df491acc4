//! ShareGroupHeartbeat, ShareGroupDescribe: members join, get partitions, and leave.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{ShareGroupDescribeRequest, ShareGroupHeartbeatRequest};

use super::{HEARTBEAT, LEAVE, assigned, configured, emptied, heartbeat, join, reading};
use crate::scenarios::groups::{consumer, simple, stable};
use crate::scenarios::{Scenario, UNKNOWN, long_name};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 7] = [
    Scenario { key: ApiKey::ShareGroupHeartbeat, name: "rejected", run: rejected },
    Scenario { key: ApiKey::ShareGroupHeartbeat, name: "other-types", run: other_types },
    Scenario { key: ApiKey::ShareGroupHeartbeat, name: "first", run: first },
    Scenario { key: ApiKey::ShareGroupHeartbeat, name: "epochs", run: epochs },
    Scenario { key: ApiKey::ShareGroupHeartbeat, name: "several", run: several },
    Scenario { key: ApiKey::ShareGroupDescribe, name: "described", run: described },
    Scenario { key: ApiKey::ShareGroupDescribe, name: "absent", run: absent },
];

fn rejected(side: &mut Side) {
    let group = configured(side, "g", &[]);
    let joining = join(&group, "m-a", &[UNKNOWN]);

    side.case("group-without-name", &join("", "m-a", &[UNKNOWN]));
    side.case("group-of-spaces", &join("  ", "m-a", &[UNKNOWN]));
    side.case("member-without-id", &join(&group, "", &[UNKNOWN]));
    side.case("member-of-spaces", &join(&group, " ", &[UNKNOWN]));
    side.case("member-of-37", &join(&group, &long_name(37), &[UNKNOWN]));
    side.case("member-without-id-leaves", &heartbeat(&group, "", LEAVE));
    for (name, rack) in [("rack-without-name", ""), ("rack-of-spaces", "  ")] {
        side.case(name, &ShareGroupHeartbeatRequest { rack_id: Some(rack.to_owned()), ..joining.clone() });
    }
    side.case("no-subscription", &heartbeat(&group, "m-a", 0));
    side.case("no-topics", &join(&group, "m-a", &[]));
    for epoch in [-2, i32::MIN] {
        side.case(&format!("epoch-{epoch}"), &heartbeat(&group, "m-a", epoch));
    }

    let absent = configured(side, "absent", &[]);
    side.case("absent-group", &heartbeat(&absent, "m-a", 1));
    side.case("leaves-absent-group", &heartbeat(&absent, "m-a", LEAVE));
}

fn other_types(side: &mut Side) {
    let classic = stable(side, "classic", None);
    side.case("classic", &join(classic.group(), "m-a", &[UNKNOWN]));
    side.case("leaves-classic", &heartbeat(classic.group(), "m-a", LEAVE));

    let offsets_only = simple(side, "simple");
    side.case("offsets-only", &join(&offsets_only, "m-a", &[UNKNOWN]));

    let topic = consumer::known(side, "t", 1);
    let consumers = consumer::alone(side, "consumers", &topic);
    side.case("consumer", &join(&consumers, "m-a", &[UNKNOWN]));
}

fn first(side: &mut Side) {
    let topic = consumer::known(side, "t", 2);
    let group = configured(side, "g", &[("share.heartbeat.interval.ms", "7000")]);

    side.case("unknown-topic", &join(&group, &long_name(36), &[UNKNOWN]));
    side.case("illegal-topic", &join(&group, "m-b", &["a/b"]));
    side.case("new-topic", &join(&group, "m-a", &[&topic.name]));
}

fn epochs(side: &mut Side) {
    let topic = side.make("t", 2, &[]);
    let group = configured(side, "g", &[]);
    let previous = assigned(side, &group, "m-a", &[&topic]);

    side.case("same", &heartbeat(&group, "m-a", previous));
    let with_topics = ShareGroupHeartbeatRequest { member_epoch: previous, ..join(&group, "m-a", &[&topic.name]) };
    side.case("same-topics", &with_topics);
    side.case(
        "with-rack",
        &ShareGroupHeartbeatRequest { rack_id: Some("r".to_owned()), ..heartbeat(&group, "m-a", previous) },
    );

    let more = ShareGroupHeartbeatRequest { member_epoch: previous, ..join(&group, "m-a", &[&topic.name, UNKNOWN]) };
    let current = side.case("more-topics", &more).expect("an answer").member_epoch;
    side.case("previous", &heartbeat(&group, "m-a", previous));
    side.case("current", &heartbeat(&group, "m-a", current));
    side.case("next", &heartbeat(&group, "m-a", current + 1));
    side.case("unknown-member", &heartbeat(&group, "m-z", current));
    side.case("unknown-member-leaves", &heartbeat(&group, "m-z", LEAVE));

    let again = side.case("joins-again", &join(&group, "m-a", &[&topic.name])).expect("an answer").member_epoch;
    side.case("too-old", &heartbeat(&group, "m-a", previous));
    side.case("no-topics", &ShareGroupHeartbeatRequest { member_epoch: again, ..join(&group, "m-a", &[]) });
    side.case("leaves", &heartbeat(&group, "m-a", LEAVE));
    side.case("has-left", &heartbeat(&group, "m-a", again));
    side.case("leaves-again", &heartbeat(&group, "m-a", LEAVE));
}

/// With one partition, every assignor gives it to all members.
fn several(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let group = configured(side, "g", &[]);
    let epoch = assigned(side, &group, "m-a", &[&topic]);

    side.case("alone", &heartbeat(&group, "m-a", epoch));
    side.case("second", &join(&group, "m-b", &[&topic.name]));
    side.case("third", &join(&group, "m-c", &[&topic.name]));
    let epoch = side.case("first-follows", &heartbeat(&group, "m-a", epoch)).expect("an answer").member_epoch;
    side.case("second-leaves", &heartbeat(&group, "m-b", LEAVE));
    side.case("first-follows-again", &heartbeat(&group, "m-a", epoch));
}

fn describe(groups: &[&str]) -> ShareGroupDescribeRequest {
    let group_ids = groups.iter().map(|group| (*group).to_owned()).collect();
    ShareGroupDescribeRequest { group_ids, include_authorized_operations: false }
}

fn described(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let group = reading(side, "g", &topic, &[]);
    side.know_member("m-a");
    side.know_member("m-b");

    side.case("one-member", &describe(&[&group]));
    side.case(
        "with-operations",
        &ShareGroupDescribeRequest { include_authorized_operations: true, ..describe(&[&group]) },
    );
    side.case("twice", &describe(&[&group, &group]));

    let second = ShareGroupHeartbeatRequest { rack_id: Some("r".to_owned()), ..join(&group, "m-b", &[&topic.name]) };
    side.setup(&second, HEARTBEAT);
    side.case("two-members", &describe(&[&group]));
}

fn absent(side: &mut Side) {
    let absent = configured(side, "absent", &[]);
    side.case("none", &describe(&[]));
    side.case("absent", &describe(&[&absent]));
    side.case("without-name", &describe(&[""]));

    let classic = stable(side, "classic", None);
    side.case("classic", &describe(&[classic.group()]));

    let topic = side.make("t", 1, &[]);
    let group = emptied(side, "emptied", &topic);
    side.case("emptied-and-absent", &describe(&[&group, &absent]));
}
