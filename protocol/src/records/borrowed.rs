//! Reads the keys, values and headers of records in place, for checks that keep nothing.

use super::batch::RecordsError;
use super::timestamps::varint;

/// A record within the bytes of its batch.
#[derive(Clone, Copy, Debug)]
pub struct BorrowedRecord<'a> {
    /// The key, if it is not null.
    pub key: Option<&'a [u8]>,
    /// The value, if it is not null.
    pub value: Option<&'a [u8]>,
    /// Its headers, which are well-formed.
    headers: &'a [u8],
}

impl<'a> BorrowedRecord<'a> {
    /// Returns the value of the last header with a name, unless that is null.
    pub fn last_header(&self, name: &str) -> Option<&'a [u8]> {
        let mut left = self.headers;
        let headers = std::iter::from_fn(|| header(&mut left));
        headers.filter(|(key, _)| *key == name.as_bytes()).last()?.1
    }
}

/// Calls `visit` with the position of each of the `count` records of a decompressed batch, and with the record.
pub fn visit_records<'a, E: From<RecordsError>>(
    mut left: &'a [u8],
    count: i32,
    mut visit: impl FnMut(i32, BorrowedRecord<'a>) -> Result<(), E>,
) -> Result<(), E> {
    for index in 0..count {
        let record = bytes(&mut left).flatten().and_then(record);
        visit(index, record.ok_or(RecordsError::BadRecord { index, reason: "lengths that do not add up" })?)?;
    }
    if left.is_empty() {
        return Ok(());
    }
    Err(RecordsError::BadRecord { index: count, reason: "bytes after the last record" }.into())
}

fn record(body: &[u8]) -> Option<BorrowedRecord<'_>> {
    // Skip the attributes, the timestamp and the offset.
    let mut left = body.get(1..)?;
    varint(&mut left)?;
    varint(&mut left)?;

    let key = bytes(&mut left)?;
    let value = bytes(&mut left)?;
    let count = u64::try_from(varint(&mut left)?).ok()?;
    let headers = left;
    for _ in 0..count {
        header(&mut left)?;
    }
    left.is_empty().then_some(BorrowedRecord { key, value, headers })
}

fn header<'a>(left: &mut &'a [u8]) -> Option<(&'a [u8], Option<&'a [u8]>)> {
    Some((bytes(left)??, bytes(left)?))
}

/// Reads bytes that may be null. The outer `None` means that they are malformed.
fn bytes<'a>(left: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match varint(left)? {
        -1 => Some(None),
        length => left.split_off(..usize::try_from(length).ok()?).map(Some),
    }
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};

    use super::super::record::{Header, Record};
    use super::*;

    #[test]
    fn fields_are_read_in_place_and_a_cut_record_fails() {
        let header = |value| Header { key: Bytes::from("id"), value: Some(Bytes::from(value)) };
        let mut encoded = BytesMut::new();
        Record { headers: vec![header("1"), header("2")], ..Record::new(None, Some("v"), 0) }.encode(
            0,
            300,
            &mut encoded,
        );

        let mut seen = Vec::new();
        let visited = visit_records(&encoded, 1, |_, record| {
            seen.extend([record.key, record.value, record.last_header("id"), record.last_header("other")]);
            Ok::<_, RecordsError>(())
        });
        assert_eq!((visited, seen), (Ok(()), vec![None, Some(b"v".as_slice()), Some(b"2"), None]));
        for length in 0..encoded.len() {
            assert!(visit_records(encoded.split_at(length).0, 1, |_, _| Ok::<_, RecordsError>(())).is_err());
        }
    }
}
