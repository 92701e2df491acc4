//! The memory of this process: its limit, and what the kernel counts against that limit. All nodes of a process share it.
//!
//! Each node calls [`measure`] several times a second. [`MemoryUse`] has the thresholds, and the callers act on them.

mod breakdown;
mod cgroups;
mod growth;
mod kernel;
mod reservation;

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{LazyLock, OnceLock};
use std::time::Instant;

pub use highwater_core::memory::MemoryUse;
use highwater_core::memory::scaled_to;
use parking_lot::Mutex;

pub use self::breakdown::{Breakdown, LastBreakdown, MemoryUser};
pub use self::growth::Growth;
use self::kernel::Limit;
pub use self::reservation::{NoMemory, Reservation, last_refusal, refuse, reserve, reserve_within};
use super::limits::{INODE_BYTES, LIMIT_CHECK, SOCKET_BYTES};
use super::sockets;

/// Fixed buffers are sized for at least this much memory, even if the limit is lower.
const LEAST_BYTES: usize = 256 << 20;
/// The environment variable with the memory request of a pod that has no limit. Older releases would reject a name that
/// begins with `HIGHWATER_`.
const REQUEST_VARIABLE: &str = "POD_MEMORY_REQUEST";

static PROCESS: LazyLock<ProcessMemory> = LazyLock::new(ProcessMemory::new);
static SET_FREE_PAGES: OnceLock<fn(FreePages)> = OnceLock::new();

/// What the allocator does with pages that are no longer in use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FreePages {
    /// The allocator keeps free pages for ten seconds, or for as long as the node is idle. This is faster.
    Keep,
    /// The thread that frees pages returns them to the kernel at once.
    Return,
}

/// The last measurement of the process's memory use and limit.
struct ProcessMemory {
    limit_bytes: AtomicUsize,
    is_in_container: AtomicBool,
    /// Memory that other processes and in-memory files use under the same limit.
    foreign_bytes: AtomicUsize,
    heap_bytes: AtomicUsize,
    kernel_bytes: AtomicUsize,
    /// The bytes that may have been allocated since the last measurement.
    expected_bytes: AtomicUsize,
    requested_bytes: Option<usize>,
    /// The memory limit, and when it was read.
    limit: Mutex<(Limit, Instant)>,
    free_pages: Mutex<FreePages>,
}

impl ProcessMemory {
    fn new() -> Self {
        let limit = Limit::read().unwrap_or(Limit::NONE);
        let requested = std::env::var(REQUEST_VARIABLE).ok().and_then(|bytes| bytes.trim().parse().ok());
        Self {
            limit_bytes: limit.bytes.into(),
            is_in_container: limit.is_of_cgroup().into(),
            foreign_bytes: 0.into(),
            heap_bytes: kernel::heap_bytes().unwrap_or(0).into(),
            kernel_bytes: 0.into(),
            expected_bytes: 0.into(),
            requested_bytes: requested.filter(|bytes| *bytes > 0),
            limit: Mutex::new((limit, Instant::now())),
            free_pages: Mutex::new(FreePages::Keep),
        }
    }

    /// Returns the memory limit, which Kubernetes and `docker update` may change at any time.
    fn limit(&self) -> Limit {
        let (limit, read_at) = &mut *self.limit.lock();
        if read_at.elapsed() >= LIMIT_CHECK {
            *read_at = Instant::now();
            // Without a free descriptor no file can be read, which must not lift the limit.
            let Ok(new) = Limit::read() else { return limit.clone() };
            if new.bytes != limit.bytes {
                tracing::info!(bytes = new.bytes, "the memory limit has changed");
            }
            *limit = new;
        }
        limit.clone()
    }

    fn measure_heap(&self) -> usize {
        self.expected_bytes.store(0, Ordering::Relaxed);
        self.read_heap();
        // Any thread may find this out, because the one that measures may not get the processor in time.
        if current().is_short() && self.set_free_pages(FreePages::Return) {
            self.read_heap();
        }
        self.heap_bytes.load(Ordering::Relaxed)
    }

    fn read_heap(&self) {
        if let Some(bytes) = kernel::heap_bytes() {
            self.heap_bytes.store(bytes, Ordering::Relaxed);
        }
    }

    /// Tells the allocator what to do with free pages, and returns whether that is a change. Other threads wait for
    /// this call, so that they allocate nothing meanwhile.
    fn set_free_pages(&self, wanted: FreePages) -> bool {
        let Some(tell_allocator) = SET_FREE_PAGES.get() else { return false };
        let mut free_pages = self.free_pages.lock();
        if *free_pages == wanted {
            return false;
        }

        tell_allocator(wanted);
        *free_pages = wanted;
        true
    }
}

/// Sets the function that tells the program's allocator what to do with its free pages.
pub fn set_allocator(set_free_pages: fn(FreePages)) {
    SET_FREE_PAGES.get_or_init(|| set_free_pages);
}

/// Measures the memory use and limit of the process, and stores them for other callers. `open_files` is the number of
/// open log files, whose inodes take kernel memory.
pub fn measure(open_files: usize) {
    if current().is_above_half() {
        PROCESS.set_free_pages(FreePages::Return);
    }

    let limit = PROCESS.limit();
    let charged = limit.charged();
    let heap_bytes = PROCESS.measure_heap();
    let resident_bytes = heap_bytes.saturating_sub(kernel::swapped_bytes().unwrap_or(0));
    let foreign_bytes = charged.map_or(0, |charged| charged.process_bytes.saturating_sub(resident_bytes));

    let sockets = sockets::totals();
    let estimate = sockets.queued_bytes + sockets.count * SOCKET_BYTES;
    let kernel_bytes = charged.and_then(|charged| charged.kernel_bytes).unwrap_or(estimate);
    // An open file also keeps its folder in memory, and most have one of their own.
    let inode_bytes = (2 * open_files + sockets.count) * INODE_BYTES;

    PROCESS.limit_bytes.store(limit.bytes, Ordering::Relaxed);
    PROCESS.is_in_container.store(limit.is_of_cgroup(), Ordering::Relaxed);
    PROCESS.foreign_bytes.store(foreign_bytes, Ordering::Relaxed);
    PROCESS.kernel_bytes.store(kernel_bytes + inode_bytes, Ordering::Relaxed);

    // Pages that are returned at once cost a page fault each time that they are used again.
    if !current().is_short() {
        PROCESS.set_free_pages(FreePages::Keep);
    }
}

/// Notes that the caller is about to allocate memory. A burst of such calls triggers a heap measurement before the next
/// [`measure`].
pub fn expect(bytes: usize) {
    let expected = PROCESS.expected_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes;
    if expected >= current().reserve_bytes() {
        PROCESS.measure_heap();
    }
}

/// Returns this process's memory use, and the part of the limit that other processes of its cgroup leave to it.
pub fn current() -> MemoryUse {
    MemoryUse {
        limit_bytes: PROCESS.limit_bytes.load(Ordering::Relaxed).saturating_sub(foreign_bytes()),
        used_bytes: PROCESS.heap_bytes.load(Ordering::Relaxed) + PROCESS.kernel_bytes.load(Ordering::Relaxed),
    }
}

/// Returns the container's memory limit and total use, as an operator sees them.
pub fn of_container() -> MemoryUse {
    let limit_bytes = PROCESS.limit_bytes.load(Ordering::Relaxed);
    MemoryUse { limit_bytes, used_bytes: current().used_bytes + foreign_bytes() }
}

/// Returns the memory use as it will be once all reservations are filled.
pub fn with_reservations() -> MemoryUse {
    let memory = current();
    MemoryUse { used_bytes: memory.used_bytes + reservation::total_bytes(), ..memory }
}

/// Returns the memory use within the pod's memory request instead of its limit. This sizes caches and buffers, and
/// rejects no request.
pub fn planned() -> MemoryUse {
    let memory = current();
    MemoryUse { limit_bytes: memory.limit_bytes.min(available_bytes()), ..memory }
}

/// Returns the memory request of the pod, if the node was told one.
pub fn requested_bytes() -> Option<usize> {
    PROCESS.requested_bytes
}

/// Returns the memory by which fixed buffers are sized.
pub fn available_bytes() -> usize {
    let limit_bytes = PROCESS.limit_bytes.load(Ordering::Relaxed);
    limit_bytes.min(PROCESS.requested_bytes.unwrap_or(usize::MAX)).max(LEAST_BYTES)
}

/// Scales a buffer's full size down to the memory that this process has.
pub fn scaled(full_bytes: usize) -> usize {
    scaled_to(available_bytes(), full_bytes)
}

/// Returns the size that a cache may have now. It has its full size while memory is free.
pub fn max_cache_bytes(held_bytes: usize, full_bytes: usize) -> usize {
    planned().max_cache_bytes(held_bytes).clamp(scaled(full_bytes), full_bytes)
}

/// Returns how much further memory buffers may take, beside the reservations.
pub fn free_for_buffers() -> usize {
    planned().free_for_buffers().saturating_sub(reservation::total_bytes())
}

/// Whether a cgroup sets the limit. All memory below it is then meant for this process.
pub(crate) fn is_in_container() -> bool {
    PROCESS.is_in_container.load(Ordering::Relaxed)
}

/// Whether at least half of the container's memory is free.
pub(crate) fn is_half_free() -> bool {
    is_in_container() && !planned().is_above_half()
}

/// Whether `bytes` more can be granted regardless of fair shares, because memory would not become short.
pub(crate) fn has_plenty_for(bytes: usize) -> bool {
    let mut promised = with_reservations();
    promised.used_bytes = promised.used_bytes.saturating_add(bytes);
    is_in_container() && !planned().is_short() && !promised.is_full()
}

fn foreign_bytes() -> usize {
    PROCESS.foreign_bytes.load(Ordering::Relaxed)
}
