//! Generates Rust from message specs: [`spec`] reads the compact format of `protocol/specs`, [`emit`] writes the
//! modules in the `generated` folders of `protocol/src/api`, `message` and `coordinator_record`.
//!
//! This is not a build script, so that the generated files are part of the repository and of reviews. A test compares
//! them with the specs.

pub mod emit;
mod response_errors;
pub mod spec;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use spec::Message;

/// Reads all specs of a folder, ordered by file name.
pub fn messages(specs: &Path) -> Result<Vec<Message>, String> {
    let mut paths: Vec<_> = std::fs::read_dir(specs)
        .map_err(|error| format!("{}: {error}", specs.display()))?
        .filter_map(|entry| entry.ok().map(|entry| entry.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "spec"))
        .collect();
    paths.sort();
    let parsed = |path: &Path| spec::parse(&std::fs::read_to_string(path).map_err(|error| error.to_string())?);
    paths.iter().map(|path| parsed(path).map_err(|error| format!("{}: {error}", path.display()))).collect()
}

/// Generates the files for a folder of messages, by file name: one per message, and `mod.rs`.
pub fn generate(specs: &Path) -> Result<BTreeMap<String, String>, String> {
    let messages = messages(specs)?;
    let mut files = BTreeMap::new();
    for message in &messages {
        files.insert(format!("{}.rs", emit::snake_case(&message.name)), emit::message(message));
    }
    files.insert("mod.rs".to_owned(), emit::module(&messages));
    Ok(files)
}

/// Generates the table of API keys for a folder of messages, as `mod.rs`.
pub fn generate_api_keys(specs: &Path) -> Result<BTreeMap<String, String>, String> {
    Ok(BTreeMap::from([("mod.rs".to_owned(), emit::api_keys(&messages(specs)?)?)]))
}

/// Generates the files for a folder of coordinator records, by file name.
pub fn generate_records(specs: &Path) -> Result<BTreeMap<String, String>, String> {
    let records = messages(specs)?;
    let named = |record: &Message| (format!("{}.rs", emit::snake_case(&record.name)), emit::record(record));
    let mut files: BTreeMap<String, String> = records.iter().map(named).collect();
    files.insert("mod.rs".to_owned(), emit::module(&records));
    Ok(files)
}

/// Writes generated files into a folder, formats them with the workspace's `rustfmt.toml`, and returns their number.
pub fn write(files: &BTreeMap<String, String>, target: &Path, config: &Path) -> Result<usize, String> {
    std::fs::create_dir_all(target).map_err(|error| format!("{}: {error}", target.display()))?;
    let mut paths = Vec::new();
    for (name, text) in files {
        let path = target.join(name);
        std::fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()))?;
        paths.push(path);
    }
    let status = Command::new("rustfmt").args(["--edition", "2024", "--config-path"]).arg(config).args(&paths).status();
    match status {
        Ok(status) if status.success() => Ok(files.len()),
        other => Err(format!("rustfmt: {other:?}")),
    }
}
