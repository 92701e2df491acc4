use std::path::Path;

use super::*;
use crate::disk::sim::SimDisk;
use crate::disk::{Disk, OpenMode};
use crate::limits::{DISK_MEMORY, LEAST_WINDOW_BYTES};

#[derive(Debug, Default)]
struct ManualClock(Mutex<Duration>);

impl Scheduler for ManualClock {
    fn now(&self) -> Duration {
        *self.0.lock()
    }

    fn run(&self, _: Blocking, work: &mut dyn FnMut()) {
        work();
    }
}

/// A disk with a delay and a rate, and its queue.
struct TimedDisk {
    clock: Arc<ManualClock>,
    queue: DiskQueue,
    delay: Duration,
    mb_per_second: u64,
}

impl TimedDisk {
    fn new(delay_us: u64, mb_per_second: u64) -> Self {
        let clock = Arc::new(ManualClock::default());
        let queue = DiskQueue::new(clock.clone(), LeastSizes::default());
        Self { clock, queue, delay: Duration::from_micros(delay_us), mb_per_second }
    }

    fn transfer(&self, bytes: u64) {
        *self.clock.0.lock() += self.delay + Duration::from_micros(bytes / self.mb_per_second);
    }

    fn flush(&self) {
        let _flush = self.queue.begin_flush();
        self.transfer(0);
        self.queue.policy().record_delay(self.delay, self.clock.now());
    }

    /// Reads piece after piece for half a second, and returns the MB a second.
    fn read(&self) -> u64 {
        let began = self.clock.now();
        let mut bytes = 0;
        while self.clock.now() < began + DISK_MEMORY / 2 {
            let piece_bytes = self.queue.piece_bytes();
            let _permit = self.queue.acquire(DiskWork::Read, piece_bytes);
            self.transfer(piece_bytes);
            bytes += piece_bytes;
        }
        bytes / (self.clock.now() - began).as_micros() as u64
    }
}

/// Each background read took longer than 10 ms however small it was, so a consumer got 8 of the disk's 166 MB/s.
#[test]
fn a_lone_reader_gets_most_of_any_disk() {
    for delay_us in [100, 1000, 12_000, 50_000] {
        for mb_per_second in [15, 166, 1000] {
            let disk = TimedDisk::new(delay_us, mb_per_second);
            disk.flush();
            let rates = [(); 10].map(|()| disk.read());
            let possible = mb_per_second.min(LARGEST_WINDOW_BYTES / PIECES / delay_us);
            assert!(rates[9] > possible / 2, "{rates:?} of {mb_per_second} MB/s at {delay_us} µs");
        }
    }
}

#[test]
fn beside_flushes_the_window_follows_the_rate_up_and_down() {
    let mut disk = TimedDisk::new(1000, 1);
    for mb_per_second in [125, 2000, 50] {
        disk.mb_per_second = mb_per_second;
        for _ in 0..4 {
            disk.flush();
            disk.read();
        }
        let window_ms = disk.queue.window_bytes() / mb_per_second / 1000;
        assert!((5..=10).contains(&window_ms), "{window_ms} ms at {mb_per_second} MB/s");
    }
}

/// One quick flush marked a disk as fast for good.
#[test]
fn the_delay_forgets_quick_flushes_and_ignores_one_stall() {
    let mut disk = TimedDisk::new(0, 100);
    let estimates = [1, 300, 1, 20, 20, 2].map(|delay_ms| {
        *disk.clock.0.lock() += DISK_MEMORY;
        disk.delay = Duration::from_millis(delay_ms);
        disk.flush();
        disk.queue.estimate().delay.as_millis()
    });
    assert_eq!(estimates, [1, 1, 1, 1, 20, 2]);
}

/// A fetch of many partitions waited three times for each: for its first header, its last one, and the batches between them.
#[test]
fn a_longer_delay_widens_short_reads() {
    let least_kb =
        |delay_ms| DiskEstimate { delay: Duration::from_millis(delay_ms), rate: 8_000_000 }.least_read_bytes() / 1000;
    assert_eq!([1, 50, 800].map(least_kb), [131, 800, 1048]);
}

#[test]
fn one_quick_piece_does_not_widen_the_window() {
    let disk = TimedDisk::new(0, 10_000);
    let permit = disk.queue.acquire(DiskWork::Read, LEAST_WINDOW_BYTES);
    disk.transfer(LEAST_WINDOW_BYTES);
    drop(permit);
    assert_eq!(disk.queue.window_bytes(), LEAST_WINDOW_BYTES);
}

#[test]
fn kinds_take_turns_however_many_threads_one_has() {
    use DiskWork::{Compaction, Read, WriteBack};
    let queue = &DiskQueue::new(Arc::new(PlainThreads), LeastSizes::default());
    let order = &Mutex::new(Vec::new());
    let _hanging = queue.acquire(Read, LEAST_WINDOW_BYTES);
    let running = queue.acquire(Read, 1);
    std::thread::scope(|scope| {
        for (earlier, work) in [Read, Read, Read, WriteBack, WriteBack, Compaction].into_iter().enumerate() {
            scope.spawn(move || {
                let _permit = queue.acquire(work, 1);
                order.lock().push(work);
            });
            while queue.state.lock().lines.waiter_count() + order.lock().len() == earlier {
                std::thread::yield_now();
            }
        }
        drop(running);
    });
    assert_eq!(*order.lock(), [Compaction, WriteBack, Read, WriteBack, Read, Read]);
    assert!(queue.is_busy());
}

#[test]
fn a_read_in_pieces_ends_with_the_file() {
    let queue = DiskQueue::new(Arc::new(PlainThreads), LeastSizes { window_bytes: 20, ..LeastSizes::default() });
    let file = SimDisk::new().open(Path::new("/file"), OpenMode::CreateNew).unwrap();
    let content = Vec::from_iter(0..100);
    file.write_at(&[&content], 0).unwrap();
    for (position, count) in [(3, 45), (70, 30), (77, 23), (100, 0)] {
        let mut buffer = [0; 45];
        assert_eq!(queue.read(file.as_ref(), &mut buffer, position as u64, &|_| ()).unwrap(), count);
        assert_eq!(buffer[..count], content[position..position + count]);
    }
}

/// Each MiB of a new journal file went to the device at once, and flushes of a slow disk waited for 0.2 s.
#[test]
fn no_write_of_a_new_file_is_larger_than_the_least_piece() {
    for (work, writes) in [(DiskWork::Compaction, 8), (DiskWork::JournalFile, 64)] {
        let disk = SimDisk::new();
        let file = disk.open(Path::new("/file"), OpenMode::CreateNew).unwrap();
        let before = disk.operations();
        DiskQueue::default().write(work, file.as_ref(), &vec![0; 1 << 20], 0).unwrap();
        assert_eq!((disk.operations() - before, file.length().unwrap()), (writes, 1 << 20));
    }
}

/// Background reads made a flush slow and so the next one large. That raised the limit for background I/O in flight,
/// until a reader had most of the disk.
#[test]
fn one_window_begins_during_a_flush_unless_that_hangs() {
    let queue = DiskQueue::new(Arc::new(PlainThreads), LeastSizes::default());
    let admits_after_a_piece = || {
        drop(queue.acquire(DiskWork::Read, queue.piece_bytes()));
        queue.policy().admits(1, Duration::ZERO)
    };
    let flush = queue.begin_flush();
    assert_eq!([(); 4].map(|()| admits_after_a_piece()), [true, false, true, false]);
    drop(flush);
    assert_eq!([(); 4].map(|()| admits_after_a_piece()), [true; 4]);
}
