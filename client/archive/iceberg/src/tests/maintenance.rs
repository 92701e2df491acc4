//! Merges and expiry keep a table small, and its rows the same.

use super::*;
use crate::limits::{MERGE_BYTES, SMALL_FILE_BYTES, SMALL_FILES, SMALL_MANIFESTS, SNAPSHOTS_BYTES};

#[tokio::test]
async fn many_small_commits_leave_few_files() {
    let (world, mut table) = World::with_table(Home::Bucket, 0).await;
    world.set_property("write.metadata.previous-versions-max", "3").await;
    table.refresh().await.unwrap();
    for offset in 0..60 {
        let day = if offset % 2 == 0 { DAY } else { None };
        assert_eq!(try_archive(&mut table, day, offset..offset + 1).await, Ok(Outcome::Committed));
        merge(&mut table).await.unwrap();
        if offset % 20 == 19 {
            table.expire(in_a_week()).await.unwrap();
        }
    }
    world.check(60).await;

    let metadata = metadata_of(&table);
    let [current] = metadata.snapshots.as_slice() else { panic!("one snapshot should be left") };
    let (manifests, entries) = (manifests_of(&table, current).await, entries_of(&table, current).await);
    assert!(manifests.len() <= SMALL_MANIFESTS && entries.len() < SMALL_FILES);
    assert_eq!((metadata.metadata_log.len(), metadata.snapshot_log.len()), (3, 1));
    // Beside those, there are the manifest list, four versions and the hint.
    assert_eq!(world.server.state().data.objects.len(), entries.len() + manifests.len() + 6);
}

#[tokio::test]
async fn merged_manifests_keep_what_they_said_about_each_file() {
    let (_world, table) = World::with_table(Home::Bucket, SMALL_MANIFESTS as i64 + 1).await;
    let snapshots = metadata_of(&table).snapshots;
    assert_eq!(manifests_of(&table, &snapshots[SMALL_MANIFESTS]).await.len(), 1);

    let mut first = json!(entries_of(&table, &snapshots[0]).await[0]);
    first["status"] = manifest::EXISTING.into();
    assert_eq!(first["file_sequence_number"], 1);
    assert!(entries_of(&table, &snapshots[SMALL_MANIFESTS]).await.iter().any(|entry| json!(entry) == first));
}

/// Returns the number of files in each merge that files of these sizes lead to.
async fn merges_of(sizes: &[u64]) -> Vec<usize> {
    let (_world, mut table) = World::with_table(Home::Bucket, 0).await;
    let file = |(index, bytes): (usize, &u64)| DataFile {
        location: format!("{}/data/highwater-0-{index}.parquet", table.location()),
        bytes: *bytes,
        ..DataFile::default()
    };
    let files: Vec<_> = sizes.iter().enumerate().map(file).collect();
    assert_eq!(table.append(&files, None, &offsets(1).unwrap()).await, Ok(Outcome::Committed));
    table.small_files().await.unwrap().iter().map(|merge| merge.files.len()).collect()
}

#[tokio::test]
async fn a_merge_takes_small_files_of_about_the_same_size() {
    assert_eq!(merges_of(&[1; 23]).await, [0; 0]);
    assert_eq!(merges_of(&[SMALL_FILE_BYTES; 24]).await, [0; 0]);
    assert_eq!(merges_of(&[MERGE_BYTES / 10; 24]).await, [10, 10, 4]);
    assert_eq!(merges_of(&[[1_000, 100].as_slice(), &[1; 22]].concat()).await, [22]);
}

#[tokio::test]
async fn a_day_with_delete_files_is_not_merged() {
    let (world, mut table) = World::with_table(Home::Folder, 0).await;
    archive(&mut table, 0..24).await;
    assert_eq!(try_archive(&mut table, None, 24..48).await, Ok(Outcome::Committed));
    let planned = table.small_files().await.unwrap().remove(1);
    let new = merged_file(&table, &planned).await.unwrap();

    // Another engine's commit, whose new manifest has delete files.
    let mut other = world.load().await;
    archive(&mut other, 48..49).await;
    let snapshot = metadata_of(&other).snapshots.pop().unwrap();
    let mut manifests = json!(manifests_of(&other, &snapshot).await);
    manifests[0]["content"] = 1.into();
    let list = manifest::write_list(&serde_json::from_str::<Vec<_>>(&manifests.to_string()).unwrap(), &snapshot);
    std::fs::write(&snapshot.manifest_list, list.unwrap()).unwrap();

    assert_eq!(table.replace(&[planned], &[new]).await, Ok(Outcome::Overtaken));
    assert_eq!(Vec::from_iter(table.small_files().await.unwrap().iter().map(|merge| merge.day)), [None]);
}

#[tokio::test]
async fn of_two_merges_of_the_same_files_one_counts() {
    let (world, mut table) = World::with_table(Home::Catalog, 0).await;
    archive(&mut table, 0..24).await;
    let (mut slow, mut appender) = (world.load().await, world.load().await);
    assert_eq!((merge(&mut table).await, merge(&mut slow).await), (Ok(1), Ok(0)));
    archive(&mut appender, 24..25).await;
    world.check(25).await;
}

#[tokio::test]
async fn a_kill_during_a_merge_or_an_expiry_loses_no_file() {
    for home in [Home::Bucket, Home::Catalog] {
        let (world, mut table) = World::with_table(home, 0).await;
        archive(&mut table, 0..24).await;
        let before = world.server.state().data.clone();
        for changes in 0.. {
            world.server.state().data = before.clone();
            let mut table = world.load().await;
            world.server.state().changes_left = Some(changes);
            let is_done = merge(&mut table).await.is_ok() && table.expire(in_a_week()).await.is_ok();
            world.server.state().changes_left = None;
            world.check(24).await;
            if is_done {
                break;
            }
        }
        assert_eq!(world.server.state().data.objects.keys().filter(|key| key.contains("/data/")).count(), 1);
    }
}

#[tokio::test]
async fn a_tag_keeps_its_files_even_if_it_is_newer_than_our_last_commit() {
    for home in [Home::Folder, Home::Catalog] {
        let (world, mut table) = World::with_table(home, 1).await;
        archive(&mut table, 1..24).await;
        assert_eq!(merge(&mut table).await, Ok(1));
        let tag = |json: &mut Value| {
            json["refs"]["audit"] = json!({"type": "tag", "snapshot-id": json["snapshots"][0]["snapshot-id"]});
        };
        world.edit(tag).await;

        // They are 23 data files, their manifest and its list.
        assert_eq!(table.expire(in_a_week()).await, Ok(crate::Expired { snapshots: 1, files: 25 }));
        world.check(24).await;
    }
}

#[tokio::test]
async fn the_properties_of_a_table_say_what_expires() {
    let cases = [
        ("a", "b", false, 0),
        ("a", "b", true, 3),
        ("gc.enabled", "false", true, 0),
        ("history.expire.min-snapshots-to-keep", "3", true, 1),
        ("history.expire.max-snapshot-age-ms", "2592000000", true, 0),
        ("history.expire.max-snapshot-age-ms", "1", false, 3),
    ];
    for (name, value, is_later, expired) in cases {
        let (world, _) = World::with_table(Home::Bucket, 4).await;
        world.set_property(name, value).await;
        let now = if is_later { in_a_week() } else { SystemTime::now() + Duration::from_secs(1) };
        assert_eq!(world.load().await.expire(now).await.unwrap().snapshots, expired, "{name}={value}");
    }
}

#[tokio::test]
async fn large_offsets_expire_early_but_not_under_a_query() {
    let (world, _) = World::with_table(Home::Folder, 22).await;
    let pad = |json: &mut Value| {
        let offsets = &mut json["snapshots"][20]["summary"]["highwater.offsets"];
        *offsets = " ".repeat(SNAPSHOTS_BYTES).into();
    };
    world.edit(pad).await;
    let mut table = world.load().await;
    assert_eq!(table.expire(SystemTime::now()).await.unwrap().snapshots, 0);
    assert_eq!(table.expire(SystemTime::now() + Duration::from_secs(3_600)).await.unwrap().snapshots, 21);
    world.check(22).await;
}

#[tokio::test]
async fn no_file_outside_the_table_is_deleted() {
    let (world, table) = World::with_table(Home::Folder, 0).await;
    let outside = world.folder.path().canonicalize().unwrap().join("lake/my table 2");
    std::fs::write(&outside, "").unwrap();
    let locations = [outside.display().to_string(), format!("{}/../my table 2", table.location())];
    assert_eq!(table.files().delete(&locations).await, Ok(0));
    assert!(outside.exists());
}

#[tokio::test]
async fn only_old_orphans_of_this_table_are_deleted() {
    let in_days = |days: u64| SystemTime::now() + Duration::from_secs(days * 24 * 3_600);
    for home in HOMES {
        let (world, mut table) = World::with_table(home, 30).await;
        merge(&mut table).await.unwrap();
        let orphan = data_file(&table, DAY, &[30]).await.unwrap().location;
        let mut other_table = table.files();
        other_table.stamp = crate::files::stamp::Stamp::of_table("other");
        let foreign = other_table.write_data(DAY, 0, "1".into()).await.unwrap();

        assert_eq!(table.delete_orphans(in_days(2)).await, Ok(0));
        world.set_property("gc.enabled", "false").await;
        assert_eq!(table.delete_orphans(in_days(4)).await, Ok(0));
        world.set_property("gc.enabled", "true").await;
        assert_eq!(world.load().await.delete_orphans(in_days(4)).await, Ok(1));
        assert!(table.files().read(&orphan).await.is_err() && table.files().read(&foreign).await.is_ok());
        world.check(30).await;
    }
}

#[tokio::test]
async fn a_file_older_than_a_day_is_not_committed() {
    let (world, mut table) = World::with_table(Home::Folder, 1).await;
    let location = table.files().stamp.new_name(SystemTime::now() - Duration::from_secs(25 * 3_600));
    let old = DataFile { location, ..DataFile::default() };
    assert_eq!(table.append(&[old], offsets(1).as_ref(), &offsets(2).unwrap()).await, Ok(Outcome::Overtaken));
    world.check(1).await;
}
