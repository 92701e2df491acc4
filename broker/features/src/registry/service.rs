//! The parsed schemas of a node, and its threads and locks for work on schemas.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use highwater_core::controller::registry::{Code, RegistryError, SubjectName};
use highwater_services::base::budget::Budget;
use highwater_services::base::heavy_tasks::HeavyTasks;
use highwater_services::cluster::Cluster;
use highwater_services::events::EventLog;
use highwater_services::security::Security;
use tokio::sync::Mutex;

use super::cache::SchemaCache;

/// The schema registry of a node, with the state that all users of schemas share.
pub struct Schemas {
    pub(super) cluster: Cluster,
    pub(super) security: Arc<Security>,
    pub(super) events: Arc<EventLog>,
    pub(super) cache: SchemaCache,
    /// The threads that parse and compare schemas. Producers have other threads, so that they never wait behind a long
    /// comparison.
    pub(super) parsing: HeavyTasks,
    /// One lock per subject. Concurrent changes of a subject would conflict, and all but one would have to start again.
    subject_locks: parking_lot::Mutex<HashMap<SubjectName, Weak<Mutex<()>>>>,
}

impl Schemas {
    pub(crate) fn new(cluster: &Cluster, security: &Arc<Security>, events: &Arc<EventLog>, budget: &Budget) -> Self {
        Self {
            cluster: cluster.clone(),
            security: Arc::clone(security),
            events: Arc::clone(events),
            cache: SchemaCache::default(),
            parsing: HeavyTasks::new(budget, "schema_threads"),
            subject_locks: parking_lot::Mutex::default(),
        }
    }

    pub fn cache(&self) -> &SchemaCache {
        &self.cache
    }

    pub(super) fn subject_lock(&self, subject: &SubjectName) -> Arc<Mutex<()>> {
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

pub(super) fn invalid_schema(reason: impl std::fmt::Display) -> RegistryError {
    RegistryError::new(Code::InvalidSchema, format!("invalid schema: {reason}"))
}
