//! What a mirror makes of answers that no healthy source gives, and what the snapshot of a mirrored partition keeps.

use bytes::{Bytes, BytesMut};
use highwater_core::cluster::Cluster;
use highwater_core::config::declared::topic::CLEANUP_POLICY;
use highwater_core::config::topic::{MirrorConfig, TopicConfig};
use highwater_core::data::mirror::{Fetched, MirrorRequest, Position, Stop, StopReason};
use highwater_core::data::{DataMachine, Reply, Request};
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token};
use highwater_core::memory::MemoryPressure;
use highwater_protocol::ids::{EntryId, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;

fn config(cleanup_policy: &str) -> TopicConfig {
    let mirror = Some(MirrorConfig { name: "old".to_owned(), is_promoting: false });
    TopicConfig { mirror, cleanup_policy: CLEANUP_POLICY.parse(cleanup_policy).unwrap(), ..TopicConfig::default() }
}

/// Decides a request and folds its entry. The machine then continues from its snapshot.
fn decide(machine: &mut DataMachine, request: MirrorRequest) -> Reply {
    let (config, cluster, epoch, folded) = (&config("delete"), &Cluster::default(), LeaderEpoch(1), EntryId::default());
    let at = LeaderContext {
        now: Monotonic(0),
        wall: Timestamp(0),
        dispute_ms: 0,
        epoch,
        folded,
        in_sync: 1,
        voters: 1,
        memory: MemoryPressure::Enough,
        config,
        cluster,
    };
    let mut out = Outcome::default();
    machine.decide(&at, Request::Mirror(epoch, request), Token(0), &mut out);
    match out.append {
        Some(Append::Batch(batch)) => machine.fold(folded, Entry::Batch(&BatchHeader::decode(&batch).unwrap(), &[])),
        Some(Append::Command(command)) => machine.fold(folded, Entry::Command(&command)),
        None => None,
    };

    let mut snapshot = Vec::new();
    machine.save(&mut snapshot);
    *machine = DataMachine::load(&snapshot).unwrap();
    out.replies.remove(0).2
}

fn position(machine: &mut DataMachine) -> Position {
    match decide(machine, MirrorRequest::Position) {
        Reply::Position(position) => *position,
        other => panic!("{other:?}"),
    }
}

/// Returns a batch of the source's epoch 5, with a record for each letter.
fn batch(offset: i64, letters: &str) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    letters.chars().for_each(|letter| builder.push(&Record::new(None, Some(&letter.to_string()), 7)));
    let mut batch = builder.build().unwrap();
    stamp(&mut batch, Offset(offset), LeaderEpoch(5));
    batch
}

fn answer(batches: &[BytesMut]) -> Fetched {
    let (records, end) = (batches.concat().into(), Offset(i64::MAX));
    Fetched { records, last_stable_offset: end, high_watermark: end, asked_at: Timestamp(1), ..Fetched::default() }
}

/// Returns the position of a new partition after an answer.
fn copied(fetched: Fetched) -> Result<Position, Stop> {
    let mut machine = DataMachine::default();
    let mut expected = position(&mut machine);
    for request in expected.copy(fetched, &config("delete"))? {
        assert_eq!(decide(&mut machine, request), Reply::Noted);
    }
    let found = position(&mut machine);
    let public = |of: &Position| (of.next_offset, of.log_start, of.source_epoch, of.last_batch_offset(Offset(0)));
    assert_eq!(public(&found), public(&expected));
    Ok(found)
}

#[test]
fn a_batch_that_cannot_be_copied_stops_the_partition_at_its_offset() {
    let changed = |change: fn(&mut BytesMut)| {
        let mut second = batch(2, "c");
        change(&mut second);
        second
    };
    let cases = [
        (changed(|batch| batch[65] ^= 1), "offset 2: CRC-32C"),
        (changed(|batch| batch[16] = 1).split_to(30), "offset 2: it has format 1"),
        (changed(|batch| batch[11] = 0), "offset 2: invalid record batch length"),
        (changed(|batch| stamp_last_offset_delta(batch, -1)), "offset 2: it claims"),
        (batch(-5, "c"), "offset 2: it claims"),
        (batch(1, "bc"), "offset 1: it overlaps"),
        (batch(1 << 50, "c"), "which is the limit"),
    ];
    for (second, expected) in cases {
        let stop = copied(answer(&[batch(0, "ab"), second])).unwrap_err();
        assert!(stop.reason() == StopReason::Failed && stop.message.contains(expected), "{stop:?}");
    }
}

#[test]
fn an_answer_ends_at_an_incomplete_batch_or_the_last_stable_offset() {
    let cut = answer(&[batch(0, "ab"), batch(2, "c").split_to(64)]);
    let unstable = Fetched { last_stable_offset: Offset(2), ..answer(&[batch(0, "ab"), batch(2, "c")]) };
    for fetched in [cut, unstable] {
        assert_eq!(copied(fetched).unwrap().next_offset, Offset(2));
    }
}

#[test]
fn only_news_about_the_source_needs_a_command() {
    let mut position = copied(answer(&[batch(0, "a")])).unwrap();
    let mut count = |fetched| position.copy(fetched, &config("compact")).unwrap().len();
    assert_eq!(count(answer(&[])), 0);
    assert_eq!(count(answer(&[batch(1, "b"), batch(5, "c")])), 3);
    assert_eq!(count(Fetched { log_start: Offset(1), ..answer(&[]) }), 1);
}

#[test]
fn the_last_epoch_has_to_reach_the_local_end() {
    let position = copied(answer(&[batch(0, "ab")])).unwrap();
    let fits = |epoch, end| position.check_epoch(epoch, Offset(end)).is_ok();
    assert_eq!([fits(5, 2), fits(5, 9), fits(5, 1), fits(4, 9), fits(-1, -1)], [true, true, false, false, false]);
}

#[test]
fn the_last_batch_shows_a_topic_that_was_created_again() {
    // At the end of the source, the empty batch gives its offsets to the one before it.
    let mut empty = BatchBuilder::empty(3);
    stamp(&mut empty, Offset(6), LeaderEpoch(5));
    let position = copied(Fetched { last_stable_offset: Offset(9), ..answer(&[batch(4, "ab"), empty]) }).unwrap();
    assert_eq!((position.last_batch_offset(Offset(0)), position.next_offset), (Some(Offset(4)), Offset(9)));
    assert_eq!([5, 6].map(|start| position.last_batch_offset(Offset(start))), [Some(Offset(5)), None]);
    let stop = position.clone().copy(answer(&[batch(8, "xy")]), &config("delete")).err().unwrap();
    assert_eq!(stop.reason(), StopReason::Diverged);

    let fits = |records: BytesMut| {
        let records = Bytes::from(records);
        ["delete", "compact"].map(|policy| position.check_last_batch(&records, &config(policy)).is_ok())
    };
    assert_eq!(fits(batch(4, "ab")), [true, true]);
    assert_eq!([fits(batch(4, "xy")), fits(batch(3, "ab"))], [[false, false]; 2]);
    assert_eq!([fits(batch(4, "a")), fits(batch(7, "c")), fits(BytesMut::new())], [[false, true]; 3]);
}
