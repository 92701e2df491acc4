//! Reads the records of a decompressed batch in place, without allocating.

use super::batch::RecordsError;
use super::layout::{RecordInput, short_number};

/// Why a record is malformed.
pub type Malformed = &'static str;

/// A record within the bytes of its batch.
#[derive(Clone, Copy, Debug)]
pub struct BorrowedRecord<'a> {
    /// The offset, relative to the batch's base offset.
    pub offset_delta: i64,
    /// The timestamp, relative to the batch's base timestamp.
    pub timestamp_delta: i64,
    /// The key, if it is not null.
    pub key: Option<&'a [u8]>,
    /// The value, if it is not null.
    pub value: Option<&'a [u8]>,
    /// The headers.
    pub headers: BorrowedHeaders<'a>,
}

/// The headers of a record, which are decoded only when they are asked for.
#[derive(Clone, Copy, Debug)]
pub struct BorrowedHeaders<'a> {
    count: usize,
    bytes: &'a [u8],
}

/// The key, the value and the headers of a record.
type RecordContent<'a> = (Option<&'a [u8]>, Option<&'a [u8]>, BorrowedHeaders<'a>);

/// Checks the `count` records of a decompressed batch, and calls `visit` with each record and its position.
#[inline]
pub fn visit_records<'a, E: From<RecordsError>>(
    mut left: &'a [u8],
    count: i32,
    mut visit: impl FnMut(i32, BorrowedRecord<'a>) -> Result<(), E>,
) -> Result<(), E> {
    for index in 0..count {
        let bad = |reason| RecordsError::BadRecord { index, reason };
        let record = BorrowedRecord::split_off(&mut left).map_err(bad)?;
        record.headers.visit(|_, _| ()).map_err(bad)?;
        visit(index, record)?;
    }
    Ok(check_end(left, count)?)
}

/// Rejects bytes after the last record. Java does so, too, and all clients must read the same records.
pub(super) fn check_end(left: &[u8], count: i32) -> Result<(), RecordsError> {
    if left.is_empty() {
        return Ok(());
    }
    Err(RecordsError::BadRecord { index: count.max(0), reason: "bytes after the last record" })
}

/// Removes the first record from `left`, and returns its timestamp delta. Reads and checks nothing after that field.
#[inline(always)]
pub(super) fn split_off_timestamp(left: &mut &[u8]) -> Result<i64, Malformed> {
    split_off_body(left)?.timestamp_delta()
}

/// Reads the key, the value and the headers of a record from the bytes after its key length. Does not validate the
/// headers.
#[inline(always)]
pub(super) fn content(mut rest: &[u8], key_length: i64) -> Result<RecordContent<'_>, Malformed> {
    let key = rest.field_bytes(key_length)?;
    let value = rest.field()?;
    let count = rest.header_count()?;
    if count > rest.len() {
        return Err("more headers than bytes");
    }
    Ok((key, value, BorrowedHeaders { count, bytes: rest }))
}

/// Removes the first record from `left`, and returns its bytes after its length.
#[inline(always)]
fn split_off_body<'a>(left: &mut &'a [u8]) -> Result<&'a [u8], Malformed> {
    let length = left.record_length()?;
    if length == 0 {
        return Err("an empty record");
    }
    left.next_bytes(length)
}

impl<'a> BorrowedRecord<'a> {
    /// Removes the first record from the decompressed records of a batch. Does not check its headers.
    #[inline(always)]
    pub fn split_off(left: &mut &'a [u8]) -> Result<Self, Malformed> {
        let mut body = split_off_body(left)?;
        let head = body.head()?;
        let (key, value, headers) = content(body, head.key_length)?;
        Ok(Self { offset_delta: head.offset_delta, timestamp_delta: head.timestamp_delta, key, value, headers })
    }
}

impl<'a> BorrowedHeaders<'a> {
    /// Returns the number of headers.
    #[inline]
    pub fn len(&self) -> usize {
        self.count
    }

    /// Returns whether there are no headers.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the key and the value of each header in order, including duplicates. Ends at a malformed header.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> + use<'a> {
        let mut left = self.bytes;
        std::iter::from_fn(move || Some((left.header_key().ok()?, left.field().ok()?)))
    }

    /// Returns the value of the last header with this key; `None` if there is none, or if its value is null.
    #[inline]
    pub fn last(&self, key: &[u8]) -> Option<&'a [u8]> {
        self.iter().filter(|(name, _)| *name == key).last()?.1
    }

    /// Calls `visit` with the key and the value of each header. Fails unless the record ends with the last header.
    #[inline(always)]
    pub(super) fn visit(&self, mut visit: impl FnMut(&'a [u8], Option<&'a [u8]>)) -> Result<(), Malformed> {
        let mut left = self.bytes;
        for _ in 0..self.count {
            visit(left.header_key()?, left.field()?);
        }
        if left.is_empty() { Ok(()) } else { Err("bytes after the record") }
    }
}

impl<'a> RecordInput for &'a [u8] {
    type Bytes = &'a [u8];
    type Error = Malformed;

    #[inline(always)]
    fn byte(&mut self) -> Result<u8, Malformed> {
        self.split_off_first().copied().ok_or("a number beyond the end")
    }

    #[inline(always)]
    fn number(&mut self, max_bytes: u32) -> Result<i64, Malformed> {
        let Some((number, size)) = short_number(self) else { return self.long_number(max_bytes) };
        *self = &self[size..];
        Ok(number)
    }

    #[inline(always)]
    fn next_bytes(&mut self, length: usize) -> Result<&'a [u8], Malformed> {
        self.split_off(..length).ok_or("a length beyond the end")
    }

    #[inline(always)]
    fn bad(&self, reason: &'static str) -> Malformed {
        reason
    }
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};

    use super::super::layout::write_record;
    use super::super::record::Header;
    use super::*;

    #[test]
    fn fields_are_read_in_place_and_a_cut_record_fails() {
        let header = |value| Header { key: Bytes::from("id"), value: Some(Bytes::from(value)) };
        let mut encoded = BytesMut::new();
        write_record(&mut encoded, 0, 300, None, Some(b"v"), &[header("1"), header("2")]);

        let mut seen = Vec::new();
        let visited = visit_records(&encoded, 1, |_, record| {
            seen.extend([record.key, record.value, record.headers.last(b"id"), record.headers.last(b"other")]);
            Ok::<_, RecordsError>(())
        });
        assert_eq!((visited, seen), (Ok(()), vec![None, Some(b"v".as_slice()), Some(b"2"), None]));
        for length in 0..encoded.len() {
            assert!(visit_records(encoded.split_at(length).0, 1, |_, _| Ok::<_, RecordsError>(())).is_err());
        }
    }
}
