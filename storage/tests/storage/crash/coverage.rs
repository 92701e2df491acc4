//! Which disk operations the crashes have interrupted, by kind and by file.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::path::Path;

use highwater_storage::disk::sim::{Operation, OperationKind};

use OperationKind::{Create, CreateDir, Link, Remove, RemoveDir, Rename, SetLength, Sync, SyncDir, Write};

/// All operations that a store uses. Add new ones here: the harness fails until an operation is listed and a crash has
/// interrupted it.
pub(crate) const OPERATIONS: [(OperationKind, &str); 52] = [
    (Create, "journal"),
    (Create, "segment"),
    (Create, "index"),
    (Create, "log.meta"),
    (Create, "snapshot"),
    (Create, "temporary snapshot"),
    (Write, "journal"),
    (Write, "segment"),
    (Write, "index"),
    (Write, "log.meta"),
    (Write, "snapshot"),
    (Write, "temporary snapshot"),
    (SetLength, "segment"),
    (Sync, "journal"),
    (Sync, "segment"),
    (Sync, "log.meta"),
    (Sync, "snapshot"),
    (Sync, "the file system"),
    (Sync, "temporary snapshot"),
    (Rename, "snapshot"),
    (Rename, "a log's directory"),
    (Rename, "a temporary directory"),
    (Remove, "journal"),
    (Remove, "segment"),
    (Remove, "index"),
    (Remove, "snapshot"),
    (Remove, "temporary snapshot"),
    (Remove, "file of a temporary directory"),
    (CreateDir, "root"),
    (CreateDir, "journal's directory"),
    (CreateDir, "logs' directory"),
    (CreateDir, "a temporary directory"),
    (RemoveDir, "a temporary directory"),
    (SyncDir, "parent of the root"),
    (SyncDir, "root"),
    (SyncDir, "journal's directory"),
    (SyncDir, "logs' directory"),
    (SyncDir, "a log's directory"),
    (SyncDir, "a temporary directory"),
    (CreateDir, "an outgoing transfer"),
    (Link, "an outgoing transfer"),
    (Remove, "an outgoing transfer"),
    (RemoveDir, "an outgoing transfer"),
    (CreateDir, "an incoming transfer"),
    (Create, "an incoming transfer"),
    (Link, "an incoming transfer"),
    (Write, "an incoming transfer"),
    (Sync, "an incoming transfer"),
    (Rename, "an incoming transfer"),
    (SyncDir, "an incoming transfer"),
    (Remove, "an incoming transfer"),
    (RemoveDir, "an incoming transfer"),
];

/// The number of crashes per operation.
#[derive(Default)]
pub(crate) struct Coverage(BTreeMap<(OperationKind, &'static str), Crashes>);

#[derive(Clone, Copy, Default)]
struct Crashes {
    in_work: u64,
    in_recovery: u64,
}

impl Coverage {
    pub(crate) fn note(&mut self, operation: &Operation, is_recovery: bool) {
        let crashes = self.0.entry((operation.kind, class(operation.kind, &operation.path))).or_default();
        *if is_recovery { &mut crashes.in_recovery } else { &mut crashes.in_work } += 1;
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (operation, crashes) in &other.0 {
            let sum = self.0.entry(*operation).or_default();
            sum.in_work += crashes.in_work;
            sum.in_recovery += crashes.in_recovery;
        }
    }

    /// Listed operations that no crash has interrupted.
    pub(crate) fn missing(&self) -> Vec<(OperationKind, &'static str)> {
        OPERATIONS.into_iter().filter(|operation| !self.0.contains_key(operation)).collect()
    }

    /// Interrupted operations that are not listed.
    pub(crate) fn unlisted(&self) -> Vec<(OperationKind, &'static str)> {
        self.0.keys().copied().filter(|operation| !OPERATIONS.contains(operation)).collect()
    }
}

impl Display for Coverage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{:<10} {:<24} {:>16} {:>20}", "operation", "of", "crashes at work", "crashes in recovery")?;
        for ((kind, class), crashes) in &self.0 {
            let (kind, Crashes { in_work, in_recovery }) = (format!("{kind:?}"), crashes);
            writeln!(out, "{kind:<10} {class:<24} {in_work:>16} {in_recovery:>20}")?;
        }
        Ok(())
    }
}

/// Describes what a path belongs to.
fn class(kind: OperationKind, path: &Path) -> &'static str {
    let text = path.to_string_lossy();
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let is_aside = |text: &str| text.ends_with(".new") || text.ends_with(".gone");
    match &*text {
        "/" if kind == Sync => return "the file system",
        "/" => return "parent of the root",
        "/data" => return "root",
        "/data/journal" => return "journal's directory",
        "/data/logs" => return "logs' directory",
        _ => {}
    }
    for (kind, class) in [(".shipment", "an outgoing transfer"), (".received", "an incoming transfer")] {
        if text.contains(kind) {
            return class;
        }
    }
    let parent = path.parent().map(|parent| parent.to_string_lossy().into_owned()).unwrap_or_default();
    match &*name {
        _ if is_aside(&name) => "a temporary directory",
        _ if parent == "/data/logs" => "a log's directory",
        _ if is_aside(&parent) && kind == Remove => "file of a temporary directory",
        "log.meta" => "log.meta",
        name if name.ends_with(".snapshot.tmp") => "temporary snapshot",
        name if name.ends_with(".snapshot") => "snapshot",
        name if name.ends_with(".journal") => "journal",
        name if name.ends_with(".log") => "segment",
        name if name.ends_with(".index") => "index",
        _ => "unknown",
    }
}
