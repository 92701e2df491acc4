//! Notices from its first lines that a file is not meant to be read line by line.

use serde::de::IgnoredAny;

use super::table::SEPARATORS;

/// The number of lines at the start of a file that are inspected for hints.
const LINES: u64 = 20;

/// Inspects the first lines of a file, and suggests a better input option if one seems to fit. It gives at most one
/// hint.
#[derive(Default)]
pub(super) struct Hinter {
    is_done: bool,
    header: Option<CsvHeader>,
}

/// A first line that looks like the header of CSV.
#[derive(Clone, Copy)]
struct CsvHeader {
    separator: u8,
    cells: usize,
}

impl Hinter {
    /// Inspects one line of a file. Returns a hint with the format that the file seems to have and the option to use,
    /// if there is one.
    pub(super) fn look_at(&mut self, file: &str, number: u64, line: &[u8]) -> Option<&'static str> {
        const CSV: &str = "CSV: --input csv sends its rows as JSON objects";
        if self.is_done || number > LINES {
            return None;
        }

        let is_json = serde_json::from_slice::<IgnoredAny>(line).is_ok();
        let start: Vec<u8> = line.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).take(2).collect();
        let hint = match (number, &start[..]) {
            _ if line.contains(&0) => {
                "binary data, or UTF-16 without a byte-order mark: --binary says that you mean it"
            }
            (1, b"[" | b"[{") => "a JSON array: --input array sends its elements",
            (1, [b'[', _]) if is_json && has_ending(file, "json") => "a JSON array: --input array sends its elements",
            (1, b"{") => "indented JSON: join it with `jq -c`, or send the file with --input raw",
            (1, _) if has_ending(file, "csv") || has_ending(file, "tsv") => CSV,
            (1, _) if !is_json => {
                self.header = CsvHeader::of(line);
                return None;
            }
            (2, _) if self.header.is_some_and(|header| header.fits(line)) => CSV,
            _ => return None,
        };
        self.is_done = true;
        Some(hint)
    }
}

/// Whether the name has this ending, also before that of a compression, as in `orders.csv.gz`.
fn has_ending(file: &str, ending: &str) -> bool {
    file.rsplit('.').take(2).any(|part| part.eq_ignore_ascii_case(ending))
}

impl CsvHeader {
    fn of(line: &[u8]) -> Option<Self> {
        for separator in SEPARATORS {
            let cells = line.split(|byte| *byte == separator);
            if line.contains(&separator) && cells.clone().all(is_name) {
                return Some(Self { separator, cells: cells.count() });
            }
        }
        None
    }

    /// Whether a line has enough cells to be a row under this header.
    fn fits(self, line: &[u8]) -> bool {
        line.split(|byte| *byte == self.separator).count() >= self.cells
    }
}

fn is_name(cell: &[u8]) -> bool {
    let unquoted = cell.strip_prefix(b"\"").unwrap_or(cell);
    unquoted.first().is_some_and(u8::is_ascii_alphabetic)
}
