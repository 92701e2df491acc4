//! Wakes waiting fetches. One record may wake thousands, so they are woken in batches, and other tasks run in between.

use std::collections::VecDeque;
use std::sync::Arc;

use highwater_node::FetchWaiter;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// Number of waiting fetches that are woken in one step.
const BATCH: usize = 64;

/// Queue of fetches to wake.
#[derive(Default)]
pub struct FetchWakeups {
    waiting: Mutex<VecDeque<Arc<FetchWaiter>>>,
    notify: Notify,
}

impl FetchWakeups {
    /// Wakes these waiting fetches at once if there are at most `BATCH`, and otherwise queues them for [`Self::run`].
    pub(crate) fn wake(&self, waiters: &mut Vec<Arc<FetchWaiter>>) {
        if waiters.len() <= BATCH {
            waiters.drain(..).for_each(|waiter| waiter.wake());
        } else {
            self.waiting.lock().extend(waiters.drain(..));
            self.notify.notify_one();
        }
    }

    /// Wakes queued fetches, for ever.
    pub async fn run(&self) {
        loop {
            self.notify.notified().await;
            loop {
                let some: Vec<_> = {
                    let mut waiting = self.waiting.lock();
                    let count = waiting.len().min(BATCH);
                    waiting.drain(..count).collect()
                };
                if some.is_empty() {
                    break;
                }
                some.into_iter().for_each(|waiter| waiter.wake());
                tokio::task::yield_now().await;
            }
        }
    }
}
