//! Files in a local folder. Each is durable, with its name, before a write returns.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use highwater_bucket::limits::BUCKET_OBJECT_BYTES;
use uuid::Uuid;

use super::{Reply, Request};

/// Blocks. `root` is the table's folder: it is never created here, which would hide a missing mount.
pub(super) fn run(root: &Path, path: &Path, request: Request) -> io::Result<Reply> {
    match request {
        Request::Read => read(path).map(Reply::Bytes),
        Request::Write(bytes) => write(root, path, &bytes, |from, to| fs::rename(from, to)).map(|()| Reply::Done),
        Request::Create(bytes) => match write(root, path, &bytes, |from, to| fs::hard_link(from, to)) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(Reply::Exists),
            written => written.map(|()| Reply::Done),
        },
        Request::List { after } => list(path, &after).map(Reply::Names),
        Request::Delete(names) => {
            names.iter().try_for_each(|name| unless_missing(fs::remove_file(path.join(name))).map(drop))?;
            Ok(Reply::Done)
        }
    }
}

/// Creates the folder of a new table, and returns its absolute path.
pub(crate) fn create_root(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let existing = path.ancestors().find(|folder| folder.exists()).unwrap_or(&path);
    create_folders(existing, &path)?;
    path.canonicalize()
}

fn read(path: &Path) -> io::Result<Bytes> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    if length > BUCKET_OBJECT_BYTES as u64 {
        return Err(io::Error::new(ErrorKind::InvalidInput, format!("it has more than {BUCKET_OBJECT_BYTES} bytes")));
    }
    let mut bytes = Vec::with_capacity(length as usize);
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

/// Writes a hidden file, and publishes it only when it is whole.
fn write(root: &Path, path: &Path, bytes: &[u8], publish: fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    let folder = path.parent().expect("it is below the root");
    create_folders(root, folder)?;

    let hidden = folder.join(format!(".{}.tmp", Uuid::new_v4()));
    let mut file = File::create_new(&hidden)?;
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
    match fs::create_dir(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        // Another process may have created it, and not synced it yet.
        _ => File::open(parent)?.sync_all(),
    }
}

fn list(folder: &Path, after: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        names.extend(entry?.file_name().into_string().ok().filter(|name| name.as_str() > after));
    }
    Ok(names)
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
