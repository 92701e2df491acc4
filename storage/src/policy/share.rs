//! What one producer may still append while the next flush is full.

/// One producer's token bucket, which each flush refills. A waiting producer accumulates tokens, so a large request is
/// admitted eventually.
#[derive(Debug, Default)]
pub struct Share {
    round: u64,
    bytes: u64,
    /// The size of a request that had to wait. Up to this many tokens carry over from one flush to the next.
    saves_for: u64,
}

impl Share {
    /// Refills the token bucket with `bytes` for this round (the time between two flushes). Returns `false` if that was
    /// done already.
    pub fn renew(&mut self, round: u64, bytes: u64) -> bool {
        if self.round == round {
            return false;
        }
        self.round = round;
        self.bytes = self.bytes.min(self.saves_for) + bytes;
        true
    }

    /// Whether the producer's share of the disk bandwidth allows it to append this many bytes.
    pub(super) fn covers(&self, bytes: usize) -> bool {
        self.bytes >= bytes as u64
    }

    /// Records that a request of `bytes` bytes has to wait, so that up to that many tokens carry over to later flushes.
    pub fn save_for(&mut self, bytes: usize) {
        self.saves_for = bytes as u64;
    }

    /// Subtracts the bytes that the producer has appended.
    pub fn spend(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes as u64);
        self.saves_for = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_that_waits_saves_up_and_keeps_that_until_it_has_arrived() {
        let mut share = Share::default();
        let covered =
            |share: &mut Share, rounds: [u64; 4]| rounds.map(|round| share.renew(round, 10) && share.covers(25));
        assert_eq!(covered(&mut share, [1, 2, 3, 4]), [false; 4]);
        share.save_for(25);
        assert_eq!(covered(&mut share, [5, 6, 7, 8]), [false, true, true, true]);
        share.spend(25);
        assert_eq!(covered(&mut share, [9, 10, 11, 12]), [false; 4]);
    }
}
