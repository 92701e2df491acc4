//! Reads CSV, as people and spreadsheets save it, as JSON objects.
//!
//! A [`Plan`] says how to read a file. It comes from all of a regular file, or from the start of a pipe. What it cannot know for
//! sure is an error or a warning that names a flag.

mod amount;
mod cell;
mod columns;
mod dialect;
mod flags;
mod header;
mod notes;
mod number;
mod quotes;
mod rows;
mod schema;
mod survey;
mod tally;
#[cfg(test)]
mod tests;
mod totals;

use std::io::{BufRead, Cursor, Error, Read, Result};

use encoding_rs::{Encoding, UTF_8};
use highwater_common::record::CliRecord;
use highwater_common::wording::count;
use highwater_text::encoding::{Origin, decoded, detect};

use self::cell::{CellType, shown};
use self::columns::Columns;
pub(super) use self::dialect::SEPARATORS;
pub(crate) use self::flags::CsvFlags;
use self::rows::{Dialect, Rows};
pub(crate) use self::schema::SchemaTypes;
use self::survey::{Findings, Survey};
use self::totals::Totals;
use super::text::{self, is_line_end};

/// The number of bytes at the start of the input from which the CSV dialect is detected. For a pipe, everything else is
/// detected from them too.
const HEAD_BYTES: u64 = 1 << 20;

/// A function that opens the input from its start, and yields the same text on each call.
type Opener<'a> = dyn Fn() -> Result<Box<dyn BufRead + 'a>> + 'a;

/// The user's options for reading CSV files: the flags, and the types from the key and value schemas.
#[derive(Clone, Debug)]
pub(crate) struct CsvOptions {
    pub flags: CsvFlags,
    pub key_schema: Option<SchemaTypes>,
    pub value_schema: SchemaTypes,
}

pub(crate) struct Plan {
    encoding: &'static Encoding,
    /// The length of the leading `sep=` line for Excel, which is skipped.
    skipped_bytes: usize,
    dialect: Dialect,
    columns: Columns,
    longest_row_bytes: usize,
    findings: Findings,
    /// Whether the plan is based on all rows, rather than only on the start of a pipe.
    is_whole: bool,
}

pub(super) struct Table {
    rows: Rows<'static>,
    columns: Columns,
}

impl Plan {
    pub(super) fn of_file<'a>(open: &Opener<'a>, options: &'a CsvOptions) -> Result<Self> {
        Self::new(open, options, true)
    }

    /// Makes a plan from the first bytes of a pipe. Returns the plan and a reader that still yields all bytes of the
    /// pipe.
    pub(super) fn of_pipe(mut pipe: Box<dyn BufRead>, options: &CsvOptions) -> Result<(Self, Box<dyn BufRead>)> {
        let head = read_head(&mut pipe)?;
        if (head.len() as u64) < HEAD_BYTES {
            let plan = Self::new(&|| Ok(Box::new(&head[..])), options, true)?;
            return Ok((plan, Box::new(Cursor::new(head))));
        }
        let lines = &head[..head.iter().rposition(is_line_end).unwrap_or(head.len())];
        let plan = Self::new(&|| Ok(Box::new(lines)), options, false)?;
        Ok((plan, Box::new(Cursor::new(head).chain(pipe))))
    }

    fn new<'a>(open: &Opener<'a>, options: &'a CsvOptions, is_whole: bool) -> Result<Self> {
        let flags = &options.flags;
        let mut findings = Findings::default();
        let encoding = choose_encoding(open()?, flags, &mut findings)?;

        let head = read_head(&mut decoded(open()?, encoding))?;
        if matches!(head.trim_ascii_start(), [b'{', ..] | [b'[', b'{' | b'\r' | b'\n', ..]) {
            return Err(Error::other("it looks like JSON: leave out --input, or use --input array"));
        }
        let (named, skipped_bytes) = dialect::separator_line(&head).unzip();
        let skipped_bytes = skipped_bytes.unwrap_or(0);
        let mut dialect = dialect::detect(&head[skipped_bytes..], flags.separator.or(named), flags)?;
        dialect.is_spaced = quotes::has_spaced_cells(&head[skipped_bytes..], dialect.separator, dialect.header_row);
        if flags.header_row.is_none() && dialect.header_row > 1 {
            let rows = count(dialect.header_row - 1, "row");
            findings.detected.push(format!("skipped {rows} above the header (--header-row)"));
        }

        // The start of a pipe does not end with notes.
        let footer_rows = if is_whole { dialect.footer_rows } else { dialect.footer_rows.or(Some(0)) };
        let mut rows = Rows::open(open_text(open()?, encoding, skipped_bytes)?, Dialect { footer_rows, ..dialect })?;
        rows.totals = is_whole.then(Totals::default);
        let mut survey = Survey::new(rows, options)?;
        match survey.read() {
            // The start of a pipe may end within quotes.
            Err(error) if !is_whole && error.kind() == std::io::ErrorKind::UnexpectedEof => {}
            read => read?,
        }
        let columns = survey.columns(dialect.separator, &mut findings)?;
        Ok(Self {
            encoding,
            skipped_bytes,
            dialect,
            columns,
            longest_row_bytes: survey.longest_row_bytes,
            findings,
            is_whole,
        })
    }

    /// Returns one line with what was detected and skipped, and the warnings. With `is_quiet`, a separator alone gets no line.
    pub(crate) fn messages(&self, is_quiet: bool) -> Vec<String> {
        let mut parts = self.findings.detected.clone();
        if !is_quiet || !parts.is_empty() {
            let separator = char::from(self.dialect.separator);
            if self.skipped_bytes > 0 {
                parts.insert(0, format!("skipped the line sep=, and divided at {separator:?}"));
            } else if separator != ',' {
                parts.insert(0, format!("divided at {separator:?}"));
            }
        }
        let line = (!parts.is_empty()).then(|| parts.join("; "));
        line.into_iter().chain(self.findings.warnings.iter().cloned()).collect()
    }

    /// Returns the name and the type of each column.
    pub(crate) fn columns(&self) -> impl Iterator<Item = (&str, &'static str)> {
        self.columns.all.iter().map(|column| (column.name.as_str(), column.format.kind.name()))
    }

    /// Whether the scan of the file has already proved that every row converts to a record of at most `max_bytes`.
    pub(crate) fn proves_records(&self, max_bytes: usize) -> bool {
        /// The worst-case growth of a byte of a row: JSON escapes a control character as six bytes, and the key may
        /// contain it once more.
        const GROWTH: usize = 7;
        let Columns { all, timestamp, .. } = &self.columns;
        let may_fail = all.iter().any(|column| column.format.is_declared && column.format.kind != CellType::String);
        let label_bytes: usize = all.iter().map(|column| column.label.len() + GROWTH).sum();
        !may_fail && timestamp.is_none() && label_bytes + GROWTH * self.longest_row_bytes <= max_bytes
    }

    pub(super) fn open(&self, source: Box<dyn BufRead>) -> Result<Table> {
        let mut rows = Rows::open(open_text(source, self.encoding, self.skipped_bytes)?, self.dialect)?;
        rows.totals = (!self.is_whole).then(Totals::default);
        if rows.header.len() != self.columns.all.len() {
            return Err(Error::other("its header has changed meanwhile, or ends after the first MiB of a pipe"));
        }
        Ok(Table { rows, columns: self.columns.clone() })
    }
}

impl Table {
    pub(super) fn next(&mut self) -> Result<Option<CliRecord>> {
        if !self.rows.advance()? {
            return Ok(None);
        }
        self.columns.record(&self.rows.row, self.rows.number()).map(Some)
    }

    /// Returns the remarks about skipped or suspicious rows. Call it after the last row of a long pipe, whose plan
    /// could not include them because it saw only the start.
    pub(super) fn remarks(&self) -> Vec<String> {
        self.rows.remarks()
    }

    /// Returns the number of the last row, as a spreadsheet counts.
    pub(super) fn row_number(&self) -> u64 {
        self.rows.number()
    }
}

fn choose_encoding(mut source: impl BufRead, flags: &CsvFlags, findings: &mut Findings) -> Result<&'static Encoding> {
    let head = read_head(&mut source)?;
    let utf_16 = flags.encoding.filter(|named| named.name().starts_with("UTF-16"));
    if head.iter().take(4).any(|byte| *byte == 0) {
        let why =
            "it has zero bytes, as UTF-16 without a byte-order mark has: add --encoding utf-16le, or save it as UTF-8";
        return utf_16.ok_or_else(|| Error::other(why));
    }

    let sample = text::sample(head.chain(source))?;
    let detected = detect(&sample, Origin::Unknown);

    // The flag is for files that are not UTF-8. UTF-16 with a byte-order mark is UTF-8 by now.
    let is_converted = utf_16.is_some() && !head.contains(&0);
    let is_utf_8 = detected == UTF_8 && !sample.is_empty();
    if let Some(named) = flags.encoding
        && !is_converted
        && !is_utf_8
    {
        return Ok(named);
    }

    if detected != UTF_8 {
        findings.detected.push(format!("read {}, as in {} (--encoding)", detected.name(), example(&sample, detected)));
    }
    Ok(detected)
}

/// Quotes the first word of a sample that has more than ASCII, so that the user can check a detected encoding.
fn example(sample: &[u8], encoding: &'static Encoding) -> String {
    let (text, _) = encoding.decode_without_bom_handling(sample);
    let mut words = text.split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric());
    shown(words.find(|word| !word.is_ascii()).unwrap_or_default())
}

fn read_head(source: &mut dyn BufRead) -> Result<Vec<u8>> {
    let mut head = Vec::new();
    while (head.len() as u64) < HEAD_BYTES {
        let bytes = source.fill_buf()?;
        let count = bytes.len();
        if count == 0 {
            break;
        }
        head.extend_from_slice(bytes);
        source.consume(count);
    }
    Ok(head)
}

fn open_text<'a>(
    source: Box<dyn BufRead + 'a>,
    encoding: &'static Encoding,
    skipped_bytes: usize,
) -> Result<Box<dyn BufRead + 'a>> {
    let mut text = decoded(source, encoding);
    for byte in text.by_ref().bytes().take(skipped_bytes) {
        byte?;
    }
    Ok(text)
}
