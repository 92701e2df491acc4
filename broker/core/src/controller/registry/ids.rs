//! Keeps new ids clear of those that were given out elsewhere: by lost nodes, by the source of a mirror, or by another
//! cluster that was restored from the same backup.

use super::name::SubjectName;
use super::state::Registry;
use super::stored::RegistryStep;
use crate::controller::change::Change;

/// Number of ids to skip. It is more than another registry is expected to have allocated without this one knowing.
const SKIPPED_IDS: i32 = 1_000_000;
/// Limit of the random number of extra ids to skip, so that two clusters that skip from the same id end far apart.
const RANDOM_IDS: u64 = 1 << 24;

impl Registry {
    /// Returns the highest id that was given out or skipped, in whichever context.
    pub fn last_id(&self) -> i32 {
        self.contexts.values().map(|context| context.highest_id).fold(self.id_floor, i32::max)
    }

    /// Returns the change that makes new ids start far above all existing ones. If no id is left there, registrations
    /// are rejected.
    pub(in crate::controller) fn skip_ids(&self, random: u64) -> Change {
        let extra = i32::try_from(random % RANDOM_IDS).expect("24 bits fit");
        self.raise_ids(self.last_id().saturating_add(SKIPPED_IDS + extra))
    }

    /// Returns the change that lets new ids begin above this one.
    pub(in crate::controller) fn raise_ids(&self, id: i32) -> Change {
        RegistryStep::IdFloor(id.max(self.id_floor)).of(&SubjectName::default())
    }

    /// Whether new schema ids come from the range that this registry has skipped to, rather than following an imported
    /// id far above that range.
    pub(super) fn has_own_range(&self) -> bool {
        self.id_floor > 0 && self.last_id() - self.id_floor < SKIPPED_IDS
    }
}
