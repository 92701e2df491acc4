//! The pages of an index file. Each is copied out and checked when it is used, so none is read before it is needed.

use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

use crate::disk::DiskFile;
use crate::disk::map::Map;
use crate::error::{Context, StorageError};

/// The length of a page, whose last 4 bytes are the CRC-32 of the others.
pub(super) const PAGE: usize = 4096;

/// Where the pages come from.
pub(super) enum Pages {
    /// A map of the file, which needs no file descriptor.
    Mapped(Map),
    /// The open file: for a single lookup, on a simulated disk, or if the system does not allow a map.
    Open(Arc<dyn DiskFile>),
    /// Memory, for an index that was rebuilt.
    Memory(Bytes),
}

impl Pages {
    /// Reads a page and checks it.
    pub(super) fn read(&self, path: &Path, number: usize) -> Result<[u8; PAGE], StorageError> {
        let mut page = [0; PAGE];
        let position = number * PAGE;
        let read = match self {
            Self::Mapped(map) => map.copy(&mut page, position),
            Self::Open(file) => file.read_at(&mut page, position as u64),
            Self::Memory(bytes) => io::Read::read(&mut bytes.get(position..).unwrap_or_default(), &mut page),
        };
        if read.context("read", path)? < PAGE {
            return Err(StorageError::corrupt(path, position as u64, "the last page is incomplete"));
        }
        let (content, crc) = page.split_at(PAGE - 4);
        let mut is_intact = crc == crc32fast::hash(content).to_be_bytes();
        if planted!(IndexNotChecked) {
            is_intact = true;
        }
        if !is_intact {
            return Err(StorageError::corrupt(path, position as u64, "the CRC of the page does not match"));
        }
        Ok(page)
    }
}

/// Appends a page with what `fill` writes.
pub(super) fn put_page(pages: &mut BytesMut, fill: impl FnOnce(&mut BytesMut)) {
    let start = pages.len();
    fill(pages);
    pages.resize(start + PAGE - 4, 0);
    let crc = crc32fast::hash(&pages[start..]);
    pages.put_u32(crc);
}
