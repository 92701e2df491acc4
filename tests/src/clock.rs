//! The time of day, as records state it.

use std::time::UNIX_EPOCH;

/// Returns the milliseconds since 1970.
pub fn now_ms() -> i64 {
    let since_epoch = UNIX_EPOCH.elapsed().expect("after 1970");
    i64::try_from(since_epoch.as_millis()).expect("fits")
}
