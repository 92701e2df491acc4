//! The memory of a node: what it uses, and what that leaves for state, caches and buffers.
//!
//! Clients can make a node hold producers, groups and transactional ids without end, and the kernel kills a node that
//! exceeds its limit. So the node measures its use, and compares it with a ladder of thresholds. Caches shrink first,
//! then state stops growing, then new connections are rejected, and buffers are the last to stop.
//! `docs/operate/memory.md` has the table.
//!
//! Invariant: while a node uses at most half of its limit, nothing here restricts a client.

/// With this much memory or more, a node's fixed buffers have their full size.
const FULL_BYTES: u64 = 2 << 30;

// The thresholds, in sixteenths of the limit. State stops first, because it stays, and clients still have to connect
// and read.
/// The budget for the lists of segments and of their objects in the bucket, in sixteenths of the memory limit.
const SEGMENT_BUDGET: usize = 5;
/// The budget for the state of all kinds, in sixteenths of the memory limit. It applies only once the node's memory use
/// exceeds [`STATE_BUDGET_APPLIES`].
const STATE_BUDGET: usize = 6;
const STATE_BUDGET_APPLIES: usize = 9;
/// The memory use from which caches and socket buffers shrink, in sixteenths of the limit.
const SHORT: usize = 10;
/// The memory use from which no long-lived state is added, in sixteenths of the limit.
const STATE_STOPS: usize = 11;
/// The memory use from which new connections are rejected, in sixteenths of the limit.
const FULL: usize = 12;
/// The memory use from which no more buffers are allocated, in sixteenths of the limit. The rest is for the program's
/// code, for the page cache, and for growth between two measurements.
const BUFFERS_STOP: usize = 14;

/// Returns the size of a fixed buffer on a node with this much memory.
pub fn scaled_to(memory_bytes: usize, full_size: usize) -> usize {
    (full_size as u64 * FULL_BYTES.min(memory_bytes as u64) / FULL_BYTES) as usize
}

/// A node's memory limit, and its use of memory that the kernel cannot reclaim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemoryUse {
    /// What the node may use before it is killed or throttled.
    pub limit_bytes: usize,
    /// The node's heap, its socket buffers and its kernel memory.
    pub used_bytes: usize,
}

impl MemoryUse {
    /// Returns the lowest memory use for which [`Self::free_for_state`] would return `free_bytes`.
    pub fn with_free_for_state(limit_bytes: usize, free_bytes: usize) -> Self {
        let unused = Self { limit_bytes, used_bytes: 0 };
        Self { limit_bytes, used_bytes: unused.free_for_state().saturating_sub(free_bytes) }
    }

    /// Whether more than half of the limit is in use.
    pub fn is_above_half(self) -> bool {
        self.used_bytes > self.limit_bytes / 2
    }

    /// Whether caches and buffers have to shrink.
    pub fn is_short(self) -> bool {
        self.used_bytes >= self.sixteenths(SHORT)
    }

    /// Whether new connections have to be rejected.
    pub fn is_full(self) -> bool {
        self.used_bytes >= self.sixteenths(FULL)
    }

    /// Returns how much further memory buffers may take.
    pub fn free_for_buffers(self) -> usize {
        self.sixteenths(BUFFERS_STOP).saturating_sub(self.used_bytes)
    }

    /// Returns how much further memory partitions, ACLs, schemas and the like may take.
    pub fn free_for_state(self) -> usize {
        self.sixteenths(STATE_STOPS).saturating_sub(self.used_bytes)
    }

    /// Returns the size that a cache may have, which is less than its present size if memory is short.
    pub fn max_cache_bytes(self, held_bytes: usize) -> usize {
        self.grown_to(SHORT, held_bytes)
    }

    /// Returns the size from which one kind of state has to stop growing. `all_bytes` is the state of all kinds.
    pub fn max_state_bytes(self, kind_bytes: usize, all_bytes: usize) -> usize {
        let rest_of_budget = (kind_bytes + self.sixteenths(STATE_BUDGET)).saturating_sub(all_bytes);
        // The kind that fills the budget must not stop the others.
        let within_budget = rest_of_budget.max(self.sixteenths(STATE_BUDGET) / StateKind::ALL.len());
        let allowed = within_budget.max(self.grown_to(STATE_BUDGET_APPLIES, kind_bytes));
        allowed.min(self.grown_to(STATE_STOPS, kind_bytes)).max(self.reserve_bytes())
    }

    /// Returns the memory limit for the lists of segments, which now use `held_bytes`. Once they reach it, segments are
    /// no longer rolled because of their age.
    pub fn max_segment_bytes(self, held_bytes: usize) -> usize {
        self.sixteenths(SEGMENT_BUDGET).min(self.grown_to(SHORT, held_bytes)).max(self.reserve_bytes())
    }

    /// Returns the memory that each kind of state may use even under memory pressure. Existing clients may also exceed
    /// the budget by this amount.
    pub fn reserve_bytes(self) -> usize {
        self.limit_bytes / 32
    }

    /// Whether a partition with this much state can still write its snapshot, which is a second copy of that state.
    pub fn snapshot_fits(self, state_bytes: usize) -> bool {
        !self.is_above_half() || state_bytes < self.free_for_buffers()
    }

    /// Returns the size to which something that now uses `held_bytes` could grow before the node's memory use reaches
    /// `threshold` sixteenths of the limit.
    fn grown_to(self, threshold: usize, held_bytes: usize) -> usize {
        (held_bytes + self.sixteenths(threshold)).saturating_sub(self.used_bytes)
    }

    fn sixteenths(self, count: usize) -> usize {
        self.limit_bytes / 16 * count
    }
}

/// A kind of long-lived state that clients cause a node to keep in memory. All kinds share one budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateKind {
    /// The idempotent producers of all partitions.
    Producers,
    /// Groups with their members, offsets and queues.
    Groups,
    /// Transactional ids.
    Transactions,
}

/// Whether a node has memory for more state of one kind. Heartbeats carry the numbers of the variants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, prost::Enumeration)]
#[repr(i32)]
pub enum MemoryPressure {
    /// Nothing is restricted.
    Enough = 0,
    /// Idle producers are forgotten early, and new groups wait.
    Short = 1,
    /// Idle producers are forgotten early, and new groups, producers, members, offsets, queues and transactional ids
    /// have to wait.
    Full = 2,
}

impl StateKind {
    /// All kinds, in the order of their numbers.
    pub const ALL: [Self; 3] = [Self::Producers, Self::Groups, Self::Transactions];

    /// Returns the kind's name in metrics and messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Producers => "producers",
            Self::Groups => "groups",
            Self::Transactions => "transactions",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn using(used_bytes: usize) -> MemoryUse {
        MemoryUse { limit_bytes: 1600, used_bytes }
    }

    #[test]
    fn below_half_of_the_limit_everything_may_grow() {
        for used_bytes in (0..=800).step_by(50) {
            let memory = using(used_bytes);
            assert!(!memory.is_short() && memory.free_for_state() > 0);

            // Estimates may be higher than what is really in use.
            for kind_bytes in [0, 100, 700, 2000] {
                assert!(memory.max_state_bytes(kind_bytes, kind_bytes + 900) > kind_bytes);
                assert!(memory.max_cache_bytes(kind_bytes) > kind_bytes);
                assert!(memory.snapshot_fits(kind_bytes));
            }
        }
    }

    #[test]
    fn the_kind_that_fills_the_budget_stops_and_the_others_do_not() {
        assert_eq!(using(900).max_state_bytes(700, 750), 700);
        assert_eq!(using(900).max_state_bytes(50, 750), 200);
    }

    #[test]
    fn segments_stop_at_their_budget_or_before_memory_is_short() {
        assert_eq!(using(600).max_segment_bytes(400), 500);
        assert_eq!(using(950).max_segment_bytes(200), 250);
        assert_eq!(using(1500).max_segment_bytes(10), 50);
    }

    #[test]
    fn little_state_grows_even_if_buffers_take_all_memory() {
        assert_eq!(using(1500).max_state_bytes(10, 10), 50);
        assert_eq!(using(1500).max_state_bytes(500, 500), 100);
    }
}
