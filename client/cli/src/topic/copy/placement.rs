//! Chooses the target partition of each record, and finds out from the source's keys how its producers choose.

use std::collections::HashSet;
use std::io::{BufRead, IsTerminal};

use clap::ValueEnum;
use highwater_client::Partitioner;
use highwater_common::wording;
use serde::{Deserialize, Serialize};

use super::topic_log::{partition_index, partition_number};
use crate::failure::Failure;

/// A partitioner counts as detected if the probability of a match by chance is at most 1 divided by this number.
const CERTAINTY: usize = 1_000_000;
/// The number of different keys that give that certainty with two partitions, and so with any greater number.
const ENOUGH_KEYS: usize = 20;
const CHOICES: &str = "java, librdkafka or sarama";

/// The default partitioner of a client.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum KeyHash {
    /// Murmur2, also in franz-go, kafka-python, KafkaJS and Highwater's own clients.
    #[value(aliases = ["murmur2", "murmur2_random"])]
    Java,
    /// CRC-32, also in kcat and Confluent's clients for Python, Go and .NET.
    #[value(aliases = ["consistent", "consistent_random"])]
    Librdkafka,
    /// FNV-1a.
    #[value(aliases = ["fnv1a", "fnv1a_random"])]
    Sarama,
}

impl KeyHash {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Java => "java",
            Self::Librdkafka => "librdkafka",
            Self::Sarama => "sarama",
        }
    }

    /// Returns the partition of a key, or `None` if the client may choose any.
    fn partition(self, key: &[u8], partitions: usize) -> Option<usize> {
        let partitioner = match self {
            Self::Java => Partitioner::Murmur2Random,
            Self::Librdkafka => Partitioner::ConsistentRandom,
            Self::Sarama => Partitioner::Fnv1aRandom,
        };
        partitioner.partition(Some(key), partition_number(partitions)).map(partition_index)
    }

    /// Asks at the terminal which client the producers use. `doubt` says why the records do not tell.
    pub(super) fn ask(doubt: &str) -> Result<Self, Failure> {
        let without_answer =
            || Failure::Usage(format!("{doubt}: name the producers' client with --partitioner {CHOICES}"));
        if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
            return Err(without_answer());
        }

        eprintln!("highwater: {doubt}");
        eprint!("Whose default partitioner will the producers use: {CHOICES}? ");
        let mut answer = String::new();
        std::io::stdin().lock().read_line(&mut answer)?;
        <Self as ValueEnum>::from_str(answer.trim(), true).map_err(|_| without_answer())
    }
}

/// Chooses target partitions. The choice depends only on the record, so that a repeated round chooses the same.
pub(super) struct Placement {
    pub(super) source_partitions: usize,
    pub(super) target_partitions: usize,
    /// The hash that places keys, or `None` if records keep their partitions.
    pub(super) partitioner: Option<KeyHash>,
}

impl Placement {
    /// Returns the target partition of a record from the partition `source`. `is_new_key` says that the copy has changed
    /// the key's schema id.
    pub(super) fn partition(&self, source: usize, key: Option<&[u8]>, is_new_key: bool) -> Result<usize, Failure> {
        // Records without a key stay together, so that they keep their order.
        let kept = source % self.target_partitions;
        let Some(key) = key else { return Ok(kept) };
        if let Some(partitioner) = self.partitioner {
            return Ok(partitioner.partition(key, self.target_partitions).unwrap_or(kept));
        }

        let stays = self.source_partitions == self.target_partitions && !is_new_key;
        if stays || self.target_partitions == 1 {
            return Ok(kept);
        }
        Err(Failure::Usage(format!(
            "the record has a key, and there was none when the copy began: name the producers' client with --partitioner {CHOICES}"
        )))
    }
}

/// What the keys of a topic say about the partitioner of its producers.
pub(super) struct KeyEvidence {
    partitions: usize,
    /// The partitioners that would have put each key where it is.
    fitting: Vec<KeyHash>,
    /// The first different keys.
    keys: HashSet<Vec<u8>>,
}

impl KeyEvidence {
    pub(super) fn new(partitions: usize) -> Self {
        Self { partitions, fitting: KeyHash::value_variants().to_vec(), keys: HashSet::new() }
    }

    pub(super) fn add(&mut self, key: &[u8], partition: usize) {
        if self.keys.len() < ENOUGH_KEYS && !self.keys.contains(key) {
            self.keys.insert(key.to_vec());
        }
        let partitions = self.partitions;
        self.fitting.retain(|hash| hash.partition(key, partitions).is_none_or(|chosen| chosen == partition));
    }

    pub(super) fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Whether no partitioner explains all keys, so that one key may be in several partitions.
    pub(super) fn is_mixed(&self) -> bool {
        self.fitting.is_empty()
    }

    /// Returns the producers' partitioner, or why the keys do not tell it.
    pub(super) fn conclusion(&self) -> Result<KeyHash, String> {
        let keys = u32::try_from(self.keys.len()).expect("few keys are kept");
        match self.fitting[..] {
            [hash] if self.partitions.saturating_pow(keys) >= CERTAINTY => Ok(hash),
            [] => Err("no usual one fits all keys".to_owned()),
            _ if self.partitions == 1 => Err("the topic has only one partition".to_owned()),
            _ => Err(format!("the records have only {}", wording::count(keys, "different key"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the conclusion about a topic in which each of these partitioners has placed `keys` keys.
    fn conclusion(partitions: usize, producers: &[KeyHash], keys: usize) -> Result<KeyHash, String> {
        let mut evidence = KeyEvidence::new(partitions);
        for producer in producers {
            for key in (0..keys).map(|number| format!("key-{number}")) {
                evidence.add(key.as_bytes(), producer.partition(key.as_bytes(), partitions).expect("it is not empty"));
            }
        }
        evidence.conclusion()
    }

    #[test]
    fn keys_tell_their_partitioner_only_if_chance_is_ruled_out() {
        for hash in KeyHash::value_variants() {
            assert_eq!(conclusion(2, &[*hash], 100), Ok(*hash));
            assert_eq!(conclusion(6, &[*hash], 8), Ok(*hash));
        }
        for (partitions, producers, keys, doubt) in [
            (6, &[KeyHash::Java][..], 7, "the records have only 7 different keys"),
            (1, &[KeyHash::Java][..], 100, "the topic has only one partition"),
            (6, &[KeyHash::Java, KeyHash::Sarama][..], 100, "no usual one fits all keys"),
        ] {
            assert_eq!(conclusion(partitions, producers, keys), Err(doubt.to_owned()));
        }
    }

    #[test]
    fn a_key_that_has_to_move_needs_a_partitioner() {
        let placement = |target_partitions| Placement { source_partitions: 6, target_partitions, partitioner: None };
        let key = Some(&b"key"[..]);
        assert_eq!(placement(6).partition(5, key, false).ok(), Some(5));
        assert_eq!(placement(4).partition(5, None, false).ok(), Some(1));
        assert_eq!(placement(1).partition(5, key, true).ok(), Some(0));
        assert_eq!(placement(4).partition(5, key, false).ok(), None);
        assert_eq!(placement(6).partition(5, key, true).ok(), None);
    }
}
