//! Has cargo build the programs of other packages that a test runs. `CARGO_BIN_EXE_…` only names those of the test's own
//! package.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// Returns the path of the broker: the variable `BINARY`, or else a build of the present sources.
pub fn binary() -> PathBuf {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();

    if let Some(binary) = std::env::var_os("BINARY").map(PathBuf::from) {
        assert!(binary.is_absolute() && binary.exists(), "BINARY must be the full path of a program, not {binary:?}");
        return binary;
    }
    // With a test among the targets, cargo picks the features of `cargo test`, and uses what that has compiled.
    BUILT.get_or_init(|| build(&["--test", "broker"]).join("highwater")).clone()
}

/// Returns the path of an example of the client, which needs these features of the client.
pub fn example(name: &str, features: &[&str]) -> PathBuf {
    let features: Vec<String> = features.iter().map(|feature| format!("highwater-client/{feature}")).collect();
    build(&["--example", name, "--features", &features.join(",")]).join("examples").join(name)
}

/// Builds targets with the profile of this test, and returns the folder of that profile.
fn build(targets: &[&str]) -> PathBuf {
    let test = std::env::current_exe().expect("the path of this test");
    let folder = test.ancestors().nth(5).expect("a test is in TARGET/PROFILE/build/PACKAGE/HASH/out");
    // Cargo did not start this test. `tests/scripts/binaries` has built all programs before.
    let Some(cargo) = std::env::var_os("CARGO") else { return folder.to_owned() };

    let profile = match folder.file_name().and_then(|name| name.to_str()).expect("the name of a profile") {
        "debug" => "test",
        other => other,
    };
    let mut command = Command::new(cargo);
    command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    command.args(["build", "--workspace", "--quiet", "--profile", profile]).args(targets);
    command.arg("--target-dir").arg(folder.join(".."));
    // Cargo has set these for the test. Build scripts of libraries watch them, and would run again.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }

    let status = command.status().expect("cargo runs");
    assert!(status.success(), "cargo cannot build {targets:?}");
    folder.to_owned()
}
