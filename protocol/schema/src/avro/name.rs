//! The name of a record, an enum or a fixed.

use std::fmt;
use std::sync::Arc;

use super::types::Kind;

/// An Avro namespace; empty for none. It is shared, since all types within a record inherit it.
pub(super) type Namespace = Arc<str>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Name {
    pub namespace: Namespace,
    pub simple: String,
}

impl Name {
    /// Parses a name. `namespace` applies only if `text` has no dot.
    pub(super) fn new(text: &str, namespace: &Namespace) -> Name {
        match text.rsplit_once('.') {
            Some((namespace, simple)) => Name { namespace: namespace.into(), simple: simple.to_owned() },
            None => Name { namespace: namespace.clone(), simple: text.to_owned() },
        }
    }

    /// Returns the shortest spelling of this name within `namespace`: the simple name if it is in that namespace and is
    /// not a keyword, and otherwise the full name.
    pub(super) fn within(&self, namespace: &str) -> String {
        let is_keyword = Kind::primitive(&self.simple).is_some()
            || matches!(self.simple.as_str(), "record" | "enum" | "array" | "map" | "union" | "fixed");
        if *self.namespace == *namespace && !is_keyword { self.simple.clone() } else { self.to_string() }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.namespace.is_empty() {
            write!(f, "{}.", self.namespace)?;
        }
        f.write_str(&self.simple)
    }
}

/// Whether this is a valid Avro name. Like Java, and unlike the specification, it accepts the letters of all languages.
pub(super) fn is_valid(name: &str) -> bool {
    name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|character| (character.is_alphanumeric() || character == '_') && character <= '\u{ffff}')
}

/// Whether a namespace is accepted. This is lenient: Java checks namespaces only since Avro 1.12, and connectors make
/// them from the names of topics and tables.
pub(super) fn is_valid_namespace(namespace: &str) -> bool {
    namespace
        .split('.')
        .all(|part| !part.is_empty() && part.chars().all(|letter| letter.is_alphanumeric() || "_-$".contains(letter)))
}
