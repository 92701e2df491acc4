//! Keeps uploads or downloads below a number of bytes per second.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::limits::BUCKET_SETTINGS_CHECK;

/// A rate limiter. Requests pass in FIFO order, each once the bytes of the previous one fit the rate.
pub(super) struct Pacer {
    bytes_per_second: AtomicU64,
    /// The bytes by which requests were ahead of the rate, and when that was computed.
    debt: Mutex<(f64, Instant)>,
}

impl Pacer {
    pub(super) fn new() -> Self {
        Self { bytes_per_second: AtomicU64::new(u64::MAX), debt: Mutex::new((0.0, Instant::now())) }
    }

    /// Sets the rate limit, also for requests that wait already.
    pub(super) fn set_rate(&self, bytes_per_second: u64) {
        self.bytes_per_second.store(bytes_per_second.max(1), Ordering::Relaxed);
    }

    pub(super) async fn admit(&self, bytes: u64) {
        let mut debt = self.debt.lock().await;
        loop {
            let rate = self.bytes_per_second.load(Ordering::Relaxed) as f64;
            let now = Instant::now();
            let left = debt.0 - rate * (now - debt.1).as_secs_f64();
            // Timers count in milliseconds.
            if left <= rate / 1000.0 {
                *debt = (left.max(0.0) + bytes as f64, now);
                return;
            }
            *debt = (left, now);
            sleep(Duration::from_secs_f64(left / rate).min(BUCKET_SETTINGS_CHECK)).await;
        }
    }
}
