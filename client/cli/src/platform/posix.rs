//! The calls of other systems. `linux.rs` says what each is for.

use std::os::fd::AsFd;
use std::process::Command;

/// Other systems do not report the send queue of a Unix socket.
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

/// No safe function reads how a signal is handled. But a child inherits that it is ignored, and then survives it.
pub(crate) fn is_hangup_ignored() -> bool {
    Command::new("/bin/sh").args(["-c", "kill -s HUP $$"]).status().is_ok_and(|status| status.success())
}
