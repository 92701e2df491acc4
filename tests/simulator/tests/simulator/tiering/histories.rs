//! Operators take a log back in time. No backup that has more may be lost by that.

use highwater_core::controller::bucket::BucketEdit;
use highwater_node::tiering::{Holder, Ownership};
use highwater_protocol::records::record::Record;

use super::*;

/// Returns the offset up to which a restore would bring a partition back whole.
fn restorable(world: &World, place: PartitionId, history: Option<u32>) -> Option<i64> {
    let point = RestorePoint { history, at_ms: None };
    let plan = world.use_bucket(async |bucket| find_plan(bucket, world.folder(place), point).await)?;
    plan.missing().is_empty().then_some(plan.next_offset().0)
}

/// The ledger does not learn of these records, because their offsets are used twice.
pub(super) fn write(world: &mut World, place: PartitionId, words: &str) -> Verdict {
    words.split(' ').try_for_each(|word| world.produce(place, std::iter::once(Record::new(Some(word), Some(word), 0))))
}

fn back_up(world: &mut World, place: PartitionId, words: &str) -> Verdict {
    write(world, place, words)?;
    let leader = world.led(place)?;
    let end = world.local_offsets(leader, place).end.0;
    wait(world, "the backup", |world| restorable(world, place, None) == Some(end))
}

/// Returns a partition whose backup has three records, and whose only remaining replica has one.
fn lose_majority() -> Result<(World, PartitionId), Violation> {
    let (mut world, x) = begin(backed_up(5))?;
    configure(&mut world, &[("retention.ms", "-1")])?;
    move_to(&mut world, x, &[3, 4, OTHER])?;
    back_up(&mut world, x, "a")?;
    world.cut_off(&[OTHER]);
    back_up(&mut world, x, "b c")?;
    world.switch_off(3);
    world.switch_off(4);
    world.mend();
    world.live(5000)?;
    Ok((world, x))
}

/// Restores a partition from its newest backup onto [`OTHER`].
pub(super) fn recover_from_bucket(world: &mut World, x: PartitionId) -> Verdict {
    let plan = world.use_bucket(async |bucket| {
        let plan = find_plan(bucket, world.folder(x), RestorePoint::default()).await.unwrap();
        plan.save(bucket, world.folder(x)).await.unwrap();
        plan
    });
    let node = world.node(OTHER).clone();
    let raft_id = world.image().partition(x.0, x.1).unwrap().raft_id_on(node.identity().node_id).unwrap();
    world.forget_told(x);
    let step = Step::partition(x, raft_id, plan.beginning(false));
    world.control(Request::Restore(Box::new(step), node.static_config().clone()))?;
    Ok(())
}

#[test]
fn a_stale_replica_replaces_no_backup_even_if_its_topic_is_deleted() {
    let lost = "no other backup has its last record";
    check_run(&[(Node::LeftHistoryReplaced.into(), lost), (Node::HoldsIgnored.into(), lost)], || {
        let (mut world, x) = lose_majority()?;
        world.recover_from(x, OTHER)?;
        back_up(&mut world, x, "d")?;
        world.live(2 * DELAY_MS)?;
        ensure(world.contents(x).manifests.len() == 2, "more than the last backup of each history is left")?;

        delete_topic(&mut world, TOPIC)?;
        world.live(2 * DELAY_MS)?;
        ensure(world.contents(x).manifests.len() == 1, "the present history has outlived its topic")?;
        ensure(restorable(&world, x, Some(0)) == Some(3), "the left history is gone")
    });
}

#[test]
fn a_left_history_keeps_its_objects_if_its_manifest_is_deleted_from_outside() {
    check_run(&[], || {
        let (mut world, x) = lose_majority()?;
        let (key, _) = world.saved_manifest(x).unwrap();
        world.recover_from(x, OTHER)?;
        back_up(&mut world, x, "d")?;
        let before = objects(&world, x);
        world.use_bucket(async |bucket| bucket.delete(vec![key]).await).unwrap();
        world.live(2 * DELAY_MS)?;
        ensure(objects(&world, x) == before, "an object is gone")
    });
}

/// The bucket is down during the recovery, until the log has other records at all offsets of the backup.
#[test]
fn a_longer_log_with_other_records_replaces_no_backup() {
    check_run(&[(Node::OnlyEndsCompared.into(), "no other backup has its last record")], || {
        let (mut world, x) = lose_majority()?;
        world.fail_bucket(true);
        world.recover_from(x, OTHER)?;
        write(&mut world, x, "d e f")?;
        world.fail_bucket(false);
        world.live(3 * DELAY_MS)?;
        ensure([Some(0), None].map(|history| restorable(&world, x, history)) == [Some(3), Some(4)], "a history is gone")
    });
}

#[test]
fn a_lost_partition_comes_back_from_the_bucket_in_its_place() {
    check_run(&[], || {
        let (mut world, x) = lose_majority()?;
        recover_from_bucket(&mut world, x)?;
        back_up(&mut world, x, "d")?;
        let records = world.records(OTHER, x, Meanwhile::Idle)?;
        ensure(records.values().eq(["a", "b", "c", "d"]), &format!("it has {records:?}"))?;
        ensure(world.contents(x).holds.is_empty(), "a history is left, although nothing was lost")
    });
}

#[test]
fn an_old_copy_that_takes_over_replaces_no_backup() {
    check_run(&[], || {
        let (mut world, x) = begin(backed_up(1))?;
        configure(&mut world, &[("retention.ms", "-1")])?;
        back_up(&mut world, x, "a")?;
        let copy = world.copy_of_disks();
        back_up(&mut world, x, "b c")?;
        world.live(DELAY_MS)?;

        let mut copy = copy.scheduled()?;
        copy.forget_told(x);
        copy.control(Request::EditBucket(BucketEdit::TakeOver(7)))?;
        wait(&mut copy, "the take-over", |copy| copy.node(0).bucket_status().ownership == Ownership::Ours)?;
        copy.live(2 * DELAY_MS)?;
        ensure([Some(0), None].map(|history| restorable(&copy, x, history)) == [Some(3), Some(1)], "a history is gone")
    });
}

/// A restored partition said "no records" while its first backup was uploaded, and hid the one that it came from.
#[test]
fn a_first_upload_hides_no_backup() {
    check_run(&[(Node::UnfinishedBackupCounts.into(), "an unfinished backup")], || {
        let (mut world, x) = begin(backed_up(1))?;
        configure(&mut world, &[("retention.ms", "-1")])?;
        back_up(&mut world, x, "a b c d")?;

        let restored = restore(&mut world, x, &[("remote.log.copy.disable", "true")])?;
        world.led(restored)?;
        world.live(DELAY_MS)?;
        ensure(world.saved_manifest(restored).is_none(), "an unfinished backup has a manifest")?;
        ensure(restorable(&world, restored, None) == Some(4), "the backup that it came from does not count")
    });
}

#[test]
fn a_pinned_backup_outlives_the_delay() {
    check_run(&[], || {
        let (mut world, x) = begin(backed_up(1))?;
        back_up(&mut world, x, "a")?;
        let folder = world.folder(x);
        let (key, _) = world.saved_manifest(x).unwrap();
        world.use_bucket(async |bucket| {
            let plan = find_plan(bucket, folder, RestorePoint::default()).await.unwrap();
            plan.pin(bucket, Holder::Topic(Uuid::from_u128(7))).await.unwrap();
        });
        world.delete_records();
        world.live(2 * DELAY_MS)?;
        ensure(world.objects_of(x).contains(&key), "the pinned backup is gone")?;
        ends_with(&mut world, x, &[])
    });
}
