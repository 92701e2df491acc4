//! What may be deleted from the bucket, and when.

use highwater_core::controller::bucket::BucketEdit;
use highwater_node::tiering::Ownership;

use super::*;

/// A reader that has found a row may need its object long after the log start has passed it.
#[test]
fn an_object_outlives_its_row_by_the_delay() {
    check(3, &[(Node::DeletedAtOnce.into(), "had a row")], |world, x| {
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        world.delete_records();
        world.live(DELAY_MS - 1000)?;
        has_rows(world, x, &[])?;
        ensure(objects(world, x).len() == 1, "the object is gone early")?;
        ends_with(world, x, &[])
    });
}

#[test]
fn an_object_stays_until_all_of_it_is_below_the_log_start() {
    check(3, &[(Core::CutRowDropped.into(), "ends early")], |world, x| {
        segment(world, x, "a b c")?;
        leave_disks(world, x, 3)?;
        world.delete_records_before(LEADER, x, Offset(2));
        world.live(2 * DELAY_MS)?;
        world.ends_with(x, &["c"])?;
        world.delete_records_before(LEADER, x, Offset(3));
        ends_with(world, x, &[])
    });
}

/// A topic is deleted, and another gets its name. The first is restored under a third name.
#[test]
fn only_the_folder_of_the_deleted_topic_goes() {
    check(3, &[], |world, _| {
        let old = create_tiered(world, "again", "old")?;
        delete_topic(world, "again")?;
        let new = create_tiered(world, "again", "new")?;
        ensure(objects(world, old).len() == 1, "the folder is gone early")?;
        let restored = restore(world, old, TIERED)?;
        // The pin of the restore starts the delay a second time.
        world.live(3 * DELAY_MS)?;
        ensure(world.objects_of(old).is_empty() && world.image().bucket.deleted.is_empty(), "the folder is left")?;
        world.ends_with(restored, &["old"])?;
        ends_with(world, new, &["new"])
    });
}

/// `recover-cluster` chooses a node that has never heard of a topic. Its records can still be restored from the bucket.
#[test]
fn a_folder_stays_although_the_image_lacks_its_topic() {
    check(3, &[(Node::UnknownFoldersEmptied.into(), "which had a row")], |world, _| {
        let controller = world.controller()?;
        let (chosen, other) = ((controller + 1) % 3, (controller + 2) % 3);
        world.hold(Traffic::Images(chosen));
        let late = create_tiered(world, "late", "a")?;
        world.switch_off(controller);
        drop(world.take_held(Traffic::Images(chosen))?);
        world.recover_cluster(chosen, other)?;
        world.live(20_000)?;
        ensure(world.image().topic("late").is_none(), "the image has the topic")?;

        world.control(Request::EditBucket(BucketEdit::TakeOver(7)))?;
        wait(world, "the take-over", |world| world.node(chosen).bucket_status().ownership == Ownership::Ours)?;
        world.live(2 * DELAY_MS)?;
        ensure(objects(world, late).len() == 1, "the folder is gone")
    });
}

/// Creates a topic whose first partition has a record in the bucket.
pub(super) fn create_tiered(world: &mut World, name: &str, word: &str) -> Result<PartitionId, Violation> {
    world.create_topic(name);
    wait(world, "the topic", |world| world.image().topic(name).is_some())?;
    ensure(world.configure_topic(name, TIERED)?, "the controller rejects the settings")?;
    let place = (world.image().topic(name).unwrap().id, 0);
    segment(world, place, word)?;
    wait(world, "the manifest", |world| world.saved_manifest(place).is_some_and(|(_, saved)| saved.rows.len() == 1))?;
    Ok(place)
}
