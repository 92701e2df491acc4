//! What the comparisons of all three formats share.

use std::fmt;

use crate::{SchemaError, limits};

/// How JSON Schema treats added and removed properties. The other formats ignore it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    #[default]
    Strict,
    Lenient,
}

/// The part that the new schema plays in a comparison. Advice is always about the new schema, since the old one cannot change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The new schema reads what the old one wrote: backward compatibility.
    Reader,
    /// The old schema reads what the new one writes: forward compatibility.
    Writer,
}

/// One reason why a reader cannot read what a writer wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The field, such as `Order.items[].price`.
    pub path: String,
    /// What differs, in terms of the new and the old schema. No full stop.
    pub what: String,
    /// A change to the new schema that would pass, in the imperative. No full stop.
    pub advice: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; {}", self.path, self.what, self.advice)
    }
}

/// The remaining budget of work for the comparisons of one registration.
#[derive(Debug)]
pub struct Steps(u64);

impl Default for Steps {
    fn default() -> Steps {
        Steps(limits::STEPS)
    }
}

impl Steps {
    pub fn take(&mut self, count: usize) -> Result<(), SchemaError> {
        self.0 = self.0.checked_sub(count as u64).ok_or_else(|| {
            SchemaError::new(format!(
                "comparing the schema with its earlier versions takes more than {} steps; their references count, too. \
                 Soft-delete old versions, or choose a compatibility level that is not transitive",
                limits::STEPS
            ))
        })?;
        Ok(())
    }
}
