//! The config and the mode of a subject or a context, and which of them is in force.

use prost::{Enumeration, Message};

use super::{Code, Registry, RegistryError, SubjectName};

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

impl Registry {
    /// Returns what is set for a subject or context itself.
    pub fn settings(&self, subject: &SubjectName) -> SubjectSettings {
        self.subjects.get(subject).map(|subject| subject.settings).unwrap_or_default()
    }

    /// Returns the config in force.
    pub fn config(&self, subject: &SubjectName) -> Config {
        subject.with_parents().iter().fold(Config::default(), |config, name| config.or(self.settings(name).config))
    }

    /// Returns the mode in force.
    pub fn mode(&self, subject: &SubjectName) -> Mode {
        let default = if self.is_mirrored { Mode::Import } else { Mode::default() };
        self.mode_and_source(subject).map_or(default, |(mode, _)| mode)
    }

    fn mode_and_source(&self, subject: &SubjectName) -> Option<(Mode, SubjectName)> {
        let own_mode = |name| Some(self.settings(&name)).filter(|set| set.mode.is_some()).map(|set| (set.mode(), name));
        let modes = subject.with_parents().into_iter().filter_map(own_mode);
        modes.min_by_key(|(mode, _)| *mode != Mode::ReadOnlyOverride)
    }

    /// Checks that the mode in force is one of those that allow a change.
    pub fn check_mode(&self, subject: &SubjectName, allowed: &[Mode], change: &str) -> Result<(), RegistryError> {
        let mode = self.mode(subject);
        if allowed.contains(&mode) {
            return Ok(());
        }
        let advice = match self.mode_and_source(subject).map(|(_, source)| source) {
            None if self.is_mirrored => {
                "a mirror copies this registry, so register on its source, or promote it first".to_owned()
            }
            source => format!("set the mode of {} to {} first", source.as_ref().unwrap_or(subject), allowed[0].name()),
        };
        let message =
            format!("subject {subject} is in the mode {}, which does not allow {change}: {advice}", mode.name());
        Err(RegistryError::new(Code::NotPermitted, message))
    }

    /// Checks that no mode is set that keeps a mirror from importing into a subject.
    pub fn check_mode_for_copies(&self, subject: &SubjectName) -> Result<(), RegistryError> {
        let Some((mode, source)) = self.mode_and_source(subject).filter(|(mode, _)| *mode != Mode::Import) else {
            return Ok(());
        };
        let message =
            format!("{source} has the mode {} here: remove that with `highwater schema mode --reset`", mode.name());
        Err(RegistryError::new(Code::NotPermitted, message))
    }
}
