//! Limits the number of items of one kind, such as ACLs or users, that requests may add to the image.
//!
//! Every node keeps the whole image in memory, and a follower cannot reject an entry. So the leader enforces a fixed
//! limit for each kind, and lowers it to what fits into the node with the least free memory.
//!
//! Invariant: a budget rejects only additions. Existing items stay, even if there are more than the limit.

use highwater_protocol::error_code::ErrorCode;

use crate::rejection::Rejection;

/// The memory that an ACL takes on each node. Users, quotas and settings take less.
pub(super) const ITEM_BYTES: usize = 1280;
/// One in this many items of a limit (1%) is allowed even without free memory, because a new quota or ACL may be what
/// ends the shortage.
const ALWAYS_ALLOWED_PART: usize = 100;

/// Counts the items of one kind against their limit. A cluster may exceed the limit if an earlier release had none.
pub(super) struct ItemBudget {
    used: usize,
    limit: usize,
    /// The limit for nodes with enough memory.
    full_limit: usize,
    /// The name of the items in an error message, such as `ACLs`.
    what: &'static str,
}

impl ItemBudget {
    pub(super) fn new(used: usize, limit: usize, what: &'static str) -> Self {
        Self { used, limit, full_limit: limit, what }
    }

    /// Lowers the limit to what fits into the free memory of the fullest node.
    pub(super) fn within_memory(self, free_bytes: usize) -> Self {
        let fitting = self.used.saturating_add(free_bytes / ITEM_BYTES);
        Self { limit: fitting.clamp(self.full_limit / ALWAYS_ALLOWED_PART, self.full_limit), ..self }
    }

    /// Counts one more item, or returns the rejection if the limit is reached.
    pub(super) fn take(&mut self) -> Result<(), Rejection> {
        let Self { used, limit, full_limit, what } = *self;
        if used >= limit {
            let mut message =
                format!("the cluster has {used} {what}, and the limit is {limit}: delete unused ones first");
            if used < full_limit {
                message.push_str(", or give the nodes more memory");
            }
            return Err(Rejection::new(ErrorCode::PolicyViolation, message));
        }
        self.used += 1;
        Ok(())
    }
}
