//! Where a tail or a search is in all its partitions, as text that fits into a URL.
//!
//! Each topic is the start of its id in hexadecimal, followed by pairs of partition and offset: `9f3c01aa_0_12_1_7.5be2d410_0_3`.
//! With the id, the offsets of a deleted topic never count for a new one of the same name.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use super::reader::TopicPartition;

/// The position of a tail or a search: an offset for each of its partitions, keyed by the start of the topic id and the
/// partition number.
pub(in crate::http) struct Cursor(BTreeMap<(u32, i32), i64>);

impl Cursor {
    pub(super) fn of<'a>(offsets: impl Iterator<Item = (&'a TopicPartition, i64)>) -> Self {
        Self(offsets.map(|(partition, offset)| (key(partition), offset)).collect())
    }

    pub(super) fn get(&self, partition: &TopicPartition) -> Option<i64> {
        self.0.get(&key(partition)).copied()
    }
}

fn key(partition: &TopicPartition) -> (u32, i32) {
    (partition.topic.id.as_fields().0, partition.index)
}

impl fmt::Display for Cursor {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut last = None;
        for ((topic, partition), offset) in &self.0 {
            match last.replace(topic) {
                None => write!(to, "{topic:x}")?,
                Some(last) if last != topic => write!(to, ".{topic:x}")?,
                Some(_) => {}
            }
            write!(to, "_{partition}_{offset}")?;
        }
        Ok(())
    }
}

impl FromStr for Cursor {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse(text).ok_or("this is no cursor that a tail or a search has sent")
    }
}

fn parse(text: &str) -> Option<Cursor> {
    let mut offsets = BTreeMap::new();
    for of_topic in text.split('.') {
        let (topic, pairs) = of_topic.split_once('_')?;
        let topic = u32::from_str_radix(topic, 16).ok()?;
        let mut numbers = pairs.split('_');
        while let Some(partition) = numbers.next() {
            offsets.insert((topic, partition.parse().ok()?), numbers.next()?.parse().ok()?);
        }
    }
    Some(Cursor(offsets))
}
