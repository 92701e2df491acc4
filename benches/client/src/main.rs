//! Prints a table of the client crate beside librdkafka: records per second, and processor time per record.
//!
//! This process is the broker. It starts itself again for each client, so that the processor time of that process is
//! the client's alone.

mod case;
mod highwater;
mod librdkafka;
mod meter;
mod stub;

use std::error::Error;
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use case::Case;
use meter::{Figures, Meter};
use regex::Regex;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const USAGE: &str = "usage: benches/client/run [--only REGEX] [--seconds SECONDS] [--rounds COUNT]";
/// librdkafka, and our two forms: records that own their bytes, and records that borrow them.
const CLIENTS: [&str; 3] = ["librdkafka", "owned", "borrowed"];

struct Options {
    only: Regex,
    time: Duration,
    rounds: usize,
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match &arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--client", client, case, address, seconds] => run_client(client, case, address, seconds),
        arguments => parse(arguments).and_then(|options| print_table(&options)),
    };
    result.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

fn parse(arguments: &[&str]) -> Result<Options> {
    let mut options = Options { only: Regex::new("")?, time: Duration::from_secs(1), rounds: 1 };
    for pair in arguments.chunks(2) {
        match pair {
            ["--only", pattern] => options.only = Regex::new(pattern)?,
            ["--seconds", seconds] => options.time = Duration::try_from_secs_f64(seconds.parse().or(Err(USAGE))?)?,
            ["--rounds", rounds] => options.rounds = rounds.parse::<std::num::NonZero<_>>().or(Err(USAGE))?.get(),
            _ => return Err(USAGE.into()),
        }
    }
    Ok(options)
}

fn print_table(options: &Options) -> Result<()> {
    let cases: Vec<Case> = Case::all().filter(|case| options.only.is_match(&case.to_string())).collect();
    if cases.is_empty() {
        return Err(format!("no case matches {}: try \"produce 100 B, lz4\"", options.only).into());
    }
    println!("librdkafka {}\n", rdkafka::util::get_rdkafka_version().1);
    println!("| case | librdkafka: 1,000 records/s | CPU ns | owned: records/s | CPU | borrowed: records/s | CPU |");
    println!("|---|---|---|---|---|---|---|");
    for case in cases {
        let address = stub::start(case)?.to_string();
        let mut rounds = CLIENTS.map(|_| Vec::new());
        for _ in 0..options.rounds {
            for (client, figures) in CLIENTS.iter().zip(&mut rounds) {
                figures.push(measure(client, case, &address, options.time)?);
            }
        }
        let [theirs, ours @ ..] = rounds.map(|figures| Figures::median(&figures));
        let ratios =
            ours.map(|ours| format!("{:.1} × | {:.2} ×", ours.rate / theirs.rate, ours.cpu_ns / theirs.cpu_ns));
        println!("| {case} | {:.0} | {:.0} | {} |", theirs.rate / 1000.0, theirs.cpu_ns, ratios.join(" | "));
    }
    Ok(())
}

fn measure(client: &str, case: Case, address: &str, time: Duration) -> Result<Figures> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--client", client, &case.to_string(), address, &time.as_secs_f64().to_string()]);
    let output = String::from_utf8(command.stderr(Stdio::inherit()).output()?.stdout)?;
    let (rate, cpu_ns) = output.trim().split_once(' ').ok_or_else(|| format!("{client} failed in \"{case}\""))?;
    Ok(Figures { rate: rate.parse()?, cpu_ns: cpu_ns.parse()? })
}

fn run_client(client: &str, case: &str, address: &str, seconds: &str) -> Result<()> {
    let case = Case::all().find(|one| one.to_string() == case).ok_or("unknown case")?;
    let meter = Meter::new(Duration::try_from_secs_f64(seconds.parse()?)?);
    let figures = match client {
        "librdkafka" => librdkafka::run(case, address, meter)?,
        form => highwater::run(case, address, meter, form == "borrowed")?,
    };
    println!("{} {}", figures.rate, figures.cpu_ns);
    Ok(())
}
