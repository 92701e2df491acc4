//! Estimates what uses the memory of this node, for health, metrics, the log and rejected clients.

use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_core::memory::StateKind;
use highwater_services::base::budget::{Budget, ConnectionLimit};
use highwater_services::base::memory::{self, Breakdown, LastBreakdown, MemoryUser};
use highwater_services::base::sockets;
use highwater_services::cluster::Cluster;
use highwater_services::read::sessions::Sessions;

use crate::registry::Schemas;

/// The usual memory of a replica, in the process and in the kernel.
const REPLICA_BYTES: usize = 9 << 10;
/// The usual memory of a connection without its buffers, in the process and in the kernel.
const CONNECTION_BYTES: usize = 12 << 10;
/// The pools whose holders have requests or responses in memory.
const REQUEST_POOLS: [&str; 7] = [
    "request_bytes",
    "response_bytes",
    "batch_work_bytes",
    "disk_read_bytes",
    "bucket_copy_bytes",
    "waiting_fetch_bytes",
    "probe_bytes",
];
const SUBSCRIPTION_POOLS: [&str; 3] = ["push_request_bytes", "push_read_bytes", "push_waiting_bytes"];
/// How often the node checks for a memory shortage to log.
const SHORTAGE_CHECK: Duration = Duration::from_secs(2);
/// Minimum interval between two log lines about the same cause of a shortage.
const SHORTAGE_LOG: Duration = Duration::from_secs(600);

/// Estimates how much memory each part of this node uses.
pub struct MemoryUsers {
    cluster: Cluster,
    budget: Arc<Budget>,
    sessions: Arc<Sessions>,
    schemas: Arc<Schemas>,
    last: LastBreakdown,
}

impl MemoryUsers {
    pub(crate) fn new(
        cluster: &Cluster,
        budget: &Arc<Budget>,
        sessions: &Arc<Sessions>,
        schemas: &Arc<Schemas>,
    ) -> Self {
        Self {
            cluster: cluster.clone(),
            budget: Arc::clone(budget),
            sessions: Arc::clone(sessions),
            schemas: Arc::clone(schemas),
            last: LastBreakdown::default(),
        }
    }

    /// Estimates what uses the memory now. It reads all ACLs and settings, which may take some milliseconds.
    pub fn breakdown(&self) -> Breakdown {
        let container = memory::of_container();
        let own = memory::current();
        let footprint = self.cluster.image().footprint();
        let sockets = sockets::totals();
        let segments = self.cluster.node().store().segment_memory();

        // Pools also count memory that is promised and not filled yet.
        let promised_bytes = memory::with_reservations().used_bytes.saturating_sub(own.used_bytes);
        let request_bytes = self.pool_bytes(&REQUEST_POOLS).saturating_sub(promised_bytes);

        let mut estimates = vec![
            (MemoryUser::Replicas, self.cluster.node().replica_count() * REPLICA_BYTES + footprint.topics),
            (MemoryUser::Segments, self.cluster.node().segment_use().bytes + segments.cached_bytes),
            (MemoryUser::IndexRows, segments.row_bytes),
            (MemoryUser::Connections, sockets.count * CONNECTION_BYTES + sockets.queued_bytes),
            (MemoryUser::Requests, request_bytes + self.sessions.bytes()),
            (MemoryUser::Acls, footprint.acls),
            (MemoryUser::Users, footprint.users),
            (MemoryUser::Quotas, footprint.quotas),
            (MemoryUser::Settings, footprint.settings),
            (MemoryUser::Schemas, footprint.schemas + self.schemas.cache().bytes()),
            (MemoryUser::BucketCache, self.pool_bytes(&["bucket_cache_bytes"])),
            (MemoryUser::Subscriptions, self.pool_bytes(&SUBSCRIPTION_POOLS)),
            (MemoryUser::OtherProcesses, container.used_bytes.saturating_sub(own.used_bytes)),
        ];
        estimates
            .extend(StateKind::ALL.map(|kind| (MemoryUser::State(kind), self.cluster.node().state_use(kind).bytes)));
        Breakdown::new(container.used_bytes, estimates)
    }

    /// Says why a new client is rejected. If memory is the reason, that includes what uses it.
    pub fn rejection(&self, limit: &ConnectionLimit) -> String {
        match limit {
            ConnectionLimit::Memory { .. } => {
                format!("{limit}; {}", self.last.recent(|| self.breakdown()).explanation())
            }
            _ => limit.to_string(),
        }
    }

    /// Logs what uses the memory once the node rejects new partitions for lack of it, and again when the cause changes.
    pub async fn log_shortages(self: Arc<Self>) {
        let mut logged: Vec<(MemoryUser, Instant)> = Vec::new();
        loop {
            tokio::time::sleep(SHORTAGE_CHECK).await;
            if memory::current().free_for_state() > 0 {
                continue;
            }

            let breakdown = self.breakdown();
            let largest = breakdown.largest();
            logged.retain(|(_, at)| at.elapsed() < SHORTAGE_LOG);
            if logged.iter().any(|(user, _)| *user == largest) {
                continue;
            }
            logged.push((largest, Instant::now()));

            let container = memory::of_container();
            tracing::warn!(
                used_bytes = container.used_bytes,
                limit_bytes = container.limit_bytes,
                cause = breakdown.explanation(),
                "this node is short of memory"
            );
        }
    }

    fn pool_bytes(&self, names: &[&str]) -> usize {
        names.iter().filter_map(|name| self.budget.pools.use_of(name)).map(|(used, _)| used).sum()
    }
}
