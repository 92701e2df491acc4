//! `highwater version`: prints the version.

use serde_json::json;

use crate::failure::Failure;
use crate::output;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Arguments of `version`.
#[derive(clap::Args, Clone, Copy, Debug)]
pub struct VersionArguments {
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `version`.
pub(crate) fn run(arguments: VersionArguments) -> Result<(), Failure> {
    let os = std::env::consts::OS;
    let architecture = std::env::consts::ARCH;
    if arguments.json {
        return output::object(&json!({ "version": VERSION, "os": os, "architecture": architecture }));
    }
    output::line(&format!("highwater {VERSION} ({os}, {architecture})"))
}
