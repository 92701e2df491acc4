//! The bytes of a user's text file, in any encoding.

use highwater_text::file::{decode, secret_of};

use crate::memory::bounded;

/// An error with its message.
const CONSTANT: u64 = 1024;

/// Takes one input.
pub fn run(bytes: &[u8]) {
    let secret = bounded(bytes.len(), CONSTANT, || secret_of(bytes));
    let decoded = bounded(bytes.len(), CONSTANT, || decode(bytes));
    assert!(secret.is_err() || decoded.is_ok(), "a secret is text");
    let Ok(text) = decoded else { return };
    assert!(!text.contains(['\r', '\0']), "{text:?}");

    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf_16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(decode(&utf_16).ok(), decode(text.as_bytes()).ok(), "Windows saves the same text");
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds: [&[u8]; 6] = [
        b"\xef\xbb\xbfa\r\nb\r\r\nc\rd\x1a",
        b"# \xe9\x80\na=\xc3\xa9",
        b"\xff\xfea\0\x3d\xd8\x00\xde",
        b"\xfe\xff\0a\xd8\x3d",
        b"\xff\xfe\0\0a\0\0\0",
        b"\0\0\xfe\xff\0\x11\0\0",
    ];
    seeds.map(<[u8]>::to_vec).into()
}
