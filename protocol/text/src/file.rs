//! Reads a user's file within a size limit, in the encodings and with the line ends that Java and Windows write.
//!
//! Errors give the cause. The caller adds the name of the file.

use std::fs::File;
use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

/// The largest file with settings, a secret, keys or certificates.
pub const MAX_BYTES: u64 = 4 << 20;

/// What Windows-1252 has in place of the control characters 0x80 to 0x9f of Latin-1.
const WINDOWS_1252: [char; 32] = [
    '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}', '\u{90}', '‘', '’',
    '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
];
const BYTE_ORDER_MARK: char = '\u{feff}';
/// Ctrl-Z, which `copy` on Windows appends to the files that it joins.
const END_OF_FILE: char = '\u{1a}';

/// Reads a text file of at most [`MAX_BYTES`]. Its lines end with LF in the result.
pub fn read(path: &Path) -> Result<String> {
    read_at_most(path, MAX_BYTES)
}

/// Reads a text file with another limit.
pub fn read_at_most(path: &Path, max_bytes: u64) -> Result<String> {
    decode(&bytes_of(File::open(path)?, max_bytes)?)
}

/// Reads text from standard input or another stream.
pub fn text_of(source: impl Read) -> Result<String> {
    decode(&bytes_of(source, MAX_BYTES)?)
}

/// Reads a file that contains nothing but a password or a token. Line ends after it do not count.
pub fn read_secret(path: &Path) -> Result<String> {
    secret_of(File::open(path)?)
}

/// Reads a password or a token from standard input or another stream.
pub fn secret_of(source: impl Read) -> Result<String> {
    let text = characters(&bytes_of(source, MAX_BYTES)?)?;
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// Reads a file of at most [`MAX_BYTES`] that may be binary, such as a key store.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>> {
    bytes_of(File::open(path)?, MAX_BYTES)
}

/// Converts the bytes of a text file to text whose lines end with LF.
///
/// A byte-order mark announces UTF-8, UTF-16 or UTF-32. Otherwise a line is UTF-8 if it can be, and else Windows-1252,
/// which has all letters of the Latin-1 in Java's properties files. Lines may end with LF, CRLF or CR.
pub fn decode(bytes: &[u8]) -> Result<String> {
    let text = characters(bytes)?;
    let mut lines = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        // Files that were joined have a mark at the start of each part.
        let line = line.trim_start_matches(BYTE_ORDER_MARK);
        // A file that was converted to CRLF twice has CRCRLF.
        let (line, end) = line.strip_suffix('\n').map_or((line, ""), |line| (line.trim_end_matches('\r'), "\n"));
        lines.push_str(&line.replace('\r', "\n"));
        lines.push_str(end);
    }
    Ok(lines)
}

/// The size that a file reports is not asked, because pipes and devices have none.
fn bytes_of(source: impl Read, max_bytes: u64) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(max_bytes.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        let reason = format!("it is larger than the limit of {} MiB", max_bytes >> 20);
        return Err(Error::new(ErrorKind::FileTooLarge, reason));
    }
    Ok(bytes)
}

fn characters(bytes: &[u8]) -> Result<String> {
    let invalid = |reason: &str| Error::new(ErrorKind::InvalidData, format!("{reason}: save it as UTF-8"));
    let text = match bytes {
        [0xff, 0xfe, 0, 0, rest @ ..] => utf_32(rest, u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, rest @ ..] => utf_32(rest, u32::from_be_bytes),
        [0xff, 0xfe, rest @ ..] => utf_16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf_16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => Some(utf_8_or_windows_1252(rest)),
    };
    let text = text.ok_or_else(|| invalid("it has the byte-order mark of UTF-16 or UTF-32, but other text"))?;
    if text.contains('\0') {
        return Err(invalid("it has zero bytes, as binary files and UTF-16 without a byte-order mark have"));
    }
    Ok(text.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(END_OF_FILE).to_owned())
}

fn utf_32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Option<String> {
    let (units, []) = bytes.as_chunks() else { return None };
    units.iter().map(|bytes| char::from_u32(unit(*bytes))).collect()
}

fn utf_16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (units, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(units.iter().map(|bytes| unit(*bytes))).map(|letter| letter.ok()).collect()
}

/// Decides for each line, so that an old comment does not change a password that a newer editor has added.
fn utf_8_or_windows_1252(bytes: &[u8]) -> String {
    let letter = |byte: &u8| match byte {
        0x80..=0x9f => WINDOWS_1252[usize::from(byte - 0x80)],
        _ => char::from(*byte),
    };
    let mut text = String::with_capacity(bytes.len());
    for line in bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')) {
        match str::from_utf8(line) {
            Ok(line) => text.push_str(line),
            Err(_) => text.extend(line.iter().map(letter)),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_and_line_end_gives_the_same_text() {
        let text = "# Größe\na=5 €\n\nb=c\n";
        for end in ["\n", "\r\n", "\r", "\r\r\n"] {
            let saved = text.replace('\n', end);
            let marked = format!("\u{feff}{saved}");
            let encodings: [Vec<u8>; 8] = [
                saved.clone().into_bytes(),
                marked.clone().into_bytes(),
                format!("{saved}\u{1a}").into_bytes(),
                saved.chars().map(|letter| u8::try_from(letter).unwrap_or(0x80)).collect(),
                marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
                marked.chars().flat_map(|letter| u32::from(letter).to_le_bytes()).collect(),
                marked.chars().flat_map(|letter| u32::from(letter).to_be_bytes()).collect(),
            ];
            for bytes in encodings {
                assert_eq!(decode(&bytes).expect("text"), text, "{bytes:?}");
            }
        }
        assert_eq!(decode(b"# \xe9\n\xef\xbb\xbfa=\xc3\xa9").expect("two files joined"), "# é\na=é");
    }

    #[test]
    fn a_secret_keeps_its_spaces() {
        assert_eq!(secret_of(&b"\xff\xfe \0\xe4\0 \0\r\0\n\0"[..]).expect("text"), " ä ");
    }

    #[test]
    fn what_is_not_text_or_has_no_end_is_rejected() {
        for (bytes, reason) in [
            (&b"a\0=\0b\0"[..], "UTF-16 without a byte-order mark"),
            (b"\xff\xfea\0b", "but other text"),
            (b"\xff\xfe\x00\xd8a\0", "but other text"),
        ] {
            let error = decode(bytes).expect_err(reason).to_string();
            assert!(error.contains(reason), "{error}");
        }
        assert!(secret_of(std::io::repeat(b'a').take(MAX_BYTES)).is_ok());
        let error = secret_of(std::io::repeat(b'a')).expect_err("no end");
        assert_eq!(error.to_string(), "it is larger than the limit of 4 MiB");
    }
}
