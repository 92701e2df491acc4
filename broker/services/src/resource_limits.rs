//! The limits that keep one client from starving the others: memory, connections, threads, disk and quotas.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::config::declared::broker::{
    MAX_CONNECTIONS, MAX_CONNECTIONS_PER_IP, MAX_CONNECTIONS_PER_IP_OVERRIDES,
};
use highwater_core::controller::security::quotas::{Entity, QuotaKey};
use tokio::sync::OwnedMutexGuard;

use crate::base::admission::Admission;
use crate::base::broad_requests::BroadRequests;
use crate::base::budget::{Budget, ConnectionLimits};
use crate::base::heavy_tasks::HeavyTasks;
use crate::base::meters::Meters;
use crate::base::named_locks::NamedLocks;
use crate::base::workers::Workers;
use crate::cluster::Cluster;

/// The resources of a node that its clients share, and what each client has used of its quotas.
pub struct ResourceLimits {
    cluster: Cluster,
    budget: Arc<Budget>,
    admission: Arc<Admission>,
    heavy: Arc<HeavyTasks>,
    broad_requests: BroadRequests,
    meters: Meters,
    /// One lock per prefix, which serializes the measurements of its disk use.
    disk_locks: NamedLocks,
}

impl ResourceLimits {
    pub fn new(cluster: &Cluster, budget: Arc<Budget>, workers: Arc<Workers>) -> Self {
        let admission = Admission::new(Arc::clone(cluster.node()), Arc::clone(cluster.notifiers()), workers);
        Self {
            cluster: cluster.clone(),
            admission: Arc::new(admission),
            heavy: Arc::new(HeavyTasks::new(&budget, "batch_threads")),
            broad_requests: BroadRequests::new(&budget),
            meters: Meters::default(),
            disk_locks: NamedLocks::default(),
            budget,
        }
    }

    /// Returns the budget of connections and memory that all listeners share.
    pub fn budget(&self) -> &Arc<Budget> {
        &self.budget
    }

    /// Returns the admission control that slows producers down while the disk is behind.
    pub fn admission(&self) -> &Arc<Admission> {
        &self.admission
    }

    /// Returns the threads for batches that take long to compress, decompress or validate.
    pub fn heavy(&self) -> &Arc<HeavyTasks> {
        &self.heavy
    }

    /// Returns the scheduler for small requests that can have very large responses.
    pub fn broad_requests(&self) -> &BroadRequests {
        &self.broad_requests
    }

    /// Charges `used` to the quota of a user and a client id, if one applies. Returns how long the client has to wait,
    /// and the rate of the quota.
    pub fn charge_client(&self, client: (&str, &str), key: QuotaKey, used: f64) -> Option<(Duration, f64)> {
        let quotas = &self.cluster.image().security.quotas;
        self.meters.charge_client(quotas, client, key, used, self.cluster.clocks().uptime())
    }

    /// Charges `used` to a quota, and returns how long its clients have to wait to stay within `rate`.
    pub fn charge(&self, quota: (Entity, QuotaKey), rate: f64, used: f64) -> Duration {
        self.meters.charge(quota, rate, used, self.cluster.clocks().uptime())
    }

    /// Waits until no other task measures the disk use of a prefix, and keeps the others waiting.
    pub(crate) async fn lock_prefix(&self, prefix: &str) -> OwnedMutexGuard<()> {
        self.disk_locks.take(prefix).await
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the limits in force for a new connection from an address.
    pub fn connection_limits(&self, address: IpAddr) -> ConnectionLimits {
        let usual = usize::try_from(self.cluster.node().setting(MAX_CONNECTIONS_PER_IP)).unwrap_or(usize::MAX);
        let overridden = self.cluster.node().setting(MAX_CONNECTIONS_PER_IP_OVERRIDES).of(address);
        ConnectionLimits { total: self.max_connections(), of_address: overridden.unwrap_or(usual) }
    }

    /// Returns `max.connections`.
    pub fn max_connections(&self) -> usize {
        usize::try_from(self.cluster.node().setting(MAX_CONNECTIONS)).unwrap_or(usize::MAX)
    }
}
