//! All queues that the leader of one partition runs. [`crate::queue`] has their requests and settings.
//!
//! Workers finish records in any order, so one offset cannot describe a group's progress. A queue is therefore an end
//! offset, from which on nothing was handed out, and lists of the exceptions below it: the window of unfinished
//! records, the delayed records, and the failed ones. The leader keeps this as soft state, so that handing out a record
//! needs no entry in any log. It saves the state at the group's coordinator, and confirms an acknowledgement only after
//! that. Locks are not saved: after a leader change, their records are delivered again.
//!
//! Invariant: a record below a queue's end is finished, unless the queue lists it.

mod delayed;
mod failed;
mod keys;
mod lock;
mod messages;
mod order;
mod running;
mod settle;
mod state;
mod window;

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Monotonic, Offset};

use self::running::{QueueStep, RunningQueue};
use super::Reply;
use crate::controller::image::Image;
use crate::machine::{LeaderContext, Outcome, Token, Wait};
use crate::queue::{Action, MAX_QUEUES, Origin, QueueError, QueueReply, QueueRequest};
use crate::time::Deadlines;
use crate::view::View;

/// The queues that a partition's leader runs, which are soft state of the data machine.
#[derive(Default)]
pub(super) struct Queues {
    /// The queue of each group. The queues are boxed, because each B-tree node allocates space for eleven values, and
    /// most partitions have only one queue.
    by_group: BTreeMap<String, Box<RunningQueue>>,
    deadlines: Deadlines,
    /// Numbers the messages to coordinators (queue rule 1).
    sequence: u64,
}

impl Queues {
    /// Decides a request. `view` is as of the last folded entry.
    pub(super) fn decide(
        &mut self,
        at: &LeaderContext<'_>,
        view: View,
        request: QueueRequest,
        token: Token,
        out: &mut Outcome<Reply>,
    ) {
        let QueueRequest { id, origin, cluster, action } = request;
        let mut step = QueueStep { at, view, sequence: &mut self.sequence, out };
        let group = id.group.as_str();
        let subscription = cluster.image.subscription(group).map(|subscription| subscription.id);

        let loads = matches!(action, Action::Peek(..) | Action::Wait { .. } | Action::SettleEach(_));
        let uses_records = loads || matches!(action, Action::Lock(..) | Action::Settle(..));
        if uses_records {
            if let Err(error) = check_caller(&cluster.image, group, origin) {
                return step.reply(token, QueueReply::Failed(error));
            }
            // The name has passed from a subscription to a group of workers or another subscription, or the other way.
            if let Some(queue) = self.by_group.get_mut(group)
                && queue.subscription != subscription
            {
                let error = QueueError::new(ErrorCode::InvalidRecordState, "the group was deleted");
                queue.end(&error, &QueueReply::Done, &mut step);
                self.by_group.remove(group);
            }
        }
        if loads && !self.by_group.contains_key(group) && self.by_group.len() < MAX_QUEUES {
            let queue = RunningQueue::new(id.clone(), origin, subscription, at.now);
            self.by_group.insert(group.to_owned(), Box::new(queue));
        }

        let Some(queue) = self.by_group.get_mut(group) else {
            return step.reply(token, without_queue(group, &action, loads));
        };
        debug_assert!(!queue.is_over, "a queue is used after it was dropped (queue rule 4)");
        debug_assert!(
            !uses_records || queue.subscription.is_some() == (origin == Origin::Subscription),
            "a caller of kind {origin:?} uses the queue of {group} (queue rule 9)"
        );

        if origin.is_own_tool() && loads {
            queue.loader = origin;
        }
        queue.decide(origin, &cluster, action, token, &mut step);
        let due = queue.follow_up(&mut step);
        self.schedule(group, due);
    }

    /// Wakes a waiter of each queue once the new entry is committed. `view` is as of the entry before it.
    pub(super) fn wake_for_batch(&mut self, at: &LeaderContext<'_>, view: View, out: &mut Outcome<Reply>) {
        // Whether the batch is readable for a group shows when the waiter looks.
        let after = Offset(view.high_watermark.0 + 1);
        let view = View { high_watermark: after, last_stable_offset: after, ..view };
        for (group, queue) in &mut self.by_group {
            let due = queue.wake(view, Wait::NewEntry, at.now, out);
            if due.is_some() && self.deadlines.get(group).is_none_or(|known| Some(known) > due) {
                self.deadlines.set(group, due);
            }
        }
    }

    pub(super) fn expire(&mut self, at: &LeaderContext<'_>, view: View, out: &mut Outcome<Reply>) {
        while let Some((_, group)) = self.deadlines.first().filter(|(due, _)| *due <= at.now).cloned() {
            self.deadlines.set(&group, None);
            if let Some(queue) = self.by_group.get_mut(&group) {
                let due = queue.follow_up(&mut QueueStep { at, view, sequence: &mut self.sequence, out });
                self.schedule(&group, due.max(at.now.after_ms(1)));
            }
        }
    }

    pub(super) fn deadline(&self) -> Option<Monotonic> {
        self.deadlines.first().map(|(due, _)| *due)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_group.is_empty()
    }

    /// Sets the deadline of a group's queue, unless it already has an earlier deadline. Removes the queue instead if it
    /// has to be dropped from memory.
    fn schedule(&mut self, group: &str, due: Monotonic) {
        if self.by_group.get(group).is_some_and(|queue| queue.is_over) {
            self.by_group.remove(group);
            self.deadlines.set(group, None);
        } else if self.deadlines.get(group).is_none_or(|known| known > due) {
            self.deadlines.set(group, Some(due));
        }
    }
}

/// Checks that only a subscription uses the queues with its name (queue rule 9).
fn check_caller(image: &Image, group: &str, origin: Origin) -> Result<(), QueueError> {
    let message = match (image.subscription(group).is_some(), origin == Origin::Subscription) {
        (true, false) => format!("{group} is a push subscription: choose another name for the group"),
        (false, true) => format!("subscription {group} does not exist"),
        _ => return Ok(()),
    };
    Err(QueueError::new(ErrorCode::GroupIdNotFound, message))
}

/// Returns the reply to a request about a queue that is not in the memory.
fn without_queue(group: &str, action: &Action, loads: bool) -> QueueReply {
    let (code, message) = match action {
        _ if loads => (
            ErrorCode::PolicyViolation,
            format!(
                "{MAX_QUEUES} groups use this partition as a queue, which is the limit: one that is idle for 10 minutes makes room"
            ),
        ),
        Action::Settle(..) => (
            ErrorCode::UnknownTopicOrPartition,
            format!("group {group} has no locks on this leader of the partition: the records are delivered again"),
        ),
        Action::Lock(..) => return QueueReply::Loading,
        _ => return QueueReply::Done,
    };
    QueueReply::Failed(QueueError::new(code, message))
}
