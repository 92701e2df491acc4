//! The kind of work for which a thread reads.

use std::cell::Cell;

use crate::policy::DiskWork;

thread_local! {
    static READS_FOR: Cell<DiskWork> = const { Cell::new(DiskWork::Read) };
}

impl DiskWork {
    /// Runs a job whose reads from the device count as this kind. All kinds read through the same code.
    pub fn run<T>(self, job: impl FnOnce() -> T) -> T {
        let _restore = Restore(READS_FOR.replace(self));
        job()
    }

    /// The kind for which this thread reads.
    pub(crate) fn of_reads() -> Self {
        READS_FOR.get()
    }
}

/// Gives a thread its earlier kind back, also after a panic.
struct Restore(DiskWork);

impl Drop for Restore {
    fn drop(&mut self) {
        READS_FOR.set(self.0);
    }
}
