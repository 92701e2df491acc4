//! Reads a user's file within a size limit, in the encodings and with the line ends that Java and Windows write.
//!
//! Errors give the cause. The caller adds the name of the file.

use std::fs::File;
use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};

use crate::encoding::{self, Origin};

/// The largest file with settings, a secret, keys or certificates.
pub const MAX_BYTES: u64 = 4 << 20;

const BYTE_ORDER_MARK: char = '\u{feff}';
/// Ctrl-Z, which `copy` on Windows appends to the files that it joins.
const END_OF_FILE: char = '\u{1a}';

/// Reads a text file of at most [`MAX_BYTES`]. Its lines end with LF in the result.
pub fn read(path: &Path) -> Result<String> {
    read_at_most(path, MAX_BYTES)
}

/// Reads a text file of at most `max_bytes`. Its lines end with LF in the result.
pub fn read_at_most(path: &Path, max_bytes: u64) -> Result<String> {
    decode_file(path, &bytes_of(File::open(path)?, max_bytes)?)
}

/// Reads at most [`MAX_BYTES`] of text from standard input. Its lines end with LF in the result.
pub fn read_standard_input() -> Result<String> {
    decode_file(Path::new("stdin"), &bytes_of(std::io::stdin(), MAX_BYTES)?)
}

/// Reads a file that contains nothing but a password or a token. Line ends after it do not count.
pub fn read_secret(path: &Path) -> Result<String> {
    secret_of(File::open(path)?)
}

/// Reads a password or a token from standard input or another stream. It must be UTF-8 or have a byte-order mark.
pub fn secret_of(source: impl Read) -> Result<String> {
    let bytes = bytes_of(source, MAX_BYTES)?;
    let (text, _, is_malformed) = UTF_8.decode(&bytes);
    let text = content(&text)?;
    if is_malformed {
        let reason = "it is not valid UTF-8 or UTF-16, and the encoding of a secret is never guessed: save it as UTF-8";
        return Err(Error::new(ErrorKind::InvalidData, reason));
    }
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// Reads a file of at most [`MAX_BYTES`] that may be binary, such as a key store.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>> {
    bytes_of(File::open(path)?, MAX_BYTES)
}

/// Converts the bytes of a text file to text whose lines end with LF, and reports a legacy encoding to the user.
pub fn decode_file(name: &Path, bytes: &[u8]) -> Result<String> {
    let (text, encoding) = text_and_encoding(bytes)?;
    encoding::report(name, encoding);
    Ok(text)
}

/// Converts bytes to text whose lines end with LF, without reporting a legacy encoding.
pub fn decode(bytes: &[u8]) -> Result<String> {
    text_and_encoding(bytes).map(|(text, _)| text)
}

/// Converts a file in which only ASCII matters, such as PEM, to text whose lines end with LF.
///
/// That needs no guess: bytes in a legacy encoding become replacement characters.
pub fn decode_ascii(bytes: &[u8]) -> Result<String> {
    let (text, ..) = UTF_8.decode(bytes);
    content(&text).map(with_line_feeds)
}

fn text_and_encoding(bytes: &[u8]) -> Result<(String, &'static Encoding)> {
    // A byte-order mark takes precedence over the guess.
    let (text, encoding, is_malformed) = encoding::detect(bytes, Origin::Western).decode(bytes);
    let text = content(&text)?;
    if is_malformed {
        return Err(encoding::invalid_text(encoding));
    }
    Ok((with_line_feeds(text), encoding))
}

/// Strips a leading byte-order mark and a trailing Ctrl-Z from decoded text. Fails if the text has zero bytes, which
/// means that the file is binary or in an unsupported encoding.
fn content(text: &str) -> Result<&str> {
    if text.contains('\0') {
        let reason = "it has zero bytes, as binary files, UTF-32 and UTF-16 without a byte-order mark have";
        return Err(Error::new(ErrorKind::InvalidData, format!("{reason}: save it as UTF-8")));
    }
    Ok(text.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(END_OF_FILE))
}

/// Converts the line ends CRLF and CR to LF.
fn with_line_feeds(text: &str) -> String {
    let mut lines = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        // Files that were joined have a mark at the start of each part.
        let line = line.trim_start_matches(BYTE_ORDER_MARK);
        // A file that was converted to CRLF twice has CRCRLF.
        let (line, end) = line.strip_suffix('\n').map_or((line, ""), |line| (line.trim_end_matches('\r'), "\n"));
        lines.push_str(&line.replace('\r', "\n"));
        lines.push_str(end);
    }
    lines
}

/// Reads a source of at most `max_bytes`. It does not ask for the size, because pipes and devices have none.
fn bytes_of(source: impl Read, max_bytes: u64) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(max_bytes.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        let reason = format!("it is larger than the limit of {} MiB", max_bytes >> 20);
        return Err(Error::new(ErrorKind::FileTooLarge, reason));
    }
    Ok(bytes)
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
            let encodings: [Vec<u8>; 6] = [
                saved.clone().into_bytes(),
                marked.clone().into_bytes(),
                format!("{saved}\u{1a}").into_bytes(),
                saved.chars().map(|letter| u8::try_from(letter).unwrap_or(0x80)).collect(),
                marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ];
            for bytes in encodings {
                assert_eq!(decode(&bytes).expect("text"), text, "{bytes:?}");
            }
        }
    }

    /// Without a region, the detector takes these Latin-1 values for Big5, Polish and Latvian.
    #[test]
    fn short_values_in_latin_1_keep_their_letters() {
        for value in ["s3cr£t", "£5", "naïve", "µg"] {
            let line = format!("password={value}\n");
            assert_eq!(decode(&encoding_rs::WINDOWS_1252.encode(&line).0).expect("text"), line);
        }
    }

    #[test]
    fn the_encoding_of_a_secret_is_never_guessed() {
        let error = secret_of(&b"gr\xfcn\n"[..]).expect_err("Latin-1").to_string();
        assert!(error.contains("never guessed"), "{error}");
    }

    #[test]
    fn a_secret_keeps_its_spaces() {
        assert_eq!(secret_of(&b"\xff\xfe \0\xe4\0 \0\r\0\n\0"[..]).expect("text"), " ä ");
    }

    #[test]
    fn what_is_not_text_or_has_no_end_is_rejected() {
        for (bytes, reason) in [
            (&b"a\0=\0b\0"[..], "UTF-16 without a byte-order mark"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
            (b"\xff\xfea\0b", "not valid UTF-16LE"),
            (b"\xff\xfe\x00\xd8a\0", "not valid UTF-16LE"),
        ] {
            let error = decode(bytes).expect_err(reason).to_string();
            assert!(error.contains(reason), "{error}");
        }
        assert!(secret_of(std::io::repeat(b'a').take(MAX_BYTES)).is_ok());
        let error = secret_of(std::io::repeat(b'a')).expect_err("no end");
        assert_eq!(error.to_string(), "it is larger than the limit of 4 MiB");
    }
}
