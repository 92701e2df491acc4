//! A local folder in the place of an S3 server. Every call blocks.
//!
//! A file is written under a hidden name, synced, and only then given its name. It is durable, with that name, before
//! the write returns. No write creates the root folder, because that would hide a missing mount.
//!
//! | | [`objects`] | [`files`] |
//! |---|---|---|
//! | used by | tiering and backups | the archive, whose folder other programs use too |
//! | an unfinished file is | in `.uploads`, until a later write finds it too old | beside its target |
//! | a missing mount shows as | a missing root, or `.uploads` that has vanished | a write that fails without the root |
//! | a folder that becomes empty | is deleted | stays |
//!
//! `object_store` has a store for folders, but that one creates a missing folder, and never deletes the files of
//! unfinished uploads.

pub mod files;
pub mod objects;

use std::fs::{DirBuilder, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use bytes::Bytes;

use crate::limits::BUCKET_OBJECT_BYTES;

/// The mode of a new folder, before the umask applies: only the owner and the group have access.
const FOLDER_MODE: u32 = 0o770;

/// Reads a file or a range of it. Returns fewer bytes if the file ends within the range. `too_large` gets the length of
/// a read that exceeds [`BUCKET_OBJECT_BYTES`].
fn read_range(path: &Path, range: Option<Range<u64>>, too_large: fn(u64) -> io::Error) -> io::Result<Bytes> {
    let mut file = File::open(path)?;
    let Range { start, end } = range.unwrap_or(0..u64::MAX);
    let length = end.min(file.metadata()?.len()).saturating_sub(start);
    if length > BUCKET_OBJECT_BYTES as u64 {
        return Err(too_large(length));
    }

    let mut bytes = Vec::with_capacity(length as usize);
    file.seek(SeekFrom::Start(start))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

/// Creates a folder unless it exists. Its parent has to exist.
fn create_folder(path: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(FOLDER_MODE).create(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        created => created,
    }
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
