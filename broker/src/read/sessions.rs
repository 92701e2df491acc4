//! Fetch sessions (KIP-227): the broker remembers the partitions that a consumer reads, and responds only with those
//! that have changed.
//!
//! Invariant: partitions are served in turn. Those that returned records move to the end of the session's order.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::FetchRequest;
use highwater_protocol::message::fetch_request::FetchTopic;
use highwater_protocol::message::fetch_response::{FetchableTopicResponse, PartitionData};
use uuid::Uuid;

use crate::base::by_topic::by_topic;
use crate::base::memory_limit::scaled;
use crate::security::Session;

/// Epoch of a request without a session. It ends the session that it names.
const FINAL_EPOCH: i32 = -1;
/// Epoch of a request that starts a session.
const INITIAL_EPOCH: i32 = 0;

/// Memory for the partitions of all sessions, enough for about 300,000. A request that needs more alone gets no
/// session.
const SESSION_BYTES: usize = 128 << 20;
/// A session that was used more recently than this is never replaced. Otherwise, with too many consumers, they would
/// keep ending each other's sessions.
const IN_USE: Duration = Duration::from_secs(120);

/// One partition of a fetch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PartitionRequest {
    /// Shared by all partitions of the topic in a request.
    pub(crate) topic: Arc<str>,
    pub(crate) topic_id: Uuid,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) current_leader_epoch: i32,
    pub(crate) last_fetched_epoch: i32,
    pub(crate) max_bytes: usize,
}

type PartitionKey = (Arc<str>, Uuid, i32);

/// The client that a session belongs to. Others can guess the session's id, and would see its topics.
pub(crate) type Owner = Option<Arc<Session>>;

/// The offsets that the last response contained for a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct LastResponse {
    high_watermark: i64,
    last_stable_offset: i64,
    log_start: i64,
}

/// What a session remembers of a partition.
#[derive(Debug)]
struct SessionPartition {
    request: PartitionRequest,
    /// `None` before the first response, and after an error.
    last_response: Option<LastResponse>,
}

#[derive(Debug)]
struct FetchSession {
    epoch: i32,
    order: Vec<PartitionKey>,
    partitions: BTreeMap<PartitionKey, SessionPartition>,
    used: Instant,
    /// Memory that its partitions use.
    bytes: usize,
    /// The client, if ACLs limit what it may do.
    owner: Owner,
}

/// A fetch request, combined with its session.
#[derive(Debug)]
pub(crate) struct SessionRequest {
    pub(crate) session_id: i32,
    pub(crate) partitions: Vec<PartitionRequest>,
    is_incremental: bool,
}

/// All sessions, limited in number and memory.
#[derive(Debug)]
pub(crate) struct Sessions {
    sessions: BTreeMap<i32, FetchSession>,
    max_sessions: usize,
    next_id: i32,
}

impl FetchSession {
    /// Adds a partition, or replaces what the consumer requests of it.
    fn update(&mut self, request: PartitionRequest) {
        let key = key(&request);
        match self.partitions.get_mut(&key) {
            // Keep sharing the first copy of the name: the memory of a second one would not be counted.
            Some(known) => known.request = PartitionRequest { topic: Arc::clone(&known.request.topic), ..request },
            None => {
                self.bytes += cost(&request);
                self.order.push(key.clone());
                self.partitions.insert(key, SessionPartition { request, last_response: None });
            }
        }
    }

    /// Removes partitions from the session.
    fn forget(&mut self, keys: &BTreeSet<PartitionKey>) {
        for key in keys {
            if let Some(partition) = self.partitions.remove(key) {
                self.bytes -= cost(&partition.request);
            }
        }
        self.remove_from_order(keys);
    }

    /// Returns what the consumer requests of each partition, in the order in which they are served.
    fn requests(&self) -> Vec<PartitionRequest> {
        let partitions = self.order.iter().filter_map(|key| self.partitions.get(key));
        partitions.map(|partition| partition.request.clone()).collect()
    }

    /// Removes partitions from the order.
    fn remove_from_order(&mut self, keys: &BTreeSet<PartitionKey>) {
        if !keys.is_empty() {
            self.order.retain(|key| !keys.contains(key));
        }
    }
}

impl SessionRequest {
    pub(crate) fn without_session(request: &FetchRequest) -> Result<Self, ErrorCode> {
        Ok(Self { session_id: 0, partitions: requested_partitions(&request.topics).collect(), is_incremental: false })
    }
}

/// Whether a request continues a session. It may change the session, too.
pub(crate) fn continues(request: &FetchRequest) -> bool {
    !matches!(request.session_epoch, FINAL_EPOCH | INITIAL_EPOCH)
}

impl Sessions {
    pub(crate) fn new(max_sessions: usize, first_id: i32) -> Self {
        Self { sessions: BTreeMap::new(), max_sessions, next_id: first_id.max(1) }
    }

    /// Returns the number of sessions.
    pub(crate) fn len(&self) -> usize {
        self.sessions.len()
    }

    pub(crate) fn begin(
        &mut self,
        request: &FetchRequest,
        owner: Owner,
        now: Instant,
    ) -> Result<SessionRequest, ErrorCode> {
        let named = self.sessions.get(&request.session_id);
        let is_own = named.is_some_and(|session| identity(&session.owner) == identity(&owner));
        if continues(request) {
            return if is_own { self.continue_session(request, now) } else { Err(ErrorCode::FetchSessionIdNotFound) };
        }
        if is_own {
            self.sessions.remove(&request.session_id);
        }
        if request.session_epoch == FINAL_EPOCH {
            return SessionRequest::without_session(request);
        }
        Ok(self.create(request, owner, now))
    }

    /// Remembers what is sent, and omits partitions that have not changed.
    pub(crate) fn finish(
        &mut self,
        session_request: &SessionRequest,
        partitions: Vec<(PartitionRequest, PartitionData)>,
    ) -> Vec<FetchableTopicResponse> {
        let Some(session) = self.sessions.get_mut(&session_request.session_id) else {
            return group_by_topic(partitions);
        };

        let mut kept = Vec::new();
        let mut served = Vec::new();
        for (requested, data) in partitions {
            let key = key(&requested);
            let Some(known) = session.partitions.get_mut(&key) else { continue };
            let offsets = LastResponse {
                high_watermark: data.high_watermark,
                last_stable_offset: data.last_stable_offset,
                log_start: data.log_start_offset,
            };
            let has_records = data.records.as_ref().is_some_and(|records| !records.is_empty());
            let is_news = has_records || is_urgent(&data) || known.last_response != Some(offsets);
            known.last_response = if data.error_code == 0 { Some(offsets) } else { None };

            if has_records {
                served.push(key);
            }
            if is_news || !session_request.is_incremental {
                kept.push((requested, data));
            }
        }

        session.remove_from_order(&served.iter().cloned().collect());
        session.order.extend(served);
        group_by_topic(kept)
    }

    fn create(&mut self, request: &FetchRequest, owner: Owner, now: Instant) -> SessionRequest {
        let requested: Vec<PartitionRequest> = requested_partitions(&request.topics).collect();
        let cost: usize = requested.iter().map(cost).sum();
        let is_full = self.sessions.len() >= self.max_sessions
            && self.sessions.values().all(|session| now.duration_since(session.used) < IN_USE);
        if is_full || cost > scaled(SESSION_BYTES) {
            return SessionRequest { session_id: 0, partitions: requested, is_incremental: false };
        }

        self.make_room(1, cost);
        let id = self.draw_id();
        let order = requested.iter().map(key).collect();
        let partitions = requested
            .iter()
            .map(|request| (key(request), SessionPartition { request: request.clone(), last_response: None }))
            .collect();
        self.sessions.insert(id, FetchSession { epoch: 1, order, partitions, used: now, bytes: cost, owner });
        SessionRequest { session_id: id, partitions: requested, is_incremental: false }
    }

    fn continue_session(&mut self, request: &FetchRequest, now: Instant) -> Result<SessionRequest, ErrorCode> {
        let session = self.sessions.get_mut(&request.session_id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if session.epoch != request.session_epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        session.epoch = if session.epoch == i32::MAX { 1 } else { session.epoch + 1 };
        session.used = now;

        let bytes_before = session.bytes;
        for requested in requested_partitions(&request.topics) {
            session.update(requested);
        }
        session.forget(&forgotten_partitions(request));
        if session.order.is_empty() {
            // No partitions are left.
            self.sessions.remove(&request.session_id);
            return SessionRequest::without_session(request);
        }

        let session_request =
            SessionRequest { session_id: request.session_id, partitions: session.requests(), is_incremental: true };
        if session.bytes > bytes_before {
            self.make_room(0, 0);
        }
        Ok(session_request)
    }

    /// Ends the least recently used sessions, until `more` sessions of this cost fit.
    fn make_room(&mut self, more: usize, cost: usize) {
        let mut held: usize = self.sessions.values().map(|session| session.bytes).sum();
        while self.sessions.len() + more > self.max_sessions || held + cost > scaled(SESSION_BYTES) {
            let Some((&id, oldest)) = self.sessions.iter().min_by_key(|(_, session)| session.used) else { return };
            held -= oldest.bytes;
            self.sessions.remove(&id);
        }
    }

    fn draw_id(&mut self) -> i32 {
        loop {
            let id = self.next_id;
            self.next_id = if id == i32::MAX { 1 } else { id + 1 };
            if !self.sessions.contains_key(&id) {
                return id;
            }
        }
    }
}

/// Returns what stays the same when a client connects again.
fn identity(owner: &Owner) -> Option<(&str, &str)> {
    owner.as_ref().map(|client| (client.principal.as_str(), client.host.as_str()))
}

/// Returns the memory that a partition uses at most, if it does not share its topic's name.
fn cost(requested: &PartitionRequest) -> usize {
    requested.topic.len() + 300
}

fn key(requested: &PartitionRequest) -> PartitionKey {
    (requested.topic.clone(), requested.topic_id, requested.partition)
}

/// Whether the consumer must learn of this at once: an error, a replica in its rack, or truncation.
pub(crate) fn is_urgent(data: &PartitionData) -> bool {
    data.error_code != 0 || data.preferred_read_replica >= 0 || data.diverging_epoch.end_offset >= 0
}

/// Groups partitions by topic, and keeps their order.
fn group_by_topic(partitions: Vec<(PartitionRequest, PartitionData)>) -> Vec<FetchableTopicResponse> {
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    for (requested, data) in partitions {
        match topics.last_mut() {
            Some(last) if *last.topic == *requested.topic && last.topic_id == requested.topic_id => {
                last.partitions.push(data)
            }
            _ => topics.push(FetchableTopicResponse {
                topic: requested.topic.to_string(),
                topic_id: requested.topic_id,
                partitions: vec![data],
            }),
        }
    }
    topics
}

/// Returns the partitions that a request removes from its session.
fn forgotten_partitions(request: &FetchRequest) -> BTreeSet<PartitionKey> {
    let mut forgotten = BTreeSet::new();
    for topic in &request.forgotten_topics_data {
        let name: Arc<str> = topic.topic.as_str().into();
        for partition in &topic.partitions {
            forgotten.insert((Arc::clone(&name), topic.topic_id, *partition));
        }
    }
    forgotten
}

/// Returns the requested partitions, each once.
fn requested_partitions(topics: &[FetchTopic]) -> impl Iterator<Item = PartitionRequest> {
    let all = topics.iter().flat_map(|topic| {
        let name: Arc<str> = topic.topic.as_str().into();
        topic.partitions.iter().map(move |partition| PartitionRequest {
            topic: Arc::clone(&name),
            topic_id: topic.topic_id,
            partition: partition.partition,
            offset: partition.fetch_offset,
            current_leader_epoch: partition.current_leader_epoch,
            last_fetched_epoch: partition.last_fetched_epoch,
            max_bytes: usize::try_from(partition.partition_max_bytes).unwrap_or(0),
        })
    });
    let keyed = all.map(|requested| (requested.topic.to_string(), requested.topic_id, requested.partition, requested));
    by_topic(keyed).into_iter().flat_map(|(_, _, partitions)| partitions.into_iter().map(|(_, requested)| requested))
}

#[cfg(test)]
mod tests {
    use super::*;
    use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
    use highwater_protocol::wire::Payload;

    fn request(session_id: i32, session_epoch: i32, partitions: &[(i32, i64)]) -> FetchRequest {
        let partition = |(partition, fetch_offset): &(i32, i64)| FetchPartition {
            partition: *partition,
            fetch_offset: *fetch_offset,
            partition_max_bytes: 1000,
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic: "t".to_owned(),
            partitions: partitions.iter().map(partition).collect(),
            ..FetchTopic::default()
        };
        let topics = if partitions.is_empty() { Vec::new() } else { vec![topic] };
        FetchRequest { session_id, session_epoch, topics, ..FetchRequest::default() }
    }

    fn empty(session_request: &SessionRequest) -> Vec<(PartitionRequest, PartitionData)> {
        let data = |wanted: &PartitionRequest| PartitionData {
            partition_index: wanted.partition,
            high_watermark: 5,
            records: Some(Payload::default()),
            ..PartitionData::default()
        };
        session_request.partitions.iter().map(|wanted| (wanted.clone(), data(wanted))).collect()
    }

    #[test]
    fn a_session_returns_only_changed_partitions() {
        let now = Instant::now();
        let mut sessions = Sessions::new(10, 7);
        let first = sessions.begin(&request(0, 0, &[(0, 1), (1, 2)]), None, now).expect("starts");
        assert_eq!((first.session_id, first.partitions.len()), (7, 2));
        assert_eq!(sessions.finish(&first, empty(&first))[0].partitions.len(), 2);
        let next = sessions.begin(&request(7, 1, &[]), None, now).expect("continues");
        assert_eq!(next.partitions.len(), 2);
        assert!(sessions.finish(&next, empty(&next)).is_empty());
        let moved = sessions.begin(&request(7, 2, &[(1, 4)]), None, now).expect("continues");
        assert_eq!(moved.partitions.iter().map(|wanted| wanted.offset).collect::<Vec<_>>(), [1, 4]);
        let mut partitions = sessions.sessions[&7].partitions.iter();
        assert!(partitions.all(|((name, ..), known)| Arc::ptr_eq(name, &known.request.topic)), "one copy of a name");
    }

    /// Sessions with many partitions and long names could use unlimited memory, and removing partitions took quadratic
    /// time.
    #[test]
    fn sessions_stay_within_their_memory() {
        let named = |session: i32, session_epoch: i32, count: i32| {
            let mut request = request(session, session_epoch, &[]);
            let partition = |partition| FetchPartition { partition, partition_max_bytes: 1000, ..Default::default() };
            let topic = "t".repeat(30_000);
            request.topics =
                vec![FetchTopic { topic, partitions: (0..count).map(partition).collect(), ..Default::default() }];
            request
        };
        let now = Instant::now();
        let mut sessions = Sessions::new(1000, 1);
        for round in 0..20 {
            let session_request = sessions.begin(&named(0, 0, 300), None, now).expect("starts");
            assert_ne!(session_request.session_id, 0);
            let held: usize = sessions.sessions.values().map(|session| session.bytes).sum();
            assert!(held <= SESSION_BYTES && sessions.len() <= 14, "round {round}: {held} bytes, {}", sessions.len());
        }
        let too_large = sessions.begin(&named(0, 0, 5000), None, now).expect("is served without a session");
        assert_eq!((too_large.session_id, too_large.partitions.len()), (0, 5000), "served without a session");
        let last = *sessions.sessions.keys().max().expect("some");
        let mut forgets = request(last, 1, &[]);
        let (topic, partitions) = ("t".repeat(30_000), (0..299).collect());
        forgets.forgotten_topics_data = vec![ForgottenTopic { topic, partitions, ..Default::default() }];
        assert_eq!(sessions.begin(&forgets, None, now).expect("continues").partitions.len(), 1);
        let left = &sessions.sessions[&last];
        assert_eq!((left.bytes, left.order.len()), (cost(&left.partitions.values().next().expect("one").request), 1));
        // The session grows above the limit, and is ended itself.
        sessions.begin(&named(last, 2, 5000), None, now).expect("is served one last time");
        assert_eq!(sessions.len(), 0);
    }

    /// A client that guessed the id of another client's session got the names of its topics, and could end it.
    #[test]
    fn a_session_belongs_to_its_client() {
        let client = |last| Some(Arc::new(Session::anonymous([127, 0, 0, last].into())));
        let (now, mut sessions) = (Instant::now(), Sessions::new(10, 7));
        let first = sessions.begin(&request(0, 0, &[(0, 1)]), client(1), now).expect("starts");
        assert_eq!(first.session_id, 7);
        for stranger in [client(2), None] {
            let wrong = sessions.begin(&request(7, 1, &[]), stranger.clone(), now).map(drop);
            assert_eq!(wrong, Err(ErrorCode::FetchSessionIdNotFound));
            sessions.begin(&request(7, FINAL_EPOCH, &[]), stranger, now).expect("needs no session");
        }
        let next = sessions.begin(&request(7, 1, &[]), client(1), now).expect("continues, on any connection");
        assert_eq!(next.partitions.len(), 1);
    }

    /// Without this, a consumer of committed records would not learn that a transaction has ended, and show a wrong lag.
    #[test]
    fn a_moved_last_stable_offset_is_news() {
        let now = Instant::now();
        let mut sessions = Sessions::new(10, 7);
        let first = sessions.begin(&request(0, 0, &[(0, 5)]), None, now).expect("starts");
        sessions.finish(&first, empty(&first));
        let next = sessions.begin(&request(7, 1, &[]), None, now).expect("continues");
        let mut partitions = empty(&next);
        partitions[0].1.last_stable_offset = 5;
        assert_eq!(sessions.finish(&next, partitions).len(), 1);
    }

    #[test]
    fn a_wrong_epoch_or_id_is_rejected() {
        let now = Instant::now();
        let mut sessions = Sessions::new(10, 7);
        let first = sessions.begin(&request(0, 0, &[(0, 1)]), None, now).expect("starts");
        let wrong =
            |sessions: &mut Sessions, id, epoch| sessions.begin(&request(id, epoch, &[]), None, now).map(|_| ());
        assert_eq!(wrong(&mut sessions, first.session_id, 5), Err(ErrorCode::InvalidFetchSessionEpoch));
        assert_eq!(wrong(&mut sessions, 99, 1), Err(ErrorCode::FetchSessionIdNotFound));
    }

    /// With more consumers than sessions, each new session ended another one, whose consumer then started a new one.
    #[test]
    fn only_unused_sessions_are_replaced() {
        let mut sessions = Sessions::new(2, 1);
        let start = Instant::now();
        let ids = [(); 3].map(|()| sessions.begin(&request(0, 0, &[(0, 1)]), None, start).expect("starts").session_id);
        assert_eq!(ids, [1, 2, 0], "the third request gets no session");
        sessions.begin(&request(2, 1, &[]), None, start + IN_USE / 2).expect("continues");
        let next = sessions.begin(&request(0, 0, &[(0, 1)]), None, start + IN_USE).expect("starts");
        assert_eq!((next.session_id, sessions.len()), (3, 2));
        assert!(
            sessions.begin(&request(1, 1, &[]), None, start + IN_USE).is_err(),
            "the first session is the least recently used"
        );
        assert!(sessions.begin(&request(2, 2, &[]), None, start + IN_USE).is_ok());
    }
}
