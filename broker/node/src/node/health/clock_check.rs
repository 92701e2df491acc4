//! Reports a wrong or jumping clock of this host, and deals with what the majority's time cannot correct.

use highwater_core::config::declared::tiering::REMOTE_BUCKET;
use highwater_protocol::ids::Monotonic;

use crate::base::clock::{Clock, ClockBase, MajorityTime};
use crate::limits::{CLOCK_CHECK_MS, SIGNATURE_SKEW_MS, WRONG_CLOCK_CHECKS};
use crate::node::Node;

/// What the last checks have found.
pub(crate) struct ClockCheck {
    next: Monotonic,
    host: ClockBase,
    /// The checks in a row at which the clock was wrong.
    wrong_checks: u32,
    cannot_sign: bool,
}

impl ClockCheck {
    pub(crate) fn new(clock: Clock) -> Self {
        Self { next: clock.now, host: clock.of_host(), wrong_checks: 0, cannot_sign: false }
    }
}

impl Node {
    /// The majority's time, with which the caller corrects each reading of the clocks.
    pub fn majority_time(&self) -> &MajorityTime {
        &self.options.majority_time
    }

    pub(crate) fn check_clock(&self, clock: Clock) {
        self.distrust_file_times_if_behind(clock);
        let mut check = self.clock_check.lock();
        if clock.now < check.next {
            return;
        }
        check.next = clock.now.after_ms(CLOCK_CHECK_MS);
        self.context.clocks.compare(clock);

        let host = clock.of_host();
        let before = std::mem::replace(&mut check.host, host);
        if host.is_far_from(before) {
            let seconds = host.ms_ahead_of(before) / 1000;
            tracing::warn!(seconds, "the clock of this host has jumped; check its time service");
        }

        let was_wrong = check.wrong_checks >= WRONG_CLOCK_CHECKS;
        check.wrong_checks = if clock.outvoted_by_ms() == 0 { 0 } else { check.wrong_checks.saturating_add(1) };
        let is_wrong = check.wrong_checks >= WRONG_CLOCK_CHECKS;
        if is_wrong && !was_wrong {
            let ahead_seconds = clock.skew_ms / 1000;
            tracing::warn!(ahead_seconds, "the clock of this host is far from those of most nodes; using their time");
        } else if was_wrong && !is_wrong {
            tracing::info!("using the clock of this host again");
        }
        check.cannot_sign = is_wrong && clock.skew_ms.unsigned_abs() > SIGNATURE_SKEW_MS && self.uses_s3();
    }

    /// Records without timestamps are as old as their file, which gets its time from the host's clock.
    pub(crate) fn distrust_file_times_if_behind(&self, clock: Clock) {
        if clock.skew_ms < 0 {
            self.store.distrust_file_times_before(clock.wall);
        }
    }

    /// Whether a node's clock is so wrong that S3 would reject its requests, so that other nodes should lead.
    pub(crate) fn cannot_sign(&self, node_id: i32) -> bool {
        if node_id == self.identity.node_id {
            self.clock_check.lock().cannot_sign
        } else {
            self.context.clocks.cannot_sign(node_id)
        }
    }

    fn uses_s3(&self) -> bool {
        self.setting(REMOTE_BUCKET).is_some_and(|url| url.to_ascii_lowercase().starts_with("s3://"))
    }
}
