//! Small files that are replaced as a whole.
//!
//! A crash during a write in place can leave a mix of old and new bytes. So [`write()`] fills a temporary file, fsyncs
//! it, renames it over the old one, and fsyncs the directory. A CRC detects later damage.
//!
//! Invariant: after a crash during [`write()`], a reader finds the complete old content or the complete new content.
//!
//! ```text
//! 0  "HWAF"        4 bytes
//! 4  version (1)   u8
//! 5  CRC-32        u32   of the content
//! 9  content
//! ```

use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::error::{Context, StorageError};

const MAGIC: &[u8; 4] = b"HWAF";
const VERSION: u8 = 1;
const HEADER: usize = 9;
pub(crate) const TEMPORARY: &str = ".tmp";

/// Replaces `dir/name` by `content`. Durable on return.
pub fn write(disk: &dyn Disk, dir: &Path, name: &str, content: &[u8]) -> Result<(), StorageError> {
    write_parts(disk, dir, name, &[content])
}

/// Replaces `dir/name` by the concatenation of `parts`, without copying them. Durable on return.
pub(crate) fn write_parts(disk: &dyn Disk, dir: &Path, name: &str, parts: &[&[u8]]) -> Result<(), StorageError> {
    let temporary = dir.join(format!("{name}{TEMPORARY}"));
    match disk.remove_file(&temporary) {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error).context("remove", &temporary),
    }
    let file = disk.open(&temporary, OpenMode::CreateNew).context("create", &temporary)?;
    write_content(file.as_ref(), &temporary, parts)?;
    sync_content(file.as_ref(), &temporary)?;
    let path = dir.join(name);
    disk.rename(&temporary, &path).context("rename", &temporary)?;
    if planted!(RenameNotSynced) {
        return Ok(());
    }
    disk.sync_dir(dir).context("sync the directory", dir)
}

/// Replaces the content in place, which needs no free space. This is only atomic if the length stays, and nothing changes
/// beyond the file's first 512 bytes. Durable on return.
pub(crate) fn overwrite(disk: &dyn Disk, dir: &Path, name: &str, content: &[u8]) -> Result<(), StorageError> {
    let path = dir.join(name);
    let file = disk.open(&path, OpenMode::ReadWrite).context("open", &path)?;
    write_content(file.as_ref(), &path, &[content])?;
    file.sync_data().context("sync", &path)
}

fn write_content(file: &dyn DiskFile, path: &Path, parts: &[&[u8]]) -> Result<(), StorageError> {
    let mut hasher = crc32fast::Hasher::new();
    for part in parts {
        hasher.update(part);
    }
    let crc = hasher.finalize().to_be_bytes();

    let header: [&[u8]; 3] = [MAGIC, &[VERSION], &crc];
    file.write_at(&[&header, parts].concat(), 0).context("write", path)
}

/// Syncs a file before it is renamed. Otherwise a power loss could keep the new name without the content.
fn sync_content(file: &dyn DiskFile, path: &Path) -> Result<(), StorageError> {
    if planted!(RenamedBeforeSync) {
        return Ok(());
    }
    file.sync_data().context("sync", path)
}

/// Creates a file in the format of an atomic file. The path must not exist yet. Does not sync the file.
pub(crate) fn create(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<Arc<dyn DiskFile>, StorageError> {
    let file = disk.open(path, OpenMode::CreateNew).context("create", path)?;
    write_content(file.as_ref(), path, &[content])?;
    Ok(file)
}

/// Returns the content of `dir/name`, or `None` if there is no such file.
pub fn read(disk: &dyn Disk, dir: &Path, name: &str) -> Result<Option<Bytes>, StorageError> {
    let path = dir.join(name);
    let file = match disk.open(&path, OpenMode::Read) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error).context("open", &path),
    };
    let length = usize::try_from(file.length().context("get the length of", &path)?).unwrap_or(usize::MAX);
    let mut bytes = vec![0; length];
    let read = file.read_at(&mut bytes, 0).context("read", &path)?;
    bytes.truncate(read);
    let bytes = Bytes::from(bytes);
    let corrupt = |reason: &str| StorageError::corrupt(&path, 0, reason);
    let header = bytes.get(..HEADER).ok_or_else(|| corrupt("shorter than its header"))?;
    if !header.starts_with(MAGIC) {
        return Err(corrupt("not a Highwater file"));
    }
    let version = header.get(4).copied().unwrap_or_default();
    if version != VERSION {
        return Err(StorageError::UnknownFormat { path, found: version, known: VERSION });
    }
    let content = bytes.slice(HEADER..);
    let stored = header.get(5..HEADER).unwrap_or_default();
    if stored != crc32fast::hash(&content).to_be_bytes() {
        return Err(corrupt("the CRC does not match"));
    }
    Ok(Some(content))
}
