//! The random numbers of a run, all from one seed.

use highwater_protocol::random::Random;

/// The random choices of a run.
#[derive(Clone, Debug)]
pub struct Chance(Random);

impl Chance {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self(Random(seed ^ 0x6a09_e667_f3bc_c908))
    }

    /// Returns the next number.
    pub fn draw(&mut self) -> u64 {
        self.0.draw()
    }

    /// Returns a number below `bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0.below(bound)
    }

    /// Returns a number from `low` to below `high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high - low)
    }

    /// Returns true with a probability of `in_a_million` to a million.
    pub fn happens(&mut self, in_a_million: u64) -> bool {
        self.below(1_000_000) < in_a_million
    }

    /// Returns one of several items.
    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> Option<&'a T> {
        from.get(self.0.index(from.len()))
    }

    /// Returns one of several values. There must be at least one.
    pub fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        *self.pick(choices).expect("there is a choice")
    }

    /// Returns a number from `low` to `high`. Each order of magnitude is equally likely.
    pub fn log_uniform(&mut self, low: u64, high: u64) -> u64 {
        let exponent = self.below(1001) as f64 / 1000.0;
        let factor = (high as f64 / low as f64).powf(exponent);
        (low as f64 * factor).round() as u64
    }

    /// Creates an independent generator.
    pub fn fork(&mut self) -> Self {
        Self(Random(self.draw()))
    }
}
