//! The header of a record batch: what a broker checks, stamps and indexes without reading the records.

use bytes::{Buf, BufMut, Bytes};

use super::compression::Compression;
use crate::ids::{LeaderEpoch, Offset, Timestamp};

/// Size of a record batch's header.
pub const HEADER_BYTES: usize = 61;
/// Size of base offset and length, which the length field does not count.
pub const PREFIX_BYTES: usize = 12;
/// Size of the first fields, which the CRC does not cover.
pub const OUTSIDE_CRC: usize = 17;
/// The magic byte of the only supported record batch format.
pub const MAGIC: i8 = 2;

/// Size of a record without key, value and headers.
const MIN_RECORD_BYTES: u64 = 7;
const CRC_END: usize = 21;
/// Smallest length field that a message of any format can have.
const MIN_MESSAGE_BYTES: usize = 14;
const TIMESTAMP_TYPE: i16 = 1 << 3;
/// The attribute of a batch that is part of a transaction.
pub const TRANSACTIONAL: i16 = 1 << 4;
pub(super) const CONTROL: i16 = 1 << 5;
const DELETE_HORIZON: i16 = 1 << 6;

/// Why a batch is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RecordsError {
    /// The bytes end before the batch does.
    #[error("a record batch of {wanted} bytes ends after {left}")]
    Truncated {
        /// The size that the batch claims to have.
        wanted: usize,
        /// The number of bytes that are available.
        left: usize,
    },
    /// An unknown format.
    #[error("magic byte {0}: only record batches of format version 2 are accepted")]
    BadMagic(i8),
    /// Format 0 or 1, which Kafka no longer uses.
    #[error("magic byte {0}: only record batches of format version 2 are accepted")]
    OldMagic(i8),
    /// A length that is too small for a batch.
    #[error("invalid record batch length {0}")]
    BadLength(i32),
    /// The CRC does not match the bytes.
    #[error("CRC-32C is {computed:#010x}, but the batch header has {stored:#010x}")]
    BadCrc {
        /// The CRC in the header.
        stored: u32,
        /// The CRC of the bytes.
        computed: u32,
    },
    /// Record count and last offset delta contradict each other, or the batch is too small for them.
    #[error("record count {count} does not match last offset delta {last_offset_delta} or the size of the batch")]
    BadCount {
        /// The record count.
        count: i32,
        /// The last record's offset, relative to the first.
        last_offset_delta: i32,
    },
    /// An unknown compression codec.
    #[error("unknown compression codec {0}")]
    UnknownCodec(i16),
    /// Producer id, epoch and sequence number contradict each other.
    #[error("producer id {producer_id} needs a valid epoch and sequence, not {producer_epoch} and {base_sequence}")]
    BadProducer {
        /// The producer id.
        producer_id: i64,
        /// The producer epoch.
        producer_epoch: i16,
        /// The sequence number of the first record.
        base_sequence: i32,
    },
    /// The request contains more than one batch, or none.
    #[error("{0}")]
    NotOneBatch(&'static str),
    /// The records cannot be decompressed.
    #[error("cannot decompress the records: {0}")]
    Decompression(String),
    /// The decompressed records exceed a limit.
    #[error("the records have more than {0} bytes when decompressed")]
    TooLarge(usize),
    /// The recompressed records exceed a limit.
    #[error("the records have more than {0} bytes when recompressed")]
    TooLong(usize),
    /// The process lacks the memory for the records now. The batch may be valid.
    #[error("not enough memory: {0}")]
    NoMemory(String),
    /// A record cannot be decoded.
    #[error("record {index} of the batch is invalid: {reason}")]
    BadRecord {
        /// The position of the record in the batch.
        index: i32,
        /// Why the record cannot be decoded.
        reason: &'static str,
    },
}

/// The header of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchHeader {
    /// The offset of the first record.
    pub base_offset: i64,
    /// The number of bytes after the length field.
    pub length: i32,
    /// The term of the leader that appended the batch.
    pub leader_epoch: i32,
    /// CRC-32C of the bytes from the attributes on.
    pub crc: u32,
    /// Codec and flags.
    pub attributes: i16,
    /// The last record's offset, relative to the first.
    pub last_offset_delta: i32,
    /// The first record's timestamp.
    pub base_timestamp: i64,
    /// The highest timestamp.
    pub max_timestamp: i64,
    /// The id of the idempotent producer, or -1.
    pub producer_id: i64,
    /// The producer epoch, or -1.
    pub producer_epoch: i16,
    /// The first record's sequence number, or -1.
    pub base_sequence: i32,
    /// The number of records.
    pub count: i32,
}

impl BatchHeader {
    /// The base sequence that marks a filler: an empty batch that only takes up offsets. No producer has it.
    pub(super) const FILLER_SEQUENCE: i32 = -2;

    /// Returns the header of a batch without records and without a producer id.
    pub fn empty(codec: Compression) -> Self {
        Self {
            base_offset: 0,
            length: 0,
            leader_epoch: -1,
            crc: 0,
            attributes: codec.number(),
            last_offset_delta: -1,
            base_timestamp: 0,
            max_timestamp: -1,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            count: 0,
        }
    }

    /// Writes this header over the first [`HEADER_BYTES`] of a batch, with the batch's actual length.
    ///
    /// The caller finishes the batch with [`stamp_crc`].
    pub fn write(&self, mut batch: &mut [u8]) {
        let length = i32::try_from(batch.len().saturating_sub(PREFIX_BYTES)).unwrap_or(i32::MAX);
        batch.put_i64(self.base_offset);
        batch.put_i32(length);
        batch.put_i32(self.leader_epoch);
        batch.put_i8(MAGIC);
        batch.put_u32(self.crc);
        batch.put_i16(self.attributes);
        batch.put_i32(self.last_offset_delta);
        batch.put_i64(self.base_timestamp);
        batch.put_i64(self.max_timestamp);
        batch.put_i64(self.producer_id);
        batch.put_i16(self.producer_epoch);
        batch.put_i32(self.base_sequence);
        batch.put_i32(self.count);
    }

    /// Counts one more record of a batch that is being built. Returns its offset delta and its timestamp delta.
    #[inline]
    pub fn add_record(&mut self, timestamp: i64) -> (i64, i64) {
        if self.count == 0 {
            self.base_timestamp = timestamp;
        }
        self.max_timestamp = self.max_timestamp.max(timestamp);
        self.last_offset_delta = self.count;
        self.count = self.count.saturating_add(1);
        (self.last_offset_delta.into(), timestamp.saturating_sub(self.base_timestamp))
    }

    /// Reads a header. Checks only its magic byte.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordsError> {
        let short = || RecordsError::Truncated { wanted: HEADER_BYTES, left: bytes.len() };
        let mut header = bytes.get(..HEADER_BYTES).ok_or_else(short)?;
        let base_offset = header.get_i64();
        let length = header.get_i32();
        let leader_epoch = header.get_i32();
        let magic = header.get_i8();
        if magic != MAGIC {
            return Err(RecordsError::BadMagic(magic));
        }
        Ok(Self {
            base_offset,
            length,
            leader_epoch,
            crc: header.get_u32(),
            attributes: header.get_i16(),
            last_offset_delta: header.get_i32(),
            base_timestamp: header.get_i64(),
            max_timestamp: header.get_i64(),
            producer_id: header.get_i64(),
            producer_epoch: header.get_i16(),
            base_sequence: header.get_i32(),
            count: header.get_i32(),
        })
    }

    /// Returns the size of the batch in bytes, including the header.
    pub fn total_bytes(&self) -> usize {
        usize::try_from(self.length).unwrap_or(0).saturating_add(PREFIX_BYTES)
    }

    /// Returns the offset after the last record.
    pub fn next_offset(&self) -> Offset {
        Offset(self.base_offset.saturating_add(i64::from(self.last_offset_delta)).saturating_add(1))
    }

    /// Returns the offset of the batch's record with this offset delta.
    #[inline]
    pub fn record_offset(&self, delta: i64) -> i64 {
        self.base_offset.saturating_add(delta)
    }

    /// Returns the timestamp of the batch's record with this timestamp delta. A broker's time replaces it.
    #[inline]
    pub fn record_timestamp(&self, delta: i64) -> i64 {
        if self.is_log_append_time() { self.max_timestamp } else { self.base_timestamp.saturating_add(delta) }
    }

    /// Returns the compression codec.
    pub fn compression(&self) -> Result<Compression, RecordsError> {
        Compression::from_number(self.attributes & 7).ok_or(RecordsError::UnknownCodec(self.attributes & 7))
    }

    /// Returns whether the broker set the timestamp.
    #[inline]
    pub fn is_log_append_time(&self) -> bool {
        self.attributes & TIMESTAMP_TYPE != 0
    }

    /// Returns the highest timestamp according to the header. If the header lacks the maximum, that is the first
    /// record's timestamp.
    pub fn claimed_timestamp(&self) -> i64 {
        let is_base_anothers = self.is_log_append_time() || self.has_delete_horizon();
        if is_base_anothers { self.max_timestamp } else { self.max_timestamp.max(self.base_timestamp) }
    }

    /// Returns whether the batch is part of a transaction.
    pub fn is_transactional(&self) -> bool {
        self.attributes & TRANSACTIONAL != 0
    }

    /// Returns whether the batch contains a transaction marker instead of records.
    pub fn is_control(&self) -> bool {
        self.attributes & CONTROL != 0
    }

    /// Returns whether this is a filler: an empty batch that only occupies offsets in a log, and is never sent to a
    /// client.
    pub fn is_filler(&self) -> bool {
        self.count == 0 && self.base_sequence == Self::FILLER_SEQUENCE
    }

    /// Returns whether the base timestamp is the time from which tombstones may be deleted.
    pub fn has_delete_horizon(&self) -> bool {
        self.attributes & DELETE_HORIZON != 0
    }

    /// Returns whether the batch comes from an idempotent producer.
    pub fn is_idempotent(&self) -> bool {
        self.producer_id >= 0
    }

    /// Returns the sequence number of the last record. After `i32::MAX`, numbers start again at 0.
    pub fn last_sequence(&self) -> i32 {
        sequence_after(self.base_sequence, self.last_offset_delta)
    }
}

/// Returns the sequence number `steps` after `sequence`.
pub fn sequence_after(sequence: i32, steps: i32) -> i32 {
    let sum = i64::from(sequence).saturating_add(i64::from(steps));
    let wrapped = sum.rem_euclid(i64::from(i32::MAX).saturating_add(1));
    i32::try_from(wrapped).unwrap_or(0)
}

/// A complete batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    /// The header.
    pub header: BatchHeader,
    /// All bytes, including the header.
    pub bytes: Bytes,
}

impl Batch {
    /// Removes the first batch from a set of batches. Does not check the CRC.
    pub fn split_off(set: &mut Bytes) -> Result<Self, RecordsError> {
        let header = BatchHeader::decode(set)?;
        let total = checked_total(&header, set.len())?;
        Ok(Self { header, bytes: set.split_to(total) })
    }

    /// Returns the batches of a set and checks their CRCs. Ignores an incomplete batch at the end, which a fetch may
    /// contain.
    pub fn all(mut set: Bytes) -> Result<Vec<Self>, RecordsError> {
        let mut batches = Vec::new();
        while set.len() >= HEADER_BYTES {
            match Self::split_off(&mut set) {
                Ok(batch) => {
                    verify_crc(&batch.bytes)?;
                    batches.push(batch);
                }
                Err(RecordsError::Truncated { .. }) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(batches)
    }

    /// Returns the bytes after the header, still compressed.
    pub fn payload(&self) -> Bytes {
        self.bytes.slice(HEADER_BYTES.min(self.bytes.len())..)
    }
}

/// Checks the CRC of a complete batch.
pub fn verify_crc(bytes: &[u8]) -> Result<(), RecordsError> {
    let header = BatchHeader::decode(bytes)?;
    let computed = crc32c::crc32c(bytes.get(CRC_END..).unwrap_or_default());
    if computed == header.crc { Ok(()) } else { Err(RecordsError::BadCrc { stored: header.crc, computed }) }
}

/// Checks the batch of a produce request, as far as that is possible without decompressing it.
///
/// Bytes after the batch are ignored unless they are another complete batch. [`BatchHeader::total_bytes`] returns where
/// it ends.
pub fn validate(bytes: &[u8]) -> Result<BatchHeader, RecordsError> {
    let Some(total) = complete_batch_bytes(bytes)? else {
        return Err(RecordsError::NotOneBatch("no record batch: a request needs exactly one for each partition"));
    };
    let (first, behind) = bytes.split_at_checked(total).unwrap_or((bytes, &[]));
    let header = BatchHeader::decode(first)?;
    if complete_batch_bytes(behind)?.is_some() {
        return Err(RecordsError::NotOneBatch(
            "more than one record batch: a request needs exactly one for each partition",
        ));
    }
    verify_crc(first)?;
    let codec = header.compression()?;
    let fits_count = u64::try_from(header.count).is_ok_and(|count| count <= max_records(codec, total));
    if header.count < 1
        || i64::from(header.last_offset_delta) != i64::from(header.count).saturating_sub(1)
        || !fits_count
    {
        return Err(RecordsError::BadCount { count: header.count, last_offset_delta: header.last_offset_delta });
    }
    if header.is_idempotent() && (header.producer_epoch < 0 || header.base_sequence < 0) {
        return Err(RecordsError::BadProducer {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
        });
    }
    Ok(header)
}

/// Returns an upper limit for the number of records in a batch of `total` bytes, based on the minimum record size of 7
/// bytes and the codec's best possible compression ratio. Without this limit, a batch of one record could claim two
/// billion offsets.
fn max_records(codec: Compression, total: usize) -> u64 {
    let ratio = match codec {
        Compression::None => 1,
        Compression::Snappy => 64,
        Compression::Lz4 => 256,
        Compression::Gzip => 1100,
        // Zstd can store a block of 128 KiB in 4 bytes.
        Compression::Zstd => 32 * 1024,
    };
    let packed = u64::try_from(total.saturating_sub(HEADER_BYTES)).unwrap_or(u64::MAX);
    packed.saturating_mul(ratio) / MIN_RECORD_BYTES
}

/// Returns whether bytes begin with a control batch. Reads nothing else of its header.
pub fn is_control(bytes: &[u8]) -> bool {
    let attributes = bytes.get(21..23).and_then(|bytes| bytes.try_into().ok()).map_or(0, i16::from_be_bytes);
    attributes & CONTROL != 0 && bytes.get(16) == Some(&MAGIC.to_be_bytes()[0])
}

/// Writes base offset and leader epoch. The CRC covers neither.
pub fn stamp(bytes: &mut [u8], base_offset: Offset, leader_epoch: LeaderEpoch) {
    put(bytes, 0, &base_offset.0.to_be_bytes());
    put(bytes, 12, &leader_epoch.0.to_be_bytes());
}

/// Writes the broker's time into a batch, and updates the CRC.
pub fn stamp_log_append_time(bytes: &mut [u8], timestamp: Timestamp) {
    let Ok(header) = BatchHeader::decode(bytes) else {
        return;
    };
    put(bytes, 21, &(header.attributes | TIMESTAMP_TYPE).to_be_bytes());
    put(bytes, 35, &timestamp.0.to_be_bytes());
    stamp_crc(bytes);
}

/// Writes the highest timestamp of the records into the header, and updates the CRC.
pub fn stamp_max_timestamp(bytes: &mut [u8], timestamp: Timestamp) {
    put(bytes, 35, &timestamp.0.to_be_bytes());
    stamp_crc(bytes);
}

/// Marks the timestamps of a batch as set by the producer, and updates the CRC.
pub fn stamp_create_time(bytes: &mut [u8]) {
    let Ok(header) = BatchHeader::decode(bytes) else {
        return;
    };
    put(bytes, 21, &(header.attributes & !TIMESTAMP_TYPE).to_be_bytes());
    stamp_crc(bytes);
}

/// Lets a batch end at a later offset, as if compaction had removed its last records, and computes its CRC again.
pub fn stamp_last_offset_delta(bytes: &mut [u8], delta: i32) {
    // The attributes lie between the CRC and this field.
    if let Some(field) = bytes.get_mut(OUTSIDE_CRC + 6..OUTSIDE_CRC + 10) {
        field.copy_from_slice(&delta.to_be_bytes());
    }
    stamp_crc(bytes);
}

/// Writes the producer id, its epoch and the first sequence number into a batch, and updates the CRC.
pub fn stamp_producer(bytes: &mut [u8], id: i64, epoch: i16, base_sequence: i32) {
    put(bytes, 43, &id.to_be_bytes());
    put(bytes, 51, &epoch.to_be_bytes());
    put(bytes, 53, &base_sequence.to_be_bytes());
    stamp_crc(bytes);
}

/// Updates the CRC in the header of a batch.
pub fn stamp_crc(bytes: &mut [u8]) {
    let crc = crc32c::crc32c(bytes.get(CRC_END..).unwrap_or_default());
    put(bytes, OUTSIDE_CRC, &crc.to_be_bytes());
}

/// Writes `value` at `position`. Callers have decoded the header, so the bytes exist.
pub(super) fn put(bytes: &mut [u8], position: usize, value: &[u8]) {
    let end = position.saturating_add(value.len());
    if let Some(place) = bytes.get_mut(position..end) {
        place.copy_from_slice(value);
    }
}

/// Returns the size of the batch at the start of the bytes; `None` if it is incomplete.
fn complete_batch_bytes(bytes: &[u8]) -> Result<Option<usize>, RecordsError> {
    let (Some(length), Some(magic)) = (bytes.get(8..12), bytes.get(16)) else { return Ok(None) };
    let length = length.try_into().map_or(0, i32::from_be_bytes);
    let magic = i8::from_be_bytes([*magic]);
    if usize::try_from(length).map_or(true, |length| length < MIN_MESSAGE_BYTES) {
        return Err(RecordsError::BadLength(length));
    }
    if !(0..=MAGIC).contains(&magic) {
        return Err(RecordsError::BadMagic(magic));
    }
    let total = usize::try_from(length).unwrap_or(usize::MAX).saturating_add(PREFIX_BYTES);
    if total > bytes.len() {
        return Ok(None);
    }
    if magic != MAGIC {
        return Err(RecordsError::OldMagic(magic));
    }
    if total < HEADER_BYTES { Err(RecordsError::BadLength(length)) } else { Ok(Some(total)) }
}

fn checked_total(header: &BatchHeader, left: usize) -> Result<usize, RecordsError> {
    let least = HEADER_BYTES.saturating_sub(PREFIX_BYTES);
    let behind = usize::try_from(header.length).ok().filter(|length| *length >= least);
    let total = behind.ok_or(RecordsError::BadLength(header.length))?.saturating_add(PREFIX_BYTES);
    if total > left { Err(RecordsError::Truncated { wanted: total, left }) } else { Ok(total) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::builder::BatchBuilder;
    use crate::records::record::Record;

    fn batch() -> bytes::BytesMut {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some("key"), Some("value"), 17));
        builder.push(&Record::new(None, Some("other"), 12));
        builder.build().expect("builds")
    }

    #[test]
    fn stamping_does_not_change_the_crc() {
        let mut bytes = batch();
        stamp(&mut bytes, Offset(42), LeaderEpoch(7));
        let header = validate(&bytes).expect("still valid");
        assert_eq!((header.base_offset, header.leader_epoch, header.next_offset()), (42, 7, Offset(44)));
        assert_eq!((header.base_timestamp, header.max_timestamp), (17, 17));
    }

    #[test]
    fn a_batch_claims_no_more_offsets_than_its_bytes_can_hold() {
        for codec in Compression::ALL {
            let mut builder = BatchBuilder::new(codec);
            (0..10_000).for_each(|_| builder.push(&Record::default()));
            let good = builder.build().expect("builds");
            assert!(validate(&good).is_ok(), "{codec:?}: the smallest records there are");
            let mut jump = BatchBuilder::new(codec);
            jump.push(&Record::default());
            let mut jump = jump.build().expect("builds");
            put(&mut jump, 23, &(i32::MAX - 1).to_be_bytes());
            put(&mut jump, 57, &i32::MAX.to_be_bytes());
            stamp_crc(&mut jump);
            let refused = RecordsError::BadCount { count: i32::MAX, last_offset_delta: i32::MAX - 1 };
            assert_eq!(validate(&jump), Err(refused), "{codec:?}");
        }
    }

    #[test]
    fn log_append_time_updates_the_crc() {
        let mut bytes = batch();
        stamp_log_append_time(&mut bytes, Timestamp(99));
        let header = validate(&bytes).expect("valid");
        assert!(header.is_log_append_time());
        assert_eq!(header.max_timestamp, 99);
    }

    #[test]
    fn every_flipped_bit_after_the_prefix_is_detected() {
        let good = batch();
        for position in OUTSIDE_CRC..good.len() {
            let mut bad = good.clone();
            bad[position] ^= 1;
            assert!(validate(&bad).is_err(), "byte {position}");
        }
    }

    #[test]
    fn anything_but_one_complete_batch_is_rejected() {
        let good = batch();
        for cut in 0..good.len() {
            assert!(validate(&good[..cut]).is_err(), "cut at {cut}");
        }
        let twice = [&good[..], &good[..]].concat();
        assert!(matches!(validate(&twice), Err(RecordsError::NotOneBatch(_))));
    }

    #[test]
    fn an_offset_jump_is_rejected() {
        let mut bytes = batch();
        put(&mut bytes, 23, &(i32::MAX - 1).to_be_bytes());
        stamp_crc(&mut bytes);
        assert!(matches!(validate(&bytes), Err(RecordsError::BadCount { .. })));
    }

    #[test]
    fn sequences_wrap_to_zero() {
        assert_eq!(sequence_after(i32::MAX, 1), 0);
        assert_eq!(sequence_after(i32::MAX - 1, 1), i32::MAX);
        assert_eq!(sequence_after(5, 0), 5);
    }
}
