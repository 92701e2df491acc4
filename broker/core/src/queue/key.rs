//! The keys by which ordered queues and push subscriptions keep records in order.

use std::hash::{DefaultHasher, Hasher};

/// Stands for a record's key, whatever its length. Two keys with the same hash share one order, which is slower, but
/// not wrong. Hashes are never stored, so they may change with the release.
///
/// The hash function differs from the partitioners', so that the keys of one partition spread over all push lanes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct KeyHash(pub u64);

/// What a read of the log tells about the key of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordKey {
    /// The read has not looked at the key.
    Unread,
    /// The record has no order, because its key is null or its batch cannot be decoded.
    Absent,
    /// The record has this key, which may be empty.
    Hash(KeyHash),
}

/// Computes the hash of a key that arrives in pieces.
pub(super) struct KeyHasher(DefaultHasher);

impl KeyHash {
    /// Returns the hash of a key.
    pub fn of(key: &[u8]) -> Self {
        let mut hasher = KeyHasher::new(key.len());
        hasher.add(key);
        hasher.finish()
    }
}

impl KeyHasher {
    /// Begins the hash of a key with this number of bytes.
    pub(super) fn new(length: usize) -> Self {
        let mut hasher = DefaultHasher::new();
        hasher.write_usize(length);
        Self(hasher)
    }

    pub(super) fn add(&mut self, piece: &[u8]) {
        self.0.write(piece);
    }

    pub(super) fn finish(self) -> KeyHash {
        KeyHash(self.0.finish())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decompression cuts a key anywhere. The standard library does not promise that its hasher ignores the cuts.
    #[test]
    fn a_hash_does_not_depend_on_the_pieces_of_its_key() {
        let key: Vec<u8> = (0..50).collect();
        for piece_bytes in 1..20 {
            let mut hasher = KeyHasher::new(key.len());
            for piece in key.chunks(piece_bytes) {
                hasher.add(piece);
            }
            assert_eq!(hasher.finish(), KeyHash::of(&key), "{piece_bytes}");
        }
    }
}
