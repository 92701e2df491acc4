//! Fixed limits of backups and restores, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// How often the controller's leader checks whether a backup is due. `BACKUP_RETRY` is the longest pause after a failed
/// backup.
pub(super) const BACKUP_CHECK: Duration = Duration::from_millis(500);
pub(super) const BACKUP_RETRY: Duration = Duration::from_secs(10);
/// How long a health check waits for the list of abandoned backup histories and pins. The list is then cached for
/// `KEPT_BACKUPS_PAUSE`.
pub(super) const KEPT_BACKUPS_WAIT: Duration = Duration::from_secs(1);
pub(super) const KEPT_BACKUPS_PAUSE: Duration = Duration::from_secs(2);
/// How many group coordinators a backup or a restore asks concurrently. `COORDINATOR_WAIT` is the timeout of each
/// request.
pub(super) const COORDINATOR_REQUESTS: usize = 16;
pub(super) const COORDINATOR_WAIT: Duration = Duration::from_secs(10);
/// How many bucket requests a restore has in flight. `RESTORE_GROUP_BYTES` limits the bytes of offsets in one request
/// to a coordinator.
pub(super) const RESTORE_REQUESTS: usize = 32;
pub(super) const RESTORE_GROUP_BYTES: usize = 128 * 1024;
/// The maximum number of a group's offsets that a restore or a mirror sets with one log entry.
pub(super) const SAVED_GROUP_OFFSETS: usize = 1000;
/// How long a restore waits for a group coordinator, or for a new owner to appear in the bucket. `OWNER_WAIT` is how
/// long it waits until a new cluster owns its folder.
pub(super) const RESTORE_RETRY_TIME: Duration = Duration::from_secs(90);
pub(super) const OWNER_WAIT: Duration = Duration::from_secs(15);
/// The maximum number of topics, users or groups that one warning of a restore names. `LISTED_BACKUPS` and
/// `LISTED_DELETED_TOPICS` limit the clusters and deleted topics in the list of backups.
pub(super) const RESTORE_SUBJECTS: usize = 10_000;
pub(super) const LISTED_BACKUPS: usize = 1000;
pub(super) const LISTED_DELETED_TOPICS: usize = 1000;
/// The backoff between two polls of a backup task's progress. `TASK_PARTITIONS` limits the partitions in one request.
pub(super) const TASK_CHECKS: Backoff =
    Backoff { first: Duration::from_millis(10), longest: Duration::from_millis(250) };
pub(super) const TASK_PARTITIONS: usize = 1000;
/// How long a backup task waits for a partition that makes no progress.
pub(super) const TASK_PATIENCE: Duration = Duration::from_secs(20);
/// How long the restore of a topic waits for the leaders of its source to check their backups.
pub(super) const SOURCE_CHECK_TIME: Duration = Duration::from_secs(5);
/// How long a topic's last backup may delay its deletion. `LAST_BACKUP_PATIENCE` applies while the backup makes no
/// progress.
pub(super) const LAST_BACKUP_TIME: Duration = Duration::from_secs(15);
pub(super) const LAST_BACKUP_PATIENCE: Duration = Duration::from_secs(3);
/// How long a deletion that has failed waits for the leaders to reopen the topic.
pub(super) const REOPEN_TIME: Duration = Duration::from_secs(1);
/// How long a trim waits for its backup.
pub(super) const TRIM_BACKUP_TIME: Duration = Duration::from_secs(10);
/// How many manifests a restore reads in total when it searches earlier backups for deleted records.
/// `SEARCHED_MANIFESTS_EACH` has the minimum and maximum for each partition.
pub(super) const SEARCHED_MANIFESTS: usize = 4096;
pub(super) const SEARCHED_MANIFESTS_EACH: (usize, usize) = (2, 32);
/// How long a restore tries to find out which groups have members.
pub(super) const MEMBER_CHECK_TIME: Duration = Duration::from_secs(3);
