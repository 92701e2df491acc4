//! Which records a read, a search or a tail returns.

use highwater_protocol::records::record::{Header, Record};
use memchr::memmem::Finder;

use super::comparison::Comparison;
use crate::base::limits::FILTERS;
use crate::http::error::HttpError;
use crate::http::extract::Query;

pub(super) const PARAMETERS: &[&str] = &["text", "key", "header", "where"];

/// Conditions that must all hold.
#[derive(Default)]
pub(in crate::http) struct Filter {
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
    pub(in crate::http) fn of(query: &Query) -> Result<Self, HttpError> {
        let mut filter = Self::default();
        // An empty field of a form is no condition.
        let given =
            |name: &'static &str| query.all(name).filter(|text| !text.is_empty()).map(move |text| (*name, text));
        for (name, text) in PARAMETERS.iter().flat_map(given) {
            if filter.conditions.len() == FILTERS {
                return Err(HttpError::invalid(format!("more than {FILTERS} filters")));
            }
            filter.add(name, text).map_err(|why| HttpError::invalid(format!("{name}={text:.200}: {why}")))?;
        }
        Ok(filter)
    }

    fn add(&mut self, parameter: &str, text: &str) -> Result<(), &'static str> {
        let (condition, needle) = match parameter {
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

    /// Whether one of these encoded records may match. This is much faster than decoding them.
    pub(in crate::http) fn may_match(&self, records: &[u8]) -> bool {
        self.needles.iter().all(|needle| needle.find(records).is_some())
    }

    pub(in crate::http) fn matches(&self, record: &Record) -> bool {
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
