//! A node's events: its own log lines at INFO and above, and the changes that clients made through it.
//!
//! Events explain what happened, and nothing depends on them. A thread that records one only puts it into a queue, and
//! never waits for the disk.

mod budget;
mod event;
mod file;
mod layer;
mod limits;
pub mod log_fields;
pub mod log_levels;
pub mod output;
pub mod rebalances;
mod runtime;

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use parking_lot::{Condvar, Mutex};

use self::budget::EventBudget;
pub use self::event::Event;
use self::file::EventFile;
pub use self::file::EventSelection;
pub use self::layer::layer;
use self::limits::{EVENT_RETRY, EVENT_WRITE_WAIT, QUEUED_EVENTS};
pub use self::runtime::{NodeRuntime, current, inheriting};

/// Queues the events of one node, and writes them to its event file on a dedicated thread.
#[derive(Default)]
pub struct EventLog {
    queue: Mutex<EventQueue>,
    changed: Condvar,
    /// The event file; `None` until the node has opened its data directory. Lock it before `queue`.
    file: Mutex<Option<EventFile>>,
}

#[derive(Default)]
struct EventQueue {
    events: Vec<Event>,
    budget: EventBudget,
    is_stopping: bool,
}

impl EventLog {
    /// Queues an event for writing. An event above the rate limit for its kind, or that does not fit into the queue, is
    /// only counted.
    pub fn record(&self, event: Event) {
        let mut queue = self.queue.lock();
        let fits_queue = queue.events.len() < QUEUED_EVENTS;
        if queue.budget.admit(&event, fits_queue, Instant::now()) {
            queue.events.push(event);
            self.changed.notify_one();
        }
    }

    /// Starts the thread that writes the events into a data directory.
    pub fn start(self: &Arc<Self>, dir: &Path) -> std::io::Result<JoinHandle<()>> {
        *self.file.lock() = Some(EventFile::new(dir));
        let log = Arc::clone(self);
        std::thread::Builder::new().name("events".to_owned()).spawn(inheriting(move || log.write_until_stopped()))
    }

    /// Ends the thread.
    pub fn stop(&self) {
        self.queue.lock().is_stopping = true;
        self.changed.notify_one();
    }

    /// Writes the remaining events when the process ends. Waits only briefly if the writer thread is blocked on the
    /// disk.
    pub fn write_last(&self) {
        if let Some(mut file) = self.file.try_lock_for(EVENT_WRITE_WAIT) {
            // The log has these lines, too.
            drop(self.write(&mut file, true));
        }
    }

    /// Returns events, the oldest first. Waits for the disk.
    pub fn read(&self, selection: EventSelection) -> std::io::Result<Vec<Event>> {
        let mut file = self.file.lock();
        // Events that cannot be written are read from memory.
        drop(self.write(&mut file, false));
        file.as_ref().map_or(Ok(Vec::new()), |file| file.read(selection))
    }

    fn write(&self, file: &mut Option<EventFile>, is_last: bool) -> std::io::Result<()> {
        let Some(file) = file else { return Ok(()) };
        let mut queue = self.queue.lock();
        let mut events = std::mem::take(&mut queue.events);
        if is_last || queue.budget.deadline().is_some_and(|deadline| deadline <= Instant::now()) {
            events.extend(queue.budget.renew());
        }
        drop(queue);
        file.append(events)
    }

    fn write_until_stopped(&self) {
        let mut failing_since = None;
        let mut has_warned = false;
        while self.wait(failing_since.is_some()) {
            let written = self.write(&mut self.file.lock(), false);
            let Err(error) = written else {
                failing_since = None;
                has_warned = false;
                continue;
            };
            // The node has a warning of its own for a full disk.
            let is_full = matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded);
            if failing_since.get_or_insert_with(Instant::now).elapsed() >= EVENT_RETRY && !is_full && !has_warned {
                tracing::warn!(file = file::NAME, %error, "failed to write events; keeping the newest in memory");
                has_warned = true;
            }
        }
    }

    /// Waits until there may be something to write. Returns whether the node still runs.
    fn wait(&self, must_retry: bool) -> bool {
        let mut queue = self.queue.lock();
        if queue.events.is_empty() && !queue.is_stopping {
            match must_retry.then(|| Instant::now() + EVENT_RETRY).or(queue.budget.deadline()) {
                Some(deadline) => drop(self.changed.wait_until(&mut queue, deadline)),
                None => self.changed.wait(&mut queue),
            }
        }
        !queue.is_stopping
    }
}
