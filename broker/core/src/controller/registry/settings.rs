//! The config and the mode of a subject or a context.

use prost::{Enumeration, Message};

/// What is set for one subject or context.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct SubjectSettings {
    /// How new versions are checked.
    #[prost(message, required, tag = "1")]
    pub config: Config,
    /// The [`Mode`], if one is set.
    #[prost(enumeration = "Mode", optional, tag = "2")]
    pub mode: Option<i32>,
}

/// How new versions are checked.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Config {
    /// The [`Compatibility`] that new versions must have.
    #[prost(enumeration = "Compatibility", optional, tag = "1")]
    pub compatibility: Option<i32>,
    /// Whether schemas are normalized even if a request does not ask for it.
    #[prost(bool, optional, tag = "2")]
    pub normalize: Option<bool>,
    /// Whether `compatibilityPolicy` is `LENIENT`.
    #[prost(bool, optional, tag = "3")]
    pub is_lenient: Option<bool>,
}

/// A level of compatibility between the versions of a subject. The default is `Backward`.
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

/// The changes that a subject or context allows. The default is `ReadWrite`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Mode {
    /// Allows registration without an id, and deletion.
    ReadWrite = 0,
    /// Allows no change.
    ReadOnly = 1,
    /// Allows no change. On a context, it overrides the modes of its subjects.
    ReadOnlyOverride = 2,
    /// Allows registration with an id, and deletion.
    Import = 3,
}

impl Config {
    /// Returns this config, with the values that it does not set taken from `other`.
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

    /// Returns the level's name in the REST API.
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

    /// Returns the mode's name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
        }
    }
}
