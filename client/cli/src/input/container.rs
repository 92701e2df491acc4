//! Tells by its first bytes whether a file is compressed, or has no lines at all.

use std::io::{BufRead, BufReader, Cursor, Error, Read, Result};

use flate2::bufread::MultiGzDecoder;

#[derive(Clone, Copy)]
enum Container {
    Gzip,
    Zstd,
    /// A file format that is recognized but not supported, with its name.
    Unreadable(&'static str),
}

/// The magic bytes at the start of compressed and other binary file formats. No text file begins with any of them.
const MARKS: [(&[u8], Container); 14] = [
    (b"\x1f\x8b\x08", Container::Gzip),
    (b"\x28\xb5\x2f\xfd", Container::Zstd),
    (b"\x50\x2a\x4d\x18", Container::Zstd),
    (b"Obj\x01", Container::Unreadable("Avro")),
    (b"PAR1\x15", Container::Unreadable("Parquet")),
    (b"ARROW1\0", Container::Unreadable("Arrow")),
    (b"SQLite format 3\0", Container::Unreadable("SQLite")),
    (b"PK\x03\x04", Container::Unreadable("ZIP or Excel")),
    (b"\xd0\xcf\x11\xe0", Container::Unreadable("Excel")),
    (b"\x78\x9c", Container::Unreadable("zlib")),
    (b"\xfd7zXZ\0", Container::Unreadable("xz")),
    (b"7z\xbc\xaf", Container::Unreadable("7-Zip")),
    (b"\x04\x22\x4d\x18", Container::Unreadable("LZ4")),
    (b"\xff\x06\0\0sNaPpY", Container::Unreadable("Snappy")),
];
/// The offset of the magic string `ustar` in the header of a tar file.
const TAR_MARK_AT: usize = 257;
/// The maximum number of nested compression layers. A download may have compressed a file that was already compressed.
const MAX_LAYERS: usize = 2;

/// Returns the content of a compressed file, and any other text as it is.
pub(super) fn unpacked(mut source: Box<dyn BufRead>) -> Result<Box<dyn BufRead>> {
    for _ in 0..=MAX_LAYERS {
        let head = read_head(&mut source)?;
        if head.is_empty() {
            // A terminal reports its end only once.
            return Ok(Box::new(std::io::empty()));
        }
        let container = MARKS.iter().find(|(mark, _)| head.starts_with(mark)).map(|(_, container)| *container);
        if let Some(name) = other_container(&head) {
            return Err(unreadable(name));
        }

        let whole = Cursor::new(head).chain(source);
        source = match container {
            None => return Ok(Box::new(whole)),
            Some(Container::Gzip) => Box::new(BufReader::new(MultiGzDecoder::new(whole))),
            Some(Container::Zstd) => Box::new(BufReader::new(zstd::Decoder::with_buffer(whole)?)),
            Some(Container::Unreadable(name)) => return Err(unreadable(name)),
        };
    }
    Err(Error::other(format!("it is compressed more than {MAX_LAYERS} times: unpack it first")))
}

/// Detects the binary formats whose first bytes could also begin a text file (bzip2, ORC, zlib, tar), and returns the
/// format's name.
fn other_container(head: &[u8]) -> Option<&'static str> {
    match head {
        [b'B', b'Z', b'h', _, rest @ ..] if rest.starts_with(b"1AY&SY") => Some("bzip2"),
        [b'O', b'R', b'C', rest @ ..] if rest.contains(&0) => Some("ORC"),
        [0x78, 0x01 | 0xda, rest @ ..] if rest.iter().any(|byte| *byte < b'\t') => Some("zlib"),
        _ => head.get(TAR_MARK_AT - 1..)?.starts_with(b"\0ustar").then_some("tar"),
    }
}

/// Reads the start of the input, but only while it could still be a format's magic bytes. Waiting for more would block
/// if a person is typing the input.
fn read_head(source: &mut dyn BufRead) -> Result<Vec<u8>> {
    let mut head = Vec::new();
    while MARKS.iter().any(|(mark, _)| mark.len() > head.len() && mark.starts_with(&head)) {
        let more = source.fill_buf()?;
        let count = more.len();
        if count == 0 {
            break;
        }
        head.extend_from_slice(more);
        source.consume(count);
    }
    Ok(head)
}

fn unreadable(format: &str) -> Error {
    Error::other(format!(
        "the file has the format {format}, which this command cannot divide into records: unpack it, or convert it to JSON lines or \
         CSV. --input raw sends it as one record"
    ))
}
