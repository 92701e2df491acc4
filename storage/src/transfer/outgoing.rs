//! Sends the segments of a log. The files stay readable to the end, whatever happens to the log.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use bytes::{Bytes, BytesMut};
use highwater_protocol::ids::Index;
use parking_lot::Mutex;

use super::{Manifest, TransferFile, head};
use crate::cursor::Cursor;
use crate::error::{Context, StorageError};
use crate::log_dir;
use crate::open_files::OpenFiles;
use crate::segment::{Segment, file_name};
use crate::segment_list::ListedSegment;
use crate::shared_log::SharedLog;
use crate::snapshots;
use crate::terms::Terms;

/// A log as of a roll, with its files pinned: they have second names in a separate directory that retention, compaction
/// and deletion leave alone. [`OutgoingTransfer::unpin`] deletes that directory; otherwise the next start does.
pub struct OutgoingTransfer {
    manifest: Manifest,
    dir: PathBuf,
    links: Links,
    /// The file of the last read, with its number and the position at which that read ended.
    reached: Mutex<Option<(usize, LinkedSegment, Cursor)>>,
}

/// Hard links that keep the files of a log while it is sent. There may be very many, so each is opened only while it is
/// read.
struct Links {
    files: Arc<OpenFiles>,
    dir: PathBuf,
    /// The segment of each file, for as long as the log has it.
    originals: Vec<Weak<ListedSegment>>,
    terms: Terms,
}

/// A pinned file that is being read.
struct LinkedSegment {
    segment: Segment,
    /// The log's own segment for this file. It stays loaded because it shares the set of verified bytes with `segment`.
    original: Option<Arc<Segment>>,
}

impl OutgoingTransfer {
    /// Starts an outgoing transfer by hard-linking the files of a log as of its newest snapshot.
    pub(crate) fn pin(log: &SharedLog, dir: PathBuf) -> Result<Self, StorageError> {
        log.check_usable()?;
        let disk = log.files.disk().as_ref();
        disk.create_dir(&dir).context("create", &dir)?;
        let pinned = pin_files(log, &dir);
        if pinned.is_err() {
            // If this fails, the next start deletes the directory.
            drop(log_dir::remove_tree(disk, &dir));
        }
        let (manifest, links) = pinned?;
        Ok(Self { manifest, dir, links, reached: Mutex::new(None) })
    }

    /// Describes the transfer. The receiver needs this first.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Returns complete, checked frames of a file from a position on: at least one, more only within `most` bytes.
    /// Empty if the manifest has no such file or no frame begins there.
    pub fn read(&self, file: usize, position: u64, most: usize) -> Result<Bytes, StorageError> {
        let mut bytes = BytesMut::new();
        let Some(described) = self.manifest.files.get(file) else { return Ok(bytes.freeze()) };
        let mut last_read = self.reached.lock();
        let (_, LinkedSegment { segment, .. }, reached) = match last_read.take() {
            Some(same) if same.0 == file && same.2.position <= position => last_read.insert(same),
            _ => {
                let linked = self.links.open(file, described);
                let start = linked.segment.start();
                last_read.insert((file, linked, start))
            }
        };
        let mut checked_from = position;
        if planted!(DamageShipped) {
            checked_from = u64::MAX;
        }
        segment.walk(*reached, described.bytes, checked_from, &mut |found, shown| {
            if found.position < position {
                return Ok(true);
            }
            let is_wanted =
                if bytes.is_empty() { found.position == position } else { bytes.len() + found.total <= most };
            if is_wanted {
                segment.check_term(&found)?;
                bytes.extend_from_slice(shown);
                *reached = found.next;
            }
            Ok(is_wanted)
        })?;
        Ok(bytes.freeze())
    }

    /// Ends the transfer and deletes the links.
    pub fn unpin(self) -> Result<(), StorageError> {
        log_dir::remove_tree(self.links.files.disk().as_ref(), &self.dir)
    }
}

impl Links {
    /// Prepares to read the file with this number.
    fn open(&self, number: usize, file: &TransferFile) -> LinkedSegment {
        let path = self.dir.join(file_name(file.base_offset));
        let mut segment = Segment::new(Arc::clone(&self.files), path, file.base_offset, file.first_index, None);
        segment.content.get_mut().terms = self.terms.clone();

        let original = self.originals[number].upgrade().map(|listed| listed.load());
        if let Some(original) = &original {
            // Reading either name brings the same bytes into memory.
            segment.trust = Arc::clone(&original.trust);
        }
        LinkedSegment { segment, original }
    }
}

impl LinkedSegment {
    /// Returns the checksum of the file's first `bytes`. The original segment caches that of a whole sealed file.
    fn checksum(&self, bytes: u64) -> Result<u32, StorageError> {
        let whole = self.original.as_ref().filter(|original| {
            let overview = original.overview();
            overview.is_sealed && overview.end == bytes
        });
        if let Some(known) = whole.and_then(|whole| whole.checksum.get()) {
            return Ok(*known);
        }
        let counted = checksum(&self.segment, bytes)?;
        Ok(whole.map_or(counted, |whole| *whole.checksum.get_or_init(|| counted)))
    }
}

fn pin_files(log: &SharedLog, dir: &Path) -> Result<(Manifest, Links), StorageError> {
    let (mut manifest, mut links) = {
        // Prevents trimming and compaction until all segments are linked.
        let _alone = log.rewriting.lock();
        let snapshot = snapshots::load(log.files.disk(), &log.dir, Index(u64::MAX))?
            .ok_or_else(|| log.misuse("it has no snapshot to send".to_owned()))?;
        let (files, links) = link_segments(log, snapshot.id.index, dir)?;
        (Manifest { snapshot, files, compacted_below: log.compaction_progress().rewritten }, links)
    };
    if planted!(NotPinned) {
        links.dir = log.dir.clone();
    }

    for (number, file) in manifest.files.iter_mut().enumerate() {
        file.checksum = links.open(number, file).checksum(file.bytes)?;
    }
    Ok((manifest, links))
}

/// Links the segments before a roll, and the roll itself, in a directory where retention and compaction leave them
/// alone. The files have no checksums yet.
fn link_segments(log: &SharedLog, roll: Index, dir: &Path) -> Result<(Vec<TransferFile>, Links), StorageError> {
    let (mut segments, terms) = {
        let state = log.state.read();
        (state.segments.all().to_vec(), state.terms.clone())
    };
    segments.retain(|segment| segment.first_index <= roll);
    if segments.last().is_some_and(|last| last.first_index != roll) {
        return Err(log.misuse(format!("its newest snapshot ends at {roll:?}, where no segment begins")));
    }

    let mut files = Vec::with_capacity(segments.len());
    for segment in &segments {
        let name = file_name(segment.base_offset);
        let path = log.dir.join(&name);
        log.files.disk().link(&path, &dir.join(&name)).context("link", &path)?;

        let opening = if segment.first_index == roll { segment.load().internal_frames(1)?.pop() } else { None };
        let bytes = opening.map_or_else(|| segment.overview().end, |frame| frame.end());
        files.push(TransferFile {
            base_offset: segment.base_offset,
            first_index: segment.first_index,
            bytes,
            checksum: 0,
        });
    }
    let originals = segments.iter().map(Arc::downgrade).collect();
    Ok((files, Links { files: Arc::clone(&log.files), dir: dir.to_owned(), originals, terms }))
}

fn checksum(segment: &Segment, end: u64) -> Result<u32, StorageError> {
    let mut heads = crc32fast::Hasher::new();
    segment.walk(segment.start(), end, u64::MAX, &mut |_, shown| {
        heads.update(head(shown));
        Ok(true)
    })?;
    Ok(heads.finalize())
}
