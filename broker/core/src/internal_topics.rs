//! The names of the topics in which the coordinators keep their state.

/// The topic whose partition leaders coordinate the groups.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The topic whose partition leaders coordinate transactions.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";
