//! The language of `-f`: how `consume` prints a record, and how `produce` reads one.
//!
//! | verb | meaning | verb | meaning |
//! |---|---|---|---|
//! | `%t` `%T` | topic, its length | `%p` | partition |
//! | `%k` `%K` | key, its length | `%o` | offset |
//! | `%v` `%V` | value, its length (kcat's `%s` `%S`) | `%e` | leader epoch |
//! | `%h{…}` `%H` | each header in an inner format, number of headers | `%d` | timestamp in milliseconds |
//! | `%a{compression}` | compression | `%i` | number of the record, from 1 |
//! | `%a{timestamp-type}` | `create-time` or `append-time` | `%%` `%{` `%}` | these characters |
//!
//! `{hex}`, `{base64}` or `{json}` after a verb encodes its bytes; lengths count the bytes before encoding. Numbers take `{ascii}`,
//! `{hex64}` to `{hex8}`, `{big64}` to `{big8}` and `{little64}` to `{little8}`; a number that does not fit is an error. The timestamp
//! takes `{strftime[…]}`, in UTC. `\n`, `\t`, `\r`, `\0`, `\\` and `\x1f` stand for one byte.
//!
//! A length of -1 means null. With lengths or `{json}`, `consume -f X | produce -f X` loses nothing. Otherwise a part ends where the text
//! after it begins, so it must not contain that text, and an empty key is read as null.

mod parse;
mod read;
mod write;

use std::io::IsTerminal;

pub(crate) use read::InputFormat;

/// The `--help` text that explains the format string syntax.
pub(crate) const HELP: &str = "\
Formats:
  %t %k %v         topic, key, value (%s is the same as %v)
  %T %K %V         their lengths, or -1 for null (%S is the same as %V)
  %h{…} %H         each header, in a format of %k %v %K %V; number of headers
  %p %o %e %d      partition, offset, leader epoch, timestamp in milliseconds
  %i %a{…}         only for consume: number of the record; %a{compression},
                   %a{timestamp-type}
  %d{strftime[…]}  the timestamp in UTC
  {hex} {base64} {json}             after %t, %k or %v
  {hex64} {big64} {little64} … {…8} after a number
  %% %{ %} \\n \\t \\r \\0 \\\\ \\x1f  these characters
To copy records without loss, use '%K %V %k%v\\n' or '%k{json} %v{json}\\n' on both sides.";

/// A parsed format.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Format {
    pieces: Vec<Piece>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Piece {
    Literal(Vec<u8>),
    Bytes(Part, Coding),
    Number(Number, Width),
    Time(String),
    Headers(Vec<Piece>),
    Attribute(Attribute),
}

/// A part of a record or header that consists of bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Part {
    Topic,
    Key,
    Value,
}

/// How bytes are encoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Coding {
    Plain,
    Hex,
    Base64,
    /// Null, a string, or an object with base64.
    Json,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Number {
    Length(Part),
    Headers,
    Partition,
    Offset,
    LeaderEpoch,
    Timestamp,
    Count,
}

/// How numbers are encoded, with their size in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Width {
    Ascii,
    Hex(usize),
    Big(usize),
    Little(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Attribute {
    Compression,
    TimestampType,
}

impl Piece {
    fn has_bytes_of(&self, part: Part) -> bool {
        matches!(self, Self::Bytes(own, _) if *own == part)
    }

    fn has_length_of(&self, part: Part) -> bool {
        matches!(self, Self::Number(Number::Length(own), _) if *own == part)
    }
}

impl Format {
    /// Whether the format includes the record's key or the key's length.
    pub(crate) fn has_key(&self) -> bool {
        self.pieces.iter().any(|piece| piece.has_bytes_of(Part::Key) || piece.has_length_of(Part::Key))
    }
}

/// Prints a hint at a terminal if the format uses `%T`, which is the length of the topic name here but the timestamp in
/// kcat.
pub(crate) fn hint(format: &Format) {
    let has_topic_length = format.pieces.iter().any(|piece| piece.has_length_of(Part::Topic));
    if has_topic_length && std::io::stderr().is_terminal() {
        eprintln!("highwater: %T is the length of the topic name; for the timestamp (%T in kcat), use %d");
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use bytes::Bytes;
    use highwater_client::Header;
    use highwater_common::record::CliRecord;
    use proptest::prelude::*;

    use super::*;
    use crate::any_record::records;

    fn record() -> CliRecord {
        CliRecord {
            topic: "orders".into(),
            partition: Some(2),
            offset: Some(41),
            leader_epoch: Some(7),
            timestamp: Some(1_793_491_200_123),
            key: Some(Bytes::from_static(b"k1")),
            value: Some(Bytes::from_static(b"v\xff")),
            headers: vec![
                Header { key: Bytes::from_static(b"a"), value: Some(Bytes::from_static(b"1")) },
                Header { key: Bytes::from_static(b"b"), value: None },
            ],
            ..CliRecord::default()
        }
    }

    fn written(format: &str, record: &CliRecord) -> Vec<u8> {
        let mut out = Vec::new();
        Format::parse(format).expect(format).write(record, 3, &mut out).expect(format);
        out
    }

    fn check(format: &str, expected: impl AsRef<[u8]>) {
        let out = written(format, &record());
        let expected = expected.as_ref();
        assert_eq!(out, expected, "{format} gives {}", String::from_utf8_lossy(&out));
    }

    #[test]
    fn every_verb_is_written() {
        check("%t %T %p %o %e %i", "orders 6 2 41 7 3");
        check("%k %K %V %S\\n", "k1 2 2 2\n");
        check("%v|%s", b"v\xff|v\xff");
        check("%v{hex} %v{base64} %k{json}", "76ff dv8= \"k1\"");
        check("%v{json}", r#"{"base64":"dv8="}"#);
        check("%H %h{%k=%v;}", "2 a=1;b=;");
        check("%h{%k{hex} %V,}", "61 1,62 -1,");
        check("%d %d{strftime[%Y-%m-%dT%H:%M:%S]}", "1793491200123 2026-11-01T00:00:00");
        check("%a{compression} %a{timestamp-type}", "none create-time");
        check("%% %{ %} \\x41\\\\\\0", "% { } A\\\0");
        check("%p{big16}%p{little16}%p{hex16}", b"\x00\x02\x02\x000002");
        check("{\"v\":%v{json}}", r#"{"v":{"base64":"dv8="}}"#);
    }

    #[test]
    fn lengths_and_json_distinguish_null_from_empty() {
        let record = CliRecord { value: Some(Bytes::new()), ..CliRecord::default() };
        assert_eq!(written("%K,%V %k{json}%v{json}", &record), b"-1,0 null\"\"");
    }

    #[test]
    fn numbers_that_do_not_fit_are_rejected() {
        let record = CliRecord { offset: Some(300), ..CliRecord::default() };
        for width in ["big8", "little8", "hex8"] {
            let format = Format::parse(&format!("%o{{{width}}}")).expect("parses");
            let error = format.write(&record, 1, &mut Vec::new()).expect_err("300 is too much for a byte");
            assert!(error.contains("300"), "{error}");
        }
    }

    #[test]
    fn invalid_formats_are_rejected_with_the_reason() {
        for (format, why) in [
            ("%", "at the end"),
            ("%z", "%z"),
            ("%v{hux}", "hux"),
            ("%v{hex", "has no }"),
            ("%h", "%h{"),
            ("%h{%k", "has no }"),
            ("%h{%p}", "%p"),
            ("%a", "%a{"),
            ("%d{strftime[%J]}", "%J"),
            ("%d{go[x]}", "go[x]"),
            ("\\q", "\\q"),
            ("\\x4", "\\x"),
        ] {
            let error = Format::parse(format).expect_err(format);
            assert!(error.contains(why), "{format}: {error}");
        }
    }

    #[test]
    fn formats_that_cannot_be_read_are_rejected_with_the_reason() {
        for (format, why) in [
            ("%k%v\\n", "%k"),
            ("%V%v\\n", "%V"),
            ("%h{%k=%v }\\n", "%H"),
            ("%p", "%p"),
            ("%i %v\\n", "%i"),
            ("%a{compression} %v\\n", "%a"),
            ("", "no part"),
            ("---\\n", "no part"),
        ] {
            let error = Format::parse(format).and_then(Format::for_reading).map(|_| ()).expect_err(format);
            assert!(error.contains(why), "{format}: {error}");
        }
    }

    /// Reads all records of a text.
    fn all(format: &str, text: &[u8]) -> Result<Vec<CliRecord>, String> {
        let format = Format::parse(format).and_then(Format::for_reading)?;
        let mut source = Cursor::new(text.to_vec());
        let mut found = Vec::new();
        while let Some(record) = format.read(&mut source)? {
            found.push(record);
        }
        Ok(found)
    }

    fn pairs(format: &str, text: &str) -> Vec<(Option<String>, Option<String>)> {
        let text_of = |bytes: Option<Bytes>| bytes.map(|bytes| String::from_utf8(bytes.to_vec()).expect("text"));
        let found = all(format, text.as_bytes()).expect(format);
        found.into_iter().map(|record| (text_of(record.key), text_of(record.value))).collect()
    }

    fn pair(key: Option<&str>, value: Option<&str>) -> (Option<String>, Option<String>) {
        (key.map(str::to_owned), value.map(str::to_owned))
    }

    #[test]
    fn parts_end_where_the_next_text_begins() {
        assert_eq!(
            pairs("%k %v\\n", "a 1\nb 2 3\n c\n"),
            [pair(Some("a"), Some("1")), pair(Some("b"), Some("2 3")), pair(None, Some("c")),]
        );
        assert_eq!(
            pairs("%v\\n", "a\n\nlast"),
            [pair(None, Some("a")), pair(None, Some("")), pair(None, Some("last")),]
        );
        assert_eq!(pairs("%k%%-%v--\\n", "a%-x-y--\n"), [pair(Some("a"), Some("x-y"))]);
        assert_eq!(pairs("%v", "all\nof it\n"), [pair(None, Some("all\nof it\n"))]);
        assert_eq!(pairs("%K,%V:%k%v\\n", "1,-1:a\n-1,3:x\ny\n"), [pair(Some("a"), None), pair(None, Some("x\ny"))]);
    }

    #[test]
    fn lines_may_end_with_crlf() {
        let one = [pair(Some("a"), Some("1")), pair(Some("b"), Some("2"))];
        for format in ["%k %v\\n", "%k %v\\r\\n", "%k %V %v\\n", "%k %v{json}\\n"] {
            let [first, second] = match format {
                "%k %V %v\\n" => ["a 1 1", "b 1 2"],
                "%k %v{json}\\n" => ["a \"1\"", "b \"2\""],
                _ => ["a 1", "b 2"],
            };
            assert_eq!(pairs(format, &format!("{first}\r\n{second}\r\n")), one, "{format}");
        }
        assert_eq!(pairs("%k\\n--\\n%v\\n", "a\r\n--\r\n1\r\nb\n--\n2\n"), one);
        assert_eq!(pairs("%k %v\\n", "a 1\r\n\r\nb 2\n\n"), one, "empty lines are skipped");
        assert_eq!(pairs("%k\\n%v\\n", "\n1\n"), [pair(None, Some("1"))], "unless a part may be empty");
        let binary = Format::parse("%v\\n").and_then(Format::for_reading).expect("a format").binary();
        let record = binary.read(&mut Cursor::new(b"a\r\n")).expect("reads").expect("a record");
        assert_eq!(record.value.as_deref(), Some(&b"a\r"[..]));
    }

    #[test]
    fn input_in_another_format_is_rejected_with_the_reason() {
        for (format, text, why) in [
            ("%k:%v\\n", "ab", "ended"),
            ("%p %v\\n", "x 1\n", "partition"),
            ("%V:%v\\n", "9:ab\n", "ended"),
            ("%V:%v\\n", "2:abc\n", "expected"),
            ("%V:%v\\n", "99999999999:abc\n", "limit"),
            ("%H\\n%h{%k\\n}", "99999999999\na\n", "ended after 1 of 99999999999 headers"),
            ("%v{hex}\\n", "0x\n", "hexadecimal"),
            ("%v{base64}\\n", "?\n", "base64"),
            ("%v{json}\\n", "12\n", "null, a string"),
            ("%d{strftime[%F]} %v\\n", "today 1\n", "today"),
        ] {
            let error = all(format, text.as_bytes()).expect_err(format);
            assert!(error.contains(why), "{format}: {error}");
        }
    }

    #[test]
    fn input_without_separators_is_not_cut_at_the_limit() {
        let error = all("%v", &vec![0; (256 << 20) + 1]).map(|records| records.len()).expect_err("is too long");
        assert!(error.contains("longer than 268435456 bytes"), "{error}");
    }

    #[test]
    fn written_times_are_read_again() {
        let found = all("%d{strftime[%Y-%m-%d %H:%M:%S]} %v\\n", b"2026-11-01 00:00:01 x\n").expect("reads");
        assert_eq!(found[0].timestamp, Some(1_793_491_201_000));
        let found = all("%d{strftime[%F]},%v\\n", b"2026-11-01,x\n").expect("reads");
        assert_eq!(found[0].timestamp, Some(1_793_491_200_000));
    }

    /// Formats that lose nothing of the parts that they name.
    const LOSSLESS: &[&str] = &[
        "%T %K %V %H %p %o %d %t%k%v%h{%K %V %k%v}",
        "%T{big32}%K{big32}%V{big32}%H{big32}%p{little32}%o{big64}%d{hex64}%t%k%v%h{%K{hex32}%V{little64}%k%v}",
        "%t\\t%p\\t%o\\t%d\\t%k{json}\\t%v{json}\\t%H %h{%k{json}:%v{json},}\\n",
        "%t,%p,%o,%d,%K %k{hex},%V %v{base64},%H:%h{%k{hex}=%V,%v{base64};}\\n",
    ];

    proptest! {
        #[test]
        fn written_records_are_read_again(records in proptest::collection::vec(records(), 0..5), which in 0..LOSSLESS.len()) {
            let format = LOSSLESS[which];
            let mut out = Vec::new();
            for record in &records {
                out.extend(written(format, record));
            }
            prop_assert_eq!(all(format, &out), Ok(records), "{}", String::from_utf8_lossy(&out));
        }

        #[test]
        fn no_input_makes_it_panic(format in "[%a-zA-Z{}\\[\\]\\\\0-9 ]{0,12}", record in records(), text: Vec<u8>) {
            if let Ok(format) = Format::parse(&format) {
                let _written = format.write(&record, 1, &mut Vec::new());
                if let Ok(format) = format.for_reading() {
                    let _read = format.read(&mut Cursor::new(text));
                }
            }
        }
    }
}
