//! The three sizes of a test run. `cargo test` alone is the smallest: it needs neither root nor other software. `tests/run` and
//! `tests/long` install what is missing, and say by `TEST_SIZE` that all of it is there.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

/// How much a run tests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Size {
    /// `cargo test`: what passes on any Linux host.
    Small,
    /// `tests/run`: every test once.
    Full,
    /// `tests/long`: as often as an hour allows.
    Long,
}

/// Returns the size of this run.
pub fn size() -> Size {
    match std::env::var("TEST_SIZE").as_deref() {
        Err(_) => Size::Small,
        Ok("full") => Size::Full,
        Ok("long") => Size::Long,
        Ok(other) => panic!("TEST_SIZE is full or long, not {other:?}"),
    }
}

/// Returns how much a test does: `long` in `tests/long`, and `short` otherwise.
pub fn scaled<T>(short: T, long: T) -> T {
    if size() == Size::Long { long } else { short }
}

/// Returns whether this run skips a test that belongs to larger ones, and prints so. Call it first in the test.
pub fn skips(smallest: Size, needs: &str) -> bool {
    let is_skipped = size() < smallest;
    if is_skipped {
        report(smallest, &format!("skipped {}: it needs {needs}", test_name()));
    }
    is_skipped
}

/// Returns whether this run leaves out a part of a test that belongs to larger ones, and prints so. Call it on the
/// test's own thread.
pub fn leaves_out(smallest: Size, part: &str) -> bool {
    let is_left_out = size() < smallest;
    if is_left_out {
        report(smallest, &format!("shortened {}: it leaves out {part}", test_name()));
    }
    is_left_out
}

/// Returns the file with a line for each skipped or shortened test. All test binaries of one run of cargo share it.
pub fn list_of_skipped_tests() -> PathBuf {
    let binary = std::env::current_exe().expect("the path of this test");
    binary.with_file_name(format!("skipped-tests-{}", std::os::unix::process::parent_id()))
}

fn report(smallest: Size, omission: &str) {
    let script = if smallest == Size::Long { "tests/long" } else { "tests/run" };
    let line = format!("{omission}; {script} runs it\n");
    print_past_the_harness(&line);

    // `tests/run` counts the printed lines, and its tests may not write here.
    if let Ok(mut list) = File::options().create(true).append(true).open(list_of_skipped_tests()) {
        list.write_all(line.as_bytes()).expect("the list of skipped tests can be written");
    }
}

fn test_name() -> String {
    std::thread::current().name().unwrap_or("a test").to_owned()
}

/// The harness hides what a test that passes prints with `eprint`.
fn print_past_the_harness(line: &str) {
    std::io::stderr().write_all(line.as_bytes()).expect("standard error is open");
}
