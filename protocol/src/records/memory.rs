//! Asks the process for memory before a batch takes much of it. A few kilobytes can decompress to hundreds of megabytes.
//!
//! Like the allocator, the source of memory belongs to the process. Without one, every reservation succeeds.

use std::sync::OnceLock;

use bytes::{Bytes, BytesMut};

use super::batch::RecordsError;

/// A buffer of up to this size needs no reservation.
pub const UNRESERVED_BYTES: usize = 4 << 20;

static SOURCE: OnceLock<MemorySource> = OnceLock::new();

/// A function that reserves a number of bytes until its result is dropped, or fails with an error message for users. It
/// must not block.
pub type MemorySource = fn(usize) -> Result<Box<dyn Send + Sync>, String>;

/// Memory that is reserved until this is dropped.
#[derive(Default)]
pub struct ReservedMemory {
    _held: Option<Box<dyn Send + Sync>>,
}

/// Sets the source of memory for the whole process. Only the first call counts.
pub fn set_source(source: MemorySource) {
    SOURCE.get_or_init(|| source);
}

/// Reserves memory, or fails with [`RecordsError::NoMemory`].
pub fn reserve(bytes: usize) -> Result<ReservedMemory, RecordsError> {
    match SOURCE.get() {
        Some(source) if bytes > UNRESERVED_BYTES => {
            Ok(ReservedMemory { _held: Some(source(bytes).map_err(RecordsError::NoMemory)?) })
        }
        _ => Ok(ReservedMemory::default()),
    }
}

/// Whether a reservation can fail in this process.
pub fn is_limited() -> bool {
    SOURCE.get().is_some()
}

/// Freezes a buffer. If the buffer is mostly unused, copies the bytes instead, so that they do not keep the large
/// allocation alive.
pub fn fitted(bytes: BytesMut) -> Bytes {
    if bytes.len() < bytes.capacity() / 8 { Bytes::copy_from_slice(&bytes) } else { bytes.freeze() }
}

impl ReservedMemory {
    /// Keeps the reservation for as long as any part of the buffer is in use.
    pub(super) fn attach_to(self, buffer: Vec<u8>) -> Bytes {
        Bytes::from_owner(ReservedBuffer { buffer, _memory: self })
    }
}

struct ReservedBuffer {
    buffer: Vec<u8>,
    _memory: ReservedMemory,
}

impl AsRef<[u8]> for ReservedBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}
