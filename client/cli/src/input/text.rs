//! Finds what the decoder of a stream needs: its byte-order mark, or a sample from which to detect its encoding.

use std::io::{BufRead, Cursor, Error, Read, Result};

use encoding_rs::Encoding;
use highwater_text::encoding::decoded;

/// The sample for detecting an encoding stops growing at this size. The detector is too slow for all of a large file.
const SAMPLE_BYTES: usize = 128 << 10;
/// The maximum length of a line while sampling for encoding detection. Sampling stops at a longer line.
const MAX_LINE_BYTES: usize = 16 << 20;

/// Decodes a stream by its byte-order mark, and removes the mark. A stream without a mark is returned unchanged.
pub(super) fn without_mark(mut source: Box<dyn BufRead>) -> Result<Box<dyn BufRead>> {
    // Wait for more bytes only if the first may begin a mark: someone may be typing the rest.
    if !matches!(source.fill_buf()?, [0 | 0xef..=0xff, ..]) {
        return Ok(source);
    }

    let mut head = Vec::new();
    source.by_ref().take(4).read_until(b'\n', &mut head)?;
    if matches!(head[..], [0xff, 0xfe, 0, 0] | [0, 0, 0xfe, 0xff]) {
        return Err(Error::other("the text is UTF-32: save it as UTF-8"));
    }
    match Encoding::for_bom(&head) {
        Some((encoding, mark_bytes)) => Ok(decoded(Cursor::new(head.split_off(mark_bytes)).chain(source), encoding)),
        None => Ok(Box::new(Cursor::new(head).chain(source))),
    }
}

/// Returns the first lines that have more than ASCII, wherever they are in the stream.
pub(super) fn sample(mut source: impl BufRead) -> Result<Vec<u8>> {
    let mut sample = Vec::new();
    let mut lines = Vec::new();
    while sample.len() < SAMPLE_BYTES && lines.len() <= MAX_LINE_BYTES {
        let bytes = source.fill_buf()?;
        if bytes.is_empty() {
            add_lines(&mut sample, &lines);
            break;
        }

        // Take whole lines, because half a character would rule out the right encoding.
        let last_end = bytes.iter().rposition(is_line_end);
        let count = last_end.map_or(bytes.len(), |end| end + 1);
        lines.extend_from_slice(&bytes[..count]);
        source.consume(count);
        if last_end.is_some() {
            add_lines(&mut sample, &lines);
            lines.clear();
        }
    }
    Ok(sample)
}

pub(super) fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}

fn add_lines(sample: &mut Vec<u8>, lines: &[u8]) {
    if lines.is_ascii() {
        return;
    }
    for line in lines.split_inclusive(is_line_end) {
        if sample.len() < SAMPLE_BYTES && !line.is_ascii() {
            sample.extend_from_slice(line);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> std::result::Result<String, String> {
        let mut text = String::new();
        let mut source = without_mark(Box::new(Cursor::new(bytes.to_vec()))).map_err(|error| error.to_string())?;
        source.read_to_string(&mut text).map_err(|error| error.to_string())?;
        Ok(text)
    }

    /// A pipe whose writer has not written more yet.
    struct Stalled;

    impl Read for Stalled {
        fn read(&mut self, _: &mut [u8]) -> Result<usize> {
            Err(Error::other("this read would block"))
        }
    }

    #[test]
    fn marks_are_skipped_and_utf_16_is_decoded() {
        let text = "a ü € 😀\r\nb";
        let utf_16 = |order: fn(u16) -> [u8; 2]| -> Vec<u8> { text.encode_utf16().flat_map(order).collect() };
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe".to_vec(), utf_16(u16::to_le_bytes)].concat(),
            [b"\xfe\xff".to_vec(), utf_16(u16::to_be_bytes)].concat(),
        ] {
            assert_eq!(read(&bytes).as_deref(), Ok(text), "{bytes:?}");
        }
        let long = "x€".repeat(100_000);
        let bytes: Vec<u8> = "\u{feff}".encode_utf16().chain(long.encode_utf16()).flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(&bytes), Ok(long), "longer than any buffer");
        for short in ["", "\u{feff}", "a"] {
            assert_eq!(read(short.as_bytes()).as_deref(), Ok(short.trim_start_matches('\u{feff}')));
        }
    }

    #[test]
    fn a_line_of_a_pipe_is_returned_before_the_next_one_arrives() {
        for bytes in [&b"a\n"[..], b"\xef\xbb\xbfa\n", b"\xff\xfea\0\n\0", b"\xfe\xff\0a\0\n"] {
            let pipe = std::io::BufReader::new(bytes.chain(Stalled));
            let line = without_mark(Box::new(pipe)).expect("opens").lines().next();
            assert_eq!(line.expect("a line").expect("it does not wait"), "a", "{bytes:?}");
        }
    }

    #[test]
    fn invalid_text_is_rejected_with_its_cause() {
        for (bytes, why) in [
            (&b"\xff\xfea\0b"[..], "not valid UTF-16LE"),
            (b"\xff\xfe\x00\xd8a\0", "not valid UTF-16LE"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
            (b"\0\0\xfe\xff\0\0\0a", "UTF-32"),
        ] {
            let error = read(bytes).expect_err("invalid text");
            assert!(error.contains(why), "{bytes:?}: {error}");
        }
    }
}
