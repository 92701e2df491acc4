//! The folder `kept`: files of deleted logs that may hold the last copy of some records. Only an operator removes them.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use crate::disk::Disk;
use crate::error::{Context, StorageError};

/// Links all files of a log's directory into `ROOT/kept/NAME`, and returns that path. Durable on return, and may be repeated after a
/// crash. Returns `None` if the directory does not exist.
pub(crate) fn link_all(disk: &dyn Disk, from: &Path, root: &Path, name: &str) -> Result<Option<PathBuf>, StorageError> {
    let entries = match disk.list(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        listed => listed.context("list", from)?,
    };

    let kept = root.join("kept");
    let to = kept.join(name);
    for dir in [&kept, &to] {
        unless_there(disk.create_dir(dir)).context("create", dir)?;
    }
    for entry in entries.iter().filter(|entry| !entry.is_dir) {
        let link = to.join(&entry.name);
        unless_there(disk.link(&from.join(&entry.name), &link)).context("create", &link)?;
    }

    for dir in [&to, &kept, root] {
        disk.sync_dir(dir).context("sync the directory", dir)?;
    }
    Ok(Some(to))
}

fn unless_there(created: io::Result<()>) -> io::Result<()> {
    created.or_else(|error| if error.kind() == ErrorKind::AlreadyExists { Ok(()) } else { Err(error) })
}
