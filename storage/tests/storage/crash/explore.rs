//! Stops a workload at every disk operation, simulates all kinds of crashes there, and checks what the next start
//! finds.

use std::collections::{BTreeMap, HashSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use highwater_storage::disk::sim::SimDisk;
use parking_lot::Mutex;

use super::coverage::Coverage;
use super::indices;
use super::model::{Crash, Models, check, lost};
use super::workload::Driver;
use crate::common::{ROOT, open, open_with_ample_rows};

/// Threads that share the work.
const THREADS: usize = 2;
/// Steps of a workload.
const STEPS: u64 = 150;
/// Steps of the workload that continues after a crash.
const STEPS_AFTER: u64 = 12;

/// How thorough a run is.
#[derive(Clone, Copy)]
pub(crate) struct Effort {
    /// Power cuts to simulate per crash point: all possible outcomes if there are at most this many, else this many
    /// random ones.
    pub(crate) cuts: u64,
    /// Power cuts per moment for a crash during recovery.
    pub(crate) cuts_in_recovery: u64,
    /// One crash image in this many has its recovery interrupted at every operation.
    pub(crate) recoveries: u64,
    /// One crash image in this many continues with a short workload, and another has its indexes rebuilt.
    pub(crate) continuations: u64,
}

/// Identifies one image: the workload, the operation at which it stopped, and the crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Case {
    pub(crate) seed: u64,
    pub(crate) operation: u64,
    /// The number of the crash image: 0 is a process kill, and all others are power cuts.
    pub(crate) image: u64,
}

/// The results of a run.
#[derive(Default)]
pub(crate) struct Report {
    /// Crashes, each followed by a recovery.
    pub(crate) crashes: u64,
    /// Hashes of the distinct disk images after crashes.
    pub(crate) distinct: HashSet<u64>,
    /// Recoveries that were stopped.
    pub(crate) recoveries: u64,
    /// Moments at which every possible result of a power cut was tried.
    pub(crate) complete: u64,
    /// Moments with too many possible results, where random ones were tried.
    pub(crate) drawn: u64,
    /// Entries that were acknowledged from the page cache and lost in a power cut.
    pub(crate) lost: u64,
    pub(crate) coverage: Coverage,
    pub(crate) actions: BTreeMap<&'static str, u64>,
}

impl Report {
    pub(crate) fn add(&mut self, other: Self) {
        self.crashes += other.crashes;
        self.distinct.extend(other.distinct);
        self.recoveries += other.recoveries;
        self.complete += other.complete;
        self.drawn += other.drawn;
        self.lost += other.lost;
        self.coverage.add(&other.coverage);
        other.actions.into_iter().for_each(|(action, count)| *self.actions.entry(action).or_default() += count);
    }
}

/// Runs jobs on two threads. The results are in no particular order.
pub(crate) fn in_parallel<J: Sync, R: Send>(jobs: &[J], work: impl Fn(&J) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let done = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let result = work(job);
                    done.lock().push(result);
                }
            });
        }
    });
    done.into_inner()
}

/// Stops a workload at each of its operations, until the report has `until` crashes. Neighbouring operations are far
/// apart in the order, so that the first ones are already a good sample.
pub(crate) fn explore(seed: u64, effort: Effort, report: &mut Report, until: u64) -> Result<(), String> {
    let whole = SimDisk::new();
    let mut driver = Driver::new(&whole, None, open(&whole, seed).unwrap(), Models::new(), seed);
    guarded(|| driver.run(STEPS).map_err(|error| error.to_string()))
        .map_err(|wrong| format!("seed {seed}: {wrong}"))?;
    for (action, count) in driver.actions {
        *report.actions.entry(action).or_default() += count;
    }
    let operations = whole.operations();
    for step in 0..operations {
        if report.crashes >= until {
            break;
        }
        let operation = 1 + scattered(step, operations);
        crash_at(seed, operation, None, effort, report)?;
    }
    Ok(())
}

/// Tests one image only.
pub(crate) fn explore_one(case: Case, effort: Effort, report: &mut Report) -> Result<(), String> {
    crash_at(case.seed, case.operation, Some(case.image), effort, report)
}

/// Maps steps to numbers below `bound`, each exactly once, with neighbours far apart.
fn scattered(step: u64, bound: u64) -> u64 {
    let coprime = |stride: &u64| {
        let (mut one, mut other) = (*stride, bound);
        while other > 0 {
            (one, other) = (other, one % other);
        }
        one == 1
    };
    let stride = (bound * 5 / 8 + 1..).find(coprime).unwrap();
    step * stride % bound
}

/// Runs a workload until it is done or the disk stops. Returns the expected state.
fn run_until(disk: &SimDisk, end: u64, seed: u64) -> Models {
    disk.stop_at(end);
    let Ok(opened) = open(disk, seed) else { return Models::new() };
    let mut driver = Driver::new(disk, Some(end), opened, Models::new(), seed);
    drop(driver.run(STEPS));
    driver.models
}

fn crash_at(seed: u64, operation: u64, only: Option<u64>, effort: Effort, report: &mut Report) -> Result<(), String> {
    let named = |image: Option<u64>, wrong: String| {
        let image = image.map_or("none".to_owned(), |image| image.to_string());
        format!("seed {seed}, operation {operation}, image {image}: {wrong}")
    };
    let disk = SimDisk::new();
    let models = guarded(|| Ok(run_until(&disk, operation, seed))).map_err(|wrong| named(None, wrong))?;
    let stopped_at = disk.stopped_at().expect("every run of a workload has the same operations");
    let cuts = disk.power_cuts(effort.cuts, seed ^ operation << 20);
    *if cuts.is_complete { &mut report.complete } else { &mut report.drawn } += 1;
    let mut seen = HashSet::new();
    let images = std::iter::once((Crash::Kill, disk.after_kill()));
    let images = images.chain(cuts.images.into_iter().map(|image| (Crash::Power, image)));
    for ((crash, image), number) in images.zip(0..) {
        let print = image.fingerprint(Path::new("/"));
        if !seen.insert(print) && crash == Crash::Power || only.is_some_and(|only| only != number) {
            continue;
        }
        report.crashes += 1;
        report.distinct.insert(print);
        report.coverage.note(&stopped_at, false);
        let mut looked = || -> Result<(), String> {
            survive(&image, print, &models, crash, effort, report)?;
            if print % effort.recoveries == 0 || only.is_some() {
                stop_recovery(&image, &models, crash, effort, report)?;
            }
            Ok(())
        };
        guarded(&mut looked).map_err(|wrong| named(Some(number), format!("{crash:?} at {stopped_at:?}: {wrong}")))?;
    }
    Ok(())
}

/// Turns a panic into an error.
pub(crate) fn guarded<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Err(format!("a panic: {}", text.unwrap_or_default()))
    })
}

/// Opens and checks an image, opens it again, and once more after a power cut that follows recovery. Some images
/// continue with a short workload.
fn survive(
    image: &SimDisk,
    print: u64,
    models: &Models,
    crash: Crash,
    effort: Effort,
    report: &mut Report,
) -> Result<(), String> {
    let image = image.after_kill();
    let logs = Path::new(ROOT).join("logs");
    let opened = open(&image, 77).map_err(|error| format!("the store does not open: {error}"))?;
    let found = check(&opened, models, crash)?;
    indices::match_segments(&image, &opened)?;
    report.lost += if crash == Crash::Power { lost(models, &found) } else { 0 };
    let left = image.fingerprint(&logs);
    let durable = image.power_cuts(2, 0).images.swap_remove(0);
    drop(opened);
    let again = open_with_ample_rows(&image, 78).map_err(|error| format!("the store does not open again: {error}"))?;
    check(&again, &found, Crash::Kill).map_err(|wrong| format!("opened again: {wrong}"))?;
    ensure!(image.fingerprint(&logs) == left, "a second recovery changes the files");
    drop(again);
    let in_second_life = |wrong: String| format!("after the next restart: {wrong}");
    let opened = open(&durable, 79).map_err(|error| in_second_life(format!("the store does not open: {error}")))?;
    let found = check(&opened, &found, Crash::Power).map_err(in_second_life)?;
    if print % effort.continuations == 1 {
        drop(opened);
        return indices::equal_rebuilt_ones(&durable);
    }
    if print % effort.continuations == 2 {
        let mut driver = Driver::new(&durable, None, opened, found, print);
        driver.run(STEPS_AFTER).map_err(|error| in_second_life(error.to_string()))?;
        let after = durable.after_power_cut(print);
        let opened = open(&after, 81).map_err(|error| format!("the store does not open at the end: {error}"))?;
        check(&opened, &driver.models, Crash::Power).map_err(|wrong| format!("at the end: {wrong}"))?;
    }
    Ok(())
}

/// Stops recovery at each of its operations, simulates another crash there, and recovers again.
fn stop_recovery(
    image: &SimDisk,
    models: &Models,
    crash: Crash,
    effort: Effort,
    report: &mut Report,
) -> Result<(), String> {
    for operation in 1.. {
        let stopped = image.after_kill();
        stopped.stop_at(operation);
        if open(&stopped, 90).is_ok() {
            break;
        }
        let Some(stopped_at) = stopped.stopped_at() else { return Err("the store does not open".to_owned()) };
        let cuts = stopped.power_cuts(effort.cuts_in_recovery, operation).images;
        let images = std::iter::once((Crash::Kill, stopped.after_kill()));
        for (again, image) in images.chain(cuts.into_iter().map(|image| (Crash::Power, image))) {
            report.crashes += 1;
            report.recoveries += 1;
            report.distinct.insert(image.fingerprint(Path::new("/")));
            report.coverage.note(&stopped_at, true);
            let named =
                |wrong: String| format!("recovery stopped by {again:?} at {operation}, {stopped_at:?}: {wrong}");
            let opened = open(&image, 91).map_err(|error| named(format!("the store does not open: {error}")))?;
            let worst = if crash == Crash::Kill && again == Crash::Kill { Crash::Kill } else { Crash::Power };
            check(&opened, models, worst).map_err(named)?;
        }
    }
    Ok(())
}
