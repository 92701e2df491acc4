//! The names of backups. They give their order, and say who wrote each and when, so that a listing is enough to choose
//! one.

use std::fmt;

use highwater_protocol::ids::LeaderEpoch;

/// The name of a manifest, or of a backup of state or groups. A later one sorts after an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct BackupName {
    /// The number of the backup history. Terms alone give no order, because a cluster on a copy of the disks repeats
    /// them.
    pub history: u32,
    /// The term of the leader that wrote the backup.
    pub term: i32,
    /// The sequence number, which grows with each backup.
    pub sequence: u64,
    /// When the backup was written, in ms since 1970 by its leader's clock.
    pub time_ms: i64,
    /// A random number that the leader drew for its term. Each backup of a writer replaces its earlier ones.
    pub writer: u64,
}

/// Which backup to restore. The default is the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RestorePoint {
    /// The time to restore to, in ms since 1970. Backups that were written later are ignored.
    pub at_ms: Option<i64>,
    /// The number of an abandoned backup history to restore from.
    pub history: Option<u32>,
}

impl BackupName {
    /// Returns the single name that the leader of `term` reused for all its backups before `highwater.version` 11.
    fn of_term(term: LeaderEpoch) -> Self {
        Self { term: term.0, ..Self::default() }
    }

    /// Whether this is a name that a leader wrote repeatedly, as before `highwater.version` 11. Then only the object
    /// knows its time.
    pub fn is_reused(self) -> bool {
        self.sequence == 0
    }

    /// Parses a backup name. Only the exact form in which names are displayed is accepted.
    pub fn parse(text: &str) -> Option<Self> {
        let name = match text.split('-').collect::<Vec<_>>()[..] {
            [term] => Self::of_term(LeaderEpoch(term.parse().ok()?)),
            [history, term, sequence, time_ms, writer] => Self {
                history: history.parse().ok()?,
                term: term.parse().ok()?,
                sequence: sequence.parse().ok()?,
                time_ms: time_ms.parse().ok()?,
                writer: u64::from_str_radix(writer, 16).ok()?,
            },
            _ => return None,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for BackupName {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { history, term, sequence, time_ms, writer } = self;
        if self.is_reused() {
            return write!(to, "{term:010}");
        }
        write!(to, "{history:06}-{term:010}-{sequence:010}-{time_ms}-{writer:016x}")
    }
}

impl RestorePoint {
    /// Whether this restore point selects the newest backup, because it names neither a time nor a history.
    pub fn is_newest(self) -> bool {
        self == Self::default()
    }

    /// Whether a backup that was written at `time_ms` is not later than this restore point.
    pub fn includes(self, time_ms: i64) -> bool {
        self.at_ms.is_none_or(|at_ms| time_ms <= at_ms)
    }

    /// Returns the backup among `names` that this restore point selects. All names must belong to the same partition or
    /// other backed-up item.
    pub fn choose(self, names: impl Iterator<Item = BackupName> + Clone) -> Option<BackupName> {
        let in_time = names.filter(|name| self.includes(name.time_ms));
        let Some(history) = self.history else { return in_time.max() };
        let last = in_time.clone().filter(|name| name.history == history).max();
        // What the next history has continued is not kept in the left one.
        let continued = in_time.clone().filter(|name| name.history > history).min();
        last.or(continued).or(in_time.max())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(history: u32, term: i32, time_ms: i64) -> BackupName {
        BackupName { history, term, sequence: time_ms.cast_unsigned(), time_ms, writer: 0xab }
    }

    #[test]
    fn names_are_read_as_they_are_written() {
        assert_eq!(BackupName::parse("000002-0000000007-0000000030-30-00000000000000ab"), Some(name(2, 7, 30)));
        assert_eq!(BackupName::parse("0000000007"), Some(BackupName::of_term(LeaderEpoch(7))));
        assert_eq!(BackupName::parse("7"), None);
    }

    #[test]
    fn names_give_the_order_and_times_only_filter() {
        let names = [name(0, 9, 10), name(0, 9, 50), name(2, 3, 30), name(2, 3, 40)];
        let chosen =
            |at_ms, history| RestorePoint { at_ms, history }.choose(names.into_iter()).map(|name| name.time_ms);
        assert_eq!(
            [None, Some(39), Some(29), Some(9)].map(|at| chosen(at, None)),
            [Some(40), Some(30), Some(10), None]
        );
        assert_eq!([0, 1, 2, 3].map(|history| chosen(None, Some(history))), [50, 30, 40, 40].map(Some));
    }
}
