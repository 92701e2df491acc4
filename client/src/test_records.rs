//! Random records for the tests of encoding and decoding.

use bytes::Bytes;
use highwater_protocol::records::record::{Header, Record};
use proptest::prelude::*;

/// Records with null, empty and long fields, and any timestamp.
pub(crate) fn any_records() -> impl Strategy<Value = Vec<Record>> {
    let bytes = || {
        (any::<u8>(), prop_oneof![0..3usize, 60..70usize, 8190..8195usize])
            .prop_map(|(byte, length)| Bytes::from(vec![byte; length]))
    };
    let field = || prop::option::of(bytes());
    let headers = prop::collection::vec((bytes(), field()).prop_map(|(key, value)| Header { key, value }), 0..3);
    let record = (prop_oneof![any::<i64>(), -1..200i64], field(), field(), headers)
        .prop_map(|(timestamp, key, value, headers)| Record { offset: 0, timestamp, key, value, headers });
    prop::collection::vec(record, 1..5)
}
