//! Chooses the partition of a record: by a hash of its key, or one partition at a time for records without a key.

use std::hash::{BuildHasher, RandomState};
use std::str::FromStr;

use crate::error::{Error, Result};
use crate::property;

/// How a key chooses its partition, by librdkafka's names. All producers of a topic need the same hash, or the records
/// of one key end up in different partitions.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Partitioner {
    /// Murmur2, as in the Java client. Records without a key are spread.
    #[default]
    Murmur2Random,
    /// Murmur2. A missing key counts as an empty one.
    Murmur2,
    /// CRC-32, the default of librdkafka. Records with a missing or empty key are spread.
    ConsistentRandom,
    /// CRC-32. A missing key counts as an empty one.
    Consistent,
    /// FNV-1a, as in Sarama. Records without a key are spread.
    Fnv1aRandom,
    /// FNV-1a. A missing key counts as an empty one.
    Fnv1a,
    /// All records are spread, whatever their keys.
    Random,
}

impl Partitioner {
    /// Returns the partition of a key in a topic with this many partitions; `None` if the producer may choose any.
    #[inline]
    pub fn partition(self, key: Option<&[u8]>, partitions: i32) -> Option<i32> {
        let key = match self {
            Self::Murmur2 | Self::Consistent | Self::Fnv1a => key.unwrap_or_default(),
            Self::ConsistentRandom => key.filter(|key| !key.is_empty())?,
            Self::Murmur2Random | Self::Fnv1aRandom | Self::Random => key?,
        };
        let hash = match self {
            Self::Murmur2 | Self::Murmur2Random => return Some(partition_for_key(key, partitions)),
            Self::Consistent | Self::ConsistentRandom => crc32fast::hash(key),
            Self::Fnv1a | Self::Fnv1aRandom => fnv1a(key).unsigned_abs(),
            Self::Random => RandomState::new().hash_one(()) as u32,
        };
        hash.checked_rem(partitions.unsigned_abs()).map(u32::cast_signed)
    }
}

impl FromStr for Partitioner {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self> {
        const NAMES: &str = "murmur2_random, murmur2, consistent_random, consistent, fnv1a_random, fnv1a or random";
        match name.to_ascii_lowercase().as_str() {
            "murmur2_random" => Ok(Self::Murmur2Random),
            "murmur2" => Ok(Self::Murmur2),
            "consistent_random" => Ok(Self::ConsistentRandom),
            "consistent" => Ok(Self::Consistent),
            "fnv1a_random" => Ok(Self::Fnv1aRandom),
            "fnv1a" => Ok(Self::Fnv1a),
            "random" => Ok(Self::Random),
            _ => Err(property::invalid_value("partitioner", name, NAMES)),
        }
    }
}

/// Returns the murmur2 hash of a key, as the Java client computes it.
pub fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const MULTIPLIER: u32 = 0x5bd1_e995;
    const SHIFT: u32 = 24;
    let mut hash = SEED ^ u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    let (words, rest) = bytes.as_chunks();
    for word in words {
        let mut word = u32::from_le_bytes(*word);
        word = word.wrapping_mul(MULTIPLIER);
        word ^= word >> SHIFT;
        hash = hash.wrapping_mul(MULTIPLIER) ^ word.wrapping_mul(MULTIPLIER);
    }
    if !rest.is_empty() {
        hash ^= rest.iter().rev().fold(0u32, |word, byte| (word << 8) | u32::from(*byte));
        hash = hash.wrapping_mul(MULTIPLIER);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(MULTIPLIER);
    hash ^= hash >> 15;
    i32::from_ne_bytes(hash.to_ne_bytes())
}

/// Returns the partition of a key in a topic with this many partitions.
///
/// ```
/// assert_eq!(highwater_client::producer::partitioner::partition_for_key(b"abc", 10), 7);
/// ```
pub fn partition_for_key(key: &[u8], partitions: i32) -> i32 {
    (murmur2(key) & i32::MAX).checked_rem(partitions).unwrap_or(0)
}

fn fnv1a(bytes: &[u8]) -> i32 {
    const BASIS: u32 = 0x811c_9dc5;
    const PRIME: u32 = 0x0100_0193;
    let hash = bytes.iter().fold(BASIS, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(PRIME));
    hash.cast_signed()
}

/// Chooses partitions for records without a key: one partition until it got as many bytes as a batch holds, then the
/// next.
///
/// It counts bytes instead of batches, because a batch that has lingered is sent before it is full.
#[derive(Debug)]
pub(crate) struct Sticky {
    current: i32,
    bytes: usize,
    /// The current partition was checked for a leader since the metadata last changed.
    pub(crate) is_checked: bool,
}

impl Sticky {
    /// Starts at any partition, so that short-lived producers do not all write to the same one.
    pub(crate) fn random() -> Self {
        let random = RandomState::new().hash_one(()).to_ne_bytes();
        Self::starting_at(i32::from_ne_bytes([random[0], random[1], random[2], random[3]]) & i32::MAX)
    }

    fn starting_at(current: i32) -> Self {
        Self { current, bytes: 0, is_checked: false }
    }

    pub(crate) fn partition(&self, partitions: i32) -> i32 {
        self.current.checked_rem(partitions).unwrap_or(0)
    }

    /// Moves on to the next partition with a suitable leader, if the current one has none.
    pub(crate) fn skip_unsuitable(&mut self, partitions: i32, is_suitable: impl Fn(i32) -> bool) {
        if self.is_checked {
            return;
        }
        let start = self.partition(partitions);
        let next = (start..partitions).chain(0..start).find(|partition| is_suitable(*partition));
        if let Some(next) = next.filter(|next| *next != start) {
            *self = Self::starting_at(next);
        }
        self.is_checked = true;
    }

    pub(crate) fn add_bytes(&mut self, bytes: usize, batch_bytes: usize) {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes >= batch_bytes {
            *self = Self::starting_at(self.current.wrapping_add(1) & i32::MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The Java client returns these hashes.
    #[test]
    fn hashes_are_those_of_the_java_client() {
        let vectors: &[(&[u8], i32)] = &[
            (b"21", -973_932_308),
            (b"foobar", -790_332_482),
            (b"a-little-bit-long-string", -985_981_536),
            (b"a-little-bit-longer-string", -1_486_304_829),
            (b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
            (b"abc", 479_470_107),
        ];
        for (key, hash) in vectors {
            assert_eq!(murmur2(key), *hash, "{}", String::from_utf8_lossy(key));
        }
    }

    /// librdkafka 2.16 gave these partitions out of 13, or spread the records.
    #[test]
    fn empty_and_missing_keys_are_treated_as_by_librdkafka() {
        for (name, of_empty, of_missing) in [
            ("consistent", Some(0), Some(0)),
            ("consistent_random", None, None),
            ("murmur2", Some(11), Some(11)),
            ("murmur2_random", Some(11), None),
            ("fnv1a", Some(6), Some(6)),
            ("fnv1a_random", Some(6), None),
        ] {
            let partitioner: Partitioner = name.parse().expect("is known");
            assert_eq!(partitioner.partition(Some(b""), 13), of_empty, "{name}");
            assert_eq!(partitioner.partition(None, 13), of_missing, "{name}");
        }
    }

    #[test]
    fn the_random_partitioner_spreads_one_key() {
        for partition in 0..3 {
            assert!((0..1000).any(|_| Partitioner::Random.partition(Some(b"a"), 3) == Some(partition)));
        }
    }

    #[test]
    fn records_without_a_key_change_partition_after_a_batch_of_bytes() {
        let mut sticky = Sticky::starting_at(0);
        let mut went = Vec::new();
        for _ in 0..7 {
            went.push(sticky.partition(3));
            sticky.add_bytes(60, 100);
        }
        assert_eq!(went, [0, 0, 1, 1, 2, 2, 0]);
    }

    #[test]
    fn partitions_without_a_leader_are_skipped() {
        let next = |start, leaders: &[bool; 3]| {
            let mut sticky = Sticky::starting_at(start);
            sticky.skip_unsuitable(3, |partition| leaders[usize::try_from(partition).expect("small")]);
            sticky.partition(3)
        };
        assert_eq!(next(1, &[true, true, true]), 1);
        assert_eq!(next(1, &[true, false, true]), 2);
        assert_eq!(next(2, &[false, true, false]), 1);
        assert_eq!(next(2, &[false, false, false]), 2, "any of them may get a leader");
    }

    proptest! {
        #[test]
        fn a_key_always_has_a_partition(key: Vec<u8>, partitions in 1..10_000i32) {
            prop_assert!((0..partitions).contains(&partition_for_key(&key, partitions)));
        }
    }
}
