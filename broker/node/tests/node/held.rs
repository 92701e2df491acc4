//! Batches that arrive together share one write.

use highwater_core::data;
use highwater_node::Reply;
use uuid::Uuid;

use crate::bench::{Bench, Sent, answer, appended};

fn hold(bench: &mut Bench, topic: Uuid, sent: &Sent) -> Reply<data::Reply> {
    let request = sent.request(bench.clock.wall);
    bench.replica(topic).submit_and_hold(request, bench.clock, &mut bench.outbox)
}

fn unflushed(value: &str) -> Sent {
    Sent { acks: data::Acks::Leader, ..Sent::new(value) }
}

#[test]
fn held_batches_are_answered_after_their_one_write() {
    let mut bench = Bench::new(1);
    let topic = bench.topic("t", &[]);
    bench.produce(topic, &Sent::new("a"));
    let operations = bench.disk.operations();
    let mut replies = vec![hold(&mut bench, topic, &unflushed("b")), hold(&mut bench, topic, &unflushed("c"))];
    bench.finish_turn();
    assert!(replies.iter_mut().all(|reply| answer(reply).is_none()), "a kill would lose them");

    replies.push(bench.send(topic, &unflushed("d")));
    bench.finish_turn();
    assert_eq!(bench.disk.operations(), operations + 1);
    assert_eq!(replies.iter_mut().map(appended).collect::<Vec<_>>(), [1, 2, 3]);
    assert_eq!(bench.after_kill().values(topic), ["a", "b", "c", "d"]);
}

#[test]
fn a_failed_write_rejects_all_held_batches() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[]);
    bench.produce(topic, &Sent::new("a"));
    let mut replies = [hold(&mut bench, topic, &unflushed("b")), hold(&mut bench, topic, &Sent::new("c"))];
    bench.disk.stop_at(bench.disk.operations());
    bench.replica(topic).write_held(&mut bench.outbox);
    bench.finish_turn();
    assert!(replies.iter_mut().all(|reply| answer(reply).is_some_and(|answer| answer.is_err())));
}

#[test]
fn segments_roll_where_they_would_without_holding() {
    let [plain, held] = [false, true].map(|holds| {
        let mut bench = Bench::new(3);
        let topic = bench.topic("t", &[("segment.bytes", "1048576")]);
        for _ in 0..40 {
            let sent = Sent::big("x", 100_000);
            drop(if holds { hold(&mut bench, topic, &sent) } else { bench.send(topic, &sent) });
        }
        bench.replica(topic).write_held(&mut bench.outbox);
        bench.settle();
        (bench.replica(topic).state(), bench.values(topic).len())
    });
    assert_eq!(plain, held);
    assert_eq!((held.0.segments, held.1), (4, 40));
}
