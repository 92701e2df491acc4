//! Both crates read each other's record batches in every codec. The other one uses the C libraries for LZ4 and zstd.

use bytes::{Bytes, BytesMut};
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::{BatchBuilder, Marker};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_protocol::testing::Chance;
use kafka_protocol::protocol::StrBytes;
use kafka_protocol::records as theirs;

use crate::records::{built, large_records, random_records, read};

#[test]
fn markers_are_control_batches_for_both_crates() {
    for marker in [Marker::Abort, Marker::Commit] {
        let bytes = BatchBuilder::marker(7, 2, marker, 4, 1000).expect("builds");
        let found = read(&bytes).expect("reads");
        let set = theirs::RecordBatchDecoder::decode(&mut bytes.freeze()).expect("they read it");
        let other = &set.records[0];
        assert_eq!((other.control, other.transactional, other.producer_id, other.producer_epoch), (true, true, 7, 2));
        assert_eq!(other.key, found[0].key);
    }
}

fn their_codec(codec: Compression) -> theirs::Compression {
    match codec {
        Compression::None => theirs::Compression::None,
        Compression::Gzip => theirs::Compression::Gzip,
        Compression::Snappy => theirs::Compression::Snappy,
        Compression::Lz4 => theirs::Compression::Lz4,
        Compression::Zstd => theirs::Compression::Zstd,
    }
}

/// Converts a record for the other crate. That stores headers in a map with text keys, so it cannot represent repeated
/// keys or other bytes.
fn their_record(record: &Record) -> theirs::Record {
    theirs::Record {
        transactional: true,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: -1,
        producer_id: 9,
        producer_epoch: 1,
        timestamp_type: theirs::TimestampType::Creation,
        offset: record.offset,
        sequence: 5 + i32::try_from(record.offset).expect("small"),
        timestamp: record.timestamp,
        key: record.key.clone(),
        value: record.value.clone(),
        headers: record
            .headers
            .iter()
            .map(|header| (StrBytes::try_from(header.key.clone()).expect("text"), header.value.clone()))
            .collect(),
    }
}

#[test]
fn both_crates_read_each_others_batches_in_every_codec() {
    let mut chance = Chance::new(15);
    let mut batches = 0;
    for round in 0..40 {
        let wanted = random_records(&mut chance, true);
        let as_theirs: Vec<_> = wanted.iter().map(their_record).collect();
        for codec in Compression::ALL {
            let ours = built(codec, &wanted);
            let set = theirs::RecordBatchDecoder::decode(&mut Bytes::copy_from_slice(&ours)).expect("they read it");
            assert_eq!(set.records, as_theirs, "round {round}, {codec:?}");

            let mut other = BytesMut::new();
            let options = theirs::RecordEncodeOptions { version: 2, compression: their_codec(codec) };
            theirs::RecordBatchEncoder::encode(&mut other, &as_theirs, &options).expect("they write it");
            validate(&other).expect("valid");
            assert_eq!(read(&other).as_ref(), Ok(&wanted), "round {round}, {codec:?}");
            if matches!(codec, Compression::None | Compression::Snappy) {
                assert_eq!(other, ours, "the same bytes, round {round}, {codec:?}");
            }
            batches += 1;
        }
    }
    println!("{batches} batches agree either way");
    assert_eq!(batches, 200);
}

#[test]
fn large_batches_agree_in_every_codec() {
    let wanted = large_records();
    for codec in Compression::ALL {
        let ours = built(codec, &wanted);
        let set = theirs::RecordBatchDecoder::decode(&mut ours.freeze()).expect("they read it");
        assert!(set.records.iter().all(|record| record.value == wanted[0].value), "{codec:?}");
        let mut other = BytesMut::new();
        let options = theirs::RecordEncodeOptions { version: 2, compression: their_codec(codec) };
        theirs::RecordBatchEncoder::encode(&mut other, &set.records, &options).expect("they write it");
        assert_eq!(read(&other).as_ref(), Ok(&wanted), "{codec:?}");
    }
}
