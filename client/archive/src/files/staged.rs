//! The records of one day that wait to become rows. Records take less room than columns, whose number does not matter here.
//!
//! ```text
//! record: partition (4), offset (8), timestamp (8), sources of value and key (4 each), error, key, value, number of headers (4), key and value of each
//! bytes:  length (4), and that many; or only NONE
//! ```

use bytes::{Buf, BufMut};
use zstd::bulk::{Compressor, Decompressor};

use crate::rows::leaves::recycle;
use crate::rows::{Admission, Record};

const NONE: u32 = u32::MAX;
const OWN_BYTES: &str = "these bytes were written here";

#[derive(Default)]
pub(super) struct Staged {
    /// The older records, in compressed blocks.
    blocks: Vec<Box<[u8]>>,
    newest: Vec<u8>,
    /// The uncompressed size of all staged records.
    pub bytes: usize,
    /// The total size of the compressed blocks.
    pub compressed_bytes: usize,
}

impl Staged {
    pub(super) fn uncompressed_bytes(&self) -> usize {
        self.newest.len()
    }

    /// Stages a record, and returns the number of bytes that it takes before compression.
    pub(super) fn push(&mut self, record: &Record<'_>, admission: Admission<'_>) -> usize {
        let start = self.newest.len();
        let out = &mut self.newest;
        out.put_i32_le(record.partition);
        out.put_i64_le(record.offset);
        out.put_i64_le(record.timestamp);
        out.put_u32_le(admission.source.ok().flatten().unwrap_or(NONE));
        out.put_u32_le(admission.key.unwrap_or(NONE));
        for bytes in [admission.source.err().map(str::as_bytes), record.key, record.value] {
            put_bytes(out, bytes);
        }
        out.put_u32_le(record.headers.len() as u32);
        for (key, value) in record.headers {
            put_bytes(out, Some(key));
            put_bytes(out, *value);
        }

        self.bytes += out.len() - start;
        out.len() - start
    }

    pub(super) fn compress(&mut self, compressor: &mut Compressor<'_>) {
        if !self.newest.is_empty() {
            let block = compressor.compress(&self.newest).expect("zstd compresses any bytes");
            self.compressed_bytes += block.len();
            self.blocks.push(block.as_slice().into());
        }
        recycle(&mut self.newest);
    }

    /// Gives back the memory that earlier records needed.
    pub(super) fn shrink(&mut self) {
        self.newest.shrink_to(2 * self.newest.len());
    }

    /// Removes the records, and visits them in their order.
    pub(super) fn drain(&mut self, visit: &mut dyn FnMut(&Record<'_>, Admission<'_>)) {
        let mut decompressor = Decompressor::new().expect("zstd needs only memory");
        for block in self.blocks.drain(..) {
            let length = zstd::zstd_safe::get_frame_content_size(&block).ok().flatten().expect(OWN_BYTES);
            read(&decompressor.decompress(&block, length as usize).expect(OWN_BYTES), visit);
        }
        read(&self.newest, visit);

        recycle(&mut self.newest);
        self.bytes = 0;
        self.compressed_bytes = 0;
    }
}

fn read(mut input: &[u8], visit: &mut dyn FnMut(&Record<'_>, Admission<'_>)) {
    let mut headers = Vec::new();
    while !input.is_empty() {
        let partition = input.get_i32_le();
        let offset = input.get_i64_le();
        let timestamp = input.get_i64_le();
        let source = get_number(&mut input);
        let key_source = get_number(&mut input);
        let error = get_bytes(&mut input);
        let key = get_bytes(&mut input);
        let value = get_bytes(&mut input);
        headers.clear();
        for _ in 0..input.get_u32_le() {
            headers.push((get_bytes(&mut input).expect(OWN_BYTES), get_bytes(&mut input)));
        }

        let source = error.map_or(Ok(source), |error| Err(str::from_utf8(error).expect(OWN_BYTES)));
        visit(
            &Record { partition, offset, timestamp, key, value, headers: &headers },
            Admission { source, key: key_source },
        );
    }
}

fn put_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    out.put_u32_le(bytes.map_or(NONE, |bytes| u32::try_from(bytes.len()).expect("a record has less than 2 GiB")));
    out.extend_from_slice(bytes.unwrap_or_default());
}

fn get_number(input: &mut &[u8]) -> Option<u32> {
    match input.get_u32_le() {
        NONE => None,
        number => Some(number),
    }
}

fn get_bytes<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = get_number(input)?;
    Some(input.split_off(..length as usize).expect(OWN_BYTES))
}
