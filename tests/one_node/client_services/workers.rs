//! Both kinds of worker. The test gets each call, and decides when and how it ends.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::{
    Assignor, Commit, ConsumerBuilder, ConsumerRecord, GroupProtocol, Kind, ShareConsumerBuilder, WorkError,
    WorkerHandle,
};
use highwater_tests::wait;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use super::{DEADLINE, TopicWithGroup, in_time};

/// Panics in the worker if it is dropped.
struct Call {
    record: ConsumerRecord,
    result: oneshot::Sender<Result<(), WorkError>>,
}

impl Call {
    fn end(self, result: Result<(), WorkError>) {
        self.result.send(result).expect("the worker waits for it");
    }
}

struct Worker {
    calls: mpsc::UnboundedReceiver<Call>,
    stop: oneshot::Sender<()>,
    ended: JoinHandle<highwater_client::Result<()>>,
}

impl Worker {
    fn of_queue(queue: ShareConsumerBuilder, concurrency: usize) -> Self {
        let (test, calls) = mpsc::unbounded_channel();
        let (stop, stopped) = oneshot::channel();
        Self { calls, stop, ended: tokio::spawn(queue.work(concurrency, stopped, |record| ask(test, record))) }
    }

    fn of_group(member: ConsumerBuilder, concurrency: usize) -> Self {
        let (test, calls) = mpsc::unbounded_channel();
        let (stop, stopped) = oneshot::channel();
        Self { calls, stop, ended: tokio::spawn(member.work(concurrency, stopped, |record| ask(test, record))) }
    }

    /// Returns the next calls, which must be for these offsets.
    async fn calls<const N: usize>(&mut self, offsets: [i64; N]) -> [Call; N] {
        let mut calls = BTreeMap::new();
        for _ in offsets {
            let call = in_time(self.calls.recv()).await.expect("the worker runs");
            calls.insert(call.record.offset, call);
        }
        assert_eq!(Vec::from_iter(calls.keys().copied()), offsets);
        offsets.map(|offset| calls.remove(&offset).expect("is there"))
    }

    /// Stops the worker while these calls run, and checks that it started no others.
    async fn stop_during(self, running: impl IntoIterator<Item = Call>) {
        drop(self.stop);
        running.into_iter().for_each(|call| call.end(Ok(())));
        in_time(self.ended).await.expect("does not panic").expect("stops");
        assert!(self.calls.is_empty());
    }
}

async fn ask(test: mpsc::UnboundedSender<Call>, record: ConsumerRecord) -> Result<(), WorkError> {
    let (result, answer) = oneshot::channel();
    test.send(Call { record, result })?;
    answer.await.expect("the test wants a panic")
}

async fn committed(fixture: &TopicWithGroup) -> Option<i64> {
    let offsets = fixture.client.admin().group_offsets(&fixture.name).await.expect("answers");
    offsets.iter().find(|committed| committed.partition == 0).map(|committed| committed.offset)
}

/// Waits until the members have these numbers of partitions, in ascending order.
async fn until_assigned(fixture: &TopicWithGroup, expected: &[usize]) {
    wait::until_async("the partitions are assigned", DEADLINE, async || {
        let mut counts = Vec::new();
        for member in fixture.client.admin().describe_group(&fixture.name).await.expect("exists").members {
            counts.push(member.partitions.iter().flat_map(|(_, numbers)| numbers).count());
        }
        counts.sort_unstable();
        counts == expected
    })
    .await;
}

#[tokio::test]
async fn a_queue_worker_settles_each_record_by_its_result() {
    let fixture = TopicWithGroup::new().await;
    fixture.write(vec![fixture.record(); 4]).await;
    let mut worker = Worker::of_queue(fixture.queue(), 4);
    let [done, rejected, failed, panicked] = worker.calls([0, 1, 2, 3]).await;
    done.end(Ok(()));
    rejected.end(Err(WorkError::reject("never")));
    failed.end(Err("not now".into()));
    drop(panicked);
    let again = worker.calls([2, 3]).await;
    worker.stop_during(again).await;

    fixture.write(vec![fixture.record(); 3]).await;
    let mut worker = Worker::of_queue(fixture.queue(), 2);
    let only_two = worker.calls([4, 5]).await;
    worker.stop_during(only_two).await;
}

#[tokio::test]
async fn a_queue_worker_keeps_the_lock_of_a_long_call() {
    // Both members must get the same partition.
    let fixture = TopicWithGroup::with_partitions(1).await;
    fixture.set("share.record.lock.duration.ms", "5000").await;
    fixture.write(vec![fixture.record(); 2]).await;
    let mut worker = Worker::of_queue(fixture.queue(), 1);
    let long = worker.calls([0]).await;

    // A lock that is taken later and not renewed ends meanwhile.
    let mut other = fixture.queue().build().await.expect("joins");
    for attempt in [1, 2] {
        let deliveries = in_time(other.poll(2, Duration::MAX)).await.expect("reads");
        assert_eq!(
            Vec::from_iter(deliveries.iter().map(|got| (got.record.offset, got.delivery_count))),
            [(1, attempt)]
        );
    }
    worker.stop_during(long).await;
}

/// On Apache Kafka, the lock counted as lost. On both brokers, the records that were accepted beside it came again.
#[tokio::test]
async fn a_forbidden_renewal_costs_neither_its_lock_nor_other_acknowledgements() {
    let fixture = TopicWithGroup::with_partitions(1).await;
    fixture.set("share.renew.acknowledge.enable", "false").await;
    fixture.write(vec![fixture.record(); 3]).await;
    let mut consumer = fixture.queue().build().await.expect("joins");
    let done = in_time(consumer.poll(1, Duration::MAX)).await.expect("reads").remove(0);
    let slow = in_time(consumer.poll(1, Duration::MAX)).await.expect("reads").remove(0);
    consumer.accept(&done);
    consumer.renew(&slow);
    consumer.commit_checked().await.expect_err("may not renew");
    consumer.accept(&slow);
    consumer.close().await.expect("still has the lock");

    let mut next = fixture.queue().build().await.expect("joins");
    assert_eq!(in_time(next.poll(3, Duration::MAX)).await.expect("reads")[0].record.offset, 2);
}

#[tokio::test]
async fn a_group_worker_keeps_the_order_of_keys_and_commits_only_what_is_done() {
    let fixture = TopicWithGroup::new().await;
    fixture.write(["a", "b", "b", "a", "c", "b"].map(|key| fixture.record().key(key))).await;
    let mut worker = Worker::of_group(fixture.member().commit(Commit::Auto(Duration::from_millis(100))), 10);
    let [a, b, c] = worker.calls([0, 1, 4]).await;
    c.end(Ok(()));
    a.end(Err(WorkError::reject("never")));
    let [a] = worker.calls([3]).await;
    a.end(Ok(()));
    b.end(Err("not now".into()));
    let [b] = worker.calls([1]).await;
    wait::until_async("the commit is at the open record", DEADLINE, async || committed(&fixture).await == Some(1))
        .await;

    b.end(Ok(()));
    let b = worker.calls([2]).await;
    worker.stop_during(b).await;
    assert_eq!(committed(&fixture).await, Some(5));
}

#[tokio::test]
async fn a_record_that_always_fails_stops_a_group_worker() {
    let fixture = TopicWithGroup::new().await;
    fixture.write(["1", "two", "3"].map(|value| fixture.record().value(value))).await;
    let work =
        fixture.member().work(10, std::future::pending::<()>(), async |record| Ok(record.json::<u8>().map(drop)?));
    let error = in_time(work).await.expect_err("gives up");
    assert!(error.kind() == Kind::Handler && error.to_string().contains("offset 1 of"), "{error}");
    assert_eq!(committed(&fixture).await, Some(1));
}

#[tokio::test]
async fn a_rebalance_waits_for_running_calls_and_commits_them() {
    let kinds: [fn(ConsumerBuilder) -> ConsumerBuilder; 3] = [
        |eager| eager,
        |member| member.assignors([Assignor::CooperativeSticky]),
        |member| member.protocol(GroupProtocol::Consumer),
    ];
    futures_util::future::join_all(kinds.map(async |kind| {
        let fixture = TopicWithGroup::new().await;
        let member = kind(fixture.member().commit(Commit::Auto(DEADLINE)));
        let one_in_each = [0, 1].map(|partition| fixture.record().key("a").partition(partition));
        fixture.write(one_in_each.clone()).await;
        let mut first = Worker::of_group(member.clone(), 10);
        let running = [first.calls([0]).await, first.calls([0]).await];

        wait::until_async("the start is committed", DEADLINE, async || committed(&fixture).await == Some(0)).await;

        let mut second = Worker::of_group(member, 10);
        let members = async || fixture.client.admin().describe_group(&fixture.name).await.expect("exists").members;
        wait::until_async("the second has joined", DEADLINE, async || members().await.len() == 2).await;
        running.into_iter().flatten().for_each(|call| call.end(Ok(())));
        wait::until_async("each has a partition", DEADLINE, async || {
            members().await.iter().all(|member| member.partitions.iter().flat_map(|(_, numbers)| numbers).count() == 1)
        })
        .await;

        fixture.write(one_in_each).await;
        let of_first = first.calls([1]).await;
        let of_second = second.calls([1]).await;
        tokio::join!(first.stop_during(of_first), second.stop_during(of_second));
    }))
    .await;
}

/// Once the records behind one slow key had filled the worker's backlog, it read no partition any more.
#[tokio::test]
async fn a_hot_key_holds_back_only_its_partition() {
    const RECORDS: i64 = 12_000;
    // The hot partition overfills the smaller buffer.
    for buffer_bytes in ["1000", "10000000"] {
        let fixture = TopicWithGroup::new().await;
        fixture.write((0..RECORDS).map(|_| fixture.record().key("hot"))).await;
        let mut worker = Worker::of_group(fixture.member().set("queued.max.bytes", buffer_bytes).expect("is valid"), 2);
        let [mut hot] = worker.calls([0]).await;
        for offset in 0..3 {
            fixture.write([fixture.record().partition(1)]).await;
            let [other] = worker.calls([offset]).await;
            other.end(Ok(()));
        }

        for offset in 1..RECORDS {
            hot.end(Ok(()));
            [hot] = worker.calls([offset]).await;
        }
        worker.stop_during([hot]).await;
        assert_eq!(committed(&fixture).await, Some(RECORDS));
    }
}

/// A worker passed the records that retention had deleted, and only its log said so.
#[tokio::test]
async fn a_group_worker_handles_the_rest_and_fails_after_deleted_records() {
    let fixture = TopicWithGroup::new().await;
    fixture.write([fixture.record()]).await;
    let mut worker = Worker::of_group(fixture.member(), 1);
    let first = worker.calls([0]).await;
    worker.stop_during(first).await;
    fixture.write(vec![fixture.record(); 3]).await;
    fixture.client.admin().delete_records(&fixture.name, &[(0, 3)]).await.expect("trims");

    let mut worker = Worker::of_group(fixture.member(), 1);
    let [rest] = worker.calls([3]).await;
    rest.end(Ok(()));
    drop(worker.stop);
    let error = in_time(worker.ended).await.expect("does not panic").expect_err("has missed records");
    assert!(error.to_string().contains("offset 1 does not exist; continuing at 3"), "{error}");
    assert_eq!(committed(&fixture).await, Some(4));
}

/// A worker that got the partition of a hung call again handled no record of any partition, and logged nothing.
#[tokio::test]
async fn a_hung_call_holds_back_only_its_partition_after_a_rebalance() {
    let fixture = TopicWithGroup::new().await;
    fixture.write(vec![fixture.record().key("a"); 2]).await;
    let member = fixture.member().max_poll_interval(Duration::from_secs(2));
    let mut worker = Worker::of_group(member.clone(), 10);
    let [hung] = worker.calls([0]).await;
    let visitor = member.max_poll_interval(DEADLINE).commit(Commit::Manual).build().await.expect("joins");
    wait::until_async("the group has rebalanced", DEADLINE, async || !visitor.assignment().is_empty()).await;
    visitor.leave().await.expect("leaves");
    wait::until_async("the worker has both partitions again", DEADLINE, async || {
        let members = fixture.client.admin().describe_group(&fixture.name).await.expect("exists").members;
        members.iter().flat_map(|member| &member.partitions).any(|(_, numbers)| numbers.len() == 2)
    })
    .await;

    fixture.write([fixture.record().partition(1)]).await;
    let [other] = worker.calls([0]).await;
    assert_eq!(other.record.partition, 1);
    hung.end(Ok(()));
    let [again] = worker.calls([0]).await;
    worker.stop_during([other, again]).await;
}

/// With one hung call, a worker that joined stopped all partitions of the group for `max_poll_interval`.
#[tokio::test]
async fn a_rebalance_continues_without_the_partition_of_a_hung_call() {
    let kinds: [fn(ConsumerBuilder) -> ConsumerBuilder; 2] =
        [|eager| eager, |member| member.assignors([Assignor::CooperativeSticky])];
    futures_util::future::join_all(kinds.map(async |kind| {
        let fixture = TopicWithGroup::with_partitions(4).await;
        // The cooperative assignor moves the last partitions.
        fixture.write(vec![fixture.record().key("a").partition(3); 2]).await;
        let mut first = Worker::of_group(kind(fixture.member()), 10);
        let [hung] = first.calls([0]).await;
        let mut second = Worker::of_group(kind(fixture.member()), 10);
        wait::until_async("both have partitions", DEADLINE, async || {
            let members = fixture.client.admin().describe_group(&fixture.name).await.expect("exists").members;
            members.iter().filter(|member| !member.partitions.is_empty()).count() == 2
        })
        .await;

        let mut finish_next = async || {
            let call = tokio::select! {
                call = in_time(first.calls.recv()) => call.expect("the worker runs"),
                call = second.calls.recv() => call.expect("the worker runs"),
            };
            let place = (call.record.partition, call.record.offset);
            call.end(Ok(()));
            place
        };
        for partition in 0..3 {
            fixture.write([fixture.record().partition(partition)]).await;
            assert_eq!(finish_next().await, (partition, 0));
        }
        hung.end(Ok(()));
        assert_eq!(finish_next().await, (3, 1));
        until_assigned(&fixture, &[2, 2]).await;
    }))
    .await;
}

#[tokio::test]
async fn a_kept_partition_moves_after_max_poll_interval() {
    let fixture = TopicWithGroup::new().await;
    fixture.write([0, 1].map(|partition| fixture.record().partition(partition))).await;
    let mut first = Worker::of_group(fixture.member().max_poll_interval(Duration::from_secs(5)), 10);
    let _hung = [first.calls([0]).await, first.calls([0]).await];
    Worker::of_group(fixture.member(), 10).calls([0]).await;
}

#[tokio::test]
async fn a_worker_with_a_hung_call_stays_in_a_group_that_has_only_range() {
    let fixture = TopicWithGroup::new().await;
    fixture.write([fixture.record()]).await;
    let mut worker = Worker::of_group(fixture.member().max_poll_interval(Duration::from_secs(5)), 10);
    let _hung = worker.calls([0]).await;
    let _other = fixture.member().assignors([Assignor::Range]).build().await.expect("joins");
    until_assigned(&fixture, &[1, 1]).await;
    assert!(!worker.ended.is_finished());
}

/// A stop left the records behind a slow key unfinished, so all that were done after them came again.
#[tokio::test]
async fn a_stop_finishes_the_records_before_those_that_are_done() {
    let fixture = TopicWithGroup::new().await;
    fixture.write(["a", "a", "a", "b", "a"].map(|key| fixture.record().key(key))).await;
    let mut worker = Worker::of_group(fixture.member(), 10);
    let running = worker.calls([0, 3]).await;
    drop(worker.stop);
    running.into_iter().for_each(|call| call.end(Ok(())));

    let mut offsets = Vec::new();
    while let Some(call) = in_time(worker.calls.recv()).await {
        offsets.push(call.record.offset);
        call.end(Ok(()));
    }
    in_time(worker.ended).await.expect("does not panic").expect("stops");
    assert_eq!((offsets, committed(&fixture).await), (vec![1, 2], Some(4)));
}

#[tokio::test]
async fn a_call_that_reaches_its_time_limit_is_cancelled_and_repeated() {
    let limit = Duration::from_secs(1);
    for is_queue in [false, true] {
        let fixture = TopicWithGroup::new().await;
        fixture.write([fixture.record()]).await;
        let handle = WorkerHandle::new();
        let mut worker = if is_queue {
            Worker::of_queue(fixture.queue().call_timeout(limit).report_to(&handle), 1)
        } else {
            Worker::of_group(fixture.member().call_timeout(limit).report_to(&handle), 1)
        };

        let [hung] = worker.calls([0]).await;
        let is_named = async || handle.status().problem.is_some_and(|problem| problem.contains("offset 0 of"));
        wait::until_async("the call is overdue", DEADLINE, is_named).await;
        let _again = worker.calls([0]).await;
        assert!(hung.result.is_closed());
        drop(worker.stop);
        in_time(worker.ended).await.expect("does not panic").expect("stops");
    }
}

#[tokio::test]
async fn a_handle_shows_a_hung_call_and_a_stop_cancels_it() {
    let limit = Duration::from_millis(200);
    for is_queue in [false, true] {
        let fixture = TopicWithGroup::with_partitions(1).await;
        fixture.write(vec![fixture.record(); 4]).await;
        let handle = WorkerHandle::new();
        let start = || {
            if is_queue {
                Worker::of_queue(fixture.queue().stop_timeout(limit).report_to(&handle), 4)
            } else {
                Worker::of_group(fixture.member().stop_timeout(limit).report_to(&handle), 4)
            }
        };
        let mut worker = start();
        let [first, mut hung, third, _also_hung] = worker.calls([0, 1, 2, 3]).await;
        first.end(Ok(()));
        third.end(Ok(()));
        wait::until_async("two records are left", DEADLINE, async || handle.status().lag == Some(2)).await;
        let status = handle.status();
        assert!(status.is_healthy(), "{status:?}");
        assert_eq!((status.running_calls, status.oldest_call.map(|call| call.offset)), (2, Some(1)));

        drop(worker.stop);
        let error = in_time(worker.ended).await.expect("does not panic").expect_err("cancels calls");
        assert!(error.kind() == Kind::TimedOut && error.to_string().contains("offset 1 of"), "{error}");
        assert!(!handle.status().is_healthy());
        in_time(hung.result.closed()).await;
        if is_queue {
            start().calls([1, 3]).await;
        } else {
            assert_eq!(committed(&fixture).await, Some(1));
        }
    }
}
