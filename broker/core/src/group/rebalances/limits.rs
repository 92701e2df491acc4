//! Fixed limits of the history of rebalances, which no setting changes.

/// Maximum number of rebalances that are kept for one group.
pub(super) const REBALANCES_OF_A_GROUP: usize = 20;
/// Maximum number of causes that are kept for one rebalance.
pub(super) const CAUSES_OF_A_REBALANCE: usize = 5;
/// Length limit of a member id, instance id, client id or host in a cause.
pub(super) const CAUSE_NAME_BYTES: usize = 128;
/// Length limit of a client's reason in a cause, and of a group id in the log.
pub(super) const CAUSE_TEXT_BYTES: usize = 255;
/// Memory limit for the rebalances of all groups of one partition of `__consumer_offsets`.
pub(super) const HISTORY_BYTES: usize = 128 * 1024;
/// Maximum number of notices that one partition of `__consumer_offsets` keeps for the log.
pub(super) const KEPT_NOTICES: usize = 16;
/// How long after its start a rebalance counts as recent in the metrics.
pub(super) const RECENT_MS: i64 = 15 * 60 * 1000;
