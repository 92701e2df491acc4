//! The kind of work for which a thread reads.

use std::cell::Cell;

use crate::policy::DiskWork;

thread_local! {
    static READS_FOR: Cell<DiskWork> = const { Cell::new(DiskWork::Read) };
}

impl DiskWork {
    /// Runs a job, and attributes its reads from the device to this kind of work.
    pub fn run<T>(self, job: impl FnOnce() -> T) -> T {
        let _restore = Restore(READS_FOR.replace(self));
        job()
    }

    /// The kind of work to which this thread's reads are attributed.
    pub(crate) fn of_reads() -> Self {
        READS_FOR.get()
    }
}

/// Restores the thread's previous kind of work on drop, also after a panic.
struct Restore(DiskWork);

impl Drop for Restore {
    fn drop(&mut self) {
        READS_FOR.set(self.0);
    }
}
