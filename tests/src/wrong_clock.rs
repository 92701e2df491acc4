//! Lets a node run with a wrong clock, which can change while it runs.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use tempfile::TempDir;

use crate::programs::binary;

const LIBRARY: &str = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";

/// The clock of one node.
pub struct Clock {
    dir: TempDir,
}

impl Clock {
    /// Creates a clock that is right.
    pub fn create() -> Self {
        let clock = Self { dir: tempfile::tempdir().expect("a directory") };
        clock.jump("+0");
        let program = format!(
            "#!/bin/sh\nexport LD_PRELOAD={LIBRARY} FAKETIME_TIMESTAMP_FILE={:?} FAKETIME_NO_CACHE=1 NO_FAKE_STAT=1 \
             FAKETIME_DONT_FAKE_MONOTONIC=1\nexec {:?} \"$@\"\n",
            clock.file(),
            binary()
        );
        fs::write(clock.program(), program).expect("writes");
        fs::set_permissions(clock.program(), fs::Permissions::from_mode(0o755)).expect("is ours");
        clock
    }

    fn file(&self) -> PathBuf {
        self.dir.path().join("clock")
    }

    /// Returns the broker that runs with this clock.
    pub fn program(&self) -> PathBuf {
        self.dir.path().join("highwater")
    }

    /// Sets how far this clock is from the right time, as in `+400d`.
    pub fn jump(&self, offset: &str) {
        let next = self.dir.path().join("next");
        fs::write(&next, format!("{offset}\n")).expect("writes");
        fs::rename(next, self.file()).expect("renames");
    }
}
