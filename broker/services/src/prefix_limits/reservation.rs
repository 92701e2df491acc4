//! Reserves disk for records before they are appended.

use std::time::Duration;

use highwater_core::config::topic::{DiskLimit, TopicConfig};
use highwater_core::controller::image::Image;
use highwater_node::{DiskReservation, ReplicaKey};
use tokio::time::Instant;

use super::limits::{REJECTION_MS, RESERVATION_PAUSE_MS};
use super::measurement::{measure, why_full};
use crate::base::random;
use crate::cluster::Cluster;
use crate::resource_limits::ResourceLimits;

/// Records that need disk space within all prefix limits of their topic. Their reservations must be kept until the
/// replica has answered.
pub struct DiskClaim<'a> {
    limits: &'a [DiskLimit],
    /// The size of the records, summed over all replicas.
    bytes: u64,
    /// Whether all records are tombstones. These may exceed a limit a little, because they free space.
    pub has_only_tombstones: bool,
}

/// Why records get no disk space within their prefix's limits. Each variant has the reason as text.
pub enum NoDisk {
    /// The prefix's disk limit is reached, and space has to be freed first.
    FreeSpace(String),
    /// Earlier records are still in flight, and may use the remaining space.
    TryAgain(String),
}

impl<'a> DiskClaim<'a> {
    pub fn new(image: &Image, key: &ReplicaKey, config: &'a TopicConfig, bytes: usize) -> Self {
        // The replica of a deleted partition rejects the records itself.
        let replicas = image.partition(key.topic_id, key.partition).map_or(1, |partition| partition.replicas.len());
        Self { limits: &config.disk_limits, bytes: (bytes * replicas) as u64, has_only_tombstones: false }
    }

    /// Reserves the disk space if that is possible without asking other nodes.
    pub fn reserve_at_once(&self, cluster: &Cluster) -> Option<Vec<DiskReservation>> {
        self.limits.iter().rev().map(|limit| cluster.node().disk_account(limit).reserve_on_credit(self.bytes)).collect()
    }

    /// Reserves the disk space. After the deadline, it no longer waits for earlier records.
    pub async fn reserve(&self, resources: &ResourceLimits, deadline: Instant) -> Result<Vec<DiskReservation>, NoDisk> {
        let mut reservations = Vec::new();
        // The longest prefix comes first, so that a full one does not hold the lock of a prefix that it shares with others.
        for limit in self.limits.iter().rev() {
            reservations.push(self.reserve_within(resources, limit, deadline).await?);
        }
        Ok(reservations)
    }

    async fn reserve_within(
        &self,
        resources: &ResourceLimits,
        limit: &DiskLimit,
        deadline: Instant,
    ) -> Result<DiskReservation, NoDisk> {
        // One measurement renews the credit for all that wait.
        let _guard = resources.lock_prefix(&limit.prefix).await;
        let cluster = resources.cluster();
        let account = cluster.node().disk_account(limit);
        let most_bytes = || if self.has_only_tombstones { account.tombstone_limit_bytes() } else { limit.bytes };
        loop {
            if let Some(reservation) = account.reserve_on_credit(self.bytes) {
                return Ok(reservation);
            }
            if let Some(used) = account.last_use()
                && cluster.clock().now < used.at.after_ms(REJECTION_MS)
                && used.stored_bytes + self.bytes > most_bytes()
            {
                return Err(NoDisk::FreeSpace(why_full(limit, used, self.bytes)));
            }

            // The reservation comes first, so that the measurements of other nodes see it.
            let reservation = account.reserve(self.bytes);
            let used = measure(cluster, std::slice::from_ref(limit)).await[0];
            if used.stored_bytes + used.reserved_bytes <= most_bytes() {
                return Ok(reservation);
            }
            drop(reservation);

            if used.stored_bytes + self.bytes > most_bytes() {
                return Err(NoDisk::FreeSpace(why_full(limit, used, self.bytes)));
            }
            if Instant::now() >= deadline {
                return Err(NoDisk::TryAgain(why_full(limit, used, used.reserved_bytes)));
            }
            tokio::time::sleep(Duration::from_millis(random() % RESERVATION_PAUSE_MS)).await;
        }
    }
}
