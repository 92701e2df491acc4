//! What `apply` would change, and the reasons against it.

use super::ApplyArguments;
use super::change::ClusterChange;
use super::document::Mistake;
use super::sources::Sources;

/// The result of comparing the files with the cluster. No change may be applied if it has [`Plan::errors`].
#[derive(Default)]
pub(super) struct Plan {
    /// The changes, in the order in which they are shown.
    pub(super) changes: Vec<ClusterChange>,
    pub(super) mistakes: Vec<Mistake>,
    /// What the caller may not see or change. It is not among the changes.
    pub(super) denied: Vec<Mistake>,
    /// The differences that the changes do not resolve.
    pub(super) drift: Vec<Mistake>,
    pub(super) warnings: Vec<Mistake>,
}

impl Plan {
    /// Returns the reasons why nothing may be changed.
    pub(super) fn errors(&self, sources: &Sources, arguments: &ApplyArguments) -> Vec<String> {
        let mut errors: Vec<String> = self.mistakes.iter().map(|mistake| sources.describe(mistake)).collect();
        if !arguments.skip_denied && !self.denied.is_empty() {
            errors.extend(self.denied.iter().map(|denial| sources.describe(denial)));
            errors.push("add --skip-denied to apply only what your permissions cover".to_owned());
        }
        errors
    }

    /// Returns the warnings that are shown after the changes of a plan without errors.
    pub(super) fn remarks(&self, sources: &Sources) -> Vec<String> {
        let left_out = self.denied.iter().map(|denial| format!("left out: {}", sources.describe(denial)));
        left_out.chain(self.drift.iter().chain(&self.warnings).map(|remark| sources.describe(remark))).collect()
    }
}
