//! Sends the segments of a log. The files stay readable to the end, whatever happens to the log.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_protocol::ids::Index;
use parking_lot::Mutex;

use super::{Manifest, TransferFile, head};
use crate::cursor::Cursor;
use crate::error::{Context, StorageError};
use crate::log_dir;
use crate::open_files::OpenFiles;
use crate::segment::{Segment, file_name};
use crate::shared_log::SharedLog;
use crate::snapshots;

/// A log as of a roll, with its files pinned: they have second names in a separate directory that retention, compaction
/// and deletion leave alone. [`OutgoingTransfer::unpin`] deletes that directory; otherwise the next start does.
pub struct OutgoingTransfer {
    manifest: Manifest,
    dir: PathBuf,
    files: Arc<OpenFiles>,
    segments: Vec<Segment>,
    /// Where the last read ended, and in which file.
    reached: Mutex<Option<(usize, Cursor)>>,
}

impl OutgoingTransfer {
    /// Pins the files of a log as of its newest snapshot.
    pub(crate) fn pin(log: &SharedLog, dir: PathBuf) -> Result<Self, StorageError> {
        log.check_usable()?;
        let disk = log.files.disk().as_ref();
        disk.create_dir(&dir).context("create", &dir)?;
        let pinned = pin_files(log, &dir);
        if pinned.is_err() {
            // If this fails, the next start deletes the directory.
            drop(log_dir::remove_tree(disk, &dir));
        }
        let (manifest, segments) = pinned?;
        Ok(Self { manifest, dir, files: Arc::clone(&log.files), segments, reached: Mutex::new(None) })
    }

    /// Describes the transfer. The receiver needs this first.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Returns complete, checked frames of a file from a position on: at least one, more only within `most` bytes.
    /// Empty if the manifest has no such file or no frame begins there.
    pub fn read(&self, file: usize, position: u64, most: usize) -> Result<Bytes, StorageError> {
        let mut bytes = BytesMut::new();
        let Some(segment) = self.segments.get(file) else { return Ok(bytes.freeze()) };
        let mut reached = self.reached.lock();
        let from = match *reached {
            Some((reached_file, cursor)) if reached_file == file && cursor.position <= position => cursor,
            _ => segment.start(),
        };
        let end = segment.content.read().end;
        let mut checked_from = position;
        if planted!(DamageShipped) {
            checked_from = u64::MAX;
        }
        segment.walk(from, end, checked_from, &mut |found, shown| {
            if found.position < position {
                return Ok(true);
            }
            let is_wanted =
                if bytes.is_empty() { found.position == position } else { bytes.len() + found.total <= most };
            if is_wanted {
                segment.check_term(&found)?;
                bytes.extend_from_slice(shown);
                *reached = Some((file, found.next));
            }
            Ok(is_wanted)
        })?;
        Ok(bytes.freeze())
    }

    /// Ends the transfer and deletes the links.
    pub fn unpin(self) -> Result<(), StorageError> {
        log_dir::remove_tree(self.files.disk().as_ref(), &self.dir)
    }
}

fn pin_files(log: &SharedLog, dir: &Path) -> Result<(Manifest, Vec<Segment>), StorageError> {
    let (snapshot, compacted_below, segments) = {
        // Prevents trimming and compaction until all segments are linked.
        let _alone = log.rewriting.lock();
        let snapshot = snapshots::load(log.files.disk(), &log.dir, Index(u64::MAX))?
            .ok_or_else(|| log.misuse("it has no snapshot to send".to_owned()))?;
        let segments = link_segments(log, snapshot.id.index, dir)?;
        (snapshot, log.compaction_progress().rewritten, segments)
    };
    let files = segments.iter().map(transfer_file).collect::<Result<_, _>>()?;
    Ok((Manifest { snapshot, files, compacted_below }, segments))
}

/// Links a segment's file in a directory, where retention and compaction leave it alone. Returns the path of the link.
fn link_segment(log: &SharedLog, segment: &Segment, dir: &Path) -> Result<PathBuf, StorageError> {
    if planted!(NotPinned) {
        return Ok(segment.path.clone());
    }
    let path = dir.join(file_name(segment.base_offset));
    log.files.disk().link(&segment.path, &path).context("link", &segment.path)?;
    Ok(path)
}

/// Links the segments before a roll, and the roll itself, in a directory.
fn link_segments(log: &SharedLog, roll: Index, dir: &Path) -> Result<Vec<Segment>, StorageError> {
    let mut segments = log.state.read().segments.clone();
    segments.retain(|segment| segment.first_index <= roll);
    if segments.last().is_some_and(|last| last.first_index != roll) {
        return Err(log.misuse(format!("its newest snapshot ends at {roll:?}, where no segment begins")));
    }
    let linked = segments.iter().map(|segment| {
        let path = link_segment(log, segment, dir)?;
        let opening = if segment.first_index == roll { segment.internal_frames(1)?.pop() } else { None };
        let end = opening.map_or_else(|| segment.content.read().end, |frame| frame.end());
        Ok(segment.linked_copy(path, end))
    });
    linked.collect()
}

fn transfer_file(segment: &Segment) -> Result<TransferFile, StorageError> {
    let bytes = segment.content.read().end;
    let checksum = match segment.checksum.get() {
        Some(checksum) => *checksum,
        None => {
            let counted = checksum(segment, bytes)?;
            *segment.checksum.get_or_init(|| counted)
        }
    };
    Ok(TransferFile { base_offset: segment.base_offset, first_index: segment.first_index, bytes, checksum })
}

fn checksum(segment: &Segment, end: u64) -> Result<u32, StorageError> {
    let mut heads = crc32fast::Hasher::new();
    segment.walk(segment.start(), end, u64::MAX, &mut |_, shown| {
        heads.update(head(shown));
        Ok(true)
    })?;
    Ok(heads.finalize())
}
