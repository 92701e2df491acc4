//! Consumers of a broker that returns errors.

use futures_util::StreamExt;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::message::fetch_response::{EpochEndOffset, PartitionData};
use highwater_protocol::records::batch::stamp;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_protocol::wire::Payload;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::*;
use crate::cluster::tests::start_and_connect;
use crate::fake_broker::TOPIC;
use crate::fetched::partitions::PartitionState;

const DEADLINE: Duration = Duration::from_secs(20);

async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    timeout(DEADLINE, future).await.unwrap_or_else(|_| panic!("{what}: not within {DEADLINE:?}"))
}

/// Returns ten records starting at an offset.
fn ten(first: i64) -> PartitionData {
    ten_of("v", first)
}

fn ten_of(value: &str, first: i64) -> PartitionData {
    let mut builder = BatchBuilder::new(Compression::Lz4);
    (0..10).for_each(|_| builder.push(&Record::new(None, Some(value), 1)));
    let mut batch = builder.build().expect("builds");
    stamp(&mut batch, Offset(first), LeaderEpoch(3));
    PartitionData {
        records: Some(Payload::Bytes(batch.freeze())),
        high_watermark: 100,
        last_stable_offset: 100,
        ..PartitionData::default()
    }
}

fn rejected(code: ErrorCode) -> PartitionData {
    PartitionData { error_code: code.number(), ..PartitionData::default() }
}

/// Fetched records were dropped when their offsets no longer existed in the log, but committed as if they had been
/// read.
#[tokio::test]
async fn fetched_records_are_returned_before_an_offset_reset() {
    let (tell, mut fetches) = mpsc::unbounded_channel();
    let client = start_and_connect(&[1], move |asked| match asked.key {
        ApiKey::ListOffsets => asked.respond_to_list_offsets(2000),
        _ => asked.respond_to_fetch(|one| {
            tell.send(one.fetch_offset).expect("the test waits");
            match one.fetch_offset {
                20 => rejected(ErrorCode::OffsetOutOfRange),
                offset => ten(offset),
            }
        }),
    })
    .await;
    let builder = client.consumer().topic(TOPIC).start_from(StartFrom::Offset(10));
    let mut consumer = builder.build().await.expect("builds");
    let first = within("a record", consumer.next()).await.expect("an item").expect("a record");
    // The third fetch proves that the consumer has handled the rejection of the second one.
    for _ in 0..3 {
        within("a fetch", fetches.recv()).await;
    }
    let mut offsets = vec![first.offset];
    let error = loop {
        match within("an item", consumer.next()).await.expect("an item") {
            Ok(record) => offsets.push(record.offset),
            Err(error) => break error,
        }
    };
    assert_eq!(offsets, (10..20).collect::<Vec<i64>>());
    assert!(error.to_string().contains("offset 20 does not exist; continuing at 2000"), "{error}");
}

/// Without committed offsets, the starts of all partitions were looked up in one request, which failed if one partition
/// had no leader.
#[tokio::test]
async fn a_partition_without_a_leader_does_not_delay_others() {
    let (tell, mut fetches) = mpsc::unbounded_channel();
    let client = start_and_connect(&[1, -1], move |asked| match asked.key {
        ApiKey::ListOffsets => asked.respond_to_list_offsets(10),
        _ => asked.respond_to_fetch(|one| {
            tell.send((one.partition, one.fetch_offset)).expect("the test waits");
            ten(one.fetch_offset)
        }),
    })
    .await;
    let unplaced = |partition| PartitionState::new(TOPIC, partition, Some(StartFrom::Earliest), -1);
    let shared = Arc::new(Shared::new(vec![unplaced(0), unplaced(1)]));
    let (sender, _found) = mpsc::unbounded_channel();
    let fetcher =
        tokio::spawn(fetcher::Fetcher::new(client, shared, Fetch::default(), Isolation::default(), sender).run());
    assert_eq!(within("a fetch", fetches.recv()).await, Some((0, 10)));
    fetcher.abort();
}

/// Every fetch named the partitions in the same order. A broker fills its response in that order, so the last ones got nothing
/// while the first had a backlog.
#[tokio::test]
async fn partitions_take_turns_at_the_front_of_a_fetch() {
    let client = start_and_connect(&[1, 1, 1], |asked| {
        let has_room = std::cell::Cell::new(true);
        asked.respond_to_fetch(
            |one| if has_room.replace(false) { ten(one.fetch_offset) } else { PartitionData::default() },
        )
    })
    .await;
    client.topic("other", true, DEADLINE).await.expect("is created");
    let partitions = [(TOPIC, 0), (TOPIC, 1), ("other", 0), (TOPIC, 2)];
    let shared = Shared::new(partitions.map(|(topic, index)| PartitionState::new(topic, index, None, 0)).into());
    let (sender, mut found) = mpsc::unbounded_channel();
    let fetcher = fetcher::Fetcher::new(client, Arc::new(shared), Fetch::default(), Isolation::default(), sender);
    let fetcher = tokio::spawn(fetcher.run());
    let mut slots = Vec::new();
    while slots.len() < 8 {
        let Some(ConsumerEvent::Records(records)) = within("records", found.recv()).await else { panic!("no records") };
        slots.push(records.slot);
    }
    assert_eq!(slots, [0, 1, 2, 3, 0, 1, 2, 3]);
    fetcher.abort();
}

/// A producer's acknowledgements were late if a consumer of the same client was waiting for records.
#[tokio::test]
async fn other_requests_do_not_wait_for_a_fetch() {
    let (tell, mut fetches) = mpsc::unbounded_channel();
    let client = start_and_connect(&[1], move |asked| match asked.key {
        ApiKey::ListOffsets => asked.respond_to_list_offsets(10),
        _ => {
            tell.send(()).expect("the test waits");
            None
        }
    })
    .await;
    let _consumer = client.consumer().topic(TOPIC).build().await.expect("builds");
    within("a fetch", fetches.recv()).await;
    let end = [(TOPIC.to_owned(), 0, StartFrom::Latest)];
    let listed = within("an answer", client.admin().list_offsets(&end)).await.expect("lists");
    assert_eq!(listed[0].offset, 10);
}

/// The buffer counted compressed bytes, and used several times as much memory.
#[tokio::test]
async fn the_buffer_counts_decompressed_bytes() {
    const BYTES: usize = 100_000;
    let client =
        start_and_connect(&[1], |asked| asked.respond_to_fetch(|one| ten_of(&"v".repeat(BYTES), one.fetch_offset)))
            .await;
    let shared = Arc::new(Shared::new(vec![PartitionState::new(TOPIC, 0, None, 0)]));
    let fetch = Fetch { max_buffered_bytes: 10 * BYTES, ..Fetch::default() };
    let (sender, mut found) = mpsc::unbounded_channel();
    let fetcher = tokio::spawn(fetcher::Fetcher::new(client, shared, fetch, Isolation::default(), sender).run());
    let Some(ConsumerEvent::Records(first)) = within("records", found.recv()).await else { panic!("no records") };
    assert!(first.bytes >= 10 * BYTES, "{} bytes", first.bytes);
    fetcher.abort();
}

/// After a truncation, reading continued at the old position and skipped the records that were written in between.
#[tokio::test]
async fn after_a_truncation_reading_continues_where_the_log_was_truncated() {
    let cut = EpochEndOffset { epoch: 2, end_offset: 15 };
    let client = start_and_connect(&[1], move |asked| {
        asked.respond_to_fetch(|one| match (one.fetch_offset, one.last_fetched_epoch) {
            (20, 3) => PartitionData { diverging_epoch: cut.clone(), ..PartitionData::default() },
            (offset, _) => ten(offset),
        })
    })
    .await;
    let builder = client.consumer().topic(TOPIC).start_from(StartFrom::Offset(10));
    let mut consumer = builder.build().await.expect("builds");
    let mut offsets = Vec::new();
    let error = loop {
        match within("an item", consumer.next()).await.expect("an item") {
            Ok(record) => offsets.push(record.offset),
            Err(error) => break error,
        }
        assert!(offsets.len() <= 10, "the truncation was missed: {offsets:?}");
    };
    assert_eq!(offsets, (10..20).collect::<Vec<i64>>());
    assert_eq!(error.code(), Some(ErrorCode::OffsetOutOfRange));
    assert!(error.to_string().contains("truncated below offset 20 and written again; continuing at 15"), "{error}");
    assert_eq!(within("a record", consumer.next()).await.expect("an item").expect("a record").offset, 15);
}

/// A response was decompressed at once, which took 519 MB with a buffer of 4 MiB.
#[tokio::test]
async fn a_response_is_decompressed_as_the_buffer_has_room() {
    const BATCH_BYTES: usize = 100_000;
    let batch = |number: i64| ten_of(&"v".repeat(BATCH_BYTES / 10), number * 10).records.expect("records");
    let set: Vec<u8> = (0..10).flat_map(|number| batch(number).bytes().expect("bytes").to_vec()).collect();
    let client = start_and_connect(&[1], move |asked| {
        asked.respond_to_fetch(|one| match one.fetch_offset {
            0 => PartitionData { records: Some(Payload::Bytes(set.clone().into())), ..PartitionData::default() },
            100 => ten(100),
            _ => rejected(ErrorCode::InvalidRequest),
        })
    })
    .await;
    let fetch = Fetch { max_buffered_bytes: 2 * BATCH_BYTES, ..Fetch::default() };
    let builder = client.consumer().topic(TOPIC).start_from(StartFrom::Offset(0)).fetch(fetch);
    let mut consumer = builder.build().await.expect("builds");
    for offset in 0..110 {
        assert_eq!(within("a record", consumer.next()).await.expect("an item").expect("a record").offset, offset);
        let buffered = consumer.shared.buffered.load(std::sync::atomic::Ordering::Acquire);
        assert!(buffered < 4 * BATCH_BYTES, "{buffered} bytes");
    }
}

/// A seek to a negative offset went to `start_from` without a word, and a lag that was not known showed as 0.
#[tokio::test]
async fn a_negative_offset_is_rejected_and_an_unknown_lag_is_left_out() {
    let client = start_and_connect(&[1], |asked| asked.respond_to_fetch(|one| ten(one.fetch_offset))).await;
    let builder = client.consumer().topic(TOPIC).start_from(StartFrom::Offset(10));
    let mut consumer = builder.build().await.expect("builds");
    assert_eq!(consumer.lag(), []);
    assert_eq!(consumer.seek(TOPIC, 0, -1).expect_err("is negative").kind(), Kind::Config);
    assert_eq!(within("a record", consumer.next()).await.expect("an item").expect("a record").offset, 10);
    assert_eq!(consumer.lag(), [(TOPIC.to_owned(), 0, 89)]);
}
