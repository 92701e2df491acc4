//! Batches as producers with bugs write them. Their CRC is right, so only the records show what is wrong.

use std::os::unix::fs::FileExt;
use std::path::Path;

use bytes::BytesMut;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::{
    Batch, HEADER_BYTES, OUTSIDE_CRC, PREFIX_BYTES, stamp_crc, stamp_max_timestamp,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::{Compression, compress};
use highwater_protocol::records::record::Record;

use crate::calls;
use crate::node::TestNode;

/// The timestamp of a batch's first record. The second one is 20 ms newer, and the third one 10 ms.
pub const FIRST_TIMESTAMP: i64 = 1_700_000_000_000;
/// The highest timestamp of a batch's records.
pub const NEWEST_TIMESTAMP: i64 = FIRST_TIMESTAMP + 20;

/// The encoded key `k`, value `v`, and the absence of headers. Numbers are in zigzag form, so 2 is 1, and 1 is -1.
const KEY_VALUE: [u8; 5] = [2, b'k', 2, b'v', 0];

/// Returns batches of three records that consumers cannot read, each with its name.
pub fn unreadable(codec: Compression) -> Vec<(&'static str, BytesMut)> {
    let good = records([0, 1, 2]);
    let first_two = [record(0, 0, &KEY_VALUE), record(20, 1, &KEY_VALUE)].concat();
    let last_is = |last: &[u8]| batch(codec, 3, &[&first_two[..], last].concat());
    let last_has = |fields: &[u8]| last_is(&record(10, 2, fields));
    let last_claims = |length: u8| last_is(&[&[length][..], &record(10, 2, &KEY_VALUE)[1..]].concat());

    let mut cases = vec![
        ("count-too-high", batch(codec, 4, &good)),
        ("count-too-low", batch(codec, 2, &good)),
        ("no-records", batch(codec, 3, &[])),
        ("byte-after-the-records", batch(codec, 3, &[&good[..], &[0]].concat())),
        ("last-record-cut", batch(codec, 3, &good[..good.len() - 2])),
        ("empty-record", last_is(&[0])),
        ("record-length-too-high", last_claims(18)),
        ("record-length-too-low", last_claims(14)),
        ("record-length-negative", last_claims(1)),
        ("record-with-a-byte-more", last_has(&[2, b'k', 2, b'v', 0, 0])),
        ("key-too-long", last_has(&[40, b'k', 2, b'v', 0])),
        ("key-length-below-null", last_has(&[3, 2, b'v', 0])),
        ("value-too-long", last_has(&[2, b'k', 40, b'v', 0])),
        ("number-of-six-bytes", last_has(&[0x82, 0x80, 0x80, 0x80, 0x80, 0, b'k', 2, b'v', 0])),
        ("header-count-missing", last_has(&[2, b'k', 2, b'v'])),
        ("header-count-negative", last_has(&[2, b'k', 2, b'v', 1])),
        ("header-count-too-high", last_has(&[2, b'k', 2, b'v', 4, 2, b'h', 1])),
        ("header-count-too-low", last_has(&[2, b'k', 2, b'v', 0, 2, b'h', 1])),
        ("header-without-key", last_has(&[2, b'k', 2, b'v', 2, 1, 1])),
        ("header-value-too-long", last_has(&[2, b'k', 2, b'v', 2, 2, b'h', 40, b'x'])),
    ];
    if codec != Compression::None {
        let packed = compress(codec, None, &good).expect("compresses");
        let (first_half, second_half) = packed.split_at(packed.len() / 2);
        let overwritten = [first_half, &vec![0xff; second_half.len()]].concat();
        cases.extend([
            ("data-not-compressed", with_payload(codec, 3, &good)),
            ("data-cut-in-half", with_payload(codec, 3, first_half)),
            ("data-without-its-last-byte", with_payload(codec, 3, &packed[..packed.len() - 1])),
            ("data-overwritten", with_payload(codec, 3, &overwritten)),
        ]);
    }
    cases
}

/// Returns batches of three good records, whose header has these highest timestamps, each with its name.
pub fn with_claimed_timestamps(codec: Compression) -> Vec<(&'static str, BytesMut)> {
    let claiming = |timestamp| {
        let mut batch = batch(codec, 3, &records([0, 1, 2]));
        stamp_max_timestamp(&mut batch, Timestamp(timestamp));
        batch
    };
    vec![
        ("good", claiming(NEWEST_TIMESTAMP)),
        ("max-timestamp-none", claiming(-1)),
        ("max-timestamp-too-low", claiming(FIRST_TIMESTAMP)),
        ("max-timestamp-too-high", claiming(NEWEST_TIMESTAMP + 1000)),
        ("max-timestamp-highest", claiming(i64::MAX)),
    ]
}

/// Returns batches of three records whose offsets are not 0, 1 and 2, each with its name.
pub fn with_wrong_offsets(codec: Compression) -> Vec<(&'static str, BytesMut)> {
    vec![
        ("offsets-all-zero", batch(codec, 3, &records([0, 0, 0]))),
        ("offsets-from-one", batch(codec, 3, &records([1, 2, 3]))),
        ("offsets-reversed", batch(codec, 3, &records([2, 1, 0]))),
        ("offsets-with-a-gap", batch(codec, 3, &records([0, 1, 50]))),
    ]
}

/// Returns a batch with these bytes after its header, whatever they are.
pub fn with_payload(codec: Compression, count: i32, payload: &[u8]) -> BytesMut {
    let mut builder = BatchBuilder::new(codec);
    builder.push(&Record::new(None, None, FIRST_TIMESTAMP));
    let mut batch = builder.build().expect("builds");
    batch.truncate(HEADER_BYTES);
    batch.extend_from_slice(payload);

    let length = i32::try_from(batch.len() - PREFIX_BYTES).expect("a small batch");
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    batch[23..27].copy_from_slice(&(count - 1).to_be_bytes());
    batch[57..61].copy_from_slice(&count.to_be_bytes());
    stamp_max_timestamp(&mut batch, Timestamp(NEWEST_TIMESTAMP));
    batch
}

impl TestNode {
    /// Makes the batch at an offset of partition 0 unreadable, like one that an older release or a mirror has stored.
    pub fn spoil_stored_batch(&self, topic: &str, offset: i64) {
        let batches = calls::batches(&mut self.connect(), topic, 0, offset).expect("answers");
        let batch = batches.first().expect("a batch at this offset");
        assert_eq!(spoil_in(&self.dir.path().join("logs"), batch), 1, "one segment has the batch");
    }
}

/// Overwrites the records of a batch in all segments below a path, and returns how many had it.
fn spoil_in(path: &Path, batch: &Batch) -> usize {
    if let Ok(entries) = path.read_dir() {
        return entries.map(|entry| spoil_in(&entry.expect("an entry").path(), batch)).sum();
    }
    if path.extension().is_none_or(|extension| extension != "log") {
        return 0;
    }
    let segment = std::fs::read(path).expect("reads");
    let Some(position) = segment.windows(batch.bytes.len()).position(|bytes| bytes == batch.bytes) else { return 0 };

    let mut spoiled = batch.bytes.to_vec();
    spoiled[HEADER_BYTES..].fill(0xff);
    stamp_crc(&mut spoiled);
    let file = std::fs::File::options().write(true).open(path).expect("opens");
    file.write_all_at(&spoiled[OUTSIDE_CRC..], (position + OUTSIDE_CRC) as u64).expect("writes");
    1
}

fn batch(codec: Compression, count: i32, records: &[u8]) -> BytesMut {
    with_payload(codec, count, &compress(codec, None, records).expect("compresses"))
}

fn records([first, second, third]: [u8; 3]) -> Vec<u8> {
    [record(0, first, &KEY_VALUE), record(20, second, &KEY_VALUE), record(10, third, &KEY_VALUE)].concat()
}

/// Encodes a record of less than 64 bytes. `fields` are its key, value and headers.
fn record(timestamp_delta: u8, offset_delta: u8, fields: &[u8]) -> Vec<u8> {
    let length = u8::try_from(3 + fields.len()).expect("a short record");
    [&[2 * length, 0, 2 * timestamp_delta, 2 * offset_delta][..], fields].concat()
}
