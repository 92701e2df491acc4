//! Chooses the rows that a full table keeps.

use super::limits::EVICTED_PART;

/// Decides for each row of a table whether it stays. The lightest rows go, and all that have no usage left.
pub(super) struct Eviction {
    /// The weight of the heaviest row that goes.
    weight: u64,
    /// How many more rows with exactly that weight go.
    ties: usize,
}

impl Eviction {
    /// Plans to make room in a table whose rows have these weights, and which may have `limit` rows.
    pub(super) fn new(mut weights: Vec<u64>, limit: usize) -> Self {
        weights.sort_unstable();
        weights.truncate(weights.len().saturating_sub(limit - limit / EVICTED_PART));
        let weight = weights.last().copied().unwrap_or(0);
        Self { weight, ties: weights.iter().filter(|other| **other == weight).count() }
    }

    pub(super) fn keeps(&mut self, weight: u64) -> bool {
        if weight == self.weight && self.ties > 0 {
            self.ties -= 1;
            return false;
        }
        weight > 0 && weight >= self.weight
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept(weights: &[u64], limit: usize) -> Vec<u64> {
        let mut eviction = Eviction::new(weights.to_vec(), limit);
        weights.iter().copied().filter(|weight| eviction.keeps(*weight)).collect()
    }

    #[test]
    fn the_lightest_quarter_and_all_expired_rows_go() {
        assert_eq!(kept(&[9, 1, 5, 7], 4), [9, 5, 7]);
        assert_eq!(kept(&[3, 3, 3, 3], 4), [3, 3, 3]);
        assert_eq!(kept(&[0, 0, 0, 2], 4), [2]);
        assert_eq!(kept(&[1, 2], 4), [1, 2]);
    }
}
