//! Names of contexts, subjects and versions.

use std::fmt;

use prost::Message;

use super::error::{Code, RegistryError};
use crate::config::schema::{DEFAULT_CONTEXT, parse_context};

/// The context whose settings are the defaults of all contexts. It has no subjects.
const GLOBAL_CONTEXT: &str = ".__GLOBAL";
/// Longest name of a subject or a reference.
pub const NAME_BYTES: usize = 1024;

/// A subject in its context. With an empty name, it stands for the context.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Message)]
pub struct SubjectName {
    /// The name of the context, which begins with a dot.
    #[prost(string, tag = "1")]
    pub context: String,
    /// The name within the context.
    #[prost(string, tag = "2")]
    pub name: String,
}

/// A version of a subject.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Message)]
pub struct VersionName {
    /// The subject.
    #[prost(message, required, tag = "1")]
    pub subject: SubjectName,
    /// The number of the version.
    #[prost(int32, tag = "2")]
    pub number: i32,
}

impl SubjectName {
    /// Joins a context and a name, and checks neither.
    pub fn new(context: &str, name: &str) -> Self {
        Self { context: context.to_owned(), name: name.to_owned() }
    }

    /// Reads `orders-value` or `:.shop:orders-value`. The first is in `context`.
    pub fn parse(text: &str, context: &str) -> Result<Self, RegistryError> {
        let subject = Self::parse_or_context(text, context)?;
        if subject.is_context() || subject.name == "*" || subject.context == GLOBAL_CONTEXT {
            return Err(invalid(format!("{text:?} is no name for a subject: use one such as orders-value")));
        }
        Ok(subject)
    }

    /// Parses a subject name, or a bare context such as `:.shop:`. A name without a context is in `context`.
    pub fn parse_or_context(text: &str, context: &str) -> Result<Self, RegistryError> {
        let subject = match text.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
            Some(rest) => {
                let (context, name) = rest.split_once(':').unwrap_or((rest, ""));
                Self::new(&context_name(context)?, name)
            }
            None => Self::new(context, text),
        };

        let name = &subject.name;
        if name.len() > NAME_BYTES {
            let bytes = name.len();
            return Err(invalid(format!("subject {name:.40}… has {bytes} bytes, and the limit is {NAME_BYTES}")));
        }
        if name.contains(char::is_control) {
            return Err(invalid(format!("subject {name:?} has a control character: remove it")));
        }
        if name.starts_with(":.") || name.starts_with(":*:") {
            return Err(invalid(format!("{text:?} does not name one context: write :.CONTEXT:SUBJECT")));
        }
        Ok(subject)
    }

    /// Whether the name stands for a whole context instead of a subject.
    pub fn is_context(&self) -> bool {
        self.name.is_empty()
    }

    /// Returns the name of one of its versions.
    pub fn version(&self, number: i32) -> VersionName {
        VersionName { subject: self.clone(), number }
    }

    /// Returns the subject's name as it is written from within `context`: the plain name if the subject is in that
    /// context, and `:context:name` otherwise.
    pub fn within(&self, context: &str) -> String {
        let is_plain = self.context == context && !self.is_context();
        if is_plain { self.name.clone() } else { format!(":{}:{}", self.context, self.name) }
    }

    /// Returns the topic whose ACLs apply to this subject.
    pub fn topic(&self) -> &str {
        let topic = self.name.strip_suffix("-value").or_else(|| self.name.strip_suffix("-key"));
        topic.filter(|topic| !topic.is_empty()).unwrap_or(&self.name)
    }

    /// Returns the names whose settings apply to this subject, the most specific first: itself, its context, and the
    /// global context.
    pub(super) fn with_parents(&self) -> [Self; 3] {
        [self.clone(), Self::new(&self.context, ""), Self::new(GLOBAL_CONTEXT, "")]
    }

    /// Whether the name is in the global context, which stands for all contexts.
    pub(super) fn is_global(&self) -> bool {
        self.context == GLOBAL_CONTEXT
    }
}

/// Reads the name of a context, with or without its dot and colons.
pub fn context_name(text: &str) -> Result<String, RegistryError> {
    parse_context(text).map_err(invalid)
}

fn invalid(message: String) -> RegistryError {
    RegistryError::new(Code::InvalidSubject, message)
}

impl fmt::Display for SubjectName {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&self.within(DEFAULT_CONTEXT))
    }
}

impl fmt::Display for VersionName {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "version {} of {}", self.number, self.subject)
    }
}

impl RegistryError {
    /// The error for a subject without versions.
    pub fn no_subject(subject: &SubjectName) -> Self {
        Self::new(Code::NoSubject, format!("subject {subject} does not exist: see `highwater schema list`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_prints_as_it_is_read() {
        for text in ["orders-value", ":.shop:orders-value", "shop/common.proto", "a:b", ":x", ":.shop:a:b"] {
            assert_eq!(SubjectName::parse(text, DEFAULT_CONTEXT).unwrap().to_string(), text);
        }
        assert_eq!(SubjectName::parse("a", ".shop").unwrap().to_string(), ":.shop:a");
        assert_eq!(SubjectName::parse(":.:a", ".shop").unwrap().within(".shop"), ":.:a");
    }

    #[test]
    fn other_names_are_refused() {
        for text in ["", "*", ":.shop:", ":.a b:c", "a\nb", ":.__GLOBAL:a", ":.a::.b:c", ":*:a", &"a".repeat(1025)] {
            assert_eq!(SubjectName::parse(text, DEFAULT_CONTEXT).unwrap_err().code, Code::InvalidSubject, "{text}");
        }
    }
}
