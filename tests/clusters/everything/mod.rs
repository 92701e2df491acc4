//! All features at once. Three nodes with TLS and a bucket carry a load on topics of every kind, with a group, a queue, a
//! subscription, archivers, backups and a standby. A seed chooses the faults and changes that they go through. At the end, each
//! way out must have each record as often as it promises.
//!
//! A short run has each fault and each change once. `tests/long` goes on for an hour, from a new seed. `EVERYTHING_SEED` and
//! `EVERYTHING_MINUTES` replace both. A seed repeats the rounds, but not their timing.
//!
//! To add a case: a fault or a change goes into `events.rs`, a topic into `topics.rs`, and a way out into this file.

mod archiver;
mod contents;
mod copies;
mod events;
mod followers;
mod ledger;
mod pipeline;
mod promises;
mod sites;
mod topics;
mod writers;

use std::time::{Duration, Instant, UNIX_EPOCH};

use highwater_protocol::random::Random;
use highwater_tests::s3::Call;
use highwater_tests::size::scaled;
use highwater_tests::wait;

use self::contents::State;
use self::followers::{QUEUE, is_rejected};
use self::ledger::Outcome;
use self::pipeline::Pipeline;
use self::promises::{Arrival, Order, Promise, Records, Times};
use self::sites::{DEADLINE, Site};
use self::topics::Topic;

/// What nodes may warn of during these faults.
const EXPECTED: &[&str] = &[
    "connection closed",
    "failed to connect to another node",
    "lost the broker",
    "cannot reach some brokers",
    "a mirror cannot copy",
    "failed to back up the cluster's state and groups",
    "work on the bucket failed",
    "failed to read records from the bucket",
    "failed to write dead letters",
    "did not delete a topic, because its last backup failed",
    // A trim may be faster than the standby.
    "the source has deleted records before the mirror copied them",
];

#[test]
#[ignore = "needs DuckDB, and a minute or two"]
fn each_way_out_has_each_record_as_often_as_it_promises() {
    let new_seed = UNIX_EPOCH.elapsed().expect("it is after 1970").as_secs();
    let seed = number_in("EVERYTHING_SEED").unwrap_or(scaled(1, new_seed));
    let minutes = number_in("EVERYTHING_MINUTES").unwrap_or(scaled(0, 60));
    println!("EVERYTHING_SEED={seed}");

    let mut random = Random(seed);
    let mut pipeline = Pipeline::start(&mut random);
    pipeline.wait_for_writes();
    pipeline.wait_for_delivery();
    let begun = Instant::now();
    loop {
        for (fault, change) in events::draw_rounds(&mut random) {
            println!("after {} s: {fault:?} with {change:?}", begun.elapsed().as_secs());
            events::play(&mut pipeline, fault, change, &mut random);
        }
        if begun.elapsed() >= Duration::from_secs(minutes * 60) {
            break;
        }
    }

    stop_clients(&mut pipeline);
    check_active_cluster(&pipeline);
    check_followers(&pipeline);
    check_copies(&mut pipeline);
    println!("each way out has kept its promise, after {} s", begun.elapsed().as_secs());

    drop(pipeline.archivers);
    for site in [pipeline.sites.rebuilt, pipeline.sites.standby, pipeline.sites.restored, pipeline.sites.active] {
        site.cluster.finish(EXPECTED);
    }
}

fn number_in(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} must be a number, not {text:?}")))
}

fn stop_clients(pipeline: &mut Pipeline) {
    pipeline.writers.stop(&pipeline.runtime);
    pipeline.wait_for_delivery();

    // A rejected record is lag until its dead letter is written.
    let admin = pipeline.client.admin();
    wait::until_ok("the queue has no lag", DEADLINE, || {
        match pipeline.runtime.block_on(admin.share_group_offsets(QUEUE)) {
            Ok(partitions) if partitions.iter().all(|partition| partition.lag == Some(0)) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });

    pipeline.group.stop(&pipeline.runtime);
    pipeline.queue.stop(&pipeline.runtime);
    for archiver in &mut pipeline.archivers {
        archiver.kill();
    }
}

fn check_active_cluster(pipeline: &Pipeline) {
    let records = pipeline.runtime.block_on(contents::records(&pipeline.client));
    Promise::LOG.check("the log", &pipeline.writers.shared.ledger.lock(), &records);
    check_features_were_used(pipeline, &records);
}

/// The other checks would also pass if nothing had been compacted, tiered, aborted or rejected.
fn check_features_were_used(pipeline: &Pipeline, records: &[Arrival]) {
    let ledger = pipeline.writers.shared.ledger.lock();
    let stored = ledger.count(|entry| entry.content.topic == Topic::Compacted && entry.outcome != Outcome::Dropped);
    let left = records.iter().filter(|record| record.content.topic == Topic::Compacted).count();
    let dropped_in = |topic| ledger.count(|entry| entry.content.topic == topic && entry.outcome == Outcome::Dropped);
    let counts = [
        ("records removed by compaction", stored - left),
        ("blocks read from the bucket", pipeline.sites.bucket.count(Call::is_block_read)),
        ("aborted records in the tiered topic", dropped_in(Topic::Tiered)),
        ("records rejected for their schema", dropped_in(Topic::Validated)),
    ];
    for (what, count) in counts {
        assert!(count > 0, "there are no {what}");
        println!("{count} {what}");
    }
}

fn check_followers(pipeline: &Pipeline) {
    let ledger = pipeline.writers.shared.ledger.lock();
    let at_least_once = |records, order| Promise { records, times: Times::AtLeastOnce, order };
    let all = Records::Followed(&Topic::ALL);
    at_least_once(all, Order::OfPartition).check("the group", &ledger, &pipeline.group.inbox.lock().arrivals);
    at_least_once(all, Order::None).check("the queue", &ledger, &pipeline.queue.inbox.lock().arrivals);
    at_least_once(all, Order::OfKey).check("the subscription", &ledger, &pipeline.subscriber.inbox.arrivals);

    let letters = pipeline.runtime.block_on(contents::dead_letters(&pipeline.client));
    at_least_once(Records::Chosen(is_rejected), Order::None).check("the topic of dead letters", &ledger, &letters);

    let rows: Vec<Arrival> = pipeline.archivers.iter().flat_map(|archiver| archiver.rows()).collect();
    let archived = Records::Followed(&[Topic::Tiered, Topic::Validated]);
    Promise { records: archived, ..Promise::LOG }.check("the archive", &ledger, &rows);
}

fn check_copies(pipeline: &mut Pipeline) {
    let state = pipeline.runtime.block_on(State::read(&pipeline.sites.active, &pipeline.client));

    copies::promote(&pipeline.sites.standby);
    check_copy(pipeline, "the promoted standby", &pipeline.sites.standby, &state);
    copies::start_standby(&mut pipeline.sites.rebuilt, &pipeline.sites.standby);
    copies::promote(&pipeline.sites.rebuilt);
    check_copy(pipeline, "the cluster after the way back", &pipeline.sites.rebuilt, &state);

    // An operator trims two topics by mistake, and goes back to the time before.
    pipeline.sites.active.operate("cluster config --set remote.delete.delay.ms=1h");
    copies::wait_for_backup(&pipeline.runtime, &pipeline.client);
    let before_ms = UNIX_EPOCH.elapsed().expect("it is after 1970").as_millis();
    for topic in [Topic::Tiered, Topic::Validated] {
        pipeline.sites.active.operate(&format!("topic trim {} --offset end --yes", topic.name()));
    }
    copies::wait_for_backup(&pipeline.runtime, &pipeline.client);
    copies::restore(&mut pipeline.sites, before_ms);
    copies::take_over(&mut pipeline.sites);
    check_copy(pipeline, "the restored cluster", &pipeline.sites.restored, &state);

    let listing = pipeline.sites.restored.operate("restore");
    assert!(!listing.contains("LEFT-HISTORY"), "no log has gone back: {listing}");
}

fn check_copy(pipeline: &Pipeline, name: &str, site: &Site, expected: &State) {
    let client = pipeline.runtime.block_on(site.connect());
    let records = pipeline.runtime.block_on(contents::records(&client));
    Promise::LOG.check(name, &pipeline.writers.shared.ledger.lock(), &records);
    assert_eq!(pipeline.runtime.block_on(State::read(site, &client)), *expected, "{name} differs from the active one");
}
