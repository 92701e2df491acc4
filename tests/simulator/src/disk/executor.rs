//! Runs the threads of the model as tasks on one real thread, in simulated time.

use std::cell::{Cell, RefCell};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A simulated thread.
pub(super) type Task<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// The simulated time, and the tasks that wait for it.
#[derive(Default)]
pub(super) struct Executor {
    now: Cell<Duration>,
    running_task: Cell<usize>,
    /// When to poll which task. Tasks of the same time run in the order of their numbers.
    wakeups: RefCell<BinaryHeap<Reverse<(Duration, usize)>>>,
}

/// A condition variable for tasks.
#[derive(Default)]
pub(super) struct Signal {
    notifications: Cell<u64>,
    waiting_tasks: RefCell<Vec<usize>>,
}

impl Executor {
    /// Runs all tasks until `main` has ended, and returns its result.
    pub(super) fn run<T>(&self, mut tasks: Vec<Task<'_>>, main: impl Future<Output = T>) -> T {
        let mut main = pin!(main);
        let mut context = Context::from_waker(Waker::noop());
        for task in 0..=tasks.len() {
            self.wake_at(self.now(), task);
        }

        loop {
            let Reverse((time, number)) = self.wakeups.borrow_mut().pop().expect("the main task sleeps");
            self.now.set(time);
            self.running_task.set(number);
            match tasks.get_mut(number) {
                Some(task) => assert!(task.as_mut().poll(&mut context).is_pending(), "only the main task ends"),
                None => {
                    if let Poll::Ready(result) = main.as_mut().poll(&mut context) {
                        return result;
                    }
                }
            }
        }
    }

    pub(super) fn now(&self) -> Duration {
        self.now.get()
    }

    pub(super) async fn sleep(&self, time: Duration) {
        self.sleep_until(self.now() + time).await;
    }

    pub(super) async fn sleep_until(&self, time: Duration) {
        if time > self.now() {
            self.wake_at(time, self.running_task.get());
            until(|| self.now() >= time).await;
        }
    }

    /// Waits for the next notification.
    pub(super) async fn wait(&self, signal: &Signal) {
        let seen = signal.subscribe(self.running_task.get());
        until(|| signal.notifications.get() > seen).await;
    }

    /// Waits for the next notification, but no longer than `timeout`. Returns whether it has come.
    pub(super) async fn wait_for(&self, signal: &Signal, timeout: Duration) -> bool {
        let deadline = self.now() + timeout;
        self.wake_at(deadline, self.running_task.get());
        let seen = signal.subscribe(self.running_task.get());
        until(|| signal.notifications.get() > seen || self.now() >= deadline).await;
        signal.notifications.get() > seen
    }

    /// Wakes all tasks that wait for a signal.
    pub(super) fn notify(&self, signal: &Signal) {
        signal.notifications.set(signal.notifications.get() + 1);
        for task in signal.waiting_tasks.borrow_mut().drain(..) {
            self.wake_at(self.now(), task);
        }
    }

    fn wake_at(&self, time: Duration, task: usize) {
        self.wakeups.borrow_mut().push(Reverse((time, task)));
    }
}

impl Signal {
    /// Returns the number of notifications so far.
    fn subscribe(&self, task: usize) -> u64 {
        self.waiting_tasks.borrow_mut().push(task);
        self.notifications.get()
    }
}

/// A task may be polled early, by the timeout of an earlier wait. So each wait checks its condition.
async fn until(holds: impl Fn() -> bool) {
    poll_fn(|_| if holds() { Poll::Ready(()) } else { Poll::Pending }).await;
}
