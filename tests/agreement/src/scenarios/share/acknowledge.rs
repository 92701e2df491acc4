//! Acknowledgements, in ShareFetch and in ShareAcknowledge: each type, and each mistake.

use highwater_protocol::api::ApiKey;

use super::consumer::{ACCEPT, Acknowledgement, Consumer, GAP, REJECT, RELEASE, RENEW, WITH_MODES};
use super::{FROM_EARLIEST, filled, reading};
use crate::scenarios::{Scenario, unknown_id};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 8] = [
    Scenario { key: ApiKey::ShareFetch, name: "types", run: types },
    Scenario { key: ApiKey::ShareAcknowledge, name: "types", run: types },
    Scenario { key: ApiKey::ShareFetch, name: "mistakes", run: mistakes },
    Scenario { key: ApiKey::ShareAcknowledge, name: "mistakes", run: mistakes },
    Scenario { key: ApiKey::ShareFetch, name: "states", run: states },
    Scenario { key: ApiKey::ShareAcknowledge, name: "states", run: states },
    Scenario { key: ApiKey::ShareFetch, name: "renewal", run: renewal },
    Scenario { key: ApiKey::ShareAcknowledge, name: "renewal", run: renewal },
];

/// Returns a consumer that holds offsets 0 to 9.
fn holding_ten(side: &mut Side, name: &str, settings: &[(&str, &str)]) -> Consumer {
    let topic = filled(side, &format!("t-{name}"), &[5, 5]);
    let group = reading(side, name, &topic, &[settings, &[FROM_EARLIEST]].concat());
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    consumer.take(side);
    consumer
}

fn types(side: &mut Side) {
    let mut consumer = holding_ten(side, "g", &[]);

    consumer.case(side, "none", &[]);
    consumer.case(side, "accept", &[(0, 0, &[ACCEPT])]);
    consumer.case(side, "reject", &[(1, 1, &[REJECT])]);
    consumer.case(side, "gap", &[(2, 2, &[GAP])]);
    consumer.case(side, "one-type-across-batches", &[(3, 5, &[ACCEPT])]);
    consumer.case(side, "one-type-each", &[(6, 9, &[RELEASE, ACCEPT, REJECT, RELEASE])]);
    side.case("released-come-again", &consumer.fetch());
    consumer.case(side, "two-batches", &[(6, 6, &[ACCEPT]), (9, 9, &[ACCEPT])]);
    side.case("nothing-left", &consumer.look());
}

fn mistakes(side: &mut Side) {
    let mut consumer = holding_ten(side, "g", &[]);
    let cases: [(&str, &[Acknowledgement<'_>]); 12] = [
        ("first-after-last", &[(1, 0, &[ACCEPT])]),
        ("descending", &[(3, 4, &[ACCEPT]), (0, 1, &[ACCEPT])]),
        ("overlapping", &[(0, 3, &[ACCEPT]), (2, 4, &[ACCEPT])]),
        ("no-type", &[(0, 1, &[])]),
        ("too-few-types", &[(0, 2, &[ACCEPT, ACCEPT])]),
        ("too-many-types", &[(0, 0, &[ACCEPT, ACCEPT])]),
        ("type-5", &[(0, 0, &[5])]),
        ("type-100", &[(0, 0, &[100])]),
        ("type--1", &[(0, 0, &[-1])]),
        ("renew-without-flag", &[(0, 0, &[RENEW])]),
        ("after-the-end", &[(10, 12, &[ACCEPT])]),
        ("good-then-after-the-end", &[(0, 4, &[ACCEPT]), (10, 12, &[ACCEPT])]),
    ];
    for (name, acknowledgements) in cases {
        consumer.case(side, name, acknowledgements);
    }
    consumer.case(side, "across-the-end", &[(5, 10, &[ACCEPT])]);
    consumer.case(side, "to-the-highest-offset", &[(5, i64::MAX, &[ACCEPT])]);
    consumer.case(side, "negative", &[(-2, -1, &[ACCEPT])]);

    let known = consumer.topic_id;
    consumer.partition = 1;
    consumer.case(side, "unknown-partition", &[(0, 0, &[ACCEPT])]);
    (consumer.topic_id, consumer.partition) = (unknown_id(), 0);
    consumer.case(side, "unknown-topic", &[(0, 0, &[ACCEPT])]);
    consumer.topic_id = filled(side, "u", &[1]).id;
    consumer.case(side, "topic-never-fetched", &[(0, 0, &[ACCEPT])]);

    consumer.topic_id = known;
    consumer.case(side, "nothing-has-changed", &[(0, 9, &[ACCEPT])]);
}

fn states(side: &mut Side) {
    let mut consumer = holding_ten(side, "g", &[]);
    let mut other = Consumer { member: Some("m-b".to_owned()), ..consumer.at(0) };
    side.setup(&other.look(), 1);

    other.case(side, "of-another-member", &[(0, 0, &[ACCEPT])]);
    consumer.settle(side, &[(2, 2, &[ACCEPT]), (3, 3, &[REJECT]), (4, 4, &[RELEASE])]);
    consumer.case(side, "accepted-twice", &[(2, 2, &[ACCEPT])]);
    consumer.case(side, "rejected-then-accepted", &[(3, 3, &[ACCEPT])]);
    consumer.case(side, "released-then-accepted", &[(4, 4, &[ACCEPT])]);
    consumer.case(side, "good-then-finished", &[(0, 1, &[ACCEPT]), (2, 2, &[ACCEPT])]);
    consumer.case(side, "good-ones-alone", &[(0, 1, &[ACCEPT])]);
    consumer.case(side, "below-the-start", &[(0, 1, &[ACCEPT])]);
    consumer.case(side, "released-below-the-start", &[(0, 1, &[RELEASE])]);
    consumer.case(side, "sharing-an-offset", &[(5, 6, &[ACCEPT]), (6, 7, &[ACCEPT])]);
}

fn renewal(side: &mut Side) {
    if side.version < WITH_MODES {
        return;
    }
    let mut consumer = holding_ten(side, "g", &[]);
    consumer.renewing_case(side, "renewed", &[(0, 9, &[RENEW])]);
    consumer.renewing_case(side, "mixed", &[(0, 2, &[RENEW, ACCEPT, RENEW])]);
    consumer.renewing_case(side, "finished", &[(1, 1, &[RENEW])]);
    consumer.renewing_case(side, "flag-without-renewal", &[(2, 2, &[ACCEPT])]);
    consumer.renewing_case(side, "flag-alone", &[]);
    consumer.case(side, "renewed-then-accepted", &[(0, 0, &[ACCEPT])]);

    let mut consumer = holding_ten(side, "off", &[("share.renew.acknowledge.enable", "false")]);
    consumer.renewing_case(side, "switched-off", &[(0, 0, &[RENEW])]);
}
