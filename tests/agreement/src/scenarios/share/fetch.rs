//! ShareFetch: where a group begins, and which records a member gets.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::ShareFetchRequest;
use highwater_tests::calls;
use uuid::Uuid;

use super::consumer::{ACCEPT, Consumer, RELEASE, WITH_MODES};
use super::{FROM_EARLIEST, configured, filled, reading};
use crate::normal::now_ms;
use crate::scenarios::records::{THEN, appended, batch};
use crate::scenarios::{Scenario, transactions, unknown_id};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 9] = [
    Scenario { key: ApiKey::ShareFetch, name: "partitions", run: partitions },
    Scenario { key: ApiKey::ShareFetch, name: "start", run: start },
    Scenario { key: ApiKey::ShareFetch, name: "batches", run: batches },
    Scenario { key: ApiKey::ShareFetch, name: "record-limit", run: record_limit },
    Scenario { key: ApiKey::ShareFetch, name: "odd-limits", run: odd_limits },
    Scenario { key: ApiKey::ShareFetch, name: "window", run: window },
    Scenario { key: ApiKey::ShareFetch, name: "bad-records", run: bad_records },
    Scenario { key: ApiKey::ShareFetch, name: "transactions", run: with_transactions },
    Scenario { key: ApiKey::ShareFetch, name: "trimmed", run: trimmed },
];

const RECORD_LIMIT: i8 = 1;

fn partitions(side: &mut Side) {
    let topic = filled(side, "t", &[1]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let member = |id: &str| Consumer::new(&group, id, &topic);

    side.case("unknown-topic", &Consumer { topic_id: unknown_id(), ..member("m-1") }.look());
    side.case("id-of-zeros", &Consumer { topic_id: Uuid::nil(), ..member("m-2") }.look());
    side.case("partition-1", &Consumer { partition: 1, ..member("m-3") }.look());
    side.case("partition--1", &Consumer { partition: -1, ..member("m-4") }.look());
    side.case("not-a-member", &member("m-5").fetch());

    let other = filled(side, "u", &[1]);
    side.case("not-subscribed", &Consumer::new(&group, "m-6", &other).fetch());
    let absent = configured(side, "absent", &[FROM_EARLIEST]);
    side.case("absent-group", &Consumer::new(&absent, "m-7", &topic).fetch());
}

fn start(side: &mut Side) {
    let topic = filled(side, "t", &[2]);
    appended(side, &topic, 0, batch(&[now_ms()]));

    let group = reading(side, "earliest", &topic, &[FROM_EARLIEST]);
    let earliest = Consumer::new(&group, "m-a", &topic).fetch();
    side.case("earliest", &ShareFetchRequest { max_records: 2, ..earliest });

    let group = reading(side, "duration", &topic, &[("share.auto.offset.reset", "by_duration:PT1H")]);
    let answer = side.setup(&Consumer::new(&group, "m-a", &topic).fetch(), side.version);
    side.observe("by-duration", &answer.responses[0].partitions[0].acquired_records);

    let group = reading(side, "latest", &topic, &[("share.record.lock.duration.ms", "20000")]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    // Long enough for the leader to find the end of the log.
    side.case("latest", &ShareFetchRequest { max_wait_ms: 500, ..consumer.fetch() });
    appended(side, &topic, 0, batch(&[THEN]));
    side.case("after-latest", &consumer.fetch());
}

fn batches(side: &mut Side) {
    let topic = filled(side, "t", &[3; 10]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);

    side.case("less-than-a-batch", &ShareFetchRequest { max_records: 1, ..consumer.fetch() });
    side.case("more-than-a-batch", &ShareFetchRequest { max_records: 4, ..consumer.fetch() });
    side.case("one-byte", &ShareFetchRequest { max_bytes: 1, ..consumer.fetch() });
    side.case(
        "with-acknowledgements",
        &ShareFetchRequest { max_records: 3, ..consumer.fetch_with(&[(0, 2, &[ACCEPT])]) },
    );
    side.case("split", &ShareFetchRequest { batch_size: 4, ..consumer.fetch() });
    side.case("all-locked", &Consumer::new(&group, "m-b", &topic).look());

    consumer.settle(side, &[(4, 4, &[RELEASE]), (9, 11, &[RELEASE])]);
    side.case("released-apart", &consumer.fetch());
}

fn record_limit(side: &mut Side) {
    if side.version < WITH_MODES {
        return;
    }
    let topic = filled(side, "t", &[5, 5, 5]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    let at_most = |max_records, request| ShareFetchRequest { max_records, share_acquire_mode: RECORD_LIMIT, ..request };

    side.case("part-of-a-batch", &at_most(2, consumer.fetch()));
    side.case("one", &at_most(1, consumer.fetch()));
    side.case("across-batches", &at_most(4, consumer.fetch()));
    side.case("small-batch-size", &ShareFetchRequest { batch_size: 1, ..at_most(100, consumer.fetch()) });

    consumer.settle(side, &[(10, 14, &[RELEASE])]);
    side.case("released", &at_most(2, consumer.fetch()));
    side.case("unknown-mode", &ShareFetchRequest { share_acquire_mode: 2, ..consumer.look() });
}

fn odd_limits(side: &mut Side) {
    let topic = filled(side, "t", &[2, 2]);
    let limits = [
        ("no-records", 0, 500, 1 << 20),
        ("negative-records", -1, 500, 1 << 20),
        ("no-batch-size", 500, 0, 1 << 20),
        ("no-bytes", 500, 500, 0),
    ];
    for (name, max_records, batch_size, max_bytes) in limits {
        let group = reading(side, name, &topic, &[FROM_EARLIEST]);
        let mut consumer = Consumer::new(&group, "m-a", &topic);
        // The queue is loaded then, so the case need not wait.
        side.setup(&ShareFetchRequest { max_records: 2, ..consumer.fetch() }, 1);
        side.case(name, &ShareFetchRequest { max_records, batch_size, max_bytes, ..consumer.look() });
    }
}

fn window(side: &mut Side) {
    let topic = filled(side, "t", &[50, 50, 50, 50]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST, ("share.partition.max.record.locks", "100")]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);

    side.case("fills", &consumer.fetch());
    side.case("full", &consumer.look());
    consumer.settle(side, &[(0, 49, &[ACCEPT])]);
    side.case("start-moved", &consumer.fetch());
    consumer.settle(side, &[(100, 149, &[ACCEPT])]);
    side.case("first-record-unfinished", &ShareFetchRequest { max_wait_ms: 300, ..consumer.fetch() });
}

/// Releases whatever comes, until nothing does.
fn bad_records(side: &mut Side) {
    for (limit, size) in [(2, 4), (5, 8)] {
        let topic = filled(side, &format!("t-{limit}"), &[size]);
        let settings = [FROM_EARLIEST, ("share.delivery.count.limit", &limit.to_string())];
        let group = reading(side, &format!("g-{limit}"), &topic, &settings);
        let mut consumer = Consumer::new(&group, "m-a", &topic);

        let mut deliveries = Vec::new();
        let mut left = limit * size;
        while left > 0 {
            let mut answer = side.setup(&consumer.fetch(), side.version);
            let Some(mut topic) = answer.responses.pop() else { break };
            let ranges = topic.partitions.remove(0).acquired_records;
            if ranges.is_empty() {
                break;
            }
            let mut words = Vec::new();
            for range in ranges {
                consumer.settle(side, &[(range.first_offset, range.last_offset, &[RELEASE])]);
                left -= (range.first_offset..=range.last_offset).count();
                words.extend(
                    (range.first_offset..=range.last_offset).map(|offset| format!("{offset}:{}", range.delivery_count)),
                );
            }
            deliveries.push(words.join(" "));
        }

        side.observe(&format!("offsets-and-counts-with-limit-{limit}"), &deliveries.join(", "));
        side.case(&format!("nothing-left-with-limit-{limit}"), &consumer.look());
    }
}

fn with_transactions(side: &mut Side) {
    // Offsets 0 and 1 are committed, 3 and 4 aborted, 6 is plain, 7 and 8 are open, and 9 is plain. 2 and 5 are markers.
    let topic = filled(side, "t", &[]);
    transactions::written(side, "committed", &topic, Some(true));
    transactions::written(side, "aborted", &topic, Some(false));
    appended(side, &topic, 0, batch(&[THEN]));
    transactions::written(side, "open", &topic, None);
    appended(side, &topic, 0, batch(&[THEN]));

    for (isolation, last) in [("read_uncommitted", 9), ("read_committed", 6)] {
        let group = reading(side, isolation, &topic, &[FROM_EARLIEST, ("share.isolation.level", isolation)]);
        let mut consumer = Consumer::new(&group, "m-a", &topic);
        let offsets = consumer.take_through(side, last);
        let (markers, records): (Vec<i64>, Vec<i64>) = offsets.into_iter().partition(|offset| [2, 5].contains(offset));
        side.observe(&format!("{isolation}-records"), &records);
        side.observe(&format!("{isolation}-markers"), &markers);
        side.case(&format!("{isolation}-nothing-more"), &consumer.look());
    }
}

fn trimmed(side: &mut Side) {
    let topic = filled(side, "t", &[2, 2, 2, 2]);
    let group = reading(side, "g", &topic, &[FROM_EARLIEST]);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    side.case("before", &ShareFetchRequest { max_records: 2, ..consumer.fetch() });

    calls::delete_records(side.wire(), &topic.name, 0, 4).expect("answers").expect("deletes");
    let offsets = consumer.take_through(side, 7);
    side.observe("after", &offsets);

    consumer.case(side, "deleted-records-are-acknowledged", &[(0, 1, &[ACCEPT])]);
}
