//! Forwards Raft's log records to `tracing`. Warnings of all replicas share lines.

use std::sync::Arc;

use slog::{Drain, Level, Logger, Never, OwnedKVList, Record, o};

use crate::base::ids::ReplicaKey;
use crate::cluster::events::ReplicaProblems;

/// The logger for one replica's Raft node.
pub(crate) fn logger(key: &ReplicaKey, problems: &Arc<ReplicaProblems>) -> Logger {
    Logger::root(Bridge { replica: key.to_string(), problems: Arc::clone(problems) }.fuse(), o!())
}

/// Adds the replica's name.
struct Bridge {
    replica: String,
    problems: Arc<ReplicaProblems>,
}

impl Drain for Bridge {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record<'_>, _: &OwnedKVList) -> Result<(), Never> {
        let replica = &self.replica;
        match record.level() {
            Level::Critical | Level::Error => self.problems.error(replica, record.msg().to_string(), None),
            Level::Warning => self.problems.warn(replica, reworded(record.msg().to_string())),
            Level::Info | Level::Debug => tracing::debug!(target: "raft", replica, "{}", record.msg()),
            Level::Trace => tracing::trace!(target: "raft", replica, "{}", record.msg()),
        }
        Ok(())
    }
}

/// Rewords the one warning of Raft that operators see regularly.
fn reworded(warning: String) -> String {
    if warning.ends_with("since quorum is not active") {
        return "stepped down as leader: a majority of the replicas does not answer; start the silent nodes".to_owned();
    }
    warning
}
