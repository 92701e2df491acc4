//! When replies are sent, and what readers see.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use highwater_core::data::{Reply, Request};
use highwater_node::peer_frame::{LENGTH_BYTES, PeerMessage};
use highwater_node::{DeferredAction, FetchWaiter, Node, Outbox, ReplicaError, Urgency};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Index, Offset};
use raft::eraftpb::{Message, MessageType};

use crate::bench::{Bench, Recorder, Sent, answer, appended, code};

const DEADLINE: Duration = Duration::from_secs(10);

#[test]
fn acks_all_is_answered_and_shown_only_behind_the_flush() {
    let mut bench = Bench::new(1);
    let topic = bench.topic("t", &[]);
    let (mut all, mut one) = (bench.send(topic, &Sent::new("a")), bench.send(topic, &Sent::new("b").acks_one()));
    bench.finish_turn();
    assert!(answer(&mut all).is_none(), "nothing is durable yet");
    assert_eq!(appended(&mut one), 1, "acks=1 is acknowledged after the append");
    assert_eq!(
        bench.view(topic).high_watermark,
        Offset(0),
        "readers see nothing, not even the batch acknowledged with acks=1"
    );
    assert!(bench.read(topic).is_empty());
    assert!(bench.outbox.wants_flush);
    assert!(bench.flush());
    assert_eq!(appended(&mut all), 0);
    assert_eq!(bench.values(topic), ["a", "b"]);
    assert!(!bench.flush(), "a new commit index alone needs no flush");
}

/// The records are durable when the flush returns: a power failure at this moment loses nothing.
#[test]
fn what_is_answered_survives_a_power_cut_at_the_very_moment() {
    for seed in 0..20 {
        let mut bench = Bench::new(seed);
        let topic = bench.topic("t", &[]);
        let mut reply = bench.send(topic, &Sent::new("kept"));
        bench.flush();
        assert_eq!(appended(&mut reply), 0);
        assert_eq!(bench.after_power_cut(seed).values(topic), ["kept"], "seed {seed}");
    }
}

#[test]
fn one_flush_serves_all_partitions_with_one_write_and_one_sync() {
    let mut bench = Bench::new(8);
    let topics: Vec<_> = (0..5).map(|number| bench.topic(&format!("t{number}"), &[])).collect();
    let mut replies: Vec<_> = topics.iter().map(|topic| bench.send(*topic, &Sent::new("small"))).collect();
    let operations = bench.disk.operations();
    let report = bench.node.flush(&mut bench.outbox).expect("flushes").expect("there was something to flush");
    assert_eq!((report.logs, report.segments_synced), (5, 0));
    assert_eq!(bench.disk.operations(), operations + 2, "one write and one sync of the journal");
    bench.finish_turn();
    assert!(replies.iter_mut().all(|reply| appended(reply) == 0));
    let mut replies = [
        bench.send(topics[0], &Sent::new("small")),
        bench.send(topics[1], &Sent::big("x", highwater_storage::limits::SEGMENT_SYNC_BYTES)),
    ];
    let report = bench.node.flush(&mut bench.outbox).expect("flushes").expect("there was something to flush");
    assert_eq!((report.logs, report.segments_synced), (2, 1), "a large batch is synced in its segment");
    bench.finish_turn();
    assert!(replies.iter_mut().all(|reply| appended(reply) == 1));
    let bench = bench.after_power_cut(8);
    assert!(topics[..2].iter().all(|topic| bench.values(*topic).len() == 2));
}

/// An outbox that has another thread use the node while a write holds its replica's lock.
struct HeldUp {
    meanwhile: Option<Box<dyn FnOnce() -> Recorder + Send>>,
    own: Recorder,
    of_other_thread: Recorder,
}

impl HeldUp {
    fn new(bench: &Bench, act: impl FnOnce(&Node, &mut Recorder) + Send + 'static) -> Self {
        let node = Arc::clone(&bench.node);
        let meanwhile = Box::new(move || {
            let mut outbox = Recorder::default();
            act(&node, &mut outbox);
            outbox
        });
        Self { meanwhile: Some(meanwhile), own: Recorder::default(), of_other_thread: Recorder::default() }
    }
}

impl Outbox for HeldUp {
    #[expect(clippy::disallowed_methods, reason = "the flusher and the connections have their own threads")]
    fn notify_flusher(&mut self, _: Urgency) {
        let Some(meanwhile) = self.meanwhile.take() else { return };
        let (done, result) = mpsc::channel();
        std::thread::spawn(move || drop(done.send(meanwhile())));
        self.of_other_thread = result.recv_timeout(DEADLINE).expect("the other thread does not wait for this replica");
    }

    fn run_later(&mut self, reply: DeferredAction) {
        self.own.run_later(reply);
    }

    fn wake(&mut self, waiter: Arc<FetchWaiter>) {
        self.own.wake(waiter);
    }

    fn image_changed(&mut self) {}

    fn notify_maintenance(&mut self) {}
    fn notify_reader(&mut self) {}

    fn notify_peer(&mut self, _: i32) {}

    fn notify_requests(&mut self) {}
}

/// A slow write holds its replica's lock. Other partitions must not wait for it.
#[test]
fn the_flusher_waits_for_no_replica() {
    let mut bench = Bench::new(15);
    let (free, held) = (bench.topic("free", &[]), bench.topic("held", &[]));
    let mut first = bench.send(free, &Sent::new("a"));
    let mut outbox = HeldUp::new(&bench, |node, outbox| {
        let report = node.flush(outbox).expect("flushes");
        assert_eq!(report.map(|report| report.logs), Some(2), "it also flushes the log of the locked replica");
    });
    let request = Sent::new("b").request(bench.clock.wall);
    let mut second = bench.replica(held).submit(request, bench.clock, &mut outbox);
    for fire in outbox.of_other_thread.fires {
        fire();
    }
    assert_eq!(appended(&mut first), 0, "the reply comes while the other replica is locked");
    assert!(answer(&mut second).is_none(), "the lock's holder will send this reply");
    for fire in outbox.own.fires {
        fire();
    }
    assert_eq!(appended(&mut second), 0);
}

/// The heartbeats of all partitions, and those of the node, waited behind the one for a replica in a slow write.
#[test]
fn a_heartbeat_for_a_blocked_replica_waits_without_its_connection() {
    let mut bench = Bench::new(16);
    let topic_id = bench.topic("held", &[]);
    let replica = bench.replica(topic_id);
    let raft_id = bench.node.image().partition(topic_id, 0).expect("exists").replicas[0].raft_id;
    let mut message = Box::new(Message { from: 2, to: raft_id, term: 9, ..Message::default() });
    message.set_msg_type(MessageType::MsgHeartbeat);
    let frame = PeerMessage::Raft { topic_id, partition: 0, held_by_all: Index(0), message }.encode();
    let frame = frame.into_pieces().flatten().collect::<Bytes>().slice(LENGTH_BYTES..);

    let clock = bench.clock;
    let mut outbox = HeldUp::new(&bench, move |node, outbox| node.receive(2, frame, clock, outbox).expect("is valid"));
    drop(replica.submit(Sent::new("a").request(clock.wall), clock, &mut outbox));
    assert!(replica.serving().is_none(), "the lock's holder has learned of the newer term");
}

#[test]
fn replies_fire_in_the_order_of_their_entries() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[]);
    let mut replies: Vec<_> = (0..6).map(|number| bench.send(topic, &Sent::new(format!("{number}")))).collect();
    bench.try_flush().expect("flushes");
    let fires = std::mem::take(&mut bench.outbox.fires);
    assert_eq!(fires.len(), 6, "one flush answers all requests");
    for (number, fire) in fires.into_iter().enumerate() {
        fire();
        assert_eq!(appended(&mut replies[number]), i64::try_from(number).expect("few"));
        if let Some(next) = replies.get_mut(number + 1) {
            assert!(answer(next).is_none(), "each reply is sent in its turn");
        }
    }
}

#[test]
fn a_duplicate_waits_for_its_original_and_a_refusal_for_what_it_was_read_from() {
    let mut bench = Bench::new(3);
    let topic = bench.topic("t", &[]);
    let first = Sent::new("a").numbered(7, 0, 0);
    let mut replies = [bench.send(topic, &first), bench.send(topic, &first)];
    let mut gap = bench.send(topic, &Sent::new("c").numbered(7, 0, 2).acks_one());
    let mut listed = bench.submit(topic, Request::DescribeProducers);
    bench.finish_turn();
    assert!(replies.iter_mut().all(|reply| answer(reply).is_none()));
    assert!(
        answer(&mut gap).is_none(),
        "this rejection is final for the client, so it must depend only on committed entries"
    );
    assert!(answer(&mut listed).is_none());
    bench.flush();
    assert_eq!(replies.iter_mut().map(appended).collect::<Vec<_>>(), [0, 0]);
    assert_eq!(code(&mut gap), ErrorCode::OutOfOrderSequenceNumber);
    let Some(Ok(Reply::Producers(producers))) = answer(&mut listed) else { panic!("no reply") };
    assert_eq!(producers.len(), 1);
    assert_eq!(bench.values(topic), ["a"]);
}

#[test]
fn a_fetch_is_woken_by_commit_and_by_the_end_of_serving() {
    let mut bench = Bench::new(4);
    let topic = bench.topic("t", &[]);
    let waiter = FetchWaiter::new(1, false);
    let arrived = waiter.arrived();
    bench.replica(topic).waiters().register(&waiter);
    let mut reply = bench.send(topic, &Sent::new("a"));
    bench.finish_turn();
    assert!(waiter.arrived().now_or_never().is_none(), "an appended record is not readable yet");
    bench.try_flush().expect("flushes");
    assert!(bench.outbox.woken.iter().any(|woken| Arc::ptr_eq(woken, &waiter)));
    assert!(arrived.now_or_never().is_some());
    bench.finish_turn();
    assert_eq!(appended(&mut reply), 0);

    let waiter = FetchWaiter::new(1, false);
    let replica = bench.replica(topic);
    replica.waiters().register(&waiter);
    bench.delete(topic);
    assert!(waiter.arrived().now_or_never().is_some(), "deleting the topic wakes its fetches");
    assert!(replica.serving().is_none());
}

#[test]
fn whoever_waits_for_a_topic_to_serve_is_woken_by_its_first_flush() {
    let mut bench = Bench::new(5);
    let topic = bench.topic("t", &[]);
    assert!(bench.node.when_serving(topic, 1).now_or_never().is_some());
    assert!(bench.node.when_serving(topic, 2).now_or_never().is_none(), "there is no second partition");
}

#[test]
fn the_controllers_image_is_carried_out_when_it_is_committed() {
    let mut bench = Bench::new(6);
    bench.topic("kept", &[("retention.ms", "77")]);
    let gone = bench.topic("gone", &[]);
    let folder = format!("/data/logs/{gone}-0");
    let is_there = |bench: &Bench| {
        use highwater_storage::disk::Disk;
        bench.disk.list(std::path::Path::new(&folder)).is_ok()
    };
    assert!(is_there(&bench));
    let mut late = bench.send(gone, &Sent::new("before the deletion"));
    bench.delete(gone);
    assert!(matches!(answer(&mut late), Some(Ok(_) | Err(ReplicaError::Closing))));
    assert!(bench.node.data(gone, 0).is_none());
    assert!(!is_there(&bench), "the files are deleted");
    let bench = bench.after_kill();
    assert_eq!(bench.node.partitions().len(), 1);
    let image = bench.node.image();
    assert!(image.topic("gone").is_none());
    let kept = image.topic("kept").expect("the topic exists");
    assert_eq!(bench.replica(kept.id).config().retention_ms, 77);
}

/// Entries that waited for the flusher when their topic was deleted used to reach the journal after the deletion. They
/// were never synced, so the journal's files could not be reused.
#[test]
fn nothing_of_a_deleted_topic_comes_into_the_journal_behind_its_end() {
    let mut bench = Bench::new(7);
    let topic = bench.topic("t", &[]);
    let log = bench.replica(topic).log_id();
    let kept = bench.topic("kept", &[]);
    let mut waiting = bench.send(topic, &Sent::new("waits"));
    let request =
        highwater_protocol::message::DeleteTopicsRequest { topic_names: vec!["t".to_owned()], ..Default::default() };
    let clock = bench.clock;
    let node = Arc::clone(&bench.node);
    drop(node.controller().submit(
        highwater_core::controller::Request::DeleteTopics(request),
        clock,
        &mut bench.outbox,
    ));
    // The flusher handles both logs. Entries that the deleted topic appends before the new image is applied still wait.
    bench.try_flush().expect("flushes");
    let mut later = bench.send(topic, &Sent::new("also waits"));
    bench.settle();
    assert_eq!(appended(&mut waiting), 0);
    assert_eq!(answer(&mut later), Some(Err(ReplicaError::Closing)));
    assert_eq!(bench.node.unflushed_bytes(), 0);
    assert!(bench.node.store().journal_state(log).is_none(), "the journal has forgotten the log");
    bench.produce(kept, &Sent::new("goes on"));
    assert_eq!(bench.after_kill().values(kept), ["goes on"]);
}

/// A thread that locked a replica only to read its state used to ignore the flusher's results that arrived meanwhile.
/// If all clients waited for this flush, they timed out.
#[test]
fn a_look_at_a_replica_swallows_no_flush() {
    const LOOKS: usize = 300;
    let mut bench = Bench::new(11);
    let topic = bench.topic("t", &[]);
    let (replica, is_over) = (bench.replica(topic), AtomicBool::new(false));
    let answered = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                replica.state();
            }
        });
        let mut is_answered = |_: &usize| {
            let mut reply = bench.send(topic, &Sent::new("a"));
            bench.flush();
            // The periodic tick delivers the results.
            (0..100_000).any(|_| {
                bench.node.tick(bench.clock, &mut bench.outbox);
                bench.finish_turn();
                std::thread::yield_now();
                answer(&mut reply).is_some()
            })
        };
        let answered = (0..LOOKS).take_while(&mut is_answered).count();
        is_over.store(true, Ordering::Relaxed);
        answered
    });
    assert_eq!(answered, LOOKS, "every flush is reported");
}

#[test]
fn under_a_flood_a_small_write_is_durable_before_the_large_ones_of_its_flush() {
    let mut bench = Bench::new(17);
    let (large, small) = (bench.topic("large", &[]), bench.topic("small", &[]));
    for _ in 0..4 {
        drop(bench.send(large, &Sent::big("a", 300_000)));
        let report = bench.node.flush(&mut bench.outbox).expect("flushes").expect("has entries");
        let time = highwater_storage::policy::FlushTime { disk: Duration::from_millis(50), processor: Duration::ZERO };
        bench.node.record_flush_time(&report, time);
    }

    let mut of_large = bench.send(large, &Sent::big("b", 300_000));
    let mut of_small = bench.send(small, &Sent::new("c"));
    bench.node.flush_small_logs(&mut bench.outbox).expect("flushes");
    bench.finish_turn();
    assert_eq!(appended(&mut of_small), 0);
    assert!(answer(&mut of_large).is_none());
    assert_eq!(bench.after_power_cut(1).values(small), ["c"]);
}
