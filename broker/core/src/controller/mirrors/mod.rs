//! Mirrors, as the controller keeps them: their sources, their topics, and the ACLs and quotas that they have added.
//!
//! Nothing here talks to a source or parses its address. Nodes do that, and send an [`Edit`].
//!
//! Invariant: a mirrored topic is created together with its entry here, so every image that has the topic knows that it
//! is read-only. It leaves the phase `Promoting` only when all its partitions have ended their mirror.

mod access;
mod differences;
mod edit;
mod lookup;
mod members;
mod promotion;
pub(super) mod state;
pub(super) mod stored;
mod topics;

pub use self::access::check_quota;
pub(super) use self::edit::decide;
pub use self::edit::{Action, Edit, MIRRORS, Pause};
pub use self::lookup::{CONFLICT, not_found, own_topic};
pub use self::members::USER_GROUPS;
pub use self::promotion::{PartitionEnd, Promotion};
pub use self::state::Mirrors;
pub use self::stored::{Mirror, MirroredTopic, Phase};
pub use self::topics::{SourceTopic, SourceTopics, TOPICS_PER_EDIT};
use super::image::Image;

impl Image {
    /// Returns the lowest producer id that neither a source of a mirror nor a restored cluster can have used.
    pub fn first_producer_id(&self) -> i64 {
        self.restore.first_producer_id.max(self.mirrors.first_producer_id)
    }
}
