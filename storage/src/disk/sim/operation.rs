//! Operations of a disk that a crash can interrupt.

use std::path::PathBuf;

/// The kinds of operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationKind {
    /// A file is created.
    Create,
    /// Bytes are written.
    Write,
    /// A file is truncated or extended.
    SetLength,
    /// A file is synced.
    Sync,
    /// A file or directory is renamed.
    Rename,
    /// A file gets a second name.
    Link,
    /// A file is removed.
    Remove,
    /// A directory is created.
    CreateDir,
    /// A directory is removed.
    RemoveDir,
    /// The names in a directory are synced.
    SyncDir,
}

/// One recorded operation on the simulated disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The kind of the operation.
    pub kind: OperationKind,
    /// The file or directory; for a rename, the new name.
    pub path: PathBuf,
}
