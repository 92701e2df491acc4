//! How people name letters: `2:17` is the one at offset 17 in partition 2 of the letters' topic, and `2:17-30` a range.
//! A letter that its queue keeps has the name of its record, such as `orders:2:17`.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// Which letters of a group are meant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Selection {
    /// The dead letters that are still waiting: no earlier resend of all waiting letters has moved past them.
    Waiting,
    /// All dead letters that are still stored.
    All,
    /// The letters in these ranges, even if they were sent before.
    Chosen(Vec<DeadLetterRange>),
}

/// Identifies a dead letter by a partition and an offset.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DeadLetterId {
    /// The topic of the record, if its queue keeps the letter. Otherwise partition and offset are in the letters'
    /// topic.
    pub topic: Option<Arc<str>>,
    pub partition: i32,
    pub offset: i64,
}

/// The letters from one offset to another, both included.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DeadLetterRange {
    /// The topic of the failed records, if their queue keeps the dead letters, as in [`DeadLetterId`]. With `None`, the
    /// partition and offsets refer to the dead-letter topic.
    pub topic: Option<Arc<str>>,
    pub partition: i32,
    pub first: i64,
    pub last: i64,
}

impl DeadLetterRange {
    /// Adds a letter to a list of ranges, as a part of the last one if it follows that.
    pub fn append(ranges: &mut Vec<Self>, id: DeadLetterId) {
        match ranges.last_mut() {
            Some(range) if range.is_followed_by(&id) => range.last = id.offset,
            _ => ranges.push(id.into()),
        }
    }

    fn is_followed_by(&self, id: &DeadLetterId) -> bool {
        self.topic == id.topic && self.partition == id.partition && self.last.checked_add(1) == Some(id.offset)
    }

    fn parse(text: &str) -> Option<Self> {
        let (place, offsets) = text.rsplit_once(':')?;
        let (topic, partition) = match place.split_once(':') {
            Some((topic, partition)) => (Some(topic.trim().into()), partition),
            None => (None, place),
        };
        let (first, last) = offsets.split_once('-').unwrap_or((offsets, offsets));
        let partition: i32 = partition.trim().parse().ok()?;
        let first: i64 = first.trim().parse().ok()?;
        let last: i64 = last.trim().parse().ok()?;

        let is_valid = partition >= 0 && (0..=last).contains(&first);
        is_valid.then_some(Self { topic, partition, first, last })
    }
}

impl From<DeadLetterId> for DeadLetterRange {
    fn from(DeadLetterId { topic, partition, offset }: DeadLetterId) -> Self {
        Self { topic, partition, first: offset, last: offset }
    }
}

impl FromStr for DeadLetterRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| {
            format!("{text} names no letter: write it as in the list, such as 0:17, 0:17-30 or orders:0:17")
        })
    }
}

impl fmt::Display for DeadLetterId {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        DeadLetterRange::from(self.clone()).fmt(to)
    }
}

impl fmt::Display for DeadLetterRange {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, partition, first, last } = self;
        if let Some(topic) = topic {
            write!(to, "{topic}:")?;
        }
        if first == last { write!(to, "{partition}:{first}") } else { write!(to, "{partition}:{first}-{last}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_read_as_they_are_written() {
        let mut ranges = Vec::new();
        for (partition, offset) in [(0, 1), (0, 2), (0, 4), (1, 5)] {
            DeadLetterRange::append(&mut ranges, DeadLetterId { topic: None, partition, offset });
        }
        DeadLetterRange::append(&mut ranges, DeadLetterId { topic: Some("my-jobs".into()), partition: 1, offset: 6 });
        assert_eq!(ranges.iter().map(ToString::to_string).collect::<Vec<_>>(), ["0:1-2", "0:4", "1:5", "my-jobs:1:6"]);
        assert_eq!(
            [" 0 : 1 - 2\r\n", "0:4", "1:5", "my-jobs:1:6"].map(|text| text.parse::<DeadLetterRange>().expect(text)),
            ranges[..]
        );
        for text in ["", "17", "0:", "-1:2", "0:-2", "0:3-2", "a:b"] {
            assert!(text.parse::<DeadLetterRange>().is_err(), "{text}");
        }
    }
}
