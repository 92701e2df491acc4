//! How the backups of state and groups go, and whose turn it is to restore.

use highwater_protocol::ids::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

/// What this node does for backups and restores.
#[derive(Default)]
pub struct Backups {
    pub status: Mutex<BackupStatus>,
    /// One restore at a time writes plans.
    pub turn: tokio::sync::Mutex<()>,
    pub kept: tokio::sync::Mutex<KeptWarnings>,
}

/// How the backups of state and groups go. All is `None` while another node leads the controller.
#[derive(Clone, Default, Debug)]
pub struct BackupStatus {
    /// When the last complete backup by this node began. Without a controller, the last one in the bucket.
    pub saved_at: Option<Timestamp>,
    /// Since when backups are this node's job.
    pub led_since: Option<Timestamp>,
    /// Why the last one failed, or is incomplete. If backups have ended without anybody saying so, when the last one was.
    pub failure: Option<String>,
}

impl Backups {
    pub fn status(&self) -> BackupStatus {
        self.status.lock().clone()
    }
}

/// What `cluster health` was last told.
#[derive(Default)]
pub struct KeptWarnings {
    pub asked_at: Option<Instant>,
    pub warnings: Vec<String>,
}
