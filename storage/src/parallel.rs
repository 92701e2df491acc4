//! Runs work in parallel that mostly waits for the disk.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Calls `work` for each item and returns the results in the order of the items. The calling thread takes part.
pub(crate) fn map_in_parallel<T: Sync, R: Send>(
    at_a_time: usize,
    items: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let mut done = std::thread::scope(|scope| {
        let mut others = Vec::new();
        for _ in 1..at_a_time.min(items.len()) {
            // If no thread can be started, this one does all the work.
            if let Ok(other) = std::thread::Builder::new().spawn_scoped(scope, || work_through(items, &next, &work)) {
                others.push(other);
            }
        }

        let mut done = work_through(items, &next, &work);
        for other in others {
            done.extend(other.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        done
    });

    done.sort_unstable_by_key(|(number, _)| *number);
    done.into_iter().map(|(_, result)| result).collect()
}

/// Takes items until none is left, and returns the results with the numbers of their items. All threads that work on the
/// items share `next`.
pub(crate) fn work_through<T, R>(items: &[T], next: &AtomicUsize, work: impl Fn(&T) -> R) -> Vec<(usize, R)> {
    let mut done = Vec::new();
    loop {
        let number = next.fetch_add(1, Ordering::Relaxed);
        let Some(item) = items.get(number) else { return done };
        done.push((number, work(item)));
    }
}
