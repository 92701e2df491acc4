//! Reports a wrong or jumping clock of this host.
//!
//! The node corrects its wall clock by the majority's time (`crate::cluster::peer_clocks`). That cannot fix two things
//! that use the host's clock directly: the modification times of files, and the signatures of requests to S3. So the
//! store is told to distrust those times, and a node that cannot sign gives up its leaderships.
//!
//! Invariant: a node counts as unable to sign only after its clock was wrong at several checks in a row.

use highwater_core::config::declared::tiering::REMOTE_BUCKET;
use highwater_protocol::ids::Monotonic;
use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::clock::{Clock, ClockBase};
use crate::limits::{CLOCK_CHECK_MS, SIGNATURE_SKEW_MS, WRONG_CLOCK_CHECKS};
use crate::node::local::LocalNode;

/// Watches the wall clock of this host.
pub(crate) struct ClockCheck {
    state: Mutex<ClockFindings>,
}

/// What the last checks have found.
struct ClockFindings {
    next: Monotonic,
    host: ClockBase,
    /// The checks in a row at which the clock was wrong.
    wrong_checks: u32,
    cannot_sign: bool,
}

impl ClockCheck {
    pub(crate) fn new(clock: Clock) -> Self {
        let findings = ClockFindings { next: clock.now, host: clock.of_host(), wrong_checks: 0, cannot_sign: false };
        Self { state: Mutex::new(findings) }
    }

    pub(crate) fn check(&self, local: &LocalNode, clock: Clock) {
        distrust_file_times_if_behind(&local.store, clock);
        let mut check = self.state.lock();
        if clock.now < check.next {
            return;
        }
        check.next = clock.now.after_ms(CLOCK_CHECK_MS);
        local.context.clocks.compare(clock);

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
        check.cannot_sign = is_wrong && clock.skew_ms.unsigned_abs() > SIGNATURE_SKEW_MS && uses_s3(local);
    }

    /// Whether a node's clock is so wrong that S3 would reject its requests, so that other nodes should lead.
    pub(crate) fn cannot_sign(&self, local: &LocalNode, node_id: i32) -> bool {
        if node_id == local.node_id() {
            self.state.lock().cannot_sign
        } else {
            local.context.clocks.cannot_sign(node_id)
        }
    }

    /// Panics if this node refuses to sign requests although its clock does not count as wrong.
    pub(crate) fn check_invariants(&self) {
        let state = self.state.lock();
        assert!(
            !state.cannot_sign || state.wrong_checks >= WRONG_CLOCK_CHECKS,
            "a good clock counts as unable to sign"
        );
    }
}

/// Marks older file modification times as unreliable if the host's clock is behind. Records without timestamps expire
/// by the time of their file, which comes from that clock.
pub(crate) fn distrust_file_times_if_behind(store: &Store, clock: Clock) {
    if clock.skew_ms < 0 {
        store.distrust_file_times_before(clock.wall);
    }
}

fn uses_s3(local: &LocalNode) -> bool {
    local.setting(REMOTE_BUCKET).is_some_and(|url| url.to_ascii_lowercase().starts_with("s3://"))
}
