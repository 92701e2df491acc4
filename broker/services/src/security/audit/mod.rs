//! The audit log: failed logins, denials and changes, one JSON object a line. Requests never wait for it.

mod event;
mod output;
pub(crate) mod own_changes;
pub(crate) mod resets;

use std::collections::HashMap;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::{Condvar, Mutex};
use tokio::time::Instant;

pub use self::event::{AuditEvent, EventKind};
use self::output::Output;
use crate::base::memory;
use crate::config::AuditSettings;
use crate::events::inheriting;
use crate::security::limits::{AUDIT_EVENTS, AUDIT_LINE_BYTES, AUDIT_LINES};

/// Identical audit events within this time are merged into one line with a count.
const COUNTING: Duration = Duration::from_secs(60);
/// How often the audit log checks for merged events whose line is due.
const ROUND: Duration = Duration::from_secs(1);

/// The audit log: queues events, and writes them on its own thread.
pub struct Audit {
    pub settings: AuditSettings,
    events: Mutex<AuditQueue>,
    changed: Condvar,
}

/// One line of the audit log.
struct AuditLine {
    time: Timestamp,
    event: AuditEvent,
    /// How many equal events the line stands for.
    count: u64,
}

#[derive(Default)]
struct AuditQueue {
    /// Lines to write.
    queue: Vec<AuditLine>,
    /// Events that were written less than a minute ago, and how often each has come again.
    recent: HashMap<AuditEvent, Repeated>,
    /// The number of events that were dropped because the queue was full.
    lost: u64,
    is_stopping: bool,
}

struct Repeated {
    since: Instant,
    count: u64,
}

impl Audit {
    pub fn new(settings: AuditSettings) -> Self {
        Self { settings, events: Mutex::default(), changed: Condvar::new() }
    }

    /// Starts the thread that writes the events of a node.
    pub fn start(self: &Arc<Self>, node_id: i32) -> std::io::Result<std::thread::JoinHandle<()>> {
        let audit = Arc::clone(self);
        let mut output = Output::new(audit.settings.to.clone(), node_id);
        std::thread::Builder::new().name("audit".to_owned()).spawn(inheriting(move || {
            while let Some(lines) = audit.next_lines() {
                output.write(&lines);
            }
        }))
    }

    /// Writes everything that is left, and ends the thread.
    pub fn stop(&self) {
        self.events.lock().is_stopping = true;
        self.changed.notify_one();
    }

    /// Queues an event for the audit log. The first of several identical events is written at once, and the repeats are
    /// only counted for a minute.
    pub fn record(&self, event: AuditEvent) {
        memory::expect(AUDIT_LINE_BYTES);
        // One request may have more changes than fit, and they come faster than they are written.
        let max_lines = if memory::current().free_for_buffers() > 0 { AUDIT_LINES } else { AUDIT_EVENTS };

        let mut events = self.events.lock();
        if let Some(repeated) = events.recent.get_mut(&event) {
            repeated.count += 1;
            return;
        }

        // Any client can fill the table with denials, so a change does not depend on it.
        if events.recent.len() < AUDIT_EVENTS {
            events.recent.insert(event.clone(), Repeated { since: Instant::now(), count: 0 });
        } else if !event.may_have_changed() || events.queue.len() >= max_lines {
            events.lost += 1;
            return;
        }
        events.queue.push(AuditLine::now(event, 1));
        self.changed.notify_one();
    }

    /// Waits for lines to write. Returns `None` after the last ones.
    fn next_lines(&self) -> Option<Vec<AuditLine>> {
        let mut events = self.events.lock();
        loop {
            let is_stopping = events.is_stopping;
            let lines = events.take_due(Instant::now());
            if !lines.is_empty() {
                return Some(lines);
            }
            if is_stopping {
                return None;
            }
            self.changed.wait_for(&mut events, ROUND);
        }
    }
}

impl AuditLine {
    fn now(event: AuditEvent, count: u64) -> Self {
        Self { time: Timestamp::now(), event, count }
    }
}

impl AuditQueue {
    fn take_due(&mut self, now: Instant) -> Vec<AuditLine> {
        let mut lines = take(&mut self.queue);
        let lost = take(&mut self.lost);
        if lost > 0 {
            lines.insert(0, AuditLine::now(AuditEvent::lost(), lost));
        }

        let is_stopping = self.is_stopping;
        self.recent.retain(|event, repeated| {
            if !is_stopping && now.saturating_duration_since(repeated.since) < COUNTING {
                return true;
            }
            let count = take(&mut repeated.count);
            if count > 0 {
                lines.push(AuditLine::now(event.clone(), count));
            }
            repeated.since = now;
            count > 0 && !is_stopping
        });
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn denied(topic: &str) -> AuditEvent {
        AuditEvent::new(EventKind::Denied).with("resource", topic)
    }

    fn counts(lines: &[AuditLine]) -> Vec<u64> {
        lines.iter().map(|line| line.count).collect()
    }

    #[test]
    fn equal_events_of_a_minute_share_a_line() {
        let audit = Audit::new(AuditSettings::default());
        for _ in 0..5 {
            audit.record(denied("a"));
        }
        audit.record(denied("b"));
        let now = Instant::now();
        assert_eq!(counts(&audit.events.lock().take_due(now)), [1, 1], "the first of each at once");
        assert!(audit.events.lock().take_due(now).is_empty());
        assert_eq!(counts(&audit.events.lock().take_due(now + COUNTING)), [4]);
        assert!(audit.events.lock().take_due(now + COUNTING * 2).is_empty());
        audit.record(denied("a"));
        assert_eq!(counts(&audit.events.lock().take_due(now + COUNTING * 3)), [1]);
    }

    #[test]
    fn no_flood_keeps_a_change_out() {
        let audit = Audit::new(AuditSettings::default());
        let change = || AuditEvent::new(EventKind::Change);
        for number in 0..AUDIT_EVENTS {
            audit.record(denied(&number.to_string()));
            audit.record(change().with_outcome(Some(number)));
        }
        let made = [change().with_outcome(None::<&str>), change().with("outcome", "unknown")];
        made.iter().cloned().for_each(|event| audit.record(event));

        let lines = audit.events.lock().take_due(Instant::now());
        assert_eq!(Vec::from_iter(lines.into_iter().skip(AUDIT_EVENTS + 1).map(|line| line.event)), made);
    }

    #[test]
    fn events_without_room_are_counted() {
        let audit = Audit::new(AuditSettings::default());
        for number in 0..AUDIT_EVENTS + 3 {
            audit.record(denied(&number.to_string()));
        }
        let lines = audit.events.lock().take_due(Instant::now());
        assert_eq!((lines.len(), lines[0].count), (AUDIT_EVENTS + 1, 3));
        assert_eq!(lines[0].event, AuditEvent::lost());
    }
}
