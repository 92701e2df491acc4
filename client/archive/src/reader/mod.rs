//! Reads the committed records of a topic from given offsets on, for the archiver and for SQL.
//!
//! It never chooses another offset by itself. Whenever anything is unusual, it closes its consumer, compares its offsets with
//! the log (`gap.rs`), and opens a new one. Its offsets are always those after the last batch that it has returned.

mod gap;
mod sample;
mod source;
mod witness;

use std::time::Duration;

use highwater_client::consumer::Fetch;
use highwater_client::internal::{AdminEpochsExt, ConsumerExactExt, ErrorExt, UnreadableBatch};
use highwater_client::{Consumer, ConsumerBatch, ErrorCode, Partition, Topic};
use highwater_iceberg::{LostRange, Offsets, Position};
use tokio::sync::mpsc;
use tokio::time::timeout;

pub use gap::{Decisions, IfReplaced, IfUnreadable};
use gap::{Log, note_lost};
pub use sample::{Preview, Sample};
pub use source::{Ends, Source};

use crate::error::{Error, Result};
pub use crate::gap::Gap;
use crate::limits::{FETCH_BUFFER_BYTES, FETCH_BYTES};
use crate::retry::Outage;

const NO_EPOCH: i32 = -1;
const CLUSTER: &str = "the cluster";
/// How long [`Reader::next`] waits for records.
const IDLE: Duration = Duration::from_millis(100);
/// How often to look for new partitions, and whether the cluster answers.
const SURVEY_INTERVAL: Duration = Duration::from_secs(3);
/// How long the reader waits for records that the topic is known to have before it treats the delay as an outage.
const STALL: Duration = Duration::from_secs(30);

type Survey = highwater_client::Result<(Topic, Ends)>;

/// The result of one read from the topic.
pub enum Step {
    Batch(ConsumerBatch),
    /// There are no records at the moment.
    Idle,
    /// All partitions have reached their ends.
    End,
}

pub struct Reader {
    source: Source,
    decisions: Decisions,
    /// The offsets after the batches returned so far. The consumer's position may be further, past transaction markers
    /// and aborted records.
    offsets: Offsets,
    /// The partitions that have not reached their end, if there is one.
    unfinished: Option<Ends>,
    consumer: Option<Consumer>,
    surveys: mpsc::Receiver<Survey>,
    /// The topic's end offsets, as of the last periodic check.
    ends: Ends,
    /// How long the reader has been waiting for a batch.
    waited: Duration,
    outage: Outage,
}

impl Reader {
    /// Opens a reader at `from`, or else at the log start. It stops at `ends`, although a batch may reach beyond them;
    /// without `ends`, it follows the topic.
    pub async fn open(
        source: &Source,
        from: Option<Offsets>,
        ends: Option<Ends>,
        decisions: Decisions,
    ) -> Result<Self> {
        let log = source.retry.run(CLUSTER, async || Log::look_up(source, from.as_ref()).await).await?;
        let (sender, surveys) = mpsc::channel(1);
        tokio::spawn(survey(source.clone(), sender));

        let mut reader = Self {
            source: source.clone(),
            decisions,
            offsets: Offsets::default(),
            ends: ends.clone().unwrap_or_default(),
            unfinished: ends,
            consumer: None,
            surveys,
            waited: Duration::ZERO,
            outage: Outage::of(CLUSTER),
        };
        reader.start(&log, from.as_ref())?;
        Ok(reader)
    }

    /// Returns the next records. None is lost if the future is dropped, and after an error the offsets are still right.
    pub async fn next(&mut self) -> Result<Step> {
        let error = match self.step().await {
            Err(error) => error,
            step => return step,
        };
        self.close();

        if let Error::Client(cause) = &error
            && let Some(batch) = cause.unreadable_batch()
        {
            self.pass_unreadable(batch)?;
            return Ok(Step::Idle);
        }

        // The next look at the log explains an offset that is out of range.
        let is_out_of_range =
            matches!(&error, Error::Client(cause) if cause.code() == Some(ErrorCode::OffsetOutOfRange));
        if !error.is_transient() && !is_out_of_range {
            return Err(error);
        }

        tokio::time::sleep(self.outage.note(&self.source.retry, &error)?).await;
        Ok(Step::Idle)
    }

    /// Returns the offsets after all batches so far.
    pub fn offsets(&mut self) -> &Offsets {
        self.take_over_positions();
        &self.offsets
    }

    /// Returns about how many records are still to be read.
    pub fn left(&self) -> u64 {
        self.unfinished.as_ref().unwrap_or(&self.ends).left_after(&self.offsets)
    }

    /// Moves the offsets to where the consumer is, past markers and aborted records.
    fn take_over_positions(&mut self) {
        for (partition, offset, epoch) in self.consumer.iter().flat_map(Consumer::exact_positions) {
            self.offsets.next.insert(partition, Position { offset, epoch });
        }
    }

    async fn step(&mut self) -> Result<Step> {
        if self.unfinished.as_ref().is_some_and(|ends| ends.0.is_empty()) {
            return Ok(Step::End);
        }

        if let Ok(survey) = self.surveys.try_recv() {
            self.handle_survey(survey)?;
        }

        let Some(consumer) = &mut self.consumer else {
            let offsets = self.offsets.clone();
            let log = Log::look_up(&self.source, Some(&offsets)).await?;
            self.start(&log, Some(&offsets))?;
            return Ok(Step::Idle);
        };

        let Ok(fetched) = timeout(IDLE, consumer.next_batch()).await else {
            self.waited += IDLE;
            self.take_over_positions();
            let partitions: Vec<i32> = self.unfinished.iter().flat_map(|ends| ends.0.keys().copied()).collect();
            for partition in partitions {
                self.finish_at_end(partition)?;
            }
            return Ok(Step::Idle);
        };
        let batch = fetched.expect("only a group ends a consumer")?;
        if !self.follows(&batch).await? {
            return Ok(Step::Idle);
        }

        let position = Position { offset: batch.last_offset().saturating_add(1), epoch: batch.leader_epoch() };
        self.offsets.next.insert(batch.partition(), position);
        witness::note(&mut self.offsets.witnesses, &batch);
        self.waited = Duration::ZERO;
        self.finish_at_end(batch.partition())?;
        Ok(Step::Batch(batch))
    }

    /// Compares offsets with the log, and starts a consumer.
    fn start(&mut self, log: &Log, from: Option<&Offsets>) -> Result<()> {
        let (offsets, gaps) = log.continuation(from, self.decisions)?;
        for gap in gaps {
            self.warn_about(&gap);
        }
        self.offsets = offsets;

        if let Some(Ends(ends)) = &mut self.unfinished {
            // An end of a log that was truncated or replaced since then may never be reached.
            ends.retain(|partition, end| {
                *end = log.high_watermarks.get(partition).map_or(0, |high_watermark| *high_watermark.min(end));
                self.offsets.next.get(partition).is_some_and(|position| position.offset < *end)
            });
        }

        let mut positions = Vec::new();
        for (partition, next) in &self.offsets.next {
            if self.unfinished.as_ref().is_none_or(|ends| ends.0.contains_key(partition)) {
                positions.push((*partition, next.offset, next.epoch));
            }
        }

        let topic = (log.topic.name.as_str(), log.topic.id);
        self.consumer = Some(Consumer::exactly_from(&self.source.client, topic, &positions, fetch()));
        Ok(())
    }

    /// Moves the offsets past a batch that cannot be read, or fails with that gap. The consumer must be closed. It has
    /// returned all earlier records of the partition.
    fn pass_unreadable(&mut self, batch: &UnreadableBatch) -> Result<()> {
        let partition = batch.partition;
        let range = LostRange { partition, from: batch.offsets.start, to: batch.offsets.end };

        // The consumer reads ahead, also beyond the end.
        if let Some(Ends(ends)) = &mut self.unfinished
            && ends.get(&partition).is_none_or(|end| *end <= range.from)
        {
            ends.remove(&partition);
            return Ok(());
        }

        let gap = Gap::Unreadable { topic: self.source.topic.clone(), range, reason: batch.reason.clone() };
        match self.decisions.if_unreadable {
            IfUnreadable::Fail => return Err(Error::Gap(gap)),
            IfUnreadable::Skip => self.warn_about(&gap),
            IfUnreadable::SkipSilently => {}
        }

        self.offsets.next.insert(partition, Position { offset: range.to, epoch: NO_EPOCH });
        note_lost(&mut self.offsets, &[range]);
        Ok(())
    }

    fn warn_about(&self, gap: &Gap) {
        self.source.retry.say(&format!("{gap}; continuing, as the flags allow"));
    }

    fn close(&mut self) {
        // The consumer has the newest positions, so they are saved before it is dropped.
        self.take_over_positions();
        self.consumer = None;
    }

    /// Whether a batch continues the previous one, with no log truncation in between. Only clusters without topic ids
    /// (before Kafka 2.8) are checked, because from Kafka 2.7 on a fetch detects truncation itself.
    async fn follows(&mut self, batch: &ConsumerBatch) -> Result<bool> {
        let partition = batch.partition();
        let position = self.offsets.next[&partition];
        if !self.offsets.topic_id.is_empty() || position.epoch == NO_EPOCH || position.epoch == batch.leader_epoch() {
            return Ok(true);
        }

        // The consumer is past the batch, so it comes back only if the batch counts.
        let consumer = self.consumer.take();
        let admin = self.source.client.admin();
        let topic = admin.describe_topic(&self.source.topic).await?;
        let ends = admin.epoch_ends(&topic, &[(partition, position.epoch)]).await?;
        let has_position = ends.get(&partition).is_some_and(|end| *end >= position.offset);
        self.consumer = if has_position { consumer } else { None };
        Ok(self.consumer.is_some())
    }

    fn finish_at_end(&mut self, partition: i32) -> Result<()> {
        let Some(Ends(ends)) = &mut self.unfinished else { return Ok(()) };
        let Some(consumer) = &mut self.consumer else { return Ok(()) };
        if ends.get(&partition).is_some_and(|end| self.offsets.next[&partition].offset >= *end) {
            ends.remove(&partition);
            consumer.pause(&self.source.topic, partition)?;
        }
        Ok(())
    }

    /// Handles the result of a periodic check of the topic's metadata and end offsets. The consumer retries silently,
    /// so only this check shows that the cluster is unavailable.
    fn handle_survey(&mut self, survey: Survey) -> Result<()> {
        let (topic, ends) = match survey {
            Err(error) if error.is_retriable() => {
                self.waited = Duration::ZERO;
                return self.outage.note(&self.source.retry, &Error::Client(error)).map(drop);
            }
            survey => survey?,
        };

        // By the ends of the survey before, whose records have had time to arrive.
        if self.left() == 0 {
            self.waited = Duration::ZERO;
        }
        if self.waited >= STALL {
            self.outage.note(&self.source.retry, &"the topic has more records, but the leader sends none")?;
        } else if self.consumer.is_some() {
            self.outage.end(&self.source.retry);
        }
        self.ends = ends;

        if id_of(&topic) != self.offsets.topic_id
            || !topic.partitions.iter().all(|partition| self.is_as_known(partition))
        {
            self.close();
        }
        Ok(())
    }

    /// Whether the offsets have this partition, and its leader is not older than the records that were read.
    fn is_as_known(&self, partition: &Partition) -> bool {
        let Some(position) = self.offsets.next.get(&partition.index) else { return false };
        !has_older_leader(partition, position.epoch)
    }
}

/// Whether a partition's leader has a lower epoch than this one. Without a leader, its epoch proves nothing: the node that
/// has answered may be cut off, or have just started.
fn has_older_leader(partition: &Partition, epoch: i32) -> bool {
    partition.leader >= 0 && partition.leader_epoch != NO_EPOCH && partition.leader_epoch < epoch
}

fn fetch() -> Fetch {
    Fetch { max_bytes: FETCH_BYTES, max_buffered_bytes: FETCH_BUFFER_BYTES, ..Fetch::default() }
}

/// Describes the topic again and again, until the reader is dropped.
async fn survey(source: Source, surveys: mpsc::Sender<Survey>) {
    while let Ok(permit) = surveys.reserve().await {
        permit.send(source.describe().await);
        tokio::time::sleep(SURVEY_INTERVAL).await;
    }
}

/// Returns a topic's id as a table stores it: empty if the cluster has none.
pub(crate) fn id_of(topic: &Topic) -> String {
    if topic.id.is_nil() { String::new() } else { topic.id.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NO_LEADER: i32 = -1;

    fn partition(leader: i32, leader_epoch: i32) -> Partition {
        Partition { index: 0, leader, leader_epoch, replicas: vec![1], isr: Vec::new(), offline: Vec::new() }
    }

    #[test]
    fn only_the_epoch_of_a_leader_shows_that_the_log_has_gone_back() {
        assert!(has_older_leader(&partition(1, 4), 5));
        assert!(!has_older_leader(&partition(1, 5), 5));
        assert!(!has_older_leader(&partition(1, NO_EPOCH), 5));
        assert!(!has_older_leader(&partition(NO_LEADER, 4), 5));
    }
}
