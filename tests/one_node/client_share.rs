//! The client's share consumer, on a real broker.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_client::admin::{ConfigChange, NewTopic};
use highwater_client::{AcquireMode, Client, ErrorCode, Kind, Record, ShareConsumer, ShareRecord};
use highwater_tests::node::TestNode;
use highwater_tests::wait;

const DEADLINE: Duration = Duration::from_secs(30);
const WAIT: Duration = Duration::from_millis(50);
const TOPIC: &str = "jobs";
const GROUP: &str = "workers";
/// Locks and heartbeats may be short.
const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("group.share.min.record.lock.duration.ms", "1000"),
    ("group.share.min.heartbeat.interval.ms", "100"),
    ("group.share.heartbeat.interval.ms", "100"),
    ("group.share.assignment.interval.ms", "0"),
];

/// A broker with a topic of one partition, which the group reads from its start.
struct SharedTopic {
    _node: TestNode,
    client: Client,
}

impl SharedTopic {
    /// The topic has one batch with this number of records.
    async fn new(records: usize, settings: &[(&str, &str)]) -> Self {
        let node = TestNode::start(SETTINGS);
        let client = node.client().await;
        client.admin().create_topic(NewTopic::new(TOPIC).partitions(1), false).await.expect("is created");
        let settings = settings.iter().chain(&[("share.retry.backoff.ms", "0")]);
        let changes: Vec<_> =
            settings.map(|(name, value)| ConfigChange::Set((*name).to_owned(), (*value).to_owned())).collect();
        client.admin().alter_group_configs(GROUP, &changes, false).await.expect("valid settings");

        let producer = client.producer().linger(DEADLINE).build();
        for number in 0..records {
            drop(producer.enqueue(Record::new(TOPIC).value(number.to_string())).await.expect("there is room"));
        }
        producer.flush().await;
        Self { _node: node, client }
    }

    /// The group keeps the order of keys, and the topic has one batch with a record for each of these keys.
    async fn ordered(keys: &[&'static str]) -> Self {
        let fixture = Self::new(0, &[("share.order", "key")]).await;
        let producer = fixture.client.producer().linger(DEADLINE).build();
        for key in keys {
            drop(producer.enqueue(Record::new(TOPIC).key(*key)).await.expect("there is room"));
        }
        producer.flush().await;
        fixture
    }

    async fn consumer(&self) -> ShareConsumer {
        self.client.share_consumer(GROUP).topic(TOPIC).build().await.expect("joins")
    }

    async fn lag(&self) -> Option<i64> {
        self.client.admin().share_group_offsets(GROUP).await.expect("offsets")[0].lag
    }

    async fn members(&self) -> usize {
        self.client.admin().describe_group(GROUP).await.expect("exists").members.len()
    }
}

async fn take(consumer: &mut ShareConsumer, count: usize) -> Vec<ShareRecord> {
    let mut records = Vec::new();
    wait::until_async("records arrive", DEADLINE, async || {
        records.extend(consumer.poll(count - records.len(), WAIT).await.expect("polls"));
        records.len() == count
    })
    .await;
    records
}

async fn commit(consumer: &mut ShareConsumer) -> Vec<Result<(), Kind>> {
    consumer.commit().await.into_values().map(|result| result.map_err(|error| error.kind())).collect()
}

fn deliveries(records: &[ShareRecord]) -> Vec<(i64, u16)> {
    records.iter().map(|one| (one.record.offset, one.delivery_count)).collect()
}

fn offsets(records: &[ShareRecord]) -> BTreeSet<i64> {
    records.iter().map(|one| one.record.offset).collect()
}

#[tokio::test]
async fn only_accepted_and_rejected_records_are_finished() {
    let fixture = SharedTopic::new(4, &[]).await;
    let mut consumer = fixture.consumer().await;
    let records = take(&mut consumer, 4).await;
    assert_eq!(deliveries(&records), [(0, 1), (1, 1), (2, 1), (3, 1)]);
    consumer.accept(&records[0]);
    consumer.release(&records[2]);
    consumer.reject(&records[3]);
    assert_eq!(commit(&mut consumer).await, [Ok(())]);
    assert_eq!(commit(&mut consumer).await, []);
    assert_eq!(fixture.lag().await, Some(2));

    let again = take(&mut consumer, 1).await;
    assert_eq!(deliveries(&again), [(2, 2)]);
    consumer.accept(&records[2]);
    assert_eq!(commit(&mut consumer).await, [Err(Kind::Lost)], "the first delivery is over");
    consumer.accept(&again[0]);
    consumer.close().await.expect("closes");
    assert_eq!((fixture.lag().await, fixture.members().await), (Some(1), 0));

    // Offset 1 never had an acknowledgement. It also survives a consumer that is dropped.
    assert_eq!(offsets(&take(&mut fixture.consumer().await, 1).await), [1].into());
    assert_eq!(offsets(&take(&mut fixture.consumer().await, 1).await), [1].into());
}

/// A worker that stopped could only release the records that it had not touched, which used up their attempts.
#[tokio::test]
async fn a_record_that_is_given_back_or_was_never_polled_keeps_its_attempts() {
    let fixture = SharedTopic::new(3, &[]).await;
    let builder = fixture.client.share_consumer(GROUP).topic(TOPIC).acquire_mode(AcquireMode::BatchOptimized);
    let mut consumer = builder.build().await.expect("joins");
    let records = take(&mut consumer, 2).await;
    consumer.give_back(&records[0]);
    consumer.release(&records[1]);
    consumer.close().await.expect("closes");

    let mut again = deliveries(&take(&mut fixture.consumer().await, 3).await);
    again.sort_unstable();
    assert_eq!(again, [(0, 1), (1, 2), (2, 1)]);
}

/// A new group of this client skipped the jobs that were already there, and got those of aborted transactions.
#[tokio::test]
async fn a_new_group_gets_the_committed_records_from_the_first_one() {
    let fixture = SharedTopic::new(1, &[]).await;
    let mut producer = fixture.client.producer().transactional("payer").build().await.expect("builds");
    let transaction = producer.begin().await.expect("begins");
    transaction.send(Record::new(TOPIC).value("rolled back")).await.expect("is written");
    transaction.abort().await.expect("aborts");
    let last = fixture.client.producer().build().send(Record::new(TOPIC).value("paid")).await.expect("is written");

    assert_eq!(offsets(&take(&mut fixture.consumer().await, 2).await), [0, last.offset].into());
}

#[tokio::test]
async fn a_poll_locks_its_limit_or_a_whole_batch() {
    let fixture = SharedTopic::new(10, &[]).await;
    let (mut first, mut second) = (fixture.consumer().await, fixture.consumer().await);
    assert_eq!(offsets(&take(&mut first, 3).await), (0..3).collect());
    assert_eq!(offsets(&take(&mut second, 2).await), (3..5).collect());

    let builder = fixture.client.share_consumer(GROUP).topic(TOPIC).acquire_mode(AcquireMode::BatchOptimized);
    let mut greedy = builder.build().await.expect("joins");
    assert_eq!(offsets(&take(&mut greedy, 1).await), [5].into());
    assert_eq!(first.poll(10, WAIT).await.expect("polls"), []);
    assert_eq!(offsets(&take(&mut greedy, 4).await), (6..10).collect());
}

#[tokio::test]
async fn a_renewed_lock_outlasts_another_whose_end_spoils_no_acknowledgement() {
    let fixture = SharedTopic::new(2, &[("share.record.lock.duration.ms", "2000")]).await;
    let mut consumer = fixture.consumer().await;
    let records = take(&mut consumer, 2).await;
    wait::until_async("the other lock ends", DEADLINE, async || {
        consumer.renew(&records[0]);
        assert_eq!(commit(&mut consumer).await, [Ok(())]);
        consumer.lock_time_left(&records[1]).is_none()
    })
    .await;

    records.iter().for_each(|record| consumer.accept(record));
    assert_eq!(commit(&mut consumer).await, [Err(Kind::Lost)]);
    assert_eq!(fixture.lag().await, Some(1));
    assert_eq!(deliveries(&take(&mut consumer, 1).await), [(1, 2)]);
}

/// A renewal failed, and the worker went on with a record that `lock_time_left` called its own.
#[tokio::test]
async fn a_lock_ends_with_its_failed_renewal_unless_renewals_are_only_forbidden() {
    let fixture = SharedTopic::new(1, &[("share.renew.acknowledge.enable", "false")]).await;
    let mut consumer = fixture.consumer().await;
    let record = take(&mut consumer, 1).await.remove(0);
    consumer.renew(&record);
    assert!(commit(&mut consumer).await[0].is_err() && consumer.lock_time_left(&record).is_some());

    fixture.client.admin().delete_topic(TOPIC).await.expect("is deleted");
    consumer.renew(&record);
    assert!(commit(&mut consumer).await[0].is_err());
    assert_eq!(consumer.lock_time_left(&record), None);
}

#[tokio::test]
async fn a_member_leaves_while_it_does_not_poll_and_changes_its_topics() {
    let fixture = SharedTopic::new(1, &[]).await;
    let builder = fixture.client.share_consumer(GROUP).topic("later").max_poll_interval(Duration::from_millis(300));
    let mut consumer = builder.build().await.expect("joins");
    wait::until_async("it leaves", DEADLINE, async || fixture.members().await == 0).await;
    consumer.subscribe([TOPIC]).expect("has a topic");
    assert_eq!(deliveries(&take(&mut consumer, 1).await), [(0, 1)]);
}

#[tokio::test]
async fn offsets_are_reset_and_deleted_only_without_members() {
    let fixture = SharedTopic::new(2, &[]).await;
    let (admin, topics) = (fixture.client.admin(), [TOPIC.to_owned()]);
    let start = [highwater_client::admin::CommittedOffset { topic: TOPIC.to_owned(), partition: 0, offset: 1 }];
    let consumer = fixture.consumer().await;
    for result in
        [admin.alter_share_group_offsets(GROUP, &start).await, admin.delete_share_group_offsets(GROUP, &topics).await]
    {
        assert_eq!(result.map_err(|error| error.code()), Err(Some(ErrorCode::NonEmptyGroup)));
    }
    consumer.close().await.expect("closes");

    admin.alter_share_group_offsets(GROUP, &start).await.expect("is empty");
    assert_eq!(fixture.lag().await, Some(1));
    admin.delete_share_group_offsets(GROUP, &topics).await.expect("is empty");
    assert_eq!(admin.share_group_offsets(GROUP).await.expect("offsets"), []);

    admin.alter_group_offsets("readers", &start).await.expect("commits");
    let refused = fixture.client.share_consumer("readers").topic(TOPIC).build().await.expect_err("another type");
    assert_eq!(refused.code(), Some(ErrorCode::GroupIdNotFound));
}

#[tokio::test]
async fn consumers_of_whole_batches_share_the_keys_of_an_ordered_queue() {
    let fixture = SharedTopic::ordered(&["a", "a", "b", "c"]).await;
    let builder = fixture.client.share_consumer(GROUP).topic(TOPIC).acquire_mode(AcquireMode::BatchOptimized);
    let mut first = builder.clone().build().await.expect("joins");
    let mut second = builder.build().await.expect("joins");
    let records = take(&mut first, 1).await;
    assert_eq!(offsets(&records), [0].into());
    assert_eq!(offsets(&take(&mut second, 2).await), [2, 3].into());

    // The fetch that carries the acknowledgement gets the record that it frees.
    first.accept(&records[0]);
    assert_eq!(deliveries(&take(&mut first, 1).await), [(1, 1)]);
}

/// A session has one request at a time. If the fetch waited in full, the acknowledgement that it waits for could not be sent.
#[tokio::test]
async fn a_fetch_ahead_does_not_hold_up_the_acknowledgement_of_an_ordered_record() {
    let fixture = SharedTopic::ordered(&["a", "a"]).await;
    let long_wait = 4 * DEADLINE;
    let builder = fixture.client.share_consumer(GROUP).topic(TOPIC);
    let builder = builder.set("fetch.max.wait.ms", &long_wait.as_millis().to_string()).expect("is valid");
    let mut consumer = builder.build().await.expect("joins");
    let records = take(&mut consumer, 1).await;
    assert!(tokio::time::timeout(WAIT, consumer.poll(1, long_wait)).await.is_err(), "the key is busy");

    consumer.accept(&records[0]);
    let next = tokio::time::timeout(DEADLINE, consumer.poll(1, long_wait)).await.expect("the fetch ends early");
    assert_eq!(deliveries(&next.expect("polls")), [(1, 1)]);
}

#[tokio::test]
async fn a_worker_runs_the_records_of_a_key_in_order_also_after_a_failure() {
    let fixture = SharedTopic::ordered(&["a", "a", "a", "b"]).await;
    let (calls, mut called) = tokio::sync::mpsc::unbounded_channel();
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let has_failed = Arc::new(AtomicBool::new(false));
    let builder = fixture.client.share_consumer(GROUP).topic(TOPIC);
    let worker = tokio::spawn(builder.work(4, stopped, move |record| async move {
        calls.send(record.offset)?;
        if record.offset == 0 && !has_failed.swap(true, Ordering::Relaxed) {
            return Err(std::io::Error::other("the first attempt fails").into());
        }
        Ok(())
    }));

    let mut offsets = Vec::new();
    for _ in 0..5 {
        offsets.push(tokio::time::timeout(DEADLINE, called.recv()).await.expect("a call").expect("the worker runs"));
    }
    offsets.retain(|offset| *offset != 3);
    assert_eq!(offsets, [0, 0, 1, 2]);

    drop(stop);
    worker.await.expect("does not panic").expect("stops");
    assert_eq!(fixture.lag().await, Some(0));
}
