//! A value that does not fit its type, and where it is in its record.

use std::fmt;

use crate::RecordError;

/// The error for a value that does not fit its Avro type. It is boxed, so that results stay small.
#[derive(Clone, Debug)]
pub(super) struct Mismatch(Box<Details>);

#[derive(Clone, Debug)]
struct Details {
    /// The path of the value within its record, such as `.items[2].price`.
    path: String,
    message: String,
    is_ambiguity: bool,
}

impl Mismatch {
    #[cold]
    pub(super) fn new(message: impl Into<String>) -> Mismatch {
        Mismatch(Box::new(Details { path: String::new(), message: message.into(), is_ambiguity: false }))
    }

    /// Returns the error for a value that fits its type in more than one way.
    pub(super) fn ambiguity(message: String) -> Mismatch {
        Mismatch(Box::new(Details { path: String::new(), message, is_ambiguity: true }))
    }

    pub(super) fn is_ambiguity(&self) -> bool {
        self.0.is_ambiguity
    }

    #[cold]
    pub(super) fn too_deep() -> Mismatch {
        Mismatch::new(format!("the value has more than {} levels; make it flatter", crate::limits::NESTING))
    }

    pub(super) fn in_field(self, name: &str) -> Mismatch {
        self.within(&format!(".{name}"))
    }

    pub(super) fn in_item(self, index: usize) -> Mismatch {
        self.within(&format!("[{index}]"))
    }

    pub(super) fn in_entry(self, key: &str) -> Mismatch {
        self.within(&format!("[{}]", quote(key)))
    }

    #[cold]
    fn within(mut self, step: &str) -> Mismatch {
        self.0.path.insert_str(0, step);
        self
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Details { path, message, .. } = &*self.0;
        if !path.is_empty() {
            write!(f, "{}: ", path.strip_prefix('.').unwrap_or(path))?;
        }
        f.write_str(message)
    }
}

impl From<Mismatch> for RecordError {
    fn from(mismatch: Mismatch) -> RecordError {
        RecordError(mismatch.to_string())
    }
}

/// Quotes the start of a user's text for a message.
pub(super) fn quote(text: &str) -> String {
    let start = &text[..text.floor_char_boundary(80)];
    format!("{start:?}{}", if start.len() < text.len() { "…" } else { "" })
}
