//! The receives of one [`Queue`](super::Queue) that wait for the same topics. Only the first of them asks the leaders.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// For this long after a receive call got records or an error, new receive calls first ask the leaders directly, before
/// they queue behind the waiting calls.
const NEWS_TIME: Duration = Duration::from_secs(1);

/// The wait queues of concurrent receives, by their topics.
#[derive(Debug, Default)]
pub(super) struct Lines(Mutex<HashMap<Vec<String>, Weak<Line>>>);

#[derive(Debug, Default)]
pub(super) struct Line {
    /// The lock that the first waiting receive holds.
    pub(super) front: tokio::sync::Mutex<()>,
    last_news: Mutex<Option<Instant>>,
    /// A weak reference to the guard that the first receive call in line holds while it has found no records and
    /// long-polls all leaders.
    waiting: Mutex<Weak<()>>,
}

impl Lines {
    pub(super) fn of(&self, topics: &[String]) -> Arc<Line> {
        let mut lines = self.0.lock();
        if let Some(line) = lines.get(topics).and_then(Weak::upgrade) {
            return line;
        }
        lines.retain(|_, line| line.strong_count() > 0);
        let line = Arc::default();
        lines.insert(topics.to_vec(), Arc::downgrade(&line));
        line
    }
}

impl Line {
    pub(super) fn note_news(&self) {
        *self.last_news.lock() = Some(Instant::now());
    }

    pub(super) fn has_news(&self) -> bool {
        self.last_news.lock().is_some_and(|time| time.elapsed() < NEWS_TIME)
    }

    /// Marks the first receive call in line as waiting at all leaders, until the returned guard is dropped.
    pub(super) fn note_waiting(&self) -> Arc<()> {
        let waiting = Arc::new(());
        *self.waiting.lock() = Arc::downgrade(&waiting);
        waiting
    }

    /// Whether the topics are known to have no records.
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.lock().strong_count() > 0 && !self.has_news()
    }
}
