//! A pause that doubles with each failure.

use std::time::Duration;

/// The first and the longest pause between attempts.
#[derive(Clone, Copy)]
pub struct Backoff {
    pub first: Duration,
    pub longest: Duration,
}

impl Backoff {
    /// Returns the first pause doubled `doublings` times, but at most the longest pause.
    pub fn pause(self, doublings: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(doublings)).min(self.longest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_doubles_up_to_its_limit() {
        let backoff = Backoff { first: Duration::from_millis(50), longest: Duration::from_secs(2) };
        let pauses = [0, 1, 5, 6, u32::MAX].map(|doublings| backoff.pause(doublings).as_millis());
        assert_eq!(pauses, [50, 100, 1600, 2000, 2000]);
    }
}
