//! The simulated bucket: its objects, and a client that leaves each request for the world to carry there.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures_channel::oneshot;
use futures_util::{FutureExt, TryFutureExt};
use highwater_node::bucket::{Bucket, BucketError, BucketReply, Listed, Upload};
use parking_lot::Mutex;

/// `remote.bucket`
pub const URL: &str = "s3://simulated";
/// Smallest part of an upload, except the last.
const PART_BYTES: usize = 5 << 20;

/// The objects of a bucket, by key.
#[derive(Clone, Default)]
pub struct Objects(pub BTreeMap<String, Bytes>);

/// What a request asks for.
#[derive(Clone, Debug)]
pub enum Operation {
    /// Read an object, or a range of it.
    Get(String, Option<Range<u64>>),
    /// Write an object. An upload in parts ends with this.
    Put(String, Bytes),
    /// Copy the first object to the second.
    Copy(String, String),
    /// List the objects below a folder.
    List(String),
    /// Delete objects.
    Delete(Vec<String>),
    /// Another step of an upload in parts, which nobody can see.
    Part,
}

/// The result of an [`Operation`]. Only the field that it asks for is filled.
#[derive(Default)]
pub struct Answer {
    /// What was read.
    pub bytes: Bytes,
    /// What was listed.
    pub listed: Vec<Listed>,
}

/// Where the result of a request goes.
pub type Responder = oneshot::Sender<Result<Answer, BucketError>>;

/// The client of one process.
#[derive(Clone, Default)]
pub struct BucketClient {
    requests: Arc<Mutex<Vec<(Operation, Responder)>>>,
}

struct PartialObject {
    client: BucketClient,
    key: String,
    parts: Vec<Bytes>,
    confirmed: Arc<AtomicUsize>,
}

impl Objects {
    /// Carries out an operation.
    pub fn apply(&mut self, operation: &Operation) -> Result<Answer, BucketError> {
        let mut answer = Answer::default();
        match operation {
            Operation::Get(key, range) => answer.bytes = self.get(key, range.clone())?,
            Operation::Put(key, bytes) => drop(self.0.insert(key.clone(), bytes.clone())),
            Operation::Copy(from, to) => drop(self.0.insert(to.clone(), self.get(from, None)?)),
            Operation::List(folder) => answer.listed = self.list(folder),
            Operation::Delete(keys) => keys.iter().for_each(|key| drop(self.0.remove(key))),
            Operation::Part => {}
        }
        Ok(answer)
    }

    /// Reads an object, or a range of it.
    pub fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes, BucketError> {
        let bytes = self.0.get(key).ok_or_else(|| BucketError::NotFound(format!("the bucket has no object {key}")))?;
        let Some(range) = range else { return Ok(bytes.clone()) };
        assert!(!range.is_empty(), "a node reads the empty range {range:?} of {key}");
        let part = bytes.get(range.start as usize..range.end as usize);
        let part = part.ok_or_else(|| BucketError::Damaged(format!("{key} ends before {}", range.end)))?;
        Ok(bytes.slice_ref(part))
    }

    /// Lists the objects below a folder. A bucket promises no order, so this one is not the usual one.
    pub fn list(&self, folder: &str) -> Vec<Listed> {
        assert!(!folder.ends_with('/'), "a node lists {folder}");
        let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
        let below = self.0.iter().rev().filter(|(key, _)| key.starts_with(&prefix));
        below.map(|(key, bytes)| Listed { key: key.clone(), bytes: bytes.len() as u64 }).collect()
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(key, bytes) => write!(formatter, "Put({key:?}, {} bytes)", bytes.len()),
            other => write!(formatter, "{other:?}"),
        }
    }
}

impl BucketClient {
    /// Returns the requests since the last call.
    pub fn take_requests(&self) -> Vec<(Operation, Responder)> {
        std::mem::take(&mut self.requests.lock())
    }

    fn ask<T: 'static>(&self, operation: Operation, then: impl FnOnce(Answer) -> T + Send + 'static) -> BucketReply<T> {
        let (responder, answer) = oneshot::channel();
        self.requests.lock().push((operation, responder));
        let answer = answer.unwrap_or_else(|_| Err(BucketError::Failed("the request was lost".to_owned())));
        answer.map_ok(then).boxed()
    }
}

impl Bucket for BucketClient {
    fn url(&self) -> &str {
        URL
    }

    fn get(&self, key: &str, range: Option<Range<u64>>) -> BucketReply<Bytes> {
        self.ask(Operation::Get(key.to_owned(), range), |answer| answer.bytes)
    }

    fn put(&self, key: &str, bytes: Bytes) -> BucketReply<()> {
        self.ask(Operation::Put(key.to_owned(), bytes), drop)
    }

    fn begin_upload(&self, key: &str) -> BucketReply<Box<dyn Upload>> {
        let (client, key) = (self.clone(), key.to_owned());
        let upload = PartialObject { client, key, parts: Vec::new(), confirmed: Arc::default() };
        self.ask(Operation::Part, |_| Box::new(upload) as Box<dyn Upload>)
    }

    fn copy(&self, from: &str, to: &str) -> BucketReply<()> {
        self.ask(Operation::Copy(from.to_owned(), to.to_owned()), drop)
    }

    fn list(&self, folder: &str) -> BucketReply<Vec<Listed>> {
        self.ask(Operation::List(folder.to_owned()), |answer| answer.listed)
    }

    fn list_folders(&self, folder: &str) -> BucketReply<Vec<String>> {
        let prefix_bytes = if folder.is_empty() { 0 } else { folder.len() + 1 };
        self.ask(Operation::List(folder.to_owned()), move |answer| {
            let folders = answer
                .listed
                .iter()
                .filter_map(|object| Some(object.key[prefix_bytes..].split_once('/')?.0.to_owned()));
            let mut folders: Vec<String> = folders.collect();
            folders.dedup();
            folders
        })
    }

    fn delete(&self, keys: Vec<String>) -> BucketReply<()> {
        self.ask(Operation::Delete(keys), drop)
    }
}

impl Upload for PartialObject {
    fn put_part(&mut self, bytes: Bytes) -> BucketReply<()> {
        let is_regular = |part: &Bytes| part.len() >= PART_BYTES && part.len() == self.parts[0].len();
        assert!(self.parts.last().is_none_or(is_regular), "{} has a part after one of another length", self.key);
        self.parts.push(bytes);
        let confirmed = Arc::clone(&self.confirmed);
        self.client.ask(Operation::Part, move |_| {
            confirmed.fetch_add(1, Ordering::Relaxed);
        })
    }

    fn complete(self: Box<Self>) -> BucketReply<()> {
        assert_eq!(self.confirmed.load(Ordering::Relaxed), self.parts.len(), "parts of {} are unconfirmed", self.key);
        self.client.put(&self.key, self.parts.concat().into())
    }

    fn abort(self: Box<Self>) -> BucketReply<()> {
        self.client.ask(Operation::Part, drop)
    }
}
