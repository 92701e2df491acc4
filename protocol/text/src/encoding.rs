//! Converts bytes to UTF-8, and tells the user about each file whose encoding was guessed.
//!
//! Windows, Excel and Java save text in legacy encodings that nothing in the file names. `chardetng` guesses the
//! encoding, and `encoding_rs` decodes it and reads byte-order marks. No rule here corrects a guess. Instead, every
//! guess is reported, and invalid bytes are an error rather than a replacement character.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Error, ErrorKind, Read, Result};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

static GUESSES: Mutex<Guesses> = Mutex::new(Guesses { files: BTreeSet::new(), reporter: None });

/// Tells the user that a file was read in the legacy encoding with this name.
pub type Reporter = fn(&Path, &str);

/// The region that a text probably comes from. It decides between the encodings of Latin letters.
#[derive(Clone, Copy, Debug)]
pub enum Origin {
    /// Western Europe or America. This suits settings, because Java writes Latin-1 in every country.
    Western,
    /// Any region. This suits data.
    Unknown,
}

/// The files that this process has read in a legacy encoding, each with the name of that encoding.
struct Guesses {
    files: BTreeSet<(PathBuf, &'static str)>,
    reporter: Option<Reporter>,
}

/// Guesses the encoding of text without a byte-order mark. Valid UTF-8, including ASCII, is always UTF-8.
pub fn detect(bytes: &[u8], origin: Origin) -> &'static Encoding {
    // The detector takes a region as a top-level domain.
    let domain = match origin {
        Origin::Western => Some(b"fr".as_slice()),
        Origin::Unknown => None,
    };
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    detector.guess(domain, Utf8Detection::Allow)
}

/// Wraps a stream in a reader that converts it from `encoding` to UTF-8. The reader waits for no more input than the
/// next character needs, and fails at invalid bytes. A stream that is already UTF-8 is returned without validation.
pub fn decoded<'a>(source: impl BufRead + 'a, encoding: &'static Encoding) -> Box<dyn BufRead + 'a> {
    if encoding == UTF_8 {
        return Box::new(source);
    }
    let decoder = encoding.new_decoder_without_bom_handling();
    Box::new(BufReader::new(DecodingReader { source, decoder, has_ended: false, is_malformed: false }))
}

/// Reports that a file was read in an encoding, if that is a legacy encoding. Each file is reported once.
pub fn report(file: &Path, encoding: &'static Encoding) {
    // This is UTF-8 for UTF-16, too.
    if encoding.output_encoding() == UTF_8 {
        return;
    }

    let mut guesses = GUESSES.lock().unwrap_or_else(PoisonError::into_inner);
    let is_new = guesses.files.insert((file.to_owned(), encoding.name()));
    if is_new && let Some(reporter) = guesses.reporter {
        reporter(file, encoding.name());
    }
}

/// Sets the reporter of this process. Only the first call counts.
///
/// The reporter also gets the files that were read earlier, because a node reads its settings before it can log.
pub fn report_to(reporter: Reporter) {
    let mut guesses = GUESSES.lock().unwrap_or_else(PoisonError::into_inner);
    if guesses.reporter.is_some() {
        return;
    }

    guesses.reporter = Some(reporter);
    for (file, encoding) in &guesses.files {
        reporter(file, encoding);
    }
}

/// A reader that converts its source to UTF-8 on the fly. The buffer of each read must have space for at least one
/// character, as that of a `BufReader` does.
struct DecodingReader<R> {
    source: R,
    decoder: Decoder,
    has_ended: bool,
    is_malformed: bool,
}

impl<R: BufRead> Read for DecodingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        while !self.has_ended && !self.is_malformed {
            let bytes = self.source.fill_buf()?;
            self.has_ended = bytes.is_empty();
            let (result, read, written) =
                self.decoder.decode_to_utf8_without_replacement(bytes, buffer, self.has_ended);
            self.source.consume(read);

            // The text before invalid bytes is returned first, so that the caller's error names the right line.
            self.is_malformed = matches!(result, DecoderResult::Malformed(..));
            if written > 0 {
                return Ok(written);
            }
        }
        if self.is_malformed { Err(invalid_text(self.decoder.encoding())) } else { Ok(0) }
    }
}

pub(crate) fn invalid_text(encoding: &'static Encoding) -> Error {
    Error::new(ErrorKind::InvalidData, format!("the text is not valid {}: save it as UTF-8", encoding.name()))
}

#[cfg(test)]
mod tests {
    use encoding_rs::UTF_16LE;

    use super::*;

    #[test]
    fn a_stream_returns_its_lines_up_to_invalid_bytes() {
        for invalid in [&b"b"[..], b"\x00\xd8a\0"] {
            let bytes = [b"\xe4\0\n\0", invalid].concat();
            let mut lines = decoded(&bytes[..], UTF_16LE).lines();
            assert_eq!(lines.next().expect("a line").expect("valid"), "ä");
            let error = lines.next().expect("a line").expect_err("invalid");
            assert_eq!(error.to_string(), "the text is not valid UTF-16LE: save it as UTF-8");
        }
    }
}
