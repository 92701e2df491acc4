//! Tells notes below a table from its last rows. Only a row that reads as a note, and cannot be a record, is surely one.

use csv::StringRecord;

use super::number::is_number;

/// The maximum number of footnote rows below a table. `MAX_NOTE_BYTES` limits the size of each.
pub(super) const MAX_NOTES: usize = 255;
const MAX_NOTE_BYTES: usize = 16 << 10;
/// The prefixes that mark a row as a footnote, in lower case.
const MARKS: [&str; 13] = ["*", "# ", "©", "(c) ", "†", "¹", "__", "--", "1)", "(1)", "[1]", "a) ", "(a) "];
const LABELS: [&str; 16] = [
    "source",
    "data source",
    "note",
    "footnote",
    "copyright",
    "last update",
    "quelle",
    "stand",
    "hinweis",
    "anmerkung",
    "fuente",
    "fonte",
    "nota",
    "bron",
    "källa",
    "źródło",
];

/// Statistics about the rows read so far, used to distinguish footnotes from data.
#[derive(Default)]
pub(super) struct Habits {
    rows: u64,
    /// The row number of the last row.
    number: u64,
    /// The rows that have followed an empty one.
    spaced_rows: u64,
    /// The rows that might have been notes.
    texts: u64,
    is_last_text: bool,
    is_last_note: bool,
}

impl Habits {
    pub(super) fn add(&mut self, row: &StringRecord, number: u64) {
        self.spaced_rows += u64::from(self.is_set_apart(number));
        self.is_last_text = row.len() > 1 && is_text(row);
        self.is_last_note = self.is_last_text && reads_as_note(row);
        self.texts += u64::from(self.is_last_text);
        self.rows += 1;
        self.number = number;
    }

    /// Whether the next row may be the first note of a table with so many columns.
    pub(super) fn may_begin_notes(&self, row: &StringRecord, number: u64, width: usize) -> bool {
        if width < 2 || self.rows == 0 || !is_text(row) {
            return false;
        }
        self.follows_unusual_gap(number) || !self.is_last_note && reads_as_note(row)
    }

    /// Whether the next row comes after an empty one, unlike most rows of the table.
    pub(super) fn follows_unusual_gap(&self, number: u64) -> bool {
        self.is_set_apart(number) && 2 * self.spaced_rows < self.rows
    }

    /// Returns a warning if the last row is sent as a record although it is the only row that looks like a footnote.
    pub(super) fn warning(&self) -> Option<String> {
        const USUAL_ROWS: u64 = 5;
        let is_odd = self.is_last_text && self.texts == 1 && self.rows > USUAL_ROWS;
        is_odd.then(|| {
            format!(
                "row {} is sent as a record, although it may be a note: --footer-rows skips the last rows",
                self.number
            )
        })
    }

    fn is_set_apart(&self, number: u64) -> bool {
        self.rows > 0 && number > self.number + 1
    }
}

/// Whether a row is one text with the mark or the label of a note, or a full sentence.
pub(super) fn reads_as_note(row: &StringRecord) -> bool {
    if !is_text(row) {
        return false;
    }
    let text = filled(row).collect::<Vec<_>>().join(" ").to_lowercase();
    let is_sentence = text.split_whitespace().count() > 3 && text.ends_with('.');
    is_marked(&text) || is_sentence || text.contains(": ")
}

/// Whether a row may follow the first note. It may have a number or a symbol, and its explanation.
pub(super) fn may_continue(row: &StringRecord, width: usize) -> bool {
    let has_figures = filled(row).skip(1).any(|cell| is_number(cell.trim()));
    let cells = filled(row).count();
    let is_unlike_table = row.len() != width || cells <= 2 && cells < width;
    is_text(row) || is_unlike_table && !has_figures && row.as_slice().len() <= MAX_NOTE_BYTES
}

/// Whether a row is one text: a single cell, a label with its value, or a sentence that its commas have divided.
fn is_text(row: &StringRecord) -> bool {
    let mut cells = filled(row);
    let Some(first) = cells.next() else { return false };
    let is_one_text = if first.ends_with(':') {
        cells.count() <= 1
    } else {
        cells.all(|cell| cell.starts_with(' ') && first.contains(' '))
    };
    is_one_text && !is_number(first.trim()) && row.as_slice().len() <= MAX_NOTE_BYTES
}

fn is_marked(text: &str) -> bool {
    let label = text.split_once(':').map(|(label, _)| label.trim().trim_end_matches('s'));
    MARKS.iter().any(|mark| text.starts_with(mark)) || label.is_some_and(|label| LABELS.contains(&label))
}

pub(super) fn filled(row: &StringRecord) -> impl Iterator<Item = &str> {
    row.iter().filter(|cell| !cell.trim_start().is_empty())
}
