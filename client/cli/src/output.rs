//! Standard output holds only data. A command whose output is closed ends without an error.

use std::io::{IsTerminal, Write};

use highwater_common::json::sorted;
pub(crate) use highwater_text::terminal::{escaped, escaped_lines};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::Serialize;

use crate::failure::Failure;

/// The maximum number of characters of a record's text that a table cell shows.
pub(crate) const CELL_CHARACTERS: usize = 250;

/// Writes lines of text, without control characters. A name in them needs [`escaped`], or it could add a line.
pub(crate) fn line(text: &str) -> Result<(), Failure> {
    let mut bytes = escaped_lines(text).into_bytes();
    bytes.push(b'\n');
    write(&bytes)
}

/// Writes and flushes data as it is: records, and files for other programs.
pub(crate) fn write(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = std::io::stdout().lock();
    out.write_all(bytes)?;
    out.flush()?;
    Ok(())
}

/// Whether a person reads standard output.
pub(crate) fn is_terminal() -> bool {
    std::io::stdout().is_terminal()
}

/// Whether the reader of standard output has closed it. For a pipe this is known without a write.
pub(crate) fn is_closed() -> bool {
    let out = std::io::stdout();
    let mut polled = [PollFd::new(&out, PollFlags::empty())];
    let has_event = poll(&mut polled, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).is_ok_and(|count| count > 0);
    has_event && polled.iter().any(|fd| fd.revents().intersects(PollFlags::ERR | PollFlags::HUP))
}

/// Reports a change: with `--json` as an object, otherwise as a sentence on standard error.
pub(crate) fn changed(is_json: bool, object: &impl Serialize, sentence: &str) -> Result<(), Failure> {
    if is_json {
        return self::object(object);
    }
    eprintln!("{sentence}");
    Ok(())
}

/// Writes an object with sorted keys: on one line, or indented at a terminal.
pub(crate) fn object(object: &impl Serialize) -> Result<(), Failure> {
    let object = sorted(object);
    line(&if is_terminal() { format!("{object:#}") } else { object.to_string() })
}

/// Writes a table with a header.
pub(crate) fn table(names: &[&str], rows: &[Vec<String>]) -> Result<(), Failure> {
    line(&columns(names, rows))
}

/// Joins numbers with commas.
pub(crate) fn numbers(numbers: &[i32]) -> String {
    numbers.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Formats a number, or a dash if there is none.
pub(crate) fn or_dash(number: Option<i64>) -> String {
    number.map_or_else(|| "-".to_owned(), |number| number.to_string())
}

/// Formats milliseconds since the epoch as a time in UTC, to the second.
pub(crate) fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |time| format!("{time:.0}"))
}

/// Returns the first characters of a text, and an ellipsis if there are more.
pub(crate) fn shortened(text: &str, characters: usize) -> String {
    text.char_indices().nth(characters).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// Formats a table with a header.
pub(crate) fn columns(names: &[&str], rows: &[Vec<String>]) -> String {
    let rows: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(|cell| escaped(cell)).collect()).collect();
    let head: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let lines: Vec<&Vec<String>> = std::iter::once(&head).chain(&rows).collect();
    let mut widths = vec![0; names.len()];
    for line in &lines {
        for (width, cell) in widths.iter_mut().zip(line.iter()) {
            *width = cell.chars().count().max(*width);
        }
    }

    let mut padded = Vec::new();
    for line in lines {
        let cells: Vec<String> = line.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}")).collect();
        padded.push(cells.join("  ").trim_end().to_owned());
    }
    padded.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let rows = vec![vec!["orders".to_owned(), "3".to_owned()], vec!["é".to_owned(), "12".to_owned()]];
        assert_eq!(columns(&["TOPIC", "PARTITIONS"], &rows), "TOPIC   PARTITIONS\norders  3\né       12");
        assert_eq!(columns(&["TOPIC"], &[]), "TOPIC");
        assert_eq!(columns(&["ID"], &[vec!["a\nb\x1b".to_owned()]]), "ID\na\\nb\\u{1b}");
    }
}
