//! The config and the mode of a subject or a context.

use prost::{Enumeration, Message};

/// What is set for one subject or context.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct SubjectSettings {
    /// How new versions are checked.
    #[prost(message, required, tag = "1")]
    pub config: Config,
    /// What may be changed.
    #[prost(enumeration = "Mode", optional, tag = "2")]
    pub mode: Option<i32>,
}

/// How new versions are checked.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Config {
    /// What they have to be compatible with.
    #[prost(enumeration = "Compatibility", optional, tag = "1")]
    pub compatibility: Option<i32>,
    /// Whether they are normalized without a request asking for it.
    #[prost(bool, optional, tag = "2")]
    pub normalize: Option<bool>,
    /// Whether `compatibilityPolicy` is `LENIENT`.
    #[prost(bool, optional, tag = "3")]
    pub is_lenient: Option<bool>,
}

/// A level of compatibility. The first is the default.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
#[allow(missing_docs, reason = "the methods say what each means")]
pub enum Compatibility {
    Backward = 0,
    BackwardTransitive = 1,
    Forward = 2,
    ForwardTransitive = 3,
    Full = 4,
    FullTransitive = 5,
    None = 6,
}

/// What may be changed. The first is the default.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Mode {
    /// Registration without an id, and deletion.
    ReadWrite = 0,
    /// Nothing.
    ReadOnly = 1,
    /// Nothing. On a context, it wins over the modes of its subjects.
    ReadOnlyOverride = 2,
    /// Registration with an id, and deletion.
    Import = 3,
}

impl Config {
    /// Takes what this one does not set from another.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            compatibility: self.compatibility.or(other.compatibility),
            normalize: self.normalize.or(other.normalize),
            is_lenient: self.is_lenient.or(other.is_lenient),
        }
    }
}

impl Compatibility {
    /// All levels.
    pub const ALL: [Self; 7] = [
        Self::Backward,
        Self::BackwardTransitive,
        Self::Forward,
        Self::ForwardTransitive,
        Self::Full,
        Self::FullTransitive,
        Self::None,
    ];

    /// Returns its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
            Self::None => "NONE",
        }
    }

    /// Whether a new schema has to read what old ones wrote.
    pub fn is_backward(self) -> bool {
        matches!(self, Self::Backward | Self::BackwardTransitive | Self::Full | Self::FullTransitive)
    }

    /// Whether old schemas have to read what a new one writes.
    pub fn is_forward(self) -> bool {
        matches!(self, Self::Forward | Self::ForwardTransitive | Self::Full | Self::FullTransitive)
    }

    /// Whether all live versions count, and not only the latest.
    pub fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }
}

impl Mode {
    /// All modes.
    pub const ALL: [Self; 4] = [Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import];

    /// Returns its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
        }
    }
}
