//! Reads the records of `produce` from lines, JSON objects or arrays, CSV, whole files or formatted text.

mod array;
mod container;
mod file;
mod hint;
mod table;
mod text;

use std::io::{BufRead, ErrorKind, Read};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use highwater_common::json::command_line::{InputObject, JsonParts};
use highwater_common::record::CliRecord;

pub(crate) use self::file::InputFile;
use self::hint::Hinter;
use self::table::Table;
pub(crate) use self::table::{CsvFlags, CsvOptions, Plan, SchemaTypes};
use crate::failure::Failure;
use crate::format::InputFormat;

/// The largest line and the largest raw file.
const MAX_BYTES: u64 = 256 << 20;
/// The largest file for `apply`.
const MAX_DOCUMENT_BYTES: u64 = 64 << 20;

/// Reads a text file, as editors and Windows save it.
pub(crate) fn read_file(path: &Path) -> Result<String, Failure> {
    highwater_text::file::read_at_most(path, MAX_DOCUMENT_BYTES).map_err(|error| unreadable(path, &error))
}

/// Reads all of standard input as a text document, in any encoding that editors and Windows use.
pub(crate) fn read_standard_input() -> Result<String, Failure> {
    let mut bytes = Vec::new();
    std::io::stdin().take(MAX_DOCUMENT_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_DOCUMENT_BYTES {
        return Err(Failure::Usage(format!("stdin has more than {} MiB: split it", MAX_DOCUMENT_BYTES >> 20)));
    }
    let name = Path::new("stdin");
    highwater_text::file::decode_file(name, &bytes).map_err(|error| unreadable(name, &error))
}

/// Returns the failure for a file that an argument names.
pub(crate) fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    let reason = format!("cannot read {}: {error}", path.display());
    if error.kind() == ErrorKind::NotFound { Failure::NotFound(reason) } else { Failure::Usage(reason) }
}

/// How the input is divided into records.
#[derive(Clone, Debug)]
pub(crate) enum Layout {
    /// One record per line. With `is_text`, a line ends with LF or CRLF; otherwise only with LF.
    Lines {
        is_text: bool,
    },
    Json(JsonParts),
    Array,
    Csv(Box<CsvOptions>),
    Raw,
    Format(InputFormat),
}

impl Layout {
    /// Whether each record ends with its line.
    fn has_lines(&self) -> bool {
        match self {
            Self::Lines { is_text } => *is_text,
            Self::Json(_) | Self::Array | Self::Csv(_) | Self::Raw => false,
            Self::Format(format) => format.is_text() && format.ends_with_line(),
        }
    }

    /// Whether to decode the input by its byte-order mark.
    fn is_text(&self) -> bool {
        match self {
            Self::Lines { is_text } => *is_text,
            Self::Json(_) | Self::Array | Self::Csv(_) => true,
            Self::Raw => false,
            Self::Format(format) => format.is_text(),
        }
    }
}

/// One pass over an input file, which yields its records.
pub(crate) struct Input {
    name: Arc<str>,
    layout: Layout,
    source: Box<dyn BufRead>,
    count: u64,
    /// Whether the next JSON object is an element of an array.
    is_in_array: bool,
    /// Whether empty lines were skipped.
    has_empty_lines: bool,
    /// The CSV reader, which owns the source. It is `None` for other layouts.
    table: Option<Table>,
    hinter: Hinter,
    /// Whether warnings are suppressed, because an earlier pass over the file has printed them.
    is_silent: bool,
}

/// Names a record in messages.
pub(crate) struct RecordName {
    number: u64,
    file: Arc<str>,
}

impl std::fmt::Display for RecordName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "record {} of {}", self.number, self.file)
    }
}

/// Opens a text file of any size, compression and encoding as UTF-8, and returns it with its name.
///
/// `-` is standard input.
pub(crate) fn open_text(path: &Path) -> Result<(String, Box<dyn BufRead>), Failure> {
    let file = InputFile::find(path)?;
    let source = file.open_in_any_encoding().map_err(|error| file.failure(&error))?;
    Ok((file.name.to_string(), source))
}

/// The records of a file, which can be read again if the file is regular.
pub(crate) struct Records<'a> {
    pub(crate) file: InputFile,
    layout: &'a Layout,
    /// How to read a CSV file, as detected during the first pass. It is `None` before that and for other layouts.
    pub(crate) plan: Option<Plan>,
    is_quiet: bool,
    was_read: bool,
}

impl<'a> Records<'a> {
    pub(crate) fn find(path: &Path, layout: &'a Layout, is_quiet: bool) -> Result<Self, Failure> {
        Ok(Self { file: InputFile::find(path)?, layout, plan: None, is_quiet, was_read: false })
    }

    /// Starts a pass over the file from its first record. Only the first pass prints warnings.
    pub(crate) fn read(&mut self) -> Result<Input, Failure> {
        let input = self.open().map_err(|error| self.file.failure(&error))?;
        Ok(Input { is_silent: std::mem::replace(&mut self.was_read, true), ..input })
    }

    fn open(&mut self) -> std::io::Result<Input> {
        let file = &self.file;
        let input = |source| Input::new(Arc::clone(&file.name), self.layout.clone(), source);
        let Layout::Csv(options) = self.layout else { return file.open(self.layout.is_text()).map(input) };

        let (plan, source) = match self.plan.take() {
            Some(plan) => (plan, file.open(true)?),
            None if file.is_regular() => (Plan::of_file(&|| file.open(true), options)?, file.open(true)?),
            None => Plan::of_pipe(file.open(true)?, options)?,
        };
        if !self.was_read {
            for message in plan.messages(self.is_quiet) {
                eprintln!("highwater: {}: {message}", file.name);
            }
        }
        let table = self.plan.insert(plan).open(source)?;
        Ok(Input { table: Some(table), ..input(Box::new(std::io::empty())) })
    }
}

impl Input {
    fn new(name: Arc<str>, layout: Layout, source: Box<dyn BufRead>) -> Self {
        Self {
            name,
            layout,
            source,
            count: 0,
            is_in_array: false,
            has_empty_lines: false,
            table: None,
            hinter: Hinter::default(),
            is_silent: false,
        }
    }

    /// Names the last record for messages.
    pub(crate) fn record_name(&self) -> RecordName {
        RecordName { number: self.count, file: Arc::clone(&self.name) }
    }

    /// Names the last record for messages, by its line or row if each line or row is a record.
    pub(crate) fn line_name(&self) -> String {
        match self.layout {
            Layout::Lines { .. } => format!("line {} of {}", self.count, self.name),
            _ if let Some(table) = &self.table => format!("row {} of {}", table.row_number(), self.name),
            _ => self.record_name().to_string(),
        }
    }

    /// Warns if all lines became one record because they end with CR alone, as on old Macs and in some spreadsheet exports. Such a CR
    /// cannot be accepted as a line end, since other files have it within lines.
    fn warn_of_cr_lines(&mut self, first: &CliRecord) {
        let has_cr = first.value.as_ref().is_some_and(|value| value.contains(&b'\r'));
        if has_cr && self.source.fill_buf().is_ok_and(<[u8]>::is_empty) {
            eprintln!("highwater: {} was read as one record: its lines end with CR, not with LF or CRLF", self.name);
        }
    }

    /// Warns if the last record suggests that the input is not divided as the user means it.
    fn warn_of_wrong_layout(&mut self, record: &CliRecord) {
        if self.count == 1 && self.layout.has_lines() {
            self.warn_of_cr_lines(record);
        }
        if matches!(self.layout, Layout::Lines { is_text: true })
            && let Some(line) = &record.value
            && let Some(hint) = self.hinter.look_at(&self.name, self.count, line)
        {
            eprintln!("highwater: each line of {} becomes a record, but it looks like {hint}", self.name);
        }
    }

    /// Reads the next record.
    pub(crate) fn next(&mut self) -> Result<Option<CliRecord>, Failure> {
        self.count = self.count.saturating_add(1);
        let read = match &self.layout {
            Layout::Lines { is_text } => line(*is_text, &mut self.source),
            Layout::Json(parts) => object(*parts, &mut self.is_in_array, &mut self.source),
            Layout::Array => array::element(&mut self.is_in_array, &mut self.source).map(|json| json.map(value)),
            Layout::Csv(_) => self.table.as_mut().expect("it was opened").next().map_err(|error| error.to_string()),
            Layout::Raw if self.count == 1 => whole(&mut self.source).map(Some),
            Layout::Raw => Ok(None),
            Layout::Format(format) => {
                let skipped = format.skip_empty_lines(&mut self.source);
                if matches!(skipped, Ok(true)) && !self.has_empty_lines && !self.is_silent {
                    self.has_empty_lines = true;
                    eprintln!("highwater: skipping empty lines of {}: they do not have the format", self.name);
                }
                skipped.and_then(|_| format.read(&mut self.source))
            }
        };

        if let Ok(Some(record)) = &read
            && !self.is_silent
        {
            self.warn_of_wrong_layout(record);
        }
        if matches!(read, Ok(None)) {
            for remark in self.table.iter().flat_map(Table::remarks) {
                eprintln!("highwater: {}: {remark}", self.name);
            }
        }
        read.map_err(|why| Failure::Error(format!("{}: {why}", self.record_name())))
    }
}

fn value(bytes: Vec<u8>) -> CliRecord {
    CliRecord { value: Some(Bytes::from(bytes)), ..CliRecord::default() }
}

fn line(is_text: bool, source: &mut impl BufRead) -> Result<Option<CliRecord>, String> {
    let mut bytes = Vec::new();
    let read = source.by_ref().take(MAX_BYTES).read_until(b'\n', &mut bytes).map_err(|error| error.to_string())?;
    if read == 0 {
        return Ok(None);
    }
    if bytes.last() == Some(&b'\n') {
        bytes.pop();
        if is_text && bytes.last() == Some(&b'\r') {
            bytes.pop();
        }
    } else if u64::try_from(read).unwrap_or(u64::MAX) >= MAX_BYTES {
        return Err(format!("the line is longer than {MAX_BYTES} bytes"));
    }
    Ok(Some(value(bytes)))
}

fn whole(source: &mut impl BufRead) -> Result<CliRecord, String> {
    let mut bytes = Vec::new();
    source.take(MAX_BYTES).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) >= MAX_BYTES {
        return Err(format!("the file is larger than {MAX_BYTES} bytes"));
    }
    Ok(value(bytes))
}

/// Reads the next object. Objects may follow each other, or be elements of one array.
fn object(parts: JsonParts, is_in_array: &mut bool, source: &mut impl BufRead) -> Result<Option<CliRecord>, String> {
    loop {
        match source.fill_buf().map_err(|error| error.to_string())? {
            [] => return Ok(None),
            [0, ..] | [_, 0, ..] => {
                return Err("expected a JSON object, found what may be UTF-16: save it as UTF-8".to_owned());
            }
            [byte, ..] if byte.is_ascii_whitespace() => source.consume(1),
            [b',', ..] if *is_in_array => source.consume(1),
            [b'[', ..] if !*is_in_array => {
                *is_in_array = true;
                source.consume(1);
            }
            [b']', ..] if *is_in_array => {
                *is_in_array = false;
                source.consume(1);
            }
            // The parser stops after the object and leaves the rest.
            [b'{', ..] => break,
            [byte, ..] => return Err(format!("expected a JSON object, found {:?}", char::from(*byte))),
        }
    }

    // Most objects are in the buffer as a whole, and a slice is several times quicker to parse.
    let buffer = source.fill_buf().map_err(|error| error.to_string())?;
    let mut objects = serde_json::Deserializer::from_slice(buffer).into_iter::<InputObject>();
    if let Some(Ok(object)) = objects.next() {
        let length = objects.byte_offset();
        source.consume(length);
        return object.into_record_with(parts).map(Some);
    }
    let mut reader = serde_json::Deserializer::from_reader(source);
    let object: InputObject = serde::Deserialize::deserialize(&mut reader).map_err(|error| explain(&error))?;
    object.into_record_with(parts).map(Some)
}

/// Adds a hint to errors of files that hold values instead of records, or are in an old encoding.
fn explain(error: &serde_json::Error) -> String {
    let error = error.to_string();
    let hint = if error.starts_with("unknown field") {
        "; to send each line as a value, omit --input; for the elements of an array, use --input array"
    } else if error.starts_with("invalid unicode") {
        ": the text is not UTF-8"
    } else {
        ""
    };
    format!("{error}{hint}")
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use highwater_common::json;
    use proptest::prelude::*;

    use super::*;
    use crate::any_record::records;

    fn check(layout: Layout, text: &str, expected: &[&str]) {
        let source = Box::new(Cursor::new(text.as_bytes().to_vec()));
        let mut input = Input::new("test".into(), layout, source);
        let mut found = Vec::new();
        while let Some(record) = input.next().expect("a record") {
            found.push(String::from_utf8(record.value.expect("a value").to_vec()).expect("text"));
        }
        assert_eq!(found, expected);
    }

    #[test]
    fn input_is_divided_by_the_layout() {
        check(Layout::Lines { is_text: true }, "a\n\nb\r\n\r\n\r\r\nlast", &["a", "", "b", "", "\r", "last"]);
        check(Layout::Lines { is_text: false }, "a\r\nlast", &["a\r", "last"]);
        check(Layout::Lines { is_text: true }, "", &[]);
        check(Layout::Raw, "a\nb\n", &["a\nb\n"]);
        check(Layout::Raw, "", &[""]);
        check(
            Layout::Json(JsonParts::default()),
            "{\"value\":\"a\"}\n{\n \"value\": \"b\"}{\"value\":\"c\"}  ",
            &["a", "b", "c"],
        );
        check(Layout::Json(JsonParts::default()), " [{\"value\":\"a\"},\n {\"value\":\"b\"}]\n", &["a", "b"]);
        check(Layout::Json(JsonParts::default()), "[]", &[]);
    }

    #[test]
    fn errors_name_the_record() {
        let source = Box::new(Cursor::new(b"{\"value\":\"a\"}\n7".to_vec()));
        let mut input = Input::new("test".into(), Layout::Json(JsonParts::default()), source);
        assert!(input.next().expect("a record").is_some());
        let error = input.next().expect_err("a number");
        assert_eq!(error.to_string(), "record 2 of test: expected a JSON object, found '7'");
    }

    proptest! {
        #[test]
        fn records_written_as_json_are_read_again(record in records(), is_pretty: bool) {
            let mut out = Vec::new();
            json::command_line::write(&record, is_pretty, &mut out).expect("writes");
            let object: InputObject = serde_json::from_slice(&out).expect("reads");
            prop_assert_eq!(object.into_record(), Ok(record));
        }
    }
}
