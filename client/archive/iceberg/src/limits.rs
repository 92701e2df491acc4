//! What a table may cost, and when it is maintained.

use std::time::Duration;

/// A metadata file, an answer of a catalog, a manifest or a manifest list, after decompression.
pub const METADATA_BYTES: usize = 256 << 20;
/// The tries of one commit, and the longest pause before the second. It doubles with each try.
pub const COMMIT_TRIES: u32 = 8;
pub const COMMIT_PAUSE: Duration = Duration::from_millis(20);
/// One request to a catalog.
pub const CATALOG_TIME: Duration = Duration::from_secs(60);
/// How long a token or handed-out keys are taken to last if the catalog does not say.
pub const CREDENTIALS_TIME: Duration = Duration::from_secs(20 * 60);
/// The characters of a catalog's own words that an error repeats.
pub const QUOTED_CHARS: usize = 500;

/// The files in a manifest that we write. A manifest with less than half of them is small.
pub const MANIFEST_ENTRIES: usize = 10_000;
/// Small manifests are merged once there are so many.
pub const SMALL_MANIFESTS: usize = 40;
/// A data file below this size is small. Those of a day are merged once there are so many.
pub const SMALL_FILE_BYTES: u64 = 32 << 20;
pub const SMALL_FILES: usize = 24;
/// The files of one merge together.
pub const MERGE_BYTES: u64 = 2 * SMALL_FILE_BYTES;

/// How long snapshots are kept, unless the table has `history.expire.max-snapshot-age-ms`.
pub const SNAPSHOT_TIME: Duration = Duration::from_secs(5 * 24 * 3_600);
/// Without that property, the oldest also expire while all take more than this in the metadata.
pub const SNAPSHOTS_BYTES: usize = 4 << 20;
/// How long a snapshot stays after the next one has replaced it, for the queries that read it.
pub const READER_TIME: Duration = Duration::from_secs(15 * 60);
/// The snapshots that are worth a commit for their expiry, and the most that one commit removes.
pub const EXPIRY_BATCH: std::ops::RangeInclusive<usize> = 20..=500;
/// Earlier metadata files, unless the table has `write.metadata.previous-versions-max`.
pub const METADATA_VERSIONS: usize = 100;

/// An older file is never committed.
pub const UNCOMMITTED_TIME: Duration = Duration::from_secs(24 * 3_600);
/// An older file of ours that no snapshot names is deleted. The two days in between allow for wrong clocks.
pub const ORPHAN_TIME: Duration = Duration::from_secs(3 * 24 * 3_600);
/// The time between two searches for such files.
pub const ORPHAN_INTERVAL: Duration = Duration::from_secs(24 * 3_600);
