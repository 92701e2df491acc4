//! The numbers and names that nodes and clients share about mirrors.

/// What an AlterMirrors request does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MirrorOperation {
    /// Creates a mirror from the settings of the request.
    Create = 0,
    /// Changes the settings that the request names.
    Alter = 1,
    /// Stops copying.
    Pause = 2,
    /// Continues copying.
    Resume = 3,
    /// Deletes the mirror, and keeps its topics.
    Delete = 4,
    /// Makes the topics of the request writable, or all if it names none.
    Promote = 5,
    /// Deletes the topics of the request here, so that they are copied again.
    Resync = 6,
}

impl MirrorOperation {
    /// Returns the operation's number in a request.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Returns the operation's verb, such as `promote`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Alter => "alter",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Delete => "delete",
            Self::Promote => "promote",
            Self::Resync => "resync",
        }
    }

    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [Self::Create, Self::Alter, Self::Pause, Self::Resume, Self::Delete, Self::Promote, Self::Resync];
        all.into_iter().find(|operation| operation.number() == number)
    }
}

/// What the leader of a mirrored partition does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[non_exhaustive]
pub enum CopyState {
    /// The leader copies records as they come.
    #[default]
    Copying,
    /// The mirror is paused.
    Paused,
    /// No leader has reported the partition's state.
    Unknown,
    /// The source is unreachable or denies access, or this node cannot append. The leader tries again.
    Retrying,
    /// The source's log no longer continues ours.
    Diverged,
    /// The source's topic is gone, or was created again.
    SourceDeleted,
    /// The partition is compacted, and lagged for so long that it may have missed tombstones.
    Stale,
    /// The source sent something that cannot be copied.
    Failed,
}

impl CopyState {
    /// All states.
    pub const ALL: [Self; 8] = [
        Self::Copying,
        Self::Paused,
        Self::Unknown,
        Self::Retrying,
        Self::Diverged,
        Self::SourceDeleted,
        Self::Stale,
        Self::Failed,
    ];

    /// Returns the state's name in a response, such as `source-deleted`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Copying => "copying",
            Self::Paused => "paused",
            Self::Unknown => "unknown",
            Self::Retrying => "retrying",
            Self::Diverged => "diverged",
            Self::SourceDeleted => "source-deleted",
            Self::Stale => "stale",
            Self::Failed => "failed",
        }
    }

    /// Finds a state by its name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.name() == name)
    }

    /// Whether nothing more is copied until an operator acts.
    pub fn is_stopped(self) -> bool {
        self >= Self::Diverged
    }
}

/// The severity of a problem that a mirror reports.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Severity {
    /// Nothing has to be done.
    Info = 0,
    /// Something is not copied, or will not work here.
    Warning = 1,
    /// The mirror cannot be created, or cannot do its work.
    Blocking = 2,
}

impl Severity {
    /// Returns the severity's number in a response.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds a severity by its number. An unknown one is a warning.
    pub fn from_number(number: i8) -> Self {
        match number {
            0 => Self::Info,
            2 => Self::Blocking,
            _ => Self::Warning,
        }
    }
}
