//! Transactions: what a client may do in each state of its transactional id.

pub(super) mod matrix;

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_protocol::message::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_protocol::message::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    FindCoordinatorRequest, InitProducerIdRequest, ListTransactionsRequest, ProduceRequest, TxnOffsetCommitRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;

use super::produce::{into, part, request};
use super::records::THEN;
use super::{Scenario, UNKNOWN};
use crate::side::{Made, Side};

pub(super) const SCENARIOS: [Scenario; 7] = [
    Scenario { key: ApiKey::InitProducerId, name: "instances", run: instances },
    Scenario { key: ApiKey::AddPartitionsToTxn, name: "partitions", run: partitions },
    Scenario { key: ApiKey::AddOffsetsToTxn, name: "offsets", run: offsets },
    Scenario { key: ApiKey::TxnOffsetCommit, name: "commits", run: commits },
    Scenario { key: ApiKey::EndTxn, name: "ends", run: ends },
    Scenario { key: ApiKey::DescribeTransactions, name: "states", run: describe },
    Scenario { key: ApiKey::ListTransactions, name: "states", run: list },
];

/// A transactional id with its producer.
#[derive(Clone)]
struct Producer {
    id: String,
    number: i64,
    epoch: i16,
}

fn init(id: &str, (producer_id, producer_epoch): (i64, i16)) -> InitProducerIdRequest {
    let transactional_id = Some(id.to_owned());
    InitProducerIdRequest { transactional_id, transaction_timeout_ms: 60_000, producer_id, producer_epoch }
}

/// Starts a producer.
fn start(side: &mut Side, name: &str) -> Producer {
    let id = side.name(name);
    let coordinator = FindCoordinatorRequest { key_type: 1, coordinator_keys: vec![id.clone()], ..Default::default() };
    side.until("there is a coordinator", |wire| {
        wire.call(&coordinator, 4).expect("answers").coordinators[0].error_code == 0
    });
    let mut started = None;
    side.until("the producer starts", |wire| {
        let answer = wire.call(&init(&id, (-1, -1)), 4).expect("answers");
        started = (answer.error_code == 0).then_some((answer.producer_id, answer.producer_epoch));
        started.is_some()
    });
    let (number, epoch) = started.expect("it has started");
    side.know_producer(number);
    Producer { id, number, epoch }
}

fn add(producer: &Producer, topics: &[(&str, i32)]) -> AddPartitionsToTxnRequest {
    AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: producer.id.clone(),
        v3_and_below_producer_id: producer.number,
        v3_and_below_producer_epoch: producer.epoch,
        v3_and_below_topics: named(topics),
        ..Default::default()
    }
}

fn named(topics: &[(&str, i32)]) -> Vec<AddPartitionsToTxnTopic> {
    let topic = |(name, partition): &(&str, i32)| AddPartitionsToTxnTopic {
        name: (*name).to_owned(),
        partitions: vec![*partition],
    };
    topics.iter().map(topic).collect()
}

/// Begins a transaction, as a client of the older protocol does.
fn begin(side: &mut Side, producer: &Producer, topic: &Made) {
    side.until("the transaction begins", |wire| {
        let answer = wire.call(&add(producer, &[(&topic.name, 0)]), 3).expect("answers");
        answer.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code == 0
    });
}

fn end(producer: &Producer, committed: bool) -> EndTxnRequest {
    EndTxnRequest {
        transactional_id: producer.id.clone(),
        producer_id: producer.number,
        producer_epoch: producer.epoch,
        committed,
    }
}

/// Returns a group that has a coordinator.
fn find_group(side: &mut Side) -> String {
    let group = side.name("g");
    let coordinator = FindCoordinatorRequest { coordinator_keys: vec![group.clone()], ..Default::default() };
    side.until("the group has a coordinator", |wire| {
        wire.call(&coordinator, 4).expect("answers").coordinators[0].error_code == 0
    });
    group
}

fn add_offsets(producer: &Producer, group: &str) -> AddOffsetsToTxnRequest {
    AddOffsetsToTxnRequest {
        transactional_id: producer.id.clone(),
        producer_id: producer.number,
        producer_epoch: producer.epoch,
        group_id: group.to_owned(),
    }
}

fn commit(producer: &Producer, group: &str, topic: &Made, offset: i64, version: i16) -> TxnOffsetCommitRequest {
    let (name, topic_id) =
        if version >= 6 { (String::new(), topic.id) } else { (topic.name.clone(), uuid::Uuid::nil()) };
    let partitions = vec![TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() }];
    TxnOffsetCommitRequest {
        transactional_id: producer.id.clone(),
        group_id: group.to_owned(),
        producer_id: producer.number,
        producer_epoch: producer.epoch,
        topics: vec![TxnOffsetCommitRequestTopic { name, topic_id, partitions }],
        ..Default::default()
    }
}

/// Waits until the last transaction has all its markers.
fn settle(side: &mut Side, producer: &Producer) {
    let request = DescribeTransactionsRequest { transactional_ids: vec![producer.id.clone()] };
    side.until("the transaction is complete", |wire| {
        !wire.call(&request, 0).expect("answers").transaction_states[0].transaction_state.starts_with("Prepare")
    });
}

/// Writes two records in a transaction, and commits it, aborts it, or leaves it open.
pub(super) fn written(side: &mut Side, name: &str, topic: &Made, committed: Option<bool>) {
    let producer = start(side, name);
    begin(side, &producer, topic);

    let mut builder = BatchBuilder::new(Compression::None).producer(producer.number, producer.epoch, 0).transactional();
    builder.push(&Record::new(None, Some("v"), THEN));
    builder.push(&Record::new(None, Some("w"), THEN));
    let topics = vec![into(11, topic, vec![part(0, Some(builder.build().expect("a batch")))])];
    let produced = side.setup(&ProduceRequest { transactional_id: Some(producer.id.clone()), ..request(topics) }, 11);
    assert_eq!(produced.responses[0].partition_responses[0].error_code, 0, "{name} is written");

    if let Some(committed) = committed {
        assert_eq!(side.setup(&end(&producer, committed), 3).error_code, 0, "{name} ends");
        settle(side, &producer);
    }
}

/// A case that commits an offset of a group in a new transaction.
pub(super) fn commit_case(side: &mut Side, name: &str, group: &str, topic: &Made) {
    let producer = start(side, "producer");
    side.until("the transaction has the group", |wire| {
        wire.call(&add_offsets(&producer, group), 3).expect("answers").error_code == 0
    });
    side.case(name, &commit(&producer, group, topic, 1, side.version));
    side.setup(&end(&producer, false), 3);
}

/// Other producers that claim to have the same transactional id.
fn strangers(producer: &Producer) -> [(&'static str, Producer); 3] {
    [
        ("unknown-id", Producer { id: UNKNOWN.to_owned(), ..producer.clone() }),
        ("other-producer", Producer { number: producer.number + 100_000, ..producer.clone() }),
        ("newer-epoch", Producer { epoch: producer.epoch + 1, ..producer.clone() }),
    ]
}

fn instances(side: &mut Side) {
    let producer = start(side, "tx");
    let pair = (producer.number, producer.epoch);
    side.case("named", &init(&producer.id, pair));
    side.case("named-again", &init(&producer.id, pair));
    side.case("unnamed", &init(&producer.id, (-1, -1)));
    side.case("old", &init(&producer.id, pair));
    side.case("other", &init(&producer.id, (producer.number + 100_000, 0)));
    let topic = side.make("t", 1, &[]);
    let producer = start(side, "open");
    begin(side, &producer, &topic);
    side.setup(&end(&producer, true), 3);
    settle(side, &producer);
    side.case("after-a-transaction", &init(&producer.id, (-1, -1)));
}

fn partitions(side: &mut Side) {
    let topic = side.make("t", 2, &[]);
    let producer = start(side, "tx");
    for (case, stranger) in strangers(&producer) {
        side.case(case, &add(&stranger, &[(&topic.name, 0)]));
    }
    side.case("none", &add(&producer, &[]));
    side.case("unknown-topic", &add(&producer, &[(UNKNOWN, 0)]));
    side.case("one-good-one-unknown", &add(&producer, &[(&topic.name, 0), (UNKNOWN, 0)]));
    side.case("unknown-partition", &add(&producer, &[(&topic.name, 2)]));
    let of_broker = |producer: &Producer, partition, verify_only| {
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: producer.id.clone(),
            producer_id: producer.number,
            producer_epoch: producer.epoch,
            verify_only,
            topics: named(&[(&topic.name, partition)]),
        };
        AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() }
    };
    side.case("verify-without-a-transaction", &of_broker(&producer, 0, true));
    begin(side, &producer, &topic);
    side.case("again", &add(&producer, &[(&topic.name, 0)]));
    side.case("another", &add(&producer, &[(&topic.name, 1)]));
    side.case("verify", &of_broker(&producer, 0, true));
    side.case("verify-another", &of_broker(&producer, 1, true));
    for (case, stranger) in strangers(&producer) {
        side.case(&format!("verify-{case}"), &of_broker(&stranger, 0, true));
    }
    side.case("of-a-broker", &of_broker(&producer, 1, false));
    side.setup(&end(&producer, false), 3);
    settle(side, &producer);
}

fn offsets(side: &mut Side) {
    let producer = start(side, "tx");
    let group = find_group(side);
    for (case, stranger) in strangers(&producer) {
        side.case(case, &add_offsets(&stranger, &group));
    }
    side.case("added", &add_offsets(&producer, &group));
    side.case("again", &add_offsets(&producer, &group));
    side.setup(&end(&producer, false), 3);
    settle(side, &producer);
}

fn commits(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let producer = start(side, "tx");
    let group = find_group(side);
    let version = side.version;
    let request = |producer: &Producer, offset| commit(producer, &group, &topic, offset, version);
    let added = add_offsets(&producer, &group);
    side.until("the offsets are part of the transaction", |wire| {
        wire.call(&added, 3).expect("answers").error_code == 0
    });
    side.case("committed", &request(&producer, 5));
    let member = TxnOffsetCommitRequest {
        member_id: "nobody".to_owned(),
        generation_id_or_member_epoch: 3,
        ..request(&producer, 6)
    };
    side.case("unknown-member", &member);
    let unknown = Made { name: UNKNOWN.to_owned(), id: super::unknown_id(), epoch: 0 };
    side.case("unknown-topic", &commit(&producer, &group, &unknown, 6, version));
    let mut long = request(&producer, 6);
    long.topics[0].partitions[0].committed_metadata = Some(super::long_name(5_000));
    side.case("long-metadata", &long);
    side.case("none", &TxnOffsetCommitRequest { topics: Vec::new(), ..request(&producer, 6) });
    side.setup(&end(&producer, true), 3);
    settle(side, &producer);
}

fn ends(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let producer = start(side, "tx");
    for (case, stranger) in strangers(&producer) {
        side.case(case, &end(&stranger, true));
    }
    side.case("empty-id", &end(&Producer { id: String::new(), ..producer.clone() }, true));
    side.case("nothing-committed", &end(&producer, true));
    for committed in [true, false] {
        let word = if committed { "commit" } else { "abort" };
        let producer = start(side, word);
        begin(side, &producer, &topic);
        side.case(word, &end(&producer, committed));
        settle(side, &producer);
        side.case(&format!("{word}-again"), &end(&producer, committed));
        settle(side, &producer);
        side.case(&format!("{word}-otherwise"), &end(&producer, !committed));
        settle(side, &producer);
    }
}

fn describe(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let producer = start(side, "tx");
    let request = |ids: &[&str]| DescribeTransactionsRequest {
        transactional_ids: ids.iter().map(|id| (*id).to_owned()).collect(),
    };
    side.case("none", &request(&[]));
    side.case("empty-and-unknown", &request(&["", UNKNOWN]));
    side.case("new", &request(&[&producer.id]));
    begin(side, &producer, &topic);
    side.case("open", &request(&[&producer.id]));
    side.setup(&end(&producer, true), 3);
    settle(side, &producer);
    side.case("committed", &request(&[&producer.id]));
    side.setup(&end(&producer, false), 3);
}

fn list(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let (open, idle) = (start(side, "open"), start(side, "idle"));
    begin(side, &open, &topic);
    let of = |producers: &[&Producer]| ListTransactionsRequest {
        producer_id_filters: producers.iter().map(|one| one.number).collect(),
        ..Default::default()
    };
    let in_states = |states: &[&str]| ListTransactionsRequest {
        state_filters: states.iter().map(|state| (*state).to_owned()).collect(),
        ..of(&[&open, &idle])
    };
    side.case("both", &of(&[&open, &idle]));
    side.case("one", &of(&[&idle]));
    side.case("ongoing", &in_states(&["Ongoing"]));
    side.case("unknown-state", &in_states(&["Nonsense"]));
    side.case("unknown-state-and-empty", &in_states(&["Nonsense", "Empty"]));
    side.case("other-case", &in_states(&["ongoing"]));
    side.case("long", &ListTransactionsRequest { duration_filter: 100_000, ..of(&[&open, &idle]) });
    let pattern = |pattern: &str| ListTransactionsRequest {
        transactional_id_pattern: Some(pattern.to_owned()),
        ..of(&[&open, &idle])
    };
    side.case("pattern", &pattern(".*-open"));
    side.case("part-of-an-id", &pattern("open"));
    side.case("bad-pattern", &pattern("("));
    side.setup(&end(&open, false), 3);
    settle(side, &open);
}
