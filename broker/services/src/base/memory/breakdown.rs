//! What uses the memory of a node, and what an operator can do about the largest part.
//!
//! Only the total is measured. Each part is an estimate, and the rest is [`MemoryUser::Unknown`]. So a cause that
//! nobody counts is reported as unknown, and not blamed on the largest part that happens to be counted.

use std::time::Instant;

use highwater_core::memory::StateKind;
use parking_lot::Mutex;

use crate::base::limits::BREAKDOWN_AGE;

/// A category of memory use in a node's container.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemoryUser {
    /// Memory of the replicas on this node, and of the metadata of all topics.
    Replicas,
    Segments,
    IndexRows,
    /// Memory of client connections, including their socket buffers.
    Connections,
    /// Memory of requests and responses in progress.
    Requests,
    State(StateKind),
    Acls,
    Users,
    Quotas,
    Settings,
    Schemas,
    BucketCache,
    /// Memory of records that push subscriptions are about to send.
    Subscriptions,
    /// Memory of the container's other processes, and of its in-memory files.
    OtherProcesses,
    /// Measured memory use that no estimate accounts for.
    Unknown,
}

/// The bytes of each [`MemoryUser`] at one time.
#[derive(Clone, Debug)]
pub struct Breakdown {
    known: Vec<(MemoryUser, usize)>,
    unknown_bytes: usize,
}

/// The newest [`Breakdown`] of a node, for callers that may ask thousands of times a second.
#[derive(Default)]
pub struct LastBreakdown(Mutex<Option<(Instant, Breakdown)>>);

impl MemoryUser {
    /// Returns the name of this use of memory in metrics and log fields.
    pub fn name(self) -> &'static str {
        match self {
            Self::Replicas => "replicas",
            Self::Segments => "segments",
            Self::IndexRows => "index_rows",
            Self::Connections => "connections",
            Self::Requests => "requests",
            Self::State(kind) => kind.name(),
            Self::Acls => "acls",
            Self::Users => "users",
            Self::Quotas => "quotas",
            Self::Settings => "settings",
            Self::Schemas => "schemas",
            Self::BucketCache => "bucket_cache",
            Self::Subscriptions => "subscriptions",
            Self::OtherProcesses => "other_processes",
            Self::Unknown => "unknown",
        }
    }

    /// Returns advice for an operator on how to reduce this use of memory.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Replicas => "delete unused topics, add nodes",
            Self::Segments => "raise segment.ms and segment.bytes, lower the retention",
            Self::IndexRows => "write to fewer partitions, let producers send larger batches",
            Self::Connections => "close unused clients, look for clients that do not read their responses",
            Self::Requests => "let clients send and fetch less at a time, lower queued.max.request.bytes",
            Self::State(StateKind::Producers) => "reuse producers",
            Self::State(StateKind::Groups) => "delete unused groups with `highwater group delete`",
            Self::State(StateKind::Transactions) => "reuse transactional ids, lower transactional.id.expiration.ms",
            Self::Acls => "remove unused ACLs, replace many by one for a prefix or a user group",
            Self::Users => "delete unused users",
            Self::Quotas => "remove unused quotas, replace many by a default",
            Self::Settings => "remove the settings of unused groups and topics",
            Self::Schemas => "permanently delete unused schemas",
            Self::BucketCache => "lower remote.cache.bytes",
            Self::Subscriptions => "pause subscriptions whose endpoints are slow",
            Self::OtherProcesses => "move them elsewhere",
            Self::Unknown => "report a bug if the use keeps growing",
        }
    }

    /// Returns the name of this use of memory as the plural subject of a sentence.
    fn subject(self) -> &'static str {
        match self {
            Self::Replicas => "the replicas of partitions",
            Self::Segments => "log segments",
            Self::IndexRows => "index rows",
            Self::Connections => "connections and their socket buffers",
            Self::Requests => "requests and responses",
            Self::State(StateKind::Producers) => "idempotent producers",
            Self::State(StateKind::Groups) => "groups and their offsets",
            Self::State(StateKind::Transactions) => "transactional ids",
            Self::Acls => "ACLs",
            Self::Users => "users",
            Self::Quotas => "quotas",
            Self::Settings => "stored settings",
            Self::Schemas => "schemas",
            Self::BucketCache => "cached records from the bucket",
            Self::Subscriptions => "the records of subscriptions",
            Self::OtherProcesses => "other processes or files in memory",
            Self::Unknown => "unknown parts",
        }
    }
}

impl Breakdown {
    /// Combines the estimates with `used_bytes`, the measured use of the container. No estimate counts as more than
    /// that.
    pub fn new(used_bytes: usize, estimates: impl IntoIterator<Item = (MemoryUser, usize)>) -> Self {
        let known: Vec<_> = estimates.into_iter().map(|(user, bytes)| (user, bytes.min(used_bytes))).collect();
        let known_bytes: usize = known.iter().map(|(_, bytes)| bytes).sum();
        Self { known, unknown_bytes: used_bytes.saturating_sub(known_bytes) }
    }

    /// Returns all categories of memory use with their bytes, the unknown one last.
    pub fn parts(&self) -> impl Iterator<Item = (MemoryUser, usize)> {
        self.known.iter().copied().chain([(MemoryUser::Unknown, self.unknown_bytes)])
    }

    /// Returns the category that uses the most memory.
    pub fn largest(&self) -> MemoryUser {
        match self.largest_known() {
            Some((user, bytes)) if bytes >= self.unknown_bytes => user,
            _ => MemoryUser::Unknown,
        }
    }

    /// Names the largest category of memory use with its size, and says what to do. Worded as the end of a sentence.
    pub fn explanation(&self) -> String {
        let largest = self.largest();
        let (known, known_bytes) = self.largest_known().unwrap_or((MemoryUser::Unknown, 0));
        let cause = if largest != MemoryUser::Unknown {
            format!("{} use the most, about {} MiB", known.subject(), known_bytes >> 20)
        } else if known_bytes > self.unknown_bytes / 2 {
            let unknown_mib = self.unknown_bytes >> 20;
            format!(
                "the use of {unknown_mib} MiB is unknown, and {} use about {} MiB",
                known.subject(),
                known_bytes >> 20
            )
        } else {
            format!("the use of {} MiB is unknown", self.unknown_bytes >> 20)
        };
        format!("{cause}: {}, or give the node more memory", largest.advice())
    }

    fn largest_known(&self) -> Option<(MemoryUser, usize)> {
        self.known.iter().copied().max_by_key(|(_, bytes)| *bytes)
    }
}

impl LastBreakdown {
    /// Returns the last breakdown, after replacing it if it is not recent.
    pub fn recent(&self, estimate: impl FnOnce() -> Breakdown) -> Breakdown {
        let mut last = self.0.lock();
        last.take_if(|(at, _)| at.elapsed() >= BREAKDOWN_AGE);
        last.get_or_insert_with(|| (Instant::now(), estimate())).1.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Health advised to reduce clients or partitions, whatever had filled the node.
    #[test]
    fn the_largest_part_is_named_and_an_unexplained_one_is_not_blamed_on_others() {
        let explained = |segment_mib: usize| {
            let estimates = [(MemoryUser::Connections, 10 << 20), (MemoryUser::Segments, segment_mib << 20)];
            Breakdown::new(200 << 20, estimates).explanation()
        };
        assert!(explained(150).starts_with("log segments use the most, about 150 MiB: raise segment.ms"));
        assert!(explained(900).starts_with("log segments use the most, about 200 MiB: "));
        assert!(explained(80).starts_with("the use of 110 MiB is unknown, and log segments use about 80 MiB: report"));
        assert!(explained(0).starts_with("the use of 190 MiB is unknown: report a bug"));
    }
}
