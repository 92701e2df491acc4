//! Batches that are much larger when decompressed: only a window of them is in memory at a time.

use bytes::{Bytes, BytesMut};
use highwater_protocol::queue::{DELIVER_AT, deliver_at};
use highwater_protocol::records::batch::{Batch, RecordsError};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::{Compression, decompress, window_bytes};
use highwater_protocol::records::filter::{Filtered, filtered};
use highwater_protocol::records::outline::outlines_of;
use highwater_protocol::records::record::{Header, Record, records};
use highwater_protocol::records::stream::RecordStream;
use highwater_protocol::testing::Chance;

use crate::records::random_records;

const MIB: usize = 1 << 20;

fn parsed(bytes: BytesMut) -> Batch {
    Batch::split_off(&mut bytes.freeze()).expect("a batch")
}

fn batch(codec: Compression, records: &[Record]) -> Batch {
    let mut builder = BatchBuilder::new(codec);
    records.iter().for_each(|record| builder.push(record));
    parsed(builder.build().expect("builds"))
}

fn decoded(batch: &Batch) -> Vec<Record> {
    records(batch, usize::MAX).expect("decompresses").map(|record| record.expect("decodes")).collect()
}

#[test]
fn streamed_and_filtered_records_equal_the_decoded_ones() {
    let mut chance = Chance::new(3);
    for codec in Compression::ALL.repeat(20) {
        let mut written = random_records(&mut chance, false);
        written[0].headers.push(Header { key: DELIVER_AT.to_uppercase().into(), value: Some(" 17".into()) });
        let batch = batch(codec, &written);
        let payload = batch.payload();

        let mut whole = RecordStream::new(&batch.header, &payload, MIB).expect("opens");
        let mut in_short = RecordStream::new(&batch.header, &payload, MIB).expect("opens");
        for record in &written {
            let outline = whole.advance().expect("reads").expect("a record");
            assert_eq!(whole.record(outline).as_ref(), Ok(record));
            in_short.advance().expect("reads");
            let summary = in_short.summary(|_| ()).expect("reads");
            assert_eq!(summary.has_value, record.value.is_some());
            assert_eq!(deliver_at(summary.deliver_at.as_slice()), deliver_at(&record.headers));
        }
        assert_eq!(whole.advance(), Ok(None));

        let left = filtered::<Vec<u8>>(&batch, MIB, 5, &mut |record| record.offset % 3 != 1).expect("reads");
        written.retain(|record| record.offset % 3 != 1);
        let left = if let Filtered::Batch(left) = left { parsed(left) } else { batch };
        assert_eq!(decoded(&left), written, "{codec:?}");
    }
}

/// Compaction had the whole batch in memory, and what stays of it a second time.
#[test]
fn filtering_holds_no_record() {
    let large = Record { key: Some("large".into()), value: Some(vec![0; 16 * MIB].into()), ..Record::default() };
    for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
        let batch = batch(codec, &[Record::new(Some("small"), Some("value"), 0), large.clone()]);
        let mut left = Ok(Filtered::Nothing);
        let used = allocation_counter::measure(|| {
            left = filtered::<Vec<u8>>(&batch, 32 * MIB, 0, &mut |record| record.offset == 1);
        });
        assert!(used.bytes_max < 3 * MIB as u64, "{codec:?}: {} bytes held", used.bytes_max);
        let Ok(Filtered::Batch(left)) = left else { panic!("{codec:?}: one record stays") };
        assert!(decoded(&parsed(left)) == [Record { offset: 1, ..large.clone() }], "{codec:?}");
    }
}

#[test]
fn a_long_raw_snappy_block_is_read_in_pieces() {
    let mut chance = Chance::new(4);
    let mut value = Vec::new();
    while value.len() < 4 * MIB {
        let word: Vec<u8> = (0..1 + chance.below(300)).map(|_| chance.bits() as u8).collect();
        value.extend(word.repeat(1 + chance.below(9) as usize));
    }
    let plain = batch(Compression::None, &[Record { value: Some(value.into()), ..Record::default() }]);
    let block = Bytes::from(snap::raw::Encoder::new().compress_vec(&plain.payload()).expect("compresses"));
    assert!(decompress(Compression::Snappy, &block, 8 * MIB) == Ok(plain.payload()));

    let mut header = plain.header;
    header.attributes = Compression::Snappy.number();
    let used = allocation_counter::measure(|| outlines_of(&header, &block, 8 * MIB, |_| true).expect("reads"));
    assert!(used.bytes_max < 256 * 1024, "{} bytes held", used.bytes_max);

    for _ in 0..10 {
        let mut damaged = block.to_vec();
        damaged[chance.below(block.len() as u64) as usize] = chance.bits() as u8;
        let expected = snap::raw::Decoder::new().decompress_vec(&damaged).ok().map(Bytes::from);
        assert!(decompress(Compression::Snappy, &damaged.into(), 8 * MIB).ok() == expected);
    }
}

/// Some encoders copy from anywhere in the block.
#[test]
fn a_snappy_copy_may_reach_back_megabytes() {
    let literal: Vec<u8> = (0..2 * MIB).map(|position| (position % 251) as u8).collect();
    let block = |distance: usize| {
        let length = [0xc0, 0x80, 0x80, 0x01];
        let literal_tag = [62 << 2, 0xff, 0xff, 0x1f];
        let copy_tag = [63 << 2 | 3];
        Bytes::from([&length[..], &literal_tag, &literal, &copy_tag, &(distance as u32).to_le_bytes()].concat())
    };
    let inflated = decompress(Compression::Snappy, &block(2 * MIB), 4 * MIB).expect("decompresses");
    assert!(inflated == [&literal, &literal[..64]].concat());
    let too_far = decompress(Compression::Snappy, &block(2 * MIB + 1), 4 * MIB);
    assert!(matches!(too_far, Err(RecordsError::Decompression(_))));
}

#[test]
fn the_largest_window_of_zstd_frames_counts() {
    let frame = |window_log| {
        let mut encoder = zstd::Encoder::new(Vec::new(), 1).expect("an encoder");
        encoder.window_log(window_log).expect("is valid");
        std::io::copy(&mut &b"text"[..], &mut encoder).expect("compresses");
        encoder.finish().expect("compresses")
    };
    let small = batch(Compression::Zstd, &[Record::default()]).bytes.to_vec();
    assert!(window_bytes(&small) < 100);
    assert_eq!(window_bytes(&[small, frame(26), frame(20)].concat()), 64 * MIB);
}
