//! Fixed limits of the schema registry, which no setting changes.

use std::time::Duration;

/// How long a read of the schema registry waits for the controller to confirm the node's image.
pub(super) const REGISTRY_CATCH_UP: Duration = Duration::from_secs(2);
/// From this size on, including references, a schema counts as large. Work on large schemas has a separate fair share
/// of the threads.
pub(super) const LARGE_SCHEMA_BYTES: usize = 16 << 10;
/// Number of a batch's records that validation groups by schema at a time, so that it parses each schema once.
pub(super) const SORTED_RECORDS: usize = 100_000;
/// For a schema that omits its references: how many reference lists of its subject's newest versions are tried.
pub(super) const BORROWED_REFERENCES: usize = 10;
/// Maximum size of a node's cache of parsed schemas.
pub(super) const SCHEMA_CACHE_BYTES: usize = 32 << 20;
