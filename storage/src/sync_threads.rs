//! Threads that sync logs in parallel. They start when they are first needed and then stay: starting one for
//! each sync would take as long as a fast disk needs for it.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::mpsc::{Receiver, Sender, channel};

use parking_lot::Mutex;

use crate::disk::WriteBack;
use crate::error::StorageError;
use crate::journal::record::Checkpoint;
use crate::log::LogHandle;
use crate::parallel::work_through;

type Synced = Result<Checkpoint, StorageError>;

/// A pool of threads that fsync logs in parallel. They end when it is dropped.
pub(crate) struct SyncThreads {
    most: usize,
    threads: Mutex<Vec<Sender<Job>>>,
}

/// A list of logs that several threads fsync in parallel.
struct Work {
    logs: Vec<LogHandle>,
    next: AtomicUsize,
}

/// Asks a thread to help with a list of logs to sync, and says where to send the results.
struct Job {
    work: Arc<Work>,
    results: Sender<Vec<(usize, Synced)>>,
}

impl SyncThreads {
    pub(crate) fn new(most: usize) -> Self {
        Self { most, threads: Mutex::default() }
    }

    /// Syncs logs while the calling thread runs `meanwhile`. Returns the results in the order of the logs.
    pub(crate) fn sync_during<T>(&self, logs: &[LogHandle], meanwhile: impl FnOnce() -> T) -> (Vec<Synced>, T) {
        if logs.is_empty() {
            return (Vec::new(), meanwhile());
        }
        write_back_together(logs);
        let work = Arc::new(Work { logs: logs.to_vec(), next: AtomicUsize::new(0) });
        let (sender, results) = channel();
        self.hand_out(&work, sender);
        let done = meanwhile();

        // Without threads, this one does all the work.
        let mut synced = work.run();
        while synced.len() < logs.len() {
            synced.extend(results.recv().expect("a thread that syncs logs does not panic"));
        }
        synced.sort_unstable_by_key(|(number, _)| *number);
        (synced.into_iter().map(|(_, result)| result).collect(), done)
    }

    fn hand_out(&self, work: &Arc<Work>, results: Sender<Vec<(usize, Synced)>>) {
        let wanted = work.logs.len().min(self.most);
        let mut threads = self.threads.lock();
        let missing = wanted.saturating_sub(threads.len());
        threads.extend(std::iter::from_fn(start_thread).take(missing));
        for thread in threads.iter().take(wanted) {
            drop(thread.send(Job { work: Arc::clone(work), results: results.clone() }));
        }
    }
}

impl Work {
    /// Syncs logs until none is left.
    fn run(&self) -> Vec<(usize, Synced)> {
        work_through(&self.logs, &self.next, LogHandle::sync)
    }
}

/// Writes the bytes of all logs before any is synced, so that one commit of the file system stores all their lengths. Otherwise
/// the first log starts a commit, and the others wait for that and for another one.
fn write_back_together(logs: &[LogHandle]) {
    if logs.len() > 1 {
        for step in [WriteBack::Start, WriteBack::Wait] {
            logs.iter().for_each(|log| log.write_back(step));
        }
    }
}

fn start_thread() -> Option<Sender<Job>> {
    let (sender, jobs) = channel();
    std::thread::Builder::new().name("sync".to_owned()).spawn(move || run_jobs(jobs)).ok()?;
    Some(sender)
}

fn run_jobs(jobs: Receiver<Job>) {
    for Job { work, results } in jobs {
        // The flush has ended already if other threads have done all the work.
        drop(results.send(work.run()));
    }
}
