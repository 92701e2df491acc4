//! Counts what a request adds against the limit of the cluster.

use highwater_protocol::error_code::ErrorCode;

use crate::rejection::Rejection;

/// The memory that an ACL takes on each node. Users, quotas and settings take less.
pub(super) const ITEM_BYTES: usize = 1280;
/// This part of each limit needs no free memory. A quota or an ACL may be what ends the shortage.
const ALWAYS_ALLOWED_PART: usize = 100;

/// The room for one kind of thing. A cluster may have more than the limit, from a release that had none.
pub(super) struct ItemBudget {
    used: usize,
    limit: usize,
    /// The limit for nodes with enough memory.
    full_limit: usize,
    /// The things, as in `ACLs`.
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

    /// Takes the room for one more, or returns why there is none.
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
