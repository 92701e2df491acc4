//! The rule by which socket buffers share their budget.
//!
//! The kernel tunes each buffer to its connection, and nothing interferes while they use less than half of the budget.
//! Beyond that, each busy buffer is capped at an equal share, and each idle one at its base size.
//!
//! Removing a cap is not enough to undo it. Linux grows a receive buffer only when more bytes arrive in one round trip
//! than ever before on that connection, which cannot happen through a smaller buffer. So the node remembers the size
//! that the kernel had chosen, and restores it as soon as it fits.

/// The size with which Linux starts a receive buffer by default. Only the bytes beyond it count against the budget.
pub(super) const BASE_BYTES: usize = 128 << 10;
/// The least size of a buffer, when memory is short and there are thousands of connections.
pub(super) const LEAST_BYTES: usize = 16 << 10;
/// A socket buffer holds at least this many TCP segments. A sender waits 200 ms whenever the window is smaller than a
/// segment, and a segment may grow to twice its first size.
const LEAST_SEGMENTS: usize = 4;
/// The kernel sizes a receive buffer for twice the bytes of a round trip, plus the overhead of their packets.
const BUFFER_PER_PEAK: usize = 3;

/// The memory budget for socket buffers, and how much of it they use.
#[derive(Clone, Copy)]
pub(super) struct Shares {
    pub(super) budget_bytes: usize,
    /// The size that each socket buffer may have without counting against the budget.
    pub(super) base_bytes: usize,
    pub(super) grown_bytes: usize,
    /// Number of busy socket buffers that have or want a share of the budget. Idle ones give theirs up when others need
    /// it.
    pub(super) sharers: usize,
}

/// The receive or the send buffer of a socket.
#[derive(Clone, Copy, Default)]
pub(super) struct Buffer {
    /// The bytes that this buffer counts against the budget.
    pub(super) grown_bytes: usize,
    pub(super) is_sharer: bool,
    /// The size that the node has set. Without one, the kernel tunes it.
    pub(super) cap_bytes: Option<usize>,
    /// The size to restore: the largest that the kernel had chosen before a cap, or would have chosen during one.
    pub(super) tuned_bytes: usize,
    /// Whether the kernel has failed to remove the cap, as it does before Linux 5.15. The cap then follows the share.
    pub(super) stays_capped: bool,
}

impl Buffer {
    /// Notes the most bytes that a capped receive buffer has passed in one round trip.
    ///
    /// The kernel raises that peak during a cap, too. The restored window has to exceed it, or the buffer never grows.
    pub(super) fn note_peak(&mut self, peak_bytes: usize) {
        self.tuned_bytes = self.tuned_bytes.max(BUFFER_PER_PEAK * peak_bytes);
    }
}

/// A change of a buffer's size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Resize {
    Cap(usize),
    /// Restores this size, and lets the kernel tune the buffer again.
    Uncap(usize),
}

impl Shares {
    /// Raises the base size of buffers for a connection with TCP segments of this size. On the loopback, they have 32
    /// KiB or more.
    pub(super) fn for_segments(self, segment_bytes: usize) -> Self {
        let least_bytes = (LEAST_SEGMENTS * segment_bytes).min(BASE_BYTES);
        Self { base_bytes: self.base_bytes.max(least_bytes), ..self }
    }

    /// Decides whether to cap or restore a socket buffer of this size. `None` leaves it as it is.
    pub(super) fn decide(self, buffer: Buffer, size_bytes: usize, is_busy: bool) -> Option<Resize> {
        let allowed_bytes = self.base_bytes + if is_busy { self.share_of(buffer) } else { 0 };

        // The margins are hysteresis: a smaller receive buffer drops packets that its window had allowed.
        if self.is_contended() && size_bytes > allowed_bytes + allowed_bytes / 4 {
            return Some(Resize::Cap(allowed_bytes));
        }
        let cap_bytes = buffer.cap_bytes?;

        let others_bytes = self.grown_bytes - buffer.grown_bytes;
        let restored = Self { grown_bytes: others_bytes + buffer.tuned_bytes.saturating_sub(BASE_BYTES), ..self };
        let fits_uncapped = buffer.tuned_bytes <= allowed_bytes || (is_busy && !restored.is_contended());
        if fits_uncapped && !buffer.stays_capped {
            return Some(Resize::Uncap(buffer.tuned_bytes));
        }
        if allowed_bytes >= 2 * cap_bytes {
            return Some(Resize::Cap(allowed_bytes));
        }
        None
    }

    fn is_contended(self) -> bool {
        self.grown_bytes > self.budget_bytes / 2 || self.base_bytes < BASE_BYTES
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
        Buffer { grown_bytes: mib * MIB, is_sharer: true, ..Buffer::default() }
    }

    fn capped(cap_bytes: usize, tuned_bytes: usize) -> Buffer {
        Buffer { cap_bytes: Some(cap_bytes), tuned_bytes, ..grown(cap_bytes / MIB) }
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

    /// The cap was only removed, and Linux never grew the buffer again. A producer fell from 28 to 3 MiB/s.
    #[test]
    fn a_capped_buffer_gets_its_size_back_once_it_is_busy() {
        let buffer = capped(BASE_BYTES, 6 * MIB);
        assert_eq!(shares(30, 0).decide(buffer, BASE_BYTES, false), None);
        assert_eq!(shares(30, 1).decide(buffer, BASE_BYTES, true), Some(Resize::Uncap(6 * MIB)));
    }

    #[test]
    fn a_restored_buffer_is_larger_than_the_peak_during_its_cap() {
        let mut buffer = capped(BASE_BYTES, 170_000);
        buffer.note_peak(200_000);
        assert_eq!(shares(0, 1).decide(buffer, BASE_BYTES, true), Some(Resize::Uncap(600_000)));
    }

    #[test]
    fn a_cap_rises_with_its_share_until_the_old_size_fits() {
        let decide = |shares: Shares| shares.decide(capped(2 * MIB, 6 * MIB), 2 * MIB, true);
        assert_eq!(decide(shares(50, 31)), None);
        assert_eq!(decide(shares(40, 15)), Some(Resize::Cap(BASE_BYTES + 4 * MIB)));
        assert_eq!(decide(shares(40, 7)), Some(Resize::Uncap(6 * MIB)));
    }

    /// Many connections that needed little kept the shares small, and so a cap stayed while the budget was free.
    #[test]
    fn a_cap_ends_whatever_the_share_if_half_of_the_budget_stays_free() {
        let decide = |shares: Shares| shares.decide(capped(MIB, 6 * MIB), MIB, true);
        assert_eq!(decide(shares(27, 100)), Some(Resize::Uncap(6 * MIB)));
        assert_eq!(decide(shares(28, 100)), None);
    }

    /// A cap above half of the base size never ended for an idle buffer, because its share could not double.
    #[test]
    fn an_idle_buffer_gets_its_base_size_back_after_a_shortage() {
        let decide = |shares: Shares| shares.decide(capped(100_000, BASE_BYTES), 100_000, false);
        assert_eq!(decide(Shares { base_bytes: 100_000, ..shares(0, 0) }), None);
        assert_eq!(decide(shares(0, 0)), Some(Resize::Uncap(BASE_BYTES)));
    }

    #[test]
    fn a_cap_that_the_kernel_cannot_remove_follows_the_share() {
        let buffer = Buffer { stays_capped: true, ..capped(BASE_BYTES, BASE_BYTES) };
        assert_eq!(shares(0, 0).decide(buffer, BASE_BYTES, false), None);
        assert_eq!(shares(0, 1).decide(buffer, BASE_BYTES, true), Some(Resize::Cap(BASE_BYTES + 32 * MIB)));
    }
}
