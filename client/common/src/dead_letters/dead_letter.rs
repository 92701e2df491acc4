//! A dead letter, as Highwater and Apache Kafka write it.

use highwater_client::{ConsumerRecord, Record};
use highwater_protocol::queue::letter;
use uuid::Uuid;

use super::DeadLetterId;
use crate::record::CliRecord;

/// A dead letter: the report of a record that a share group or subscription failed to process. All fields come from its
/// writer, and are not verified.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeadLetter {
    /// The group that failed to process the record.
    pub group: String,
    /// The topic of the failed record.
    pub topic: String,
    /// The id of the failed record's topic. Apache Kafka does not write it.
    pub topic_id: Option<Uuid>,
    /// The record's partition.
    pub partition: i32,
    /// The record's offset.
    pub offset: i64,
    /// A leader epoch in which the partition had the failed record at its offset. Apache Kafka does not write it.
    pub leader_epoch: Option<i32>,
    /// How many times the record was delivered.
    pub delivery_count: Option<u32>,
    /// Why processing the record failed.
    pub reason: String,
    /// Whether the letter has the record's key and value.
    pub is_copy: bool,
    /// Whether the dead letter is kept in the group's queue, instead of in a dead-letter topic.
    pub is_kept: bool,
    /// The letter itself, without the headers that the fields above come from. A kept letter has the position of its
    /// record.
    pub record: ConsumerRecord,
}

impl DeadLetter {
    /// Reads a letter. Returns `None` if the record does not name a group and a record.
    pub fn parse(mut record: ConsumerRecord) -> Option<Self> {
        // The last header of a name counts. Earlier ones are the record's own, if that was a letter itself.
        let text = |name: &str| record.header(name).map(|value| String::from_utf8_lossy(value).into_owned());
        let topic_id = match text(letter::TOPIC_ID) {
            Some(id) => Some(id.trim().parse().ok()?),
            None => None,
        };
        let group = text(letter::GROUP)?;
        let topic = text(letter::TOPIC)?;
        let partition = text(letter::PARTITION)?.trim().parse().ok().filter(|partition| *partition >= 0)?;
        let offset = text(letter::OFFSET)?.trim().parse().ok().filter(|offset| *offset >= 0)?;
        let delivery_count = text(letter::DELIVERY_COUNT).and_then(|count| count.trim().parse().ok());
        let leader_epoch = text(letter::LEADER_EPOCH).and_then(|epoch| epoch.trim().parse().ok());
        let reason = text(letter::MESSAGE).unwrap_or_default();
        let is_copy = match text(letter::IS_COPY) {
            Some(flag) => flag == "true",
            // Highwater leaves out the value of a record that is too large, so its key alone must not become a tombstone.
            None => topic_id.is_none() && (record.key.is_some() || record.value.is_some()),
        };

        record.headers.retain(|header| !header.key.starts_with(letter::PREFIX.as_bytes()));
        Some(Self {
            group,
            topic,
            topic_id,
            partition,
            offset,
            leader_epoch,
            delivery_count,
            reason,
            is_copy,
            is_kept: false,
            record,
        })
    }

    /// Returns the id by which users refer to this dead letter.
    pub fn id(&self) -> DeadLetterId {
        let topic = self.is_kept.then(|| self.record.topic.clone());
        DeadLetterId { topic, partition: self.record.partition, offset: self.record.offset }
    }

    /// Returns the dead letter's copy of the failed record as a new record for its original topic, which has
    /// `partitions` partitions. The timestamp is dropped, because with the old one the record could expire at once.
    pub(super) fn copy(&self, partitions: usize) -> Record {
        let partition = Some(self.partition).filter(|at| usize::try_from(*at).is_ok_and(|at| at < partitions));
        let topic = self.topic.as_str().into();
        CliRecord { topic, partition, timestamp: None, ..CliRecord::from(self.record.clone()) }.into_record()
    }
}

#[cfg(test)]
mod tests {
    use highwater_client::{Compression, Header};

    use super::*;

    const OF_KAFKA: [(&str, &str); 5] = [
        (letter::TOPIC, "orders"),
        (letter::PARTITION, "2"),
        (letter::OFFSET, "41"),
        (letter::GROUP, "billing"),
        (letter::MESSAGE, "Offset rejected by client."),
    ];

    fn parse(value: Option<&'static str>, more: &[(&'static str, &'static str)]) -> Option<DeadLetter> {
        let header =
            |&(key, value): &(&'static str, &'static str)| Header { key: key.into(), value: Some(value.into()) };
        DeadLetter::parse(ConsumerRecord {
            topic: "dlq.orders".into(),
            partition: 0,
            leader_epoch: 0,
            offset: 7,
            timestamp: 1,
            is_log_append_time: false,
            compression: Compression::None,
            key: None,
            value: value.map(Into::into),
            headers: OF_KAFKA.iter().chain(more).map(header).collect(),
        })
    }

    #[test]
    fn a_letter_of_kafka_is_a_copy_if_it_has_content() {
        let letter = parse(Some("paid"), &[("trace", "1")]).expect("a letter");
        assert_eq!((&*letter.group, letter.partition, letter.offset, letter.delivery_count), ("billing", 2, 41, None));
        assert!(letter.is_copy);
        assert_eq!(letter.copy(3), Record::new("orders").partition(2).value("paid").header("trace", "1"));
        assert_eq!(letter.copy(2), Record::new("orders").value("paid").header("trace", "1"));
        assert!(!parse(None, &[]).expect("a letter").is_copy);
        assert!(!parse(Some("a part"), &[(letter::IS_COPY, "false")]).expect("a letter").is_copy);
    }

    #[test]
    fn a_record_with_an_invalid_position_is_no_letter() {
        for wrong in [(letter::OFFSET, "-1"), (letter::PARTITION, "x"), (letter::TOPIC_ID, "7")] {
            assert_eq!(parse(None, &[wrong]), None, "{wrong:?}");
        }
    }
}
