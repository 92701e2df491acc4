//! Counts records and the processor time of this process, after a warm-up.

use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// Time from the first record to the start of a measurement, in which buffers fill.
const WARM_UP: Duration = Duration::from_millis(500);
/// Records between two looks at the clock.
pub const STEP: usize = 256;

#[derive(Clone, Copy)]
pub struct Figures {
    /// Records per second.
    pub rate: f64,
    /// Processor time per record, of all threads, in user space and in the kernel.
    pub cpu_ns: f64,
}

impl Figures {
    pub fn median(all: &[Self]) -> Self {
        let median = |figure: fn(&Self) -> f64| {
            let mut values: Vec<f64> = all.iter().map(figure).collect();
            values.sort_by(f64::total_cmp);
            values[values.len() / 2]
        };
        Self { rate: median(|one| one.rate), cpu_ns: median(|one| one.cpu_ns) }
    }
}

pub struct Meter {
    time: Duration,
    first_record: Option<Moment>,
    start: Option<Moment>,
}

#[derive(Clone, Copy)]
struct Moment {
    at: Instant,
    cpu: Duration,
    records: u64,
}

impl Meter {
    pub fn new(time: Duration) -> Self {
        Self { time, first_record: None, start: None }
    }

    /// Takes the number of records that were acknowledged or read so far. Returns the figures once the time is over.
    pub fn check(&mut self, records: u64) -> Option<Figures> {
        if records == 0 {
            return None;
        }
        let first_record = *self.first_record.get_or_insert_with(|| Moment::now(records));
        let Some(start) = self.start else {
            self.start = first_record.after(WARM_UP, records);
            return None;
        };
        let end = start.after(self.time, records)?;
        let count = (end.records - start.records) as f64;
        let (time, cpu) = (end.at - start.at, end.cpu - start.cpu);
        Some(Figures { rate: count / time.as_secs_f64(), cpu_ns: cpu.as_nanos() as f64 / count })
    }
}

impl Moment {
    fn now(records: u64) -> Self {
        let cpu = clock_gettime(ClockId::ProcessCPUTime).try_into().expect("not negative");
        Self { at: Instant::now(), cpu, records }
    }

    /// Returns the present, if `time` has passed. On a busy host, it also waits until the process has run for half as long.
    fn after(self, time: Duration, records: u64) -> Option<Self> {
        let now = (self.at.elapsed() >= time && records > self.records).then(|| Moment::now(records))?;
        (now.cpu - self.cpu >= time / 2).then_some(now)
    }
}

/// Checks that a consumer gets each offset once and in order, with a value of the right size.
pub struct Reading {
    next_offsets: Vec<i64>,
    value_bytes: usize,
    pub records: u64,
}

impl Reading {
    pub fn new(case: crate::case::Case) -> Self {
        Self { next_offsets: vec![0; case.partitions as usize], value_bytes: case.value_bytes, records: 0 }
    }

    pub fn add(&mut self, partition: i32, offset: i64, value: Option<&[u8]>) {
        let next = &mut self.next_offsets[partition as usize];
        assert!(offset == *next && value.is_some_and(|value| value.len() == self.value_bytes && value[0].is_ascii()));
        *next += 1;
        self.records += 1;
    }
}
