//! Each request of a transaction in each state of its id, from the current producer and from others; and what readers see of
//! a transaction.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::describe_producers_request::TopicRequest;
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use highwater_protocol::message::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use highwater_protocol::message::{
    DescribeProducersRequest, OffsetFetchRequest, ProduceRequest, Request, WriteTxnMarkersRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;

use super::{Producer, add, add_offsets, begin, commit, end, find_group, init, settle, start};
use crate::normal::now_ms;
use crate::scenarios::{Scenario, UNKNOWN};
use crate::side::{Made, Side};

pub(crate) const SCENARIOS: [Scenario; 11] = [
    Scenario {
        key: ApiKey::InitProducerId,
        name: "in-state",
        run: |side| matrix(side, &[3, 5], |one, _, _| init(&one.id, (one.number, one.epoch))),
    },
    Scenario {
        key: ApiKey::AddPartitionsToTxn,
        name: "in-state",
        run: |side| matrix(side, &[0, 3], |one, topic, _| add(one, &[(&topic.name, 0)])),
    },
    Scenario {
        key: ApiKey::AddOffsetsToTxn,
        name: "in-state",
        run: |side| matrix(side, &[0, 4], |one, _, group| add_offsets(one, group)),
    },
    Scenario {
        key: ApiKey::EndTxn,
        name: "commit-in-state",
        run: |side| matrix(side, &[1, 4, 5], |one, _, _| end(one, true)),
    },
    Scenario {
        key: ApiKey::EndTxn,
        name: "abort-in-state",
        run: |side| matrix(side, &[1, 4, 5], |one, _, _| end(one, false)),
    },
    Scenario {
        key: ApiKey::TxnOffsetCommit,
        name: "in-state",
        run: |side| matrix(side, &[3, 4, 5], |one, topic, group| commit(one, group, topic, 1, 5)),
    },
    Scenario {
        key: ApiKey::Produce,
        name: "in-state",
        run: |side| matrix(side, &[10, 11, 12], |one, topic, _| produce(one, topic, 0)),
    },
    Scenario { key: ApiKey::Produce, name: "in-a-transaction", run: sequences },
    Scenario { key: ApiKey::WriteTxnMarkers, name: "markers", run: markers },
    Scenario { key: ApiKey::DescribeProducers, name: "transactions", run: producers },
    Scenario { key: ApiKey::OffsetFetch, name: "transactions", run: pending_offsets },
];

/// The states after a transaction: whether it was committed, and by which version of EndTxn.
const ENDINGS: [(&str, bool, i16); 4] =
    [("committed", true, 3), ("aborted", false, 3), ("committed-new-epoch", true, 5), ("aborted-new-epoch", false, 5)];

/// Sends one kind of request in the versions between which the rules change. Each case has a transactional id of its own.
fn matrix<R: Request>(side: &mut Side, versions: &[i16], request: fn(&Producer, &Made, &str) -> R) {
    if !versions.contains(&side.version) {
        return;
    }
    let (topic, group) = (side.make("t", 1, &[]), find_group(side));
    for state in ["empty", "open"].into_iter().chain(ENDINGS.map(|(state, ..)| state)) {
        for (sender, id_step, epoch_step) in
            [("current", 0, 0), ("previous", 0, -1), ("next", 0, 1), ("other", 100_000, 0)]
        {
            let case = format!("{state}-by-{sender}");
            // Two starts, so that there is a previous epoch.
            start(side, &case);
            let mut producer = start(side, &case);
            if state != "empty" {
                begin(side, &producer, &topic);
            }
            if let Some((_, committed, version)) = ENDINGS.into_iter().find(|(name, ..)| *name == state) {
                finish(side, &mut producer, committed, version);
            }
            let sender = Producer { number: producer.number + id_step, epoch: producer.epoch + epoch_step, ..producer };
            side.case(&case, &request(&sender, &topic, &group));
        }
    }
}

fn finish(side: &mut Side, producer: &mut Producer, committed: bool, version: i16) {
    let ended = side.setup(&end(producer, committed), version);
    assert_eq!(ended.error_code, 0, "the transaction of {} ends", producer.id);
    producer.epoch = producer.epoch.max(ended.producer_epoch);
    settle(side, producer);
}

fn produce(producer: &Producer, topic: &Made, sequence: i32) -> ProduceRequest {
    let batch = BatchBuilder::new(Compression::None).producer(producer.number, producer.epoch, sequence);
    ProduceRequest { transactional_id: Some(producer.id.clone()), ..with_record(batch.transactional(), topic) }
}

fn with_record(mut batch: BatchBuilder, topic: &Made) -> ProduceRequest {
    batch.push(&Record::new(Some("k"), Some("v"), now_ms()));
    calls::produce_request(&topic.name, 0, -1, batch.build().expect("a batch"))
}

/// Returns a producer in epoch 1 whose open transaction has one record.
fn writer(side: &mut Side, name: &str, topic: &Made) -> Producer {
    start(side, name);
    let producer = start(side, name);
    begin(side, &producer, topic);
    let written = side.setup(&produce(&producer, topic, 0), 11);
    assert_eq!(written.responses[0].partition_responses[0].error_code, 0, "{name} writes");
    producer
}

fn sequences(side: &mut Side) {
    if !(10..=12).contains(&side.version) {
        return;
    }
    let topic = side.make("t", 1, &[]);
    let mut producer = writer(side, "tx", &topic);
    side.case("repeated", &produce(&producer, &topic, 0));
    side.case("gap", &produce(&producer, &topic, 5));
    side.case("next", &produce(&producer, &topic, 1));
    let plain = BatchBuilder::new(Compression::None).producer(producer.number, producer.epoch, 2);
    side.case("outside", &with_record(plain, &topic));
    let late = produce(&producer, &topic, 2);
    finish(side, &mut producer, true, 5);
    side.case("late", &late);
    begin(side, &producer, &topic);
    side.case("new-epoch-old-sequence", &produce(&producer, &topic, 2));
    side.case("new-epoch", &produce(&producer, &topic, 0));
    finish(side, &mut producer, false, 5);
}

fn markers(side: &mut Side) {
    let topic = side.make("t", 2, &[]);
    let producer = writer(side, "tx", &topic);
    let request = |name: &str, partition, producer_epoch, transaction_result| {
        let topics = vec![WritableTxnMarkerTopic { name: name.to_owned(), partition_indexes: vec![partition] }];
        let marker = WritableTxnMarker {
            producer_id: producer.number,
            producer_epoch,
            transaction_result,
            topics,
            ..Default::default()
        };
        WriteTxnMarkersRequest { markers: vec![marker] }
    };
    side.case("none", &WriteTxnMarkersRequest::default());
    side.case("unknown-topic", &request(UNKNOWN, 0, 1, false));
    side.case("unknown-partition", &request(&topic.name, 2, 1, false));
    side.case("nothing-open", &request(&topic.name, 1, 1, false));
    side.case("old-epoch", &request(&topic.name, 0, 0, false));
    side.case("live-abort", &request(&topic.name, 0, 1, false));
    side.case("live-commit", &request(&topic.name, 0, 1, true));
}

fn producers(side: &mut Side) {
    for (state, committed, version) in ENDINGS {
        let topic = side.make(state, 1, &[]);
        let mut producer = writer(side, state, &topic);
        let request =
            DescribeProducersRequest { topics: vec![TopicRequest { name: topic.name, partition_indexes: vec![0] }] };
        side.case(&format!("before-{state}"), &request);
        finish(side, &mut producer, committed, version);
        side.case(state, &request);
    }
}

fn pending_offsets(side: &mut Side) {
    if side.version != 8 {
        return;
    }
    let (topic, group) = (side.make("t", 1, &[]), find_group(side));
    let mut producer = start(side, "tx");
    let request = |require_stable| {
        let wanted =
            OffsetFetchRequestTopics { name: topic.name.clone(), partition_indexes: vec![0], ..Default::default() };
        let groups =
            vec![OffsetFetchRequestGroup { group_id: group.clone(), topics: Some(vec![wanted]), ..Default::default() }];
        OffsetFetchRequest { groups, require_stable, ..Default::default() }
    };
    for (offset, (state, committed, version)) in (1..).zip(ENDINGS) {
        side.setup(&add_offsets(&producer, &group), 3);
        side.setup(&commit(&producer, &group, &topic, offset, 3), 3);
        side.case(&format!("before-{state}"), &request(false));
        side.case(&format!("stable-before-{state}"), &request(true));
        finish(side, &mut producer, committed, version);
        side.case(state, &request(true));
    }
}
