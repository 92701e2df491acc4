//! Fixed limits of the searches for keys.

use std::time::Duration;

/// How many partitions a command reads at the same time. Each fetch asks for at most `FETCH_BYTES`.
pub const PARALLEL_FETCHES: usize = 8;
pub const FETCH_BYTES: usize = 1 << 20;
/// The size of the records after which a command ends the history of a key.
pub const HISTORY_BYTES: usize = 64 << 20;
/// The most records in the history of a key.
pub const HISTORY_RECORDS: usize = 10_000;
/// The most records in the sample from which hot keys are found.
pub const SAMPLE_RECORDS: usize = 500_000;
/// How many bytes are read for a sample of keys, apart from the last fetch of each partition.
pub(super) const SAMPLE_BYTES: usize = 256 << 20;
/// How many bytes of each key a sample keeps.
pub(super) const SAMPLE_KEY_BYTES: usize = 256;
/// The size limit for a decompressed batch.
pub(super) const INFLATED_BYTES: usize = 64 << 20;
/// The most headers of a record that is returned.
pub(super) const RECORD_HEADERS: usize = 100_000;
/// How long a read retries after an error that may pass, such as a change of the leader.
pub(super) const LEADER_WAIT: Duration = Duration::from_secs(5);
/// How long a read waits for records that exist but do not arrive, because of a quota or a slow bucket.
pub(super) const RECORDS_WAIT: Duration = Duration::from_secs(60);
