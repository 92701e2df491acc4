//! Share groups as the keys of other groups see them.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, ListGroupsRequest,
};

use super::{configured, emptied, filled, find_share_coordinator, reading};
use crate::scenarios::groups::{Member, consumer, heartbeat, join, membership, offsets, sync};
use crate::scenarios::{Scenario, transactions};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 14] = [
    Scenario { key: ApiKey::FindCoordinator, name: "share", run: found },
    Scenario { key: ApiKey::ListGroups, name: "share", run: listed },
    Scenario { key: ApiKey::DeleteGroups, name: "share", run: deleted },
    foreign(ApiKey::DescribeGroups),
    foreign(ApiKey::ConsumerGroupDescribe),
    foreign(ApiKey::ConsumerGroupHeartbeat),
    foreign(ApiKey::JoinGroup),
    foreign(ApiKey::SyncGroup),
    foreign(ApiKey::Heartbeat),
    foreign(ApiKey::LeaveGroup),
    foreign(ApiKey::OffsetCommit),
    foreign(ApiKey::OffsetFetch),
    foreign(ApiKey::OffsetDelete),
    foreign(ApiKey::TxnOffsetCommit),
];

const fn foreign(key: ApiKey) -> Scenario {
    Scenario { key, name: "share", run: ask_foreign }
}

/// Sends a request that is meant for another type of group.
fn ask_foreign(side: &mut Side) {
    const CASE: &str = "empty-group";
    let version = side.version;
    let topic = filled(side, "t", &[]);
    let group = emptied(side, "g", &topic);
    let member = Member::new(&group, "m-a", 1);

    match side.key() {
        ApiKey::DescribeGroups => {
            side.case(CASE, &DescribeGroupsRequest { groups: vec![group], ..Default::default() });
        }
        ApiKey::ConsumerGroupDescribe => {
            side.case(CASE, &ConsumerGroupDescribeRequest { group_ids: vec![group], ..Default::default() });
        }
        ApiKey::ConsumerGroupHeartbeat => drop(side.case(CASE, &consumer::first(&group, "m-a", &[&topic.name]))),
        ApiKey::JoinGroup => drop(side.case(CASE, &join(&group, ""))),
        ApiKey::SyncGroup => drop(side.case(CASE, &sync(&member, &[]))),
        ApiKey::Heartbeat => {
            side.case(CASE, &heartbeat(&member));
        }
        ApiKey::LeaveGroup => drop(side.case(CASE, &membership::leave(version, &group, &[("m-a", None)]))),
        ApiKey::OffsetCommit => {
            side.case(CASE, &offsets::commit(&group, vec![offsets::to(version, &topic, vec![offsets::offset(0, 1)])]));
        }
        ApiKey::OffsetFetch => {
            side.case(CASE, &offsets::fetch(version, &group, Some(vec![offsets::wanted(version, &topic, &[0])])));
        }
        ApiKey::OffsetDelete => drop(side.case(CASE, &offsets::delete(&group, &[(&topic.name, &[0])]))),
        ApiKey::TxnOffsetCommit => transactions::commit_case(side, CASE, &group, &topic),
        key => unreachable!("{} has no such scenario", key.name()),
    }
}

fn found(side: &mut Side) {
    let group = configured(side, "g", &[]);
    side.case("share-coordinator", &find_share_coordinator(&group));
    let malformed = FindCoordinatorRequest { coordinator_keys: vec![group.clone()], ..find_share_coordinator(&group) };
    side.case("malformed-key", &malformed);
}

fn listed(side: &mut Side) {
    let topic = filled(side, "t", &[]);
    reading(side, "stable", &topic, &[]);
    emptied(side, "emptied", &topic);
    let of = |states: &[&str], types: &[&str]| ListGroupsRequest {
        states_filter: states.iter().map(|state| (*state).to_owned()).collect(),
        types_filter: types.iter().map(|kind| (*kind).to_owned()).collect(),
    };

    side.case("all", &of(&[], &[]));
    for state in ["Stable", "empty", "Dead"] {
        side.case(&format!("state-{state}"), &of(&[state], &[]));
    }
    for kind in ["share", "SHARE", "consumer"] {
        side.case(&format!("type-{kind}"), &of(&[], &[kind]));
    }
}

fn deleted(side: &mut Side) {
    let of = |group: &str| DeleteGroupsRequest { groups_names: vec![group.to_owned()] };
    let topic = filled(side, "t", &[]);

    let group = reading(side, "stable", &topic, &[]);
    side.case("stable", &of(&group));
    let group = emptied(side, "emptied", &topic);
    side.case("emptied", &of(&group));
    side.case("again", &of(&group));
}
