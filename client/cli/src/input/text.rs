//! Decodes text as editors and Windows save it: skips a byte-order mark, and converts UTF-16 to UTF-8.

use std::io::{BufRead, Cursor, Error, Read, Result};

/// Byte-order marks. One that begins with a shorter one comes after it.
const MARKS: [(&[u8], Encoding); 5] = [
    (b"\xef\xbb\xbf", Encoding::Utf8),
    (b"\xff\xfe", Encoding::Utf16 { is_big_endian: false }),
    (b"\xfe\xff", Encoding::Utf16 { is_big_endian: true }),
    (b"\xff\xfe\0\0", Encoding::Utf32),
    (b"\0\0\xfe\xff", Encoding::Utf32),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Encoding {
    Utf8,
    Utf16 { is_big_endian: bool },
    Utf32,
}

/// Returns `source` as UTF-8 without its mark. Input without a mark is returned unchanged.
pub(super) fn decoded(mut source: Box<dyn BufRead>) -> Result<Box<dyn BufRead>> {
    let mut head = Vec::new();
    // Reads no more bytes than may belong to a mark: someone may be typing the rest.
    while MARKS.iter().any(|(mark, _)| mark.len() > head.len() && mark.starts_with(&head)) {
        if source.by_ref().take(1).read_to_end(&mut head)? == 0 {
            break;
        }
    }
    let found = MARKS.iter().rev().find(|(mark, _)| head.starts_with(mark));
    let rest = head.split_off(found.map_or(0, |(mark, _)| mark.len()));
    let source = Cursor::new(rest).chain(source);
    match found {
        None | Some((_, Encoding::Utf8)) => Ok(Box::new(source)),
        Some((_, Encoding::Utf16 { is_big_endian })) => {
            let is_big_endian = *is_big_endian;
            Ok(Box::new(Utf16 { source, is_big_endian, read: 2, decoded: String::new(), consumed: 0 }))
        }
        Some((_, Encoding::Utf32)) => Err(Error::other("the text is UTF-32: save it as UTF-8")),
    }
}

/// Converts UTF-16 to UTF-8 line by line, so that each record is sent as soon as it is there.
struct Utf16<R> {
    source: R,
    is_big_endian: bool,
    /// Bytes read so far, for error messages.
    read: u64,
    decoded: String,
    /// Bytes of `decoded` that were consumed.
    consumed: usize,
}

impl<R: BufRead> BufRead for Utf16<R> {
    fn fill_buf(&mut self) -> Result<&[u8]> {
        /// Longer lines are returned in parts.
        const MAX_BYTES: usize = 64 << 10;
        if self.consumed >= self.decoded.len() {
            self.decoded.clear();
            self.consumed = 0;
            while self.decoded.len() < MAX_BYTES && !self.decoded.ends_with('\n') {
                let Some(character) = self.character()? else { break };
                self.decoded.push(character);
            }
        }
        Ok(self.decoded.as_bytes().get(self.consumed..).unwrap_or_default())
    }

    fn consume(&mut self, count: usize) {
        self.consumed = self.consumed.saturating_add(count);
    }
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

impl<R: BufRead> Utf16<R> {
    fn character(&mut self) -> Result<Option<char>> {
        let Some(first) = self.unit()? else { return Ok(None) };
        let is_half = (0xd800..0xdc00).contains(&first);
        let second = if is_half { self.unit()? } else { None };
        let mut characters = char::decode_utf16(std::iter::once(first).chain(second));
        characters.next().transpose().map_err(|_| self.wrong())
    }

    fn unit(&mut self) -> Result<Option<u16>> {
        let mut pair = Vec::with_capacity(2);
        let count = self.source.by_ref().take(2).read_to_end(&mut pair)?;
        self.read = self.read.saturating_add(u64::try_from(count).unwrap_or(0));
        match pair[..] {
            [] => Ok(None),
            [first, second] if self.is_big_endian => Ok(Some(u16::from_be_bytes([first, second]))),
            [first, second] => Ok(Some(u16::from_le_bytes([first, second]))),
            _ => Err(self.wrong()),
        }
    }

    fn wrong(&self) -> Error {
        let read = self.read;
        Error::other(format!(
            "the text has a UTF-16 byte-order mark, but is not valid UTF-16 at byte {read}: save it as UTF-8"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> std::result::Result<String, String> {
        let mut text = String::new();
        let mut source = decoded(Box::new(Cursor::new(bytes.to_vec()))).map_err(|error| error.to_string())?;
        source.read_to_string(&mut text).map_err(|error| error.to_string())?;
        Ok(text)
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
    fn invalid_text_is_rejected_with_its_cause() {
        for (bytes, why) in [
            (&b"\xff\xfea\0b"[..], "byte 5"),
            (b"\xff\xfe\x00\xd8a\0", "byte 6"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
            (b"\0\0\xfe\xff\0\0\0a", "UTF-32"),
        ] {
            let error = read(bytes).expect_err("invalid text");
            assert!(error.contains(why), "{bytes:?}: {error}");
        }
    }
}
