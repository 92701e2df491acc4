//! The encoding of a log entry.
//!
//! Consumers get record batches straight from the segment file, but Raft also needs entries without records, such as
//! membership changes. So a batch is stored in Kafka's format, and every other entry is an *internal frame*. Its first
//! 17 bytes have the layout of a batch header, so one scan finds the boundaries of both.
//!
//! Invariant: an internal frame consumes a Raft index, but no offset of its own. Its layout is:
//!
//! ```text
//!  0  next offset     i64   the offset of the next record; the frame has none itself
//!  8  length          i32   of what follows this field
//! 12  term            i32
//! 16  magic (-72)     i8
//! 17  CRC-32          u32   of everything except itself
//! 21  version (1)     u8
//! 22  kind            u8    0 no-op, 1 membership, 2 command, 3 roll, 4 gap
//! 23  Raft index      u64
//! 31  payload
//! ```

use bytes::{Buf, BufMut, Bytes, BytesMut};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, HEADER_BYTES, MAGIC, PREFIX_BYTES, RecordsError, verify_crc};

use crate::limits::INTERNAL_PAYLOAD_BYTES;

/// The magic byte of internal frames. No Kafka format uses it.
pub const INTERNAL_MAGIC: i8 = -72;
/// Length of an internal frame's header.
pub const INTERNAL_HEADER: usize = 31;
/// Length of the header that all frames share.
pub const COMMON_HEADER: usize = 17;

const VERSION: u8 = 1;
const CRC_AT: usize = 17;
const CRC_END: usize = 21;

/// The purpose of an internal frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FrameKind {
    /// A new leader's first entry.
    Noop,
    /// A change of the Raft group's voters or learners.
    Membership,
    /// A command of a machine.
    Command,
    /// Begins a new segment.
    Roll,
    /// Written by compaction in place of all removed entries up to this one.
    Gap,
}

/// A decoded frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Frame<'a> {
    /// Records.
    Batch(BatchHeader, &'a [u8]),
    /// An internal entry.
    Internal {
        /// The purpose of the internal frame.
        kind: FrameKind,
        /// The entry's id.
        id: EntryId,
        /// The offset of the next record.
        next_offset: Offset,
        /// The payload.
        payload: &'a [u8],
    },
}

/// An entry with its frame.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogEntry {
    /// The entry's id.
    pub id: EntryId,
    /// The entry's bytes, exactly as in the segment.
    pub frame: Bytes,
}

/// Why bytes are not a valid frame.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FrameError {
    /// The bytes end before the frame does.
    #[error("a frame of {wanted} bytes ends after {left}")]
    Short {
        /// The length of the frame.
        wanted: usize,
        /// The bytes available.
        left: usize,
    },
    /// Not a valid batch.
    #[error(transparent)]
    Batch(#[from] RecordsError),
    /// Not a valid internal frame.
    #[error("{0}")]
    Internal(&'static str),
    /// An internal frame written by a newer version.
    #[error("a frame of unknown {what} {found}")]
    NewerVersion {
        /// Which field has an unknown value.
        what: &'static str,
        /// The unknown value.
        found: u8,
    },
}

/// The header that all frames share.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CommonHeader {
    pub(crate) offset: i64,
    pub(crate) total: usize,
    pub(crate) term: i32,
    pub(crate) magic: i8,
}

impl FrameKind {
    fn number(self) -> u8 {
        match self {
            Self::Noop => 0,
            Self::Membership => 1,
            Self::Command => 2,
            Self::Roll => 3,
            Self::Gap => 4,
        }
    }

    fn from_number(number: u8) -> Option<Self> {
        [Self::Noop, Self::Membership, Self::Command, Self::Roll, Self::Gap]
            .into_iter()
            .find(|kind| kind.number() == number)
    }
}

impl CommonHeader {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, FrameError> {
        let short = || FrameError::Short { wanted: COMMON_HEADER, left: bytes.len() };
        let mut header = bytes.get(..COMMON_HEADER).ok_or_else(short)?;
        let offset = header.get_i64();
        let behind = usize::try_from(header.get_i32()).map_err(|_| FrameError::Internal("a negative length"))?;
        let term = header.get_i32();
        let magic = header.get_i8();
        let least = match magic {
            MAGIC => HEADER_BYTES,
            INTERNAL_MAGIC => INTERNAL_HEADER,
            other => return Err(RecordsError::BadMagic(other).into()),
        };
        let total = behind.saturating_add(PREFIX_BYTES);
        if total < least {
            Err(FrameError::Internal("shorter than its header"))
        } else if magic == INTERNAL_MAGIC && total > INTERNAL_HEADER + INTERNAL_PAYLOAD_BYTES {
            Err(FrameError::Internal("too long for an internal frame"))
        } else {
            Ok(Self { offset, total, term, magic })
        }
    }
}

/// Encodes an internal frame.
pub fn internal_frame(kind: FrameKind, id: EntryId, next_offset: Offset, payload: &[u8]) -> Bytes {
    assert!(
        payload.len() <= INTERNAL_PAYLOAD_BYTES,
        "a payload of {} bytes is too long for an internal frame",
        payload.len()
    );
    let mut frame = BytesMut::with_capacity(INTERNAL_HEADER + payload.len());
    frame.put_i64(next_offset.0);
    let behind = INTERNAL_HEADER - PREFIX_BYTES + payload.len();
    frame.put_i32(i32::try_from(behind).expect("an internal frame is far below 2 GiB"));
    frame.put_i32(id.term.0);
    frame.put_i8(INTERNAL_MAGIC);
    frame.put_u32(0);
    frame.put_u8(VERSION);
    frame.put_u8(kind.number());
    frame.put_u64(id.index.0);
    frame.put_slice(payload);
    let crc = internal_crc(&frame).to_be_bytes();
    if let Some(field) = frame.get_mut(CRC_AT..CRC_END) {
        field.copy_from_slice(&crc);
    }
    frame.freeze()
}

/// Returns the offset and the CRC of a frame. They tell two entries with the same index and term apart.
pub fn fingerprint(frame: &[u8]) -> Option<Bytes> {
    Some([frame.get(..size_of::<Offset>())?, frame.get(CRC_AT..CRC_END)?].concat().into())
}

/// Decodes one complete frame and checks its CRC.
pub fn parse(bytes: &[u8]) -> Result<Frame<'_>, FrameError> {
    match parse_trusted(bytes) {
        Ok(Frame::Batch(_, batch)) => verify_crc(batch)?,
        // An unknown version or kind counts only if the CRC confirms it.
        Ok(Frame::Internal { .. }) | Err(FrameError::NewerVersion { .. }) => check_internal_crc(bytes)?,
        Err(_) => {}
    }
    parse_trusted(bytes)
}

/// Decodes one complete frame without checking its CRC: this process wrote or checked it before.
pub fn parse_trusted(bytes: &[u8]) -> Result<Frame<'_>, FrameError> {
    let common = CommonHeader::decode(bytes)?;
    if common.total != bytes.len() {
        return Err(FrameError::Short { wanted: common.total, left: bytes.len() });
    }
    parse_header(bytes)
}

/// Whether a frame is a record batch, and no internal entry.
pub fn is_batch(bytes: &[u8]) -> bool {
    CommonHeader::decode(bytes).is_ok_and(|common| common.magic == MAGIC)
}

/// Decodes a frame of which at least the header is given. The bytes of a batch, or the payload, may be incomplete.
pub(crate) fn parse_header(bytes: &[u8]) -> Result<Frame<'_>, FrameError> {
    let common = CommonHeader::decode(bytes)?;
    if common.magic == MAGIC {
        return Ok(Frame::Batch(BatchHeader::decode(bytes)?, bytes));
    }
    let short = || FrameError::Short { wanted: INTERNAL_HEADER, left: bytes.len() };
    let mut rest = bytes.get(CRC_END..INTERNAL_HEADER).ok_or_else(short)?;
    let version = rest.get_u8();
    if version != VERSION {
        return Err(FrameError::NewerVersion { what: "version", found: version });
    }
    let kind = rest.get_u8();
    let kind = FrameKind::from_number(kind).ok_or(FrameError::NewerVersion { what: "kind", found: kind })?;
    let index = rest.get_u64();
    if index >= 1 << 63 {
        return Err(FrameError::Internal("an impossible index"));
    }
    let id = EntryId { index: Index(index), term: LeaderEpoch(common.term) };
    let payload = bytes.get(INTERNAL_HEADER..).unwrap_or_default();
    Ok(Frame::Internal { kind, id, next_offset: Offset(common.offset), payload })
}

fn check_internal_crc(bytes: &[u8]) -> Result<(), FrameError> {
    let stored = bytes.get(CRC_AT..CRC_END).unwrap_or_default();
    if stored == internal_crc(bytes).to_be_bytes() {
        Ok(())
    } else {
        Err(FrameError::Internal("the CRC of the frame does not match"))
    }
}

fn internal_crc(bytes: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(bytes.get(..CRC_AT).unwrap_or_default());
    crc.update(bytes.get(CRC_END..).unwrap_or_default());
    crc.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_frame_round_trips_and_every_flipped_bit_is_found() {
        let id = EntryId { index: Index(12), term: LeaderEpoch(3) };
        let good = internal_frame(FrameKind::Command, id, Offset(99), b"what to do");
        let parsed = parse(&good).expect("a frame");
        assert_eq!(
            parsed,
            Frame::Internal { kind: FrameKind::Command, id, next_offset: Offset(99), payload: b"what to do" }
        );
        for position in 0..good.len() {
            let mut bad = good.to_vec();
            if let Some(byte) = bad.get_mut(position) {
                *byte ^= 1;
            }
            assert!(parse(&bad).is_err(), "byte {position}");
        }
    }

    /// A frame had a good CRC and the largest 64-bit index. Recovery added one to it, and the overflow kept every log
    /// of the node from opening.
    #[test]
    fn frame_with_an_impossible_index_is_invalid() {
        for (index, is_good) in [((1 << 63) - 1, true), (1 << 63, false), (u64::MAX, false)] {
            let id = EntryId { index: Index(index), term: LeaderEpoch(3) };
            let frame = internal_frame(FrameKind::Noop, id, Offset(0), b"");
            assert_eq!(parse(&frame).is_ok(), is_good, "{index}");
        }
    }
}
