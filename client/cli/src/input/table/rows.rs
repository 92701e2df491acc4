//! The rows below the header, each with as many cells as that has.

use std::io::{BufRead, Error, Result};

use csv::{ErrorKind, ReaderBuilder, StringRecord};

use super::quotes::StrictQuotes;

/// Ctrl-Z, with which old programs end a file.
const END_OF_FILE: &str = "\u{1a}";

/// Where the cells of a file are.
#[derive(Clone, Copy)]
pub(super) struct Dialect {
    pub separator: u8,
    /// Counted from 1, or 0 for a file without a header.
    pub header_row: u64,
    pub pads_rows: bool,
}

pub(super) struct Rows<'a> {
    reader: csv::Reader<StrictQuotes<'a>>,
    dialect: Dialect,
    /// Without a header, it has an empty name for each cell of the first row.
    pub header: StringRecord,
    /// The row that [`Rows::advance`] has read.
    pub row: StringRecord,
    /// Whether `row` was read ahead.
    is_ahead: bool,
    /// The skipped rows that had only separators.
    pub empty_rows: u64,
}

pub(super) fn reader<'a>(source: Box<dyn BufRead + 'a>, separator: u8) -> csv::Reader<StrictQuotes<'a>> {
    let checked = StrictQuotes::new(source, separator);
    ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(checked)
}

impl<'a> Rows<'a> {
    pub(super) fn open(source: Box<dyn BufRead + 'a>, dialect: Dialect) -> Result<Self> {
        let mut rows = Self {
            reader: reader(source, dialect.separator),
            dialect,
            header: StringRecord::new(),
            row: StringRecord::new(),
            is_ahead: false,
            empty_rows: 0,
        };
        if dialect.header_row == 0 {
            rows.is_ahead = rows.read_filled()?;
            rows.header = rows.row.iter().map(|_| "").collect();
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
        rows.header = rows.row.clone();
        Ok(rows)
    }

    /// Returns the number of the last row.
    pub(super) fn number(&self) -> u64 {
        self.reader.position().record()
    }

    /// Reads the next row, and returns whether there is one.
    pub(super) fn advance(&mut self) -> Result<bool> {
        if !std::mem::take(&mut self.is_ahead) && !self.read_filled()? {
            return Ok(false);
        }
        if self.row.len() != self.header.len() {
            self.fit_to_header()?;
        }
        if self.repeats_header() {
            let number = self.number();
            return Err(Error::other(format!(
                "row {number} repeats the header: name each of the joined files on its own, or add --header-row 0 if there is none"
            )));
        }
        Ok(true)
    }

    /// Each of several joined files may have a byte-order mark.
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
            "row {} has {cells} cells, and the header has {width}: correct it, {padding}or name another --separator or --header-row",
            self.number()
        )))
    }

    fn read_filled(&mut self) -> Result<bool> {
        while self.read()? {
            if !matches!(self.row.as_slice().trim_start(), "" | END_OF_FILE) {
                return Ok(true);
            }
            self.empty_rows += u64::from(self.row.len() > 1);
        }
        Ok(false)
    }

    fn read(&mut self) -> Result<bool> {
        self.reader.read_record(&mut self.row).map_err(|error| match error.kind() {
            ErrorKind::Utf8 { .. } => {
                Error::other(format!("row {} is not UTF-8: name its --encoding, such as windows-1252", self.number()))
            }
            ErrorKind::Io(cause) => Error::new(cause.kind(), cause.to_string()),
            _ => Error::other(error.to_string()),
        })
    }
}
