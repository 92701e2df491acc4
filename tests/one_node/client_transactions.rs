//! The client's transactions against a real broker, in both protocols.

use std::future::pending;
use std::ops::Range;
use std::process::{Child, Command};
use std::time::Duration;

use highwater_client::admin::{Downgrade, NewTopic, TRANSACTION_VERSION};
use highwater_client::{
    Client, Commit, ConsumerBuilder, ConsumerRecord, ErrorCode, GroupProtocol, Isolation, Kind, Record, Result,
    StartFrom, Transaction, TransactionalProducer,
};
use highwater_protocol::api::ApiKey;
use highwater_tests::loopback::unused_address;
use highwater_tests::lossy_proxy::LossyProxy;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use highwater_tests::wait;
use tokio::net::TcpListener;
use tokio::sync::Notify;

const DEADLINE: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const INPUT: &str = "orders";
const OUTPUT: &str = "invoices";
const GROUP: &str = "billing";
/// Levels of `transaction.version`.
const OLDER: i16 = 0;
const NEWER: i16 = 2;

/// A broker behind a proxy, with two topics of two partitions.
struct ProxiedTopics {
    _node: TestNode,
    proxy: LossyProxy,
    client: Client,
    level: i16,
}

impl ProxiedTopics {
    async fn new(level: i16) -> Self {
        let listener = TcpListener::bind(any_port()).await.expect("a port");
        let address = listener.local_addr().expect("an address");
        // The broker prints only its advertised address.
        let broker = unused_address();
        let settings = [
            ("listeners", &*format!("PLAINTEXT://{broker}")),
            ("advertised.listeners", &format!("PLAINTEXT://{address}")),
            ("group.initial.rebalance.delay.ms", "0"),
            ("group.consumer.min.heartbeat.interval.ms", "100"),
            ("group.consumer.heartbeat.interval.ms", "100"),
            ("offsets.topic.num.partitions", "2"),
            ("transaction.state.log.num.partitions", "2"),
        ];
        let node = TestNode::builder().configured_listeners().start(&settings);
        let proxy = LossyProxy::start(listener, broker);
        let client = Client::builder(address.to_string()).connect().await.expect("connects");
        client.admin().set_feature(TRANSACTION_VERSION, level, Downgrade::Allow).await.expect("is set");
        for topic in [INPUT, OUTPUT] {
            let topic = NewTopic::new(topic).partitions(2).config("max.message.bytes", "100000");
            client.admin().create_topic(topic, false).await.expect("is created");
        }
        Self { _node: node, proxy, client, level }
    }

    async fn producer(&self, id: &str) -> TransactionalProducer {
        self.client.producer().transactional(id).transaction_timeout(2 * DEADLINE).build().await.expect("builds")
    }

    fn member(&self) -> ConsumerBuilder {
        let builder = self.client.consumer().group(GROUP).topic(INPUT).start_from(StartFrom::Earliest);
        builder
            .heartbeat_interval(Duration::from_millis(100))
            .isolation(Isolation::ReadCommitted)
            .commit(Commit::Manual)
    }

    async fn write_input(&self, numbers: Range<i32>) {
        let producer = self.client.producer().build();
        for number in numbers {
            drop(producer.enqueue(record(INPUT, number)).await.expect("is accepted"));
        }
        producer.close().await.expect("all are written");
    }

    async fn output_ends(&self, isolation: Isolation) -> Vec<i64> {
        let wanted = [0, 1].map(|partition| (OUTPUT.to_owned(), partition, StartFrom::Latest));
        let listed = self.client.admin().isolation(isolation).list_offsets(&wanted).await.expect("lists");
        listed.iter().map(|one| one.offset).collect()
    }

    /// Returns the sorted numbers in the output, up to the high watermarks.
    async fn output(&self, isolation: Isolation) -> Vec<i32> {
        let ends = self.output_ends(Isolation::ReadUncommitted).await;
        let builder = self.client.consumer().topic(OUTPUT).start_from(StartFrom::Earliest).isolation(isolation);
        // Small fetches begin and end within transactions.
        let mut consumer =
            builder.set("max.partition.fetch.bytes", "300").expect("known").build().await.expect("builds");
        let mut numbers = Vec::new();
        while consumer.positions().iter().zip(&ends).any(|(position, end)| position.offset < *end) {
            numbers.extend(consumer.poll(1000, POLL_INTERVAL).await.expect("polls").iter().map(number));
        }
        numbers.sort_unstable();
        numbers
    }

    async fn assert_committed(&self, numbers: impl IntoIterator<Item = i32>) {
        assert_eq!(self.output(Isolation::ReadCommitted).await, Vec::from_iter(numbers));
    }

    async fn until_processed(&self, count: i64) {
        let offsets = async || self.client.admin().group_offsets(GROUP).await.unwrap_or_default();
        wait::until_async("the input is processed", DEADLINE, async || {
            offsets().await.iter().map(|one| one.offset).sum::<i64>() >= count
        })
        .await;
    }

    async fn until_aborted(&self, id: &str) {
        wait::until_async("the transaction is aborted", DEADLINE, async || {
            self.client.admin().describe_transaction(id).await.expect("exists").state.name() == "CompleteAbort"
        })
        .await;
    }
}

async fn in_both_protocols(test: impl AsyncFn(&ProxiedTopics)) {
    for level in [NEWER, OLDER] {
        println!("transaction.version {level}");
        tokio::time::timeout(DEADLINE, test(&ProxiedTopics::new(level).await)).await.expect("the test ends in time");
    }
}

fn record(topic: &str, number: i32) -> Record {
    Record::new(topic).partition(number % 2).value(number.to_string())
}

fn number(record: &ConsumerRecord) -> i32 {
    let text = std::str::from_utf8(record.value.as_deref().expect("a value")).expect("text");
    text.trim_start_matches("invoice for ").parse().expect("a number")
}

/// Returns an open transaction whose records are in the log.
async fn written(producer: &mut TransactionalProducer, numbers: Range<i32>) -> Transaction<'_> {
    let transaction = producer.begin().await.expect("begins");
    for number in numbers {
        transaction.send(record(OUTPUT, number)).await.expect("is written");
    }
    transaction
}

async fn copy(records: Vec<ConsumerRecord>, transaction: &Transaction<'_>) -> Result<()> {
    for one in &records {
        transaction.enqueue(record(OUTPUT, number(one))).await?;
    }
    transaction.flush().await
}

#[tokio::test]
async fn only_committed_records_are_read() {
    in_both_protocols(async |fixture| {
        let (mut one, mut other) = (fixture.producer("one").await, fixture.producer("other").await);
        let long = written(&mut other, 0..2).await;
        written(&mut one, 100..120).await.abort().await.expect("aborts");
        written(&mut one, 2..6).await.commit().await.expect("commits");
        written(&mut one, 0..0).await.commit().await.expect("commits nothing");
        written(&mut one, 0..0).await.abort().await.expect("aborts nothing");
        assert_eq!(fixture.output_ends(Isolation::ReadCommitted).await, [0, 0]);
        drop(written(&mut one, 120..124).await);
        long.commit().await.expect("commits");
        fixture.assert_committed(0..6).await;
        assert_eq!(fixture.output(Isolation::ReadUncommitted).await.len(), 30);
        let epoch = fixture.client.admin().describe_transaction("other").await.expect("exists").producer_epoch;
        assert_eq!(epoch, i16::from(fixture.level == NEWER), "only the newer protocol renews the epoch with a commit");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_is_cancelled_at_any_time_is_all_or_nothing() {
    in_both_protocols(async |fixture| {
        let (mut producer, mut confirmed) = (fixture.producer("one").await, Vec::new());
        for round in 0..60 {
            let transaction = producer.begin().await.expect("begins");
            for number in [2 * round, 2 * round + 1] {
                transaction.enqueue(record(OUTPUT, number)).await.expect("is accepted");
            }
            let patience = if round % 10 == 9 { DEADLINE } else { Duration::from_micros(200) * round.unsigned_abs() };
            if let Ok(result) = tokio::time::timeout(patience, transaction.commit()).await {
                result.expect("commits");
                confirmed.push(2 * round);
            }
        }
        let found = fixture.output(Isolation::ReadCommitted).await;
        assert!(found.chunks(2).all(|pair| pair == [pair[0] & !1, pair[0] | 1]), "{found:?}");
        assert!(confirmed.iter().all(|number| found.contains(number)), "{confirmed:?} in {found:?}");
    })
    .await;
}

#[tokio::test]
async fn one_failed_record_fails_the_commit_and_the_producer_continues() {
    in_both_protocols(async |fixture| {
        let builder = fixture.client.producer().compression(highwater_client::Compression::None);
        let mut producer = builder.transactional("one").build().await.expect("builds");
        for (bytes, kind) in [(200_000, Kind::Broker(ErrorCode::MessageTooLarge)), (2_000_000, Kind::Config)] {
            let transaction = written(&mut producer, 100..102).await;
            let _ignored = transaction.enqueue(record(OUTPUT, 0).value(vec![0; bytes])).await;
            let error = transaction.commit().await.expect_err("fails");
            assert_eq!((error.kind(), error.possibly_written()), (kind, false), "{error}");
        }
        // A batch that is too large is split, which is no failure.
        let transaction = producer.begin().await.expect("begins");
        for number in 0..8 {
            transaction.enqueue(record(OUTPUT, number).key(vec![0; 40_000])).await.expect("is accepted");
        }
        transaction.commit().await.expect("commits");
        fixture.assert_committed(0..8).await;
    })
    .await;
}

#[tokio::test]
async fn batches_that_are_in_flight_together_are_written_once() {
    in_both_protocols(async |fixture| {
        let mut producer = fixture.client.producer().batch_bytes(1).transactional("one").build().await.expect("builds");
        for round in 0..4 {
            fixture.proxy.lose(ApiKey::Produce, 1);
            let transaction = producer.begin().await.expect("begins");
            for number in round * 20..(round + 1) * 20 {
                transaction.enqueue(record(OUTPUT, number)).await.expect("is accepted");
            }
            transaction.commit().await.expect("commits");
        }
        fixture.assert_committed(0..80).await;
    })
    .await;
}

#[tokio::test]
async fn a_new_instance_fences_the_old_one() {
    in_both_protocols(async |fixture| {
        let mut idle = fixture.producer("one").await;
        let mut old = fixture.producer("one").await;
        let stale = written(&mut old, 100..102).await;
        let mut new = fixture.producer("one").await;
        let current = written(&mut new, 0..2).await;
        assert_eq!(stale.commit().await.expect_err("fails").kind(), Kind::Fenced);
        assert_eq!(old.begin().await.expect_err("fails").kind(), Kind::Fenced);
        fixture.write_input(100..102).await;
        let mut consumer = fixture.member().build().await.expect("builds");
        let error = idle.process(&mut consumer, 10, pending::<()>(), copy).await.expect_err("fails");
        assert_eq!(error.kind(), Kind::Fenced, "{error}");
        current.commit().await.expect("commits");
        fixture.assert_committed(0..2).await;
    })
    .await;
}

#[tokio::test]
async fn the_loop_repeats_a_transaction_that_timed_out_unless_that_fenced_it() {
    in_both_protocols(async |fixture| {
        fixture.write_input(0..10).await;
        let builder = fixture.client.producer().transactional("slow").transaction_timeout(Duration::from_secs(2));
        let mut producer = builder.build().await.expect("builds");
        let (mut consumer, mut is_first) = (fixture.member().build().await.expect("builds"), true);
        let result: Result<()> = producer
            .process(&mut consumer, 10, fixture.until_processed(10), async |records, transaction| {
                copy(records, transaction).await?;
                if std::mem::take(&mut is_first) {
                    fixture.until_aborted("slow").await;
                }
                Ok(())
            })
            .await;
        if fixture.level == OLDER {
            assert_eq!(result.expect_err("fails").kind(), Kind::Fenced);
            let mut producer = fixture.producer("slow").await;
            producer.process(&mut consumer, 10, fixture.until_processed(10), copy).await.expect("continues");
        } else {
            result.expect("continues");
            let late = written(&mut producer, 100..101).await;
            fixture.until_aborted("slow").await;
            assert_eq!(late.commit().await.expect_err("fails").kind(), Kind::Aborted);
        }
        fixture.assert_committed(0..10).await;
    })
    .await;
}

/// `process` took the same number of records again and again, and committed nothing.
#[tokio::test]
async fn the_loop_takes_fewer_records_after_a_timeout() {
    let fixture = ProxiedTopics::new(NEWER).await;
    fixture.write_input(0..10).await;
    let builder = fixture.client.producer().transactional("slow").transaction_timeout(Duration::from_secs(2));
    let mut producer = builder.build().await.expect("builds");
    let mut consumer = fixture.member().build().await.expect("builds");

    let mut counts = Vec::new();
    let processing = producer.process(&mut consumer, 10, fixture.until_processed(10), async |records, transaction| {
        counts.push(records.len());
        copy(records, transaction).await?;
        if counts.len() == 1 {
            fixture.until_aborted("slow").await;
        }
        Result::Ok(())
    });
    processing.await.expect("continues");
    assert!(counts[1] <= counts[0] / 2, "{counts:?}");
    fixture.assert_committed(0..10).await;
}

#[tokio::test]
async fn lost_responses_and_errors_of_the_application_neither_lose_nor_repeat_a_record() {
    in_both_protocols(async |fixture| {
        fixture.write_input(0..30).await;
        let (mut producer, mut consumer) =
            (fixture.producer("one").await, fixture.member().build().await.expect("builds"));
        let mut keys = vec![ApiKey::Produce, ApiKey::TxnOffsetCommit, ApiKey::EndTxn];
        if fixture.level == OLDER {
            keys.extend([ApiKey::InitProducerId, ApiKey::AddPartitionsToTxn, ApiKey::AddOffsetsToTxn]);
        }
        keys.iter().for_each(|key| fixture.proxy.lose(*key, 1));
        let failed: std::result::Result<(), Box<dyn std::error::Error>> = producer
            .process(&mut consumer, 7, pending::<()>(), async |records, transaction| {
                copy(records, transaction).await?;
                Err("the database is down".into())
            })
            .await;
        assert_eq!(failed.expect_err("fails").to_string(), "the database is down");
        keys.iter().for_each(|key| fixture.proxy.lose(*key, 2));
        producer.process(&mut consumer, 7, fixture.until_processed(30), copy).await.expect("continues");
        assert_eq!(fixture.proxy.pending_losses(), 0);
        fixture.assert_committed(0..30).await;
    })
    .await;
}

#[tokio::test]
async fn a_commit_with_an_unknown_result_is_resolved_before_the_consumer_rewinds() {
    in_both_protocols(async |fixture| {
        fixture.write_input(0..10).await;
        let mut consumer = fixture.member().build().await.expect("builds");
        let records = consumer.poll(3, DEADLINE).await.expect("polls");
        // A patient producer waits until there is a coordinator.
        drop(fixture.producer("one").await);
        let builder = fixture.client.producer().max_block(Duration::from_secs(1));
        let mut producer = builder.transactional("one").build().await.expect("builds");
        let transaction = producer.begin().await.expect("begins");
        copy(records, &transaction).await.expect("copies");
        transaction.add_offsets(&consumer).await.expect("adds");
        fixture.proxy.lose(ApiKey::EndTxn, usize::MAX);
        let error = transaction.commit().await.expect_err("fails");
        assert_eq!((error.kind(), error.possibly_written()), (Kind::TimedOut, true));
        fixture.proxy.lose(ApiKey::EndTxn, 1);
        producer.process(&mut consumer, 3, fixture.until_processed(10), copy).await.expect("continues");
        fixture.assert_committed(0..10).await;
    })
    .await;
}

/// The slow member has a valid generation again when it commits, so only the client can tell that its records are stale.
#[tokio::test]
#[ignore = "needs ten seconds or more"]
async fn results_for_a_partition_that_moved_meanwhile_are_not_committed() {
    for (key, value) in [
        ("partition.assignment.strategy", "range"),
        ("partition.assignment.strategy", "cooperative-sticky"),
        ("group.protocol", "consumer"),
    ] {
        in_both_protocols(async |fixture| {
            fixture.write_input(0..20).await;
            let member = async || fixture.member().set(key, value).expect("known").build().await.expect("builds");
            let (mut slow, mut consumer, mut records) = (fixture.producer("slow").await, member().await, Vec::new());
            while records.len() < 20 {
                records.extend(consumer.poll(20, DEADLINE).await.expect("polls"));
            }
            let transaction = slow.begin().await.expect("begins");
            copy(records, &transaction).await.expect("copies");

            let (mut fast, mut visitor) = (fixture.producer("fast").await, member().await);
            fast.process(&mut visitor, 20, fixture.until_processed(10), copy).await.expect("copies a partition");
            visitor.close().await.expect("leaves");
            wait::until_async("two partitions are assigned", DEADLINE, async || consumer.assignment().len() == 2).await;

            assert_eq!(transaction.add_offsets(&consumer).await.expect_err("fails").kind(), Kind::Lost);
            assert_eq!(transaction.commit().await.expect_err("fails").kind(), Kind::Aborted);
            slow.process(&mut consumer, 20, fixture.until_processed(20), copy).await.expect("copies the rest");
            fixture.assert_committed(0..20).await;
        })
        .await;
    }
}

#[tokio::test]
async fn the_next_owner_of_a_partition_waits_for_offsets_in_an_open_transaction() {
    in_both_protocols(async |fixture| {
        fixture.write_input(0..10).await;
        let member = async || fixture.member().protocol(GroupProtocol::Consumer).build().await.expect("builds");
        let (mut first, mut consumer) = (fixture.producer("first").await, member().await);
        let transaction = first.begin().await.expect("begins");
        copy(consumer.poll(4, DEADLINE).await.expect("polls"), &transaction).await.expect("copies");
        transaction.add_offsets(&consumer).await.expect("adds");
        consumer.close().await.expect("leaves");

        let lookups = fixture.proxy.responses(ApiKey::OffsetFetch);
        let (mut second, mut consumer) = (fixture.producer("second").await, member().await);
        let stop = std::sync::Arc::new(Notify::new());
        let stopped = std::sync::Arc::clone(&stop).notified_owned();
        // The loop can run as a task.
        let task = tokio::spawn(async move {
            second
                .process(&mut consumer, 4, stopped, async |records, transaction| copy(records, transaction).await)
                .await
        });
        wait::until_async("the offsets are fetched again", DEADLINE, async || {
            fixture.proxy.responses(ApiKey::OffsetFetch) >= lookups + 2
        })
        .await;
        transaction.commit().await.expect("commits");
        fixture.until_processed(10).await;
        stop.notify_one();
        task.await.expect("no panic").expect("copies the rest");
        fixture.assert_committed(0..10).await;
    })
    .await;
}

#[tokio::test]
async fn settings_that_would_break_the_guarantee_are_errors() {
    let fixture = ProxiedTopics::new(NEWER).await;
    let plain = || fixture.client.producer();
    for (builder, why) in [
        (plain().transactional(""), "id is empty"),
        (plain().idempotent(false).transactional("one"), "enable.idempotence"),
        (plain().transactional("one").transaction_timeout(Duration::MAX), "transaction.max.timeout.ms"),
    ] {
        let error = builder.build().await.expect_err("fails");
        assert!(error.to_string().contains(why), "{error}");
    }
    let mut producer = fixture.producer("one").await;
    for (builder, why) in [
        (fixture.client.consumer().topic(INPUT), "no group"),
        (fixture.member().commit(Commit::Auto(DEADLINE)), "Commit::Manual"),
        (fixture.member().isolation(Isolation::ReadUncommitted), "Isolation::ReadCommitted"),
    ] {
        let mut consumer = builder.build().await.expect("builds");
        let error = producer.process(&mut consumer, 1, async {}, copy).await.expect_err("fails");
        assert!(error.to_string().contains(why), "{error}");
    }
}

#[tokio::test]
async fn the_example_survives_being_killed() {
    struct Running(Child);
    impl Drop for Running {
        fn drop(&mut self) {
            self.0.kill().and_then(|()| self.0.wait()).expect("is killed");
        }
    }
    in_both_protocols(async |fixture| {
        let mut example = Command::new(env!("CARGO_BIN_EXE_invoices"));
        example.args([&fixture.client.bootstrap()[0], "billing-0"]);
        fixture.write_input(0..1000).await;
        // It is killed with records, with offsets, and with a commit whose response it did not get.
        for key in [ApiKey::Produce, ApiKey::TxnOffsetCommit, ApiKey::EndTxn] {
            fixture.proxy.lose(key, usize::MAX);
            let running = Running(example.spawn().expect("starts"));
            wait::until_async("a response is lost", DEADLINE, async || fixture.proxy.pending_losses() < usize::MAX)
                .await;
            drop(running);
            fixture.proxy.lose(key, 0);
        }
        let _running = Running(example.spawn().expect("starts"));
        fixture.until_processed(1000).await;
        fixture.assert_committed(0..1000).await;
        assert!(fixture.output(Isolation::ReadUncommitted).await.len() > 1000, "some work was done twice");
    })
    .await;
}
