//! What a table may cost, and when it is maintained.

use std::time::Duration;

/// The maximum size, after decompression, of a metadata file, a catalog's response, a manifest or a manifest list.
pub const METADATA_BYTES: usize = 256 << 20;
/// The maximum number of attempts for one commit. The pause before the second is at most `COMMIT_PAUSE`, and that limit
/// doubles with each attempt.
pub const COMMIT_TRIES: u32 = 8;
pub const COMMIT_PAUSE: Duration = Duration::from_millis(20);
/// The timeout for one request to a catalog.
pub const CATALOG_TIME: Duration = Duration::from_secs(60);
/// How long a token or handed-out keys are taken to last if the catalog does not say.
pub const CREDENTIALS_TIME: Duration = Duration::from_secs(20 * 60);
/// The maximum number of characters of a catalog's message that an error quotes.
pub const QUOTED_CHARS: usize = 500;

/// The maximum number of files in a manifest that Highwater writes. A manifest with less than half as many counts as
/// small.
pub const MANIFEST_ENTRIES: usize = 10_000;
/// The number of small manifests at which they are merged.
pub const SMALL_MANIFESTS: usize = 40;
/// A data file below this size counts as small. The small files of a day are merged once there are `SMALL_FILES` of
/// them.
pub const SMALL_FILE_BYTES: u64 = 32 << 20;
pub const SMALL_FILES: usize = 24;
/// The maximum total size of the files in one merge.
pub const MERGE_BYTES: u64 = 2 * SMALL_FILE_BYTES;

/// How long snapshots are kept, unless the table has `history.expire.max-snapshot-age-ms`.
pub const SNAPSHOT_TIME: Duration = Duration::from_secs(5 * 24 * 3_600);
/// The maximum size of all snapshots in the metadata, above which the oldest expire early. It does not apply if the
/// table has `history.expire.max-snapshot-age-ms`.
pub const SNAPSHOTS_BYTES: usize = 4 << 20;
/// How long a snapshot stays after the next one has replaced it, for the queries that read it.
pub const READER_TIME: Duration = Duration::from_secs(15 * 60);
/// The minimum number of snapshots whose expiry is worth a commit, and the maximum that one commit removes.
pub const EXPIRY_BATCH: std::ops::RangeInclusive<usize> = 20..=500;
/// The number of earlier metadata files to keep, unless the table has `write.metadata.previous-versions-max`.
pub const METADATA_VERSIONS: usize = 100;

/// The maximum age of an uploaded file at its commit. An older file is never committed.
pub const UNCOMMITTED_TIME: Duration = Duration::from_secs(24 * 3_600);
/// The age at which a file that Highwater wrote and no snapshot refers to is deleted as an orphan. It exceeds
/// `UNCOMMITTED_TIME` by two days, to allow for clock skew.
pub const ORPHAN_TIME: Duration = Duration::from_secs(3 * 24 * 3_600);
/// The interval between two searches for orphan files.
pub const ORPHAN_INTERVAL: Duration = Duration::from_secs(24 * 3_600);
