//! Which records a read, a search, a tail, a subscription or `consume` takes.

mod comparison;

use highwater_protocol::records::record::{Header, Record};
use memchr::memmem::Finder;

pub use self::comparison::Comparison;

/// The kinds of conditions by which a filter selects records.
pub const KINDS: &[&str] = &["text", "key", "header", "where"];
/// Most conditions of one filter.
pub const CONDITIONS: usize = 16;

/// Conditions that must all hold.
#[derive(Default)]
pub struct Filter {
    conditions: Vec<Condition>,
    /// Bytes that every matching record contains.
    needles: Vec<Finder<'static>>,
}

enum Condition {
    Text(Box<Finder<'static>>),
    Key(String),
    Header { name: String, value: Option<String> },
    Field(Comparison),
}

impl Filter {
    /// Adds a condition of one of the [`KINDS`].
    pub fn add(&mut self, kind: &str, text: &str) -> Result<(), &'static str> {
        let (condition, needle) = match kind {
            "text" => (Condition::Text(Box::new(Finder::new(text).into_owned())), Some(text)),
            "key" => (Condition::Key(text.to_owned()), Some(text)),
            "header" => {
                let (name, value) = text.split_once('=').map_or((text, None), |(name, value)| (name, Some(value)));
                (Condition::Header { name: name.to_owned(), value: value.map(str::to_owned) }, value.or(Some(name)))
            }
            // JSON has many ways to write the same name or number.
            _ => (Condition::Field(text.parse()?), None),
        };
        self.conditions.push(condition);
        self.needles.extend(needle.map(|needle| Finder::new(needle).into_owned()));
        Ok(())
    }

    /// Whether all records match.
    pub fn is_empty(&self) -> bool {
        self.conditions.is_empty()
    }

    /// Whether any of these encoded records may match the filter. False positives are possible, but this check is much
    /// faster than decoding the records.
    pub fn may_match(&self, records: &[u8]) -> bool {
        self.needles.iter().all(|needle| needle.find(records).is_some())
    }

    /// Whether all conditions hold for a record.
    pub fn matches(&self, record: &Record) -> bool {
        let Record { key, value, headers, .. } = record;
        self.conditions.iter().all(|condition| match condition {
            Condition::Text(text) => {
                let of_headers = headers.iter().flat_map(|header| [&header.key].into_iter().chain(&header.value));
                value.iter().chain(key).chain(of_headers).any(|bytes| text.find(bytes).is_some())
            }
            Condition::Key(wanted) => key.as_ref().is_some_and(|key| key == wanted),
            Condition::Header { name, value: wanted } => headers.iter().any(|Header { key, value }| {
                key == name && wanted.as_ref().is_none_or(|wanted| value.as_ref().is_some_and(|value| value == wanted))
            }),
            Condition::Field(comparison) => value.as_ref().is_some_and(|value| comparison.matches(value)),
        })
    }
}
