//! Limits how many events of one kind a minute has, so that no client makes a node write them without end.

use std::collections::{BTreeMap, HashMap};
use std::time::Instant;

use tracing::Level;

use super::Event;
use super::limits::{EVENT_PERIOD, EVENTS_OF_A_HOST, EVENTS_OF_A_KIND, WARNINGS_OF_A_HOST};

/// Rate limit for events: counts those of the current minute, by message.
#[derive(Default)]
pub(super) struct EventBudget {
    since: Option<Instant>,
    kinds: BTreeMap<String, EventCounts>,
}

#[derive(Default)]
struct EventCounts {
    admitted: usize,
    by_host: HashMap<String, usize>,
    left_out: u64,
}

impl EventBudget {
    /// Counts an event, and returns whether to keep it.
    pub(super) fn admit(&mut self, event: &Event, fits_queue: bool, now: Instant) -> bool {
        self.since.get_or_insert(now);
        let counts = self.kinds.entry(event.message.clone()).or_default();
        let host = event.host();
        let is_warning_about_host = !host.is_empty() && event.level != Level::INFO.as_str();
        let limit = if is_warning_about_host { WARNINGS_OF_A_HOST } else { EVENTS_OF_A_HOST };
        let is_admitted = fits_queue
            && counts.admitted < EVENTS_OF_A_KIND
            && counts.by_host.get(host).is_none_or(|count| *count < limit);
        if is_admitted {
            counts.admitted += 1;
            *counts.by_host.entry(host.to_owned()).or_default() += 1;
        } else {
            counts.left_out += 1;
        }
        is_admitted
    }

    /// Returns when the current one-minute window ends, if it has had an event.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.since.map(|since| since + EVENT_PERIOD)
    }

    /// Starts a new one-minute window. Returns a summary event for each kind of event that the last window suppressed.
    pub(super) fn renew(&mut self) -> Vec<Event> {
        let exceeded = std::mem::take(self).kinds.into_iter().filter(|(_, counts)| counts.left_out > 0);
        let mut summaries = Vec::new();
        for (message, counts) in exceeded {
            let mut event = Event::new(Level::INFO, "too many events of one kind; only the log has all of them");
            event.add("kind", message);
            event.add("left_out", counts.left_out);
            summaries.push(event);
        }
        summaries
    }
}
