//! Checks the tests themselves: switches on each planted mistake and expects the crash harness or a schedule to fail.

use std::fmt::Write as _;

use highwater_storage::planted::{Bug, current, plant};

use super::explore::{Effort, Report, explore, guarded, in_parallel};
use super::print_uncaptured;
use super::safety::SCHEDULES;

/// Workloads to run for a mistake that no schedule catches.
const SEEDS: std::ops::Range<u64> = 0..16;
/// Workloads to run for a mistake that a schedule catches already, to measure how good the harness is.
const SEEDS_MORE: std::ops::Range<u64> = 0..4;
/// Crash images to test per workload.
const IMAGES: u64 = 600;
/// The effort per workload. Few results each from many moments find more mistakes than many results from few moments.
const EFFORT: Effort = Effort { cuts: 8, cuts_in_recovery: 3, recoveries: 20, continuations: 4 };

/// Which tests caught a mistake.
struct HuntResult {
    bug: Bug,
    /// After how many crash images the harness failed, and the error.
    by_harness: Option<(u64, String)>,
    /// Schedules that failed.
    by_schedules: Vec<&'static str>,
}

#[test]
#[ignore = "needs minutes of a processor; only tests/long runs it"]
fn every_planted_mistake_is_caught() {
    std::panic::set_hook(without_expected_panics(std::panic::take_hook()));
    let mut results = in_parallel(Bug::ALL, |bug| {
        plant(Some(*bug));
        let by_schedules: Vec<_> =
            SCHEDULES.iter().filter(|(_, schedule)| does_fail(*schedule)).map(|(name, _)| *name).collect();
        let by_harness = harness(if by_schedules.is_empty() { SEEDS } else { SEEDS_MORE });
        plant(None);
        HuntResult { bug: *bug, by_harness, by_schedules }
    });
    results.sort_by_key(|result| result.bug);
    print_uncaptured(&table(&results));
    let missed = |result: &&HuntResult| result.by_harness.is_none() && result.by_schedules.is_empty();
    let missed: Vec<Bug> = results.iter().filter(missed).map(|result| result.bug).collect();
    assert_eq!(missed, [], "planted mistakes that no test notices");
    let catches = |name: &&str| results.iter().any(|result| result.by_schedules.contains(name));
    let idle: Vec<&str> = SCHEDULES.iter().map(|(name, _)| *name).filter(|name| !catches(name)).collect();
    assert_eq!(idle, [""; 0], "schedules that never fail");
}

/// Runs the harness until it fails. Returns the number of images and the error.
fn harness(seeds: std::ops::Range<u64>) -> Option<(u64, String)> {
    let mut report = Report::default();
    for seed in seeds {
        let until = report.crashes + IMAGES;
        if let Err(wrong) = explore(seed, EFFORT, &mut report, until) {
            return Some((report.crashes, wrong));
        }
    }
    None
}

fn does_fail(schedule: fn()) -> bool {
    guarded(|| {
        schedule();
        Ok(())
    })
    .is_err()
}

/// Does not print panics that a planted mistake causes, because they are expected.
fn without_expected_panics(
    usual: Box<dyn Fn(&std::panic::PanicHookInfo<'_>) + Send + Sync>,
) -> Box<dyn Fn(&std::panic::PanicHookInfo<'_>) + Send + Sync> {
    Box::new(move |panic| {
        if current().is_none() {
            usual(panic);
        }
    })
}

fn table(results: &[HuntResult]) -> String {
    let mut text = format!("{:<27} {:>7}  caught by\n", "planted mistake", "images");
    for HuntResult { bug, by_harness, by_schedules } in results {
        let images = by_harness.as_ref().map_or("-".to_owned(), |(images, _)| images.to_string());
        let said = by_harness.as_ref().map(|(_, wrong)| wrong.chars().take(150).collect::<String>());
        let more = by_schedules.len().saturating_sub(1);
        let first = by_schedules.first().map(|first| match more {
            0 => (*first).to_owned(),
            _ => format!("{first} and {more} more"),
        });
        let by: Vec<String> = first.into_iter().chain(said).collect();
        let name = format!("{bug:?}");
        writeln!(text, "{name:<27} {images:>7}  {}", by.join("; ")).unwrap();
    }
    let caught = |by: fn(&HuntResult) -> bool| results.iter().filter(|result| by(result)).count();
    let by_harness = caught(|result| result.by_harness.is_some());
    let by_schedules = caught(|result| !result.by_schedules.is_empty());
    writeln!(text, "{} mistakes: {by_harness} caught by the harness, {by_schedules} by schedules", results.len())
        .unwrap();
    text
}
