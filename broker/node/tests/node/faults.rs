//! Disk errors and damaged logs: which partitions go offline, and which do not.

use bytes::BytesMut;
use highwater_core::data::{Acks, Request};
use highwater_node::limits::REPLICA_RETRY_MS;
use highwater_node::limits::SCRUB_PAUSE_MS;
use highwater_node::{NodeError, ReplicaError};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_storage::entry::{FrameKind, internal_frame};
use highwater_storage::reader::Isolation::ReadUncommitted;
use uuid::Uuid;

use crate::bench::{Bench, Sent, answer, appended};

fn two_topics(seed: u64) -> (Bench, Uuid, Uuid) {
    let mut bench = Bench::new(seed);
    let (bad, good) = (bench.topic("bad", &[]), bench.topic("good", &[]));
    bench.produce(bad, &Sent::new("before"));
    bench.produce(good, &Sent::new("before"));
    (bench, bad, good)
}

fn offline(bench: &Bench, topic: Uuid) -> String {
    assert!(bench.replica(topic).serving().is_none(), "an offline replica has no view");
    bench.replica(topic).state().offline.expect("the state has the reason")
}

fn is_offline(refusal: &ReplicaError) -> bool {
    matches!(refusal, ReplicaError::Offline { .. })
}

#[test]
fn a_failed_segment_write_takes_that_partition_offline_and_no_other() {
    let (mut bench, bad, good) = two_topics(1);
    let mut waiting = bench.send(bad, &Sent::new("appended, not flushed"));
    let used = bench.used_bytes();
    bench.disk.set_capacity(used + 100);
    let mut failing = bench.send(bad, &Sent::big("x", 1000));
    bench.disk.set_capacity(1 << 40);
    bench.settle();
    assert!(answer(&mut failing).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
    assert!(
        answer(&mut waiting).expect("an answer").is_err_and(|refusal| is_offline(&refusal)),
        "no false acknowledgement"
    );
    assert!(offline(&bench, bad).contains(&format!("{bad}-0")), "the reason names the file");
    assert!(is_offline(&bench.refused(bad, &Sent::new("later"))), "a failed write is not retried");
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
    bench.upkeep();
    let mut bench = bench.after_kill();
    assert_eq!(bench.values(good), ["before", "after"]);
    assert_eq!(bench.values(bad), ["before", "appended, not flushed"], "the incomplete write was removed");
    assert_eq!(bench.produce(bad, &Sent::new("again")), 2);
}

#[test]
fn a_failed_segment_sync_takes_that_partition_offline_and_no_other() {
    for seed in 0..8 {
        let (mut bench, bad, good) = two_topics(seed);
        let mut failing = bench.send(bad, &Sent::big("x", 300_000));
        let mut serving = bench.send(good, &Sent::new("beside it"));
        bench.disk.fail_sync_of(&format!("{bad}-0"));
        bench.settle();
        assert!(answer(&mut failing).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
        assert_eq!(appended(&mut serving), 1, "the same flush serves other partitions");
        assert!(offline(&bench, bad).contains("fsync"));
        // Background work must not treat the failed sync as done.
        for _ in 0..3 {
            bench.upkeep();
        }
        let bench = bench.after_power_cut(seed);
        assert_eq!(bench.values(good), ["before", "beside it"]);
        assert_eq!(bench.values(bad).first().map(String::as_str), Some("before"), "acknowledged records are there");
    }
}

#[test]
fn a_failed_journal_flush_is_final() {
    for seed in 0..8 {
        let (mut bench, one, other) = two_topics(seed);
        let mut lost = bench.send(one, &Sent::new("lost"));
        bench.disk.fail_sync_of("journal");
        let error = bench.try_flush().expect_err("the flush fails");
        assert!(error.to_string().contains("journal"), "{error}");
        bench.finish_turn();
        assert!(answer(&mut lost).is_none(), "not acknowledged");
        // The disk would report success from now on, but nothing may be trusted.
        assert!(bench.try_flush().is_err());
        for acks_one in [true, false] {
            let sent = Sent::new("later");
            let sent = if acks_one { sent.acks_one() } else { sent };
            let mut later = bench.send(other, &sent);
            bench.finish_turn();
            assert!(answer(&mut later).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
        }
        assert!(bench.node.stop(&mut bench.outbox).is_err(), "a clean stop is impossible");
        bench.finish_turn();
        assert!(answer(&mut lost).is_none_or(|answer| answer.is_err()), "it is not acknowledged later");
        let bench = bench.after_power_cut(seed);
        assert_eq!(bench.values(other), ["before"]);
        assert_eq!(bench.values(one).first().map(String::as_str), Some("before"));
    }
}

#[test]
fn a_journal_that_fails_in_the_background_is_final_too() {
    let (mut bench, one, _) = two_topics(3);
    bench.disk.fail_sync_of("journal");
    // A round without a new record proves the previous record by writing another one.
    let failed = (0..3).any(|_| bench.node.maintain(&mut bench.outbox).is_err());
    assert!(failed, "maintenance writes into the journal");
    let mut later = bench.send(one, &Sent::new("later"));
    bench.finish_turn();
    assert!(answer(&mut later).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
    assert!(bench.try_flush().is_err());
}

/// A batch that looks like a command which no machine knows. Folding it panics, as a bug would.
fn poison(index: u64) -> Request {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(None, Some("x"), 0));
    let header = validate(&builder.build().expect("builds")).expect("valid");
    let id = EntryId { index: Index(index), term: LeaderEpoch(1) };
    let frame = internal_frame(FrameKind::Command, id, Offset(0), &[0xff; 9]);
    Request::Produce {
        batch: BytesMut::from(&frame[..]),
        header,
        acks: Acks::All,
        bad_timestamps: Vec::new(),
        objection: None,
        has_dead_letters: false,
        transaction: None,
    }
}

#[test]
fn a_panic_inside_a_step_poisons_one_replica() {
    let (mut bench, bad, good) = two_topics(4);
    let mut waiting = bench.send(bad, &Sent::new("waits"));
    let mut fatal = bench.submit(bad, poison(4));
    bench.settle();
    assert!(answer(&mut fatal).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
    assert!(answer(&mut waiting).expect("an answer").is_err_and(|refusal| is_offline(&refusal)));
    assert!(offline(&bench, bad).contains("decodes"), "the reason is the panic's message");
    assert!(is_offline(&bench.refused(bad, &Sent::new("later"))));
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
    bench.pass(10_000_000);
    bench.upkeep();
    bench.retain();
    bench.topic("new", &[]);
}

/// The entry is in the segment, so opening the log panics again. This used to keep the whole node from starting.
#[test]
fn a_partition_whose_log_cannot_be_folded_keeps_the_node_from_nothing() {
    let (mut bench, bad, good) = two_topics(5);
    drop(bench.submit(bad, poison(3)));
    bench.settle();
    let folder = format!("/data/logs/{bad}-0/00000000000000000000.log");
    // The frame was changed after its CRC was computed. With a correct CRC, recovery accepts it.
    repair_own_crc(&bench, &folder);
    let mut bench = bench.after_kill();
    assert!(offline(&bench, bad).contains("decodes"));
    assert!(is_offline(&bench.refused(bad, &Sent::new("later"))));
    assert_eq!(bench.values(good), ["before"]);
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
    bench.retain();
    bench.delete(bad);
    assert!(bench.node.data(bad, 0).is_none(), "the topic can be deleted");
    assert_eq!(bench.after_kill().values(good), ["before", "after"]);
}

fn repair_own_crc(bench: &Bench, path: &str) {
    use highwater_storage::disk::{Disk, OpenMode};
    let file = bench.disk.open(std::path::Path::new(path), OpenMode::ReadWrite).expect("opens");
    let length = usize::try_from(file.length().expect("measures")).expect("small");
    let mut bytes = vec![0; length];
    file.read_at(&mut bytes, 0).expect("reads");
    let start = bytes.len() - 40;
    let id = EntryId {
        index: Index(u64::from_be_bytes(bytes[start + 23..start + 31].try_into().expect("eight"))),
        term: LeaderEpoch(i32::from_be_bytes(bytes[start + 12..start + 16].try_into().expect("four"))),
    };
    let offset = Offset(i64::from_be_bytes(bytes[start..start + 8].try_into().expect("eight")));
    let good = internal_frame(FrameKind::Command, id, offset, &bytes[start + 31..]);
    assert_eq!(good.len(), 40);
    file.write_at(&[&good], start as u64).expect("writes");
}

#[test]
fn damage_below_what_was_durable_is_told_and_the_others_serve() {
    let (mut bench, bad, good) = two_topics(6);
    bench.produce(bad, &Sent::big("y", 300_000));
    let path = format!("/data/logs/{bad}-0/00000000000000000000.log");
    let short = {
        use highwater_storage::disk::{Disk, OpenMode};
        let disk = bench.disk.after_kill();
        let file = disk.open(std::path::Path::new(&path), OpenMode::ReadWrite).expect("opens");
        file.set_len(200).expect("cuts");
        disk
    };
    let mut bench = bench.reopened(short);
    assert!(offline(&bench, bad).contains("damaged"));
    assert!(is_offline(&bench.refused(bad, &Sent::new("later"))));
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
}

/// The next pass began at once, so a node with small segments verified them without end.
#[test]
fn the_scrub_pauses_after_a_pass() {
    let (mut bench, topic, _) = two_topics(11);
    bench.alter("bad", "segment.bytes", "1048576");
    for _ in 0..5 {
        bench.produce(topic, &Sent::big("y", 300_000));
    }
    bench.upkeep();

    let verified_bytes: u64 = (0..SCRUB_PAUSE_MS / 1000).map(|_| bench.scrub()).sum();
    assert!((1_000_000..2_000_000).contains(&verified_bytes), "one segment is verified once: {verified_bytes}");
}

/// Scrubbing finds a flipped bit in a sealed segment that nobody reads. Only that partition goes offline.
#[test]
fn a_bit_that_rots_unread_is_found() {
    let (mut bench, bad, good) = two_topics(11);
    bench.alter("bad", "segment.bytes", "1048576");
    for _ in 0..5 {
        bench.produce(bad, &Sent::big("y", 300_000));
    }
    bench.upkeep();
    assert!(bench.scrub() > 1_000_000, "a sealed segment is verified");
    let path = format!("/data/logs/{bad}-0/00000000000000000000.log");
    bench.disk.flip_bit(std::path::Path::new(&path), 500_000);
    for _ in 0..SCRUB_PAUSE_MS / 1000 + 5 {
        bench.scrub();
    }
    assert!(offline(&bench, bad).contains("damaged at byte"), "{}", offline(&bench, bad));
    assert!(is_offline(&bench.refused(bad, &Sent::new("later"))));
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
}

/// A read with a bad CRC used to return an error while the partition continued to serve.
#[test]
fn a_bad_crc_met_by_a_reader_takes_the_partition_offline() {
    let (bench, bad, good) = two_topics(12);
    let path = format!("/data/logs/{bad}-0/00000000000000000000.log");
    // Bytes that no start has verified are verified when they are read. The second start trusts the checkpoint of the
    // first.
    let mut bench = bench.after_kill().after_kill();
    let in_the_records = 31 + 61 + 5;
    bench.disk.flip_bit(std::path::Path::new(&path), in_the_records);
    let replica = bench.node.data(bad, 0).expect("hosted");
    let slice =
        replica.reader().read(Offset(0), Offset(1), 1 << 20, true, ReadUncommitted).expect("a range").expect("a batch");
    let Err(error) = slice.read_verified() else { panic!("the flipped bit was not noticed") };
    replica.read_failed(error, &mut bench.outbox);
    assert!(offline(&bench, bad).contains("damaged at byte"));
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
}

/// A start believed the header, and then rejected the producer because its epoch was 256.
#[test]
fn a_flipped_bit_in_the_producer_of_a_batch_is_found_at_the_start() {
    const FIRST_BATCH: usize = 31;
    const ID_EPOCH_AND_SEQUENCE: std::ops::Range<usize> = 43..57;
    const FILE: &str = "00000000000000000000.log";
    for (batch, position) in (0..3).flat_map(|batch| ID_EPOCH_AND_SEQUENCE.map(move |position| (batch, position))) {
        let mut bench = Bench::new(13);
        let bad = bench.topic("bad", &[]);
        for sequence in 0..3 {
            // So large that each is checked alone.
            bench.produce(bad, &Sent::big("x", 70_000).numbered(7, 0, sequence));
        }
        let batch_bytes = (usize::try_from(bench.files(bad)[FILE]).expect("a short file") - FIRST_BATCH) / 3;
        // The second start trusts the checkpoint of the first.
        let bench = bench.after_kill().after_kill();
        let path = format!("/data/logs/{bad}-0/{FILE}");
        bench.disk.flip_bit(path.as_ref(), FIRST_BATCH + batch * batch_bytes + position);
        assert!(offline(&bench.after_kill(), bad).contains("CRC-32C"), "byte {position} of batch {batch}");
    }
}

/// If a partition's folder was missing, a start used to create an empty log, and the records were forgotten silently.
#[test]
fn a_partition_whose_folder_is_gone_is_offline_until_it_is_back() {
    use highwater_storage::disk::Disk;
    let (bench, bad, good) = two_topics(10);
    let (folder, aside) = (format!("/data/logs/{bad}-0"), "/data/aside");
    let disk = bench.disk.after_kill();
    disk.rename(folder.as_ref(), aside.as_ref()).expect("moves the folder away");
    let mut bench = bench.reopened(disk);
    for _ in 0..3 {
        assert!(offline(&bench, bad).contains("put it back, or see `highwater partition recover"));
        assert!(is_offline(&bench.refused(bad, &Sent::new("later"))));
        bench.produce(good, &Sent::new("after"));
        bench = bench.after_kill();
    }
    let disk = bench.disk.after_kill();
    disk.rename(aside.as_ref(), folder.as_ref()).expect("puts the folder back");
    let mut back = bench.reopened(disk);
    assert_eq!(back.values(bad), ["before"]);
    assert_eq!(back.produce(bad, &Sent::new("after")), 1);

    let disk = back.disk.after_kill();
    disk.rename(folder.as_ref(), aside.as_ref()).expect("moves the folder away");
    let mut bench = back.reopened(disk);
    bench.delete(bad);
    let mut bench = bench.after_kill();
    let new = bench.topic("new", &[]);
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(new, &Sent::new("new log")), 0);
}

#[test]
fn without_the_controllers_log_the_node_does_not_guess() {
    let (bench, _, _) = two_topics(7);
    let disk = bench.disk.after_kill();
    {
        use highwater_storage::disk::Disk;
        let folder = std::path::Path::new("/data/logs/__cluster_metadata-0");
        for entry in disk.list(folder).expect("lists") {
            disk.remove_file(&folder.join(entry.name)).expect("removes");
        }
        disk.remove_dir(folder).expect("removes");
    }
    let error = bench.try_reopened(disk).err().expect("the node does not start");
    assert!(matches!(error, NodeError::Controller { .. }), "{error}");
}

#[test]
fn a_node_knows_its_topics_when_the_controllers_log_fails() {
    let (mut bench, bad, good) = two_topics(10);
    let used = bench.used_bytes();
    bench.disk.set_capacity(used + 10);
    let fixed = std::sync::Arc::clone(bench.node.static_config());
    let request = highwater_core::controller::Request::CreateOffsetsTopic { id: bench.node.random_id(), fixed };
    drop(bench.node.controller().submit(request, bench.clock, &mut bench.outbox));
    bench.settle();
    bench.disk.set_capacity(1 << 40);
    assert!(bench.node.controller().state().offline.is_some());
    assert!(bench.node.controller().serving().is_none(), "the controller decides nothing");
    let known: Vec<Uuid> = bench.node.image().topics().map(|topic| topic.id).collect();
    assert!([bad, good].iter().all(|id| known.contains(id)), "{known:?}");
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
}

/// Such a topic stayed offline until another topic was created, or the node was restarted.
#[test]
fn a_topic_that_the_disk_cannot_hold_is_offline_until_there_is_space() {
    let (mut bench, _, good) = two_topics(8);
    let id = bench.node.random_id();
    let request = highwater_protocol::message::CreateTopicsRequest {
        topics: vec![highwater_protocol::message::create_topics_request::CreatableTopic {
            name: "new".to_owned(),
            num_partitions: 1,
            replication_factor: 1,
            ..Default::default()
        }],
        ..Default::default()
    };
    let fixed = std::sync::Arc::clone(bench.node.static_config());
    let request = highwater_core::controller::Request::CreateTopics { request, ids: vec![id], fixed };
    drop(bench.node.controller().submit(request, bench.clock, &mut bench.outbox));
    bench.try_flush().expect("flushes");
    let used = bench.used_bytes();
    bench.disk.set_capacity(used);
    bench.finish_turn();
    bench.disk.set_capacity(1 << 40);
    assert!(bench.node.data(id, 0).is_none());
    assert_eq!(bench.produce(good, &Sent::new("after")), 1);
    bench.pass(REPLICA_RETRY_MS);
    bench.node.reconcile(bench.clock, &mut bench.outbox).expect("creates the replica");
    bench.settle();
    assert_eq!(bench.produce(id, &Sent::new("first")), 0);
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(id, &Sent::new("after the restart")), 1);
}

#[test]
fn below_the_floor_of_free_space_nothing_is_taken_and_everything_is_read() {
    let mut bench = Bench::open(Default::default(), 9, crate::bench::start_clock(), 1 << 20).expect("opens");
    let topic = bench.topic("t", &[]);
    bench.produce(topic, &Sent::new("before"));
    assert!(bench.node.check_space().is_ok());
    let used = bench.used_bytes();
    bench.disk.set_capacity(used + (1 << 20) - 1);
    bench.upkeep();
    let Err(ReplicaError::DiskFull { free, floor }) = bench.node.check_space() else { panic!("the disk is full") };
    assert_eq!((free, floor), ((1 << 20) - 1, 1 << 20));
    assert_eq!(bench.values(topic), ["before"]);
    assert_eq!(bench.delete_records(topic, 1), 1, "deleting records is allowed");
    bench.disk.set_capacity(1 << 40);
    bench.upkeep();
    assert!(bench.node.check_space().is_ok());
    assert_eq!(bench.produce(topic, &Sent::new("after")), 1);
}
