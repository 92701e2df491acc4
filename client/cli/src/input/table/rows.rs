//! The rows between the header and any notes, each with as many cells as the header has.

use std::collections::VecDeque;
use std::io::{BufRead, Error, Result};

use csv::{ErrorKind, ReaderBuilder, StringRecord};
use highwater_common::wording::count;

use super::cell::shown;
use super::notes::{self, Habits, MAX_NOTES};
use super::quotes::StrictQuotes;
use super::totals::Totals;

/// Ctrl-Z, with which old programs end a file.
const END_OF_FILE: &str = "\u{1a}";

/// The layout of a CSV file: its separator, its header row and its footer.
#[derive(Clone, Copy)]
pub(super) struct Dialect {
    pub separator: u8,
    /// Whether the separator includes the spaces after it.
    pub is_spaced: bool,
    /// The number of the header row, counted from 1, or 0 for a file without a header.
    pub header_row: u64,
    /// The number of rows to skip at the end. With `None`, footnote rows are detected and skipped.
    pub footer_rows: Option<u8>,
    pub pads_rows: bool,
}

pub(super) struct Rows<'a> {
    reader: csv::Reader<StrictQuotes<'a>>,
    dialect: Dialect,
    /// The header row. For a file without a header, it has an empty name for each cell of the first row.
    pub header: StringRecord,
    /// The row that [`Rows::advance`] has read.
    pub row: StringRecord,
    number: u64,
    /// The rows that were read ahead, with their numbers. At the end, these are the skipped ones.
    ahead: VecDeque<(u64, StringRecord)>,
    /// A reusable buffer for the next row that is read ahead.
    spare: StringRecord,
    habits: Habits,
    /// The detector for rows of totals. It is set only for a pass whose remarks are shown.
    pub totals: Option<Totals>,
    /// The skipped rows that had only separators.
    pub empty_rows: u64,
}

pub(super) fn reader<'a>(
    source: Box<dyn BufRead + 'a>,
    separator: u8,
    is_spaced: bool,
) -> csv::Reader<StrictQuotes<'a>> {
    let checked = StrictQuotes::new(source, separator, is_spaced);
    ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(checked)
}

impl<'a> Rows<'a> {
    pub(super) fn open(source: Box<dyn BufRead + 'a>, dialect: Dialect) -> Result<Self> {
        let mut rows = Self {
            reader: reader(source, dialect.separator, dialect.is_spaced),
            dialect,
            header: StringRecord::new(),
            row: StringRecord::new(),
            number: 0,
            ahead: VecDeque::new(),
            spare: StringRecord::new(),
            habits: Habits::default(),
            totals: None,
            empty_rows: 0,
        };
        if dialect.header_row == 0 {
            rows.header = rows.peek(0)?.into_iter().flatten().map(|_| "").collect();
            return Ok(rows);
        }

        for _ in 0..dialect.header_row {
            if !rows.read()? {
                return Err(Error::other(format!(
                    "it ends before row {}: name another --header-row",
                    dialect.header_row
                )));
            }
        }
        rows.header = rows.spare.clone();
        Ok(rows)
    }

    pub(super) fn header_row(&self) -> u64 {
        self.dialect.header_row
    }

    /// Returns the number of the last row.
    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Reads the next row, and returns whether there is one.
    pub(super) fn advance(&mut self) -> Result<bool> {
        if self.has_ended()? {
            return Ok(false);
        }
        let (number, row) = self.ahead.pop_front().expect("a row was read ahead");
        self.number = number;
        self.spare = std::mem::replace(&mut self.row, row);

        if self.row.len() != self.header.len() {
            self.fit_to_header()?;
        }
        if self.repeats_header() {
            return Err(Error::other(format!(
                "row {number} repeats the header: name each of the joined files on its own, or add --header-row 0 if there is none"
            )));
        }

        self.habits.add(&self.row, number);
        if let Some(totals) = &mut self.totals {
            totals.add(&self.row, number);
        }
        Ok(true)
    }

    /// Returns remarks on the rows that were skipped as footnotes, and on rows that may not be data. Call it after the
    /// last row.
    pub(super) fn remarks(&self) -> Vec<String> {
        let Some(totals) = &self.totals else { return Vec::new() };
        let mut remarks = Vec::new();
        if self.dialect.footer_rows.is_none() {
            if let Some((number, row)) = self.ahead.front() {
                let first = shown(notes::filled(row).next().unwrap_or_default());
                let rows = count(self.ahead.len(), "row");
                remarks.push(format!(
                    "skipped {rows} of notes below the table, from {first} in row {number} on (--footer-rows)"
                ));
            }
            remarks.extend(self.habits.warning());
        }
        remarks.extend(totals.warning());
        remarks
    }

    /// Whether all rows that are left are to be skipped.
    fn has_ended(&mut self) -> Result<bool> {
        if let Some(skipped) = self.dialect.footer_rows {
            return Ok(self.peek(skipped.into())?.is_none());
        }

        self.peek(0)?;
        let width = self.header.len();
        let Some((number, next)) = self.ahead.front() else { return Ok(true) };
        if !self.habits.may_begin_notes(next, *number, width) {
            return Ok(false);
        }
        for distance in 1..=MAX_NOTES {
            match self.peek(distance)? {
                None => return self.check_notes().map(|()| true),
                Some(row) if notes::may_continue(row, width) => {}
                Some(_) => break,
            }
        }
        Ok(false)
    }

    /// Fails if any of the rows that are left may be data. Spreadsheets pad a note to the width of the table, so that it
    /// looks like a row with empty cells. It then needs an empty row above it.
    fn check_notes(&self) -> Result<()> {
        let (number, row) = self.ahead.front().expect("a row was read ahead");
        let width = self.header.len();
        let is_set_apart = self.habits.follows_unusual_gap(*number);
        let fits_table = |row: &StringRecord| !is_set_apart && (row.len() == width || self.dialect.pads_rows);
        if self.ahead.iter().all(|(_, row)| notes::reads_as_note(row) && !fits_table(row)) {
            return Ok(());
        }

        let first = shown(notes::filled(row).next().unwrap_or_default());
        let rows = self.ahead.len();
        Err(Error::other(format!(
            "{first} in row {number} may be data, or a note below the table: skip the last {} with --footer-rows {rows}, \
             or send all with --footer-rows 0",
            count(rows, "row")
        )))
    }

    /// Whether the current row repeats the header, as in concatenated files. Byte-order marks are ignored, because each
    /// of those files may begin with one.
    fn repeats_header(&self) -> bool {
        let cells = self.row.iter().map(|cell| cell.trim_start_matches('\u{feff}'));
        self.header.len() > 1 && cells.eq(&self.header)
    }

    fn fit_to_header(&mut self) -> Result<()> {
        let cells = self.row.len();
        let width = self.header.len();
        let lacks_only_unnamed = self.dialect.header_row > 0 && cells + 1 == width && self.header[cells].is_empty();
        if cells < width && (self.dialect.pads_rows || lacks_only_unnamed) {
            self.row.extend(std::iter::repeat_n("", width - cells));
            return Ok(());
        }
        // A surplus cell that is empty may come from a separator without quotes, too, so only the flag allows it.
        let has_empty_end = self.row.iter().skip(width).all(|cell| cell.trim().is_empty());
        if has_empty_end && self.dialect.pads_rows {
            self.row.truncate(width);
            return Ok(());
        }

        let padding = if has_empty_end { "add --pad-rows if only empty cells at its end differ, " } else { "" };
        Err(Error::other(format!(
            "row {} has {cells} cells, and the header has {width}: correct it, {padding}or name another --separator or --header-row. \
             If it is a note below the table, add --footer-rows",
            self.number()
        )))
    }

    /// Returns an upcoming non-empty row without consuming it. A `distance` of 0 is the next one.
    fn peek(&mut self, distance: usize) -> Result<Option<&StringRecord>> {
        while self.ahead.len() <= distance && self.read()? {
            if matches!(self.spare.as_slice().trim_start(), "" | END_OF_FILE) {
                self.empty_rows += u64::from(self.spare.len() > 1);
            } else {
                self.ahead.push_back((self.reader.position().record(), std::mem::take(&mut self.spare)));
            }
        }
        Ok(self.ahead.get(distance).map(|(_, row)| row))
    }

    fn read(&mut self) -> Result<bool> {
        self.reader.read_record(&mut self.spare).map_err(|error| match error.kind() {
            ErrorKind::Utf8 { .. } => {
                let number = self.reader.position().record();
                Error::other(format!("row {number} is not UTF-8: correct it, or name the --encoding of the file"))
            }
            ErrorKind::Io(cause) => Error::new(cause.kind(), cause.to_string()),
            _ => Error::other(error.to_string()),
        })
    }
}
