//! What the kernel reports about a process or a thread in its file `stat`.

use std::path::Path;
use std::time::Duration;

/// The numbers of the fields, as in proc(5).
const FIRST_AFTER_NAME: usize = 3;
const USER_TICKS: usize = 14;
const SYSTEM_TICKS: usize = 15;
const NICENESS: usize = 19;

pub(crate) struct TaskStat {
    pub(crate) name: String,
    pub(crate) processor_time: Duration,
    pub(crate) niceness: i32,
}

impl TaskStat {
    /// Returns nothing if the task has ended.
    pub(crate) fn read(path: &Path) -> Option<Self> {
        let text = std::fs::read_to_string(path).ok()?;
        let (name, rest) = text.split_once('(')?.1.rsplit_once(')')?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        let field = |number: usize| fields[number - FIRST_AFTER_NAME].parse::<i32>().expect("a number");

        let ticks = f64::from(field(USER_TICKS) + field(SYSTEM_TICKS));
        let processor_time = Duration::from_secs_f64(ticks / rustix::param::clock_ticks_per_second() as f64);
        Some(Self { name: name.to_owned(), processor_time, niceness: field(NICENESS) })
    }
}
