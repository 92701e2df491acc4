//! Logs when a prefix comes near one of its limits, reaches it, and falls below it again.

use std::collections::BTreeMap;

use highwater_common::prefix_limits::warning;
use highwater_protocol::limit::{Amount, Fullness};

use super::limits::RECOVERED_PERCENT;
use super::used;
use crate::cluster::Cluster;

/// The highest fill level that was logged for each prefix and limit, since it last fell well below that limit.
#[derive(Default)]
pub(super) struct Reports(BTreeMap<(String, &'static str), Fullness>);

impl Reports {
    pub(super) fn update(&mut self, cluster: &Cluster) {
        let image = cluster.image();
        let before = std::mem::take(&mut self.0);
        for limits in image.limits.iter() {
            for amount in [Amount::Disk, Amount::Schemas] {
                let Some(limit) = limits.amount(amount) else { continue };
                let Some(used) = used(cluster, &image, limits, amount) else { continue };
                let key = (limits.prefix.clone(), amount.name());
                let logged = before.get(&key).copied().unwrap_or(Fullness::Low);

                let fullness = Fullness::of(used, limit);
                if fullness > logged
                    && let Some(warning) = warning(&limits.prefix, amount, used, limit)
                {
                    tracing::warn!(prefix = limits.prefix, used, limit, "{warning}");
                }
                if used >= limit / 100 * RECOVERED_PERCENT {
                    self.0.insert(key, fullness.max(logged));
                } else if logged > Fullness::Low {
                    tracing::info!(
                        prefix = limits.prefix,
                        amount = amount.name(),
                        used,
                        limit,
                        "a prefix has room again"
                    );
                }
            }
        }
    }
}
