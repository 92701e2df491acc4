//! What a mirrored partition copies, and when it stops.

use highwater_core::data::mirror::StopReason;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, OUTSIDE_CRC, stamp_log_append_time};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_simulator::session::{Call, Protocol, Session};
use highwater_simulator::tiering_plan::TieringPlan;
use highwater_storage::reader::Isolation::ReadUncommitted;

use super::*;
use crate::schedule::replace_leader;

const COMPACTED: &[(&str, &str)] = &[("cleanup.policy", "compact"), ("delete.retention.ms", "60000")];
/// An offset that takes three empty batches to reach.
const FAR: i64 = 5_000_000_000;

fn stops(world: &mut World, source: &Source, reason: StopReason) -> Verdict {
    let stop = copy_some(world, source, usize::MAX)?;
    ensure(stop.as_ref().is_some_and(|stop| stop.reason() == reason), &format!("the partition gets {stop:?}"))
}

#[test]
fn an_aborted_transaction_between_two_committed_ones_is_left_out() {
    check(1, &[], &[(Core::AbortedRecordsCopied.into(), "aborted")], |world| {
        let mut source = Source::default();
        for (words, result) in [("a b", Marker::Commit), ("aborted", Marker::Abort), ("c", Marker::Commit)] {
            source.write_in(1, words);
            source.write(&format!("beside-{}", source.end));
            source.end_transaction(1, result);
        }
        // The second answer begins with the aborted batch, and the third one inside its transaction.
        for most in [3, 1, 9] {
            copy_some(world, &source, most)?;
        }
        ends_with(world, &source, &[])
    });
}

#[test]
fn a_local_producer_with_the_id_of_a_copied_one_is_no_duplicate() {
    check(1, &[], &[(Core::CopiesHaveProducers.into(), "a consumer reads")], |world| {
        let mut producer = Session::new("p", Protocol::Newer, 60_000);
        world.succeed(&mut producer, Call::Init)?;
        let mut source = Source::default();
        let same = BatchBuilder::new(Compression::None).producer(producer.producer.id, producer.producer.epoch, 0);
        source.write_with(same, "copied", |_| {});
        copy(world, &source)?;
        promote(world)?;

        world.succeed(&mut producer, Call::Write(X, "local".to_owned(), "local".to_owned()))?;
        world.succeed(&mut producer, Call::End(Marker::Commit))?;
        world.live(MOMENT_MS)?;
        world.reads(0, X, Meanwhile::Idle, &["copied", "local"])
    });
}

/// Highwater's compaction removes all markers.
#[test]
fn a_committed_batch_needs_no_marker() {
    check(1, COMPACTED, &[(Core::CopiesHaveProducers.into(), "a transaction is open")], |world| {
        let mut source = Source::default();
        source.write_in(1, "committed");
        source.end_transaction(1, Marker::Commit);
        source.write("plain");
        source.remove(1);
        copy(world, &source)?;
        ends_with(world, &source, &[])?;

        source.write_in(1, "aborted");
        source.end_transaction(1, Marker::Abort);
        copy(world, &source)?;
        ends_with(world, &source, &[])
    });
}

#[test]
fn an_abort_marker_may_vanish_between_two_fetches() {
    check(1, COMPACTED, &[(Core::AbortedRecordsCopied.into(), "aborted")], |world| {
        let mut source = Source::default();
        source.write_in(1, "aborted");
        source.end_transaction(1, Marker::Abort);
        source.write("plain");
        copy_some(world, &source, 1)?;
        source.remove(0);
        source.remove(1);
        copy(world, &source)?;
        ends_with(world, &source, &[])
    });
}

#[test]
fn a_copy_that_was_interrupted_inside_an_aborted_batch_continues() {
    check(1, &[], &[], |world| {
        let mut source = Source::default();
        source.write("a");
        source.write_in(1, "three aborted records");
        source.end_transaction(1, Marker::Abort);
        source.write("b");

        let mut copier = Copier::start(world)?;
        let mut requests = copier.fetch(world, &source, 2).unwrap();
        requests.pop();
        copier.commit(world, requests)?;
        ensure(Copier::start(world)?.position.next_offset.0 == 3, "the log ends outside the aborted batch")?;

        copy(world, &source)?;
        ends_with(world, &source, &[])
    });
}

#[test]
fn a_local_transaction_leaves_no_marker() {
    check(1, &[], &[(Core::MarkerAmongCopies.into(), "a consumer reads")], |world| {
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        let mut producer = Session::new("p", Protocol::Older, 60_000);
        for call in [Call::Init, Call::Add(X), Call::End(Marker::Abort)] {
            world.succeed(&mut producer, call)?;
        }
        world.live(MOMENT_MS)?;

        source.write("b");
        copy(world, &source)?;
        ends_with(world, &source, &[])
    });
}

#[test]
fn half_of_an_aborted_transaction_outlasts_a_restart_and_a_promotion() {
    check(1, &[], &[(Core::AbortedRecordsCopied.into(), "aborted")], |world| {
        let mut source = Source::default();
        source.write("a");
        source.write_in(1, "aborted");
        source.end_transaction(1, Marker::Abort);
        copy_some(world, &source, 2)?;
        restart(world, &[0])?;
        // The check for hanging transactions runs three times.
        world.live(45_000)?;
        promote(world)?;

        write(world, "local")?;
        source.end = 2;
        ends_with(world, &source, &["local"])
    });
}

#[test]
fn gaps_and_empty_batches_of_the_cleaner_keep_their_offsets() {
    let settings = [COMPACTED, &[("min.cleanable.dirty.ratio", "0"), ("segment.ms", "1")]].concat();
    check(3, &settings, &[], |world| {
        let mut source = Source::default();
        ["a=1", "b=1 c=1", "d=1"].into_iter().for_each(|words| source.write(words));
        source.write_in(1, "e=1");
        source.end_transaction(1, Marker::Commit);
        ["a=2", "f=1", "g=1"].into_iter().for_each(|words| source.write(words));
        [0, 3].into_iter().for_each(|offset| drop(source.remove(offset)));
        [4, 5, 8].into_iter().for_each(|offset| source.empty(offset));
        for most in [1, 1, 1, 9] {
            copy_some(world, &source, most)?;
        }
        restart(world, &[0, 1, 2])?;
        ends_with(world, &source, &[])
    });
}

/// KafkaJS and sarama cross a batch at one offset for each fetch, and kafka-go panics at two empty batches in a row.
#[test]
fn consumers_get_a_hole_as_a_gap_between_unchanged_batches() {
    check(1, COMPACTED, &[], |world| {
        let mut source = Source::default();
        source.write("a");
        source.end = FAR;
        source.write("b");
        copy(world, &source)?;

        let partition = world.node(0).partition(X.0, X.1).unwrap();
        for (from, expected) in [(0, vec![0..1, FAR..FAR + 1]), (1, Vec::from_iter(Some(FAR..FAR + 1)))] {
            let slice = partition.reader().read(Offset(from), Offset(FAR + 1), 1 << 20, true, ReadUncommitted);
            let mut bytes = slice.unwrap().unwrap().read_verified().unwrap();
            let batches = std::iter::from_fn(|| Batch::split_off(&mut bytes).ok());
            let found: Vec<_> = batches.map(|batch| batch.header.base_offset..batch.header.next_offset().0).collect();
            ensure(found == expected, &format!("a fetch at {from} gets {found:?}"))?;
        }
        Ok(())
    });
}

#[test]
fn a_log_may_start_far_away_inside_a_batch() {
    check(3, &[], &[(Core::FilledToLogStart.into(), "overlaps")], |world| {
        let mut source = Source::starting_at(FAR);
        source.write("deleted a b");
        source.log_start = FAR + 1;
        // An answer may have no room for the partition.
        copy_some(world, &source, 0)?;
        copy(world, &source)?;
        restart(world, &[0, 1, 2])?;
        ends_with(world, &source, &[])?;
        ensure(Copier::start(world)?.position.missed_offsets == 0, "offsets count as missed")
    });
}

#[test]
fn an_empty_partition_begins_at_its_end() {
    check(1, &[], &[], |world| {
        let source = Source::starting_at(1000);
        copy(world, &source)?;
        promote(world)?;
        write(world, "local")?;
        ends_with(world, &source, &["local"])
    });
}

#[test]
fn offsets_that_the_source_deletes_first_are_counted_once() {
    check(1, &[], &[], |world| {
        let mut source = Source::default();
        source.write("a b");
        copy(world, &source)?;
        source.elect(2);
        ["c d e", "f"].into_iter().for_each(|words| source.write(words));
        source.log_start = 5;
        copy_some(world, &source, 0)?;
        restart(world, &[0])?;
        copy(world, &source)?;

        ends_with(world, &source, &[])?;
        let missed = Copier::start(world)?.position.missed_offsets;
        ensure(missed == 3, &format!("{missed} offsets count as missed"))
    });
}

#[test]
fn a_replaced_tail_stops_the_partition_for_all_later_leaders() {
    check(3, &[], &[(Core::SourceEpochIgnored.into(), "gets None")], |world| {
        let mut source = Source::default();
        source.write("a");
        source.elect(1);
        source.write("lost");
        copy(world, &source)?;
        source.elect(1);
        ["b", "c"].into_iter().for_each(|words| source.write(words));
        stops(world, &source, StopReason::Diverged)?;

        for stop in [Some(Stop::new(StopReason::Diverged, "why".to_owned())), None] {
            Copier::start(world)?.commit(world, vec![MirrorRequest::Stop(stop.clone())])?;
            replace_leader(world, X)?;
            ensure(Copier::start(world)?.position.stop == stop, "the next leader knows something else")?;
        }
        Ok(())
    });
}

#[test]
fn a_tombstone_that_goes_during_a_pause_stops_the_partition() {
    check(1, COMPACTED, &[(Core::MissedTombstonesCopied.into(), "gets None")], |world| {
        let mut source = Source::default();
        source.write("key=1");
        copy(world, &source)?;
        // Without a hole in the offsets, nothing can be missing.
        world.skew(0, 61_000);
        source.write("other");
        copy(world, &source)?;

        world.skew(0, 61_000);
        ["key", "last"].into_iter().for_each(|words| source.write(words));
        [0, 2].into_iter().for_each(|offset| drop(source.remove(offset)));
        stops(world, &source, StopReason::Stale)
    });
}

#[test]
fn an_idle_compacted_partition_is_not_stale_after_a_restart() {
    check(1, COMPACTED, &[], |world| {
        let mut source = Source::default();
        source.write("key=1");
        copy(world, &source)?;
        world.skew(0, 600_000);
        copy(world, &source)?;
        restart(world, &[0])?;

        ["other=1", "other=2"].into_iter().for_each(|words| source.write(words));
        source.remove(1);
        copy(world, &source)?;
        ends_with(world, &source, &[])
    });
}

#[test]
fn a_leader_may_die_after_any_entry_of_an_answer() {
    for done in 1..=4 {
        check_run(&[], || {
            let world = &mut begin(World::new(1, 3), &[])?;
            let mut source = Source::starting_at(FAR);
            source.write("a");
            let mut old = Copier::start(world)?;
            let mut requests = old.fetch(world, &source, 1).unwrap();
            let late = requests.split_off(done);
            old.commit(world, requests)?;

            restart(world, &[old.host])?;
            world.lead(X, old.host)?;
            ensure(old.commit(world, late)? == 0, "a request of an earlier term counts")?;
            copy(world, &source)?;
            ends_with(world, &source, &[])
        });
    }
}

#[test]
fn an_answer_that_comes_twice_is_copied_once() {
    check(1, &[], &[(Core::CopyAtAnyOffset.into(), "a consumer reads")], |world| {
        let mut source = Source::default();
        source.write("a");
        let mut late = Copier::start(world)?;
        let requests = late.fetch(world, &source, 1).unwrap();
        copy(world, &source)?;
        late.commit(world, requests)?;
        ends_with(world, &source, &[])
    });
}

/// A leadership transfer that fails rejects only some of the requests that follow each other.
#[test]
fn a_batch_is_rejected_without_the_command_before_it() {
    check(1, &[], &[], |world| {
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        source.elect(1);
        source.write("b");
        let mut copier = Copier::start(world)?;
        let requests = copier.fetch(world, &source, 1).unwrap().split_off(1);
        ensure(requests.len() == 1 && copier.commit(world, requests)? == 0, "the log lacks the batch's epoch")
    });
}

#[test]
fn a_batch_keeps_its_bytes_whatever_the_settings_say() {
    let settings =
        [("message.timestamp.type", "LogAppendTime"), ("compression.type", "zstd"), ("max.message.bytes", "1")];
    check(1, &settings, &[], |world| {
        let mut source = Source::default();
        source.write_with(BatchBuilder::new(Compression::Gzip), "a b", |batch| {
            stamp_log_append_time(batch, Timestamp(5))
        });
        copy(world, &source)?;

        let partition = world.node(0).partition(X.0, X.1).unwrap();
        let slice = partition.reader().read(Offset(0), Offset(2), usize::MAX, true, ReadUncommitted).unwrap().unwrap();
        let (found, original) = (slice.read_verified().unwrap(), source.fetch(Offset(0), 1, 0).records);
        ensure(found[OUTSIDE_CRC..] == original[OUTSIDE_CRC..], "the batch has changed")
    });
}

#[test]
fn retention_waits_for_the_promotion() {
    check(1, &[("retention.ms", "1000")], &[(Node::MirroredTopicExpires.into(), "a consumer reads")], |world| {
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        world.live(11_000)?;
        ends_with(world, &source, &[])?;

        promote(world)?;
        world.live(11_000)?;
        source.log_start = 1;
        ends_with(world, &source, &[])
    });
}

#[test]
fn a_mirrored_topic_is_tiered() {
    check_run(&[], || {
        let settings = [("remote.storage.enable", "true"), ("retention.ms", "-1"), ("local.retention.ms", "1000")];
        let world = &mut begin(
            World::new(1, 1).with_bucket(TieringPlan { delete_delay_ms: 60_000, ..TieringPlan::default() }),
            &settings,
        )?;
        let mut source = Source::starting_at(FAR);
        for start in [FAR, FAR + 1, 2 * FAR] {
            (source.log_start, source.end) = (start, source.end.max(start));
            source.write(&format!("a{start} b{start}"));
            source.write_in(1, "aborted too");
            source.end_transaction(1, Marker::Abort);
            source.write(&format!("c{start}"));
            copy(world, &source)?;
            let has_left = world.wait(30_000, |world| world.local_offsets(0, X).start.0 == source.end)?;
            ensure(has_left, "the records stay on the disk")?;
            ensure(world.manifest(0, X).log_start.0 == start, "the manifest has another log start")?;
            ends_with(world, &source, &[])?;
        }
        Ok(())
    });
}
