//! Forwards Raft's log records to `tracing`. Warnings of all replicas share lines.

use std::sync::Arc;

use slog::{Drain, Level, Logger, Never, OwnedKVList, Record, o};

use crate::base::ids::ReplicaKey;
use crate::cluster::events::ReplicaProblems;

/// The logger for one replica's Raft node.
pub(crate) fn logger(key: &ReplicaKey, problems: &Arc<ReplicaProblems>) -> Logger {
    Logger::root(Bridge { replica: key.to_string(), problems: Arc::clone(problems) }.fuse(), o!())
}

/// Forwards the log messages of the Raft library to the node's log, with the replica's name added.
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
            Level::Warning => match for_operators(record.msg().to_string()) {
                Some(warning) => self.problems.warn(replica, warning),
                None => tracing::debug!(target: "raft", replica, "{}", record.msg()),
            },
            Level::Info | Level::Debug => tracing::debug!(target: "raft", replica, "{}", record.msg()),
            Level::Trace => tracing::trace!(target: "raft", replica, "{}", record.msg()),
        }
        Ok(())
    }
}

/// Returns what operators should read for a warning of Raft, or `None` if they have nothing to do.
fn for_operators(warning: String) -> Option<String> {
    if warning.ends_with("since quorum is not active") {
        let reworded =
            "stepped down as leader: a majority of the replicas does not answer; start the nodes that are down";
        return Some(reworded.to_owned());
    }
    // The replica applies these changes next. If there is still no leader then, it campaigns at its next timeout.
    if warning.ends_with("pending configuration changes to apply") {
        return None;
    }
    Some(warning)
}

#[cfg(test)]
mod tests {
    use super::for_operators;

    /// A busy node warned about this while its replicas moved away as planned.
    #[test]
    fn an_election_that_waits_for_a_change_of_replicas_is_no_warning() {
        let waits = "cannot campaign at term 2 since there are still 2 pending configuration changes to apply";
        assert_eq!(for_operators(waits.to_owned()), None);

        let other = "non-follower attempted to restore snapshot";
        assert_eq!(for_operators(other.to_owned()).as_deref(), Some(other));
    }
}
