//! Input of the HTTP port. The first byte chooses a query, a `where`, a position, a cursor, a login or a body. Line breaks divide
//! the rest into the parts that this needs.

use bytes::Bytes;
use highwater::http_fuzzing as parse;
use highwater_protocol::records::compression::{Compression, compress};
use highwater_protocol::records::record::Record;

use crate::inflate::CODEC_BYTES;
use crate::memory::bounded;

/// What a body may come to here after decompression.
const LIMIT: usize = 64 * 1024;
/// The list of the most parameters that a query may have, and the filters.
const QUERY_BYTES: u64 = 512 * 1024;
/// The codec, the decompressed body, and the most headers that one record may have.
const BODY_BYTES: u64 = CODEC_BYTES + 4 * LIMIT as u64 + (2 << 20);
const SMALL_BYTES: u64 = 64 * 1024;

/// Takes one input.
pub fn run(bytes: &[u8]) {
    let Some((chosen, rest)) = bytes.split_first() else { return };
    let (first, second) = split(rest);
    let text = &String::from_utf8_lossy(first);
    let size = text.len() + second.len();
    match chosen % 6 {
        0 => {
            let record = Record { value: Some(Bytes::copy_from_slice(second)), ..Record::default() };
            bounded(size, QUERY_BYTES, || parse::query(text, &record));
        }
        1 => _ = bounded(size, SMALL_BYTES, || parse::comparison(text, second)),
        2 => _ = bounded(size, SMALL_BYTES, || parse::position(text)),
        3 => {
            let Some(sent) = bounded(size, SMALL_BYTES, || parse::cursor(text)) else { return };
            assert!(sent.is_empty() || parse::cursor(&sent) == Some(sent.clone()), "{sent} is read as it was sent");
        }
        4 => _ = bounded(rest.len(), SMALL_BYTES, || parse::authorization(rest)),
        _ => {
            let (encoding, body) = split(second);
            let body = Bytes::copy_from_slice(body);
            bounded(size, BODY_BYTES, || parse::body(first, encoding, &body, LIMIT));
        }
    }
}

fn split(bytes: &[u8]) -> (&[u8], &[u8]) {
    let end = bytes.iter().position(|byte| *byte == b'\n');
    end.map_or((bytes, &[]), |end| (&bytes[..end], &bytes[end + 1..]))
}

/// Valid input of each kind, and input that once needed too much stack or memory.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let value = r#"{"price":412.50,"http.status":"404","user":{"tags":["x",null,true]}}"#;
    let record = format!(r#"{{"key":"a","value":{value},"headers":[["a","b"],["c",null],["d",{{"base64":"/w=="}}]]}}"#);
    let deep = |depth: usize| format!("{}=1\n{}1{}", vec!["0"; depth].join("."), "[".repeat(depth), "]".repeat(depth));
    let texts = [
        (0, format!("from=-5&as=text&preview=3&text=4&header=a%3Db&where=price+%3E+4e2&cursor=1f_0_7\n{value}")),
        (0, "a&".repeat(5000)),
        (1, format!("$.user.tags[2] != 'x'\n{value}")),
        (1, format!("http.status<=404.0\n{value}")),
        (1, deep(64)),
        (1, deep(8000)),
        (1, format!("9=0\n[{}0]", "0,".repeat(15_000))),
        (2, "2026-12-25T18:00:00.5 01:00".to_owned()),
        (2, "@1766686896000".to_owned()),
        (3, "9f3c01aa_0_12_1_-1.5be2d410_0_3".to_owned()),
        (4, "Basic b3JkZXJzOnNlY3JldA==".to_owned()),
        (5, format!("application/json; charset=utf-8\n\n\u{feff}[{record},{{\"partition\":1,\"timestamp\":5}}]")),
        (5, format!("application/jsonl\nidentity\n{record}\r\n\r\n{{\"value_base64\":\"/wA=\"}}")),
        (5, format!("application/json\n\n{{\"headers\":[{}[]]}}", r#"["",""],"#.repeat(4000))),
    ];
    let mut all: Vec<Vec<u8>> = texts.iter().map(|(kind, text)| [&[*kind], text.as_bytes()].concat()).collect();
    for codec in [Compression::Gzip, Compression::Zstd] {
        let packed = compress(codec, None, record.as_bytes()).expect("compresses");
        all.push([format!("\x05application/json\n{}\n", codec.name()).as_bytes(), &packed].concat());
    }
    all
}
