//! Share sessions (KIP-932). A session remembers the partitions of one member of a group, and holds its locks. It ends with
//! the connection that opened it, so that the records of a crashed consumer come back at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use highwater_core::queue::{Holder, Origin};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::limits::{SESSION_SHORTEST_WAIT, SESSION_UNKNOWN_PARTITIONS};
use super::{Queue, Queues};

/// All share sessions of a node, by group and member.
#[derive(Default)]
pub struct ShareSessions(Mutex<BTreeMap<(String, String), Arc<ShareSession>>>);

/// The session of one member on this node.
pub struct ShareSession {
    pub group: String,
    member: String,
    pub holder: Holder,
    /// Number of the connection that opened it.
    connection: u64,
    is_ended: watch::Sender<bool>,
    state: Mutex<SessionState>,
}

#[derive(Default)]
struct SessionState {
    /// The epoch of the last request.
    epoch: i32,
    partitions: BTreeSet<PartitionId>,
    /// The partitions in which the session may have locks.
    used: BTreeSet<PartitionId>,
    /// The number of records of ordered queues that the member has got, and not acknowledged.
    ordered_records: u64,
    /// When the member last got such records.
    ordered_at: Option<Instant>,
}

impl ShareSessions {
    /// Opens a session, and ends the member's earlier one. If that had the same connection, the member keeps its locks.
    pub fn open(
        &self,
        queues: &Arc<Queues>,
        (group, member): (&str, &str),
        connection: u64,
    ) -> Result<Arc<ShareSession>, ErrorCode> {
        let limit = queues.services.node.cluster().group_config.share.max_sessions;
        let key = (group.to_owned(), member.to_owned());
        let mut all = self.0.lock();
        if all.len() >= limit && !all.contains_key(&key) {
            return Err(ErrorCode::ShareSessionLimitReached);
        }

        let (holder, used) = match all.get(&key) {
            // Without its partitions, the earlier session releases nothing when it ends below.
            Some(earlier) if earlier.connection == connection => {
                let used = std::mem::take(&mut earlier.state.lock().used);
                (earlier.holder, used)
            }
            _ => (queues.new_holder(), BTreeSet::new()),
        };
        let session = Arc::new(ShareSession {
            group: key.0.clone(),
            member: key.1.clone(),
            holder,
            connection,
            is_ended: watch::Sender::new(false),
            state: Mutex::new(SessionState { used, ..SessionState::default() }),
        });

        let earlier = all.insert(key, Arc::clone(&session));
        drop(all);
        if let Some(earlier) = earlier {
            earlier.end(queues);
        }
        Ok(session)
    }

    /// Returns the session that a request with this epoch continues. The epoch -1 of a last request is always right.
    pub fn resume(&self, (group, member): (&str, &str), epoch: i32) -> Result<Arc<ShareSession>, ErrorCode> {
        let key = (group.to_owned(), member.to_owned());
        let session = self.0.lock().get(&key).cloned();
        let session = session.ok_or(ErrorCode::ShareSessionNotFound)?;

        if epoch != -1 {
            let mut state = session.state.lock();
            let next_epoch = state.epoch.checked_add(1).unwrap_or(1);
            if epoch != next_epoch {
                return Err(ErrorCode::InvalidShareSessionEpoch);
            }
            state.epoch = epoch;
        }
        Ok(session)
    }

    /// Closes a share session. If the member has opened a newer session since, that one stays open.
    pub fn close(&self, queues: &Arc<Queues>, session: &ShareSession) {
        let key = (session.group.clone(), session.member.clone());
        let mut all = self.0.lock();
        if all.get(&key).is_some_and(|current| std::ptr::eq(&**current, session)) {
            all.remove(&key);
        }
        drop(all);
        session.end(queues);
    }

    /// Ends the sessions of a connection that was closed.
    pub fn close_connection(&self, queues: &Arc<Queues>, connection: u64) {
        let ended: Vec<_> = self.0.lock().extract_if(.., |_, session| session.connection == connection).collect();
        for (_, session) in &ended {
            session.end(queues);
        }
    }

    pub fn len(&self) -> usize {
        self.0.lock().len()
    }
}

impl ShareSession {
    pub fn has(&self, partition: &PartitionId) -> bool {
        self.state.lock().partitions.contains(partition)
    }

    /// Adds and removes partitions of the session, and returns all its partitions. Partitions that do not exist are
    /// kept, since this node may just not know them yet, but only up to `SESSION_UNKNOWN_PARTITIONS`.
    pub fn update(
        &self,
        added: impl Iterator<Item = PartitionId>,
        forgotten: impl Iterator<Item = PartitionId>,
        exists: impl Fn(PartitionId) -> bool,
    ) -> Vec<PartitionId> {
        let mut state = self.state.lock();
        state.partitions.extend(added);
        for partition in forgotten {
            state.partitions.remove(&partition);
        }

        let all: Vec<PartitionId> = state.partitions.iter().copied().collect();
        if all.len() > SESSION_UNKNOWN_PARTITIONS {
            let unknown = all.iter().filter(|partition| !exists(**partition));
            for partition in unknown.skip(SESSION_UNKNOWN_PARTITIONS) {
                state.partitions.remove(partition);
            }
        }
        all
    }

    /// Notes that the session has got locks in a queue. If it has ended meanwhile, releases them and returns `false`.
    pub fn keep_locks(&self, queue: &Queue) -> bool {
        // `end` sets its flag first and takes the partitions second. With the opposite order here, one of both releases.
        self.state.lock().used.insert((queue.id.topic_id, queue.id.partition));
        let is_ended = *self.is_ended.borrow();
        if is_ended {
            queue.release(self.holder);
        }
        !is_ended
    }

    /// Notes that the member gets this number of records of a queue that keeps the order of keys.
    pub fn note_ordered_records(&self, records: u64) {
        let mut state = self.state.lock();
        state.ordered_records = state.ordered_records.saturating_add(records);
        state.ordered_at = Some(Instant::now());
    }

    /// Notes that the member has acknowledged this number of records, not counting renewals.
    pub fn note_acknowledged(&self, records: u64) {
        let mut state = self.state.lock();
        state.ordered_records = state.ordered_records.saturating_sub(records);
    }

    /// Returns how long a fetch may wait, if it asks for `max_wait`.
    ///
    /// A session has one request at a time. So a member that fetches while it works cannot acknowledge until the fetch
    /// ends, and the next records of its keys wait for that. Such a fetch waits only half as long as the member has had
    /// its newest records: quick work is acknowledged soon, and slow work costs few fetches.
    pub fn limit_wait(&self, max_wait: Duration) -> Duration {
        let state = self.state.lock();
        match state.ordered_at {
            Some(since) if state.ordered_records > 0 => (since.elapsed() / 2).max(SESSION_SHORTEST_WAIT).min(max_wait),
            _ => max_wait,
        }
    }

    /// Completes when the session has ended.
    pub async fn ended(&self) {
        drop(self.is_ended.subscribe().wait_for(|is_ended| *is_ended).await);
    }

    fn end(&self, queues: &Arc<Queues>) {
        self.is_ended.send_replace(true);
        let used = std::mem::take(&mut self.state.lock().used);
        for (topic_id, partition) in used {
            if let Ok(queue) = Queue::open(queues, &self.group, topic_id, partition, Origin::Members) {
                queue.release(self.holder);
            }
        }
    }
}
