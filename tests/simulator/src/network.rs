//! The network between hosts. Each direction can be slow, lossy, unordered or cut.

use std::collections::{BTreeMap, BTreeSet};

use highwater_node::Lane;

use crate::chance::Chance;
use crate::link::{Link, LinkTrouble};

/// Shortest and longest delay of a message without faults, in µs.
const DELAY_US: (u64, u64) = (100, 1500);
/// The average of two such delays together.
pub(crate) const USUAL_ROUND_TRIP_US: u64 = DELAY_US.0 + DELAY_US.1;

/// How bad the network is. Probabilities are in millionths.
#[derive(Clone, Copy, Debug, Default)]
pub struct Weather {
    /// Probability that a message is lost.
    pub loss: u64,
    /// Probability that a message arrives twice.
    pub double: u64,
    /// Probability that a message is late.
    pub late: u64,
    /// Longest extra delay of a late message, in µs.
    pub late_us: u64,
}

/// The network.
#[derive(Debug, Default)]
pub struct Network {
    /// How bad it is now.
    pub weather: Weather,
    /// Extra delay of every message, in µs. It is no fault.
    pub latency_us: u64,
    cut: BTreeSet<(i32, i32)>,
    /// Extra delay per direction, in µs.
    slow: BTreeMap<(i32, i32), u64>,
    /// The links, by sender and receiver. [`Self::mend`] leaves them as they are.
    pub links: BTreeMap<(i32, i32), Link>,
}

impl Network {
    /// Returns the delays of all copies of a message, in µs. Empty if it is lost.
    pub fn arrivals(&self, from: i32, to: i32, chance: &mut Chance) -> Vec<u64> {
        let delay_us = chance.between(DELAY_US.0, DELAY_US.1);
        self.copies(from, to, delay_us, chance)
    }

    /// The same for a frame of so many bytes, which waits for those before it.
    pub fn frame_arrivals(
        &mut self,
        (from, to): (i32, i32),
        lane: Lane,
        bytes: usize,
        now_us: u64,
        chance: &mut Chance,
    ) -> Vec<u64> {
        let delay_us = chance.between(DELAY_US.0, DELAY_US.1);
        match self.links.entry((from, to)).or_default().carry(lane, bytes, now_us, delay_us) {
            Some(takes_us) => self.copies(from, to, takes_us, chance),
            None => Vec::new(),
        }
    }

    /// What is wrong with the link in this direction.
    pub fn trouble(&self, from: i32, to: i32) -> Option<LinkTrouble> {
        self.links.get(&(from, to))?.trouble
    }

    fn copies(&self, from: i32, to: i32, delay_us: u64, chance: &mut Chance) -> Vec<u64> {
        if self.cut.contains(&(from, to)) || chance.happens(self.weather.loss) {
            return Vec::new();
        }
        let copies = if chance.happens(self.weather.double) { 2 } else { 1 };
        let slow = self.slow.get(&(from, to)).copied().unwrap_or(0);
        let delay = |copy| {
            let late = if chance.happens(self.weather.late) { chance.below(self.weather.late_us) } else { 0 };
            delay_us + copy * chance.below(DELAY_US.1) + late + slow + self.latency_us
        };
        (0..copies).map(delay).collect()
    }

    /// Cuts one direction between two hosts.
    pub fn cut(&mut self, from: i32, to: i32) {
        self.cut.insert((from, to));
    }

    /// Slows down one direction between two hosts, by this many µs.
    pub fn slow(&mut self, from: i32, to: i32, by_us: u64) {
        self.slow.insert((from, to), by_us);
    }

    /// Repairs all connections.
    pub fn mend(&mut self) {
        self.cut.clear();
        self.slow.clear();
    }

    /// Whether messages can pass in this direction.
    pub fn is_open(&self, from: i32, to: i32) -> bool {
        !self.cut.contains(&(from, to))
    }
}
