//! Fetch sessions (KIP-227): the broker remembers the partitions that a consumer reads, and responds only with those
//! that have changed.
//!
//! A fetch takes the partitions out of its session while it runs. So it waits for other consumers only while a session begins, ends
//! or grows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::FetchRequest;
use parking_lot::{Mutex, RwLock};

use super::fetched::FetchedPartitions;
use crate::base::memory::{expect, max_cache_bytes};
use crate::security::Session;

/// Epoch of a request without a session. It ends the session that it names.
const FINAL_EPOCH: i32 = -1;
/// Epoch of a request that starts a session.
const INITIAL_EPOCH: i32 = 0;

/// The memory limit for the partitions of all fetch sessions while memory is free, enough for about 300,000 partitions.
/// A request that alone needs more gets no session.
const SESSION_BYTES: usize = 128 << 20;
/// A session that was used more recently than this is never replaced. Otherwise, with too many consumers, they would
/// keep ending each other's sessions.
const IN_USE: Duration = Duration::from_secs(120);

/// The client that a fetch session belongs to. It is checked because other clients could guess the session's id, and
/// would then see its topics.
pub(crate) type Owner = Option<Arc<Session>>;

struct FetchSession {
    epoch: i32,
    /// Whether the session names its partitions by topic id. Neither side can match these with those of a request by
    /// name.
    by_id: bool,
    /// The session's partitions. `None` during a fetch, and after a cancelled one.
    partitions: Option<FetchedPartitions>,
    used: Instant,
    /// The memory that the session's partitions use.
    bytes: usize,
    /// The client, if ACLs limit what it may do.
    owner: Owner,
}

/// A fetch request, combined with its session.
pub struct SessionRequest {
    pub session_id: i32,
    pub partitions: FetchedPartitions,
    session: Option<Arc<Mutex<FetchSession>>>,
}

/// All sessions, limited in number and memory.
pub struct Sessions(RwLock<SessionTable>);

/// The fetch sessions by id. Its lock is taken before that of a session.
struct SessionTable {
    sessions: BTreeMap<i32, Arc<Mutex<FetchSession>>>,
    max_sessions: usize,
    next_id: i32,
}

impl SessionRequest {
    pub fn without_session(request: &FetchRequest) -> Self {
        Self { session_id: 0, partitions: FetchedPartitions::new(&request.topics), session: None }
    }

    /// Stores the partitions in the fetch session for its next request. Call it before the response is sent.
    pub fn finish(self) {
        if let Some(session) = self.session {
            session.lock().partitions = Some(self.partitions);
        }
    }
}

/// Whether a request continues a session. It may change the session, too.
pub fn continues(request: &FetchRequest) -> bool {
    !matches!(request.session_epoch, FINAL_EPOCH | INITIAL_EPOCH)
}

impl Sessions {
    pub fn new(max_sessions: usize, first_id: i32) -> Self {
        Self(RwLock::new(SessionTable { sessions: BTreeMap::new(), max_sessions, next_id: first_id.max(1) }))
    }

    /// Returns the number of sessions.
    pub fn count(&self) -> usize {
        self.0.read().sessions.len()
    }

    /// Returns the memory of all sessions.
    pub fn bytes(&self) -> usize {
        self.0.read().held_bytes()
    }

    /// Ends the sessions for which there is no memory any more.
    pub fn fit_to_memory(&self) {
        self.0.write().evict_for(0, 0);
    }

    /// Starts, continues or ends the session that a fetch request names. `by_id` says whether the request's version has
    /// topic ids instead of names.
    pub fn begin(
        &self,
        request: &FetchRequest,
        by_id: bool,
        owner: Owner,
        now: Instant,
    ) -> Result<SessionRequest, ErrorCode> {
        let named = self.0.read().sessions.get(&request.session_id).cloned();
        let own = named.filter(|session| identity(&session.lock().owner) == identity(&owner));
        if continues(request) {
            return self.continue_session(own.ok_or(ErrorCode::FetchSessionIdNotFound)?, request, by_id, now);
        }
        if own.is_some() {
            self.0.write().sessions.remove(&request.session_id);
        }

        let mut session_request = SessionRequest::without_session(request);
        if request.session_epoch == INITIAL_EPOCH {
            self.0.write().create(&mut session_request, by_id, owner, now);
        }
        Ok(session_request)
    }

    fn continue_session(
        &self,
        session: Arc<Mutex<FetchSession>>,
        request: &FetchRequest,
        by_id: bool,
        now: Instant,
    ) -> Result<SessionRequest, ErrorCode> {
        let mut partitions = session.lock().take_partitions(request.session_epoch, by_id, now)?;
        partitions.update(request);
        if partitions.is_empty() {
            self.0.write().sessions.remove(&request.session_id);
            return Ok(SessionRequest::without_session(request));
        }

        let bytes_before = std::mem::replace(&mut session.lock().bytes, partitions.bytes());
        if partitions.bytes() > bytes_before {
            self.0.write().evict_for(0, 0);
        }
        Ok(SessionRequest { session_id: request.session_id, partitions, session: Some(session) })
    }
}

impl FetchSession {
    /// Takes the partitions out of the session for one fetch. After an error, the consumer starts a new session.
    fn take_partitions(&mut self, epoch: i32, by_id: bool, now: Instant) -> Result<FetchedPartitions, ErrorCode> {
        if self.epoch == epoch && self.by_id != by_id {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        let partitions = self.partitions.take_if(|_| self.epoch == epoch).ok_or(ErrorCode::InvalidFetchSessionEpoch)?;
        self.epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
        self.used = now;
        Ok(partitions)
    }
}

impl SessionTable {
    /// Gives a request a session, if the limits on sessions allow another.
    fn create(&mut self, request: &mut SessionRequest, by_id: bool, owner: Owner, now: Instant) {
        let bytes = request.partitions.bytes();
        let is_full = self.sessions.len() >= self.max_sessions
            && self.sessions.values().all(|session| now.duration_since(session.lock().used) < IN_USE);
        expect(bytes);
        if is_full || bytes > max_cache_bytes(self.held_bytes(), SESSION_BYTES) {
            return;
        }

        self.evict_for(1, bytes);
        let session = Arc::new(Mutex::new(FetchSession { epoch: 1, by_id, partitions: None, used: now, bytes, owner }));
        request.session_id = self.draw_id();
        request.session = Some(Arc::clone(&session));
        self.sessions.insert(request.session_id, session);
    }

    /// Ends the least recently used sessions, until `more` sessions of this cost fit.
    fn evict_for(&mut self, more: usize, cost: usize) {
        let mut held = self.held_bytes();
        let max_bytes = max_cache_bytes(held, SESSION_BYTES);
        while self.sessions.len() + more > self.max_sessions || held + cost > max_bytes {
            let Some((&id, oldest)) = self.sessions.iter().min_by_key(|(_, session)| session.lock().used) else {
                return;
            };
            // It may have grown since the sum.
            held = held.saturating_sub(oldest.lock().bytes);
            self.sessions.remove(&id);
        }
    }

    fn held_bytes(&self) -> usize {
        self.sessions.values().map(|session| session.lock().bytes).sum()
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

/// Returns the identity of a session's owner, which stays the same when the client reconnects.
fn identity(owner: &Owner) -> Option<(&str, &str)> {
    owner.as_ref().map(|client| (client.principal.as_str(), client.host.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read::fetched::tests::request;

    /// Runs a whole fetch, and returns the id of its session.
    fn fetch(sessions: &Sessions, request: &FetchRequest, owner: Owner, now: Instant) -> Result<i32, ErrorCode> {
        let session_request = sessions.begin(request, false, owner, now)?;
        let id = session_request.session_id;
        session_request.finish();
        Ok(id)
    }

    /// Sessions with many partitions and long names could use unlimited memory.
    #[test]
    fn sessions_stay_within_their_memory() {
        let named = |session: i32, session_epoch: i32, name_bytes: usize| {
            let mut request = request(session, session_epoch, &[(0, 0)]);
            request.topics[0].topic = "t".repeat(name_bytes);
            request
        };
        let now = Instant::now();
        let sessions = Sessions::new(1000, 1);
        for id in 1..=6 {
            assert_eq!(fetch(&sessions, &named(0, 0, SESSION_BYTES / 4), None, now), Ok(id));
        }
        assert_eq!(sessions.count(), 3);
        assert_eq!(fetch(&sessions, &named(0, 0, SESSION_BYTES), None, now), Ok(0), "served without a session");
        assert_eq!(fetch(&sessions, &named(6, 1, SESSION_BYTES), None, now), Ok(6), "served one last time");
        assert_eq!(sessions.count(), 0);
    }

    /// A client that guessed the id of another client's session got the names of its topics, and could end it.
    #[test]
    fn a_session_belongs_to_its_client() {
        let client = |last| Some(Arc::new(Session::anonymous([127, 0, 0, last].into())));
        let now = Instant::now();
        let sessions = Sessions::new(10, 7);
        assert_eq!(fetch(&sessions, &request(0, 0, &[(0, 1)]), client(1), now), Ok(7));
        for stranger in [client(2), None] {
            assert_eq!(
                fetch(&sessions, &request(7, 1, &[]), stranger.clone(), now),
                Err(ErrorCode::FetchSessionIdNotFound)
            );
            assert_eq!(fetch(&sessions, &request(7, FINAL_EPOCH, &[]), stranger, now), Ok(0));
        }
        assert_eq!(fetch(&sessions, &request(7, 1, &[]), client(1), now), Ok(7), "it continues on any connection");
    }

    #[test]
    fn a_wrong_epoch_or_id_is_rejected_and_so_is_a_second_fetch_at_a_time() {
        let now = Instant::now();
        let sessions = Sessions::new(10, 7);
        let next = |id, epoch| fetch(&sessions, &request(id, epoch, &[]), None, now);
        let first = sessions.begin(&request(0, 0, &[(0, 1)]), false, None, now).expect("starts");
        assert_eq!(next(7, 1), Err(ErrorCode::InvalidFetchSessionEpoch));
        first.finish();
        assert_eq!(next(7, 5), Err(ErrorCode::InvalidFetchSessionEpoch));
        assert_eq!(next(99, 1), Err(ErrorCode::FetchSessionIdNotFound));
        assert_eq!(next(7, 1), Ok(7));
    }

    /// With more consumers than sessions, each new session ended another one, whose consumer then started a new one.
    #[test]
    fn only_unused_sessions_are_replaced() {
        let start = Instant::now();
        let sessions = Sessions::new(2, 1);
        let next = |id, epoch, now| fetch(&sessions, &request(id, epoch, &[(0, 1)]), None, now);
        assert_eq!([(); 3].map(|()| next(0, 0, start)), [Ok(1), Ok(2), Ok(0)], "the third request gets no session");
        assert_eq!(next(2, 1, start + IN_USE / 2), Ok(2));
        assert_eq!((next(0, 0, start + IN_USE), sessions.count()), (Ok(3), 2));
        assert!(next(1, 1, start + IN_USE).is_err(), "the first session is the least recently used");
        assert_eq!(next(2, 2, start + IN_USE), Ok(2));
    }
}
