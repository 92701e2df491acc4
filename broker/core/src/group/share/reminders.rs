//! Reminds leaders of unwritten dead letters. A new leader would otherwise load their queue only at its next use (queue rule 10).

use crate::effect::Effect;
use crate::group::{GroupMachine, Reply};
use crate::machine::{LeaderContext, Outcome, Until, Wait};
use crate::queue::{QueueId, StoreOperation, StoreRequest};

/// The interval at which the coordinator reminds partition leaders of dead letters that they have not written yet.
const REMINDER_MS: u64 = 3_000;

impl GroupMachine {
    /// Schedules a new coordinator's first reminder to partition leaders, if any queue has unwritten dead letters.
    pub(in crate::group) fn resume_reminders(&mut self, at: &LeaderContext<'_>) {
        let has_dead_letters = self.queues_with_dead_letters().next().is_some();
        self.soft.next_reminder = has_dead_letters.then(|| at.now.after_ms(REMINDER_MS));
    }

    /// Schedules a reminder to partition leaders if one of the saved queues has unwritten dead letters.
    pub(in crate::group) fn note_dead_letters(&mut self, requests: &[StoreRequest], at: &LeaderContext<'_>) {
        let has_dead_letters = requests.iter().any(|request| match &request.operation {
            StoreOperation::Save(save) => save.queue.has_dead(),
            StoreOperation::Load(_) | StoreOperation::Check(_) => false,
        });
        if has_dead_letters {
            self.soft.next_reminder.get_or_insert(at.now.after_ms(REMINDER_MS));
        }
    }

    /// Reminds partition leaders of the queues that have unwritten dead letters, and schedules the next reminder if
    /// there are any.
    pub(in crate::group) fn remind(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        let ids: Vec<QueueId> = self.queues_with_dead_letters().collect();
        self.soft.next_reminder = None;
        if !ids.is_empty() {
            self.soft.next_reminder = Some(at.now.after_ms(REMINDER_MS));
            out.effects.push((Until::Committed(Wait::LastFolded), Effect::DeadLettersWait(ids)));
        }
    }

    fn queues_with_dead_letters(&self) -> impl Iterator<Item = QueueId> {
        self.queues.ids().flat_map(|group| {
            let partitions = self.queues_of(group).with_dead_letters();
            partitions.map(|(topic_id, partition)| QueueId { group: group.clone(), topic_id, partition })
        })
    }
}
