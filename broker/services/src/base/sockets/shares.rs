//! The rule by which socket buffers share their budget.
//!
//! The kernel tunes each buffer to its connection, and nothing interferes while they use less than half of the budget. Beyond that,
//! each busy buffer is capped at an equal share, and each idle one at its base size.

/// The size with which Linux starts a receive buffer. Only what a buffer has beyond it counts against the budget.
pub(super) const BASE_BYTES: usize = 128 << 10;
/// The least size of a buffer, when memory is short and there are thousands of connections.
pub(super) const LEAST_BYTES: usize = 16 << 10;
/// A sender waits 200 ms whenever the window is smaller than a segment, and a segment may grow to twice its first size.
const LEAST_SEGMENTS: usize = 4;

/// The budget, and what all buffers have of it.
#[derive(Clone, Copy)]
pub(super) struct Shares {
    pub(super) budget_bytes: usize,
    /// What each buffer may have without a share.
    pub(super) base_bytes: usize,
    pub(super) grown_bytes: usize,
    /// The buffers that have a share, or want one.
    pub(super) sharers: usize,
}

/// The receive or the send buffer of a socket.
#[derive(Clone, Copy, Default)]
pub(super) struct Buffer {
    /// What it counts against the budget.
    pub(super) grown_bytes: usize,
    pub(super) is_sharer: bool,
    /// The size that the node has set. Without one, the kernel tunes it.
    pub(super) cap_bytes: Option<usize>,
}

/// A change of a buffer's size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Resize {
    Cap(usize),
    /// Lets the kernel tune it again. A kernel that cannot do so gets this size instead.
    Uncap(usize),
}

impl Shares {
    /// Returns the rule for a connection with segments of this size. On the loopback, they have 32 KiB or more.
    pub(super) fn for_segments(self, segment_bytes: usize) -> Self {
        let least_bytes = (LEAST_SEGMENTS * segment_bytes).min(BASE_BYTES);
        Self { base_bytes: self.base_bytes.max(least_bytes), ..self }
    }

    /// Decides about a buffer that has this size now.
    pub(super) fn decide(self, buffer: Buffer, size_bytes: usize, is_busy: bool) -> Option<Resize> {
        let allowed_bytes = self.base_bytes + if is_busy { self.share_of(buffer) } else { 0 };
        let is_contended = self.grown_bytes > self.budget_bytes / 2 || self.base_bytes < BASE_BYTES;

        // The margins are hysteresis: a smaller receive buffer drops packets that its window had allowed.
        if is_contended && size_bytes > allowed_bytes + allowed_bytes / 4 {
            return Some(Resize::Cap(allowed_bytes));
        }
        let has_more_room = buffer.cap_bytes.is_some_and(|cap_bytes| allowed_bytes >= 2 * cap_bytes);
        has_more_room.then_some(Resize::Uncap(allowed_bytes))
    }

    fn share_of(self, buffer: Buffer) -> usize {
        // One share stays free for the next buffer.
        let equal_bytes = self.budget_bytes / (self.sharers + 1);
        let left_bytes = (self.budget_bytes + buffer.grown_bytes).saturating_sub(self.grown_bytes);
        equal_bytes.min(left_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn shares(grown_mib: usize, sharers: usize) -> Shares {
        Shares { budget_bytes: 64 * MIB, base_bytes: BASE_BYTES, grown_bytes: grown_mib * MIB, sharers }
    }

    fn grown(mib: usize) -> Buffer {
        Buffer { grown_bytes: mib * MIB, is_sharer: true, cap_bytes: None }
    }

    #[test]
    fn a_few_connections_keep_what_the_kernel_gives_them() {
        assert_eq!(shares(30, 5).decide(grown(6), 6 * MIB, true), None);
        assert_eq!(shares(30, 5).decide(grown(6), 6 * MIB, false), None);
    }

    #[test]
    fn many_connections_get_equal_shares_of_what_is_left() {
        assert_eq!(shares(60, 31).decide(grown(6), 6 * MIB, true), Some(Resize::Cap(BASE_BYTES + 2 * MIB)));
        assert_eq!(shares(60, 31).decide(grown(6), 6 * MIB, false), Some(Resize::Cap(BASE_BYTES)));
        assert_eq!(shares(70, 11).decide(grown(6), 6 * MIB, true), Some(Resize::Cap(BASE_BYTES)));
    }

    /// Producers on the node's own host got 80 kB/s while memory was short.
    #[test]
    fn a_buffer_keeps_room_for_its_segments() {
        let short = Shares { base_bytes: LEAST_BYTES, ..shares(0, 0) };
        let decide = |segment_bytes| short.for_segments(segment_bytes).decide(Buffer::default(), BASE_BYTES, false);
        assert_eq!([1448, 9000, 32_768].map(decide), [Some(Resize::Cap(LEAST_BYTES)), Some(Resize::Cap(36_000)), None]);
    }

    #[test]
    fn a_capped_buffer_grows_again_once_the_others_have_left() {
        let capped = Buffer { cap_bytes: Some(2 * MIB), ..grown(2) };
        assert_eq!(shares(20, 30).decide(capped, 2 * MIB, true), None);
        assert_eq!(shares(2, 1).decide(capped, 2 * MIB, true), Some(Resize::Uncap(BASE_BYTES + 32 * MIB)));
    }
}
