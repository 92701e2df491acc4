//! A *start point*: the state of a log's machine at an entry within the active segment.
//!
//! Snapshots belong to segment rolls, so a restart would have to read the whole active segment to rebuild the machine.
//! With a start point, it reads only the entries after that.
//!
//! ```text
//!  0  log id    u64
//!  8  index     u64   of the last entry included
//! 16  term      i32
//! 20  machine         up to the end
//! ```
//!
//! Invariant: a start point only saves time. So it is not synced, and a file that is missing, damaged or about other
//! entries is ignored.

use bytes::{Buf, BufMut, Bytes};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};

use super::{Log, LogHandle};
use crate::atomic_file;
use crate::disk::remove_if_there;
use crate::error::StorageError;

const FILE_NAME: &str = "start-point";

/// The state of a log's state machine as of an entry, which need not be committed or durable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StartPoint {
    /// The last entry included.
    pub id: EntryId,
    /// The serialized state of the state machine.
    pub machine: Bytes,
}

impl LogHandle {
    /// Replaces the start point. The next sync also writes the index of the active segment, which a start would rebuild otherwise.
    pub fn save_start_point(&self, point: &StartPoint) -> Result<(), StorageError> {
        let mut content = Vec::new();
        content.put_u64(self.id().0);
        content.put_u64(point.id.index.0);
        content.put_i32(point.id.term.0);
        content.put_slice(&point.machine);

        let active = self.0.state.read().segments.active().cloned();
        if let Some(active) = active {
            active.content.write().request_index();
        }

        // A log is not deleted while this is held.
        let _alone = self.0.syncing.lock();
        if self.is_poisoned() {
            return Ok(());
        }
        let disk = self.0.files.disk().as_ref();
        let path = self.0.dir.join(FILE_NAME);
        remove_if_there(disk, &path)?;
        atomic_file::create(disk, &path, &content).map(drop)
    }
}

impl Log {
    /// Returns the saved machine state from which a restart can continue, if this log contains the entry that it was
    /// saved at.
    pub fn start_point(&self) -> Option<StartPoint> {
        let mut bytes = atomic_file::read(self.shared.files.disk().as_ref(), &self.shared.dir, FILE_NAME).ok()??;
        let log_id = bytes.try_get_u64().ok()?;
        let index = Index(bytes.try_get_u64().ok()?);
        let term = LeaderEpoch(bytes.try_get_i32().ok()?);

        let is_of_this_log = log_id == self.id().0 && index <= self.last().index && self.term_at(index) == Some(term);
        is_of_this_log.then_some(StartPoint { id: EntryId { index, term }, machine: bytes })
    }
}
