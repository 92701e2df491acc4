//! Finds out what prefixes use.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_common::units::human_size;
use highwater_core::config::topic::DiskLimit;
use highwater_core::controller::image::Image;
use highwater_core::controller::prefix_limits::PrefixLimits;
use highwater_core::rejection::Rejection;
use highwater_node::MeasuredUse;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::limit::Amount;

use super::limits::{MEASUREMENT_INTERVAL, MEASUREMENT_WAIT};
use super::reports::Reports;
use crate::cluster::Cluster;

/// Measures the usage of all name prefixes regularly, and frees space in full ones as far as their settings allow.
pub async fn watch(cluster: Cluster) {
    let mut reports = Reports::default();
    loop {
        cluster.node().forget_old_measurements();
        let limits: Vec<DiskLimit> = cluster.image().limits.iter().filter_map(PrefixLimits::disk).collect();
        if !limits.is_empty() {
            measure(&cluster, &limits).await;
            let cluster = cluster.clone();
            drop(tokio::task::spawn_blocking(move || free_space(&cluster)).await);
        }
        reports.update(&cluster);
        tokio::time::sleep(MEASUREMENT_INTERVAL).await;
    }
}

/// Asks all nodes for their disk usage, and returns the usage under each of these prefix limits.
pub async fn measure(cluster: &Cluster, limits: &[DiskLimit]) -> Vec<MeasuredUse> {
    if limits.is_empty() {
        return Vec::new();
    }
    let mut measurement = cluster.act(|actions| cluster.node().begin_measurement(limits, cluster.clock().now, actions));

    let replies = std::mem::take(&mut measurement.replies);
    let results = join_all(replies.into_iter().map(|reply| tokio::time::timeout(MEASUREMENT_WAIT, reply))).await;
    let answers = results.into_iter().filter_map(|result| result.ok()?.ok()).collect();
    cluster.node().finish_measurement(measurement, answers)
}

/// Returns a name prefix's resource usage. Disk usage is that of the last measurement, if there was one.
pub fn used(cluster: &Cluster, image: &Image, limits: &PrefixLimits, amount: Amount) -> Option<u64> {
    Some(match amount {
        Amount::Disk => cluster.node().disk_account(&limits.disk()?).last_use()?.stored_bytes,
        Amount::Partitions => image.partitions_with_prefix(&limits.prefix),
        Amount::Schemas => image.registry.bytes_with_prefix(&limits.prefix),
    })
}

/// Checks that the disk limits let each topic grow at once by the given bytes, summed over all its replicas.
pub async fn check_growth(cluster: &Cluster, topics: &[(&str, u64)]) -> Result<(), Rejection> {
    let image = cluster.image();
    let mut growth: BTreeMap<DiskLimit, u64> = BTreeMap::new();
    for (topic, bytes) in topics.iter().filter(|(_, bytes)| *bytes > 0) {
        for limit in image.limits.of_topic(topic).filter_map(PrefixLimits::disk) {
            *growth.entry(limit).or_default() += bytes;
        }
    }

    let limits: Vec<DiskLimit> = growth.keys().cloned().collect();
    for (limit, used) in limits.iter().zip(measure(cluster, &limits).await) {
        if used.stored_bytes + growth[limit] > limit.bytes {
            let reason = why_full(limit, used, growth[limit]);
            return Err(Rejection::new(
                ErrorCode::PolicyViolation,
                format!("{reason}: free space, or raise it with `highwater limit set`"),
            ));
        }
    }
    Ok(())
}

pub(super) fn why_full(limit: &DiskLimit, used: MeasuredUse, more_bytes: u64) -> String {
    format!(
        "the prefix \"{}\" uses {} of disk with all replicas, and {} more exceed its limit of {}",
        limit.prefix,
        human_size(used.stored_bytes.cast_signed()),
        human_size(more_bytes.cast_signed()),
        human_size(limit.bytes.cast_signed())
    )
}

fn free_space(cluster: &Cluster) {
    cluster.act(|actions| cluster.node().free_space_of_full_prefixes(cluster.clock(), actions));
}
