//! A folder as a bucket. An object is written to a file in `.uploads`, synced, and renamed to its key.
//!
//! `object_store` has a store for folders, but that one creates a missing folder, which hides a missing mount, and never
//! deletes the files of unfinished uploads.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use async_trait::async_trait;
use bytes::Bytes;
use highwater_node::bucket::{BucketError, BucketReply, Listed};
use parking_lot::Mutex;

use super::limits::{BUCKET_FILE_TIME, BUCKET_OBJECT_BYTES, BUCKET_SLOW_TIME, BUCKET_STAGING_TIME};
use super::store::{Parts, Result, Store};
use crate::base::random;
use crate::config::has_data;

const UPLOADS: &str = ".uploads";

/// The folder of `file:///PATH`.
pub(super) struct Folder(Arc<Root>);

struct Root {
    path: PathBuf,
    /// Whether `.uploads` was there once. If it is gone after that, so is the mount.
    was_seen: AtomicBool,
    swept_at: Mutex<Option<Instant>>,
}

/// A file in `.uploads`.
struct Staged {
    root: Arc<Root>,
    path: PathBuf,
    file: File,
    target: PathBuf,
}

impl Folder {
    pub(super) fn new(path: PathBuf) -> Self {
        Self(Arc::new(Root { path, was_seen: AtomicBool::new(false), swept_at: Mutex::default() }))
    }
}

#[async_trait]
impl Store for Folder {
    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let path = self.0.path_of(key)?;
        self.0.run(BUCKET_FILE_TIME, move |_| read(&path, range)).await
    }

    async fn put(&self, key: &str, bytes: Bytes) -> Result<()> {
        let target = self.0.path_of(key)?;
        let write = move |root: &Arc<Root>| {
            let staged = root.stage(target)?;
            staged.finish(staged.file.write_all_at(&bytes, 0))
        };
        self.0.run(BUCKET_FILE_TIME, write).await
    }

    async fn begin_upload(&self, key: &str) -> Result<Box<dyn Parts>> {
        let target = self.0.path_of(key)?;
        let staged = self.0.run(BUCKET_FILE_TIME, move |root| root.stage(target)).await?;
        Ok(Box::new(FileParts { staged: Arc::new(staged), bytes: 0 }))
    }

    async fn copy(&self, from: &str, to: &str) -> Result<()> {
        let source = self.0.path_of(from)?;
        let target = self.0.path_of(to)?;
        let copy = move |root: &Arc<Root>| {
            let mut source = File::open(source)?;
            let staged = root.stage(target)?;
            staged.finish(io::copy(&mut source, &mut &staged.file).map(drop))
        };
        self.0.run(BUCKET_SLOW_TIME, copy).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let path = self.0.path_of(folder)?;
        let list = move |root: &Arc<Root>| {
            let listed = root.list(path)?;
            root.check().map(|()| listed)
        };
        self.0.run(BUCKET_SLOW_TIME, list).await
    }

    async fn list_folders(&self) -> Result<Vec<String>> {
        let list = |root: &Arc<Root>| {
            let folders = entries(&root.path)?.into_iter().filter(|(_, metadata)| metadata.is_dir());
            Ok(folders.filter_map(|(path, _)| root.key_of(&path)).collect())
        };
        self.0.run(BUCKET_FILE_TIME, list).await
    }

    async fn delete(&self, keys: Vec<String>) -> Result<()> {
        let paths = keys.iter().map(|key| self.0.path_of(key)).collect::<Result<Vec<_>>>()?;
        self.0.run(BUCKET_SLOW_TIME, move |root| root.delete(&paths)).await
    }
}

impl Root {
    /// Does some work on a thread that may block. A mount that hangs keeps that thread, but not the caller.
    async fn run<T: Send + 'static>(
        self: &Arc<Self>,
        within: std::time::Duration,
        work: impl FnOnce(&Arc<Self>) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let root = Arc::clone(self);
        let mut task = tokio::task::spawn_blocking(move || {
            root.check()?;
            // The mount may have gone meanwhile.
            work(&root).map_err(|error| root.check().err().unwrap_or(error))
        });
        let Ok(Ok(done)) = tokio::time::timeout(within, &mut task).await else {
            task.abort();
            return Err(BucketError::Failed("the folder does not answer: check its mount".to_owned()));
        };
        done.map_err(|error| match error.kind() {
            ErrorKind::NotFound => BucketError::NotFound("there is no such file".to_owned()),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
                BucketError::Denied(format!("{error}: let the node's user read and write {}", self.path.display()))
            }
            _ => BucketError::Failed(error.to_string()),
        })
    }

    /// Checks that the folder is there, so that a missing file means a missing object.
    fn check(&self) -> io::Result<()> {
        let path = self.path.display();
        let uploads = self.path.join(UPLOADS);
        if has_data(&self.path) {
            return Err(io::Error::other(format!("{path} is the data directory of a node: choose another folder")));
        }
        if uploads.try_exists()? {
            self.was_seen.store(true, Ordering::Relaxed);
        } else if !self.path.is_dir() {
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

    /// A key may come from an object in the bucket, and must not lead out of it.
    fn path_of(&self, key: &str) -> Result<PathBuf> {
        if Path::new(key).components().all(|part| matches!(part, Component::Normal(_))) {
            return Ok(self.path.join(key));
        }
        Err(BucketError::Failed("that is not the name of an object".to_owned()))
    }

    fn key_of(&self, path: &Path) -> Option<String> {
        path.strip_prefix(&self.path).ok()?.to_str().map(str::to_owned)
    }

    fn stage(self: &Arc<Self>, target: PathBuf) -> io::Result<Staged> {
        let uploads = self.path.join(UPLOADS);
        create_folder(&uploads).map_err(never_missing)?;
        self.was_seen.store(true, Ordering::Relaxed);
        self.sweep(&uploads);
        let path = uploads.join(format!("{:016x}", random()));
        let file = File::create_new(&path).map_err(never_missing)?;
        Ok(Staged { root: Arc::clone(self), path, file, target })
    }

    /// Deletes what crashed nodes have left. An upload that loses its file fails, and begins again.
    fn sweep(&self, uploads: &Path) {
        {
            let mut swept_at = self.swept_at.lock();
            if swept_at.is_some_and(|time| time.elapsed() < BUCKET_STAGING_TIME) {
                return;
            }
            *swept_at = Some(Instant::now());
        }
        for (path, metadata) in entries(uploads).unwrap_or_default() {
            if metadata.modified().is_ok_and(|time| time.elapsed().is_ok_and(|age| age > BUCKET_STAGING_TIME)) {
                let _ = fs::remove_file(path);
            }
        }
    }

    /// Returns the folders between the root and a file, the innermost first.
    fn folders_of<'a>(&self, file: &'a Path) -> Vec<&'a Path> {
        file.ancestors().skip(1).take_while(|folder| *folder != self.path).collect()
    }

    fn list(&self, folder: PathBuf) -> io::Result<Vec<Listed>> {
        let mut folders = vec![folder];
        let mut listed = Vec::new();
        while let Some(folder) = folders.pop() {
            for (path, metadata) in entries(&folder)? {
                if metadata.is_dir() {
                    folders.push(path);
                } else if let Some(key) = self.key_of(&path) {
                    listed.push(Listed { key, bytes: metadata.len() });
                }
            }
        }
        Ok(listed)
    }

    fn delete(&self, paths: &[PathBuf]) -> io::Result<()> {
        let mut folders = std::collections::BTreeSet::new();
        for path in paths {
            unless_missing(fs::remove_file(path))?;
            folders.extend(self.folders_of(path));
        }
        // The innermost go first. One that is not empty stays.
        for folder in folders.into_iter().rev() {
            if fs::remove_dir(folder).is_err() {
                unless_missing(sync_folder(folder))?;
            }
        }
        sync_folder(&self.path)
    }
}

impl Staged {
    /// Makes the file an object, if it was written. Otherwise deletes it.
    fn finish(&self, written: io::Result<()>) -> io::Result<()> {
        let finished = written.and_then(|()| self.file.sync_all()).and_then(|()| self.publish());
        if finished.is_err() {
            let _ = fs::remove_file(&self.path);
        }
        finished.map_err(never_missing)
    }

    fn publish(&self) -> io::Result<()> {
        let folders = self.root.folders_of(&self.target);
        let rename = || {
            folders.iter().rev().try_for_each(|folder| create_folder(folder))?;
            fs::rename(&self.path, &self.target)
        };
        // A deletion removes folders that are empty, as ours are until the file is in them.
        let mut tries = std::iter::repeat_with(rename).take(5);
        let is_final = |tried: &io::Result<()>| !tried.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        tries.find(is_final).unwrap_or(Err(ErrorKind::NotFound.into()))?;

        // Whoever created a folder may not have synced it yet.
        folders.into_iter().chain([self.root.path.as_path()]).try_for_each(sync_folder)
    }
}

struct FileParts {
    staged: Arc<Staged>,
    bytes: u64,
}

impl FileParts {
    fn run(&self, work: impl FnOnce(&Staged) -> io::Result<()> + Send + 'static) -> BucketReply<()> {
        let staged = Arc::clone(&self.staged);
        Box::pin(async move { Arc::clone(&staged.root).run(BUCKET_FILE_TIME, move |_| work(&staged)).await })
    }
}

impl Parts for FileParts {
    fn add(&mut self, bytes: Bytes) -> BucketReply<()> {
        let position = self.bytes;
        self.bytes += bytes.len() as u64;
        // One sync of a whole segment would hold up the journal, if that is on the same disk.
        self.run(move |staged| staged.file.write_all_at(&bytes, position).and_then(|()| staged.file.sync_data()))
    }

    fn complete(self: Box<Self>) -> BucketReply<()> {
        self.run(|staged| staged.finish(Ok(())))
    }

    fn abort(self: Box<Self>) -> BucketReply<()> {
        self.run(|staged| unless_missing(fs::remove_file(&staged.path)).map(drop))
    }
}

fn read(path: &Path, range: Option<Range<u64>>) -> io::Result<Bytes> {
    let mut file = File::open(path)?;
    let Range { start, end } = range.unwrap_or(0..u64::MAX);
    let length = end.min(file.metadata()?.len()).saturating_sub(start);
    if length > BUCKET_OBJECT_BYTES as u64 {
        return Err(io::Error::other(format!("it has {length} bytes, and one read may have {BUCKET_OBJECT_BYTES}")));
    }
    let mut bytes = Vec::with_capacity(length as usize);
    file.seek(SeekFrom::Start(start))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

/// Returns what is in a folder, without hidden names. What is deleted meanwhile is left out.
fn entries(folder: &Path) -> io::Result<Vec<(PathBuf, fs::Metadata)>> {
    let mut found = Vec::new();
    for entry in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        let entry = entry?;
        let name = entry.file_name();
        if !name.as_encoded_bytes().starts_with(b".") && name != "lost+found" {
            found.extend(unless_missing(entry.metadata())?.map(|metadata| (entry.path(), metadata)));
        }
    }
    Ok(found)
}

fn create_folder(path: &Path) -> io::Result<()> {
    match fs::create_dir(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        created => created,
    }
}

fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all().map_err(|error| match error.kind() {
        ErrorKind::InvalidInput => io::Error::other("this file system cannot sync a folder: use another one"),
        _ => error,
    })
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Only a read may say that an object is missing.
fn never_missing(error: io::Error) -> io::Error {
    if error.kind() == ErrorKind::NotFound { io::Error::other("its file was deleted meanwhile") } else { error }
}
