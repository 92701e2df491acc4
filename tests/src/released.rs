//! Programs of older releases, for tests of upgrades.

use std::path::{Path, PathBuf};

/// Returns the program that `tests/scripts/old-release` has built from a commit.
pub fn program(commit: &str) -> PathBuf {
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/released").join(commit).join("highwater");
    assert!(program.exists(), "run `tests/scripts/old-release {commit}` first");
    program
}
