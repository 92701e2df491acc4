//! Counts the bytes that became readable, for fetches that wait for committed records.
//!
//! Bytes from the first offset of an open transaction on are readable for them only once it has ended.

use highwater_protocol::ids::Offset;

#[derive(Default)]
pub(crate) struct UnstableBytes {
    from: Option<Offset>,
    bytes: usize,
}

impl UnstableBytes {
    /// Adds the bytes of a published entry. `from` is where open transactions begin after it. Returns how many bytes
    /// became readable for consumers of committed records. If another transaction is still open, that may be too many,
    /// but never none.
    pub(crate) fn add(&mut self, bytes: usize, from: Option<Offset>) -> usize {
        self.bytes += bytes;
        let has_moved = self.from.is_some() && from != self.from;
        self.from = from;
        if from.is_none() || has_moved { std::mem::take(&mut self.bytes) } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_of_a_transaction_count_when_it_ends() {
        let mut unstable = UnstableBytes::default();
        assert_eq!(unstable.add(10, None), 10);
        assert_eq!(unstable.add(20, Some(Offset(5))), 0, "a transaction begins");
        assert_eq!(unstable.add(30, Some(Offset(5))), 0);
        assert_eq!(unstable.add(1, None), 51, "its marker");
        assert_eq!(unstable.add(20, Some(Offset(9))), 0);
        assert_eq!(unstable.add(1, Some(Offset(10))), 21, "the oldest of two has ended");
    }
}
