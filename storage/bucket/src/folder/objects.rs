//! Objects by their keys. An object is written to a file in `.uploads`, synced, and renamed to its key.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use bytes::Bytes;
use parking_lot::Mutex;

use super::{create_folder, read_range, unless_missing};
use crate::limits::{BUCKET_OBJECT_BYTES, BUCKET_RENAME_TRIES, BUCKET_STAGING_TIME};

const UPLOADS: &str = ".uploads";

/// The folder of `file:///PATH`.
///
/// Call [`Self::check_mount`] before each request, and again before you trust an error or a listing.
pub struct ObjectFolder {
    root: PathBuf,
    /// Whether the folder `.uploads` was ever seen. If it vanishes after that, the volume was unmounted.
    was_seen: AtomicBool,
    swept_at: Mutex<Option<Instant>>,
}

/// The file of an unfinished upload, in the folder `.uploads`.
pub struct StagedFile {
    root: PathBuf,
    path: PathBuf,
    file: File,
    target: PathBuf,
}

impl ObjectFolder {
    /// Creates the handle without accessing the disk.
    pub fn new(root: PathBuf) -> Self {
        Self { root, was_seen: AtomicBool::new(false), swept_at: Mutex::default() }
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Checks that the bucket's root folder exists, so that a missing mount is not mistaken for a missing object.
    pub fn check_mount(&self) -> io::Result<()> {
        let path = self.root.display();
        if self.root.join(UPLOADS).try_exists()? {
            self.was_seen.store(true, Ordering::Relaxed);
        } else if !self.root.is_dir() {
            return Err(io::Error::other(format!(
                "the folder {path} does not exist: mount it, or create it if the bucket is new"
            )));
        } else if self.was_seen.load(Ordering::Relaxed) {
            return Err(io::Error::other(format!(
                "the folder {path} has lost its contents: mount it again; if it was emptied on purpose, restart the node"
            )));
        }
        Ok(())
    }

    /// Returns the file of a key, or `None` if it would lie outside the folder. Keys may come from untrusted objects.
    pub fn path_of(&self, key: &str) -> Option<PathBuf> {
        let stays_inside = Path::new(key).components().all(|part| matches!(part, Component::Normal(_)));
        stays_inside.then(|| self.root.join(key))
    }

    /// Reads an object or a range of it. Returns fewer bytes if the object ends within the range.
    pub fn get(&self, path: &Path, range: Option<Range<u64>>) -> io::Result<Bytes> {
        read_range(path, range, |length| {
            io::Error::other(format!("it has {length} bytes, and one read may have {BUCKET_OBJECT_BYTES}"))
        })
    }

    pub fn put(&self, target: PathBuf, bytes: &[u8]) -> io::Result<()> {
        let staged = self.stage(target)?;
        let written = staged.file.write_all_at(bytes, 0);
        staged.finish(written)
    }

    pub fn copy(&self, source: &Path, target: PathBuf) -> io::Result<()> {
        let mut source = File::open(source)?;
        let staged = self.stage(target)?;
        let written = io::copy(&mut source, &mut &staged.file).map(drop);
        staged.finish(written)
    }

    /// Begins an object, which stays hidden until it is complete.
    pub fn stage(&self, target: PathBuf) -> io::Result<StagedFile> {
        let uploads = self.root.join(UPLOADS);
        create_folder(&uploads).map_err(never_missing)?;
        self.was_seen.store(true, Ordering::Relaxed);
        self.sweep(&uploads);

        let random = getrandom::u64().expect("the operating system gives random numbers");
        let path = uploads.join(format!("{random:016x}"));
        let file = File::create_new(&path).map_err(never_missing)?;
        Ok(StagedFile { root: self.root.clone(), path, file, target })
    }

    /// Returns the key and the length of each object below a folder.
    pub fn list(&self, folder: PathBuf) -> io::Result<Vec<(String, u64)>> {
        let mut folders = vec![folder];
        let mut objects = Vec::new();
        while let Some(folder) = folders.pop() {
            for (path, metadata) in entries(&folder)? {
                if metadata.is_dir() {
                    folders.push(path);
                } else if let Some(key) = self.key_of(&path) {
                    objects.push((key, metadata.len()));
                }
            }
        }
        Ok(objects)
    }

    /// Returns the names of the folders directly below `folder`.
    pub fn list_folders(&self, folder: &Path) -> io::Result<Vec<String>> {
        let folders = entries(folder)?.into_iter().filter(|(_, metadata)| metadata.is_dir());
        let keys = folders.filter_map(|(path, _)| self.key_of(&path));
        Ok(keys.filter_map(|key| key.rsplit('/').next().map(str::to_owned)).collect())
    }

    /// Deletes objects. A missing one counts as deleted.
    pub fn delete(&self, paths: &[PathBuf]) -> io::Result<()> {
        let mut folders = BTreeSet::new();
        for path in paths {
            unless_missing(fs::remove_file(path))?;
            folders.extend(folders_between(&self.root, path));
        }

        // The innermost go first. One that is not empty stays.
        for folder in folders.into_iter().rev() {
            if fs::remove_dir(folder).is_err() {
                unless_missing(sync_folder(folder))?;
            }
        }
        sync_folder(&self.root)
    }

    fn key_of(&self, path: &Path) -> Option<String> {
        path.strip_prefix(&self.root).ok()?.to_str().map(str::to_owned)
    }

    /// Deletes old staging files that crashed nodes have left. An upload that loses its file fails, and is retried.
    fn sweep(&self, uploads: &Path) {
        {
            let mut swept_at = self.swept_at.lock();
            if swept_at.is_some_and(|time| time.elapsed() < BUCKET_STAGING_TIME) {
                return;
            }
            *swept_at = Some(Instant::now());
        }
        for (path, metadata) in entries(uploads).unwrap_or_default() {
            let Ok(modified) = metadata.modified() else { continue };
            if modified.elapsed().is_ok_and(|age| age > BUCKET_STAGING_TIME) {
                let _ = fs::remove_file(path);
            }
        }
    }
}

impl StagedFile {
    pub fn write_part(&self, position: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, position)?;
        // One sync of a whole segment would hold up the journal, if that is on the same disk.
        self.file.sync_data()
    }

    pub fn complete(&self) -> io::Result<()> {
        self.finish(Ok(()))
    }

    pub fn abort(&self) -> io::Result<()> {
        unless_missing(fs::remove_file(&self.path)).map(drop)
    }

    /// Publishes the staged file as an object if `written` is `Ok`. Otherwise deletes the file.
    fn finish(&self, written: io::Result<()>) -> io::Result<()> {
        let finished = written.and_then(|()| self.file.sync_all()).and_then(|()| self.publish());
        if finished.is_err() {
            let _ = fs::remove_file(&self.path);
        }
        finished.map_err(never_missing)
    }

    fn publish(&self) -> io::Result<()> {
        let folders = folders_between(&self.root, &self.target);
        self.rename_into(&folders)?;

        // Another write may have created a folder, and not synced it yet.
        for folder in folders {
            sync_folder(folder)?;
        }
        sync_folder(&self.root)
    }

    fn rename_into(&self, folders: &[&Path]) -> io::Result<()> {
        for _ in 0..BUCKET_RENAME_TRIES {
            let created = folders.iter().rev().try_for_each(|folder| create_folder(folder));
            match created.and_then(|()| fs::rename(&self.path, &self.target)) {
                // A deletion removes folders that are empty, as ours are until the file is in them.
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                renamed => return renamed,
            }
        }
        Err(ErrorKind::NotFound.into())
    }
}

/// Returns the folders between the root and a file, the innermost first.
fn folders_between<'a>(root: &Path, file: &'a Path) -> Vec<&'a Path> {
    file.ancestors().skip(1).take_while(|folder| *folder != root).collect()
}

/// Returns what is in a folder, without hidden names. What is deleted meanwhile is left out.
fn entries(folder: &Path) -> io::Result<Vec<(PathBuf, fs::Metadata)>> {
    let mut entries = Vec::new();
    for entry in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        let entry = entry?;
        let name = entry.file_name();
        if name.as_encoded_bytes().starts_with(b".") || name == "lost+found" {
            continue;
        }
        if let Some(metadata) = unless_missing(entry.metadata())? {
            entries.push((entry.path(), metadata));
        }
    }
    Ok(entries)
}

fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all().map_err(|error| match error.kind() {
        ErrorKind::InvalidInput => io::Error::other("this file system cannot sync a folder: use another one"),
        _ => error,
    })
}

/// Changes the kind of a `NotFound` error, because only a read may report that an object is missing.
fn never_missing(error: io::Error) -> io::Error {
    if error.kind() == ErrorKind::NotFound { io::Error::other("its file was deleted meanwhile") } else { error }
}
