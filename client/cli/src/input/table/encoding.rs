//! Detects and decodes text that is not UTF-8.

use std::collections::HashSet;
use std::io::{BufRead, BufReader, Error, Read, Result};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Decoder, DecoderResult, Encoding, ISO_8859_4, MACINTOSH, UTF_8, WINDOWS_1252};

use super::cell::shown;
use super::quotes::MAX_ROW_BYTES;

/// What the detector gets of the lines that are not UTF-8.
const SAMPLE_BYTES: usize = 128 << 10;
/// With fewer different words, the detector often confuses the encodings of Latin letters.
const ENOUGH_WORDS: usize = 10;
/// In Windows-1252. They belong to no language, so the detector takes them for letters of any.
const SIGNS: &str = "€£¥±°·©®–—…\u{a0}";

/// What the lines of a file say about its encoding.
#[derive(Default)]
pub(super) struct Evidence {
    /// The first lines that are not UTF-8.
    sample: Vec<u8>,
    other_lines: u64,
    /// Those with more than ASCII.
    utf_8_lines: u64,
    has_line_feeds: bool,
}

impl Evidence {
    pub(super) fn gather(mut source: impl BufRead) -> Result<Self> {
        let mut evidence = Self::default();
        let mut lines = Vec::new();
        // The reader of the rows reports a longer line.
        while lines.len() <= MAX_ROW_BYTES {
            let bytes = source.fill_buf()?;
            if bytes.is_empty() {
                evidence.add(&lines);
                break;
            }
            let last_end = bytes.iter().rposition(is_line_end);
            let count = last_end.map_or(bytes.len(), |end| end + 1);
            lines.extend_from_slice(&bytes[..count]);
            source.consume(count);
            if last_end.is_some() {
                evidence.add(&lines);
                lines.clear();
            }
        }
        Ok(evidence)
    }

    /// `named` is that of the flag.
    pub(super) fn encoding(&self, named: Option<&'static Encoding>) -> Result<&'static Encoding> {
        match named {
            Some(named) if self.other_lines > 0 || self.utf_8_lines == 0 => Ok(named),
            _ if self.other_lines == 0 => Ok(UTF_8),
            _ => self.detect().map_err(Error::other),
        }
    }

    /// Quotes a word by which a person can judge an encoding.
    pub(super) fn example(&self, encoding: &'static Encoding) -> String {
        let text = self.decoded(encoding);
        shown(foreign_words(&text).next().unwrap_or_default())
    }

    fn add(&mut self, lines: &[u8]) {
        self.has_line_feeds |= lines.contains(&b'\n');
        if lines.is_ascii() {
            return;
        }
        for line in lines.split_inclusive(is_line_end).filter(|line| !line.is_ascii()) {
            if str::from_utf8(line).is_ok() {
                self.utf_8_lines += 1;
                continue;
            }
            self.other_lines += 1;
            if self.sample.len() < SAMPLE_BYTES {
                self.sample.extend_from_slice(line);
            }
        }
    }

    fn detect(&self) -> std::result::Result<&'static Encoding, String> {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(&self.sample, true);
        let guess = match detector.guess(None, Utf8Detection::Deny) {
            // No spreadsheet saves it, and words such as `naïve` suggest it.
            guess if guess == ISO_8859_4 => WINDOWS_1252,
            guess => guess,
        };

        // A few short lines of Chinese or Korean are UTF-8 by chance.
        let by_chance = if guess.is_single_byte() { 0 } else { self.other_lines / 10 };
        if self.utf_8_lines > by_chance {
            let text = self.decoded(UTF_8);
            let word = foreign_words(&text).find(|word| word.contains(char::REPLACEMENT_CHARACTER));
            return Err(format!(
                "{} is not UTF-8, but other lines are: correct it, or name one --encoding for all lines",
                shown(word.unwrap_or_default())
            ));
        }

        let western = self.decoded(WINDOWS_1252);
        let words: HashSet<_> = foreign_words(&western).collect();
        if words.iter().all(|word| word.chars().all(|sign| SIGNS.contains(sign))) {
            return Ok(WINDOWS_1252);
        }
        // The detector does not know the encoding of old Macs, whose lines end with CR alone.
        if !self.has_line_feeds && !self.is_plausible(guess) && self.is_plausible(MACINTOSH) {
            return Ok(MACINTOSH);
        }
        let has_rival = words.len() < ENOUGH_WORDS && self.decoded(guess) != western && self.is_plausible(WINDOWS_1252);
        if self.is_plausible(guess) && !has_rival {
            return Ok(guess);
        }

        let mut candidates = vec![guess, WINDOWS_1252, MACINTOSH];
        candidates.dedup();
        let readings =
            candidates.into_iter().map(|encoding| format!("{} in {}", self.example(encoding), encoding.name()));
        Err(format!("it is not UTF-8, and has {}: name its --encoding", readings.collect::<Vec<_>>().join(", or ")))
    }

    fn decoded(&self, encoding: &'static Encoding) -> String {
        encoding.decode_without_bom_handling(&self.sample).0.into_owned()
    }

    fn is_plausible(&self, encoding: &'static Encoding) -> bool {
        let text = self.decoded(encoding);
        let words: HashSet<_> = foreign_words(&text).collect();
        let garbled = words.iter().filter(|word| is_garbled(word)).count();
        5 * garbled < words.len()
    }
}

pub(super) fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}

/// Returns the words that have more than ASCII.
fn foreign_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphabetic()).filter(|word| !word.is_ascii())
}

/// Whether a word looks as if it was read in a wrong encoding, as `FrŽdŽric`, `G³ogów` and `Ìîñêâà` do.
fn is_garbled(word: &str) -> bool {
    const JOINERS: &str = "’´·–—…\u{a0}\u{ad}";
    const GREEK_TO_ARABIC: std::ops::Range<char> = '\u{370}'..'\u{700}';
    let letters: Vec<char> = word.chars().collect();
    let is_latin = |letter: char| letter.is_alphabetic() && letter < '\u{250}';

    let has_inner_capital = letters
        .array_windows()
        .any(|[before, letter]| before.is_ascii_lowercase() && !letter.is_ascii() && letter.is_uppercase());
    let has_inner_sign = letters.array_windows().any(|[before, letter, after]| {
        before.is_ascii() && after.is_ascii() && !is_latin(*letter) && !JOINERS.contains(*letter)
    });
    let has_only_accents = letters.windows(4).any(|run| run.iter().all(|letter| ('¡'..='ÿ').contains(letter)));
    let mixes_alphabets =
        letters.iter().any(char::is_ascii) && letters.iter().any(|letter| GREEK_TO_ARABIC.contains(letter));
    has_inner_capital || mixes_alphabets || has_inner_sign || has_only_accents || word.contains(char::is_control)
}

/// Returns text as UTF-8.
pub(super) fn decoded<'a>(source: impl BufRead + 'a, encoding: &'static Encoding) -> Box<dyn BufRead + 'a> {
    if encoding == UTF_8 {
        return Box::new(source);
    }
    let decoder = encoding.new_decoder_without_bom_handling();
    Box::new(BufReader::new(Decoding { source, decoder, has_ended: false }))
}

/// Each read must have room for a character, as that of a `BufReader` has.
struct Decoding<R> {
    source: R,
    decoder: Decoder,
    has_ended: bool,
}

impl<R: BufRead> Read for Decoding<R> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        while !self.has_ended {
            let bytes = self.source.fill_buf()?;
            self.has_ended = bytes.is_empty();
            let (result, read, written) =
                self.decoder.decode_to_utf8_without_replacement(bytes, buffer, self.has_ended);
            self.source.consume(read);
            if let DecoderResult::Malformed(..) = result {
                let name = self.decoder.encoding().name();
                return Err(Error::other(format!("the text is not {name}: name another --encoding")));
            }
            if written > 0 {
                return Ok(written);
            }
        }
        Ok(0)
    }
}
