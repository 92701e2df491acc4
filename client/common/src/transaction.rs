//! Transactions as people see them.

use highwater_client::admin::TransactionState;

/// Whether a transaction in this state holds up consumers: it is open, or some of its partitions lack their markers.
pub fn is_unfinished(state: &TransactionState) -> bool {
    matches!(
        state,
        TransactionState::Ongoing
            | TransactionState::PrepareCommit
            | TransactionState::PrepareAbort
            | TransactionState::PrepareEpochFence
    )
}
