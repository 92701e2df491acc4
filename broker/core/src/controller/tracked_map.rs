//! A sorted map that is copied in constant time, and compared with an earlier copy in the time of what has changed
//! since.
//!
//! Nodes compare each new image with the last one, to find the topics and settings that they have to act on. Reading
//! both maps would make every entry cost as much as the whole cluster. So the map also keeps a persistent list of its
//! changed keys, which copies share. If the earlier copy's list is a tail of this one's, the keys before that tail are
//! all that can differ. Otherwise the comparison reads both maps.
//!
//! Invariant: every change of an entry adds its key to the list.

use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::fmt;

use rpds::{ListSync, RedBlackTreeMapSync};

/// A map remembers at least this many changes.
const REMEMBERED_CHANGES: usize = 1024;

/// A persistent map that remembers which keys were changed.
#[derive(Clone)]
pub(super) struct TrackedMap<K: Ord, V> {
    entries: RedBlackTreeMapSync<K, V>,
    /// The keys of the most recent changes, the newest first. Clones share the list, so the address of a clone's first
    /// element marks where later changes begin. The list is cleared once comparing all entries costs no more than
    /// reading it.
    changes: ListSync<K>,
}

impl<K: Ord + Clone, V: Clone + PartialEq> TrackedMap<K, V> {
    pub(super) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)
    }

    /// Returns all entries, sorted by key.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.entries.iter()
    }

    /// Returns the keys from `first` on, in order.
    pub(super) fn keys_from(&self, first: K) -> impl Iterator<Item = &K> {
        self.entries.range(first..).map(|(key, _)| key)
    }

    /// Returns a value in order to change it.
    pub(super) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.note_change(key);
        self.entries.get_mut(key)
    }

    pub(super) fn insert(&mut self, key: K, value: V) {
        self.note_change(&key);
        self.entries.insert_mut(key, value);
    }

    pub(super) fn remove(&mut self, key: &K) {
        if self.entries.remove_mut(key) {
            self.note_change(key);
        }
    }

    /// Returns the keys whose values differ from those in `before`, sorted. It compares all entries unless `before` is
    /// a recent clone of this map.
    pub(super) fn changed_since<'a>(&'a self, before: &'a Self) -> Vec<&'a K> {
        let touched = match self.touched_since(before) {
            Some(keys) => keys,
            None => self.entries.keys().chain(before.entries.keys()).collect(),
        };
        touched.into_iter().filter(|key| self.entries.get(*key) != before.entries.get(*key)).collect()
    }

    fn touched_since(&self, before: &Self) -> Option<BTreeSet<&K>> {
        if self.entries.ptr_eq(&before.entries) {
            return Some(BTreeSet::new());
        }
        let count = self.changes.len().checked_sub(before.changes.len())?;
        let mut changes = self.changes.iter();
        let touched = changes.by_ref().take(count).collect();
        std::ptr::eq(changes.next()?, before.changes.first()?).then_some(touched)
    }

    fn note_change(&mut self, key: &K) {
        if self.changes.len() >= self.entries.size() + REMEMBERED_CHANGES {
            self.changes = ListSync::new_sync();
        }
        self.changes.push_front_mut(key.clone());
    }
}

impl<K: Ord, V> Default for TrackedMap<K, V> {
    fn default() -> Self {
        Self { entries: RedBlackTreeMapSync::new_sync(), changes: ListSync::new_sync() }
    }
}

/// Compares the entries, and ignores the lists of changes.
impl<K: Ord, V: PartialEq> PartialEq for TrackedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl<K: Ord, V: Eq> Eq for TrackedMap<K, V> {}

impl<K: Ord + fmt::Debug, V: fmt::Debug> fmt::Debug for TrackedMap<K, V> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_map().entries(self.entries.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_change_is_found_without_reading_the_other_entries() {
        let mut map = TrackedMap::default();
        (0..5000).for_each(|key| map.insert(key, 0));
        let before = map.clone();
        map.insert(7, 1);
        map.insert(8, 0);
        map.remove(&3);
        assert_eq!(map.touched_since(&before), Some([&3, &7, &8].into()));
        assert_eq!(map.changed_since(&before), [&3, &7]);
    }

    #[test]
    fn any_two_copies_are_compared() {
        let mut map = TrackedMap::default();
        let mut copies = vec![map.clone()];
        for step in 0..3 * REMEMBERED_CHANGES {
            match step % 5 {
                0 => map.remove(&(step % 23)),
                _ => map.insert(step % 23, step / 100),
            }
            if step % 97 == 0 {
                // A copy that goes its own way, as that of a leader whose entries are not committed.
                let mut branch = map.clone();
                branch.insert(step % 19, step);
                copies.extend([map.clone(), branch]);
            }
        }
        assert!(map.changes.len() <= 23 + REMEMBERED_CHANGES);
        for (now, before) in copies.iter().flat_map(|now| copies.iter().map(move |before| (now, before))) {
            let expected: Vec<usize> = (0..23).filter(|key| now.get(key) != before.get(key)).collect();
            assert_eq!(now.changed_since(before).into_iter().copied().collect::<Vec<_>>(), expected);
        }
    }
}
