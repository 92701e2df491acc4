//! Exact schedules for the rules in `docs/internals/queues.md`. Each runs as it is, and again with its rule switched off.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::features::Supported;
use highwater_core::controller::subscriptions::{Edit, Owner};
use highwater_core::planted::Bug as Core;
use highwater_core::queue::{self, QueueId};
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use highwater_protocol::message::update_features_request::FeatureUpdateKey;
use highwater_protocol::message::{DeleteTopicsRequest, UpdateFeaturesRequest};
use highwater_protocol::queue::DELIVER_AT;
use highwater_protocol::records::marker::Marker;
use highwater_protocol::records::record::{Header, Record};
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::Bug;
use highwater_simulator::queue_history::Job;
use highwater_simulator::run::Run;
use highwater_simulator::session::{Call, Protocol, Session};
use highwater_simulator::world::{MOMENT_MS, Settling, Traffic, World, queue_of};
use test_size::scaled;
use uuid::Uuid;

use crate::schedule::{Verdict, check_run, ensure, replace_leader, restart};

const GROUP: &str = "workers";
/// The host that coordinates the group at first.
const COORDINATOR: usize = 0;
/// The host that leads partition x at first.
const LEADER: usize = 1;
/// The third host.
const THIRD: usize = 2;
const DAY_MS: i64 = 86_400_000;
const RELEASE: queue::Verdict = queue::Verdict::Release { delay_ms: None, reason: String::new() };
/// What the history says about a record that comes after its confirmation.
const AGAIN: &str = "finished, and delivered again";

/// What happens to a cluster, a queue, and its partition x.
type Schedule = fn(&mut World, &Arc<QueueId>, PartitionId) -> Verdict;

/// Runs a schedule, which must pass. With each mistake it must fail, with a message that contains the text beside it.
fn check(mistakes: &[(Core, &str)], schedule: Schedule) {
    check_on(3, mistakes, schedule);
}

fn check_on(nodes: i32, mistakes: &[(Core, &str)], schedule: Schedule) {
    let mistakes: Vec<(Bug, &str)> = mistakes.iter().map(|(mistake, text)| ((*mistake).into(), *text)).collect();
    check_run(&mistakes, || {
        let mut world = World::new(1, nodes).scheduled()?;
        let x = world.first_place();
        if nodes == 3 {
            world.lead(world.coordinator_of_group(GROUP), COORDINATOR)?;
            world.lead(x, LEADER)?;
        }
        schedule(&mut world, &queue_of(GROUP, x), x)
    });
}

fn record(value: &str) -> Record {
    Record::new(Some(value), Some(value), 0)
}

/// Writes each word as a batch of its own.
fn write(world: &mut World, place: PartitionId, words: &str) -> Verdict {
    words.split(' ').try_for_each(|word| world.produce(place, std::iter::once(record(word))))
}

/// Takes some records, and waits until their acknowledgement is confirmed.
fn accept(world: &mut World, queue: &Arc<QueueId>, count: usize) -> Verdict {
    let jobs = world.take(queue, count)?;
    ensure(jobs.len() == count, &format!("{count} records should be available, and not {jobs:?}"))?;
    let leader = world.led((queue.topic_id, queue.partition))?;
    ensure(world.settle_all(leader, jobs, &queue::Verdict::Done)?, "an acknowledgement is not confirmed")
}

/// Acknowledges records at the first leader, and does not wait.
fn send_accept(world: &mut World, jobs: Vec<Job>) -> Settling {
    let verdicts = jobs.into_iter().map(|job| (job, queue::Verdict::Done)).collect();
    world.send_verdicts(LEADER, verdicts, true).expect("the host leads")
}

/// Checks that a queue hands out these values and no others, and then has no lag.
fn ends_with(world: &mut World, queue: &Arc<QueueId>, words: &str) -> Verdict {
    let found = world.drain_queue(queue)?.0.join(" ");
    ensure(found == words, &format!("the queue hands out [{found}], and not [{words}]"))
}

fn kill_leader(world: &mut World, place: PartitionId) -> Verdict {
    let leader = world.led(place)?;
    restart(world, &[leader])
}

fn start_producer(world: &mut World) -> Result<Session, Violation> {
    let mut producer = Session::new("p", Protocol::Newer, 600_000);
    world.succeed(&mut producer, Call::Init)?;
    Ok(producer)
}

fn write_in_transaction(world: &mut World, producer: &mut Session, place: PartitionId, value: &str) -> Verdict {
    world.succeed(producer, Call::Write(place, value.to_owned(), value.to_owned())).map(drop)
}

/// A new group begins at `latest`, and gets an empty answer. A record comes, and the leader dies. If the beginning was not
/// saved, the next leader would begin after that record.
#[test]
fn s03_where_a_queue_begins_is_saved_before_its_first_answer() {
    check(&[(Core::QueueBeginsUnsaved, "hands out []")], |world, queue, x| {
        world.configure_group(GROUP, &[("share.auto.offset.reset", "latest")])?;
        write(world, x, "old")?;
        world.hold(Traffic::Saves);
        world.try_take(LEADER, queue, 1)?;
        world.live(MOMENT_MS)?;
        let is_answered = world.try_take(LEADER, queue, 1)?.is_some();
        if !is_answered {
            let save = world.take_held(Traffic::Saves)?;
            world.deliver(save)?;
            world.take(queue, 1)?;
        }
        write(world, x, "new")?;
        kill_leader(world, x)?;
        if is_answered {
            world.take_held(Traffic::Saves)?;
        }
        ends_with(world, queue, "new")
    });
}

/// A group of committed records begins at `latest` while a transaction is open. Its records become readable later.
#[test]
fn s03_an_open_transaction_is_not_before_the_latest_record() {
    check(&[], |world, queue, x| {
        world.configure_group(GROUP, &[("share.auto.offset.reset", "latest")])?;
        let mut producer = start_producer(world)?;
        write(world, x, "old")?;
        write_in_transaction(world, &mut producer, x, "open")?;
        ensure(world.take(queue, 1)?.is_empty(), "a record of an open transaction is delivered")?;
        kill_leader(world, x)?;
        world.succeed(&mut producer, Call::End(Marker::Commit))?;
        ends_with(world, queue, "open")
    });
}

/// A save is delayed, and repeated with a second acknowledgement. Only the first one arrives, and the leader dies.
#[test]
fn s06_a_late_answer_confirms_only_what_its_save_held() {
    check(&[(Core::LateSaveConfirmsAll, AGAIN), (Core::SettledBeforeSave, AGAIN)], |world, queue, x| {
        write(world, x, "a b")?;
        let (a, b) = (world.take(queue, 1)?, world.take(queue, 1)?);
        world.hold(Traffic::Saves);
        let mut first = send_accept(world, a);
        let late = world.take_held(Traffic::Saves)?;
        world.hold(Traffic::Saves);
        let mut second = send_accept(world, b);
        world.live(500)?;
        world.take_held(Traffic::Saves)?;
        world.deliver(late)?;
        ensure(world.confirmation(&mut first)? == Some(true), "a saved acknowledgement is not confirmed")?;
        world.confirmation(&mut second)?;
        kill_leader(world, x)?;
        ends_with(world, queue, "b")
    });
}

/// A save arrives after the next one, which has a second acknowledgement.
#[test]
fn s06_an_overtaken_save_changes_nothing() {
    check(&[(Core::OvertakenSaveCounts, AGAIN)], |world, queue, x| {
        write(world, x, "a b")?;
        let a = world.take(queue, 1)?;
        world.hold(Traffic::Saves);
        send_accept(world, a);
        let late = world.take_held(Traffic::Saves)?;
        accept(world, queue, 1)?;
        world.deliver(late)?;
        kill_leader(world, x)?;
        ends_with(world, queue, "")
    });
}

/// The coordinator has appended a save, and is replaced before its commit. The leader has to save again.
#[test]
fn s06_a_save_counts_once_it_is_committed() {
    check(&[(Core::SettledBeforeSave, "before its commit")], |world, queue, x| {
        let coordinator = world.coordinator_of_group(GROUP);
        write(world, x, "a b")?;
        let a = world.take(queue, 1)?;
        world.hold(Traffic::Raft(coordinator));
        let mut settling = send_accept(world, a);
        world.take_held(Traffic::Raft(coordinator))?;
        ensure(world.confirmation(&mut settling)?.is_none(), "an acknowledgement is answered before its commit")?;
        replace_leader(world, coordinator)?;
        accept(world, queue, 1)?;
        kill_leader(world, x)?;
        ends_with(world, queue, "")
    });
}

/// The save of a dead leader arrives at a new coordinator, after the next leader has confirmed an acknowledgement.
#[test]
fn s07_a_replaced_leader_cannot_save() {
    check(&[(Core::OldLeaderSaves, AGAIN)], |world, queue, x| {
        write(world, x, "a b c")?;
        let a = world.take(queue, 1)?;
        world.hold(Traffic::Saves);
        send_accept(world, a);
        let late = world.take_held(Traffic::Saves)?;
        kill_leader(world, x)?;
        accept(world, queue, 2)?;
        world.lead(world.coordinator_of_group(GROUP), THIRD)?;
        world.deliver(late.redirect(THIRD))?;
        kill_leader(world, x)?;
        ends_with(world, queue, "c")
    });
}

/// DeleteRecords removes records that are released, delayed, locked, and not yet read. The queue must not wait for them.
#[test]
fn s10_a_queue_continues_at_the_log_start() {
    check(&[], |world, queue, x| {
        write(world, x, "released delayed locked unread")?;
        let (released, delayed, _locked) = (world.take(queue, 1)?, world.take(queue, 1)?, world.take(queue, 1)?);
        world.settle_all(LEADER, released, &RELEASE)?;
        world.settle_all(LEADER, delayed, &queue::Verdict::Release { delay_ms: Some(1000), reason: String::new() })?;
        world.delete_records();
        world.live(7000)?;
        write(world, x, "later")?;
        ends_with(world, queue, "later")
    });
}

/// Compaction removes a released batch, and far more offsets after it than the window has.
#[test]
fn s11_a_queue_passes_the_holes_of_compaction() {
    check(&[], |world, _, _| {
        let place = world.last_place();
        let queue = &queue_of(GROUP, place);
        let keyed = |value: &str| Record::new(Some("key"), Some(value), 0);
        world.produce(place, std::iter::repeat_n(keyed("released"), 3))?;
        let (jobs, leader) = (world.take(queue, 3)?, world.led(place)?);
        world.settle_all(leader, jobs, &RELEASE)?;
        world.produce(place, std::iter::repeat_n(keyed("old"), 10_000))?;
        world.produce(place, [keyed("old"), keyed("newest")].into_iter())?;
        world.skew_all(30_000)?;
        write(world, place, "seals last")?;
        world.live(5000)?;
        ensure(world.compact(leader), "nothing was compacted")?;
        ends_with(world, queue, "newest seals last")
    });
}

/// The first record is stuck, the 1,999 after it are done, and the leader dies.
#[test]
fn s12_finished_records_behind_a_stuck_one_stay_finished() {
    check(&[], |world, queue, x| {
        world.produce(x, (0..2000).map(|number| record(&number.to_string())))?;
        world.take(queue, 1)?;
        accept(world, queue, 1999)?;
        kill_leader(world, x)?;
        ends_with(world, queue, "0")
    });
}

/// All replicas of a partition with `flush.mode=os` lose power, and records that are finished. New ones get their offsets.
#[test]
fn s15_records_after_a_power_loss_are_not_finished() {
    check_on(6, &[(Core::QueueIgnoresLostRecords, "skips")], |world, queue, x| {
        // A flush for the coordinator would make the records durable, too.
        world.move_to(world.coordinator_of_group(GROUP), &[0, 1, 2]);
        world.move_to(x, &[3, 4, 5]);
        world.acknowledge_from_page_cache()?;
        world.live(10_000)?;
        world.take(queue, 1)?;
        let large = |number: usize| Record::new(None, Some(&format!("{number:01000}")), 0);
        (0..40).try_for_each(|number| world.produce(x, std::iter::once(large(number))))?;
        accept(world, queue, 40)?;
        world.lose_all_unsynced(&[3, 4, 5], 100);
        world.live(20_000)?;
        let leader = world.led(x)?;
        let view = world.node(leader).partition(x.0, x.1).and_then(|partition| partition.committed());
        assert!(view.is_some_and(|view| view.high_watermark.0 < 40), "the schedule needs a loss: {view:?}");
        world.produce(x, (0..50).map(|number| record(&number.to_string())))?;
        let count = world.drain_queue(queue)?.0.len();
        ensure(count == 50, &format!("the queue skips records: it hands out {count} of 50"))
    });
}

/// An operator recovers a partition from a replica that lacks finished records. New ones get their offsets.
#[test]
fn s15_records_after_a_recovery_are_not_finished() {
    check(&[(Core::QueueIgnoresLostRecords, "hands out [z]")], |world, queue, x| {
        write(world, x, "kept")?;
        world.live(MOMENT_MS)?;
        world.cut_off(&[THIRD]);
        write(world, x, "lost gone")?;
        accept(world, queue, 3)?;
        world.hold(Traffic::Raft(x));
        world.mend();
        world.live(3000)?;
        world.recover_from(x, THIRD)?;
        world.take_held(Traffic::Raft(x))?;
        world.live(10_000)?;
        write(world, x, "x y z")?;
        ends_with(world, queue, "x y z")
    });
}

/// A save is on its way while the queue is replaced, and arrives after the new one was loaded.
fn replace_during_a_save(world: &mut World, queue: &Arc<QueueId>, x: PartitionId, deletes_group: bool) -> Verdict {
    write(world, x, "a b")?;
    accept(world, queue, 1)?;
    let b = world.take(queue, 1)?;
    world.hold(Traffic::Saves);
    let mut settling = send_accept(world, b);
    let late = world.take_held(Traffic::Saves)?;
    world.hold(Traffic::Saves);
    world.replace_queue(queue, deletes_group)?;
    world.take_held(Traffic::Saves)?;
    world.deliver(late)?;
    world.live(1000)?;
    ensure(world.confirmation(&mut settling)? == Some(false), "an acknowledgement counts after a reset")?;
    ends_with(world, queue, "a b")
}

/// A group is reset while a leader has its queue. The leader's save must not bring the old position back.
#[test]
fn s16_a_reset_outlasts_the_saves_of_the_old_queue() {
    check(&[(Core::OldGenerationSaves, "counts after a reset")], |world, queue, x| {
        replace_during_a_save(world, queue, x, false)
    });
}

/// The same for a group that is deleted, and created again by the next worker.
#[test]
fn s16_a_group_that_is_created_again_starts_over() {
    check(&[], |world, queue, x| replace_during_a_save(world, queue, x, true));
}

/// Creates a subscription with the name of the group, which begins at offset 0.
fn subscribe(world: &mut World, id: u128) -> Verdict {
    let settings = [("topics", "topic0"), ("url", "https://example.com/")]
        .map(|(name, value)| AlteredSetting { name: name.to_owned(), value: Some(value.to_owned()) });
    let owner = Owner {
        principal: "User:a".to_owned(),
        address: [127, 0, 0, 1].into(),
        is_administrator: false,
        has_token: false,
    };
    let edit = Edit { settings: &settings, owner, key: [7; 32], now_ms: 0 };
    let created = edit.create(&world.node(LEADER).image(), GROUP, Uuid::from_u128(id)).expect("the settings are valid");
    world.control(Request::PutSubscription(Box::new(created.subscription))).map(drop)
}

/// A subscription is deleted and created again, while the coordinator still sees the first one. Neither the queue in the
/// leader's memory nor the stored one is the second subscription's.
#[test]
fn s16_a_subscription_that_is_created_again_starts_over() {
    check(&[(Core::OldSubscriptionLoaded, "continues where")], |world, queue, x| {
        let lags = [COORDINATOR, THIRD].into_iter().find(|host| world.controller() != Ok(*host)).expect("one leads");
        world.lead(world.coordinator_of_group(GROUP), lags)?;
        write(world, x, "a b")?;
        subscribe(world, 1)?;
        accept(world, queue, 1)?;
        world.hold(Traffic::Images(lags));
        world.control(Request::DeleteSubscription { name: GROUP.to_owned(), id: Uuid::from_u128(1) })?;
        subscribe(world, 2)?;
        for _ in 0..3 {
            let jobs = world.try_take(LEADER, queue, 1)?;
            ensure(jobs.is_none(), &format!("the second subscription continues where the first one was: {jobs:?}"))?;
            world.live(MOMENT_MS)?;
        }
        world.take_held(Traffic::Images(lags))?;
        ends_with(world, queue, "a b")
    });
}

/// A topic is deleted and created under the same name. What the group has finished was in the old one.
#[test]
fn s17_a_topic_that_is_created_again_has_new_queues() {
    check(&[], |world, _, _| {
        for words in ["a b c", "d e"] {
            world.create_topic("again");
            world.live(2000)?;
            let place = (world.node(LEADER).image().topic("again").expect("it was created").id, 0);
            write(world, place, words)?;
            ends_with(world, &queue_of(GROUP, place), words)?;
            let topic_names = vec!["again".to_owned()];
            world.control(Request::DeleteTopics(DeleteTopicsRequest {
                topic_names,
                ..DeleteTopicsRequest::default()
            }))?;
        }
        Ok(())
    });
}

/// An aborted transaction is longer than the window, and the last offset of the log is a marker.
#[test]
fn s19_aborted_records_and_markers_are_neither_delivered_nor_lag() {
    check(&[], |world, queue, x| {
        world.configure_group(GROUP, &[("share.partition.max.record.locks", "100")])?;
        let mut producer = start_producer(world)?;
        (0..120).try_for_each(|_| write_in_transaction(world, &mut producer, x, "aborted"))?;
        ensure(world.take(queue, 1)?.is_empty(), "a record of an open transaction is delivered")?;
        world.succeed(&mut producer, Call::End(Marker::Abort))?;
        write_in_transaction(world, &mut producer, x, "committed")?;
        world.succeed(&mut producer, Call::End(Marker::Commit))?;
        world.live(MOMENT_MS)?;
        ends_with(world, queue, "committed")
    });
}

/// A node without `share.version` would leave queues out of its snapshots, and could lead later. So no queue is stored
/// until the last node supports it.
#[test]
fn s21_queues_wait_for_the_last_node_of_an_upgrade() {
    check_run(&[(Core::QueuesBeforeUpgrade.into(), "1 of 3")], || {
        let mut world = World::new(1, 3);
        (0..3).for_each(|host| world.install(host, Supported([("highwater.version".to_owned(), 1..=16)].into())));
        let mut world = world.scheduled()?;
        let x = world.first_place();
        let queue = &queue_of(GROUP, x);
        write(&mut world, x, "a")?;
        let raise = |(feature, max_version_level): (&str, i16)| FeatureUpdateKey {
            feature: feature.to_owned(),
            max_version_level,
            ..FeatureUpdateKey::default()
        };
        let feature_updates = [("share.version", 2)].map(raise).into();
        let finish = UpdateFeaturesRequest { feature_updates, ..UpdateFeaturesRequest::default() };
        for host in 0..3 {
            world.install(host, Supported::default());
            restart(&mut world, &[host])?;
            // By then the leaderships have returned to it.
            world.live(17_000)?;
            world.control(Request::UpdateFeatures(finish.clone()))?;
            let leader = world.led(x)?;
            world.try_take(leader, queue, 1)?;
            world.live(1000)?;
            let is_stored = world.try_take(leader, queue, 1)?.is_some();
            ensure(is_stored == (host == 2), &format!("{} of 3 nodes are upgraded; stored: {is_stored}", host + 1))?;
        }
        Ok(())
    });
}

/// 3,000 records are due tomorrow, more than the window has. Then comes one that is due now, and the leader dies.
#[test]
fn s28_delayed_records_hold_back_no_others_and_are_not_lost() {
    check(&[(Core::QueueDeliversEarly, "early")], |world, queue, x| {
        let tomorrow = Header { key: DELIVER_AT.into(), value: Some((world.wall(LEADER) + DAY_MS).to_string().into()) };
        world.produce(
            x,
            (0..3000).map(|number| Record { headers: vec![tomorrow.clone()], ..record(&number.to_string()) }),
        )?;
        write(world, x, "now")?;
        ends_with(world, queue, "now")?;
        kill_leader(world, x)?;
        ends_with(world, queue, "")?;
        world.skew_all(DAY_MS)?;
        let count = world.drain_queue(queue)?.0.len();
        ensure(count == 3000, &format!("{count} of 3000 delayed records are delivered"))
    });
}

/// A group without a dead-letter topic dropped the records that it gave up.
#[test]
fn s29_failed_records_outlast_their_leader_and_their_coordinator() {
    check(&[(Core::FailedRecordsUnsaved, "lost")], |world, queue, x| {
        write(world, x, "a b c")?;
        let jobs = world.take(queue, 2)?;
        ensure(world.settle_all(LEADER, jobs, &queue::Verdict::Reject("bad".to_owned()))?, "it is not confirmed")?;

        world.lead(x, THIRD)?;
        world.lead(world.coordinator_of_group(GROUP), LEADER)?;
        world.settle_queue(queue)
    });
}

/// Turns the order of keys on, and writes two records with one key. Returns the first, which is all that a worker gets.
fn take_first_of_key(world: &mut World, queue: &Arc<QueueId>, x: PartitionId) -> Result<Vec<Job>, Violation> {
    world.configure_group(GROUP, &[("share.order", "key")])?;
    world.live(MOMENT_MS)?;
    world.produce(x, ["first", "second"].into_iter().map(|value| Record::new(Some("key"), Some(value), 0)))?;

    let jobs = world.take(queue, 2)?;
    ensure(jobs.len() == 1, &format!("a worker gets {jobs:?}"))?;
    Ok(jobs)
}

/// The save of an acknowledgement is lost with its leader. If the next record of the key were out by then, the new leader
/// would hand out the earlier one after it.
#[test]
fn s30_a_key_passes_on_only_after_the_save() {
    check(&[(Core::KeyFreedBeforeSave, "out of order")], |world, queue, x| {
        let first = take_first_of_key(world, queue, x)?;
        world.hold(Traffic::Saves);
        send_accept(world, first);
        world.take_held(Traffic::Saves)?;
        world.take(queue, 1)?;
        kill_leader(world, x)?;
        ends_with(world, queue, "first second")
    });
}

/// A rejected record would come again if its group lost the dead-letter topic before the letter is written.
#[test]
fn s30_a_record_keeps_its_key_until_its_dead_letter_is_written() {
    check(&[], |world, queue, x| {
        world.configure_group(GROUP, &[("errors.deadletterqueue.topic.name", "dlq.workers")])?;
        let first = take_first_of_key(world, queue, x)?;
        ensure(world.settle_all(LEADER, first, &queue::Verdict::Reject("bad".to_owned()))?, "it is not confirmed")?;
        ensure(world.take(queue, 1)?.is_empty(), "the key passes on before the letter is written")?;

        kill_leader(world, x)?;
        ensure(world.take(queue, 1)?.is_empty(), "the key passes on with a new leader")?;
        ends_with(world, queue, "second")
    });
}

/// Random workers take records with few keys, under all kinds of faults.
#[test]
fn keys_stay_in_order_under_random_faults() {
    for seed in 1..=scaled(1, 12) {
        let report = Run { nodes: None, seconds: 120, is_ordered: true }.of(seed);
        assert_eq!(report.violation, None, "seed {seed}");
        assert!(report.queues.settled > 0, "seed {seed}");
    }
}
