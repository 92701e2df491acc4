//! Lets the inputs that wait for a worker share their next steps: one write for each busy partition, one for each peer, and one flush.
//!
//! The first input after a worker was idle takes its steps at once, so an idle node waits for nothing. A further one
//! shows that there is a queue. Its steps join a *round*, which a task ends once the queue brings no more of them, or
//! after [`GATHER_TIME`].

use std::cell::Cell;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tokio::runtime::Handle;

use super::actions::{Actions, SharedSteps};
use super::limits::GATHER_TIME;
use super::notifiers::Notifiers;

thread_local! {
    /// Whether this worker has handled an input since it was last idle, which shows that inputs queue up.
    static HAS_QUEUE: Cell<bool> = const { Cell::new(false) };
}

/// Collects the writes and notifications of several inputs, to run them as one batch.
#[derive(Default)]
pub(crate) struct Gathering(Mutex<Round>);

#[derive(Default)]
struct Round {
    steps: SharedSteps,
    /// When a task was started to run this batch. `None` while there is no such task.
    started: Option<Instant>,
    /// Whether an input has joined the batch since its task last checked.
    has_grown: bool,
}

/// Notes that this worker was idle. Call it whenever a worker wakes up.
pub(crate) fn note_rest() {
    HAS_QUEUE.set(false);
}

/// Whether this worker has a backlog, so that the current input's writes and notifications will be batched.
pub(super) fn has_queue() -> bool {
    HAS_QUEUE.get()
}

/// Adds an input's writes and notifications to the batch, unless it is the first input since this worker was idle.
pub(super) fn offer(steps: &mut SharedSteps, notifiers: &Arc<Notifiers>) {
    if steps.is_empty() || !HAS_QUEUE.replace(true) {
        return;
    }

    let mut round = notifiers.gathering.0.lock();
    round.steps.take_from(steps);
    round.has_grown = round.started.is_some();
    if round.started.is_none() {
        let started = *round.started.insert(Instant::now());
        drop(round);
        tokio::spawn(end_after_queue(Arc::clone(notifiers), started));
    } else if round.is_overdue() {
        // Its task is far back in a queue.
        drop(round);
        end(notifiers);
    }
}

/// Runs the batch if its task is stuck behind a blocked write. Call it periodically.
pub fn end_if_overdue(notifiers: &Arc<Notifiers>, runtime: &Handle) {
    let round = notifiers.gathering.0.lock();
    if !round.steps.is_empty() && round.is_overdue() {
        drop(round);
        let notifiers = Arc::clone(notifiers);
        runtime.spawn(async move { end(&notifiers) });
    }
}

async fn end_after_queue(notifiers: Arc<Notifiers>, started: Instant) {
    loop {
        tokio::task::yield_now().await;
        let mut round = notifiers.gathering.0.lock();
        if round.started != Some(started) {
            return;
        }
        if !std::mem::take(&mut round.has_grown) || round.is_overdue() {
            break;
        }
    }
    end(&notifiers);
}

fn end(notifiers: &Notifiers) {
    // A write may block. The other steps stay here meanwhile, so that the next round can take them.
    let mut held = {
        let mut round = notifiers.gathering.0.lock();
        round.started = None;
        std::mem::take(&mut round.steps.held)
    };
    held.sort_unstable_by_key(Arc::as_ptr);
    held.dedup_by_key(|replica| Arc::as_ptr(replica));

    let mut actions = Actions::default();
    for replica in held {
        replica.write_held(&mut actions);
    }

    actions.shared.take_notices_from(&mut notifiers.gathering.0.lock().steps);
    actions.run(notifiers);
}

impl Round {
    fn is_overdue(&self) -> bool {
        self.started.is_none_or(|started| started.elapsed() >= GATHER_TIME)
    }
}

#[cfg(test)]
mod tests {
    use highwater_node::{Outbox, Urgency};

    use super::*;

    /// Offers a flush, and returns whether it has joined a round.
    fn joins(notifiers: &Arc<Notifiers>) -> bool {
        let mut actions = Actions::default();
        actions.notify_flusher(Urgency::Urgent);
        offer(&mut actions.shared, notifiers);
        actions.shared.is_empty()
    }

    #[tokio::test]
    async fn only_queued_inputs_join_a_round_and_it_ends_with_the_queue() {
        let notifiers = Arc::default();
        note_rest();
        assert!(!joins(&notifiers));
        assert!(joins(&notifiers));
        assert!(!notifiers.gathering.0.lock().steps.is_empty());

        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
        assert!(notifiers.gathering.0.lock().steps.is_empty());
        note_rest();
        assert!(!joins(&notifiers));
    }

    #[tokio::test]
    async fn an_input_ends_a_round_whose_task_is_late() {
        let notifiers = Arc::<Notifiers>::default();
        HAS_QUEUE.set(true);
        notifiers.gathering.0.lock().started = Some(Instant::now() - GATHER_TIME);
        assert!(joins(&notifiers));
        assert!(notifiers.gathering.0.lock().steps.is_empty());
    }
}
