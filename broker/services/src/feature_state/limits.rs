//! Fixed limits of what a node keeps for mirrors and schemas, which no setting changes.

use std::time::Duration;

/// Maximum size of a node's cache of parsed schemas.
pub(super) const SCHEMA_CACHE_BYTES: usize = 32 << 20;
/// How many past end offsets of the source, with their times, a mirrored partition keeps to compute its lag.
pub(super) const MIRROR_LAG_SAMPLES: usize = 64;
/// Maximum length of a mirrored partition's error message, in characters.
pub const MIRROR_ERROR_CHARACTERS: usize = 1000;
/// Maximum number of concurrent requests in a mirror's sync pass, and of concurrent lookups of unknown schemas.
pub const MIRROR_STATE_REQUESTS: usize = 8;
/// The time between paced requests to the registry of a mirror's source. Confluent Cloud allows 75 a second, for all clients
/// together.
pub(super) const MIRROR_REGISTRY_INTERVAL: Duration = Duration::from_millis(25);
/// How many of a mirror's findings of one severity and kind are listed.
pub(super) const MIRROR_FINDINGS: usize = 100;
/// Maximum size of a finding's name and of its message.
pub(super) const MIRROR_FINDING_BYTES: usize = 4096;
