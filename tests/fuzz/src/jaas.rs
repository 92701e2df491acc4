//! A login configuration: the value of `sasl.jaas.config`, or a file with sections.

use highwater_text::jaas::{parse_modules, parse_section};

use crate::memory::bounded_by;

/// Each byte may be a token, in a vector that grows by moving.
const FACTOR: u64 = 128;
const CONSTANT: u64 = 4096;

/// Takes one input.
pub fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let section = bounded_by(FACTOR, text.len(), CONSTANT, || parse_section(&text, &["KafkaServer"]));
    let line = bounded_by(FACTOR, text.len(), CONSTANT, || parse_modules(&text));

    let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    for module in line.into_iter().chain(section.ok().flatten()).flatten() {
        let options = module.options.iter().map(|(key, value)| format!(" {}={}", quoted(key), quoted(value)));
        let line = format!("{} required{};", quoted(&module.class), options.collect::<String>());
        assert!(parse_modules(&line) == Ok(vec![module]), "{line} is read as it was written");
    }
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "a.B required a = \"b\\\"\\101\\n\" c='d' e=f==; // g",
        "/* a */ KafkaServer { a.B optional; c.D required user_a=\"1\"; };",
        "a.B required a=\"b\\",
        "A { /*/",
    ];
    seeds.map(Vec::from).into()
}
