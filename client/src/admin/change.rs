//! Arguments that several kinds of changes share.

/// Whether a call changes the cluster, or is a dry run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeMode {
    /// Makes the change.
    Apply,
    /// Only checks whether the change is possible.
    DryRun,
}

impl ChangeMode {
    /// Returns the mode for a flag such as `--dry-run`.
    pub fn dry_run_if(dry_run: bool) -> Self {
        if dry_run { Self::DryRun } else { Self::Apply }
    }

    /// Returns whether nothing is changed.
    pub fn is_dry_run(self) -> bool {
        self == Self::DryRun
    }
}

/// A change of one setting of a mirror or a subscription.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SettingChange<'a> {
    /// The setting's name.
    pub name: &'a str,
    /// The new value. `None` removes the setting, so that its default applies.
    pub value: Option<&'a str>,
}

impl<'a> SettingChange<'a> {
    /// Gives a setting a value.
    pub fn set(name: &'a str, value: &'a str) -> Self {
        Self { name, value: Some(value) }
    }

    /// Removes a setting, so that its default applies.
    pub fn unset(name: &'a str) -> Self {
        Self { name, value: None }
    }
}

/// Leaves out the value, which may be a secret.
impl std::fmt::Debug for SettingChange<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("SettingChange").field("name", &self.name).finish_non_exhaustive()
    }
}
