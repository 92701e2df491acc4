//! Waiting for a condition with a deadline. A wait that times out panics, and names what it waited for.

use std::time::{Duration, Instant};

/// The first pause between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(1);
/// The first pause between two checks of an async condition. Most of them send a request.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The first pause between two attempts that may fail. Most of them run a command.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);

/// Blocks until a condition holds.
#[track_caller]
pub fn until(what: &str, within: Duration, mut holds: impl FnMut() -> bool) {
    until_some(what, within, || holds().then_some(()));
}

/// Blocks until an attempt returns a value, and returns that value.
#[track_caller]
pub fn until_some<T>(what: &str, within: Duration, mut attempt: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(begun.elapsed() < within, "not within {within:?}: {what}");
        std::thread::park_timeout(next_pause(begun, CHECK_INTERVAL));
    }
}

/// Blocks until an attempt succeeds, and returns its value. A timeout shows the error of the last attempt.
#[track_caller]
pub fn until_ok<T>(what: &str, within: Duration, mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let begun = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(begun.elapsed() < within, "not within {within:?}: {what}: {error}"),
        }
        std::thread::park_timeout(next_pause(begun, RETRY_INTERVAL));
    }
}

/// Waits until a condition holds, and lets other tasks run meanwhile.
pub async fn until_async(what: &str, within: Duration, mut holds: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !holds().await {
        assert!(begun.elapsed() < within, "not within {within:?}: {what}");
        tokio::time::sleep(next_pause(begun, POLL_INTERVAL)).await;
    }
}

/// Pauses grow to a tenth of the time waited, so that the checks of a long wait do not keep a processor busy.
fn next_pause(begun: Instant, shortest: Duration) -> Duration {
    (begun.elapsed() / 10).clamp(shortest, LONGEST_PAUSE)
}
