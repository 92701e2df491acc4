//! Producers with a broker that returns errors.

use std::sync::atomic::Ordering;

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_protocol::message::produce_response::{PartitionProduceResponse, ProduceResponse, TopicProduceResponse};
use highwater_protocol::message::{InitProducerIdRequest, InitProducerIdResponse, ProduceRequest};

use super::*;
use crate::cluster::tests::start_and_connect;
use crate::fake_broker::{ReceivedRequest, ResponseFrame, TOPIC, start_broker};

fn answered(asked: ReceivedRequest, error_code: ErrorCode, message: Option<&str>) -> ResponseFrame {
    match asked.key {
        ApiKey::InitProducerId => asked.respond(|_: InitProducerIdRequest| InitProducerIdResponse::default()),
        _ => asked.respond(|request: ProduceRequest| {
            let partition = |data: &PartitionProduceData| PartitionProduceResponse {
                index: data.index,
                error_code: error_code.number(),
                error_message: message.map(str::to_owned),
                ..PartitionProduceResponse::default()
            };
            let topic = |topic: &TopicProduceData| TopicProduceResponse {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partition_responses: topic.partition_data.iter().map(partition).collect(),
            };
            let responses = request.topic_data.iter().map(topic).collect();
            ProduceResponse { responses, ..ProduceResponse::default() }
        }),
    }
}

/// Closing waited for the whole delivery timeout without a message, and the record's error lacked the broker's reason.
#[tokio::test]
async fn closing_a_producer_reports_why_records_are_not_acknowledged() {
    let full = |asked| answered(asked, ErrorCode::KafkaStorageError, Some("the disk is full"));
    let producer = start_and_connect(&[1], full).await.producer().build();
    let delivery = producer.enqueue(Record::new(TOPIC).value("x")).await.expect("the buffer has space");
    let error = producer.close_within(Duration::from_millis(300)).await.expect_err("nothing is acknowledged");
    assert_eq!((error.kind(), error.code()), (Kind::TimedOut, Some(ErrorCode::KafkaStorageError)));
    assert!(error.to_string().contains("without an acknowledgement for 1 record:"), "{error}");
    assert!(error.to_string().ends_with("the disk is full"), "{error}");
    let failed = delivery.await.expect_err("the record fails");
    assert!(failed.possibly_written() && failed.to_string() == error.to_string(), "{failed}");
}

#[tokio::test]
async fn create_topics_decides_whether_a_missing_topic_is_created() {
    let client = start_and_connect(&[1], |asked| answered(asked, ErrorCode::None, None)).await;
    let misspelt = || Record::new("ordres").value("x");
    let careful = client.producer().set("allow.auto.create.topics", "false").expect("the property exists").build();
    let error = careful.send(misspelt()).await.expect_err("the topic does not exist");
    assert_eq!(error.code(), Some(ErrorCode::UnknownTopicOrPartition));
    client.producer().build().send(misspelt()).await.expect("the topic is created");
}

/// Without a key, the first records always went to partition 0, and waited there if it had no leader.
#[tokio::test]
async fn records_without_a_key_go_to_a_partition_with_a_leader() {
    let client = start_and_connect(&[-1, -1, 1], |asked| answered(asked, ErrorCode::None, None)).await;
    for _ in 0..5 {
        let producer = client.producer().build();
        assert_eq!(producer.send(Record::new(TOPIC).value("x")).await.expect("is written").partition, 2);
    }
}

/// The error named the first partition without a leader instead of the record's.
#[tokio::test]
async fn the_error_names_the_partition_of_the_record() {
    let client = start_and_connect(&[-1, -1, 1], |asked| answered(asked, ErrorCode::None, None)).await;
    let producer = client.producer().delivery_timeout(Duration::from_millis(300)).build();
    let error = producer.send(Record::new(TOPIC).partition(1).value("x")).await.expect_err("it has no leader");
    assert!(error.to_string().contains("t-1 has no leader"), "{error}");
}

#[tokio::test]
async fn statistics_count_throttling_and_failures() {
    let (statistics, is_silent) = (crate::Statistics::new(), AtomicBool::new(false));
    let address = start_broker(&[1], &[], move |asked| {
        let throttled = ProduceResponse { throttle_time_ms: 250, ..ProduceResponse::default() };
        // The first response lacks the partition, and there is no second one.
        if is_silent.swap(true, Ordering::Relaxed) { None } else { asked.respond(|_: ProduceRequest| throttled) }
    });
    let builder = Client::builder(address.await.to_string()).hooks(statistics.clone());
    let producer = builder.connect().await.expect("connects").producer().idempotent(false).build();
    producer.send(Record::new(TOPIC).value("x")).await.expect_err("the response is invalid");
    drop(producer.enqueue(Record::new(TOPIC).value("y")).await.expect("the buffer has space"));
    producer.clone().close_within(Duration::from_millis(20)).await.expect_err("there is no response");
    // The failures were checked above.
    drop(producer.close().await);
    let counters = statistics.snapshot();
    assert_eq!((counters.throttle_milliseconds, counters.records_failed, counters.records_written), (250, 2, 0));
    assert_eq!(
        (counters.connections, counters.connection_failures),
        (2, 0),
        "to the bootstrap address and to the broker"
    );
}

#[tokio::test]
async fn a_full_buffer_returns_the_record_and_has_room_after_the_acknowledgement() {
    let client = start_and_connect(&[1], |asked| answered(asked, ErrorCode::None, None)).await;
    let producer = client.producer().linger(Duration::from_secs(600)).max_buffered_bytes(300).build();
    let record = || Record::new(TOPIC).value(vec![7; 100]);
    for _ in 0..3 {
        // A record that is refused gives its room back.
        assert!(matches!(producer.try_enqueue(record().partition(9)), Err(TryEnqueue::Refused(_))));
        let deliveries = [(); 2].map(|()| producer.try_enqueue(record()).expect("the buffer has space"));
        assert!(matches!(producer.try_enqueue(record()), Err(TryEnqueue::Full(returned)) if *returned == record()));
        producer.flush().await;
        for (offset, delivery) in (0..).zip(deliveries) {
            assert_eq!(delivery.await.expect("is written").offset, offset);
        }
    }
}

/// `close_within` returned `Ok` if the records failed before its limit.
#[tokio::test]
async fn closing_reports_records_that_fail_meanwhile() {
    let client = start_and_connect(&[1], |asked| answered(asked, ErrorCode::InvalidTimestamp, None)).await;
    let producer = client.producer().linger(Duration::MAX).build();
    for _ in 0..2 {
        drop(producer.enqueue(Record::new(TOPIC)).await.expect("the buffer has space"));
    }
    let error = producer.close_within(Duration::MAX).await.expect_err("the records are rejected");
    assert_eq!((error.kind(), error.possibly_written()), (Kind::Broker(ErrorCode::InvalidTimestamp), false));
    assert!(error.to_string().contains("without an acknowledgement for 2 records:"), "{error}");
}

/// `close_within` said that a record in flight was not written, and returned before the hooks had seen its failure.
#[tokio::test]
async fn closing_too_early_reports_records_in_flight_and_calls_the_hooks() {
    let (statistics, received) = (crate::Statistics::new(), Arc::new(Notify::new()));
    let tell = Arc::clone(&received);
    let address = start_broker(&[1], &[], move |_| {
        tell.notify_one();
        None
    });
    let builder = Client::builder(address.await.to_string()).hooks(statistics.clone());
    let producer = builder.connect().await.expect("connects").producer().idempotent(false).build();
    drop(producer.enqueue(Record::new(TOPIC)).await.expect("the buffer has space"));
    received.notified().await;
    let error = producer.close_within(Duration::ZERO).await.expect_err("there is no response");
    assert_eq!((error.kind(), error.possibly_written()), (Kind::TimedOut, true));
    assert_eq!(statistics.snapshot().records_failed, 1);
}

/// The error for a record larger than the buffer named `max.request.size`.
#[tokio::test]
async fn the_error_for_a_large_record_names_the_setting_that_limits_it() {
    let producer = start_and_connect(&[1], |_| None).await.producer().max_buffered_bytes(10_000).build();
    let error = producer.send(Record::new(TOPIC).value(vec![7; 20_000])).await.expect_err("is too large");
    assert!(error.to_string().contains("buffer.memory allows 10000:"), "{error}");
}

/// With a full socket, a record with `acks=0` waited for ever, and so did `flush`.
#[tokio::test]
async fn a_record_without_acknowledgement_fails_if_the_broker_stops_reading() {
    const MORE_THAN_A_SOCKET_HOLDS: usize = 48 << 20;
    let limit = Duration::from_secs(2);
    let address = start_broker(&[1], &[], |_| None).await.to_string();
    let client = Client::builder(address).request_timeout(limit).connect().await.expect("connects");
    let builder = client.producer().acks(Acks::None).compression(Compression::None).max_request_bytes(usize::MAX);
    let producer = builder.delivery_timeout(limit).build();
    producer.send(Record::new(TOPIC)).await.expect("the broker reads one request");

    let sent = producer.send(Record::new(TOPIC).value(vec![0; MORE_THAN_A_SOCKET_HOLDS]));
    let error = tokio::time::timeout(10 * limit, sent).await.expect("in time").expect_err("is not read");
    // On a busy host, the delivery timeout can end before the request is sent, and then the message is another.
    assert_eq!(error.kind(), Kind::TimedOut, "{error}");
}
