//! The status of the backups of state and groups, and the lock that serializes restores.

use std::sync::Arc;

use highwater_protocol::ids::Timestamp;
use highwater_services::bucket::Buckets;
use highwater_services::cluster::Cluster;
use highwater_services::security::Security;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The backups and restores of a node: the services that they use, and the state that they share.
pub struct Backups {
    pub(super) cluster: Cluster,
    pub(super) security: Arc<Security>,
    pub(super) buckets: Arc<Buckets>,
    pub(super) status: Mutex<BackupStatus>,
    /// Serializes restores, so that only one at a time writes plans.
    pub(super) lock: tokio::sync::Mutex<()>,
    pub(super) kept: tokio::sync::Mutex<KeptWarnings>,
}

/// The status of the backups of state and groups. All fields are `None` while another node leads the controller.
#[derive(Clone, Default, Debug)]
pub struct BackupStatus {
    /// When the last complete backup by this node began. Without a controller, the last one in the bucket.
    pub saved_at: Option<Timestamp>,
    /// Since when this node has been responsible for backups.
    pub led_since: Option<Timestamp>,
    /// Why the last backup failed, or is incomplete. If backups have stopped silently, says when the last one was.
    pub failure: Option<String>,
}

impl Backups {
    pub(crate) fn new(cluster: &Cluster, security: &Arc<Security>, buckets: &Arc<Buckets>) -> Self {
        Self {
            cluster: cluster.clone(),
            security: Arc::clone(security),
            buckets: Arc::clone(buckets),
            status: Mutex::default(),
            lock: tokio::sync::Mutex::default(),
            kept: tokio::sync::Mutex::default(),
        }
    }

    pub fn status(&self) -> BackupStatus {
        self.status.lock().clone()
    }
}

/// The backup warnings that `cluster health` last got, and when it asked.
#[derive(Default)]
pub(super) struct KeptWarnings {
    pub(super) asked_at: Option<Instant>,
    pub(super) warnings: Vec<String>,
}
