//! Fixed limits of the start and the stop of a node, which no setting changes.

use std::time::Duration;

/// How often a start checks whether the node is ready, and a stop whether leadership has moved.
pub(super) const READY_CHECK: Duration = Duration::from_millis(5);
/// How often a node that is not ready yet logs what it waits for.
pub(super) const WAITING_NOTICE: Duration = Duration::from_secs(10);
/// How long a node that cannot start keeps sending heartbeats, which carry the reason to its peers. The peers report
/// that reason in `cluster health`.
pub(super) const REFUSAL_NOTICE: Duration = Duration::from_millis(300);
/// How often a node checks whether the cluster has removed it.
pub(super) const REMOVAL_CHECK: Duration = Duration::from_millis(250);
/// How long a start waits for the configured topics.
pub(super) const FIRST_TOPICS_WAIT: Duration = Duration::from_secs(5);
/// How long a configured topic waits for enough brokers for its replicas, and how often its creation is retried.
pub(super) const FIRST_TOPICS_BROKER_WAIT: Duration = Duration::from_secs(60);
pub(super) const FIRST_TOPICS_RETRY: Duration = Duration::from_millis(200);
/// How often to retry creating the cluster's secret or a configured user.
pub(super) const SECRET_CHECK: Duration = Duration::from_secs(1);
/// How often a node checks whether password rotations have ended.
pub(super) const ROTATION_CHECK: Duration = Duration::from_secs(1);
/// How often a node with `security.enforce=false` logs a warning.
pub(super) const ENFORCEMENT_WARNING: Duration = Duration::from_secs(60 * 60);
/// How long a stopping node stays connected after it has transferred leadership. A client that loses its only
/// connection starts again from its bootstrap servers, which takes librdkafka more than a second.
pub(super) const REDIRECT_TIME: Duration = Duration::from_millis(500);
/// Memory for indexes that were rebuilt and are not in their files yet. A segment of 1 GiB full of small batches has an
/// index of 8 MiB.
pub(super) const INDEX_BYTES: usize = 128 << 20;
/// The index rows of active segments may use one part in this many of the node's memory. There is no absolute limit,
/// because each time that rows are evicted, their whole index file is rewritten.
pub(super) const ROW_MEMORY_PART: usize = 32;
/// How many sealed segments stay loaded after their use. Each takes about 4 KiB.
pub(super) const CACHED_SEGMENTS: usize = 32 * 1024;
/// The maximum extra time that a shutdown waits for acknowledged records to be committed. With it, the whole shutdown
/// still fits into the usual 30 s.
pub(super) const COMMIT_GRACE: Duration = Duration::from_secs(15);
/// How long a stop waits for the output of the audit log.
pub(super) const AUDIT_GRACE: Duration = Duration::from_secs(5);
