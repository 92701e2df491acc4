//! Reads CSV with a header as JSON objects.

use std::collections::{HashSet, VecDeque};
use std::io::{BufRead, Cursor, Read};

use csv::{ByteRecord, ReaderBuilder};
use serde_json::Value;

use super::quotes::StrictQuotes;

pub(super) const SEPARATORS: [u8; 4] = *b",;\t|";
/// The first rows choose the separator and the types.
const SAMPLE_BYTES: u64 = 1 << 20;

#[derive(clap::Args, Clone, Copy, Debug)]
pub(crate) struct CsvFlags {
    /// Divide the rows of CSV at this character [default: the comma, semicolon, tab or | that fits the first rows].
    #[arg(long, value_name = "CHARACTER", value_parser = separator)]
    pub(crate) separator: Option<u8>,
    /// Send all cells of CSV as strings, also in columns of numbers or booleans.
    #[arg(long)]
    pub(crate) strings: bool,
}

pub(super) struct Table {
    reader: csv::Reader<StrictQuotes>,
    header: Vec<String>,
    columns: Vec<Column>,
    /// What was read to choose the types.
    first_rows: VecDeque<Vec<String>>,
}

struct Column {
    /// As JSON.
    name: String,
    kind: ColumnKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ColumnKind {
    Number,
    Boolean,
    Text,
}

impl Table {
    pub(super) fn open(mut source: Box<dyn BufRead>, flags: CsvFlags) -> Result<Self, String> {
        let mut head = Vec::new();
        source.by_ref().take(SAMPLE_BYTES).read_to_end(&mut head).map_err(|error| error.to_string())?;
        if head.iter().take(4).any(|byte| *byte == 0) {
            return Err("it has zero bytes, as UTF-16 without a byte-order mark has: save it as UTF-8".to_owned());
        }
        let named = take_separator_line(&mut head);
        let separator = match flags.separator.or(named) {
            Some(separator) => separator,
            None => find_separator(&head)?,
        };

        let checked = StrictQuotes::new(Box::new(Cursor::new(head).chain(source)), separator);
        let mut table = Self {
            reader: builder(separator).from_reader(checked),
            header: Vec::new(),
            columns: Vec::new(),
            first_rows: VecDeque::new(),
        };
        table.header = table.read_row()?.unwrap_or_default();
        table.columns = columns(&table.header)?;
        while table.reader.position().byte() < SAMPLE_BYTES
            && let Some(row) = table.read_row()?
        {
            table.first_rows.push_back(row);
        }
        if !flags.strings {
            table.choose_kinds();
        }
        Ok(table)
    }

    pub(super) fn next(&mut self) -> Result<Option<Vec<u8>>, String> {
        let row = match self.first_rows.pop_front() {
            None => self.read_row()?,
            row => row,
        };
        let Some(row) = row else { return Ok(None) };

        let mut members = Vec::new();
        for (Column { name, kind }, cell) in self.columns.iter().zip(row) {
            let json = match kind {
                _ if cell.is_empty() => "null".to_owned(),
                ColumnKind::Number if let Some(number) = number(&cell) => number,
                ColumnKind::Boolean if ColumnKind::of(&cell) == ColumnKind::Boolean => cell.trim().to_ascii_lowercase(),
                _ => Value::String(cell).to_string(),
            };
            members.push(format!("{name}:{json}"));
        }
        Ok(Some(format!("{{{}}}", members.join(",")).into_bytes()))
    }

    fn read_row(&mut self) -> Result<Option<Vec<String>>, String> {
        let mut row = ByteRecord::new();
        if !self.reader.read_byte_record(&mut row).map_err(|error| error.to_string())? {
            return Ok(None);
        }
        let number = self.reader.position().record();
        if !self.columns.is_empty() && row.len() != self.columns.len() {
            return Err(format!(
                "row {number} has {} cells, and the header has {}: correct it, or name another --separator",
                row.len(),
                self.columns.len()
            ));
        }
        if self.header.len() > 1 && row == self.header {
            return Err(format!("row {number} repeats the header: name each of the joined files on its own"));
        }
        let cells: Result<_, _> = row.iter().map(|cell| String::from_utf8(cell.to_vec())).collect();
        cells.map(Some).map_err(|_| format!("row {number} is not UTF-8: save the file as that, or convert it as with `iconv -f WINDOWS-1252 -t UTF-8`"))
    }

    fn choose_kinds(&mut self) {
        for (index, column) in self.columns.iter_mut().enumerate() {
            let cells = self.first_rows.iter().map(|row| &row[index]);
            let mut kinds = cells.filter(|cell| !cell.is_empty()).map(|cell| ColumnKind::of(cell));
            let first = kinds.next().unwrap_or(ColumnKind::Text);
            let is_uniform = kinds.all(|kind| kind == first);
            column.kind = if is_uniform { first } else { ColumnKind::Text };
        }
    }
}

impl ColumnKind {
    fn of(cell: &str) -> Self {
        let cell = cell.trim();

        if cell.eq_ignore_ascii_case("true") || cell.eq_ignore_ascii_case("false") {
            Self::Boolean
        } else if number(cell).is_some() {
            Self::Number
        } else {
            Self::Text
        }
    }
}

/// Returns a number as JSON writes it. `007` and `+49` are none, and neither is `12E3`, which is more often a code.
fn number(cell: &str) -> Option<String> {
    let cell = cell.trim();
    let (sign, digits) = cell.split_at(usize::from(cell.starts_with('-')));
    match digits {
        "NaN" | "nan" => Some("\"NaN\"".to_owned()),
        "inf" | "Inf" | "Infinity" => Some(format!("\"{sign}Infinity\"")),
        _ if digits.contains(['e', 'E']) && !digits.contains(['.', '+', '-']) => None,
        _ => {
            let zero = if digits.starts_with('.') { "0" } else { "" };
            let json = format!("{sign}{zero}{digits}");
            json.parse::<serde_json::Number>().is_ok().then_some(json)
        }
    }
}

fn builder(separator: u8) -> ReaderBuilder {
    let mut builder = ReaderBuilder::new();
    builder.delimiter(separator).has_headers(false).flexible(true);
    builder
}

fn columns(header: &[String]) -> Result<Vec<Column>, String> {
    if header.first().is_some_and(|name| name.starts_with('{') || name.starts_with("[{") || name == "[") {
        return Err("it looks like JSON: leave out --input, or use --input array".to_owned());
    }
    if let Some(number) = header.iter().find(|name| ColumnKind::of(name) == ColumnKind::Number) {
        eprintln!("highwater: the first row is taken as the header, although it has the number {}", number.trim());
    }

    if header.iter().skip(1).any(|name| name.trim().is_empty()) {
        eprintln!("highwater: the first row is taken as the header, although it has empty cells");
    }

    let mut names = HashSet::new();
    let mut columns = Vec::new();
    for (index, name) in header.iter().enumerate() {
        let name = if name.trim().is_empty() { format!("column{index}") } else { name.trim().to_owned() };
        if !names.insert(name.clone()) {
            return Err(format!("the header has {name:?} twice: rename one"));
        }
        columns.push(Column { name: Value::String(name).to_string(), kind: ColumnKind::Text });
    }
    Ok(columns)
}

/// Removes a first line such as `sep=;`, which is meant for Excel.
fn take_separator_line(head: &mut Vec<u8>) -> Option<u8> {
    let [b's', b'e', b'p', b'=', separator, b'\r' | b'\n', ..] = head[..] else { return None };
    head.drain(.."sep=;".len());
    Some(separator)
}

/// Returns the separator that divides the header, and most rows as it does the header.
fn find_separator(head: &[u8]) -> Result<u8, String> {
    let mut candidates = Vec::new();
    let mut has_title = false;
    for separator in SEPARATORS {
        let checked = StrictQuotes::new(Box::new(Cursor::new(head.to_vec())), separator);
        let rows = builder(separator).from_reader(checked).into_byte_records();
        let mut widths = rows.map_while(Result::ok).map(|row| row.len());
        if let Some(header_width @ 2..) = widths.next() {
            let fitting_rows = widths.filter(|width| *width == header_width).count();
            candidates.push((fitting_rows, separator));
        } else {
            let widths: Vec<_> = widths.collect();
            let divided_rows = widths.iter().filter(|width| **width > 1).count();
            has_title |= 2 * divided_rows > widths.len();
        }
    }

    candidates.sort_unstable();
    match candidates[..] {
        [] if has_title => Err("the first row has one cell, and the others have more: remove the lines above the header, or name the --separator".to_owned()),
        [] => Ok(b','),
        [.., (rows, first), (most, other)] if rows == most => Err(format!(
            "both {:?} and {:?} may separate its cells: choose one with --separator",
            char::from(first),
            char::from(other)
        )),
        [.., (_, best)] => Ok(best),
    }
}

fn separator(text: &str) -> Result<u8, String> {
    match text.as_bytes() {
        b"\\t" | b"tab" => Ok(b'\t'),
        [byte] if !b"\"\r\n".contains(byte) => Ok(*byte),
        _ => Err("write one ASCII character, or tab".to_owned()),
    }
}
