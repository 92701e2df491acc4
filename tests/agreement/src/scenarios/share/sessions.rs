//! Share sessions: the checks of a whole request, epochs, and what the end of a session does to its locks.

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{ShareAcknowledgeRequest, ShareFetchRequest};

use super::consumer::{ACCEPT, Consumer, FINAL, WITH_MODES};
use super::{FROM_EARLIEST, filled, reading};
use crate::scenarios::{Scenario, long_name};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 8] = [
    Scenario { key: ApiKey::ShareFetch, name: "rejected", run: rejected },
    Scenario { key: ApiKey::ShareAcknowledge, name: "rejected", run: rejected },
    Scenario { key: ApiKey::ShareFetch, name: "epochs", run: epochs },
    Scenario { key: ApiKey::ShareAcknowledge, name: "epochs", run: epochs },
    Scenario { key: ApiKey::ShareFetch, name: "ended", run: ended },
    Scenario { key: ApiKey::ShareAcknowledge, name: "ended", run: ended },
    Scenario { key: ApiKey::ShareFetch, name: "remembered", run: remembered },
    Scenario { key: ApiKey::ShareFetch, name: "disconnected", run: disconnected },
];

fn rejected(side: &mut Side) {
    let topic = filled(side, "t", &[]);
    let group = reading(side, "g", &topic, &[]);
    let good = Consumer::new(&group, "m-a", &topic).at(1);
    let accepted = [(0, 0, &[ACCEPT][..])];

    for (name, group) in [("group-null", None), ("group-without-name", Some(String::new()))] {
        Consumer { group, ..good.clone() }.case(side, name, &accepted);
    }
    let members = [
        ("member-null", None),
        ("member-without-id", Some(String::new())),
        ("member-of-36", Some(long_name(36))),
        ("member-of-37", Some(long_name(37))),
    ];
    for (name, member) in members {
        Consumer { member, ..good.clone() }.case(side, name, &accepted);
    }
    for epoch in [0, 1, FINAL, -2] {
        good.at(epoch).case(side, &format!("no-session-at-epoch-{epoch}"), &accepted);
    }

    if side.key() == ApiKey::ShareFetch && side.version >= WITH_MODES {
        let renewal = good.clone().renew_with(&accepted);
        side.case("renewal-with-wait", &ShareFetchRequest { max_wait_ms: 1, ..renewal.clone() });
        side.case("renewal-with-min-bytes", &ShareFetchRequest { min_bytes: 1, ..renewal.clone() });
        side.case("renewal-with-max-bytes", &ShareFetchRequest { max_bytes: 1, ..renewal.clone() });
        side.case("renewal-with-max-records", &ShareFetchRequest { max_records: 1, ..renewal.clone() });
        side.case("renewal-with-batch-size", &ShareFetchRequest { batch_size: 1, ..renewal });
    }
}

fn epochs(side: &mut Side) {
    let topic = filled(side, "t", &[5]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    consumer.take(side);

    consumer.at(2).case(side, "skipped", &[(0, 0, &[ACCEPT])]);
    consumer.case(side, "expected", &[(0, 0, &[ACCEPT])]);
    consumer.at(1).case(side, "repeated", &[(1, 1, &[ACCEPT])]);
    consumer.at(-2).case(side, "negative", &[(1, 1, &[ACCEPT])]);
    consumer.settle(side, &[(1, 1, &[ACCEPT])]);
    consumer.case(side, "after-an-acknowledgement", &[(2, 2, &[ACCEPT])]);
    consumer.case(side, "rises-after-a-mistake", &[(4, 3, &[ACCEPT])]);
    consumer.case(side, "after-a-mistake", &[(3, 3, &[ACCEPT])]);
    consumer.at(0).case(side, "zero-with-acknowledgements", &[(4, 4, &[ACCEPT])]);
    consumer.case(side, "after-zero-with-acknowledgements", &[(4, 4, &[ACCEPT])]);
}

fn ended(side: &mut Side) {
    let topic = filled(side, "t", &[5]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut first = Consumer::new(&group, "m-a", &topic);
    first.take(side);

    first.at(FINAL).case(side, "with-acknowledgements", &[(0, 1, &[ACCEPT])]);
    first.case(side, "after-the-end", &[(2, 2, &[ACCEPT])]);
    first.at(FINAL).case(side, "again", &[(2, 2, &[ACCEPT])]);

    let mut second = Consumer::new(&group, "m-b", &topic);
    side.case("the-rest-comes-again", &second.fetch());
    if side.key() == ApiKey::ShareFetch {
        side.case("without-topics", &ShareFetchRequest { topics: Vec::new(), ..second.at(FINAL).look() });
    } else {
        side.case(
            "without-topics",
            &ShareAcknowledgeRequest { topics: Vec::new(), ..second.at(FINAL).acknowledge(&[]) },
        );
    }
}

fn remembered(side: &mut Side) {
    let topic = filled(side, "t", &[2, 2, 2]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);

    side.case("opened-without-topics", &ShareFetchRequest { topics: Vec::new(), ..consumer.look() });
    side.case("added", &ShareFetchRequest { max_records: 2, ..consumer.fetch() });
    side.case("not-named", &ShareFetchRequest { max_records: 2, topics: Vec::new(), ..consumer.fetch() });
    side.case("forgotten", &ShareFetchRequest { topics: Vec::new(), ..consumer.forget_with(&[]) });
    side.case("stays-forgotten", &ShareFetchRequest { topics: Vec::new(), ..consumer.look() });
    side.case("added-again", &consumer.fetch());
    side.case("nothing-new", &ShareFetchRequest { topics: Vec::new(), ..consumer.look() });

    let mut reopened = consumer.at(0);
    side.case("opened-again", &ShareFetchRequest { topics: Vec::new(), ..reopened.look() });
    consumer.case(side, "epoch-of-the-old-session", &[(0, 1, &[ACCEPT])]);
    reopened.case(side, "lock-of-the-old-session", &[(0, 1, &[ACCEPT])]);
}

fn disconnected(side: &mut Side) {
    let topic = filled(side, "t", &[3]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut first = Consumer::new(&group, "m-a", &topic);
    first.take(side);

    side.reconnect();
    let mut second = Consumer::new(&group, "m-b", &topic);
    side.case("records-come-again", &second.fetch());
    let wrong_epoch = first.at(99).acknowledge(&[]);
    side.until("the session has ended", |wire| {
        wire.call(&wrong_epoch, 1).expect("answers").error_code == ErrorCode::ShareSessionNotFound.number()
    });

    second.case(side, "new-holder-acknowledges", &[(0, 2, &[ACCEPT])]);
}
