//! Fixed limits of connections between nodes, which no setting changes.

use std::time::Duration;

/// Bytes in flight in each direction of a connection that acts for a caller of the HTTP port.
pub(super) const DELEGATED_BUFFER_BYTES: usize = 64 * 1024;
/// How often such a connection checks whether the node at its other end is silent, and how long it may take to open.
pub(super) const TUNNEL_CHECK: Duration = Duration::from_millis(250);
pub(super) const HTTP_CONNECT_TIME: Duration = Duration::from_secs(6);
/// How long a silent connection keeps its place when new ones need it.
pub const SILENCE_GRACE: Duration = Duration::from_millis(50);
/// Once new connections have found no room for this long, others lose their place at once.
pub(super) const FLOOD_TIME: Duration = Duration::from_secs(1);
/// The payload of a packet that fits into the 1,280 bytes which every tunnel carries.
pub(super) const SMALL_PACKET_BYTES: u32 = 1200;
