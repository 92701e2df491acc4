//! Waiting for a condition with a deadline. A wait that times out panics, and names what it waited for.

use std::time::{Duration, Instant};

use crate::process::pause;

/// The time between two checks of an async condition. Most of them send a request.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The time between two attempts that may fail. Most of them run a command.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Blocks until a condition holds.
#[track_caller]
pub fn until(what: &str, within: Duration, mut holds: impl FnMut() -> bool) {
    until_some(what, within, || holds().then_some(()));
}

/// Blocks until an attempt returns a value, and returns that value.
#[track_caller]
pub fn until_some<T>(what: &str, within: Duration, mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + within;
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "not within {within:?}: {what}");
        pause();
    }
}

/// Blocks until an attempt succeeds, and returns its value. A timeout shows the error of the last attempt.
#[track_caller]
pub fn until_ok<T>(what: &str, within: Duration, mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let deadline = Instant::now() + within;
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < deadline, "not within {within:?}: {what}: {error}"),
        }
        std::thread::sleep(RETRY_INTERVAL);
    }
}

/// Waits until a condition holds, and lets other tasks run meanwhile.
pub async fn until_async(what: &str, within: Duration, mut holds: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + within;
    while !holds().await {
        assert!(Instant::now() < deadline, "not within {within:?}: {what}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
