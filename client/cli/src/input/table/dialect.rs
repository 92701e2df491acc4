//! Finds the separator and the header in the first rows of a file.

use std::collections::HashSet;
use std::io::{Error, Result};

use csv::StringRecord;

use super::CsvFlags;
use super::number::{is_number, is_year};
use super::rows::{self, Dialect};
use crate::input::text::is_line_end;

pub(in crate::input) const SEPARATORS: [u8; 4] = *b",;\t|";
/// The number of rows that are sampled to detect the CSV dialect. The first `TITLE_ROWS` of them may be titles above
/// the header.
const SAMPLE_ROWS: usize = 1_000;
const TITLE_ROWS: usize = 100;

/// The features of a non-empty row that are used to detect the separator and the header.
struct Shape {
    number: u64,
    cells: usize,
    /// The number of cells that are not empty. `first_filled` is the index of the first such cell.
    filled: usize,
    first_filled: usize,
    is_last_filled: bool,
    /// Whether the row contains numbers. Years next to a name do not count, because they can also be column headings.
    has_numbers: bool,
    has_repeats: bool,
    is_comment: bool,
}

/// Returns the separator that a first line such as `sep=;` names for Excel, and the bytes of that line.
pub(super) fn separator_line(head: &[u8]) -> Option<(u8, usize)> {
    let end = head.iter().position(is_line_end)?;
    let line = &head[..end];
    let (word, rest) = line.strip_prefix(b"\"").unwrap_or(line).split_at_checked("sep=".len())?;
    let (separator, padding) = rest.split_first()?;

    let is_for_excel =
        word.eq_ignore_ascii_case(b"sep=") && padding.iter().all(|byte| [*separator, b'"'].contains(byte));
    let line_end = if head[end..].starts_with(b"\r\n") { 2 } else { 1 };
    is_for_excel.then_some((*separator, end + line_end))
}

/// Detects the CSV dialect from the start of a file. It picks the separator that splits the header, and splits the most
/// rows into as many cells. `named` is the separator that a flag or the file itself specifies.
pub(super) fn detect(head: &[u8], named: Option<u8>, flags: &CsvFlags) -> Result<Dialect> {
    let mut candidates = Vec::new();
    let mut undivided = None;
    let mut has_unclear_title = false;
    for separator in named.map_or(SEPARATORS.to_vec(), |named| vec![named]) {
        let shapes = shapes(head, separator, flags.header_row.unwrap_or(0));
        let shapes = without_notes(&shapes);
        let table = &shapes[if flags.header_row.is_some() { 0 } else { title_rows(shapes)? }..];
        let header_row = flags.header_row.or(table.first().map(|header| header.number)).unwrap_or(0);
        let dialect = Dialect {
            separator,
            is_spaced: false,
            header_row,
            footer_rows: flags.footer_rows,
            pads_rows: flags.pad_rows,
        };

        undivided.get_or_insert(dialect);
        match table {
            [header, rows @ ..] if header.cells > 1 => {
                candidates.push((rows.iter().filter(|row| row.cells == header.cells).count(), dialect));
            }
            [_, rows @ ..] => has_unclear_title |= 2 * rows.iter().filter(|row| row.cells > 1).count() > rows.len(),
            [] => {}
        }
    }

    candidates.sort_by_key(|(fitting_rows, _)| *fitting_rows);
    match candidates[..] {
        [] if has_unclear_title => Err(Error::other(
            "the first row has one cell, and the others have more: if it stands above the header, name the --header-row; if \
             there is only one column, name a --separator that the file does not have",
        )),
        [] => Ok(undivided.expect("a separator was tried")),
        [.., (rows, first), (most, other)] if rows == most => Err(Error::other(format!(
            "both {:?} and {:?} may separate its cells: choose one with --separator",
            char::from(first.separator),
            char::from(other.separator)
        ))),
        [.., (_, best)] => Ok(best),
    }
}

fn shapes(head: &[u8], separator: u8, first_row: u64) -> Vec<Shape> {
    let rows = rows::reader(Box::new(head), separator, false).into_records().map_while(|row| row.ok());
    let numbered = (1..).zip(rows).filter(|(number, _)| *number >= first_row);
    numbered.filter_map(|(number, row)| Shape::of(number, &row)).take(SAMPLE_ROWS).collect()
}

/// Removes trailing rows with a single cell if an empty row separates them from the table. Such footnotes can outnumber
/// the rows of a short table.
fn without_notes(shapes: &[Shape]) -> &[Shape] {
    match shapes.iter().rposition(|row| row.filled > 1) {
        Some(last) if shapes.get(last + 1).is_some_and(|next| next.number > shapes[last].number + 1) => {
            &shapes[..=last]
        }
        _ => shapes,
    }
}

/// Counts the title rows above the header. Fails if the last of them might be the header itself, and returns 0 in any
/// other ambiguous case.
fn title_rows(shapes: &[Shape]) -> Result<usize> {
    // A title may be longer than a short table, so the later rows decide what is usual.
    let later = &shapes[shapes.len() / 2..];
    let Some(cells) = median(later.iter().map(|row| row.cells)) else { return Ok(0) };
    let filled = median(later.iter().map(|row| row.filled)).expect("there are rows").max(2);
    let first_column = later.iter().map(|row| row.first_filled).min().expect("there are rows");

    // The header of pandas and R has no name for the first column.
    let is_full =
        |row: &Shape| row.cells == cells && row.filled + usize::from(row.first_filled == first_column + 1) >= filled;
    let Some(index) = shapes.iter().take(TITLE_ROWS).position(is_full) else { return Ok(0) };
    let above = &shapes[..index];
    let header = &shapes[index];
    let below = &shapes[index + 1..];
    if header.has_numbers || header.has_repeats || below.is_empty() {
        return Ok(0);
    }

    let heads_numbers = 2 * below.iter().filter(|row| row.has_numbers).count() > below.len();
    let is_set_apart = above.last().is_some_and(|last| last.number + 1 < header.number);
    let is_title = |row: &Shape| match row.filled {
        // Otherwise it may head one column of names such as `Doe, Jane`.
        1 => is_set_apart || row.is_comment || heads_numbers || header.filled > 2,
        2 => is_set_apart || row.is_comment || heads_numbers,
        _ => (is_set_apart || row.is_comment) && heads_numbers,
    };
    if !above.iter().all(is_title) {
        return Ok(0);
    }

    let spans_table = |row: &Shape| row.filled > 1 && row.cells == cells && row.is_last_filled;
    match above.last() {
        Some(last) if spans_table(last) && !is_set_apart && !last.is_comment => Err(Error::other(format!(
            "row {} may be a title, or a header with an unnamed column: add --header-row {} or --header-row {}",
            last.number, last.number, header.number
        ))),
        _ => Ok(index),
    }
}

fn median(numbers: impl Iterator<Item = usize>) -> Option<usize> {
    let mut numbers = Vec::from_iter(numbers);
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied()
}

impl Shape {
    fn of(number: u64, row: &StringRecord) -> Option<Self> {
        let first_filled = row.iter().position(|cell| !cell.trim().is_empty())?;
        let filled: Vec<_> = row.iter().map(str::trim).filter(|cell| !cell.is_empty()).collect();
        Some(Self {
            number,
            cells: row.len(),
            filled: filled.len(),
            first_filled,
            is_last_filled: row.iter().next_back().is_some_and(|cell| !cell.trim().is_empty()),
            has_numbers: is_number(filled[0]) || filled.iter().any(|cell| is_number(cell) && !is_year(cell)),
            has_repeats: filled.iter().collect::<HashSet<_>>().len() < filled.len(),
            is_comment: filled[0].starts_with("# "),
        })
    }
}
