//! Parses Java's properties files, such as `server.properties` and the files of `--command-config`.

use std::str::Chars;

/// Properties that only librdkafka has. They identify its config files, in which a backslash is not an escape.
const OF_LIBRDKAFKA: [&str; 2] = ["sasl.username", "sasl.password"];

/// One entry of a file. It has no `Debug`, because the value may be a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct Property {
    /// The line on which the entry begins, from 1.
    pub line: usize,
    /// The property's name.
    pub key: String,
    /// The property's value, without white space around it.
    pub value: String,
}

/// Parses `key=value`, `key: value` or `key value`, one on each line, in the order of the file. The text comes from
/// [`crate::file`], so its lines end with LF.
///
/// A line that ends with a backslash continues on the next. `#` and `!` begin a comment.
pub fn parse(text: &str) -> Result<Vec<Property>, String> {
    let mut lines = text.lines().map(str::trim_start).zip(1..);
    let mut properties = Vec::new();
    while let Some((first, line)) = lines.next() {
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        if let Some((key, value)) = first.split_once('=')
            && OF_LIBRDKAFKA.contains(&key.trim())
        {
            properties.push(Property { line, key: key.trim().to_owned(), value: value.trim().to_owned() });
            continue;
        }

        let mut joined = first.to_owned();
        let mut last = first;
        while ends_in_backslash(last) {
            joined.pop();
            last = lines.next().map_or("", |(next, _)| next);
            joined.push_str(last);
        }

        let (key, value) = split(&joined);
        let Some((key, value)) = unescaped(key).zip(unescaped(value)) else {
            return Err(format!("line {line}: \\u needs four hexadecimal digits; write a backslash itself as \\\\"));
        };
        properties.push(Property { line, key, value });
    }
    Ok(properties)
}

/// Whether a key has the form of a setting's name, so that a message may show it. Other keys are often a part of a
/// password or of a private key, from a line that lacks the backslash before it.
pub fn is_name(key: &str) -> bool {
    let is_plain =
        |character: char| character.is_ascii_alphanumeric() || "._-".contains(character) || !character.is_ascii();
    if !key.chars().all(is_plain) {
        return false;
    }
    if key.contains('.') {
        return true;
    }

    let has_one_case = key == key.to_ascii_lowercase() || key == key.to_ascii_uppercase();
    let has_digit = key.contains(|character: char| character.is_ascii_digit());
    has_one_case && !has_digit
}

/// Splits an argument such as that of `-D` at its `=`. The error shows no more than a name at its start.
pub fn split_argument(text: &str) -> Result<(&str, &str), String> {
    if let Some((key, value)) = text.split_once('=') {
        return Ok((key.trim(), value.trim()));
    }

    let first_word = text.split([' ', ':']).next().unwrap_or_default();
    let start = if is_name(first_word) { first_word } else { "" };
    let rest = if start == text { "" } else { "…" };
    Err(format!("{start}{rest} is not KEY=VALUE"))
}

/// Whether a line ends in a backslash that is not itself escaped.
fn ends_in_backslash(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

fn split(line: &str) -> (&str, &str) {
    let mut is_protected = false;
    let end = line.find(|character: char| {
        let ends = !is_protected && (character == '=' || character == ':' || character.is_whitespace());
        is_protected = !is_protected && character == '\\';
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start();
    // Java keeps spaces at the end, and Kafka then removes them.
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest).trim())
}

fn unescaped(text: &str) -> Option<String> {
    // As in Java, where `\u` stands for half of a rare letter.
    let mut plain = Vec::new();
    let mut characters = text.chars();
    while let Some(mut character) = characters.next() {
        if character == '\\' {
            character = match characters.next() {
                Some('f') => '\u{c}',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('t') => '\t',
                Some('u') => {
                    plain.push(code_unit(&mut characters)?);
                    continue;
                }
                Some(other) => other,
                None => break,
            };
        }
        plain.extend_from_slice(character.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&plain))
}

fn code_unit(characters: &mut Chars<'_>) -> Option<u16> {
    let mut unit = 0;
    for _ in 0..4 {
        unit = unit * 16 + characters.next()?.to_digit(16)?;
    }
    u16::try_from(unit).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_read_as_java_reads_them() {
        let text = "# A comment \\\n! another\n\n  security.protocol = SASL_SSL  \nsasl.mechanism:PLAIN\n\
                    sasl.jaas.config=a.PlainLoginModule required \\\n    username=\"o\" \\\n    password=\"a\\\\b=c:d#e\";\n\
                    a\\ b\\=c tab\\tand\\u00e9\\f\nempty=\nlast=C:\\\\dir\\\\\nsasl.password = a\\u\\";
        let found = parse(text).expect("good");
        let found: Vec<_> = found.iter().map(|one| (one.line, one.key.as_str(), one.value.as_str())).collect();
        let expected = [
            (4, "security.protocol", "SASL_SSL"),
            (5, "sasl.mechanism", "PLAIN"),
            (6, "sasl.jaas.config", "a.PlainLoginModule required username=\"o\" password=\"a\\b=c:d#e\";"),
            (9, "a b=c", "tab\tand\u{e9}\u{c}"),
            (10, "empty", ""),
            (11, "last", "C:\\dir\\"),
            (12, "sasl.password", "a\\u\\"),
        ];
        assert_eq!(found, expected);
    }

    /// `\users` lost five characters, and nothing said so.
    #[test]
    fn a_broken_escape_is_an_error() {
        let error = parse("a=1\nssl.key.password=s3cret\\users").err().expect("Java rejects it");
        assert!(error.starts_with("line 2: ") && !error.contains("s3cret"), "{error}");
    }

    #[test]
    fn only_names_are_shown() {
        assert!(["zookeeper.connect", "port", "KAFKA_HEAP_OPTS", "log4j.rootLogger"].into_iter().all(is_name));
        assert!(!["MIIEvQIBADANBg", "a+b/c", "s3cret", "pass\";"].into_iter().any(is_name));
        assert_eq!(split_argument(" a = b=c "), Ok(("a", "b=c")));
        assert_eq!(split_argument("acks"), Err("acks is not KEY=VALUE".to_owned()));
        assert_eq!(split_argument("sasl.password:s3cret"), Err("sasl.password… is not KEY=VALUE".to_owned()));
    }
}
