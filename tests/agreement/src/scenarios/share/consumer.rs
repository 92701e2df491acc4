//! The session of one share consumer, and the requests that it sends.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic};
use highwater_protocol::message::share_fetch_request::{self, FetchPartition, FetchTopic, ForgottenTopic};
use highwater_protocol::message::{ShareAcknowledgeRequest, ShareFetchRequest};
use highwater_protocol::queue::AcknowledgeType;
use uuid::Uuid;

use crate::side::{Made, Side};

pub(super) const GAP: i8 = AcknowledgeType::Gap as i8;
pub(super) const ACCEPT: i8 = AcknowledgeType::Accept as i8;
pub(super) const RELEASE: i8 = AcknowledgeType::Release as i8;
pub(super) const REJECT: i8 = AcknowledgeType::Reject as i8;
pub(super) const RENEW: i8 = AcknowledgeType::Renew as i8;
/// The epoch that ends a session.
pub(super) const FINAL: i32 = -1;
/// The first version with acquire modes and renewal.
pub(super) const WITH_MODES: i16 = 2;

/// How long a fetch waits for records that must come.
const PATIENT_MS: i32 = 4_000;
/// How long a fetch waits if none should come.
const BRIEF_MS: i32 = 20;

/// The first offset, the last offset, and one type for all or one for each.
pub(super) type Acknowledgement<'a> = (i64, i64, &'a [i8]);

/// A member that reads one partition.
#[derive(Clone)]
pub(super) struct Consumer {
    pub group: Option<String>,
    pub member: Option<String>,
    pub topic_id: Uuid,
    pub partition: i32,
    /// The epoch of its next request.
    pub epoch: i32,
}

impl Consumer {
    pub(super) fn new(group: &str, member: &str, topic: &Made) -> Self {
        Self {
            group: Some(group.to_owned()),
            member: Some(member.to_owned()),
            topic_id: topic.id,
            partition: 0,
            epoch: 0,
        }
    }

    /// Returns the same consumer at another epoch.
    pub(super) fn at(&self, epoch: i32) -> Self {
        Self { epoch, ..self.clone() }
    }

    /// Returns a fetch that expects records.
    pub(super) fn fetch(&mut self) -> ShareFetchRequest {
        self.fetch_with(&[])
    }

    /// Returns a fetch that expects no records.
    pub(super) fn look(&mut self) -> ShareFetchRequest {
        ShareFetchRequest { max_wait_ms: BRIEF_MS, ..self.fetch() }
    }

    /// Returns a fetch that acknowledges records, and expects more.
    pub(super) fn fetch_with(&mut self, acknowledgements: &[Acknowledgement<'_>]) -> ShareFetchRequest {
        let batch = |(first, last, types): &Acknowledgement<'_>| share_fetch_request::AcknowledgementBatch {
            first_offset: *first,
            last_offset: *last,
            acknowledge_types: types.to_vec(),
        };
        let partition = FetchPartition {
            partition_index: self.partition,
            acknowledgement_batches: acknowledgements.iter().map(batch).collect(),
        };
        ShareFetchRequest {
            group_id: self.group.clone(),
            member_id: self.member.clone(),
            share_session_epoch: self.next_epoch(),
            max_wait_ms: PATIENT_MS,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records: 500,
            batch_size: 500,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions: vec![partition] }],
            ..ShareFetchRequest::default()
        }
    }

    /// Returns a fetch that only acknowledges: it takes its partition out of the session.
    pub(super) fn forget_with(&mut self, acknowledgements: &[Acknowledgement<'_>]) -> ShareFetchRequest {
        let forgotten = ForgottenTopic { topic_id: self.topic_id, partitions: vec![self.partition] };
        ShareFetchRequest {
            max_wait_ms: 0,
            forgotten_topics_data: vec![forgotten],
            ..self.fetch_with(acknowledgements)
        }
    }

    /// Returns a fetch that may renew locks, and takes no records.
    pub(super) fn renew_with(&mut self, acknowledgements: &[Acknowledgement<'_>]) -> ShareFetchRequest {
        ShareFetchRequest {
            is_renew_ack: true,
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: 0,
            max_records: 0,
            batch_size: 0,
            ..self.fetch_with(acknowledgements)
        }
    }

    pub(super) fn acknowledge(&mut self, acknowledgements: &[Acknowledgement<'_>]) -> ShareAcknowledgeRequest {
        let batch = |(first, last, types): &Acknowledgement<'_>| share_acknowledge_request::AcknowledgementBatch {
            first_offset: *first,
            last_offset: *last,
            acknowledge_types: types.to_vec(),
        };
        let partition = AcknowledgePartition {
            partition_index: self.partition,
            acknowledgement_batches: acknowledgements.iter().map(batch).collect(),
        };
        ShareAcknowledgeRequest {
            group_id: self.group.clone(),
            member_id: self.member.clone(),
            share_session_epoch: self.next_epoch(),
            is_renew_ack: false,
            topics: vec![AcknowledgeTopic { topic_id: self.topic_id, partitions: vec![partition] }],
        }
    }

    /// Fetches records to prepare a case.
    pub(super) fn take(&mut self, side: &mut Side) {
        let answer = side.setup(&self.fetch(), 1);
        let mut partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
        assert!(partitions.any(|partition| !partition.acquired_records.is_empty()), "records come: {answer:?}");
    }

    /// Fetches until an offset has come, and returns all that did. Brokers differ in how many fetches that takes.
    pub(super) fn take_through(&mut self, side: &mut Side, last: i64) -> Vec<i64> {
        let mut offsets = Vec::new();
        side.until(&format!("offset {last} comes"), |wire| {
            let answer = wire.call(&self.look(), 1).expect("answers");
            for partition in answer.responses.iter().flat_map(|topic| &topic.partitions) {
                offsets
                    .extend(partition.acquired_records.iter().flat_map(|range| range.first_offset..=range.last_offset));
            }
            offsets.contains(&last)
        });
        offsets
    }

    /// Acknowledges records to prepare a case.
    pub(super) fn settle(&mut self, side: &mut Side, acknowledgements: &[Acknowledgement<'_>]) {
        let answer = side.setup(&self.acknowledge(acknowledgements), 1);
        let mut partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
        assert!(partitions.any(|partition| partition.error_code == 0), "records are acknowledged: {answer:?}");
    }

    /// A case that acknowledges records, with the key that the scenario is about.
    pub(super) fn case(&mut self, side: &mut Side, name: &str, acknowledgements: &[Acknowledgement<'_>]) {
        if side.key() == ApiKey::ShareFetch {
            side.case(name, &self.forget_with(acknowledgements));
        } else {
            side.case(name, &self.acknowledge(acknowledgements));
        }
    }

    /// The same in a request that may renew locks.
    pub(super) fn renewing_case(&mut self, side: &mut Side, name: &str, acknowledgements: &[Acknowledgement<'_>]) {
        if side.key() == ApiKey::ShareFetch {
            side.case(name, &self.renew_with(acknowledgements));
        } else {
            side.case(name, &ShareAcknowledgeRequest { is_renew_ack: true, ..self.acknowledge(acknowledgements) });
        }
    }

    fn next_epoch(&mut self) -> i32 {
        let epoch = self.epoch;
        self.epoch = epoch.wrapping_add(1);
        epoch
    }
}
