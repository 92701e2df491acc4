//! Reads records in a format.

use std::io::{BufRead, Read};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_client::Header;
use highwater_common::record::CliRecord;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use serde::Deserialize;
use serde_json::Value;

use super::{Coding, Format, Number, Part, Piece, Width};

/// The largest key, value or topic name.
const MAX_BYTES: usize = 256 << 20;
/// Digits of the longest number, including its sign.
const MAX_DIGITS: usize = 20;

/// A format string that was validated for input: it determines where each part of a record ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct InputFormat {
    pieces: Vec<Piece>,
    /// Whether the input is text, in which CRLF is accepted wherever the format has LF.
    is_text: bool,
    /// Whether an empty line cannot be a record.
    skips_empty_lines: bool,
}

impl Format {
    /// Returns the format for reading, or an error if it does not say where each part ends.
    pub(crate) fn for_reading(self) -> Result<InputFormat, String> {
        check(&self.pieces, true)?;
        let is_text = !has_binary_numbers(&self.pieces);
        let skips_empty_lines = is_text && has_parts_in_a_line(&self.pieces);
        Ok(InputFormat { pieces: self.pieces, is_text, skips_empty_lines })
    }
}

impl InputFormat {
    /// Returns the format without special treatment of text.
    pub(crate) fn binary(self) -> Self {
        Self { is_text: false, skips_empty_lines: false, ..self }
    }

    pub(crate) fn is_text(&self) -> bool {
        self.is_text
    }

    /// Whether each record ends with its line.
    pub(crate) fn ends_with_line(&self) -> bool {
        matches!(self.pieces.last(), Some(Piece::Literal(text)) if text.ends_with(b"\n"))
    }

    /// Skips empty lines where they cannot be records. Returns whether there were any.
    pub(crate) fn skip_empty_lines(&self, source: &mut impl BufRead) -> Result<bool, String> {
        let mut skipped = false;
        while self.skips_empty_lines && matches!(peek(source)?, Some(b'\r' | b'\n')) {
            source.consume(1);
            skipped = true;
        }
        Ok(skipped)
    }

    /// Reads the next record. Returns `None` at the end of the input.
    pub(crate) fn read(&self, source: &mut impl BufRead) -> Result<Option<CliRecord>, String> {
        self.skip_empty_lines(source)?;
        if peek(source)?.is_none() {
            return Ok(None);
        }
        let mut state =
            PartialRecord { is_text: self.is_text, is_a_line: self.skips_empty_lines, ..PartialRecord::default() };
        read_pieces(&self.pieces, source, &mut state)?;
        Ok(Some(state.record))
    }
}

/// Whether a record is one line with text between two of its parts.
fn has_parts_in_a_line(pieces: &[Piece]) -> bool {
    let mut texts = pieces.iter().filter_map(|piece| if let Piece::Literal(text) = piece { Some(text) } else { None });
    let first = texts.next().and_then(|text| text.first());
    first.is_some_and(|byte| !matches!(byte, b'\r' | b'\n'))
        && texts.next_back().is_some_and(|text| text.ends_with(b"\n"))
}

fn has_binary_numbers(pieces: &[Piece]) -> bool {
    pieces.iter().any(|piece| match piece {
        Piece::Number(_, width) => matches!(width, Width::Big(_) | Width::Little(_)),
        Piece::Headers(inner) => has_binary_numbers(inner),
        _ => false,
    })
}

/// Checks that every part has an end: by its length, by the text after it, or because it is JSON.
fn check(pieces: &[Piece], is_record: bool) -> Result<(), String> {
    let mut lengths: Vec<Part> = Vec::new();
    let mut has_count = false;
    for (at, piece) in pieces.iter().enumerate() {
        let next = pieces.get(at.saturating_add(1));
        let is_ended = matches!(next, Some(Piece::Literal(_)));
        match piece {
            Piece::Number(Number::Count, _) | Piece::Attribute(_) => {
                return Err(format!("{} works only for consume", name_of(piece)));
            }
            Piece::Number(number, width) => {
                // The last piece is followed by the first one of the next record.
                let following = next.or(pieces.first());
                let is_apart =
                    matches!(following, Some(Piece::Literal(text)) if !text.first().is_some_and(u8::is_ascii_digit));
                if *width == Width::Ascii && !is_apart {
                    return Err(format!(
                        "{} has no end: write something after it that is not a digit, or give it a width, as in {{big32}}",
                        name_of(piece)
                    ));
                }
                if let Number::Length(part) = number {
                    lengths.push(*part);
                }
                has_count |= *number == Number::Headers;
            }
            Piece::Bytes(part, coding) => {
                let is_last = is_record && next.is_none();
                if *coding != Coding::Json && !lengths.contains(part) && !is_ended && !is_last {
                    return Err(format!(
                        "{} has no end: write something after it, or its length before it",
                        name_of(piece)
                    ));
                }
            }
            Piece::Time(_) if !is_ended && next.is_some() => {
                return Err("%d{strftime[…]} has no end: write something after it".to_owned());
            }
            Piece::Headers(_) if !has_count => {
                return Err("%h has no end: write the number of headers, %H, before it".to_owned());
            }
            Piece::Headers(inner) => check(inner, false)?,
            Piece::Literal(_) | Piece::Time(_) => {}
        }
    }
    if pieces.iter().all(|piece| matches!(piece, Piece::Literal(_))) {
        return Err("the format has no part of a record: write %v where the value is".to_owned());
    }
    Ok(())
}

fn name_of(piece: &Piece) -> &'static str {
    match piece {
        Piece::Bytes(Part::Topic, _) => "%t",
        Piece::Bytes(Part::Key, _) => "%k",
        Piece::Bytes(Part::Value, _) => "%v",
        Piece::Number(Number::Length(Part::Topic), _) => "%T",
        Piece::Number(Number::Length(Part::Key), _) => "%K",
        Piece::Number(Number::Length(Part::Value), _) => "%V",
        Piece::Number(Number::Headers, _) => "%H",
        Piece::Number(Number::Partition, _) => "%p",
        Piece::Number(Number::Offset, _) => "%o",
        Piece::Number(Number::LeaderEpoch, _) => "%e",
        Piece::Number(Number::Timestamp, _) | Piece::Time(_) => "%d",
        Piece::Number(Number::Count, _) => "%i",
        Piece::Headers(_) => "%h",
        Piece::Attribute(_) => "%a",
        Piece::Literal(_) => "text",
    }
}

/// What has been read of a record.
#[derive(Default)]
struct PartialRecord {
    is_text: bool,
    /// Whether the record ends with its line, so that no part may contain a line end.
    is_a_line: bool,
    record: CliRecord,
    topic_length: Option<i64>,
    key_length: Option<i64>,
    value_length: Option<i64>,
    headers: i64,
}

fn read_pieces(pieces: &[Piece], source: &mut impl BufRead, state: &mut PartialRecord) -> Result<(), String> {
    let mut pieces = pieces.iter().peekable();
    while let Some(piece) = pieces.next() {
        let end = match pieces.peek() {
            Some(Piece::Literal(end)) => Some(end.as_slice()),
            _ => None,
        };

        // A piece that is read up to the literal after it consumes that literal too.
        let mut took_end = false;
        match piece {
            Piece::Literal(expected) => literal(expected, state.is_text, source)?,
            Piece::Number(what, width) => {
                let number = number(*width, name_of(piece), source)?;
                take_number(*what, number, state)?;
            }
            Piece::Time(format) => {
                let text = timed(format, end, state.is_text, source)?;
                state.record.timestamp = Some(time(format, &text)?);
                took_end = end.is_some();
            }
            Piece::Bytes(part, Coding::Json) => {
                let bytes = json(source)?;
                state.put(*part, bytes, true)?;
            }
            Piece::Bytes(part, coding) => {
                if let Some(length) = state.length(*part) {
                    let bytes = read_with_length(*coding, length, source)?;
                    state.put(*part, bytes, true)?;
                } else {
                    let text = until(end, state.is_text, source)?;
                    if state.is_a_line {
                        check_line(&text, end)?;
                    }
                    let bytes = decoded(*coding, text)?;
                    state.put(*part, Some(bytes), false)?;
                    took_end = end.is_some();
                }
            }
            Piece::Headers(inner) => {
                for position in 0..state.headers {
                    if peek(source)?.is_none() {
                        return Err(format!("the input ended after {position} of {} headers", state.headers));
                    }
                    let header = read_header(inner, state.is_text, source)?;
                    state.record.headers.push(header);
                }
            }
            Piece::Attribute(_) => return Err(format!("{} works only for consume", name_of(piece))),
        }
        if took_end {
            pieces.next();
        }
    }
    Ok(())
}

/// Reads a part that has `length` bytes once it is decoded. A negative length means null.
fn read_with_length(coding: Coding, length: i64, source: &mut impl BufRead) -> Result<Option<Bytes>, String> {
    if length < 0 {
        return Ok(None);
    }
    let text = exactly(encoded_length(coding, length)?, source)?;
    decoded(coding, text).map(Some)
}

fn read_header(inner: &[Piece], is_text: bool, source: &mut impl BufRead) -> Result<Header, String> {
    let mut state = PartialRecord { is_text, ..PartialRecord::default() };
    read_pieces(inner, source, &mut state)?;
    Ok(Header { key: state.record.key.unwrap_or_default(), value: state.record.value })
}

impl PartialRecord {
    fn length(&self, part: Part) -> Option<i64> {
        match part {
            Part::Topic => self.topic_length,
            Part::Key => self.key_length,
            Part::Value => self.value_length,
        }
    }

    /// Sets a part. An empty key is read as null, unless its length or JSON says otherwise.
    fn put(&mut self, part: Part, bytes: Option<Bytes>, is_exact: bool) -> Result<(), String> {
        match part {
            Part::Key => self.record.key = bytes.filter(|bytes| is_exact || !bytes.is_empty()),
            Part::Value => self.record.value = bytes,
            Part::Topic => {
                let bytes = bytes.unwrap_or_default();
                let name = std::str::from_utf8(&bytes).map_err(|_| "the topic name is not UTF-8".to_owned())?;
                self.record.topic = name.into();
            }
        }
        Ok(())
    }
}

fn take_number(what: Number, number: i64, state: &mut PartialRecord) -> Result<(), String> {
    let small = || i32::try_from(number).map_err(|_| format!("{number} is too large"));
    match what {
        Number::Length(Part::Topic) => state.topic_length = Some(number),
        Number::Length(Part::Key) => state.key_length = Some(number),
        Number::Length(Part::Value) => state.value_length = Some(number),
        Number::Headers => state.headers = number,
        Number::Partition => state.record.partition = Some(small()?).filter(|partition| *partition >= 0),
        Number::LeaderEpoch => state.record.leader_epoch = Some(small()?),
        Number::Offset => state.record.offset = Some(number),
        Number::Timestamp => state.record.timestamp = Some(number).filter(|timestamp| *timestamp >= 0),
        Number::Count => {}
    }
    Ok(())
}

fn number(width: Width, name: &str, source: &mut impl BufRead) -> Result<i64, String> {
    match width {
        Width::Ascii => digits(name, source),
        Width::Hex(size) => {
            let bytes = unhex(&exactly(size.saturating_mul(2), source)?)?;
            Ok(signed(bytes.iter().copied(), size))
        }
        Width::Big(size) => Ok(signed(exactly(size, source)?.into_iter(), size)),
        Width::Little(size) => Ok(signed(exactly(size, source)?.into_iter().rev(), size)),
    }
}

/// Decodes a signed big-endian number.
fn signed(bytes: impl Iterator<Item = u8>, size: usize) -> i64 {
    let number = bytes.fold(0i64, |number, byte| (number << 8) | i64::from(byte));
    let unused = 64u32.saturating_sub(u32::try_from(size.saturating_mul(8)).unwrap_or(64));
    (number << unused) >> unused
}

fn digits(name: &str, source: &mut impl BufRead) -> Result<i64, String> {
    let mut text = String::new();
    while let Some(byte) = peek(source)? {
        let belongs = byte.is_ascii_digit() || (byte == b'-' && text.is_empty());
        if !belongs || text.len() >= MAX_DIGITS {
            break;
        }
        text.push(char::from(byte));
        source.consume(1);
    }
    text.parse()
        .map_err(|_| format!("{} ({name}): expected a number, found {}", meaning(name), found(text.as_bytes(), source)))
}

fn meaning(name: &str) -> &'static str {
    match name {
        "%p" => "partition",
        "%o" => "offset",
        "%d" => "timestamp",
        "%e" => "leader epoch",
        "%H" => "number of headers",
        _ => "length",
    }
}

fn peek(source: &mut impl BufRead) -> Result<Option<u8>, String> {
    Ok(source.fill_buf().map_err(|error| error.to_string())?.first().copied())
}

fn literal(wanted: &[u8], is_text: bool, source: &mut impl BufRead) -> Result<(), String> {
    for (at, byte) in wanted.iter().enumerate() {
        let is_line_end = is_text && *byte == b'\n' && !wanted.get(..at).is_some_and(|before| before.ends_with(b"\r"));
        if is_line_end && peek(source)? == Some(b'\r') {
            source.consume(1);
        }
        match peek(source)? {
            Some(there) if there == *byte => source.consume(1),
            // The last line may have no line end.
            None if wanted == b"\n" => return Ok(()),
            _ => {
                let so_far = wanted.get(..at).unwrap_or_default();
                return Err(format!("expected {}, found {}", quoted(wanted), found(so_far, source)));
            }
        }
    }
    Ok(())
}

/// Quotes the input for an error message.
fn found(so_far: &[u8], source: &mut impl BufRead) -> String {
    const SHOWN: usize = 20;
    let rest = source.fill_buf().unwrap_or_default();
    let mut text = so_far.to_vec();
    text.extend(rest.iter().take(SHOWN));
    if text.is_empty() { "the end of the input".to_owned() } else { quoted(&text) }
}

fn quoted(bytes: &[u8]) -> String {
    format!("{:?}", String::from_utf8_lossy(bytes))
}

/// Reads up to `end`, and consumes it too. Without `end`, reads everything.
fn until(end: Option<&[u8]>, is_text: bool, source: &mut impl BufRead) -> Result<Vec<u8>, String> {
    let mut text = Vec::new();
    let most = u64::try_from(MAX_BYTES).unwrap_or(u64::MAX);
    let Some((end, last)) = end.and_then(|end| Some((end, *end.last()?))) else {
        source.by_ref().take(most).read_to_end(&mut text).map_err(|error| error.to_string())?;
        if peek(source)?.is_some() {
            return Err(format!("the last part of the record is longer than {MAX_BYTES} bytes"));
        }
        return Ok(text);
    };
    let with_crlf = if is_text { with_cr(end) } else { end.to_vec() };
    loop {
        let read = source.by_ref().take(most).read_until(last, &mut text).map_err(|error| error.to_string())?;
        if let Some(end) = [with_crlf.as_slice(), end].into_iter().find(|end| text.ends_with(end)) {
            text.truncate(text.len().saturating_sub(end.len()));
            return Ok(text);
        }
        if read == 0 {
            // The last line may have no line end.
            return if end == b"\n" { Ok(text) } else { Err(format!("the input ended before {}", quoted(end))) };
        }
        if text.len() >= MAX_BYTES {
            return Err(format!("{} is missing within {MAX_BYTES} bytes", quoted(end)));
        }
    }
}

/// Rejects a line without the separator of its parts: it would become the beginning of the next record.
fn check_line(part: &[u8], end: Option<&[u8]>) -> Result<(), String> {
    let line = part.split(|byte| *byte == b'\n').next().unwrap_or_default();
    if line.len() == part.len() {
        return Ok(());
    }
    let line = line.strip_suffix(b"\r").unwrap_or(line);
    Err(format!("the line {} has no {}", quoted(line), quoted(end.unwrap_or_default())))
}

/// Replaces each LF by CRLF.
fn with_cr(end: &[u8]) -> Vec<u8> {
    let mut found = Vec::with_capacity(end.len().saturating_add(1));
    for byte in end {
        if *byte == b'\n' && found.last() != Some(&b'\r') {
            found.push(b'\r');
        }
        found.push(*byte);
    }
    found
}

/// Reads the text of a timestamp in a strftime format, up to the delimiter `end`. The timestamp may itself contain the
/// delimiter, as many times as a sample time in that format does.
fn timed(format: &str, end: Option<&[u8]>, is_text: bool, source: &mut impl BufRead) -> Result<Vec<u8>, String> {
    /// A sample time, 2026-11-24 at noon, in which no field needs padding.
    const SAMPLE: i64 = 1_795_521_600_000;
    let mut text = until(end, is_text, source)?;
    let Some(end) = end.filter(|end| !end.is_empty()) else { return Ok(text) };
    let sample = super::write::time(format, SAMPLE)?;
    let inner_ends = sample.as_bytes().windows(end.len()).filter(|window| *window == end).count();
    for _ in 0..inner_ends {
        text.extend_from_slice(end);
        text.extend(until(Some(end), is_text, source)?);
    }
    Ok(text)
}

fn exactly(length: usize, source: &mut impl BufRead) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let wanted = u64::try_from(length).unwrap_or(u64::MAX);
    source.by_ref().take(wanted).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if bytes.len() < length {
        return Err(format!("the input ended {} bytes early", length.saturating_sub(bytes.len())));
    }
    Ok(bytes)
}

/// Returns the encoded length of `length` bytes.
fn encoded_length(coding: Coding, length: i64) -> Result<usize, String> {
    let checked = usize::try_from(length).ok().filter(|length| *length <= MAX_BYTES);
    let length = checked.ok_or_else(|| format!("the length {length} is above the limit of {MAX_BYTES} bytes"))?;
    Ok(match coding {
        Coding::Plain | Coding::Json => length,
        Coding::Hex => length.saturating_mul(2),
        Coding::Base64 => length.div_ceil(3).saturating_mul(4),
    })
}

fn decoded(coding: Coding, text: Vec<u8>) -> Result<Bytes, String> {
    match coding {
        Coding::Plain | Coding::Json => Ok(Bytes::from(text)),
        Coding::Hex => unhex(&text).map(Bytes::from),
        Coding::Base64 => {
            let bytes = STANDARD.decode(&text).map_err(|error| format!("{} is not base64: {error}", quoted(&text)))?;
            Ok(Bytes::from(bytes))
        }
    }
}

fn unhex(text: &[u8]) -> Result<Vec<u8>, String> {
    let bytes: Option<Vec<u8>> = text.chunks(2).map(hex_byte).collect();
    bytes.ok_or_else(|| format!("{} is not hexadecimal", quoted(text)))
}

fn hex_byte(digits: &[u8]) -> Option<u8> {
    let [high, low] = digits else { return None };
    let high = char::from(*high).to_digit(16)?;
    let low = char::from(*low).to_digit(16)?;
    u8::try_from((high << 4) | low).ok()
}

/// Reads one JSON value and nothing after it.
fn json(source: &mut impl BufRead) -> Result<Option<Bytes>, String> {
    let mut reader = serde_json::Deserializer::from_reader(source);
    let value = Value::deserialize(&mut reader).map_err(|error| format!("expected JSON: {error}"))?;
    let base64 = value.as_object().filter(|object| object.len() == 1).and_then(|object| object.get("base64"));
    match (&value, base64.and_then(Value::as_str)) {
        (Value::Null, _) => Ok(None),
        (Value::String(text), _) => Ok(Some(Bytes::from(text.clone()))),
        (_, Some(text)) => decoded(Coding::Base64, text.as_bytes().to_vec()).map(Some),
        _ => Err(format!("expected null, a string or {{\"base64\":…}}, found {value}")),
    }
}

fn time(format: &str, text: &[u8]) -> Result<i64, String> {
    let wrong = |error: jiff::Error| format!("{} is not a time in strftime[{format}]: {error}", quoted(text));
    let parsed = strtime::parse(format, text).map_err(wrong)?;
    if let Ok(instant) = parsed.to_timestamp() {
        return Ok(instant.as_millisecond());
    }

    let date = parsed.to_datetime().or_else(|_| parsed.to_date().map(jiff::civil::DateTime::from));
    let in_utc = date.and_then(|date| date.to_zoned_datetime(TimeZone::UTC)).map_err(wrong)?;
    Ok(in_utc.timestamp().as_millisecond())
}
