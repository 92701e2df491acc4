//! Metrics of the process, under the names that Prometheus' client libraries use.

use std::fs;

use highwater_services::base::page::Page;
use rustix::process::{Resource, getrlimit};

/// Numbers of fields in `/proc/self/stat`, as in proc(5).
const USER_TICKS: usize = 14;
const SYSTEM_TICKS: usize = 15;
const THREADS: usize = 20;
const START_TICKS: usize = 22;
const VIRTUAL_BYTES: usize = 23;
const RESIDENT_PAGES: usize = 24;

/// Writes the metrics. Those that `/proc` does not have are left out.
pub(crate) fn write(page: &mut Page) {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The second field is the name of the program, in parentheses. It may contain anything.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
    let seconds = |ticks: u64| ticks as f64 / rustix::param::clock_ticks_per_second() as f64;

    if let Some((user, system)) = field(USER_TICKS).zip(field(SYSTEM_TICKS)) {
        page.counter("process_cpu_seconds_total", "Processor time of the process.", seconds(user + system));
    }
    if let Some(pages) = field(RESIDENT_PAGES) {
        let bytes = pages * rustix::param::page_size() as u64;
        page.gauge("process_resident_memory_bytes", "Resident memory of the process.", bytes);
    }
    if let Some(bytes) = field(VIRTUAL_BYTES) {
        page.gauge("process_virtual_memory_bytes", "Virtual memory of the process.", bytes);
    }
    if let Some(threads) = field(THREADS) {
        page.gauge("process_threads", "Threads of the process.", threads);
    }
    if let Some((boot, ticks)) = boot_time().zip(field(START_TICKS)) {
        page.gauge("process_start_time_seconds", "Unix time at which the process started.", boot + seconds(ticks));
    }
    if let Ok(descriptors) = fs::read_dir("/proc/self/fd") {
        // One of them is that of this listing.
        page.gauge("process_open_fds", "Open file descriptors.", descriptors.count().saturating_sub(1));
    }
    if let Some(limit) = getrlimit(Resource::Nofile).current {
        page.gauge("process_max_fds", "Limit of open file descriptors.", limit);
    }
}

/// Returns the Unix time at which the host booted.
fn boot_time() -> Option<f64> {
    fs::read_to_string("/proc/stat").ok()?.lines().find_map(|line| line.strip_prefix("btime ")?.trim().parse().ok())
}
