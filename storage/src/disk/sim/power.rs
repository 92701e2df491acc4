//! The possible results of a power cut. Each unsynced change is decided independently.
//!
//! A name change, a length change, or the growth of a file by a write is kept or lost. Of the writes to one sector of
//! 512 bytes, the first few are kept: a sector with a later write also has the earlier ones, whatever the neighbouring
//! sectors have.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::Arc;

use highwater_protocol::random::Random;

use super::name::{Name, parent};
use super::{Content, DiskState, Inode, Pending, put};

const SECTOR: usize = 512;

/// An unsynced change, or several writes to one sector.
enum UnsyncedChange {
    /// An unsynced creation, removal or rename, by its position in the disk's list of name changes.
    Name(usize),
    /// A change of a file's length.
    Length { file: u64, change: usize },
    /// The growth of a file by a write, independent of the bytes written.
    Growth { file: u64, change: usize },
    /// All writes to a sector.
    Sector { file: u64, sector: usize, writes: Vec<usize> },
}

impl UnsyncedChange {
    /// How many steps of this change can survive a power cut. Keeping 0 steps loses all of it.
    fn max_answer(&self) -> usize {
        match self {
            Self::Sector { writes, .. } => writes.len(),
            _ => 1,
        }
    }

    /// Returns the number of the changed file (0 for a name change), and the number of the first change.
    fn origin(&self) -> (u64, usize) {
        match self {
            Self::Name(change) => (0, *change),
            Self::Length { file, change } | Self::Growth { file, change } => (*file, *change),
            Self::Sector { file, writes, .. } => (*file, writes.first().copied().unwrap_or_default()),
        }
    }
}

/// All unsynced changes of a disk.
pub(super) struct UnsyncedChanges<'a> {
    world: &'a DiskState,
    changes: Vec<UnsyncedChange>,
}

impl<'a> UnsyncedChanges<'a> {
    pub(super) fn of(world: &'a DiskState) -> Self {
        let mut changes: Vec<UnsyncedChange> = (0..world.name_changes.len()).map(UnsyncedChange::Name).collect();
        for (file, content) in world.files.iter().filter(|(file, _)| world.may_be_named(**file)) {
            content.list_unsynced(*file, &mut changes);
        }
        Self { world, changes }
    }

    /// How many different results a power cut can have.
    pub(super) fn outcomes(&self) -> u64 {
        self.changes.iter().fold(1, |ways, change| ways.saturating_mul(change.max_answer() as u64 + 1))
    }

    /// Returns one possible state of the disk after a power cut, selected by a number below `outcomes()`.
    pub(super) fn nth(&self, number: u64) -> DiskState {
        let mut left = number;
        let answers = self.changes.iter().map(|change| {
            let ways = change.max_answer() as u64 + 1;
            let answer = left % ways;
            left /= ways;
            usize::try_from(answer).unwrap_or_default()
        });
        self.world.after_keeping(&self.changes, &answers.collect::<Vec<_>>())
    }

    pub(super) fn keep_nothing(&self) -> DiskState {
        self.world.after_keeping(&self.changes, &vec![0; self.changes.len()])
    }

    pub(super) fn keep_everything(&self) -> DiskState {
        let answers: Vec<usize> = self.changes.iter().map(UnsyncedChange::max_answer).collect();
        self.world.after_keeping(&self.changes, &answers)
    }

    /// Returns a random disk state after a power cut. Independent choices would hardly ever keep anything whole, so the
    /// seed also picks from other patterns: whole files, everything up to some moment, all changes but one, or only
    /// one.
    pub(super) fn keep_some(&self, seed: u64) -> DiskState {
        let mut random = Random(seed);
        let style = random.below(5);
        let mut of_file = BTreeMap::new();
        let chosen = usize::try_from(random.below(self.changes.len().max(1) as u64)).unwrap_or_default();

        let mut answers = Vec::with_capacity(self.changes.len());
        for (number, change) in self.changes.iter().enumerate() {
            let most = change.max_answer();
            let (file, number_in_file) = change.origin();
            let is_kept = match style {
                // Whole files.
                0 => *of_file.entry(file).or_insert_with(|| random.below(2)) == 0,
                // Each file up to some moment.
                1 => {
                    let changes = self.world.changes_of(file);
                    let until = *of_file.entry(file).or_insert_with(|| random.below(changes + 1));
                    (number_in_file as u64) < until
                }
                2 => number != chosen,
                3 => number == chosen,
                // Independent choices, which may keep a part of a change.
                _ => {
                    answers.push(usize::try_from(random.below(most as u64 + 1)).unwrap_or_default());
                    continue;
                }
            };
            answers.push(if is_kept { most } else { 0 });
        }
        self.world.after_keeping(&self.changes, &answers)
    }
}

impl DiskState {
    /// Whether a file can have a name after a power cut.
    fn may_be_named(&self, file: u64) -> bool {
        let inode = Inode::File(file);
        let mut created = self.name_changes.iter().filter_map(|change| change.creates());
        self.durable_names.values().any(|node| *node == inode) || created.any(|node| *node == inode)
    }

    /// How many changes of a file are unsynced; of names if `file` is 0.
    fn changes_of(&self, file: u64) -> u64 {
        match file {
            0 => self.name_changes.len() as u64,
            _ => self.files.get(&file).map_or(0, |content| content.pending.len() as u64),
        }
    }

    /// Returns the disk after a power cut. `answers` says for each of `changes` how many of its steps survive.
    fn after_keeping(&self, changes: &[UnsyncedChange], answers: &[usize]) -> Self {
        let mut names = self.durable_names.clone();
        let mut of_files: BTreeMap<u64, Vec<(&UnsyncedChange, usize)>> = BTreeMap::new();
        for (change, answer) in changes.iter().zip(answers).filter(|(_, answer)| **answer > 0) {
            match change {
                UnsyncedChange::Name(change) => {
                    if let Some(change) = self.name_changes.get(*change) {
                        change.apply(&mut names);
                    }
                }
                other => of_files.entry(other.origin().0).or_default().push((change, *answer)),
            }
        }
        remove_orphans(&mut names);
        let named: BTreeSet<u64> = names.values().filter_map(Inode::file).collect();
        let mut files = BTreeMap::new();
        for (file, content) in self.files.iter().filter(|(file, _)| named.contains(file)) {
            let bytes = content.after_keeping(of_files.get(file).map_or(&[][..], |answers| answers));
            files.insert(*file, Content { visible: Arc::clone(&bytes), durable: bytes, ..Content::default() });
        }
        Self {
            files,
            names: names.clone(),
            durable_names: names,
            next: self.next,
            power_cuts: self.power_cuts + 1,
            ..Self::default()
        }
    }
}

/// Removes names whose directory does not exist.
fn remove_orphans(names: &mut BTreeMap<Name, Inode>) {
    let known = names.clone();
    names.retain(|name, _| {
        let mut ancestors = successors(parent(name), |name| parent(name));
        ancestors.all(|dir| dir == "/" || known.get(dir) == Some(&Inode::Directory))
    });
}

impl Content {
    /// Lists the unsynced changes of a file.
    fn list_unsynced(&self, file: u64, changes: &mut Vec<UnsyncedChange>) {
        let mut length = self.durable.len();
        let mut sectors: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (change, pending) in self.pending.iter().enumerate() {
            match pending {
                Pending::Length(to) => {
                    length = *to;
                    changes.push(UnsyncedChange::Length { file, change });
                }
                Pending::Write(position, written) => {
                    let end = position + written.len();
                    if end > length {
                        length = end;
                        changes.push(UnsyncedChange::Growth { file, change });
                    }
                    for sector in position / SECTOR..end.div_ceil(SECTOR) {
                        sectors.entry(sector).or_default().push(change);
                    }
                }
            }
        }
        changes.extend(sectors.into_iter().map(|(sector, writes)| UnsyncedChange::Sector { file, sector, writes }));
    }

    /// Returns the file's bytes after a power cut that keeps only the changes in `answers`, each up to the given number
    /// of steps.
    fn after_keeping(&self, answers: &[(&UnsyncedChange, usize)]) -> Arc<Vec<u8>> {
        if answers.is_empty() {
            return Arc::clone(&self.durable);
        }
        let mut kept: BTreeMap<usize, Vec<Option<usize>>> = BTreeMap::new();
        for (change, answer) in answers {
            match change {
                UnsyncedChange::Length { change, .. } | UnsyncedChange::Growth { change, .. } => {
                    kept.entry(*change).or_default().push(None);
                }
                UnsyncedChange::Sector { sector, writes, .. } => {
                    for change in writes.iter().take(*answer) {
                        kept.entry(*change).or_default().push(Some(*sector));
                    }
                }
                UnsyncedChange::Name(_) => {}
            }
        }
        let mut bytes = Vec::clone(&self.durable);
        for (change, pieces) in kept {
            match self.pending.get(change) {
                Some(Pending::Length(length)) => bytes.resize(*length, 0),
                Some(Pending::Write(position, written)) => {
                    pieces.iter().for_each(|piece| put_piece(&mut bytes, *position, written, *piece));
                }
                None => {}
            }
        }
        Arc::new(bytes)
    }
}

/// Writes the part of a write that is in a sector. Without a sector, only extends the file.
fn put_piece(bytes: &mut Vec<u8>, position: usize, written: &[u8], sector: Option<usize>) {
    let end = position + written.len();
    let Some(sector) = sector else {
        bytes.resize(bytes.len().max(end), 0);
        return;
    };
    let start = position.max(sector * SECTOR);
    let stop = end.min((sector + 1) * SECTOR);
    put(bytes, start, written.get(start - position..stop - position).unwrap_or_default());
}
