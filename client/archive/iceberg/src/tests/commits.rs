//! Each record enters a table once, whatever happens to a commit.

use super::server::Fault;
use super::*;

#[tokio::test]
async fn a_table_is_created_once_and_keeps_its_offsets() {
    for home in HOMES {
        let world = World::new(home).await;
        assert!(Table::load(&world.address).await.unwrap().is_none());
        let mut table = world.create().await.unwrap();
        table.check_writable().await.unwrap();
        assert_eq!((table.offsets(), table.snapshot_id()), (None, None));

        archive(&mut table, 0..2).await;
        assert_eq!(try_archive(&mut table, None, 2..3).await, Ok(Outcome::Committed));
        assert_eq!(world.create().await.unwrap().uuid(), table.uuid());
        assert_eq!(table.properties()["highwater.offsets"], r#"{"topic_id":"t","next":{"0":[3,3]}}"#);
        world.check(3).await;
    }
}

#[tokio::test]
async fn a_commit_whose_answer_is_lost_is_not_made_twice() {
    for home in [Home::Bucket, Home::Catalog] {
        let (world, mut table) = World::with_table(home, 1).await;
        world.server.state().fault = Some(Fault::LoseAnswer);
        archive(&mut table, 1..24).await;
        world.server.state().fault = Some(Fault::LoseAnswer);
        assert_eq!(merge(&mut table).await, Ok(1));
        assert_eq!(metadata_of(&table).snapshots.len(), 3);
        world.check(24).await;
    }
}

#[tokio::test]
async fn a_commit_that_arrives_after_its_error_may_be_repeated() {
    let (world, mut table) = World::with_table(Home::Catalog, 1).await;
    let files = [data_file(&table, DAY, &[1]).await.unwrap()];
    let (from, to) = (offsets(1), offsets(2).unwrap());
    world.server.state().fault = Some(Fault::Delay);
    assert!(table.append(&files, from.as_ref(), &to).await.unwrap_err().is_transient());
    assert_eq!(table.append(&files, from.as_ref(), &to).await, Ok(Outcome::Committed));
    world.check(2).await;
}

#[tokio::test]
async fn an_archiver_that_has_paused_continues_after_the_other() {
    for home in HOMES {
        let (world, mut paused) = World::with_table(home, 1).await;
        archive(&mut world.load().await, 1..3).await;
        assert_eq!(try_archive(&mut paused, DAY, 1..4).await, Ok(Outcome::Overtaken));
        assert_eq!(paused.offsets(), offsets(3).as_ref());
        archive(&mut paused, 3..4).await;
        world.check(4).await;
    }
}

/// After one commit of the other, the name of the version is taken. After three, it is free again.
#[tokio::test]
async fn a_commit_that_pauses_on_its_way_to_the_bucket_is_overtaken() {
    for commits in [1, 3] {
        let (world, mut paused) = World::with_table(Home::Bucket, 1).await;
        world.set_property("write.metadata.previous-versions-max", "1").await;
        paused.refresh().await.unwrap();
        let before = world.server.state().data.clone();
        let mut other = world.load().await;
        for offset in 1..=commits {
            archive(&mut other, offset..offset + 1).await;
        }
        let after = std::mem::replace(&mut world.server.state().data, before);
        world.server.state().fault = Some(Fault::Meanwhile(after));

        assert_eq!(try_archive(&mut paused, DAY, 1..9).await, Ok(Outcome::Overtaken));
        world.check(commits + 1).await;
    }
}

#[tokio::test]
async fn the_hint_follows_the_commits_and_is_repaired_at_a_start() {
    let (world, table) = World::with_table(Home::Folder, 2).await;
    let hint = format!("{}/metadata/version-hint.text", table.location());
    assert_eq!(std::fs::read_to_string(&hint).unwrap(), "3");

    std::fs::write(&hint, "1").unwrap();
    world.check(2).await;
    world.load().await.check_writable().await.unwrap();
    assert_eq!(std::fs::read_to_string(&hint).unwrap(), "3");
}

#[tokio::test]
async fn a_bucket_that_ignores_conditions_gets_no_table() {
    let (world, mut table) = World::with_table(Home::Bucket, 0).await;
    world.server.state().ignores_conditions = true;
    assert!(table.check_writable().await.unwrap_err().to_string().contains("If-None-Match"));

    world.server.state().data.objects.clear();
    assert!(world.create().await.err().unwrap().to_string().contains("If-None-Match"));
    assert!(world.server.state().data.objects.is_empty());
}

#[tokio::test]
async fn a_schema_only_gets_wider() {
    let pair = Type::Map {
        key: Field::required(5, "key", Type::Uuid).into(),
        value: Field::optional(6, "value", Type::Decimal { precision: 9, scale: 2 }).into(),
    };
    let list = Type::List(Field::required(4, "element", pair).into());
    let mut wider = schema(&[Field::optional(3, "a \"b\".ü", list)]);
    wider.fields[0].kind = Type::Long;
    let (none, properties) = (BTreeMap::new(), BTreeMap::from([("a".to_owned(), "b".to_owned())]));

    for home in [Home::Folder, Home::Catalog] {
        let (world, mut table) = World::with_table(home, 1).await;
        let (mut other_writer, mut appender) = (world.load().await, world.load().await);
        assert_eq!(table.set_schema(&wider, &properties).await, Ok(Outcome::Committed));
        let same_id = schema(&[Field::optional(3, "c", Type::Int)]);
        assert_eq!(other_writer.set_schema(&same_id, &none).await, Ok(Outcome::Overtaken));
        assert_eq!(other_writer.set_schema(&wider, &none).await, Ok(Outcome::Committed));
        assert_eq!(other_writer.set_schema(&schema(&[]), &none).await, Ok(Outcome::Overtaken));
        archive(&mut appender, 1..2).await;

        let table = world.load().await;
        assert_eq!((table.schema(), table.last_field_id()), (&Schema { id: 1, ..wider.clone() }, 6));
        assert_eq!((table.schema_by_id(0), table.properties()["a"].as_str()), (Some(schema(&[])), "b"));
    }
}

#[tokio::test]
async fn the_id_of_a_dropped_column_is_not_used_again() {
    let (world, mut table) = World::with_table(Home::Folder, 0).await;
    world.edit(|json| json["last-column-id"] = 3.into()).await;
    let wider = schema(&[Field::optional(3, "c", Type::Int)]);
    assert_eq!(table.set_schema(&wider, &BTreeMap::new()).await, Ok(Outcome::Overtaken));
}

/// pyiceberg cannot list entries without them.
#[tokio::test]
async fn a_manifest_has_the_sizes_of_columns() {
    let (_world, table) = World::with_table(Home::Folder, 1).await;
    let entries = entries_of(&table, &metadata_of(&table).snapshots[0]).await;
    assert_eq!(json!(entries[0])["data_file"]["column_sizes"], json!([{"key": 1, "value": 8}]));
}
