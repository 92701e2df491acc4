//! The three sizes of a test run. `cargo test` alone is the smallest: it needs neither root nor other Kafka clients. `tests/run` and
//! `tests/long` install what is missing, and say by `TEST_SIZE` that all of it is there.

use std::io::Write;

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
        let script = if smallest == Size::Long { "tests/long" } else { "tests/run" };
        let test = std::thread::current().name().unwrap_or("a test").to_owned();
        // Not by `eprintln`: the test harness hides what a test that passes prints.
        drop(writeln!(std::io::stderr(), "skipped {test}: it needs {needs}; {script} runs it"));
    }
    is_skipped
}
