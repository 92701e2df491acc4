//! Fixed limits of backups and restores, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// How often the controller's leader looks whether a backup is due, and the longest pause after one has failed.
pub(super) const BACKUP_CHECK: Duration = Duration::from_millis(500);
pub(super) const BACKUP_RETRY: Duration = Duration::from_secs(10);
/// How long a check of health waits for the list of left histories and pins, and how long it then uses that list.
pub(super) const KEPT_BACKUPS_WAIT: Duration = Duration::from_secs(1);
pub(super) const KEPT_BACKUPS_PAUSE: Duration = Duration::from_secs(2);
/// Coordinators that a backup or a restore asks at a time, and how long it waits for one answer.
pub(super) const COORDINATOR_REQUESTS: usize = 16;
pub(super) const COORDINATOR_WAIT: Duration = Duration::from_secs(10);
/// Requests to the bucket that a restore has in flight, and the bytes of offsets that it sends a coordinator at once.
pub(super) const RESTORE_REQUESTS: usize = 32;
pub(super) const RESTORE_GROUP_BYTES: usize = 128 * 1024;
/// Most offsets of a group that a restore or a mirror sets with one entry.
pub(super) const SAVED_GROUP_OFFSETS: usize = 1000;
/// How long a restore waits for a coordinator or for a new owner, and until a new cluster owns its folder.
pub(super) const RESTORE_RETRY_TIME: Duration = Duration::from_secs(90);
pub(super) const OWNER_WAIT: Duration = Duration::from_secs(15);
/// Topics, users or groups that one warning of a restore names, and the clusters and deleted topics of a listing.
pub(super) const RESTORE_SUBJECTS: usize = 10_000;
pub(super) const LISTED_BACKUPS: usize = 1000;
pub(super) const LISTED_DELETED_TOPICS: usize = 1000;
/// The pauses between two looks at a task, and the partitions in one request.
pub(super) const TASK_CHECKS: Backoff =
    Backoff { first: Duration::from_millis(10), longest: Duration::from_millis(250) };
pub(super) const TASK_PARTITIONS: usize = 1000;
/// How long a task waits for a partition that makes no progress.
pub(super) const TASK_PATIENCE: Duration = Duration::from_secs(20);
/// How long the restore of a topic waits for the leaders of its source to check their backups.
pub(super) const SOURCE_CHECK_TIME: Duration = Duration::from_secs(5);
/// How long the last backup may hold up a deletion, and how long if it makes no progress.
pub(super) const LAST_BACKUP_TIME: Duration = Duration::from_secs(15);
pub(super) const LAST_BACKUP_PATIENCE: Duration = Duration::from_secs(3);
/// How long a deletion that has failed waits for the leaders to reopen the topic.
pub(super) const REOPEN_TIME: Duration = Duration::from_secs(1);
/// How long a trim waits for its backup.
pub(super) const TRIM_BACKUP_TIME: Duration = Duration::from_secs(10);
/// The manifests that a restore reads in search of deleted records: in all, and at least and at most for each partition.
pub(super) const SEARCHED_MANIFESTS: usize = 4096;
pub(super) const SEARCHED_MANIFESTS_EACH: (usize, usize) = (2, 32);
/// How long a restore tries to find out which groups have members.
pub(super) const MEMBER_CHECK_TIME: Duration = Duration::from_secs(3);
