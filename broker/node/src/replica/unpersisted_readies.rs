//! Readys that are not durable yet, in order, with the messages that have to wait for them.
//!
//! A Ready that needs no flush is durable as soon as all earlier ones are.

use std::collections::VecDeque;

use raft::eraftpb::Message;

use crate::replica::bursts::shrink_if_empty;

/// A Ready that is not known to be durable.
pub(crate) struct UnpersistedReady {
    pub(crate) number: u64,
    pub(crate) needs_flush: bool,
    /// The Ready changes the term or the vote.
    pub(crate) has_new_vote: bool,
    pub(crate) messages: Vec<Message>,
}

/// The unpersisted Readys of one replica.
#[derive(Default)]
pub(crate) struct UnpersistedReadies {
    waiting: VecDeque<UnpersistedReady>,
    /// The newest Ready that the flusher reported.
    flushed: u64,
    /// The newest Ready that has changed the term or the vote.
    last_vote: u64,
}

impl UnpersistedReadies {
    pub(crate) fn push(&mut self, waiting: UnpersistedReady) {
        debug_assert!(self.waiting.back().is_none_or(|last| last.number < waiting.number), "Readys are out of order");
        if waiting.has_new_vote {
            self.last_vote = waiting.number;
        }
        self.waiting.push_back(waiting);
    }

    /// Whether a new term or vote is not durable yet.
    pub(crate) fn has_new_vote(&self) -> bool {
        !self.is_durable(self.last_vote)
    }

    /// The number of the newest Ready that is not durable.
    pub(crate) fn newest(&self) -> Option<u64> {
        self.waiting.back().map(|last| last.number)
    }

    /// The messages that wait.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Message> {
        self.waiting.iter().flat_map(|waiting| &waiting.messages)
    }

    /// Whether this Ready is durable.
    pub(crate) fn is_durable(&self, number: u64) -> bool {
        self.waiting.front().is_none_or(|first| first.number > number)
    }

    /// Whether all Readys are durable.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn flushed(&mut self, number: u64) {
        self.flushed = self.flushed.max(number);
    }

    /// Returns the newest Ready that became durable since the last call, and the messages that waited for it.
    pub(crate) fn take_durable(&mut self) -> Option<(u64, Vec<Message>)> {
        let mut durable: Option<(u64, Vec<Message>)> = None;
        while let Some(first) = self.waiting.pop_front_if(|first| !first.needs_flush || first.number <= self.flushed) {
            let (number, messages) = durable.get_or_insert_with(Default::default);
            *number = first.number;
            if messages.is_empty() {
                *messages = first.messages;
            } else {
                messages.extend(first.messages);
            }
        }
        shrink_if_empty(&mut self.waiting);
        durable
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(number: u64, is_for_flusher: bool, messages: Vec<Message>) -> UnpersistedReady {
        UnpersistedReady { number, needs_flush: is_for_flusher, has_new_vote: false, messages }
    }

    #[test]
    fn nothing_overtakes_a_ready_that_the_flusher_owes() {
        let mut owed = UnpersistedReadies::default();
        owed.push(waiting(1, false, vec![Message::default()]));
        assert_eq!(owed.take_durable().map(|(number, messages)| (number, messages.len())), Some((1, 1)));
        owed.push(waiting(2, true, vec![Message::default()]));
        owed.push(waiting(3, false, vec![Message::default()]));
        owed.push(waiting(4, true, Vec::new()));
        assert!(
            owed.take_durable().is_none(),
            "a response to a repeated append must not confirm entries that are not durable"
        );
        owed.flushed(2);
        assert_eq!(owed.take_durable().map(|(number, messages)| (number, messages.len())), Some((3, 2)));
        owed.flushed(4);
        assert_eq!(owed.take_durable().map(|(number, _)| number), Some(4));
    }

    /// The queues of a replica kept the capacity of its largest burst. With 10,000 partitions, that filled a small
    /// node.
    #[test]
    fn a_burst_leaves_no_memory_behind() {
        let mut readies = UnpersistedReadies::default();
        (1..=100).for_each(|number| readies.push(waiting(number, true, Vec::new())));
        readies.flushed(100);
        assert!(readies.take_durable().is_some());
        assert_eq!(readies.waiting.capacity(), 0);
    }
}
