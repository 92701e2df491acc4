//! Checks the quotes of CSV on its way to the parser, which takes any, and would make one cell of all rows after a stray one.

use std::io::{BufRead, Error, Read, Result};

const MAX_ROW_BYTES: usize = 16 << 20;

pub(super) struct StrictQuotes {
    source: Box<dyn BufRead>,
    separator: u8,
    state: QuoteState,
    line: u64,
    row_bytes: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum QuoteState {
    CellStart,
    /// The cell has only spaces so far.
    Spaces,
    Plain,
    Quoted,
    AfterQuote,
    /// After a mistake, which this describes.
    Wrong(&'static str),
}

impl StrictQuotes {
    pub(super) fn new(source: Box<dyn BufRead>, separator: u8) -> Self {
        Self { source, separator, state: QuoteState::CellStart, line: 1, row_bytes: 0 }
    }

    /// Returns whether the byte may stand here.
    fn advance(&mut self, byte: u8) -> bool {
        let ends_row = matches!(byte, b'\r' | b'\n') && self.state != QuoteState::Quoted;
        self.row_bytes = if ends_row { 0 } else { self.row_bytes + 1 };
        self.line += u64::from(byte == b'\n');
        self.state = match (self.state, byte) {
            _ if self.row_bytes > MAX_ROW_BYTES => {
                QuoteState::Wrong("a row is longer than 16 MiB: look for a quote that is not closed")
            }
            (QuoteState::Quoted, b'"') => QuoteState::AfterQuote,
            (QuoteState::Quoted, _) | (QuoteState::CellStart | QuoteState::AfterQuote, b'"') => QuoteState::Quoted,
            _ if ends_row || byte == self.separator => QuoteState::CellStart,
            (QuoteState::AfterQuote, _) => QuoteState::Wrong(
                "text follows a closing quote: write a quote within a cell twice, or name another --separator",
            ),
            (QuoteState::Spaces, b'"') => QuoteState::Wrong("a space stands before an opening quote: remove it"),
            (QuoteState::CellStart | QuoteState::Spaces, b' ') => QuoteState::Spaces,
            _ => QuoteState::Plain,
        };
        !matches!(self.state, QuoteState::Wrong(_))
    }
}

impl Read for StrictQuotes {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        if let QuoteState::Wrong(why) = self.state {
            return Err(Error::other(format!("in line {}, {why}", self.line)));
        }
        let count = self.source.read(buffer)?;
        if count == 0 && self.state == QuoteState::Quoted {
            return Err(Error::other("the file ends within quotes: look for a quote that is not closed"));
        }
        // The rows before a mistake count. Its own row stays unfinished, and the next call reports it.
        let mistake = buffer[..count].iter().position(|byte| !self.advance(*byte));
        match mistake {
            Some(0) => self.read(buffer),
            Some(before) => Ok(before),
            None => Ok(count),
        }
    }
}
