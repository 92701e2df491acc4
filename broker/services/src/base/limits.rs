//! Fixed limits that `base` applies, or that many folders share. Each other folder has its own `limits.rs`. The large budgets of
//! memory are upper limits: with little free memory, they are smaller.

use std::time::Duration;

/// A flush that has run for this long is reported as stuck.
pub(crate) const STUCK_FLUSH: Duration = Duration::from_secs(10);
/// After a write into the page cache that took this long, no write runs directly on a thread that serves connections for a while.
pub(crate) const SLOW_WRITE: Duration = Duration::from_millis(20);
pub(crate) const SLOW_WRITE_MEMORY: Duration = Duration::from_millis(250);
/// The longest time for which an input's writes and notifications wait to be batched with those of later inputs.
pub(crate) const GATHER_TIME: Duration = Duration::from_millis(2);
/// Number of threads blocked in writes at which all producers wait. The runtime has 512 threads for blocking work.
pub(crate) const BLOCKED_WRITERS: usize = 128;
/// Minimum buffer space for a read from a socket.
pub const READ_BYTES: usize = 64 * 1024;
/// How many connections may have a large read buffer at the same time.
pub(crate) const WIDE_READERS: usize = 32;
/// A connection whose requests are smaller than this keeps no buffer.
pub const SMALL_BYTES: usize = 4 * 1024;
/// How many response bytes a connection writes before it yields to other tasks.
pub const WRITE_YIELD_BYTES: usize = 256 * 1024;
/// A connection is closed when the client reads none of its response for this long.
pub const WRITE_STALL: Duration = Duration::from_secs(30);
/// Ranges of files of at least this size are sent by sendfile. Below it, copying costs no more.
pub const SENDFILE_BYTES: usize = 16 * 1024;
/// While its memory is full, a node still accepts one connection per this many bytes of its memory limit.
pub(crate) const MEMORY_PER_CONNECTION: usize = 1 << 20;
/// While memory is short, a node reads one large HTTP body at a time per this many bytes of its memory limit. Each body
/// above [`SMALL_BYTES`] fills buffers and makes copies that no pool counts.
pub(crate) const MEMORY_PER_HTTP_BODY: usize = 2 << 20;
/// Memory for requests in progress, unless `queued.max.request.bytes` is set.
pub(crate) const REQUEST_BYTES: usize = 256 << 20;
/// While memory is short, each buffer pool keeps at least 1/N of its full size, so that all work still advances.
pub(crate) const LEAST_POOL_PART: usize = 8;
/// How often the memory limit is read again.
pub(crate) const LIMIT_CHECK: Duration = Duration::from_secs(1);
/// How often a large job checks whether its memory is free.
pub(crate) const RESERVATION_CHECK: Duration = Duration::from_millis(50);
/// How long health reports a job that did not fit into the memory.
pub(crate) const REFUSAL_WARNING: Duration = Duration::from_secs(300);
/// How often a request that collects a large response measures the heap. It can add only a few MiB in that time.
pub(crate) const GROWTH_CHECK: Duration = Duration::from_millis(1);
/// How long a cached estimate of the memory's users is reused in the messages for rejected clients.
pub(crate) const BREAKDOWN_AGE: Duration = Duration::from_secs(1);
/// Kernel memory of an inode and its directory entry. The kernel lists them as reclaimable, but keeps them while they
/// are in use.
pub(crate) const INODE_BYTES: usize = 1280;
/// Kernel memory of a socket, not counting its buffers. Used where no cgroup reports it.
pub(crate) const SOCKET_BYTES: usize = 3072;
/// All socket buffers together may grow by 1/N of the memory.
pub(crate) const SOCKET_BUDGET_PART: usize = 4;
/// After this time with little traffic, a socket buffer counts as idle.
pub(crate) const IDLE_SOCKET_BUFFER: Duration = Duration::from_secs(2);
/// After a check of all sockets' buffers, the next one waits this many times as long as the check took.
pub(crate) const SOCKET_SWEEP_PAUSE: u32 = 200;
/// The longest pause between two checks of all sockets. A check also takes long if a CPU quota interrupts it.
pub(crate) const MAX_SOCKET_SWEEP_PAUSE: Duration = Duration::from_secs(5);
/// Number of extra connections, beyond the limits, that are reserved for the command line and the console.
pub(crate) const OPERATOR_CONNECTIONS: usize = 32;
/// Memory for decompressing and compressing batches.
pub(crate) const HEAVY_BYTES: usize = 256 << 20;
/// Pause between attempts to reach a controller that has no leader.
pub const CONTROLLER_CHECK: Duration = Duration::from_millis(20);
/// How often to check for a new image while waiting for one.
pub const IMAGE_CHECK: Duration = Duration::from_millis(1);
/// How long a change may wait for the controller, if the request has no timeout of its own.
pub const CONTROLLER_WAIT: Duration = Duration::from_secs(10);
/// Number of samples of a disk's space that a node keeps for its forecast: those of an hour.
pub(crate) const DISK_SPACE_SAMPLES: usize = 720;
/// The timeout for asking another node about its disk usage.
pub const USAGE_WAIT: Duration = Duration::from_secs(2);
/// Number of client software names that metrics distinguish.
pub(crate) const CLIENT_SOFTWARES: usize = 64;
/// Maximum number of HTTP requests in progress, including their connections to other nodes and idle HTTP connections.
pub(crate) const HTTP_REQUESTS: usize = 10_000;
pub(crate) const IDLE_HTTP_CONNECTIONS: usize = 2048;
/// How often a new connection that waits for a slot checks whether another has become closable.
pub(crate) const FREE_SLOT_CHECK: Duration = Duration::from_millis(10);
/// How long a caller may hold memory without progress while another waits for memory.
pub const SHORTAGE_STALL: Duration = Duration::from_secs(2);
/// How often to check whether another caller waits for the memory of a stalled one.
pub const SHORTAGE_CHECK: Duration = Duration::from_millis(500);
/// How long a caller waits for a slot to be reclaimed from one that has more than its share.
pub(crate) const RECLAIM_WAIT: Duration = Duration::from_secs(2);
/// Memory for large responses on the Kafka port.
pub(crate) const RESPONSE_BYTES: usize = 128 << 20;
/// The memory that a request for many topics, groups or settings reserves before it knows the size of its response.
pub(crate) const BROAD_RESPONSE_BYTES: usize = 256 << 10;
/// Maximum number of push subscription requests that a node has in flight.
pub(crate) const PUSH_REQUESTS: usize = 1000;

const _: () = assert!(READ_BYTES >= SENDFILE_BYTES, "a read must hold at least what is not worth a sendfile");
/// The upper limit for the replication connections to one node, and for the threads of one kind of background work.
pub(crate) const MAX_PARALLELISM: usize = highwater_node::limits::APPEND_LANES;
