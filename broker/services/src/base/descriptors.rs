//! Divides the process's limit of open files between segments, connections, and a reserve. The reserve is for what must
//! never fail for lack of a descriptor: the journal, health checks, peers, and files that are open for a moment.

use rustix::process::{Resource, getrlimit, setrlimit};

use super::platform;

/// The lower limit for the file descriptors that are held in reserve. The reserve is otherwise an eighth of the
/// process's limit.
const MIN_RESERVED: usize = 64;
/// The upper limit for the file descriptors that are held in reserve.
const MAX_RESERVED: usize = 1024;
/// Lower bound for the number of segment files that may stay open.
const MIN_SEGMENT_FILES: usize = 64;
/// Upper bound for the number of segment files that may stay open.
const MAX_SEGMENT_FILES: usize = 65_536;

/// Raises the limit of open files as far as allowed: each partition keeps one or two files open.
pub fn raise_open_file_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = platform::max_open_files(limit);
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!(%error, "failed to raise the limit of open files");
    }
}

/// The process's limit of open files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Descriptors {
    limit: usize,
}

impl Descriptors {
    /// Reads the current limit.
    pub fn of_process() -> Self {
        let limit = getrlimit(Resource::Nofile).current;
        Self { limit: limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX) }
    }

    /// The limit of open files.
    pub(crate) fn limit(self) -> usize {
        self.limit
    }

    fn reserved(self) -> usize {
        (self.limit / 8).clamp(MIN_RESERVED, MAX_RESERVED)
    }

    /// Returns how many client connections are allowed. A quarter of the limit always remains for segments.
    pub(crate) fn connections(self) -> usize {
        (self.limit - self.limit / 4).saturating_sub(self.reserved())
    }

    /// Returns how many connections are reserved for health checks. The same number is reserved for peers that have not
    /// identified themselves yet.
    pub(crate) fn spare(self) -> usize {
        self.reserved() / 8
    }

    /// Returns how many segment files may stay open beside this many connections: at most half of the limit.
    pub fn segment_files(self, connections: usize) -> usize {
        let left = self.limit.saturating_sub(self.reserved()).saturating_sub(connections);
        left.min(self.limit / 2).clamp(MIN_SEGMENT_FILES, MAX_SEGMENT_FILES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_add_up_to_less_than_the_limit() {
        for limit in [256, 1024, 4096, 20_000, 65_536, 1 << 20] {
            let shares = Descriptors { limit };
            for connections in [0, shares.connections() / 2, shares.connections()] {
                let used = connections + shares.segment_files(connections) + shares.reserved();
                assert!(used <= limit, "{used} of {limit} with {connections} connections");
            }
            assert!(shares.connections() >= limit / 2, "{} connections at {limit}", shares.connections());
        }
    }

    #[test]
    fn no_limit_leaves_room_for_everything() {
        let shares = Descriptors { limit: usize::MAX };
        assert!(shares.connections() > 1 << 32);
        assert_eq!(shares.segment_files(1000), MAX_SEGMENT_FILES);
    }
}
