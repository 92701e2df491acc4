//! Fixed limits of connections between nodes, which no setting changes.

use std::time::Duration;

/// The buffer size in each direction of an in-memory connection that serves an HTTP caller.
pub(super) const DELEGATED_BUFFER_BYTES: usize = 64 * 1024;
/// How often a tunnel for an HTTP caller checks whether the node at its other end is unreachable.
pub(super) const TUNNEL_CHECK: Duration = Duration::from_millis(250);
/// How long a tunnel for an HTTP caller may take to open.
pub(super) const HTTP_CONNECT_TIME: Duration = Duration::from_secs(6);
/// How long a connection that has sent nothing keeps its slot when new ones need it.
pub const SILENCE_GRACE: Duration = Duration::from_millis(50);
/// Once new connections have found no free slot for this long, they evict unidentified ones at once.
pub(super) const FLOOD_TIME: Duration = Duration::from_secs(1);
/// The payload of a packet that fits into the 1,280 bytes which every tunnel carries.
pub(super) const SMALL_PACKET_BYTES: u32 = 1200;
