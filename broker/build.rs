//! Gives `--version` its commit: `BUILD_COMMIT` if that is set, or else that of the checkout. Also marks an unoptimized build.

use std::path::Path;
use std::process::Command;

const VARIABLE: &str = "BUILD_COMMIT";

fn main() {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let commit = std::env::var(VARIABLE).ok().or_else(commit_of_checkout);
    println!("cargo::rustc-env=VERSION_COMMIT={}", commit.as_deref().unwrap_or("unknown"));

    println!("cargo::rustc-check-cfg=cfg(unoptimized)");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=unoptimized");
    }
}

fn commit_of_checkout() -> Option<String> {
    // Unpacked sources may lie within the repository of another project.
    if !Path::new("../.git").exists() {
        return None;
    }

    let branch = git(&["rev-parse", "--symbolic-full-name", "HEAD"])?;
    for name in ["HEAD", "logs/HEAD", &branch] {
        let file = git(&["rev-parse", "--git-path", name])?;
        // Cargo takes a missing file for a changed one.
        if Path::new(&file).exists() {
            println!("cargo::rerun-if-changed={file}");
        }
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
