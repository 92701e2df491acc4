//! The index file of a segment.
//!
//! An index is too large to read and verify whole for one lookup. So it consists of pages of 4 KiB, each with a CRC-32
//! in its last 4 bytes, and a lookup verifies only the pages that it uses.
//!
//! ```text
//! page 0    "HWIX", version (3) u8, 3 bytes zero, segment bytes u64, first index u64, next index u64, base offset i64,
//!           next offset i64, highest timestamp i64, rows u32, internal frames u32, terms u32, bytes read for timestamps u64,
//!           highest timestamp claimed after them i64, aborted transactions u32
//! rows      127 per page, 32 bytes each: position u64, offset i64, Raft index u64, highest timestamp before it i64
//! internal  340 per page, 12 bytes each: position u64, length u32
//! terms     204 per page, 20 bytes each: term i32, first index u64, first offset i64
//! aborted   127 per page, 32 bytes each: producer id i64, first offset i64, offset of the marker i64, last stable offset
//!           after it i64
//! ```
//!
//! Version 1 has no fields after the number of terms. Its timestamps are those that batch headers claim. An index without
//! aborted transactions has version 2, which older releases can read.
//!
//! Opening a file reads only its header. A file with a damaged page, or one that does not match its segment, is rebuilt
//! from the segment.
//!
//! Invariant: the file holds nothing that cannot be rebuilt from its segment, so it needs no fsync.

use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use highwater_protocol::ids::{Index, LeaderEpoch, Offset};

use super::aborted::{ABORTED_BYTES, AbortedTransaction};
use super::pages::{PAGE, Pages, put_page};
use super::row::{InternalFrame, ROW_BYTES, Row, SegmentRows};
use crate::disk::map::Map;
use crate::disk::{Disk, OpenMode, remove_if_there};
use crate::error::{Context, StorageError};
use crate::terms::TermStart;

const MAGIC: &[u8; 4] = b"HWIX";
const VERSION: u8 = 3;
/// The index file version that has no section for aborted transactions. It is still written for segments without any.
const VERSION_WITHOUT_ABORTED: u8 = 2;
/// The index file version whose timestamps are taken from batch headers, without checking the records.
const VERSION_WITH_CLAIMS: u8 = 1;
/// How many pages next to the last result a search tries before it falls back to binary search. Consumers move by about
/// two pages with each fetch.
const NEAR_PAGES: usize = 4;

const _: () = assert!(
    Row::PER_PAGE == 127
        && InternalFrame::PER_PAGE == 340
        && TermStart::PER_PAGE == 204
        && AbortedTransaction::PER_PAGE == 127,
    "these numbers are part of the format"
);

/// The description of a segment in the header of its index file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Summary {
    pub(crate) bytes: u64,
    pub(crate) first_index: Index,
    pub(crate) next_index: Index,
    pub(crate) base_offset: Offset,
    pub(crate) next_offset: Offset,
    pub(crate) timestamps: IndexTimestamps,
    /// Number of aborted transactions.
    pub(crate) aborted: usize,
}

/// Known timestamps of a segment. `i64::MIN` stands for none.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct IndexTimestamps {
    /// The number of segment bytes whose records were read to find their timestamps.
    pub(crate) read_to: u64,
    /// The highest timestamp among the records that were read.
    pub(crate) max: i64,
    /// The highest timestamp in the headers of batches whose records were not read yet.
    pub(crate) max_claimed: i64,
}

impl Summary {
    /// Whether these values are possible. A CRC only proves that a page is as it was written.
    pub(crate) fn is_plausible(&self) -> bool {
        self.bytes > 0
            && self.first_index < self.next_index
            && self.next_index.0 < 1 << 63
            && self.base_offset <= self.next_offset
    }
}

/// An index file whose header was read.
pub(crate) struct IndexFile {
    pub(crate) summary: Summary,
    path: PathBuf,
    pages: Pages,
    rows: Section<Row>,
    internal: Section<InternalFrame>,
    terms: Section<TermStart>,
    aborted: Section<AbortedTransaction>,
}

/// The range of pages in an index file that holds one kind of item, such as rows or aborted transactions.
struct Section<T> {
    first_page: usize,
    count: usize,
    /// The page at which the last search ended, counted from the first one.
    searched: AtomicUsize,
    item: PhantomData<T>,
}

/// An element of a section of an index file: a row, an internal frame, an aborted transaction or a term.
trait Item: Copy {
    const BYTES: usize;
    /// How many items fit into a page. Its last 4 bytes are the CRC, and the 4 before them are unused.
    const PER_PAGE: usize = (PAGE - 8) / Self::BYTES;

    fn get(bytes: &[u8]) -> Self;
    fn put(&self, page: &mut BytesMut);
}

impl IndexFile {
    /// Opens a file and reads its header, or returns what is wrong with it.
    pub(crate) fn open(disk: &dyn Disk, path: &Path) -> Result<Self, StorageError> {
        let file = disk.open(path, OpenMode::Read).context("open", path)?;
        let length = file.length().context("get the length of", path)?;
        let length = usize::try_from(length).map_err(|_| StorageError::corrupt(path, 0, "the file is too long"))?;
        Self::read_header(path, Pages::Open(file), length)
    }

    /// An index that was rebuilt, from the bytes of [`encode`].
    pub(crate) fn in_memory(path: &Path, bytes: Bytes) -> Result<Self, StorageError> {
        let length = bytes.len();
        Self::read_header(path, Pages::Memory(bytes), length)
    }

    /// Memory-maps the index file and closes its descriptor. If mapping is not possible, the file stays open.
    pub(crate) fn mapped(mut self) -> Self {
        if let Pages::Open(file) = &self.pages
            && let Some(Ok(map)) = file.descriptor().map(|file| Map::new(file, self.aborted.end_page() * PAGE))
        {
            self.pages = Pages::Mapped(map);
        }
        self
    }

    pub(crate) fn is_rebuilt(&self) -> bool {
        matches!(self.pages, Pages::Memory(_))
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(crate) fn internal_count(&self) -> usize {
        self.internal.count
    }

    /// Checks every page.
    pub(crate) fn check(&self) -> Result<(), StorageError> {
        (0..self.aborted.end_page()).try_for_each(|number| self.pages.read(&self.path, number).map(drop))
    }

    pub(crate) fn read_terms(&self) -> Result<Vec<TermStart>, StorageError> {
        self.read_all(&self.terms)
    }

    /// Reads all rows, internal frames and aborted transactions.
    pub(crate) fn read_rows(&self) -> Result<SegmentRows, StorageError> {
        Ok(SegmentRows {
            rows: self.read_all(&self.rows)?,
            internal: self.read_all(&self.internal)?,
            aborted: self.read_all(&self.aborted)?,
        })
    }

    /// Returns the last row for which `is_before` holds. It must hold for all rows up to that one and for none after
    /// it.
    pub(crate) fn row_before(&self, is_before: impl Fn(&Row) -> bool) -> Result<Option<Row>, StorageError> {
        Ok(self.search(&self.rows, is_before)?.map(|(_, row)| row))
    }

    /// Returns the first timestamp that the rows show, which is the highest one in about the first 4 KiB of records.
    pub(crate) fn first_timestamp(&self) -> Result<Option<i64>, StorageError> {
        let before = self.search(&self.rows, |row| row.max_timestamp_before < 0)?;
        let mut first = None;
        self.visit(&self.rows, before.map_or(0, |(item_number, _)| item_number + 1), &mut |row| {
            first = Some(row.max_timestamp_before);
            false
        })?;
        Ok(first)
    }

    /// Visits the internal frames at or after a position, until `visit` returns `false`. Returns whether it reached the
    /// end.
    pub(crate) fn visit_internal(
        &self,
        from: u64,
        visit: &mut dyn FnMut(InternalFrame) -> bool,
    ) -> Result<bool, StorageError> {
        let before = self.search(&self.internal, |frame| frame.position < from)?;
        self.visit(&self.internal, before.map_or(0, |(item_number, _)| item_number + 1), visit)
    }

    /// Visits the aborted transactions whose markers are at or after `from`, until `visit` returns `false`. Returns
    /// whether the visit reached the end.
    pub(crate) fn visit_aborted(
        &self,
        from: Offset,
        visit: &mut dyn FnMut(AbortedTransaction) -> bool,
    ) -> Result<bool, StorageError> {
        let before = self.search(&self.aborted, |aborted| aborted.marker < from)?;
        self.visit(&self.aborted, before.map_or(0, |(item_number, _)| item_number + 1), visit)
    }

    fn read_header(path: &Path, pages: Pages, length: usize) -> Result<Self, StorageError> {
        let corrupt = |position: usize, reason: &str| StorageError::corrupt(path, position as u64, reason);
        if length == 0 {
            return Err(corrupt(0, "the file is empty"));
        }
        if !length.is_multiple_of(PAGE) {
            return Err(corrupt(length - length % PAGE, "the last page is incomplete"));
        }
        let page = pages.read(path, 0)?;
        if !page.starts_with(MAGIC) {
            return Err(corrupt(0, "not an index"));
        }
        let version = page[4];
        if !(VERSION_WITH_CLAIMS..=VERSION).contains(&version) {
            return Err(StorageError::UnknownFormat { path: path.to_owned(), found: version, known: VERSION });
        }

        let mut header = &page[8..];
        let mut summary = Summary {
            bytes: header.get_u64(),
            first_index: Index(header.get_u64()),
            next_index: Index(header.get_u64()),
            base_offset: Offset(header.get_i64()),
            next_offset: Offset(header.get_i64()),
            timestamps: IndexTimestamps { read_to: 0, max: header.get_i64(), max_claimed: i64::MIN },
            aborted: 0,
        };
        let rows = Section::new(1, header.get_u32() as usize);
        let internal = Section::new(rows.end_page(), header.get_u32() as usize);
        let terms = Section::new(internal.end_page(), header.get_u32() as usize);
        if version == VERSION_WITH_CLAIMS {
            std::mem::swap(&mut summary.timestamps.max, &mut summary.timestamps.max_claimed);
        } else {
            summary.timestamps.read_to = header.get_u64();
            summary.timestamps.max_claimed = header.get_i64();
            summary.aborted = header.get_u32() as usize;
        }
        let aborted = Section::new(terms.end_page(), summary.aborted);
        if aborted.end_page() != length / PAGE {
            return Err(corrupt(0, "the header does not match the number of pages"));
        }
        Ok(Self { summary, path: path.to_owned(), pages, rows, internal, terms, aborted })
    }

    /// Returns the last item for which `is_before` holds, with its number in the section.
    fn search<T: Item>(
        &self,
        section: &Section<T>,
        is_before: impl Fn(&T) -> bool,
    ) -> Result<Option<(usize, T)>, StorageError> {
        let mut low = 0;
        let mut high = section.count.div_ceil(T::PER_PAGE);
        let mut number = section.searched.load(Ordering::Relaxed);
        let mut tried = 0;
        let mut found = None;
        while low < high {
            number = if tried < NEAR_PAGES { number.clamp(low, high - 1) } else { low + (high - low) / 2 };
            tried += 1;
            let page = self.pages.read(&self.path, section.first_page + number)?;
            let item = |item_number: usize| T::get(&page[item_number * T::BYTES..][..T::BYTES]);
            let count = section.count_in(number);
            let before = partition_point(count, |item_number| is_before(&item(item_number)));
            if before == 0 {
                high = number;
                continue;
            }
            found = Some((number * T::PER_PAGE + before - 1, item(before - 1)));
            low = if before < count { high } else { number + 1 };
        }
        section.searched.store(number, Ordering::Relaxed);
        Ok(found)
    }

    /// Visits the items of a section from a given one on, until `visit` returns `false`. Returns whether it reached the
    /// end.
    fn visit<T: Item>(
        &self,
        section: &Section<T>,
        mut item_number: usize,
        visit: &mut dyn FnMut(T) -> bool,
    ) -> Result<bool, StorageError> {
        while item_number < section.count {
            let number = item_number / T::PER_PAGE;
            let page = self.pages.read(&self.path, section.first_page + number)?;
            let mut items = page.chunks_exact(T::BYTES).take(section.count_in(number)).skip(item_number % T::PER_PAGE);
            if !items.all(|bytes| visit(T::get(bytes))) {
                return Ok(false);
            }
            item_number = (number + 1) * T::PER_PAGE;
        }
        Ok(true)
    }

    fn read_all<T: Item>(&self, section: &Section<T>) -> Result<Vec<T>, StorageError> {
        let mut items = Vec::new();
        self.visit(section, 0, &mut |item| {
            items.push(item);
            true
        })?;
        Ok(items)
    }
}

impl<T: Item> Section<T> {
    fn new(first_page: usize, count: usize) -> Self {
        Self { first_page, count, searched: AtomicUsize::new(0), item: PhantomData }
    }

    /// The number of the first page after this section.
    fn end_page(&self) -> usize {
        self.first_page + self.count.div_ceil(T::PER_PAGE)
    }

    /// How many items the page with this number holds.
    fn count_in(&self, number: usize) -> usize {
        (self.count - number * T::PER_PAGE).min(T::PER_PAGE)
    }
}

impl Item for Row {
    const BYTES: usize = ROW_BYTES;

    fn get(bytes: &[u8]) -> Self {
        Self::decode(bytes).expect("these are the bytes of a whole row")
    }

    fn put(&self, page: &mut BytesMut) {
        page.put_slice(&self.encode());
    }
}

impl Item for InternalFrame {
    const BYTES: usize = 12;

    fn get(mut bytes: &[u8]) -> Self {
        Self { position: bytes.get_u64(), length: bytes.get_u32() }
    }

    fn put(&self, page: &mut BytesMut) {
        page.put_u64(self.position);
        page.put_u32(self.length);
    }
}

impl Item for TermStart {
    const BYTES: usize = 20;

    fn get(mut bytes: &[u8]) -> Self {
        Self {
            epoch: LeaderEpoch(bytes.get_i32()),
            from_index: Index(bytes.get_u64()),
            from_offset: Offset(bytes.get_i64()),
        }
    }

    fn put(&self, page: &mut BytesMut) {
        page.put_i32(self.epoch.0);
        page.put_u64(self.from_index.0);
        page.put_i64(self.from_offset.0);
    }
}

impl Item for AbortedTransaction {
    const BYTES: usize = ABORTED_BYTES;

    fn get(bytes: &[u8]) -> Self {
        Self::decode(bytes).expect("these are the bytes of a whole transaction")
    }

    fn put(&self, page: &mut BytesMut) {
        page.put_slice(&self.encode());
    }
}

/// Encodes the index of the part of a segment that the summary describes.
pub(crate) fn encode(summary: &Summary, all: &SegmentRows, terms: &[TermStart]) -> Bytes {
    let rows = &all.rows[..all.rows.partition_point(|row| row.position < summary.bytes)];
    let internal = &all.internal[..all.internal.partition_point(|frame| frame.position < summary.bytes)];
    let terms = &terms[..terms.partition_point(|term| term.from_index < summary.next_index)];
    let aborted = &all.aborted[..summary.aborted];
    let version = if aborted.is_empty() { VERSION_WITHOUT_ABORTED } else { VERSION };
    let count = |items: usize| u32::try_from(items).expect("a segment has fewer frames than 2^32");

    let mut pages = BytesMut::new();
    put_page(&mut pages, |page| {
        page.put_slice(MAGIC);
        page.put_u32(u32::from(version) << 24);
        page.put_u64(summary.bytes);
        page.put_u64(summary.first_index.0);
        page.put_u64(summary.next_index.0);
        page.put_i64(summary.base_offset.0);
        page.put_i64(summary.next_offset.0);
        page.put_i64(summary.timestamps.max);
        for items in [rows.len(), internal.len(), terms.len()] {
            page.put_u32(count(items));
        }
        page.put_u64(summary.timestamps.read_to);
        page.put_i64(summary.timestamps.max_claimed);
        page.put_u32(count(aborted.len()));
    });
    put_section(&mut pages, rows);
    put_section(&mut pages, internal);
    put_section(&mut pages, terms);
    put_section(&mut pages, aborted);
    pages.freeze()
}

/// Writes an index file without syncing it. If a power cut tears the file, it is rebuilt. It is always a new file, so a
/// map of the old one stays as it is.
pub(crate) fn write(disk: &dyn Disk, path: &Path, pages: &[u8]) -> Result<(), StorageError> {
    remove_if_there(disk, path)?;
    let file = disk.open(path, OpenMode::CreateNew).context("create", path)?;
    file.write_at(&[pages], 0).context("write", path)
}

fn put_section<T: Item>(pages: &mut BytesMut, items: &[T]) {
    for items in items.chunks(T::PER_PAGE) {
        put_page(pages, |page| items.iter().for_each(|item| item.put(page)));
    }
}

/// Returns how many leading items satisfy a predicate, by binary search. None of the later items may satisfy it.
fn partition_point(count: usize, is_before: impl Fn(usize) -> bool) -> usize {
    let mut low = 0;
    let mut high = count;
    while low < high {
        let middle = low + (high - low) / 2;
        if is_before(middle) { low = middle + 1 } else { high = middle }
    }
    low
}
