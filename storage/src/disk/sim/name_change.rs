//! Changes of names on the simulated disk.

use std::collections::BTreeMap;

use super::Inode;
use super::name::{Name, all_within, is_entry_of, is_within, moved_along};

#[derive(Clone)]
pub(super) enum NameChange {
    Create(Name, Inode),
    Remove(Name),
    /// A rename, with the file that it moves. If the rename survives a crash and the creation of the old name does not,
    /// the new name still leads to that file.
    Rename(Name, Name, Inode),
}

impl NameChange {
    pub(super) fn apply(&self, names: &mut BTreeMap<Name, Inode>) {
        match self {
            Self::Create(path, node) => {
                names.insert(path.clone(), *node);
            }
            Self::Remove(path) => {
                let removed: Vec<Name> = all_within(names, path).cloned().collect();
                for name in removed {
                    names.remove(&name);
                }
            }
            Self::Rename(from, to, file @ Inode::File(_)) => {
                if names.get(from) == Some(file) {
                    names.remove(from);
                }
                names.insert(to.clone(), *file);
            }
            Self::Rename(from, to, Inode::Directory) => {
                let moved: Vec<Name> = all_within(names, from).cloned().collect();
                for path in moved {
                    if let Some(node) = names.remove(&path) {
                        names.insert(moved_along(&path, from, to), node);
                    }
                }
            }
        }
    }

    /// Returns the unsynced change `earlier` as it applies after this change has become durable. If this change renames
    /// or removes its directory, it is moved along or dropped.
    pub(super) fn follow(&self, earlier: Self) -> Option<Self> {
        match self {
            Self::Create(..) => Some(earlier),
            Self::Remove(gone) => {
                let is_gone = earlier.names().any(|name| is_within(name, gone));
                if is_gone { None } else { Some(earlier) }
            }
            Self::Rename(from, to, _) => {
                let moved = |name: Name| moved_along(&name, from, to);
                Some(match earlier {
                    Self::Create(path, node) => Self::Create(moved(path), node),
                    Self::Remove(path) => Self::Remove(moved(path)),
                    Self::Rename(from, to, node) => Self::Rename(moved(from), moved(to), node),
                })
            }
        }
    }

    fn names(&self) -> impl Iterator<Item = &Name> {
        let (first, other) = match self {
            Self::Create(path, _) | Self::Remove(path) => (path, None),
            Self::Rename(from, to, _) => (from, Some(to)),
        };
        std::iter::once(first).chain(other)
    }

    /// Returns the file or directory that this change creates, if it creates one.
    pub(super) fn creates(&self) -> Option<&Inode> {
        match self {
            Self::Create(_, node) => Some(node),
            Self::Remove(_) | Self::Rename(..) => None,
        }
    }

    pub(super) fn touches(&self, directory: &str) -> bool {
        self.names().any(|name| is_entry_of(name, directory))
    }
}
