//! The identity under which a caller gets its fair share of a pool.

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;

static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// A caller's identity for fair scheduling, on three levels. A pool is shared among users, then among the subjects of a
/// user, then among the members of a subject.
///
/// It keeps hashes of the names, so that a copy costs nothing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CallerId {
    user: u64,
    subject: u64,
    member: u64,
}

impl CallerId {
    /// Identifies a caller. The subject is what the user works on, such as a topic or an endpoint. A member is a client
    /// or a subscription.
    pub fn new(user: &str, subject: impl Hash, member: impl Hash) -> Self {
        Self { user: hash(user), subject: hash(subject), member: hash(member) }
    }

    pub fn with_user(self, user: &str) -> Self {
        Self { user: hash(user), ..self }
    }

    /// Returns the keys of the caller's accounts on its three levels: user, subject and member.
    pub(super) fn levels(self) -> [Self; 3] {
        [Self { subject: 0, member: 0, ..self }, Self { member: 0, ..self }, self]
    }

    /// Whether this key identifies a single caller, rather than a user or subject above it in the hierarchy.
    pub(super) fn is_member(self) -> bool {
        self.member != 0
    }
}

/// Hashes a name. Never returns 0, which stands for a whole level.
fn hash(name: impl Hash) -> u64 {
    HASHER.hash_one(name) | 1
}
