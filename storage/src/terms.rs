//! The index and offset at which each term of a log begins.
//!
//! Raft asks for the term of an index, and Kafka clients for the leader epoch of an offset. Terms change rarely, so a
//! short list in memory answers both without reading the disk.
//!
//! Invariant: terms ascend, and so do their first indices and offsets.

use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TermStart {
    pub(crate) epoch: LeaderEpoch,
    pub(crate) from_index: Index,
    pub(crate) from_offset: Offset,
}

/// The first entry of each Raft term in a log, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Terms(Vec<TermStart>);

impl Terms {
    /// Adds an entry. `offset` is that of its first record, or of the next record if it has none.
    pub(crate) fn add(&mut self, id: EntryId, offset: Offset) {
        if self.0.last().is_none_or(|last| last.epoch < id.term) {
            self.0.push(TermStart { epoch: id.term, from_index: id.index, from_offset: offset });
        }
    }

    /// Adds the terms of the entries that follow.
    pub(crate) fn join(&mut self, next: &Self) {
        for term in &next.0 {
            self.add(EntryId { index: term.from_index, term: term.epoch }, term.from_offset);
        }
    }

    /// The terms, oldest first.
    pub(crate) fn terms(&self) -> &[TermStart] {
        &self.0
    }

    /// Restores a list that [`Self::terms`] returned.
    pub(crate) fn from_terms(terms: Vec<TermStart>) -> Self {
        Self(terms)
    }

    /// Returns the term of an entry.
    pub(crate) fn at_index(&self, index: Index) -> Option<LeaderEpoch> {
        self.0.iter().rev().find(|term| term.from_index <= index).map(|term| term.epoch)
    }

    /// Returns the term of a record.
    pub(crate) fn at_offset(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.0.iter().rev().find(|term| term.from_offset <= offset).map(|term| term.epoch)
    }

    /// Returns the newest known term up to `epoch`, and the offset at which the next one begins, as KIP-279 requires.
    pub(crate) fn end_of(&self, epoch: LeaderEpoch, end: Offset) -> Option<(LeaderEpoch, Offset)> {
        let next_term = self.0.partition_point(|term| term.epoch <= epoch);
        let known = self.0.get(next_term.checked_sub(1)?)?;
        Some((known.epoch, self.0.get(next_term).map_or(end, |next| next.from_offset)))
    }

    /// Forgets everything before an entry. Its term begins there from now on.
    pub(crate) fn trim(&mut self, index: Index, offset: Offset) {
        let gone = self.0.partition_point(|term| term.from_index <= index).saturating_sub(1);
        self.0.drain(..gone);
        if let Some(first) = self.0.first_mut().filter(|first| first.from_index < index) {
            first.from_index = index;
            first.from_offset = offset;
        }
    }

    /// Forgets the terms that begin at or after an index.
    pub(crate) fn truncate(&mut self, from: Index) {
        self.0.retain(|term| term.from_index < from);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_answer_by_index_offset_and_end() {
        let mut terms = Terms::default();
        for (index, term, offset) in [(1, 1, 0), (2, 1, 0), (5, 3, 40), (9, 4, 40)] {
            terms.add(EntryId { index: Index(index), term: LeaderEpoch(term) }, Offset(offset));
        }
        assert_eq!(terms.at_index(Index(4)), Some(LeaderEpoch(1)));
        assert_eq!(terms.at_index(Index(5)), Some(LeaderEpoch(3)));
        assert_eq!(terms.at_offset(Offset(39)), Some(LeaderEpoch(1)));
        assert_eq!(terms.end_of(LeaderEpoch(2), Offset(90)), Some((LeaderEpoch(1), Offset(40))));
        assert_eq!(terms.end_of(LeaderEpoch(4), Offset(90)), Some((LeaderEpoch(4), Offset(90))));
        assert_eq!(terms.end_of(LeaderEpoch(0), Offset(90)), None);
        let mut trimmed = terms.clone();
        trimmed.trim(Index(7), Offset(60));
        assert_eq!(trimmed.at_index(Index(6)), None);
        assert_eq!(trimmed.at_index(Index(7)), Some(LeaderEpoch(3)));
        assert_eq!(trimmed.end_of(LeaderEpoch(2), Offset(90)), None);
        terms.truncate(Index(5));
        assert_eq!(terms.at_index(Index(8)), Some(LeaderEpoch(1)));
    }
}
