//! Tests ran whatever was in `target`, so they passed with a broker from before the change that they should check.
//! `tests/scripts/built` prevents that.

use std::fs::File;
use std::process::Command;
use std::time::{Duration, SystemTime};

use tempfile::TempDir;

/// Times of files, in seconds since 1970.
const WRITTEN: u64 = 100;
const COMPILED: u64 = 200;
const LINKED: u64 = 300;
const FUTURE: u64 = 10_000_000_000;

/// Files in `target/debug`, with their text and time.
const BUILD: &[(&str, &str, u64)] = &[
    ("deps/highwater-1.d", "x.d: /x/clippy.toml broker/src/main.rs Cargo.toml\n", COMPILED),
    ("deps/highwater-1", "", LINKED),
    ("deps/highwater_storage-1.d", "x.d: storage/src/lib.rs storage/src/a\\ b.rs\n\nx.rlib:\n", COMPILED),
    ("deps/highwater_storage-2.d", "x.d: storage/src/lib.rs storage/src/unused.rs\n\nx.rlib:\n", COMPILED - 1),
    ("deps/highwater_storage-3.d", "x.d: storage/src/lib.rs storage/src/tests.rs\n", COMPILED + 1),
    ("deps/highwater_tests-1.d", "x.d: tests/src/lib.rs\n\nx.rlib:\n", COMPILED),
    ("highwater", "", LINKED),
    ("helper.d", "helper: tests/src/lib.rs\n", LINKED),
    ("helper", "", LINKED),
];

#[test]
fn a_program_that_is_missing_or_outdated_is_rejected() {
    for (program, source, time, command) in [
        ("highwater", "broker/src/main.rs", LINKED + 1, "--test broker"),
        ("highwater", "storage/src/a b.rs", LINKED + 1, "--test broker"),
        ("highwater", "storage/src/lib.rs", LINKED - 1, "--test broker"),
        ("helper", "tests/src/lib.rs", LINKED + 1, "--bin helper"),
        ("examples/missing", "tests/src/lib.rs", WRITTEN, "--example missing"),
    ] {
        let complaint = complaint_after_change(program, source, time);
        assert!(complaint.contains(command), "{program}, {source}: {complaint:?}");
    }
}

#[test]
fn a_change_that_needs_no_build_is_accepted() {
    for (program, source, time) in [
        ("highwater", "broker/src/main.rs", WRITTEN),
        ("highwater", "broker/src/main.rs", FUTURE),
        ("highwater", "storage/src/tests.rs", LINKED + 1),
        ("highwater", "storage/src/unused.rs", LINKED + 1),
        ("highwater", "tests/src/lib.rs", LINKED + 1),
        ("highwater", "Cargo.toml", LINKED + 1),
        ("helper", "broker/src/main.rs", LINKED + 1),
    ] {
        assert_eq!(complaint_after_change(program, source, time), "", "{program}, {source}");
    }
}

fn complaint_after_change(program: &str, source: &str, time: u64) -> String {
    let checkout = tempfile::tempdir().expect("a directory");
    write(&checkout, "tests/scripts/built", include_str!("../scripts/built"), WRITTEN);
    for (name, text, time) in BUILD {
        write(&checkout, &format!("target/debug/{name}"), text, *time);
    }
    write(&checkout, source, "", time);

    let mut command = Command::new("bash");
    command
        .arg(checkout.path().join("tests/scripts/built"))
        .arg(program)
        .env_remove("CARGO_TARGET_DIR")
        .env("LC_ALL", "C");
    let output = command.output().expect("bash runs");
    assert_eq!(output.status.success(), output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stderr).expect("text")
}

fn write(checkout: &TempDir, name: &str, text: &str, time: u64) {
    let path = checkout.path().join(name);
    std::fs::create_dir_all(path.parent().expect("a folder")).expect("creates");
    std::fs::write(&path, text).expect("writes");
    let modified = SystemTime::UNIX_EPOCH + Duration::from_secs(time);
    File::open(&path).expect("opens").set_modified(modified).expect("sets the time");
}
