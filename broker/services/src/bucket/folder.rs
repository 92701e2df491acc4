//! A folder as a [`Store`].

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Once};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use highwater_bucket::folder::objects::{ObjectFolder, StagedFile};
use highwater_bucket::limits::BUCKET_SLOW_TIME;
use highwater_node::bucket::{BucketError, BucketReply, Listed};

use super::limits::BUCKET_FILE_TIME;
use super::store::{Parts, Result, Store};
use crate::base::permissions::{make_private, warn_of_open_directory};
use crate::config::has_data;

/// The folder of `file:///PATH`.
#[derive(Clone)]
pub(super) struct Folder {
    objects: Arc<ObjectFolder>,
    /// Ensures that the warning about a folder that other accounts can read is logged only once.
    warning: Arc<Once>,
}

impl Folder {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { objects: Arc::new(ObjectFolder::new(path)), warning: Arc::new(Once::new()) }
    }

    fn path_of(&self, key: &str) -> Result<PathBuf> {
        self.objects.path_of(key).ok_or_else(|| BucketError::Failed("that is not the name of an object".to_owned()))
    }

    /// Does some work on a thread that may block. A mount that hangs keeps that thread, but not the caller.
    async fn run<T: Send + 'static>(
        &self,
        within: Duration,
        work: impl FnOnce(&ObjectFolder) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let objects = Arc::clone(&self.objects);
        let warning = Arc::clone(&self.warning);
        let mut task = tokio::task::spawn_blocking(move || {
            check(&objects)?;
            // Before each request, because the folder may be mounted at any time.
            if let Err(error) = make_private(objects.root()) {
                warning.call_once(|| warn_of_open_directory(objects.root(), &error));
            }

            let result = work(&objects);
            if result.is_err() {
                // The mount may have gone meanwhile.
                check(&objects)?;
            }
            result
        });
        let Ok(Ok(done)) = tokio::time::timeout(within, &mut task).await else {
            task.abort();
            return Err(BucketError::Failed("the folder does not answer: check its mount".to_owned()));
        };
        done.map_err(|error| match error.kind() {
            ErrorKind::NotFound => BucketError::NotFound("there is no such file".to_owned()),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => BucketError::Denied(format!(
                "{error}: let the node's user read and write {}",
                self.objects.root().display()
            )),
            _ => BucketError::Failed(error.to_string()),
        })
    }
}

#[async_trait]
impl Store for Folder {
    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let path = self.path_of(key)?;
        self.run(BUCKET_FILE_TIME, move |objects| objects.get(&path, range)).await
    }

    async fn put(&self, key: &str, bytes: Bytes) -> Result<()> {
        let target = self.path_of(key)?;
        self.run(BUCKET_FILE_TIME, move |objects| objects.put(target, &bytes)).await
    }

    async fn begin_upload(&self, key: &str) -> Result<Box<dyn Parts>> {
        let target = self.path_of(key)?;
        let staged = self.run(BUCKET_FILE_TIME, move |objects| objects.stage(target)).await?;
        Ok(Box::new(FileParts { folder: self.clone(), staged: Arc::new(staged), bytes: 0 }))
    }

    async fn copy(&self, from: &str, to: &str) -> Result<()> {
        let source = self.path_of(from)?;
        let target = self.path_of(to)?;
        self.run(BUCKET_SLOW_TIME, move |objects| objects.copy(&source, target)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let path = self.path_of(folder)?;
        let list = move |objects: &ObjectFolder| {
            let listed = objects.list(path)?;
            // Without its mount, a folder looks empty.
            check(objects)?;
            Ok(listed.into_iter().map(|(key, bytes)| Listed { key, bytes }).collect())
        };
        self.run(BUCKET_SLOW_TIME, list).await
    }

    async fn list_folders(&self, folder: &str) -> Result<Vec<String>> {
        let path = self.path_of(folder)?;
        let list = move |objects: &ObjectFolder| {
            let names = objects.list_folders(&path)?;
            check(objects)?;
            Ok(names)
        };
        self.run(BUCKET_FILE_TIME, list).await
    }

    async fn delete(&self, keys: Vec<String>) -> Result<()> {
        let paths = keys.iter().map(|key| self.path_of(key)).collect::<Result<Vec<_>>>()?;
        self.run(BUCKET_SLOW_TIME, move |objects| objects.delete(&paths)).await
    }
}

struct FileParts {
    folder: Folder,
    staged: Arc<StagedFile>,
    bytes: u64,
}

impl FileParts {
    fn run(&self, work: impl FnOnce(&StagedFile) -> io::Result<()> + Send + 'static) -> BucketReply<()> {
        let folder = self.folder.clone();
        let staged = Arc::clone(&self.staged);
        Box::pin(async move { folder.run(BUCKET_FILE_TIME, move |_| work(&staged)).await })
    }
}

impl Parts for FileParts {
    fn add(&mut self, bytes: Bytes) -> BucketReply<()> {
        let position = self.bytes;
        self.bytes += bytes.len() as u64;
        self.run(move |staged| staged.write_part(position, &bytes))
    }

    fn complete(self: Box<Self>) -> BucketReply<()> {
        self.run(StagedFile::complete)
    }

    fn abort(self: Box<Self>) -> BucketReply<()> {
        self.run(StagedFile::abort)
    }
}

/// Checks that the folder is mounted, and is no data directory.
fn check(objects: &ObjectFolder) -> io::Result<()> {
    if has_data(objects.root()) {
        let path = objects.root().display();
        return Err(io::Error::other(format!("{path} is the data directory of a node: choose another folder")));
    }
    objects.check_mount()
}
