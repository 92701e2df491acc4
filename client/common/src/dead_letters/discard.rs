//! Lets letters stop waiting without sending their records.

use highwater_client::queue::RecordRange;
use std::collections::BTreeMap;

use super::kept::{KeptLetters, failed_count, name_of};
use super::{DeadLetterError, DeadLetterRange, DeadLetters, Selection};

/// What [`DeadLetters::discard`] has done.
#[derive(Debug, Default)]
pub struct Discarded {
    /// The number of dead letters that were discarded.
    pub letters: i64,
    /// The records that stay, because they block a subscription, which keeps retrying them.
    pub blocking: Vec<DeadLetterRange>,
}

impl DeadLetters {
    /// Discards the selected dead letters. Those in the group's queues are removed; those in a dead-letter topic stay
    /// there, but no longer count as waiting.
    pub async fn discard(&self, selection: &Selection) -> Result<Discarded, DeadLetterError> {
        if let Selection::Chosen(chosen) = selection
            && let Some(topic) = &self.topic
            && let Some(choice) = chosen.iter().find(|choice| choice.topic.is_none())
        {
            return Err(DeadLetterError::NotFound(format!(
                "letter {choice} is in topic {topic}, whose letters can only be discarded all at once: name no letter"
            )));
        }

        let kept = KeptLetters::select(&self.failed, selection, self.topic.is_some())?;
        let mut reader = self.read(selection).await?;
        let includes_topic = reader.start().is_some();
        self.check_not_mirrored(&kept, includes_topic).await?;

        let mut discarded = Discarded::default();
        let mut ends = BTreeMap::new();
        while *selection == Selection::Waiting
            && let Some((letters, end)) = reader.step().await?
        {
            discarded.letters += letters.len() as i64;
            ends.insert(end.partition, end);
        }

        let mut ranges = Vec::new();
        for range in kept.ranges {
            if range.is_blocking {
                discarded.blocking.push(name_of(&range));
            } else {
                discarded.letters += failed_count(&range);
                ranges.push(RecordRange {
                    topic_id: range.topic_id,
                    partition: range.partition,
                    offsets: range.offsets,
                });
            }
        }

        // Nothing changes until all is read. The kept letters come last, because only they cannot be listed afterwards.
        for end in ends.into_values() {
            self.save_progress(end).await?;
        }
        for result in self.client.queue(&self.group).discard(&ranges).await {
            result?;
        }
        Ok(discarded)
    }
}
