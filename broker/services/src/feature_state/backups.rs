//! The status of the backups of state and groups, and the lock that serializes restores.

use highwater_protocol::ids::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

/// What this node does for backups and restores.
#[derive(Default)]
pub struct Backups {
    pub status: Mutex<BackupStatus>,
    /// Serializes restores, so that only one at a time writes plans.
    pub lock: tokio::sync::Mutex<()>,
    pub kept: tokio::sync::Mutex<KeptWarnings>,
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
    pub fn status(&self) -> BackupStatus {
        self.status.lock().clone()
    }
}

/// The backup warnings that `cluster health` last got, and when it asked.
#[derive(Default)]
pub struct KeptWarnings {
    pub asked_at: Option<Instant>,
    pub warnings: Vec<String>,
}
