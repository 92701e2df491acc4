//! Timeouts, and the deadlines of groups, transactions and queues.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::Monotonic;

/// Converts a timeout in milliseconds. A negative one counts as 0.
pub(crate) fn millis(timeout_ms: i32) -> u64 {
    u64::try_from(timeout_ms).unwrap_or(0)
}

/// The next deadline of each group. It may be earlier than necessary: the group is then checked too early, and
/// scheduled again.
#[derive(Default)]
pub(crate) struct Deadlines {
    by_time: BTreeSet<(Monotonic, String)>,
    by_group: BTreeMap<String, Monotonic>,
}

impl Deadlines {
    /// Returns the earliest deadline with its group.
    pub(crate) fn first(&self) -> Option<&(Monotonic, String)> {
        self.by_time.first()
    }

    pub(crate) fn get(&self, group: &str) -> Option<Monotonic> {
        self.by_group.get(group).copied()
    }

    /// Sets the deadline of a group.
    pub(crate) fn set(&mut self, group: &str, deadline: Option<Monotonic>) {
        if self.get(group) == deadline {
            return;
        }
        if let Some(former) = self.by_group.remove(group) {
            self.by_time.remove(&(former, group.to_owned()));
        }
        if let Some(deadline) = deadline {
            self.by_group.insert(group.to_owned(), deadline);
            self.by_time.insert((deadline, group.to_owned()));
        }
    }
}
