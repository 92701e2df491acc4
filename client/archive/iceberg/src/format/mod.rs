//! The files of Iceberg's specification, to and from bytes. Nothing here does I/O.
//!
//! An error is the text for a person, to which the caller adds the name of the file.

pub(crate) mod avro;
pub(crate) mod manifest;
pub(crate) mod metadata;
pub(crate) mod update;

use std::io::Read;

use crate::limits::METADATA_BYTES;

/// Reads what a decompressor yields, up to the limit.
fn decompress(reader: &mut dyn Read) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    reader.take(METADATA_BYTES as u64 + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if bytes.len() > METADATA_BYTES {
        return Err(too_large());
    }
    Ok(bytes)
}

fn too_large() -> String {
    format!("it has more than {METADATA_BYTES} bytes, which is the limit")
}
