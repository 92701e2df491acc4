//! A properties file.

use highwater_text::{file, properties};

use crate::memory::bounded_by;

/// A line of two bytes is an entry with two strings, in a vector that grows by moving.
const FACTOR: u64 = 128;
const CONSTANT: u64 = 1024;

/// Takes one input.
pub fn run(bytes: &[u8]) {
    let Ok(text) = file::decode(bytes) else { return };
    let Ok(parsed) = bounded_by(FACTOR, bytes.len(), CONSTANT, || properties::parse(&text)) else { return };

    let escaped = |text: &str| text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect::<String>();
    for property in parsed {
        let line = format!("{}={}", escaped(&property.key), escaped(&property.value));
        let again = properties::parse(&line).expect("escapes are valid");
        assert!(again == [properties::Property { line: 1, ..property }], "{line} is read as it was written");
    }
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "# a\\\n! b\n a = b \\\n  c\\\\\nd:e\nf g\n",
        "a\\ b=\\t\\u00e9\\ud83d\\ude00\\",
        "a=\\u12",
        "sasl.password=\\u",
    ];
    seeds.map(Vec::from).into()
}
