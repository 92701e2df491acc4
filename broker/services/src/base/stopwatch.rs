//! Tells the time that a thread waits for the disk from the time that it needs a processor.

use std::fs::File;
use std::io::Read;
use std::time::Duration;

/// Measures the processor time of the thread that started it. Each reading costs three system calls.
#[derive(Clone, Copy)]
pub struct ProcessorStopwatch(Option<Duration>);

impl ProcessorStopwatch {
    pub fn start() -> Self {
        Self(runnable_time())
    }

    /// For how long the thread has run, or waited for a processor. Zero if the kernel does not say.
    pub fn elapsed(self) -> Duration {
        match (self.0, runnable_time()) {
            (Some(before), Some(now)) => now.saturating_sub(before),
            _ => Duration::ZERO,
        }
    }
}

fn runnable_time() -> Option<Duration> {
    let mut line = [0; 64];
    let length = File::open("/proc/thread-self/schedstat").ok()?.read(&mut line).ok()?;
    let mut fields = str::from_utf8(&line[..length]).ok()?.split(' ');
    let running_ns: u64 = fields.next()?.parse().ok()?;
    let waiting_ns: u64 = fields.next()?.parse().ok()?;
    Some(Duration::from_nanos(running_ns + waiting_ns))
}
