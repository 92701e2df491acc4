//! Counts how many random seeds it takes to notice a planted mistake.

use std::collections::BTreeMap;

use crate::parallel::parallel;
use crate::planted::{Bug, plant};
use crate::run::Run;

/// Distance between the first seeds of two hunts for the same mistake.
const APART: u64 = 1_000_000;

/// Number of mistakes that have to be noticed, of those that have a schedule and of the rest. Scripts notice the others.
const ENOUGH: usize = 20;

/// Which mistakes to hunt, and for how long.
#[derive(Clone, Debug)]
pub struct Hunt {
    /// The names of mistakes with commas between them, `transactions`, `queues`, `tiering`, `mirrors`, or `all`.
    pub name: String,
    /// The first seed.
    pub seed: u64,
    /// Give up after this many seeds.
    pub most: u64,
    /// Hunts per mistake, with different seeds. With a single hunt, stop once enough mistakes are noticed.
    pub times: u64,
    /// The run for each seed.
    pub run: Run,
}

/// For each mistake and hunt: the number of seeds, and how the mistake was noticed.
type Caught = BTreeMap<(String, u64), (u64, String)>;

impl Hunt {
    /// Prints how each mistake was noticed and the median number of seeds. Returns whether enough mistakes were
    /// noticed.
    pub fn succeeds(&self) -> bool {
        let is_named = |name: &str, bug: Bug| name == "all" || bug.is_about(name) || name == bug.name();
        if let Some(unknown) = self.name.split(',').find(|name| !Bug::all().any(|bug| is_named(name, bug))) {
            let names: Vec<String> = Bug::all().map(Bug::name).collect();
            println!(
                "there is no mistake {unknown:?}: use all, transactions, queues, tiering, mirrors, or some of {}",
                names.join(",")
            );
            return false;
        }
        let bugs = Bug::all().filter(|bug| self.name.split(',').any(|name| is_named(name, *bug)));
        let (scheduled, others): (Vec<Bug>, Vec<Bug>) = bugs.partition(|bug| bug.schedule().is_some());
        [others, scheduled].map(|bugs| bugs.is_empty() || self.notices_enough(&bugs)) == [true; 2]
    }

    fn notices_enough(&self, bugs: &[Bug]) -> bool {
        let enough = bugs.len().min(ENOUGH);
        let mut caught = Caught::new();
        let mut seeds = 0;
        while seeds < self.most && (self.times > 1 || caught.len() < enough) {
            self.try_another(bugs, seeds, &mut caught);
            seeds += 1;
        }
        println!("| mistake | what is done wrong | seeds | noticed because |\n|---|---|---|---|");
        for bug in bugs {
            let (name, what) = (bug.name(), bug.what());
            let mut noticed: Vec<_> = (0..self.times).filter_map(|time| caught.get(&(name.clone(), time))).collect();
            noticed.sort();
            match noticed.get(usize::try_from(self.times / 2).unwrap_or(usize::MAX)) {
                Some((seeds, how)) => println!("| {name} | {what} | {seeds} | {how} |"),
                None => {
                    let test = bug.schedule().map(|test| format!("the test `{test}` fails")).unwrap_or_default();
                    println!("| {name} | {what} | > {seeds} | {test} |");
                }
            }
        }
        let count = bugs.iter().filter(|bug| caught.keys().any(|(name, _)| *name == bug.name())).count();
        println!("{count} of {} mistakes noticed, with {seeds} seeds", bugs.len());
        count >= enough
    }

    /// Runs one more seed for each mistake that was not noticed yet.
    fn try_another(&self, bugs: &[Bug], number: u64, caught: &mut Caught) {
        let hunts = bugs.iter().flat_map(|bug| (0..self.times).map(|time| (*bug, time)));
        let left: Vec<_> = hunts.filter(|(bug, time)| !caught.contains_key(&(bug.name(), *time))).collect();
        let lived = |(bug, time): (Bug, u64)| {
            plant(Some(bug));
            let report = self.run.of(self.seed + time * APART + number);
            plant(None);
            ((bug.name(), time), report.violation)
        };
        parallel(left.into_iter(), lived, |(hunt, violation)| {
            if let Some(violation) = violation {
                caught.insert(hunt, (number + 1, violation.0));
            }
        });
    }
}
