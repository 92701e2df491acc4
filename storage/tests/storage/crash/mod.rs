//! Crash tests. They stop a store at every disk operation, simulate all kinds of crashes, open the store again and
//! compare it with a model. They also contain the schedules that lose data if a safety rule is broken.
//!
//! A workload ([`workload`]) is generated from a seed. The harness runs it up to each of its operations in turn. Each
//! time it takes one image as after a kill, and several as after a power cut: all possible ones if they are few,
//! otherwise random ones. It opens each image and compares the logs with the expected state ([`model`]) and the indices
//! with the segments ([`indices`]). Then it opens the image again, and once more after a power cut that follows
//! recovery. For some images it also stops recovery at every operation.
//!
//! A failure names its seed, operation and image. Add these to `PINNED` to run that case alone and first.
//! `CRASH_SEEDS=100..200` selects other workloads.

/// Returns an error unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $($wrong:tt)+) => {
        if !$holds {
            return Err(format!($($wrong)+));
        }
    };
}

mod coverage;
mod explore;
mod hunt;
mod indices;
mod model;
mod safety;
mod workload;

use std::io::Write as _;

use explore::{Case, Effort, Report, explore, explore_one, in_parallel};
use workload::ACTIONS;

/// Workloads of a normal run and of a long one.
const SEEDS: std::ops::Range<u64> = 0..3;
const LONG_SEEDS: std::ops::Range<u64> = 0..40;
/// Crash images per workload in a plain `cargo test`, and in `tests/run`. A long run takes all.
const FEW_IMAGES: u64 = 1000;
const MANY_IMAGES: u64 = 6000;
/// How many different images a long run must reach.
const DISTINCT_IMAGES: usize = 200_000;
const EFFORT: Effort = Effort { cuts: 32, cuts_in_recovery: 5, recoveries: 120, continuations: 16 };

/// Cases that have failed before. They change whenever the workload does, so describe what they found as a schedule in
/// `safety`.
const PINNED: &[Case] = &[];

#[test]
fn cases_that_failed_before() {
    for case in PINNED {
        explore_one(*case, EFFORT, &mut Report::default()).unwrap_or_else(|wrong| panic!("{wrong}"));
    }
}

#[test]
fn every_crash_point() {
    let seeds: Vec<u64> = seeds().collect();
    let mut report = Report::default();
    let mut failed = Vec::new();
    let is_set = |name| std::env::var_os(name).is_some();
    let images = if is_long() || is_set("CRASH_SEEDS") {
        u64::MAX
    } else if test_size::size() == test_size::Size::Full {
        MANY_IMAGES
    } else {
        FEW_IMAGES
    };
    for result in in_parallel(&seeds, |seed| {
        let mut report = Report::default();
        explore(*seed, EFFORT, &mut report, images).map(|()| report)
    }) {
        match result {
            Ok(of_seed) => report.add(of_seed),
            Err(wrong) => failed.push(wrong),
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
    print_uncaptured(&format!(
        "{} crashes in {} workloads, {} distinct images, {} interrupted recoveries; {} moments with all results of a power cut \
         and {} with random ones; power cuts removed {} entries that were acknowledged from the page cache\n{}{:?}\n",
        report.crashes,
        seeds.len(),
        report.distinct.len(),
        report.recoveries,
        report.complete,
        report.drawn,
        report.lost,
        report.coverage,
        report.actions,
    ));
    assert_eq!(report.coverage.unlisted(), [], "operations that are not listed");
    if is_long() {
        check_coverage(&report);
    }
}

/// Checks that crashes have reached every kind of operation, which takes the seeds of a long run.
fn check_coverage(report: &Report) {
    assert_eq!(report.coverage.missing(), [], "operations that no crash has interrupted");
    assert!(
        ACTIONS.iter().all(|action| report.actions.contains_key(action)),
        "some kinds of step never happened: {:?}",
        report.actions
    );
    assert!(report.lost > 0, "no power cut has removed unsynced entries");
    assert!(report.distinct.len() >= DISTINCT_IMAGES, "{} distinct images", report.distinct.len());
}

/// Whether this is a run of `tests/long`.
fn is_long() -> bool {
    test_size::size() == test_size::Size::Long
}

/// Returns the workloads to run.
fn seeds() -> std::ops::Range<u64> {
    let Ok(wanted) = std::env::var("CRASH_SEEDS") else { return if is_long() { LONG_SEEDS } else { SEEDS } };
    let bounds = wanted.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    bounds.unwrap_or_else(|| panic!("CRASH_SEEDS={wanted} is not a range; use the form 100..200"))
}

/// Prints even if the test's output is captured.
fn print_uncaptured(text: &str) {
    std::io::stdout().write_all(text.as_bytes()).unwrap();
}
