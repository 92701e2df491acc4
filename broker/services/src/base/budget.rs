//! What all listeners share: file descriptors, memory for requests, and the time that a connection may be idle.
//!
//! Each accepted connection has a [`Socket`]. One that works for a client also has a [`Claim`], and the others may be
//! closed for new ones. There are more sockets than claims, so a probe and an operator always find one, and the port
//! for peers has sockets of its own.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::pin::pin;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use highwater_node::Node;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::descriptors::Descriptors;
use super::limits::{
    FREE_SLOT_CHECK, HEAVY_BYTES, HTTP_REQUESTS, IDLE_HTTP_CONNECTIONS, MEMORY_PER_CONNECTION, MEMORY_PER_HTTP_BODY,
    OPERATOR_CONNECTIONS, PUSH_REQUESTS, REFUSAL_WARNING, REQUEST_BYTES, RESPONSE_BYTES, WIDE_READERS,
};
use super::memory::{self, available_bytes, scaled};
use super::sharing::{Hold, Pool, Pools, Sizing};

/// A node's limits for connections and their memory, which all listeners share.
pub struct Budget {
    pub pools: Pools,
    /// Memory for requests in progress: `queued.max.request.bytes`.
    pub memory: Arc<Pool>,
    /// Large responses on the Kafka port, from before they are built until they are written.
    pub responses: Arc<Pool>,
    /// Memory for decompressing and compressing batches.
    pub(super) heavy_memory: Arc<Pool>,
    /// Limits how many connections have a large read buffer at a time.
    pub wide_reads: Arc<Pool>,
    /// Limits how many HTTP requests read a large body at a time while memory is short.
    pub http_bodies: Arc<Pool>,
    /// The idle timeout of client connections (`connections.max.idle.ms`).
    pub max_idle: Duration,
    descriptors: Descriptors,
    /// The node, whose segments get the file descriptors that clients do not use.
    node: OnceLock<Weak<Node>>,
    usage: Mutex<SocketUsage>,
    socket_closed: Notify,
    /// The addresses from which the other nodes have connected.
    node_hosts: Mutex<BTreeMap<i32, IpAddr>>,
    /// When a connection was last closed for lack of memory.
    closed_for_memory_at: Mutex<Option<Instant>>,
}

/// The kind of port that a connection belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PortKind {
    Kafka,
    Http,
    /// The peer port. A connection counts here only until the other end has shown that it is a node.
    Peers,
}

/// What the settings allow a new connection.
#[derive(Clone, Copy)]
pub struct ConnectionLimits {
    /// The limit for all client connections together (`max.connections`).
    pub(crate) total: usize,
    /// The limit for connections from this address: `max.connections.per.ip`, or its override for the address.
    pub(crate) of_address: usize,
}

impl ConnectionLimits {
    /// Whether the settings allow any connection from the address. A per-address limit of 0 with overrides acts as an
    /// allowlist of hosts.
    pub fn allows_address(self) -> bool {
        self.of_address > 0
    }
}

/// The lowest limit on the number of connections, and where it comes from.
pub struct CountLimit {
    pub count: usize,
    /// The name of the setting or system limit that an operator can raise.
    pub source: &'static str,
}

/// The limit that a new client connection or HTTP request would exceed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionLimit {
    #[error("{0} are open, the limit set by max.connections")]
    Total(usize),
    #[error("{open} are open, and the node uses {} of its {} MiB of memory", .used.used_bytes >> 20, .used.limit_bytes >> 20)]
    Memory { open: usize, used: memory::MemoryUse },
    #[error("{0} are open from this address, the limit set by max.connections.per.ip")]
    PerAddress(usize),
    #[error(
        "{open} are open, and the rest of the {limit} open files (ulimit -n) is reserved for logs; raise that limit"
    )]
    OpenFiles { open: usize, limit: usize },
    #[error("{open} work for HTTP callers, which is their limit on a node with {limit} open files (ulimit -n)")]
    Http { open: usize, limit: usize },
    #[error("the address opens more than the {0} a second of its quota, connection_creation_rate")]
    Rate(f64),
}

#[derive(Default)]
struct SocketUsage {
    of_clients: Sockets,
    of_peers: Sockets,
    last_socket: u64,
    claims: usize,
    http_claims: usize,
    /// Operator connections that were admitted beyond the limits. No other count in this struct includes them.
    operator_claims: usize,
    /// The connections that count towards `max.connections`, in total and by address.
    connections: usize,
    per_address: BTreeMap<IpAddr, usize>,
}

#[derive(Default)]
struct Sockets {
    open: usize,
    /// The sockets that may be closed for new connections, keyed by the earliest time for that and by the socket's
    /// number.
    closable: BTreeMap<(Instant, u64), Arc<Notify>>,
    /// When a new connection last had to wait for a free slot.
    crowded: Option<Instant>,
}

impl SocketUsage {
    fn sockets(&mut self, port: PortKind) -> &mut Sockets {
        if port == PortKind::Peers { &mut self.of_peers } else { &mut self.of_clients }
    }
}

impl Budget {
    /// Creates the budget. `request_bytes` is `queued.max.request.bytes`, if that is set.
    pub fn new(request_bytes: Option<usize>, max_idle: Duration) -> Arc<Self> {
        let pools = Pools::default();
        let requests = request_bytes.map_or(Sizing::Clients { full_bytes: REQUEST_BYTES }, Sizing::Fixed);
        Arc::new(Self {
            memory: pools.add_sized("request_bytes", requests, Hold::Long),
            responses: pools.add_sized("response_bytes", Sizing::Clients { full_bytes: RESPONSE_BYTES }, Hold::Long),
            heavy_memory: pools.add_buffers("batch_work_bytes", HEAVY_BYTES, Hold::Long),
            wide_reads: pools.add("wide_buffers", scaled(WIDE_READERS), Hold::Brief),
            http_bodies: pools.add("http_bodies", available_bytes() / MEMORY_PER_HTTP_BODY, Hold::Long),
            pools,
            max_idle,
            descriptors: Descriptors::of_process(),
            node: OnceLock::new(),
            usage: Mutex::default(),
            socket_closed: Notify::new(),
            node_hosts: Mutex::default(),
            closed_for_memory_at: Mutex::new(None),
        })
    }

    /// Links the budget to the node, which from then on closes segment files when clients need their file descriptors.
    pub fn share_with(&self, node: &Arc<Node>) {
        self.node.get_or_init(|| Arc::downgrade(node));
    }

    /// Waits for a free connection slot and takes it. Closes connections that do no work, if it has to.
    pub async fn socket(self: &Arc<Self>, port: PortKind) -> Socket {
        loop {
            let mut closed = pin!(self.socket_closed.notified());
            closed.as_mut().enable();
            if let Some(socket) = self.try_socket(port) {
                return socket;
            }
            // No socket may be closable yet.
            drop(timeout(FREE_SLOT_CHECK, closed).await);
        }
    }

    fn try_socket(self: &Arc<Self>, port: PortKind) -> Option<Socket> {
        let connections = self.descriptors.connections();
        let spare = self.descriptors.spare();
        let capacity = match (port, self.node.get()) {
            (PortKind::Peers, _) => spare,
            // A node that recovers its logs uses half of all descriptors.
            (_, None) => connections / 4 + spare,
            (_, Some(_)) => connections + spare,
        };
        let idle_capacity =
            if memory::current().is_full() { scaled(IDLE_HTTP_CONNECTIONS) } else { IDLE_HTTP_CONNECTIONS };

        let mut usage = self.usage.lock();
        let sockets = usage.sockets(port);
        if sockets.open >= capacity || sockets.closable.len() >= idle_capacity {
            sockets.crowded = Some(Instant::now());
            if let Some(((from, _), wanted)) = sockets.closable.first_key_value()
                && *from <= Instant::now()
            {
                wanted.notify_one();
            }
            return None;
        }

        sockets.open += 1;
        usage.last_socket += 1;
        if let Some(node) = self.node.get().and_then(Weak::upgrade) {
            node.store().limit_open_files(self.descriptors.segment_files(usage.of_clients.open.min(connections)));
        }
        let budget = Arc::clone(self);
        let number = usage.last_socket;
        Some(Socket { budget, port, number, closable_from: Mutex::new(None), wanted: Arc::default() })
    }

    /// Whether a new client connection waits for a free slot. Connections that are never idle then have to close after
    /// a response.
    pub fn is_crowded(&self) -> bool {
        self.usage.lock().of_clients.crowded.is_some_and(|at| at.elapsed() < 2 * FREE_SLOT_CHECK)
    }

    /// Notes that a connection was closed for lack of memory. That frees memory, so the next measurement may show no shortage.
    pub fn note_close_for_memory(&self) {
        *self.closed_for_memory_at.lock() = Some(Instant::now());
    }

    /// Whether a connection was closed for lack of memory so recently that health reports it.
    pub fn has_closed_for_memory(&self) -> bool {
        self.closed_for_memory_at.lock().is_some_and(|at| at.elapsed() < REFUSAL_WARNING)
    }

    /// Counts a connection of a Kafka client, or a request of an HTTP caller.
    pub fn claim(
        self: &Arc<Self>,
        port: PortKind,
        address: IpAddr,
        limits: ConnectionLimits,
    ) -> Result<Claim, ConnectionLimit> {
        let address = counted_as(address);
        let mut usage = self.usage.lock();
        let from_address = usage.per_address.get(&address).copied().unwrap_or(0);
        if usage.connections >= limits.total {
            return Err(ConnectionLimit::Total(usage.connections));
        }
        // A few connections are not the cause of a shortage.
        if memory::current().is_full() && usage.connections >= available_bytes() / MEMORY_PER_CONNECTION {
            return Err(no_memory(usage.connections));
        }
        if from_address >= limits.of_address {
            return Err(ConnectionLimit::PerAddress(from_address));
        }
        self.count_claim(&mut usage, port)?;
        usage.connections += 1;
        usage.per_address.insert(address, from_address + 1);
        Ok(Claim { budget: Arc::clone(self), holder: Holder::Client { port, address: Some(address) } })
    }

    /// Counts a connection of the command line, or a request of the console, that [`Self::claim`] has rejected.
    pub fn claim_for_operator(self: &Arc<Self>) -> Option<Claim> {
        let mut usage = self.usage.lock();
        // The other half is for probes.
        if usage.operator_claims >= OPERATOR_CONNECTIONS.min(self.descriptors.spare() / 2) {
            return None;
        }
        usage.operator_claims += 1;
        Some(Claim { budget: Arc::clone(self), holder: Holder::Operator })
    }

    /// Notes the address from which another node has connected.
    pub fn note_node_host(&self, node_id: i32, address: IpAddr) {
        self.node_hosts.lock().insert(node_id, address.to_canonical());
    }

    pub fn is_node_host(&self, address: IpAddr) -> bool {
        self.node_hosts.lock().values().any(|host| *host == address)
    }

    /// Returns the connection limit that is closest to being reached, with the number of connections that count against
    /// it.
    pub fn connection_use(&self, max_connections: usize) -> (usize, CountLimit) {
        const OPEN_FILES: &str = "the limit of open files (ulimit -n)";
        let usage = self.usage.lock();
        let limits = [
            (usage.connections, CountLimit { count: max_connections, source: "max.connections" }),
            (usage.claims, CountLimit { count: self.descriptors.connections(), source: OPEN_FILES }),
            (usage.http_claims, CountLimit { count: self.http_limit(), source: OPEN_FILES }),
        ];
        let percent_used = |(open, limit): &(usize, CountLimit)| open * 100 / limit.count.max(1);
        limits.into_iter().max_by_key(percent_used).expect("there are three")
    }

    /// Counts one end of a connection between two nodes that acts for an HTTP caller.
    pub async fn tunnel(self: &Arc<Self>) -> Result<(Claim, Socket), ConnectionLimit> {
        self.count_claim(&mut self.usage.lock(), PortKind::Http)?;
        let claim = Claim { budget: Arc::clone(self), holder: Holder::Client { port: PortKind::Http, address: None } };
        Ok((claim, self.socket(PortKind::Http).await))
    }

    /// Whether HTTP requests use less than half of their limit, and memory is free.
    pub fn has_plenty_for_http(&self) -> bool {
        self.usage.lock().http_claims < self.http_limit() / 2 && !memory::current().is_short()
    }

    /// Returns how many requests subscriptions may have in flight. They count as HTTP requests, and get at most half of those.
    pub fn push_limit(&self) -> usize {
        (self.http_limit() / 2).clamp(2, PUSH_REQUESTS)
    }

    /// Returns the limit for HTTP requests in progress: at most half of all client connections, so that they cannot
    /// keep Kafka clients out.
    fn http_limit(&self) -> usize {
        (self.descriptors.connections() / 2).min(HTTP_REQUESTS)
    }

    fn count_claim(&self, usage: &mut SocketUsage, port: PortKind) -> Result<(), ConnectionLimit> {
        let connections = self.descriptors.connections();
        let limit = self.descriptors.limit();
        if memory::current().free_for_buffers() == 0 {
            return Err(no_memory(usage.claims));
        }
        if usage.claims >= connections {
            return Err(ConnectionLimit::OpenFiles { open: usage.claims, limit });
        }
        if port == PortKind::Http && usage.http_claims >= self.http_limit() {
            return Err(ConnectionLimit::Http { open: usage.http_claims, limit });
        }
        usage.claims += 1;
        usage.http_claims += usize::from(port == PortKind::Http);
        Ok(())
    }
}

/// Counts one open connection, until it is dropped.
pub struct Socket {
    budget: Arc<Budget>,
    port: PortKind,
    number: u64,
    closable_from: Mutex<Option<Instant>>,
    wanted: Arc<Notify>,
}

impl Socket {
    /// Lets a new connection evict this one after `time`. Its task then has to wait for [`Self::displaced`].
    pub fn yield_after(&self, time: Duration) {
        self.set_closable_from(Some(Instant::now() + time));
    }

    /// Protects this connection from being closed for a new one. The caller has to hold a [`Claim`] for it.
    pub fn keep(&self) {
        self.set_closable_from(None);
    }

    /// Completes when this connection has to close, because a new one needs its slot.
    pub async fn displaced(&self) {
        loop {
            self.wanted.notified().await;
            // It may have got a request in the meantime.
            if self.closable_from.lock().is_some_and(|from| from <= Instant::now()) {
                return;
            }
        }
    }

    fn set_closable_from(&self, new: Option<Instant>) {
        let mut closable_from = self.closable_from.lock();
        let mut usage = self.budget.usage.lock();
        let closable = &mut usage.sockets(self.port).closable;
        if let Some(old) = std::mem::replace(&mut *closable_from, new) {
            closable.remove(&(old, self.number));
        }
        if let Some(new) = new {
            closable.insert((new, self.number), Arc::clone(&self.wanted));
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.set_closable_from(None);
        self.budget.usage.lock().sockets(self.port).open -= 1;
        self.budget.socket_closed.notify_waiters();
    }
}

/// Counts a client's connection or HTTP request against the connection limits, until it is dropped.
pub struct Claim {
    budget: Arc<Budget>,
    holder: Holder,
}

enum Holder {
    /// A client's connection or request. It has no address if it is a tunnel between two nodes.
    Client {
        port: PortKind,
        address: Option<IpAddr>,
    },
    Operator,
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut usage = self.budget.usage.lock();
        let Holder::Client { port, address } = self.holder else {
            usage.operator_claims -= 1;
            return;
        };

        usage.claims -= 1;
        usage.http_claims -= usize::from(port == PortKind::Http);
        let Some(address) = address else { return };
        usage.connections -= 1;
        let count = usage.per_address.get_mut(&address).expect("the claim was counted");
        *count -= 1;
        if *count == 0 {
            usage.per_address.remove(&address);
        }
    }
}

fn no_memory(open: usize) -> ConnectionLimit {
    ConnectionLimit::Memory { open, used: memory::of_container() }
}

/// Returns the address that a connection is counted for. An IPv6 host can use any address of its /64 network, and an
/// IPv4 host may appear in either notation.
pub fn counted_as(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64).into(),
        v4 => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_addresses_of_a_host_count_together() {
        for (address, counted) in [
            ("10.1.2.3", "10.1.2.3"),
            ("::ffff:10.1.2.3", "10.1.2.3"),
            ("2001:db8:1:2:aaaa:bbbb:cccc:dddd", "2001:db8:1:2::"),
            ("2001:db8:1:2::1", "2001:db8:1:2::"),
            ("2001:db8:1:3::1", "2001:db8:1:3::"),
        ] {
            let parsed = |text: &str| text.parse::<IpAddr>().expect("an address");
            assert_eq!(counted_as(parsed(address)), parsed(counted), "{address}");
        }
    }
}
