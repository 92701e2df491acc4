//! Finds out what prefixes use.

use std::collections::BTreeMap;
use std::sync::Arc;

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
use crate::base::actions::Actions;
use crate::shell::Shell;

/// Measures the usage of all name prefixes regularly, and frees space in full ones as far as their settings allow.
pub async fn watch(shell: Arc<Shell>) {
    let mut reports = Reports::default();
    loop {
        shell.node.forget_old_measurements();
        let limits: Vec<DiskLimit> = shell.image().limits.iter().filter_map(PrefixLimits::disk).collect();
        if !limits.is_empty() {
            measure(&shell, &limits).await;
            let shell = Arc::clone(&shell);
            drop(tokio::task::spawn_blocking(move || free_space(&shell)).await);
        }
        reports.update(&shell);
        tokio::time::sleep(MEASUREMENT_INTERVAL).await;
    }
}

/// Asks all nodes, and returns the use of each limit.
pub async fn measure(shell: &Shell, limits: &[DiskLimit]) -> Vec<MeasuredUse> {
    if limits.is_empty() {
        return Vec::new();
    }
    let mut actions = Actions::default();
    let mut measurement = shell.node.begin_measurement(limits, shell.clock().now, &mut actions);
    actions.run(&shell.notifiers);

    let replies = std::mem::take(&mut measurement.replies);
    let results = join_all(replies.into_iter().map(|reply| tokio::time::timeout(MEASUREMENT_WAIT, reply))).await;
    let answers = results.into_iter().filter_map(|result| result.ok()?.ok()).collect();
    shell.node.finish_measurement(measurement, answers)
}

/// Returns a name prefix's resource usage. Disk usage is that of the last measurement, if there was one.
pub fn used(shell: &Shell, image: &Image, limits: &PrefixLimits, amount: Amount) -> Option<u64> {
    Some(match amount {
        Amount::Disk => shell.node.disk_account(&limits.disk()?).last_use()?.stored_bytes,
        Amount::Partitions => image.partitions_with_prefix(&limits.prefix),
        Amount::Schemas => image.registry.bytes_with_prefix(&limits.prefix),
    })
}

/// Checks that the disk limits let each topic grow at once by the given bytes, summed over all its replicas.
pub async fn check_growth(shell: &Shell, topics: &[(&str, u64)]) -> Result<(), Rejection> {
    let image = shell.image();
    let mut growth: BTreeMap<DiskLimit, u64> = BTreeMap::new();
    for (topic, bytes) in topics.iter().filter(|(_, bytes)| *bytes > 0) {
        for limit in image.limits.of_topic(topic).filter_map(PrefixLimits::disk) {
            *growth.entry(limit).or_default() += bytes;
        }
    }

    let limits: Vec<DiskLimit> = growth.keys().cloned().collect();
    for (limit, used) in limits.iter().zip(measure(shell, &limits).await) {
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

fn free_space(shell: &Shell) {
    let mut actions = Actions::default();
    shell.node.free_space_of_full_prefixes(shell.clock(), &mut actions);
    actions.run(&shell.notifiers);
}
