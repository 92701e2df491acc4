//! Fixed limits of what a node keeps for mirrors and schemas, which no setting changes.

use std::time::Duration;

/// Parsed schemas that a node keeps.
pub(super) const SCHEMA_CACHE_BYTES: usize = 32 << 20;
/// Ends of a mirror's source that a lagging partition remembers with their times.
pub(super) const MIRROR_LAG_SAMPLES: usize = 64;
/// Characters of a mirrored partition's error.
pub const MIRROR_ERROR_CHARACTERS: usize = 1000;
/// Requests that one pass of a mirror has in flight, and unknown schemas that a node looks for at a time.
pub const MIRROR_STATE_REQUESTS: usize = 8;
/// The time between paced requests to the registry of a mirror's source. Confluent Cloud allows 75 a second, for all clients
/// together.
pub(super) const MIRROR_REGISTRY_INTERVAL: Duration = Duration::from_millis(25);
/// A mirror's findings of one severity and kind that are listed, and the bytes of each one's name and message.
pub(super) const MIRROR_FINDINGS: usize = 100;
pub(super) const MIRROR_FINDING_BYTES: usize = 4096;
