//! `highwater sql` up to the start of DuckDB. `tests/archive/checks` has the queries.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use highwater_tests::command::{CommandOutput, ERROR, NOT_FOUND, OK, UNHEALTHY, USAGE, finish, spawn_with};
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;

/// Returns the result, and the names of the temporary files that remain.
fn sql(broker: &TestNode, arguments: &[&str]) -> (CommandOutput, Vec<String>) {
    let temporary = tempfile::tempdir().expect("a folder");
    let path = temporary.path().to_str().expect("UTF-8");
    let variables = [("TMPDIR", path), ("HIGHWATER_BOOTSTRAP", &broker.process.kafka().to_string())];
    let done = finish(spawn_with(&[&["sql"], arguments].concat(), &variables), b"");

    let mut names = Vec::new();
    for folder in fs::read_dir(path).expect("is there").flatten() {
        names.push("folder".to_owned());
        let files = fs::read_dir(folder.path()).expect("a folder").flatten();
        names.extend(files.map(|file| file.file_name().to_string_lossy().into_owned()));
    }
    names.sort();
    (done, names)
}

#[test]
fn the_script_reads_the_table_and_only_the_records_after_it() {
    let broker = TestNode::start(&[]);
    let now_ms = std::time::UNIX_EPOCH.elapsed().expect("is later").as_millis();
    let lake = tempfile::tempdir().expect("a folder");
    let lake = lake.path().to_str().expect("UTF-8");
    broker.ok(&["produce", "a.b", "--create"], "archived record\n");
    broker.ok(&["archive", "a.b", "--to", lake, "--exit"], "");
    // Two days share one file.
    broker.ok(&["produce", "a.b", "--format", "%d %v\\n"], format!("{} ne\n{} w\n", now_ms - 86_400_000, now_ms));

    let (done, files) = sql(&broker, &["a.b", "--archive", lake, "--print", "--max-size", "3"]);
    assert_eq!(done.code, OK, "{}", done.stderr);
    assert!(done.text().contains("CREATE TEMP VIEW \"a.b\" AS\n  SELECT * FROM iceberg_scan("), "{}", done.text());
    assert_eq!(files, ["columns.parquet", "folder", "records-000001.parquet", "table.metadata.json"]);
}

/// `max(value)` returned JSON text, and nothing said where the field was.
#[test]
fn a_field_that_cannot_keep_its_name_is_named() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "sensors", "--create"], "{\"id\":1,\"value\":2}\n");
    let (done, _) = sql(&broker, &["sensors", "--print"]);
    assert_eq!(done.stderr.matches("is in the column").count(), 1, "{}", done.stderr);
    assert!(done.stderr.contains("the field value is in the column value_2"), "{}", done.stderr);
}

#[test]
fn records_that_do_not_fit_are_counted() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "orders", "--create"], "{\"price\":9.99}\n{\"price\":10}\n");
    let (done, _) = sql(&broker, &["orders", "--print", "--column", "price:long"]);
    assert!(done.code == OK && done.stderr.contains("1 record did not fit"), "{}", done.stderr);
}

/// The newest 1,000 amounts were whole, so the older fractions were null, and the sum was wrong.
#[test]
fn older_records_fit_their_columns() {
    let broker = TestNode::start(&[]);
    let records = "{\"amount\":19.5}\n".to_owned() + &"{\"amount\":20}\n".repeat(1_000);
    broker.ok(&["produce", "orders", "--create"], records);
    let (done, _) = sql(&broker, &["orders", "--print"]);
    assert!(done.code == OK && !done.stderr.contains("did not fit"), "{}", done.stderr);
}

#[test]
fn a_failure_says_what_to_do_and_leaves_no_file() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "orders", "--create"], "a record\n");
    for (arguments, code, advice) in [
        (&["orders", "--duckdb", "/no/duckdb"][..], ERROR, "there is no program /no/duckdb: install it"),
        (&["orders", "--duckdb", "true"], ERROR, "true is not DuckDB"),
        (&["orders", "--print", "--max-size", "7"], ERROR, "raise --max-size"),
        (&["order", "--print"], NOT_FOUND, "orders"),
        (&["orders", "--print", "--archive", "/no/table"], NOT_FOUND, "there is no table at"),
        (&["orders", "--print", "--archive", "/no/table", "--format", "raw"], USAGE, "its own format"),
        (&["orders", "--print", "--archive-only"], USAGE, "needs --archive"),
    ] {
        let (done, files) = sql(&broker, arguments);
        assert!(done.code == code && done.stderr.contains(advice), "{arguments:?}: {} {}", done.code, done.stderr);
        assert!(files.is_empty(), "{arguments:?}: {files:?}");
    }
}

#[test]
fn the_version_of_duckdb_is_found_after_a_coloured_warning() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "orders", "--create"], "a record\n");
    let folder = tempfile::tempdir().unwrap();
    let duckdb = folder.path().join("duckdb");
    // DuckDB 2.0 prints such a warning for a deprecated setting in ~/.duckdbrc.
    fs::write(&duckdb, "#!/bin/sh\nprintf '\\033[90mWARNING: deprecated\\n\\033[00mhighwater: v1.4.0 true\\n'\n")
        .unwrap();
    fs::set_permissions(&duckdb, fs::Permissions::from_mode(0o755)).unwrap();

    let (done, _) = sql(&broker, &["orders", "--duckdb", duckdb.to_str().unwrap()]);
    assert!(done.stderr.contains("is DuckDB v1.4.0, and this command needs 1.5"), "{}", done.stderr);
}

#[test]
fn the_doubts_of_a_table_are_repeated() {
    let broker = TestNode::start(&[]);
    let lake = tempfile::tempdir().expect("a folder");
    let lake = lake.path().to_str().expect("UTF-8");
    let create = "topic create t -p 1 -c cleanup.policy=compact,delete -c delete.retention.ms=1";
    broker.ok(&create.split(' ').collect::<Vec<_>>(), "");
    let produce = |lines: &str| broker.ok(&["produce", "t", "-k", "k"], lines);
    produce("{\"a\":1,\"b\":1}\n");
    broker.ok(&["archive", "t", "--to", lake, "-e", "--column", "a:long"], "");
    let (done, _) = sql(&broker, &["t", "--archive", lake, "--print"]);
    assert_eq!(done.stderr.lines().count(), 1, "{}", done.stderr);

    produce("{}\n{\"a\":\"x\"}\n");
    broker.ok(&["topic", "trim", "t", "--offset", "2", "--yes"], "");
    let message = broker.fails(ERROR, &["sql", "t", "--from", "1", "--print"]);
    assert!(message.contains("now begins at offset 2"), "{message}");
    broker.ok(&["archive", "t", "--to", lake, "-e", "--column", "b:long", "--accept-loss"], "");
    fs::write(format!("{lake}/metadata/00000-a.metadata.json"), "{}").expect("writes");
    let (done, _) = sql(&broker, &["t", "--archive", lake, "--print"]);
    for doubt in ["removed tombstones", "a catalog's commits", "1 record did not fit"] {
        assert!(done.stderr.contains(doubt), "{}", done.stderr);
    }
}

/// The sample failed at a batch before `--from`, and the error advised commands that only move consumers.
#[test]
fn an_unreadable_batch_fails_only_the_queries_that_need_it() {
    let broker = TestNode::start(&[]);
    broker.create_topic("t", 1, &[]);
    for value in ["{\"n\":1}", "{\"n\":2}", "{\"n\":3}"] {
        broker.ok(&["produce", "t"], value);
    }
    broker.spoil_stored_batch("t", 1);

    let (done, _) = sql(&broker, &["t", "--print", "--from", "2"]);
    assert!(done.code == OK && !done.stderr.contains("cannot read"), "{}", done.stderr);

    let (done, _) = sql(&broker, &["t", "--print"]);
    assert!(done.code == UNHEALTHY && done.stderr.contains("add --skip-unreadable"), "{}", done.stderr);
    let (done, _) = sql(&broker, &["t", "--print", "--skip-unreadable"]);
    assert_eq!((done.code, done.stderr.matches("offsets 1 to 1 of t-0").count()), (OK, 1), "{}", done.stderr);
}

/// After `>file 2>&1`, later output overwrote DuckDB's error.
#[test]
fn results_and_errors_share_a_file() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "orders", "--create"], "a record\n");
    let folder = tempfile::tempdir().expect("a folder");
    let duckdb = folder.path().join("duckdb");
    let script = "#!/bin/sh
        if [ $1 = -batch ]; then echo highwater: v1.5.0 true; exit; fi
        echo first
        until grep -q first log; do :; done
        echo error >&2
        echo second";
    fs::write(&duckdb, script).expect("writes");
    fs::set_permissions(&duckdb, fs::Permissions::from_mode(0o755)).expect("is ours");

    let path = folder.path().join("log");
    let log = fs::File::create(&path).expect("creates");
    let mut command = Command::new(binary());
    command.args(["sql", "orders", "-b", &broker.bootstrap(), "-c", "from orders", "--duckdb"]).arg(&duckdb);
    command.current_dir(folder.path()).stdout(log.try_clone().expect("duplicates")).stderr(log);
    assert!(command.status().expect("runs").success());

    assert_eq!(fs::read_to_string(path).expect("reads"), "first\nerror\nsecond\n");
}
