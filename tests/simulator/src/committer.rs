//! A consumer that commits ever higher offsets and checks that the committed offset never goes back.

use highwater_core::group::{OffsetsTransaction, Reply as Answer, Request};
use highwater_protocol::message::OffsetCommitRequest;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};

use crate::ledger::Violation;
use crate::pending_request::{Outcome, PendingRequest};

/// The version of OffsetCommit that it uses.
const VERSION: i16 = 9;

/// The request that it waits for.
enum Question {
    Commit(i64),
    /// The committed offset must be at least this.
    Fetch(i64),
}

/// The consumer.
pub struct Committer {
    /// Its group, in which it is the only member.
    pub group: String,
    /// The request in flight.
    pub pending: Option<PendingRequest<Answer>>,
    topic: String,
    question: Question,
    /// The highest offset that it has tried to commit.
    tried: i64,
    /// The highest offset whose commit was acknowledged.
    acknowledged: i64,
}

impl Committer {
    /// Creates a consumer of a topic's first partition.
    pub fn new(group: String, topic: String) -> Self {
        Self { group, pending: None, topic, question: Question::Fetch(-1), tried: -1, acknowledged: -1 }
    }

    /// Returns its next request: commits and fetches alternate.
    pub fn request(&mut self) -> Request {
        if let Question::Commit(_) = self.question {
            self.question = Question::Fetch(self.acknowledged);
            return fetch_request(&self.group, &self.topic, false);
        }
        self.tried += 1;
        self.question = Question::Commit(self.tried);
        commit_request(&self.group, &self.topic, self.tried, None)
    }

    /// Handles a response.
    pub fn look(&mut self, lives: &[u64], now_us: u64) -> Result<(), Violation> {
        let Some(pending) = &mut self.pending else { return Ok(()) };
        let host = pending.host();
        let answer = match pending.look(lives, now_us) {
            Outcome::Waits => return Ok(()),
            Outcome::Lost | Outcome::Answered(Err(_)) => None,
            Outcome::Answered(Ok(answer)) => Some(answer),
        };
        self.pending = None;
        tracing::debug!(group = self.group, host, tried = self.tried, ?answer, "answered");
        match (answer, &self.question) {
            (None, _) => {}
            (Some(Answer::CommitOffsets(response)), Question::Commit(offset)) => {
                let mut codes = response.topics.iter().flat_map(|topic| &topic.partitions);
                if codes.all(|partition| partition.error_code == 0) {
                    self.acknowledged = *offset;
                }
            }
            (Some(Answer::FetchOffsets(response)), Question::Fetch(least)) => {
                let found = response.topics.iter().flat_map(|topic| &topic.partitions).next();
                let found = found.map_or(-1, |partition| partition.committed_offset);
                if found < *least || found > self.tried {
                    return Err(Violation(format!(
                        "group {}: host {host} says that offset {found} is committed, but {least} was acknowledged and the highest attempt was {}",
                        self.group, self.tried
                    )));
                }
            }
            (Some(other), _) => {
                return Err(Violation(format!("group {}: response to another request: {other:?}", self.group)));
            }
        }
        Ok(())
    }
}

/// Returns the request that commits an offset of a topic's first partition.
pub(crate) fn commit_request(
    group: &str,
    topic: &str,
    offset: i64,
    transaction: Option<OffsetsTransaction>,
) -> Request {
    let partition = OffsetCommitRequestPartition { committed_offset: offset, ..Default::default() };
    let topic = OffsetCommitRequestTopic { name: topic.to_owned(), partitions: vec![partition], ..Default::default() };
    let request = OffsetCommitRequest { group_id: group.to_owned(), topics: vec![topic], ..Default::default() };
    Request::CommitOffsets { request, version: VERSION, transaction }
}

/// Returns the request that fetches it.
pub(crate) fn fetch_request(group: &str, topic: &str, requires_stable: bool) -> Request {
    let topic = OffsetFetchRequestTopics { name: topic.to_owned(), partition_indexes: vec![0], ..Default::default() };
    let request =
        OffsetFetchRequestGroup { group_id: group.to_owned(), topics: Some(vec![topic]), ..Default::default() };
    Request::FetchOffsets { request, requires_stable }
}
