//! The memory that a large record needs while it is written as JSON.

use highwater_protocol::records::batch::RecordsError;
use highwater_protocol::records::memory::{ReservedMemory, UNRESERVED_BYTES, reserve};
use highwater_protocol::records::record::Record;

/// The bytes of a control character in JSON.
const ESCAPE_BYTES: usize = 6;

/// Reserves memory for a record's JSON form and one copy of it. Only the first `preview` bytes of each part are
/// counted.
pub fn reserve_for_json(record: &Record, preview: usize) -> Result<ReservedMemory, RecordsError> {
    let headers = record.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
    let parts = headers.chain([record.key.as_ref(), record.value.as_ref()]).flatten();
    let parts = parts.map(|part| &part[..part.len().min(preview)]);

    let bytes: usize = parts.clone().map(<[u8]>::len).sum();
    if bytes * ESCAPE_BYTES <= UNRESERVED_BYTES {
        return Ok(ReservedMemory::default());
    }
    let escapes = parts.flatten().filter(|byte| **byte < b' ').count();
    // Base64 adds a third.
    reserve(2 * (bytes + (bytes / 3).max(escapes * (ESCAPE_BYTES - 1))))
}
