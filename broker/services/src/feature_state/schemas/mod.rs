//! The parsed schemas of a node, and its threads and locks for work on schemas.

pub mod cache;
pub mod sources;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use highwater_core::controller::registry::{Code, RegistryError, SubjectName};
use tokio::sync::Mutex;

use self::cache::SchemaCache;
use crate::base::budget::Budget;
use crate::base::heavy_tasks::HeavyTasks;

/// What all users of schemas on a node share.
pub struct Schemas {
    pub cache: SchemaCache,
    /// The threads that parse and compare schemas. Producers have other threads, so that they never wait behind a long
    /// comparison.
    pub parsing: HeavyTasks,
    /// One lock per subject. Concurrent changes of a subject would conflict, and all but one would have to start again.
    subject_locks: parking_lot::Mutex<HashMap<SubjectName, Weak<Mutex<()>>>>,
}

impl Schemas {
    pub fn new(budget: &Budget) -> Self {
        let parsing = HeavyTasks::new(budget, "schema_threads");
        Self { cache: SchemaCache::default(), parsing, subject_locks: parking_lot::Mutex::default() }
    }

    pub fn subject_lock(&self, subject: &SubjectName) -> Arc<Mutex<()>> {
        let mut subject_locks = self.subject_locks.lock();
        if let Some(lock) = subject_locks.get(subject).and_then(Weak::upgrade) {
            return lock;
        }
        subject_locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = Arc::default();
        subject_locks.insert(subject.clone(), Arc::downgrade(&lock));
        lock
    }
}

pub fn invalid_schema(reason: impl std::fmt::Display) -> RegistryError {
    RegistryError::new(Code::InvalidSchema, format!("invalid schema: {reason}"))
}
