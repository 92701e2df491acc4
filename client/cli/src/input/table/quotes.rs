//! Checks the quotes of CSV on its way to the parser, which takes any, and would make one cell of all rows after a stray one.
//!
//! It also drops the spaces around quotes, and gives each empty line a cell, so that the parser counts rows as a spreadsheet does.

use std::io::{BufRead, Error, ErrorKind, Read, Result};

use crate::input::text::is_line_end;

const MAX_ROW_BYTES: usize = 16 << 20;
const MAX_CELLS: usize = 20_000;
/// The most bytes that are checked at a time.
const STEP_BYTES: usize = 64 << 10;

pub(super) struct StrictQuotes<'a> {
    source: Box<dyn BufRead + 'a>,
    checker: Checker,
    /// The bytes of the checker's output that were read.
    consumed: usize,
}

struct Checker {
    separator: u8,
    state: QuoteState,
    line: u64,
    row_bytes: usize,
    row_cells: usize,
    /// Number of spaces at the start of a cell that are held back until it is clear that no quote follows.
    spaces: usize,
    is_after_cr: bool,
    is_after_separator: bool,
    /// Whether the spaces after a separator belong to that separator.
    drops_spaces: bool,
    /// The separators that a space follows, less those that an unquoted cell follows directly. `None` before the first of either.
    spaced_surplus: Option<i64>,
    output: Vec<u8>,
}

#[derive(Clone, Copy)]
enum QuoteState {
    CellStart,
    Plain,
    Quoted,
    AfterQuote,
    SpacesAfterQuote,
    /// After a mistake, which this describes.
    Wrong(&'static str),
}

impl<'a> StrictQuotes<'a> {
    pub(super) fn new(source: Box<dyn BufRead + 'a>, separator: u8, drops_spaces: bool) -> Self {
        Self { source, checker: Checker::new(separator, drops_spaces), consumed: 0 }
    }
}

/// Whether, from this line on, a space follows a separator at least as often as an unquoted cell does.
pub(super) fn has_spaced_cells(head: &[u8], separator: u8, first_line: u64) -> bool {
    let mut checker = Checker::new(separator, false);
    // The survey of the rows reports any mistake.
    for line in head.split_inclusive(is_line_end) {
        if checker.line <= first_line {
            checker.spaced_surplus = None;
        }
        checker.check(line);
    }
    checker.spaced_surplus.is_some_and(|surplus| surplus >= 0)
}

impl Read for StrictQuotes<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let checker = &mut self.checker;
        while self.consumed == checker.output.len() {
            // The rows before a mistake count. Its own row stays unfinished.
            if let QuoteState::Wrong(why) = checker.state {
                return Err(Error::other(format!("in line {}, {why}", checker.line)));
            }
            self.consumed = 0;
            checker.output.clear();

            let bytes = self.source.fill_buf()?;
            let count = bytes.len().min(STEP_BYTES);
            if count == 0 {
                checker.finish()?;
                break;
            }
            checker.check(&bytes[..count]);
            self.source.consume(count);
        }
        let count = (&checker.output[self.consumed..]).read(buffer)?;
        self.consumed += count;
        Ok(count)
    }
}

impl Checker {
    fn new(separator: u8, drops_spaces: bool) -> Self {
        Self {
            separator,
            state: QuoteState::CellStart,
            line: 1,
            row_bytes: 0,
            row_cells: 1,
            spaces: 0,
            is_after_cr: false,
            is_after_separator: false,
            drops_spaces,
            spaced_surplus: None,
            output: Vec::new(),
        }
    }

    fn check(&mut self, mut bytes: &[u8]) {
        while let [byte, rest @ ..] = bytes {
            self.state = self.advance(*byte);
            self.is_after_cr = *byte == b'\r';
            bytes = match self.state {
                QuoteState::Wrong(_) => return,
                QuoteState::Plain => self.copy_until(self.separator, rest),
                QuoteState::Quoted => self.copy_until(b'"', rest),
                _ => rest,
            };
        }
    }

    /// Copies the text of a cell up to this byte or the end of its line, and returns the rest.
    fn copy_until<'a>(&mut self, end: u8, bytes: &'a [u8]) -> &'a [u8] {
        let count = bytes.iter().position(|byte| *byte == end || matches!(byte, b'\r' | b'\n'));
        let (text, rest) = bytes.split_at(count.unwrap_or(bytes.len()));
        self.output.extend_from_slice(text);
        self.row_bytes += text.len();
        rest
    }

    fn advance(&mut self, byte: u8) -> QuoteState {
        if self.row_bytes > MAX_ROW_BYTES {
            return QuoteState::Wrong("a row is longer than 16 MiB: look for a quote that is not closed");
        }
        if self.row_cells > MAX_CELLS {
            return QuoteState::Wrong("a row has more than 20,000 cells: name another --separator");
        }
        let ends_line = byte == b'\r' || (byte == b'\n' && !self.is_after_cr);
        self.line += u64::from(ends_line);
        self.row_bytes += 1;

        if std::mem::take(&mut self.is_after_separator) && byte != self.separator {
            match byte {
                b' ' if self.drops_spaces => {
                    self.is_after_separator = true;
                    return QuoteState::CellStart;
                }
                b'"' | b'\r' | b'\n' => {}
                b' ' => *self.spaced_surplus.get_or_insert(0) += 1,
                _ => *self.spaced_surplus.get_or_insert(0) -= 1,
            }
        }

        let state = match (self.state, byte) {
            (QuoteState::Quoted, b'"') => QuoteState::AfterQuote,
            (QuoteState::Quoted, _) | (QuoteState::CellStart | QuoteState::AfterQuote, b'"') => {
                self.spaces = 0;
                QuoteState::Quoted
            }
            (_, b'\r' | b'\n') => {
                if ends_line && self.row_bytes == 1 {
                    self.output.extend_from_slice(b"\"\"");
                }
                self.row_bytes = 0;
                self.row_cells = 1;
                QuoteState::CellStart
            }
            _ if byte == self.separator => {
                self.row_cells += 1;
                self.is_after_separator = true;
                QuoteState::CellStart
            }
            (QuoteState::CellStart, b' ') => {
                self.spaces += 1;
                return QuoteState::CellStart;
            }
            (QuoteState::AfterQuote | QuoteState::SpacesAfterQuote, b' ') => return QuoteState::SpacesAfterQuote,
            (QuoteState::AfterQuote | QuoteState::SpacesAfterQuote, _) => {
                return QuoteState::Wrong(
                    "text follows a closing quote: write a quote within a cell twice, or name another --separator",
                );
            }
            _ => QuoteState::Plain,
        };
        self.write_spaces();
        self.output.push(byte);
        state
    }

    fn finish(&mut self) -> Result<()> {
        if let QuoteState::Quoted = self.state {
            let why = "the file ends within quotes: look for a quote that is not closed";
            return Err(Error::new(ErrorKind::UnexpectedEof, why));
        }
        self.write_spaces();
        Ok(())
    }

    fn write_spaces(&mut self) {
        if self.spaces > 0 {
            self.output.extend(std::iter::repeat_n(b' ', self.spaces));
            self.spaces = 0;
        }
    }
}
