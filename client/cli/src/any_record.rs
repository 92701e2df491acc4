//! Draws records for the tests that write one and read it again.

use std::sync::Arc;

use bytes::Bytes;
use highwater_client::Header;
use highwater_common::record::CliRecord;
use proptest::prelude::*;

/// Null or any bytes.
fn bytes() -> impl Strategy<Value = Option<Bytes>> {
    proptest::option::of(proptest::collection::vec(any::<u8>(), 0..20).prop_map(Bytes::from))
}

fn header() -> impl Strategy<Value = Header> {
    (bytes(), bytes()).prop_map(|(key, value)| Header { key: key.unwrap_or_default(), value })
}

/// Any record, without the fields that only a broker sets.
pub(crate) fn records() -> impl Strategy<Value = CliRecord> {
    let numbers = (0..i32::MAX, 0..i64::MAX, 0..i64::MAX);
    let headers = proptest::collection::vec(header(), 0..4);
    ("[a-z]{1,9}", numbers, bytes(), bytes(), headers).prop_map(|(topic, numbers, key, value, headers)| CliRecord {
        topic: Arc::from(topic),
        partition: Some(numbers.0),
        offset: Some(numbers.1),
        timestamp: Some(numbers.2),
        key,
        value,
        headers,
        ..CliRecord::default()
    })
}
