//! Files by their paths, in a folder that other programs read and write too.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use uuid::Uuid;

use super::{create_folder, read_range, unless_missing};
use crate::limits::BUCKET_OBJECT_BYTES;

/// The mode of a new file, before the umask applies: only the owner and the group have access.
const FILE_MODE: u32 = 0o660;

/// Creates a root folder, and returns its absolute path. One that exists keeps its permissions.
pub fn create_root(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let existing = path.ancestors().find(|folder| folder.exists()).unwrap_or(&path);
    create_folders(existing, &path)?;
    path.canonicalize()
}

pub fn read(path: &Path) -> io::Result<Bytes> {
    read_range(path, None, |_| {
        io::Error::new(ErrorKind::InvalidInput, format!("it has more than {BUCKET_OBJECT_BYTES} bytes"))
    })
}

/// Writes a file below `root`, or replaces it.
pub fn write(root: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_and_publish(root, path, bytes, |from, to| fs::rename(from, to))
}

/// Writes a file below `root`. Fails with [`ErrorKind::AlreadyExists`] if it exists.
pub fn create(root: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_and_publish(root, path, bytes, |from, to| fs::hard_link(from, to))
}

/// Returns the names in a folder that sort after `after`. A missing folder has none.
pub fn list(folder: &Path, after: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        if let Ok(name) = entry?.file_name().into_string()
            && name.as_str() > after
        {
            names.push(name);
        }
    }
    Ok(names)
}

/// Deletes files in the given order. A missing one counts as deleted.
pub fn delete(folder: &Path, names: &[String]) -> io::Result<()> {
    for name in names {
        unless_missing(fs::remove_file(folder.join(name)))?;
    }
    Ok(())
}

/// Writes a hidden file, and publishes it only when it is whole.
fn write_and_publish(
    root: &Path,
    path: &Path,
    bytes: &[u8],
    publish: fn(&Path, &Path) -> io::Result<()>,
) -> io::Result<()> {
    let folder = path.parent().expect("it is below the root");
    create_folders(root, folder)?;

    let hidden = folder.join(format!(".{}.tmp", Uuid::new_v4()));
    let mut file = File::options().write(true).create_new(true).mode(FILE_MODE).open(&hidden)?;
    let published = file.write_all(bytes).and_then(|()| file.sync_all()).and_then(|()| publish(&hidden, path));
    let _ = fs::remove_file(&hidden);
    published?;
    File::open(folder)?.sync_all()
}

/// Creates the folders below `root` that lead to `folder`.
fn create_folders(root: &Path, folder: &Path) -> io::Result<()> {
    if folder == root {
        return Ok(());
    }
    let Some(parent) = folder.parent() else { return Ok(()) };
    create_folders(root, parent)?;
    create_folder(folder)?;
    // Another process may have created it, and not synced it yet.
    File::open(parent)?.sync_all()
}
