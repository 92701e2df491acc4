//! The options of requests to a registry.

/// Whether a request also finds soft-deleted subjects and versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SoftDeleted {
    /// Finds only live ones.
    Exclude,
    /// Finds soft-deleted ones too.
    Include,
}

impl SoftDeleted {
    /// Returns the option for a flag such as `--deleted`.
    pub fn include_if(with_deleted: bool) -> Self {
        if with_deleted { Self::Include } else { Self::Exclude }
    }
}

/// How a subject or a version is deleted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deletion {
    /// Hides it from lists. Records can still be decoded with its schema.
    Soft,
    /// Removes it for good. It must be soft-deleted first.
    Permanent,
}

/// Whether a scope without a config or a mode of its own reports the one that it inherits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inherited {
    /// Reports only what is set on the scope itself.
    Exclude,
    /// Reports what is in force.
    Include,
}

/// Whether a scope that already has versions may get the mode `IMPORT`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExistingVersions {
    /// The request fails.
    Reject,
    /// The mode is set, and the versions stay.
    Allow,
}
