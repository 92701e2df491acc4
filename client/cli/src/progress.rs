//! The progress of a long command: one line on standard error that is rewritten, only at a terminal.

use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use highwater_common::units;

/// How often the line is rewritten.
const EVERY: Duration = Duration::from_millis(500);
/// Returns to the first column and clears the line.
pub(crate) const CLEAR: &str = "\r\x1b[K";

/// Counts finished items.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    /// The counters that the progress line shows, or `None` if standard error is not a terminal.
    counts: Option<Arc<Counts>>,
}

#[derive(Default)]
struct Counts {
    done: AtomicU64,
    /// The number of items still to do, or 0 if it is unknown.
    left: AtomicU64,
    done_bytes: AtomicU64,
    /// The size of the whole input, or 0 if it is unknown.
    total_bytes: AtomicU64,
}

/// The thread that writes the line.
pub(crate) struct Line {
    end: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Progress {
    /// Starts to show the number of `items`, if standard error is a terminal. `total` is how long the command will take, if known.
    pub(crate) fn start(items: &'static str, total: Option<Duration>) -> (Self, Line) {
        let (end, ended) = mpsc::channel();
        if !std::io::stderr().is_terminal() {
            return (Self::default(), Line { end, thread: None });
        }
        let counts = Arc::new(Counts::default());
        let counted = Arc::clone(&counts);
        let started = Instant::now();
        let thread = std::thread::spawn(move || {
            while ended.recv_timeout(EVERY) == Err(RecvTimeoutError::Timeout) {
                let [done, left] = [&counted.done, &counted.left].map(|count| count.load(Ordering::Relaxed));
                let [done_bytes, total_bytes] =
                    [&counted.done_bytes, &counted.total_bytes].map(|count| count.load(Ordering::Relaxed));
                if total_bytes > 0 {
                    eprint!("{CLEAR}{done} {items}, {}", bytes_text(done_bytes, total_bytes, started.elapsed()));
                } else {
                    eprint!("{CLEAR}{}", text(items, (done, left), started.elapsed(), total));
                }
            }
            eprint!("{CLEAR}");
        });
        (Self { counts: Some(counts) }, Line { end, thread: Some(thread) })
    }

    /// Adds finished items.
    pub(crate) fn add(&self, count: u64) {
        if let Some(counts) = &self.counts {
            counts.done.fetch_add(count, Ordering::Relaxed);
        }
    }

    /// Sets the size of the whole input. The line then shows bytes, and the time that is left.
    pub(crate) fn set_total_bytes(&self, bytes: u64) {
        if let Some(counts) = &self.counts {
            counts.total_bytes.store(bytes, Ordering::Relaxed);
        }
    }

    /// Adds bytes of the input that were read.
    pub(crate) fn add_bytes(&self, bytes: u64) {
        if let Some(counts) = &self.counts {
            counts.done_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
    }

    /// Sets the number of items that are still to do.
    pub(crate) fn set_left(&self, count: u64) {
        if let Some(counts) = &self.counts {
            counts.left.store(count, Ordering::Relaxed);
        }
    }

    /// Removes the line, until it is next written.
    pub(crate) fn clear(&self) {
        eprint!("{}", if self.counts.is_some() { CLEAR } else { "" });
    }

    /// Prints a message in place of the line, which follows again below it.
    pub(crate) fn say(&self, message: &str) {
        self.clear();
        // A full disk under the log ends no command.
        let _unwritten = writeln!(std::io::stderr(), "{message}");
    }
}

impl Line {
    /// Stops the thread and removes the line.
    pub(crate) fn end(self) {
        drop(self.end);
        // A panic has already been printed.
        let _ended = self.thread.map(JoinHandle::join);
    }
}

fn text(items: &str, (done, left): (u64, u64), elapsed: Duration, total: Option<Duration>) -> String {
    let rate = u128::from(done) * 1000 / elapsed.as_millis().max(1);
    let of = total.map(|total| format!(" of {}", total.as_secs())).unwrap_or_default();
    let left = if left > 0 { format!(", {left} left") } else { String::new() };
    format!("{done} {items}{left}, {rate}/s, {}{of} s", elapsed.as_secs())
}

/// Returns how many bytes are done, and how long the rest takes at the average rate so far.
pub(crate) fn bytes_text(done: u64, total: u64, elapsed: Duration) -> String {
    // A file may grow while it is read.
    let done = done.min(total);
    let size = |bytes: u64| units::human_size(i64::try_from(bytes).unwrap_or(i64::MAX));
    let mut text =
        format!("{} of {} ({} %)", size(done), size(total), u128::from(done) * 100 / u128::from(total.max(1)));
    if done > 0 && done < total {
        let seconds = u128::from(total - done) * elapsed.as_millis() / u128::from(done) / 1000;
        text += &format!(", about {} left", rough_time(seconds));
    }
    text
}

/// Returns an estimated time in seconds or minutes.
pub(crate) fn rough_time(seconds: u128) -> String {
    if seconds < 120 { format!("{} s", seconds.max(1)) } else { format!("{} min", seconds / 60) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_shows_count_rate_and_time() {
        let elapsed = Duration::from_millis(2500);
        assert_eq!(text("records", (5000, 0), elapsed, None), "5000 records, 2000/s, 2 s");
        assert_eq!(text("records", (5000, 7), elapsed, None), "5000 records, 7 left, 2000/s, 2 s");
        assert_eq!(text("records", (0, 0), Duration::ZERO, Some(Duration::from_secs(30))), "0 records, 0/s, 0 of 30 s");
    }

    #[test]
    fn a_known_size_gives_the_time_that_is_left() {
        let after_a_minute = |done_mib: u64| bytes_text(done_mib << 20, 100 << 20, Duration::from_secs(60));
        assert!(after_a_minute(0).ends_with("(0 %)"));
        assert!(after_a_minute(10).ends_with("(10 %), about 9 min left"));
        assert!(after_a_minute(75).ends_with("(75 %), about 20 s left"));
        assert!(after_a_minute(120).ends_with("(100 %)"));
    }
}
