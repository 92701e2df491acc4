//! The newest offset of each key, in limited memory.
//!
//! Keys can have any length, and a log can have more of them than fit into memory. So the map stores a 128-bit hash in
//! place of each key, and rejects new keys once it is full. Among a billion keys, the chance of any collision is 1 in
//! 10^20.
//!
//! Invariant: a key that is in the map stays there, and its offset only rises.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, DefaultHasher, Hasher};

use highwater_protocol::records::filter::KeySink;

/// Memory for one key: its hash, its offset, and its share of the table.
const BYTES_PER_KEY: usize = 48;

pub(super) struct KeyMap {
    newest: HashMap<u128, i64, BuildHasherDefault<PrecomputedHash>>,
    max_keys: usize,
}

/// Hashes a key, with the same result in every run, however the key is cut into pieces.
pub(super) struct KeyHash([DefaultHasher; 2]);

/// Uses the key's hash as it is, because hashing it again gains nothing.
#[derive(Default)]
pub(super) struct PrecomputedHash(u64);

impl Hasher for PrecomputedHash {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(*byte);
        }
    }

    fn write_u128(&mut self, hash: u128) {
        self.0 = u64::try_from(hash & u128::from(u64::MAX)).unwrap_or_default();
    }
}

impl KeyMap {
    /// Creates a map that uses at most about this much memory.
    pub(super) fn new(bytes: usize) -> Self {
        Self { newest: HashMap::default(), max_keys: (bytes / BYTES_PER_KEY).max(1) }
    }

    /// Adds a key with its offset. Returns `false` if the key is new and the map is full.
    pub(super) fn put(&mut self, key: &KeyHash, offset: i64) -> bool {
        let hash = key.finish();
        if let Some(content) = self.newest.get_mut(&hash) {
            *content = offset.max(*content);
            return true;
        }
        if self.newest.len() >= self.max_keys {
            return false;
        }
        self.newest.insert(hash, offset);
        true
    }

    /// Returns the newest offset of a key.
    pub(super) fn get(&self, key: &KeyHash) -> Option<i64> {
        self.newest.get(&key.finish()).copied()
    }

    pub(super) fn is_half_full(&self) -> bool {
        self.newest.len() * 2 >= self.max_keys
    }
}

impl KeyHash {
    fn finish(&self) -> u128 {
        let [high, low] = &self.0;
        u128::from(high.finish()) << 64 | u128::from(low.finish())
    }
}

impl Default for KeyHash {
    fn default() -> Self {
        Self([0, 1].map(|salt| {
            let mut hasher = DefaultHasher::new();
            hasher.write_u8(salt);
            hasher
        }))
    }
}

impl KeySink for KeyHash {
    fn add(&mut self, piece: &[u8]) {
        for hasher in &mut self.0 {
            hasher.write(piece);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(pieces: &[&str]) -> KeyHash {
        let mut hash = KeyHash::default();
        pieces.iter().for_each(|piece| hash.add(piece.as_bytes()));
        hash
    }

    #[test]
    fn newest_offset_counts_and_memory_is_limited() {
        let [a, b, c] = ["a", "b", "c"].map(|name| key(&[name]));
        let mut map = KeyMap::new(2 * BYTES_PER_KEY);
        assert!(map.put(&a, 1) && map.put(&b, 2) && map.put(&a, 3));
        assert!(!map.put(&c, 4), "only two keys fit");
        assert!(map.put(&b, 5), "a known key always fits");
        assert_eq!([a, b, c].map(|key| map.get(&key)), [Some(3), Some(5), None]);
    }

    #[test]
    fn the_pieces_of_a_key_do_not_matter() {
        assert_eq!(key(&["a key of some length"]).finish(), key(&["a k", "", "ey of some le", "ngth"]).finish());
    }
}
