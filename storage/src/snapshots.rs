//! Snapshots of a log's machine: one atomic file each, named by the index of the last entry included.

use std::path::Path;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};

use crate::atomic_file;
use crate::disk::{Disk, remove_if_there};
use crate::error::{Context, StorageError};

/// A bit that marks the number of a temporary snapshot file. No Raft index is large enough to have it.
const UNFINISHED: u64 = 1 << 63;

/// A snapshot of a log's state machine as of an entry, with the members of its Raft group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Snapshot {
    /// The last entry included.
    pub id: EntryId,
    /// The offset of the next record.
    pub next_offset: Offset,
    /// Voters and learners, as the caller encodes them.
    pub membership: Bytes,
    /// The serialized state of the state machine.
    pub machine: Bytes,
}

pub(crate) fn file_name(index: Index) -> String {
    format!("{:020}.snapshot", index.0)
}

impl Snapshot {
    /// Encodes the content of the snapshot file.
    pub fn encode(&self) -> Bytes {
        let mut out = self.encode_head();
        out.put_slice(&self.machine);
        out.freeze()
    }

    /// Encodes the part of the snapshot file that precedes the state machine's bytes.
    fn encode_head(&self) -> BytesMut {
        let mut out = BytesMut::new();
        out.put_u64(self.id.index.0);
        out.put_i32(self.id.term.0);
        out.put_i64(self.next_offset.0);
        out.put_u32(u32::try_from(self.membership.len()).expect("a membership is small"));
        out.put_slice(&self.membership);
        out
    }

    /// Returns `None` if the bytes are too short.
    pub fn decode(mut bytes: Bytes) -> Option<Self> {
        let index = Index(bytes.try_get_u64().ok()?);
        let term = LeaderEpoch(bytes.try_get_i32().ok()?);
        let next_offset = Offset(bytes.try_get_i64().ok()?);
        let length = usize::try_from(bytes.try_get_u32().ok()?).ok()?;
        if bytes.len() < length {
            return None;
        }

        let membership = bytes.split_to(length);
        Some(Self { id: EntryId { index, term }, next_offset, membership, machine: bytes })
    }
}

/// Saves a snapshot durably. Deletes all but the newest `kept` ones, and those that a crash has left unfinished. Only one
/// thread may save the snapshots of a directory.
pub(crate) fn save(disk: &dyn Disk, dir: &Path, snapshot: &Snapshot, kept: usize) -> Result<(), StorageError> {
    atomic_file::write_parts(disk, dir, &file_name(snapshot.id.index), &[&snapshot.encode_head(), &snapshot.machine])?;

    // One listing finds both kinds.
    let numbers = disk.list_numbers(dir, number_of).context("list", dir)?;
    let (finished, unfinished) = numbers.split_at(numbers.partition_point(|number| number & UNFINISHED == 0));
    for index in finished.iter().rev().skip(kept) {
        remove_if_there(disk, &dir.join(file_name(Index(*index))))?;
    }
    for number in unfinished {
        let name = file_name(Index(number & !UNFINISHED)) + atomic_file::TEMPORARY;
        remove_if_there(disk, &dir.join(name))?;
    }
    Ok(())
}

/// Returns the newest snapshot at or below an index.
pub(crate) fn load(disk: &Arc<dyn Disk>, dir: &Path, at_most: Index) -> Result<Option<Snapshot>, StorageError> {
    let Some(index) = indices(disk.as_ref(), dir)?.into_iter().rfind(|index| *index <= at_most) else {
        return Ok(None);
    };
    read(disk.as_ref(), dir, &file_name(index))
}

/// Reads a snapshot by its file name. `None` if there is no such file.
pub(crate) fn read(disk: &dyn Disk, dir: &Path, name: &str) -> Result<Option<Snapshot>, StorageError> {
    let Some(bytes) = atomic_file::read(disk, dir, name)? else {
        return Ok(None);
    };
    match Snapshot::decode(bytes) {
        Some(snapshot) => Ok(Some(snapshot)),
        None => Err(StorageError::corrupt(&dir.join(name), 0, "the snapshot is incomplete")),
    }
}

/// Returns the index in the newest snapshot's name.
pub(crate) fn newest(disk: &dyn Disk, dir: &Path) -> Result<Option<Index>, StorageError> {
    Ok(indices(disk, dir)?.into_iter().max())
}

fn indices(disk: &dyn Disk, dir: &Path) -> Result<Vec<Index>, StorageError> {
    Ok(disk.list_numbers(dir, index_of).context("list", dir)?.into_iter().map(Index).collect())
}

/// Returns the index in the name of a snapshot, with [`UNFINISHED`] set if it is a temporary name.
fn number_of(name: &str) -> Option<u64> {
    match name.strip_suffix(atomic_file::TEMPORARY) {
        Some(name) => index_of(name).map(|index| index | UNFINISHED),
        None => index_of(name),
    }
}

fn index_of(name: &str) -> Option<u64> {
    name.strip_suffix(".snapshot")?.parse().ok()
}
