//! What other programs and people do to a table.

use super::*;

/// Rewrites the table's files as another engine would: its snapshot has no offsets.
async fn rewrite(world: &World) {
    let mut table = world.load().await;
    let properties = json!(table.properties());
    assert_eq!(merge(&mut table).await, Ok(1));
    let edit = |json: &mut Value| {
        let snapshot = json["snapshots"].as_array_mut().unwrap().last_mut().unwrap();
        snapshot["summary"].as_object_mut().unwrap().remove("highwater.offsets").unwrap();
        json["properties"] = properties;
    };
    world.edit(edit).await;
}

fn expire_first(json: &mut Value) {
    json["snapshots"].as_array_mut().unwrap().remove(0);
}

#[tokio::test]
async fn the_offsets_outlast_a_rewrite_and_the_expiry_of_our_snapshots() {
    for home in [Home::Folder, Home::Catalog] {
        let (world, mut table) = World::with_table(home, 0).await;
        archive(&mut table, 0..24).await;
        rewrite(&world).await;
        assert_eq!(world.load().await.expire(in_a_week()).await.unwrap().snapshots, 0);
        world.check(24).await;

        world.edit(expire_first).await;
        world.check(24).await;
        assert!(!world.load().await.was_rolled_back());
        archive(&mut table, 24..25).await;
        world.check(25).await;
    }
}

#[tokio::test]
async fn what_was_rolled_back_is_archived_again_once() {
    for home in HOMES {
        let (world, mut table) = World::with_table(home, 3).await;
        world.edit(|json| roll_back(json, 0)).await;
        assert_eq!(try_archive(&mut table, DAY, 3..4).await, Ok(Outcome::Overtaken));
        assert_eq!((table.offsets(), table.was_rolled_back()), (offsets(1).as_ref(), true));

        archive(&mut table, 1..4).await;
        assert!(!table.was_rolled_back());
        assert_eq!(table.expire(in_a_week()).await.unwrap().snapshots, 3);
        world.check(4).await;
    }
}

#[tokio::test]
async fn a_cherry_pick_of_our_snapshot_stops_the_archive() {
    let (world, mut table) = World::with_table(Home::Folder, 2).await;
    let pick = |json: &mut Value| {
        let source = json["snapshots"][0]["snapshot-id"].to_string();
        json["snapshots"][1]["summary"] = json!({"operation": "append", "source-snapshot-id": source});
    };
    world.edit(pick).await;
    let error = table.refresh().await.unwrap_err();
    assert!(error.to_string().contains("was cherry-picked"), "{error}");
}

#[tokio::test]
async fn a_rollback_to_expired_offsets_stops_the_archive() {
    let (world, mut table) = World::with_table(Home::Folder, 0).await;
    archive(&mut table, 0..24).await;
    rewrite(&world).await;
    archive(&mut table, 24..25).await;
    world.edit(expire_first).await;
    world.edit(|json| roll_back(json, 0)).await;
    assert!(world.load_error().await.contains("rolled back to a snapshot whose offsets have expired"));
}

#[tokio::test]
async fn what_we_do_not_know_stays_in_the_metadata() {
    let (world, mut table) = World::with_table(Home::Folder, 1).await;
    let additions = [
        ("", "future", json!({"a": [i64::MAX]})),
        ("/snapshots/0", "future", json!(1)),
        ("/schemas/0", "identifier-field-ids", json!([1])),
        ("/refs/main", "max-ref-age-ms", json!(5)),
        ("/refs", "audit", json!({"type": "tag", "snapshot-id": table.snapshot_id()})),
        ("/properties", "write.metadata.compression-codec", json!("GZIP")),
    ];
    let add = |json: &mut Value| {
        for (parent, name, value) in &additions {
            json.pointer_mut(parent).unwrap()[name] = value.clone();
        }
        json["partition-specs"].as_array_mut().unwrap().push(json!({"spec-id": 1, "fields": []}));
    };
    world.edit(add).await;
    archive(&mut table, 1..2).await;
    let wider = schema(&[Field::optional(3, "c", Type::Int)]);
    assert_eq!(table.set_schema(&wider, &BTreeMap::new()).await, Ok(Outcome::Committed));

    assert!(table.metadata_location().ends_with("/v5.gz.metadata.json"));
    assert_eq!(std::fs::read(table.metadata_location()).unwrap()[..2], [0x1f, 0x8b]);
    let json = json_of(&world.load().await);
    for (parent, name, value) in &additions {
        assert_eq!(json.pointer(parent).unwrap()[name], *value);
    }
    assert_eq!(json["schemas"][1]["identifier-field-ids"], json!([1]));
    assert_eq!(json["partition-specs"][1]["spec-id"], 1);
}

#[tokio::test]
async fn a_table_that_we_cannot_continue_is_rejected() {
    let foreign: fn(&mut Value) = |json| {
        json["properties"] = json!({});
        json["snapshots"][0]["summary"] = json!({"operation": "append"});
    };
    let cases = [
        (foreign, "has rows but no highwater.offsets"),
        (|json| *json = json!({"format-version": 1}), "format version 1"),
        (|json| json["format-version"] = 3.into(), "format version 3"),
        (|json| json["snapshots"] = json!([]), "is missing"),
        (|json| json["snapshots"][0]["summary"]["highwater.offsets"] = "7".into(), "highwater.offsets is invalid"),
        (|json| json["location"] = "/elsewhere".into(), "was created at /elsewhere"),
        (|json| json["table-uuid"] = "2".into(), "was replaced"),
        (|json| json["partition-specs"][0]["fields"][0]["transform"] = "hour".into(), "not partitioned by day"),
    ];
    for (edit, expected) in cases {
        let (world, mut table) = World::with_table(Home::Folder, 1).await;
        world.edit(edit).await;
        let error = try_archive(&mut table, DAY, 1..2).await.unwrap_err();
        assert!(error.to_string().contains(expected) && !error.is_transient(), "{error}");
    }
}

#[tokio::test]
async fn a_deleted_folder_does_not_come_back() {
    let (world, mut table) = World::with_table(Home::Folder, 1).await;
    std::fs::remove_dir_all(table.location()).unwrap();
    let error = table.append(&[], offsets(1).as_ref(), &offsets(2).unwrap()).await.unwrap_err();
    assert!(error.to_string().contains("is gone"), "{error}");
    assert!(try_archive(&mut table, DAY, 1..2).await.is_err());
    assert!(!world.folder.path().join("lake/my table").exists());
}

#[tokio::test]
async fn the_files_of_a_catalogs_table_get_no_second_table() {
    let world = World::new(Home::Bucket).await;
    world.server.state().data.objects.insert("table/metadata/00000-ab.metadata.json".to_owned(), Vec::new());
    assert!(world.create().await.err().unwrap().to_string().contains("belongs to a table of a catalog"));
}

#[test]
fn a_location_is_a_folder_or_a_bucket() {
    let parse = |text| TableAddress::parse(text, S3Options::default()).map(|address| address.to_string());
    assert_eq!(parse("./a b"), Ok("./a b".to_owned()));
    assert_eq!(parse("file:///a/b/"), Ok("/a/b".to_owned()));
    assert_eq!(parse(" S3A://lake//a/ "), Ok("s3://lake/a".to_owned()));
    for text in ["", "s3:/lake", "s3://", "s3://key:secret@lake/a", "gs://lake/a", "https://host/lake"] {
        let error = parse(text).unwrap_err().to_string();
        assert!(!error.contains("remote.") && !error.contains("secret"), "{error}");
    }
}

#[tokio::test]
async fn a_commit_of_a_catalog_stops_a_writer_without_one() {
    for home in [Home::Folder, Home::Bucket] {
        let (_world, mut table) = World::with_table(home, 1).await;
        table.files().write(&table.files().in_metadata("00000-a.metadata.json"), "{}".into()).await.unwrap();
        assert!(try_archive(&mut table, DAY, 1..2).await.unwrap_err().to_string().contains("name that catalog"));
    }
}

#[tokio::test]
async fn a_change_by_another_program_is_known_after_its_snapshot_has_expired() {
    let (world, table) = World::with_table(Home::Folder, 2).await;
    assert_eq!(table.foreign_change(), None);
    let id = table.snapshot_id();
    world.edit(|json| json["snapshots"][1]["summary"] = json!({"operation": "delete"})).await;

    let mut table = world.load().await;
    archive(&mut table, 1..2).await;
    assert_eq!(table.expire(in_a_week()).await.unwrap().snapshots, 2);
    assert_eq!(table.foreign_change(), id);
}
