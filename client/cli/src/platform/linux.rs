//! The calls of Linux.

use std::os::fd::AsFd;

pub(crate) use super::send_queue::SendQueue;

/// Switches a socket to a TCP congestion control algorithm without pacing, because algorithms such as BBR throttle the
/// loopback interface. Keeps the default if no such algorithm is available.
pub(crate) fn avoid_pacing(socket: impl AsFd) {
    let _chosen = ["reno", "cubic"].iter().any(|name| rustix::net::sockopt::set_tcp_congestion(&socket, name).is_ok());
}

/// Whether this process was started to survive its terminal, as `nohup` does.
pub(crate) fn is_hangup_ignored() -> bool {
    /// The bit for SIGHUP (signal 1) in the mask of ignored signals.
    const HANGUP: u64 = 1;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & HANGUP != 0)
}
