//! Sends the records of letters again: to their group alone, or as new records if that is not possible and the user wants it.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::CommittedOffset;
use highwater_client::queue::{Queue, RecordRange};
use highwater_client::{Error, ErrorCode, Kind, Topic};
use uuid::Uuid;

use super::{DeadLetter, DeadLetterError, DeadLetterId, DeadLetterReader, DeadLetters, Selection, progress_group};
use crate::wording;

/// The result of resending one dead letter.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The group gets the record again, and no other group does.
    Resent,
    /// The letter's copy is a new record of the topic, which every group gets.
    Copied,
    /// The original record cannot be redelivered, for the given reason, but the dead letter's copy of it could be
    /// produced.
    NeedsCopy(String),
    /// The dead letter can never be resent, for the given reason.
    Impossible(String),
    /// Resending failed for the given reason. A retry may succeed.
    Failed(String),
}

impl Outcome {
    /// Returns the outcome's name in JSON output.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Resent => "resent",
            Self::Copied => "copied",
            Self::NeedsCopy(_) => "needs_copy",
            Self::Impossible(_) => "impossible",
            Self::Failed(_) => "failed",
        }
    }

    /// Returns why the letter was not sent, if it was not.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Self::Resent | Self::Copied => None,
            Self::NeedsCopy(reason) | Self::Impossible(reason) | Self::Failed(reason) => Some(reason),
        }
    }

    fn failed(error: &Error) -> Self {
        Self::Failed(wording::client_error(error))
    }
}

/// Sends letters again, in steps.
#[derive(Debug)]
pub struct Resender {
    letters: DeadLetters,
    reader: DeadLetterReader,
    queue: Queue,
    /// The topics that the group reads.
    sources: BTreeMap<String, Topic>,
    may_copy: bool,
    keeps_progress: bool,
    /// An error that is deferred to the next call, so that the outcomes of the step before it can still be returned.
    error: Option<DeadLetterError>,
    is_stopped: bool,
}

impl DeadLetters {
    /// Begins to send letters again. With `may_copy`, a letter's copy is produced if its record cannot be sent.
    ///
    /// With [`Selection::Waiting`], the letters stop waiting, also those that need a copy or are impossible. The work ends
    /// after the first step with a failure. Letters that are written meanwhile wait for the next time.
    pub async fn resend(&self, selection: &Selection, may_copy: bool) -> Result<Resender, DeadLetterError> {
        let sources = self.sources().await?;
        let reader = self.read(selection).await?;
        let includes_topic = reader.start().is_some();
        self.check_not_mirrored(&reader.kept, includes_topic).await?;

        let keeps_progress = *selection == Selection::Waiting;
        // Without the right to save the progress, nothing is sent.
        if keeps_progress && let Some(start) = reader.start() {
            self.save_progress(start).await?;
        }
        let is_blocked = reader.kept.ranges.iter().any(|range| range.is_blocking);
        if is_blocked && !self.is_paused {
            // This ends the back-off of the records that the subscription still has.
            self.client.admin().resume_subscription(&self.group).await?;
        }

        let letters = self.clone();
        let queue = self.client.queue(&self.group);
        Ok(Resender { letters, reader, queue, sources, may_copy, keeps_progress, error: None, is_stopped: false })
    }

    async fn sources(&self) -> Result<BTreeMap<String, Topic>, DeadLetterError> {
        let admin = self.client.admin();
        let names: BTreeSet<String> = match &self.subscribed {
            Some(names) => names.clone(),
            None => {
                admin.describe_share_group(&self.group).await?;
                admin.share_group_offsets(&self.group).await?.into_iter().map(|offset| offset.topic).collect()
            }
        };
        let mut sources = BTreeMap::new();
        for name in names {
            match admin.describe_topic(&name).await {
                Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
                topic => {
                    sources.insert(name, topic?);
                }
            }
        }
        Ok(sources)
    }

    pub(super) async fn save_progress(&self, next: DeadLetterId) -> Result<(), DeadLetterError> {
        let topic = self.topic.clone().expect("only the letters of a topic have a progress");
        let next = [CommittedOffset { topic, partition: next.partition, offset: next.offset }];
        Ok(self.client.admin().alter_share_group_offsets(&progress_group(&self.group), &next).await?)
    }
}

impl Resender {
    /// Sends the next letters, and returns what became of each; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<(DeadLetter, Outcome)>>, DeadLetterError> {
        if self.is_stopped {
            return self.error.take().map_or(Ok(None), Err);
        }
        if let Some(letters) = self.reader.kept.step() {
            return Ok(Some(self.send_kept(letters).await));
        }

        let Some((letters, end)) = self.reader.step().await? else { return Ok(None) };
        let mut outcomes = self.send(&letters).await;
        if self.may_copy {
            self.copy(&letters, &mut outcomes).await;
        }

        if self.keeps_progress {
            self.is_stopped = outcomes.iter().any(|outcome| matches!(outcome, Outcome::Failed(_)));
            let offset = first_still_waiting(&outcomes).map_or(end.offset, |at| letters[at].record.offset);
            self.error = self.letters.save_progress(DeadLetterId { offset, ..end }).await.err();
            self.is_stopped |= self.error.is_some();
        }
        Ok(Some(letters.into_iter().zip(outcomes).collect()))
    }

    /// Returns the number of records so far that are no letters, or letters of other groups.
    pub fn skipped(&self) -> u64 {
        self.reader.skipped
    }

    /// Returns a message about each merged range of failed records that is not resent because it also contains finished
    /// records.
    pub fn merged(&self) -> &[String] {
        &self.reader.merged
    }

    /// Resends dead letters that are kept in their queue. The queue drops those that were resent, and this also
    /// discards those that can never be resent.
    async fn send_kept(&mut self, letters: Vec<DeadLetter>) -> Vec<(DeadLetter, Outcome)> {
        let outcomes = self.send(&letters).await;
        self.is_stopped = outcomes.iter().any(|outcome| matches!(outcome, Outcome::Failed(_)));
        let outcomes: Vec<_> = letters.into_iter().zip(outcomes).collect();

        let mut impossible = Vec::new();
        for (letter, outcome) in &outcomes {
            if let (Some(topic_id), Outcome::Impossible(_)) = (letter.topic_id, outcome) {
                let offsets = letter.offset..=letter.offset;
                impossible.push(RecordRange { topic_id, partition: letter.partition, offsets });
            }
        }
        // If this fails, they are only listed again.
        self.queue.discard(&impossible).await;
        outcomes
    }

    async fn send(&self, letters: &[DeadLetter]) -> Vec<Outcome> {
        let targets: Vec<_> = letters.iter().map(|letter| self.target(letter)).collect();
        // After a change of leader, a record may have two letters.
        let records = Vec::from_iter(targets.iter().flatten().copied().collect::<BTreeSet<_>>());
        let results: BTreeMap<_, _> = records.iter().zip(self.queue.resend(&records).await).collect();

        let mut outcomes = Vec::new();
        for (letter, target) in letters.iter().zip(targets) {
            outcomes.push(match target {
                Ok(record) => outcome_of_resend(letter, &results[&record]),
                Err(outcome) => outcome,
            });
        }
        outcomes
    }

    /// Returns topic id, partition, offset and leader epoch of a letter's record, or why it cannot be sent.
    fn target(&self, letter: &DeadLetter) -> Result<(Uuid, i32, i64, Option<i32>), Outcome> {
        let Some(topic) = self.sources.get(&letter.topic) else {
            return Err(Outcome::Impossible(format!(
                "{} does not read the topic that the letter names, or has not read it since it was created again",
                self.letters.group
            )));
        };
        if letter.topic_id.is_some_and(|id| id != topic.id) {
            return Err(without_record(letter, "the record was in an earlier topic of that name"));
        }
        if topic.partitions.iter().all(|partition| partition.index != letter.partition) {
            return Err(without_record(letter, "the topic does not have the partition of the record"));
        }
        Ok((topic.id, letter.partition, letter.offset, letter.leader_epoch))
    }

    async fn copy(&self, letters: &[DeadLetter], outcomes: &mut [Outcome]) {
        let producer = self.letters.client.producer().create_topics(false).build();
        let mut deliveries = Vec::new();
        for (letter, outcome) in letters.iter().zip(outcomes) {
            if matches!(outcome, Outcome::NeedsCopy(_))
                && let Some(topic) = self.sources.get(&letter.topic)
            {
                let delivery = producer.enqueue(letter.copy(topic.partitions.len())).await;
                deliveries.push((delivery, outcome));
            }
        }

        for (delivery, outcome) in deliveries {
            let written = match delivery {
                Ok(delivery) => delivery.await,
                Err(error) => Err(error),
            };
            *outcome = match written {
                Ok(_) => Outcome::Copied,
                Err(error) => Outcome::failed(&error),
            };
        }
        // Each delivery has reported its own result.
        drop(producer.close().await);
    }
}

fn outcome_of_resend(letter: &DeadLetter, result: &Result<(), Error>) -> Outcome {
    match result {
        Ok(()) => Outcome::Resent,
        Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
            without_record(letter, "the log no longer has the record")
        }
        Err(error) if error.kind() == Kind::Protocol => {
            without_record(letter, "this cluster cannot send a record to one group alone")
        }
        Err(error) => Outcome::failed(error),
    }
}

fn without_record(letter: &DeadLetter, reason: &str) -> Outcome {
    if letter.is_copy {
        Outcome::NeedsCopy(reason.to_owned())
    } else {
        Outcome::Impossible(format!("{reason}, and the letter has no copy"))
    }
}

/// Returns the index of the first failed dead letter after the last one that was resent, which is where the next run
/// starts. Starting at an earlier failure would resend some letters twice, so the user has to select such a letter
/// explicitly.
fn first_still_waiting(outcomes: &[Outcome]) -> Option<usize> {
    let unsent = outcomes.iter().rposition(|outcome| outcome.reason().is_none()).map_or(0, |last| last + 1);
    (unsent..outcomes.len()).find(|at| matches!(outcomes[*at], Outcome::Failed(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_passes_every_letter_that_was_sent_and_no_failed_one_after_them() {
        let (failed, gone) = (|| Outcome::Failed(String::new()), || Outcome::Impossible(String::new()));
        assert_eq!(first_still_waiting(&[Outcome::Resent, gone()]), None);
        assert_eq!(first_still_waiting(&[gone(), failed(), failed()]), Some(1));
        assert_eq!(first_still_waiting(&[failed(), Outcome::Copied, failed()]), Some(2));
        assert_eq!(first_still_waiting(&[failed(), Outcome::Resent]), None);
    }
}
