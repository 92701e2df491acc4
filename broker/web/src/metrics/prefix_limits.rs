//! Metrics of what prefixes use, beside their limits. Each node shows the figures of the whole cluster.

use highwater_features::server::Server;
use highwater_protocol::limit::Amount;
use highwater_services::base::page::Page;
use highwater_services::prefix_limits::used;

/// Writes the usage and the limits of topic name prefixes. Without `has_names`, only the prefix that is closest to each
/// limit is shown, because a sum would hide a full one.
pub(super) fn write(page: &mut Page, server: &Server, has_names: bool) {
    let image = server.image();
    for (amount, use_name, limit_name, what) in [
        (Amount::Disk, "highwater_prefix_disk_bytes", "highwater_prefix_disk_max_bytes", "Bytes of all replicas"),
        (Amount::Partitions, "highwater_prefix_partitions", "highwater_prefix_max_partitions", "Partitions"),
        (Amount::Schemas, "highwater_prefix_schema_bytes", "highwater_prefix_schema_max_bytes", "Bytes of schemas"),
    ] {
        let limited = image.limits.iter().filter(|limits| limits.amount(amount).is_some());
        // A prefix has only the characters of a topic name, which need no escapes.
        let mut prefixes: Vec<_> = limited.map(|limits| (format!("prefix=\"{}\"", limits.prefix), limits)).collect();
        if !has_names {
            let ratios = prefixes.into_iter().map(|(_, limits)| {
                let usage = used(server.cluster(), &image, limits, amount).unwrap_or(0);
                let limit = limits.amount(amount).expect("the others were filtered out");
                (usage as f64 / limit.max(1) as f64, limits)
            });
            let fullest = ratios.max_by(|(ratio, _), (other, _)| ratio.total_cmp(other));
            prefixes = Vec::from_iter(fullest.map(|(_, limits)| (String::new(), limits)));
        }
        if prefixes.is_empty() {
            continue;
        }

        let help = format!("{what} that a prefix has.");
        page.each(use_name, &help, &prefixes, |limits| {
            used(server.cluster(), &image, limits, amount).map(u64::cast_signed)
        });
        let help = format!("{what} that a prefix may have.");
        page.each(limit_name, &help, &prefixes, |limits| limits.amount(amount).map(u64::cast_signed));
    }
}
