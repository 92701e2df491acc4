//! The calls of other systems. `linux.rs` says what each is for.

use std::os::fd::AsFd;
use std::process::Command;

/// An uninhabited placeholder: systems other than Linux do not report the send queue of a Unix socket.
pub(crate) enum SendQueue {}

impl SendQueue {
    pub(crate) fn of(_: impl AsFd) -> Option<Self> {
        None
    }

    pub(crate) fn memory_bytes(&self) -> std::io::Result<u64> {
        match *self {}
    }
}

pub(crate) fn avoid_pacing(_: impl AsFd) {}

/// Whether this process ignores SIGHUP, as under `nohup`. No safe function reads a signal's disposition, so this tests
/// whether a child process, which inherits it, survives the signal.
pub(crate) fn is_hangup_ignored() -> bool {
    Command::new("/bin/sh").args(["-c", "kill -s HUP $$"]).status().is_ok_and(|status| status.success())
}
