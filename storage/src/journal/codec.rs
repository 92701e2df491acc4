//! The encoding of a journal record.
//!
//! ```text
//!  0  "HWJR"          4 bytes
//!  4  CRC-32          u32   of everything after it, including the body
//!  8  lap             u64   a random id for each use of a file
//! 16  sequence        u64   one more than the previous record, across all files
//! 24  needed from     u64   records below this sequence no longer count; a fresh start names itself
//! 32  next lap        u64   the lap of the next file
//! 40  newest log      u64   the highest log id so far
//! 48  body length     u32
//! 52  version (1)     u8
//! 53  zero            3 bytes
//! 56  body, padded with zeros to 4 KiB
//! ```
//!
//! The body begins with the entries that the previous record made durable: a count (u32), then for each log its id u64,
//! index u64 and term i32. The changed logs follow: a count (u32), then for each its id u64, number of changes u32, and
//! the changes, each a tag byte and its fields. A position is segment u64, base offset i64, position u64. An entry id
//! is index u64, term i32. An end is position, last entry id, next offset i64, truncations u64.
//!
//! ```text
//! 1 append             position, first index u64, last entry id, next offset i64, truncations u64, length u32, frames
//! 2 truncate           end
//! 3 checkpoint         end
//! 4 hard state         term u64, vote u64, commit u64
//! 5 drop
//! 6 durable watermark  entry id
//! 7 damaged
//! 8 reset
//! 9 unsynced since     boot id 16 bytes, device u64
//! 10 synced
//! ```

use std::ops::Range;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use crc32fast::Hasher;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};

use super::record::{Boot, Change, Checkpoint, HardState, LogChanges, LogId, Position, Run, SegmentPosition};
use crate::limits::BLOCK;

pub(super) const HEADER: usize = 56;
const MAGIC: &[u8; 4] = b"HWJR";
pub(super) const VERSION: u8 = 1;

/// The header of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    pub(crate) lap: u64,
    pub(crate) sequence: u64,
    pub(crate) needed_from: u64,
    pub(crate) next_lap: u64,
    pub(crate) newest_log: u64,
}

/// A record that was read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DecodedRecord {
    pub(crate) header: Header,
    /// Bytes on disk, including padding.
    pub(crate) length: u64,
    /// The entries that the previous record made durable.
    pub(crate) proven: Vec<(LogId, EntryId)>,
    pub(crate) logs: Vec<LogChanges>,
    /// The byte range of each change of each log, relative to the beginning of the record.
    pub(crate) change_ranges: Vec<Range<usize>>,
}

/// The already encoded pieces of a journal record's body, and their running checksum.
#[derive(Default)]
struct BodyPieces {
    pieces: Vec<Bytes>,
    crc: Hasher,
}

impl BodyPieces {
    fn push(&mut self, piece: Bytes) {
        self.crc.update(&piece);
        self.pieces.push(piece);
    }

    fn push_frames(&mut self, run: &Run) {
        match run.crc {
            Some(crc) => self.crc.combine(&Hasher::new_with_initial_len(crc, run.length() as u64)),
            None => run.bytes.iter().for_each(|frames| self.crc.update(frames)),
        }
        self.pieces.extend(run.bytes.iter().cloned());
    }
}

/// Encodes a record into pieces. Shares the bytes of entries instead of copying them.
pub(super) fn encode(header: Header, proven: &[(LogId, EntryId)], logs: &[LogChanges]) -> (Vec<Bytes>, u64) {
    let mut pieces = BodyPieces::default();
    let mut body = BytesMut::with_capacity(BLOCK);
    put_count(&mut body, proven.len());
    for (log, id) in proven {
        body.put_u64(log.0);
        put_id(&mut body, *id);
    }
    put_count(&mut body, logs.len());
    for log in logs {
        body.put_u64(log.log.0);
        put_count(&mut body, log.changes.len());
        for change in &log.changes {
            put_change(&mut body, change, &mut pieces);
        }
    }
    pieces.push(body.freeze());

    let BodyPieces { mut pieces, crc } = pieces;
    let length: usize = pieces.iter().map(Bytes::len).sum();
    let padded = (HEADER + length).next_multiple_of(BLOCK);
    pieces.push(Bytes::from(vec![0; padded - HEADER - length]));
    pieces.insert(0, encode_header(header, length, &crc));
    (pieces, padded as u64)
}

fn encode_header(header: Header, length: usize, body_crc: &Hasher) -> Bytes {
    let mut rest = BytesMut::with_capacity(HEADER);
    rest.put_u64(header.lap);
    rest.put_u64(header.sequence);
    rest.put_u64(header.needed_from);
    rest.put_u64(header.next_lap);
    rest.put_u64(header.newest_log);
    put_count(&mut rest, length);
    rest.put_u8(VERSION);
    rest.put_bytes(0, 3);
    let mut crc = Hasher::new();
    crc.update(&rest);
    crc.combine(body_crc);
    let mut out = BytesMut::with_capacity(HEADER);
    out.put_slice(MAGIC);
    out.put_u32(crc.finalize());
    out.put_slice(&rest);
    out.freeze()
}

/// Decodes the journal record at the start of `bytes`. `None` if there is none, its CRC does not match, or it is from
/// another use of the file (lap).
pub(super) fn decode(bytes: &Bytes, lap: Option<u64>) -> Option<DecodedRecord> {
    let mut head = bytes.get(..HEADER)?;
    if !head.starts_with(MAGIC) {
        return None;
    }
    head.advance(4);
    let stored = head.get_u32();
    let header = Header {
        lap: head.get_u64(),
        sequence: get_number(&mut head)?,
        needed_from: get_number(&mut head)?,
        next_lap: head.get_u64(),
        newest_log: get_number(&mut head)?,
    };
    let length = usize::try_from(head.get_u32()).ok()?;
    let version = head.get_u8();
    if is_other_lap(header.lap, lap) {
        return None;
    }
    let end = HEADER.checked_add(length)?;
    let checked = bytes.get(8..end)?;
    if version != VERSION || !has_crc(checked, stored) {
        return None;
    }
    let mut body = bytes.slice(HEADER..end);
    let proven = get_list(&mut body, |body| Some((LogId(get_number(body)?), get_id(body)?)))?;
    let mut change_ranges = Vec::new();
    let mut get_placed_change = |body: &mut Bytes| {
        let start = end - body.len();
        let change = get_change(body)?;
        change_ranges.push(start..end - body.len());
        Some(change)
    };
    let logs = get_list(&mut body, |body| {
        let log = LogId(get_number(body)?);
        Some(LogChanges { log, changes: get_list(body, &mut get_placed_change)? })
    })?;
    Some(DecodedRecord { header, length: end.next_multiple_of(BLOCK) as u64, proven, logs, change_ranges })
}

/// Decodes changes that follow each other in a record.
pub(super) fn decode_changes(mut bytes: Bytes) -> Option<Vec<Change>> {
    let mut changes = Vec::new();
    while !bytes.is_empty() {
        changes.push(get_change(&mut bytes)?);
    }
    Some(changes)
}

/// Returns the unpadded length of the journal record that may begin in this block, if it belongs to this use (`lap`) of
/// the file.
pub(super) fn length_of(block: &[u8], lap: Option<u64>) -> Option<usize> {
    let found = lap_of(block)?;
    if is_other_lap(found, lap) {
        return None;
    }
    HEADER.checked_add(usize::try_from(block.get(48..52)?.get_u32()).ok()?)
}

/// Whether a journal record is left over from an earlier use of its file, given the current use's id (lap), if known.
fn is_other_lap(found: u64, expected: Option<u64>) -> bool {
    if planted!(OldLapBelieved) {
        return false;
    }
    expected.is_some_and(|expected| expected != found)
}

fn has_crc(bytes: &[u8], crc: u32) -> bool {
    if planted!(RecordNotChecked) {
        return true;
    }
    crc32fast::hash(bytes) == crc
}

/// Returns the id of the file's use (lap) from the header of a journal record, if this block may begin one.
pub(super) fn lap_of(block: &[u8]) -> Option<u64> {
    let mut rest = block.strip_prefix(MAGIC.as_slice())?.get(4..12)?;
    Some(rest.get_u64())
}

/// Returns the format version from the header of a journal record, if this block may begin one.
pub(super) fn version_of(block: &[u8]) -> Option<u8> {
    block.strip_prefix(MAGIC.as_slice())?.get(48).copied()
}

/// Returns the beginning of a record that this release and all older ones refuse as too new.
pub(super) fn header_of_next_version() -> Vec<u8> {
    [MAGIC.as_slice(), &[0; 48], &[VERSION + 1, 0, 0, 0]].concat()
}

fn put_change(body: &mut BytesMut, change: &Change, pieces: &mut BodyPieces) {
    match change {
        Change::Append(run) => {
            body.put_u8(1);
            put_segment_position(body, run.start);
            body.put_u64(run.first.0);
            put_id(body, run.last);
            body.put_i64(run.next_offset.0);
            body.put_u64(run.truncations);
            put_count(body, run.length());
            pieces.push(body.split().freeze());
            pieces.push_frames(run);
        }
        Change::Truncate(end) => {
            body.put_u8(2);
            put_end(body, end);
        }
        Change::Checkpoint(end) => {
            body.put_u8(3);
            put_end(body, end);
        }
        Change::HardState(state) => {
            body.put_u8(4);
            body.put_u64(state.term);
            body.put_u64(state.vote);
            body.put_u64(state.commit);
        }
        Change::Drop => body.put_u8(5),
        Change::DurableWatermark(id) => {
            body.put_u8(6);
            put_id(body, *id);
        }
        Change::Damaged => body.put_u8(7),
        Change::Reset => body.put_u8(8),
        Change::UnsyncedSince(boot) => {
            body.put_u8(9);
            body.put_slice(&boot.id);
            body.put_u64(boot.device);
        }
        Change::Synced => body.put_u8(10),
    }
}

fn get_change(body: &mut Bytes) -> Option<Change> {
    Some(match get_u8(body)? {
        1 => {
            let start = get_segment_position(body)?;
            let first = Index(get_number(body)?);
            let last = get_id(body)?;
            let next_offset = Offset(get_i64(body)?);
            let truncations = get_number(body)?;
            let length = get_count(body)?;
            let bytes = (body.len() >= length).then(|| body.split_to(length))?;
            Change::Append(Run { start, first, last, next_offset, truncations, bytes: vec![bytes], crc: None })
        }
        2 => Change::Truncate(get_end(body)?),
        3 => Change::Checkpoint(get_end(body)?),
        4 => Change::HardState(HardState { term: get_u64(body)?, vote: get_u64(body)?, commit: get_u64(body)? }),
        5 => Change::Drop,
        6 => Change::DurableWatermark(get_id(body)?),
        7 => Change::Damaged,
        8 => Change::Reset,
        9 => {
            let mut id = [0; 16];
            body.try_copy_to_slice(&mut id).ok()?;
            Change::UnsyncedSince(Boot { id, device: get_u64(body)? })
        }
        10 => Change::Synced,
        _ => return None,
    })
}

fn put_count(body: &mut BytesMut, count: usize) {
    body.put_u32(u32::try_from(count).expect("a record is far below 4 GiB"));
}

fn put_id(body: &mut BytesMut, id: EntryId) {
    body.put_u64(id.index.0);
    body.put_i32(id.term.0);
}

fn put_segment_position(body: &mut BytesMut, place: SegmentPosition) {
    body.put_u64(place.segment.0);
    body.put_i64(place.base_offset.0);
    body.put_u64(place.position.0);
}

fn put_end(body: &mut BytesMut, end: &Checkpoint) {
    put_segment_position(body, end.end);
    put_id(body, end.last);
    body.put_i64(end.next_offset.0);
    body.put_u64(end.truncations);
}

fn get_list<T>(body: &mut Bytes, mut get_item: impl FnMut(&mut Bytes) -> Option<T>) -> Option<Vec<T>> {
    let count = get_count(body)?;
    let mut list = Vec::new();
    for _ in 0..count {
        list.push(get_item(body)?);
    }
    Some(list)
}

fn get_u8(body: &mut Bytes) -> Option<u8> {
    body.try_get_u8().ok()
}

fn get_u64(body: &mut Bytes) -> Option<u64> {
    body.try_get_u64().ok()
}

/// Reads a number that callers increment. Rejects values from 2^63 on: no journal gets that far, and adding to them
/// could overflow.
fn get_number(body: &mut impl Buf) -> Option<u64> {
    body.try_get_u64().ok().filter(|number| *number < 1 << 63)
}

fn get_i64(body: &mut Bytes) -> Option<i64> {
    body.try_get_i64().ok()
}

fn get_count(body: &mut Bytes) -> Option<usize> {
    body.try_get_u32().ok().and_then(|count| usize::try_from(count).ok())
}

fn get_id(body: &mut Bytes) -> Option<EntryId> {
    Some(EntryId { index: Index(get_number(body)?), term: LeaderEpoch(body.try_get_i32().ok()?) })
}

fn get_segment_position(body: &mut Bytes) -> Option<SegmentPosition> {
    let segment = Index(get_number(body)?);
    let base_offset = Offset(get_i64(body)?);
    Some(SegmentPosition { segment, base_offset, position: Position(get_number(body)?) })
}

fn get_end(body: &mut Bytes) -> Option<Checkpoint> {
    let end = get_segment_position(body)?;
    let last = get_id(body)?;
    Some(Checkpoint { end, last, next_offset: Offset(get_i64(body)?), truncations: get_number(body)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A record had a good CRC and the largest 64-bit sequence number. Replay added one to it, and the overflow ended
    /// the startup. No journal writes such a number.
    #[test]
    fn record_with_an_impossible_number_is_invalid() {
        let good = Header { lap: u64::MAX, sequence: 12, needed_from: 10, next_lap: u64::MAX, newest_log: 3 };
        let read = |header, proven: &[(LogId, EntryId)]| {
            let (pieces, _) = encode(header, proven, &[]);
            decode(&Bytes::from(pieces.concat()), None).is_some()
        };
        let far = EntryId { index: Index(u64::MAX), term: LeaderEpoch(1) };
        assert!(read(good, &[]));
        assert!(!read(Header { sequence: u64::MAX, ..good }, &[]));
        assert!(!read(Header { newest_log: u64::MAX, ..good }, &[]));
        assert!(!read(good, &[(LogId(3), far)]));
    }

    #[test]
    fn checksums_that_were_computed_ahead_give_the_same_record() {
        let header = Header { lap: 11, sequence: 12, needed_from: 10, next_lap: 13, newest_log: 3 };
        let record = |runs: &[Run]| {
            let changes = runs.iter().cloned().map(Change::Append).collect();
            encode(header, &[], &[LogChanges { log: LogId(3), changes }]).0.concat()
        };
        let mut runs =
            [0, 1, 5000, 70_001].map(|length| Run { bytes: vec![vec![7; length].into(); 2], ..Run::default() });
        let expected = record(&runs);
        for number in 0..runs.len() {
            runs[number].compute_crc();
            assert_eq!(record(&runs), expected);
        }
    }

    #[test]
    fn record_round_trips_and_every_flipped_bit_is_found() {
        let place = SegmentPosition { segment: Index(7), base_offset: Offset(70), position: Position(700) };
        let id = EntryId { index: Index(9), term: LeaderEpoch(2) };
        let run = Run {
            start: place,
            first: Index(8),
            last: id,
            next_offset: Offset(80),
            truncations: 3,
            bytes: vec![Bytes::from_static(b"frame")],
            crc: None,
        };
        let changes = vec![
            Change::Append(run),
            Change::Truncate(Checkpoint { end: place, last: id, next_offset: Offset(70), truncations: 4 }),
            Change::Checkpoint(Checkpoint { end: place, last: id, next_offset: Offset(80), truncations: 4 }),
            Change::HardState(HardState { term: 2, vote: 1, commit: 8 }),
            Change::Drop,
            Change::DurableWatermark(id),
            Change::Damaged,
            Change::UnsyncedSince(Boot { id: [5; 16], device: 6 }),
            Change::Synced,
        ];
        let logs = vec![LogChanges { log: LogId(3), changes }];
        let header = Header { lap: 11, sequence: 12, needed_from: 10, next_lap: 13, newest_log: 3 };
        let (pieces, length) = encode(header, &[(LogId(3), id)], &logs);
        let bytes = Bytes::from(pieces.concat());
        assert_eq!(bytes.len() as u64, length);
        let record = decode(&bytes, Some(11)).expect("a record");
        let placed =
            record.change_ranges.iter().flat_map(|place| decode_changes(bytes.slice(place.clone())).expect("a change"));
        assert_eq!(placed.collect::<Vec<_>>(), logs[0].changes);
        let change_ranges = record.change_ranges.clone();
        assert_eq!(record, DecodedRecord { header, length, proven: vec![(LogId(3), id)], logs, change_ranges });
        assert_eq!(decode(&bytes, Some(10)), None, "another lap");
        let used = HEADER + 24 + 12 + 73;
        for position in 0..used {
            let mut bad = bytes.to_vec();
            if let Some(byte) = bad.get_mut(position) {
                *byte ^= 1;
            }
            assert_eq!(decode(&Bytes::from(bad), None), None, "byte {position}");
        }
    }
}
