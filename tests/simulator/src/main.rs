//! `highwater-sim`: runs seeds on all cores and prints the results.

use std::fmt::Debug;
use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use highwater_simulator::parallel::parallel;
use highwater_simulator::run::Run;
use highwater_simulator::totals::Totals;
use highwater_simulator::virtual_time::VirtualTime;
use highwater_simulator::{disk, sweep};

/// One in this many seeds is run twice, and must give the same run.
const TWICE: u64 = 20;
/// One in this many draws may break a law of the disk policy. docs/internals/sweep.md describes those that do.
const DISK_DRAWS_PER_FAILURE: u64 = 50;

/// Run clusters in a simulation.
#[derive(Parser)]
struct Arguments {
    /// First seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of seeds.
    #[arg(long, default_value_t = 1)]
    seeds: u64,
    /// Draw a cluster and a load from each seed, and check the laws Calm and Recovery.
    #[arg(long, conflicts_with_all = ["seconds", "nodes"])]
    sweep: bool,
    /// Draw volumes and a load from each seed, and check the laws of the disk policy.
    #[arg(long, conflicts_with_all = ["seconds", "nodes", "sweep"])]
    disk: bool,
    /// Simulated seconds per seed.
    #[arg(long, default_value_t = 600)]
    seconds: u64,
    /// Number of nodes. By default it depends on the seed.
    #[arg(long)]
    nodes: Option<i32>,
    /// Give the records few keys, and let the queues keep their order.
    #[arg(long, conflicts_with_all = ["sweep", "disk"])]
    ordered: bool,
    /// Make each of these planted mistakes until a seed notices it: names with commas between them, `transactions`, `queues`, `tiering`, `mirrors` or `all`.
    #[cfg(feature = "planted")]
    #[arg(long)]
    planted: Option<String>,
    /// Hunts per mistake, with different seeds; prints the median. With 1, stop after twenty noticed mistakes.
    #[cfg(feature = "planted")]
    #[arg(long, default_value_t = 1)]
    times: u64,
    /// Print the nodes' log lines that match this filter, such as `debug` or `raft=debug`.
    #[arg(long)]
    log: Option<String>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Some(filter) = &arguments.log {
        tracing_subscriber::fmt()
            .with_env_filter(filter)
            .with_timer(VirtualTime)
            .with_ansi(false)
            .with_writer(std::io::stderr)
            .init();
    } else {
        // Caught panics are reported as violations.
        std::panic::set_hook(Box::new(|_| {}));
    }
    if succeeds(&arguments) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn succeeds(arguments: &Arguments) -> bool {
    let &Arguments { seed, seeds, seconds, nodes, .. } = arguments;
    if arguments.sweep {
        return check_draws(seed..seed + seeds, sweep::Draw::of, sweep::broken_laws) == 0;
    }
    if arguments.disk {
        let failed = check_draws(seed..seed + seeds, disk::Draw::of, disk::broken_laws);
        return failed <= seeds / DISK_DRAWS_PER_FAILURE;
    }

    let run = Run { nodes, seconds, is_ordered: arguments.ordered };
    #[cfg(feature = "planted")]
    if let Some(name) = arguments.planted.clone() {
        return highwater_simulator::hunt::Hunt { name, seed, most: seeds, times: arguments.times, run }.succeeds();
    }
    let complaints = live(seed..seed + seeds, run);
    complaints.iter().for_each(|complaint| println!("FAILED: {complaint}"));
    complaints.is_empty()
}

/// Runs the draw of every seed. Returns how many of them break a law.
fn check_draws<D: Debug>(
    seeds: std::ops::Range<u64>,
    draw_of: fn(u64) -> D,
    broken_laws: fn(&D) -> Vec<String>,
) -> u64 {
    let draws = seeds.end - seeds.start;
    let mut failed = 0;
    let run = |seed: u64| {
        let begun = Instant::now();
        let broken = broken_laws(&draw_of(seed));
        (seed, broken, begun.elapsed())
    };
    parallel(seeds, run, |(seed, broken, took)| {
        println!("{:.2} s: {:?}", took.as_secs_f64(), draw_of(seed));
        for problem in &broken {
            println!("seed {seed}: VIOLATION: {problem}");
        }
        failed += u64::from(!broken.is_empty());
    });

    println!("{} of {draws} draws keep the laws", draws - failed);
    failed
}

/// Runs every seed, and some twice. Returns what went wrong.
fn live(seeds: std::ops::Range<u64>, run: Run) -> Vec<String> {
    let mut totals = Totals::default();
    let lived = |seed: u64| {
        let begun = Instant::now();
        let report = run.of(seed);
        let took = begun.elapsed();
        let is_another = seed.is_multiple_of(TWICE) && run.of(seed) != report;
        (seed, report, took, is_another)
    };
    parallel(seeds, lived, |(seed, report, took, is_another)| {
        let speed = report.virtual_seconds as f64 / took.as_secs_f64();
        println!(
            "seed {seed}: {} s at {speed:.0} x, {} acknowledged, {} read, {} uploads, trace {:016x}, {:?}",
            report.virtual_seconds,
            report.acknowledged,
            report.seen,
            report.bucket.uploads,
            report.trace,
            report.faults
        );
        if let Some(violation) = &report.violation {
            println!("seed {seed}: VIOLATION: {}", violation.0);
        }
        totals.add(seed, &report);
        if is_another {
            totals.complain(format!("seed {seed} gives another run the second time"));
        }
    });
    println!("{totals}");
    totals.complaints()
}
