//! Metrics of mirrors, and of the mirrored partitions that this node leads.

use highwater_features::server::Server;
use highwater_protocol::message::describe_mirrors_response::MirroredPartition;
use highwater_protocol::mirror::Severity;
use highwater_services::base::page::Page;

use super::labels;

pub(super) fn write(page: &mut Page, server: &Server) {
    write_partitions(page, server);
    write_findings(page, server);
}

fn write_findings(page: &mut Page, server: &Server) {
    page.family("highwater_mirror_findings", "gauge", "What a mirror does not copy, or what will not work here.");
    if server.node().controller().serving().is_none() {
        return;
    }

    for mirror in server.image().mirrors.iter() {
        let findings = server.mirrors().findings_of(mirror.uuid());
        for (severity, name) in [(Severity::Warning, "warning"), (Severity::Blocking, "blocking")] {
            let count = findings.iter().filter(|finding| finding.severity == severity).count();
            page.sample("highwater_mirror_findings", &format!("mirror=\"{}\",severity=\"{name}\"", mirror.name), count);
        }
    }
}

fn write_partitions(page: &mut Page, server: &Server) {
    let image = server.image();
    let mut led: Vec<(String, MirroredPartition)> = Vec::new();
    for topic in image.mirrors.topics().filter(|topic| topic.is_copied()) {
        for partition in server.mirrors().partitions_of(topic.uuid()) {
            led.push((format!("mirror=\"{}\",{}", topic.mirror, labels(&topic.name, partition.partition)), partition));
        }
    }

    page.each(
        "highwater_mirror_lag_records",
        "The source's last known high watermark, minus ours.",
        &led,
        |partition| (partition.source_end >= 0).then(|| (partition.source_end - partition.copied_end).max(0)),
    );
    page.family("highwater_mirror_lag_seconds", "gauge", "Time since the source last reported an end that is copied.");
    for (labels, partition) in &led {
        page.sample("highwater_mirror_lag_seconds", labels, partition.lag_ms as f64 / 1000.0);
    }
    page.family("highwater_mirror_partition_state", "gauge", "1 for the state that a mirrored partition is in.");
    for (labels, partition) in &led {
        page.sample("highwater_mirror_partition_state", &format!("{labels},state=\"{}\"", partition.state), 1);
    }
    page.family("highwater_mirror_copied_bytes_total", "counter", "Bytes that were copied since this node leads.");
    for (labels, partition) in &led {
        page.sample("highwater_mirror_copied_bytes_total", labels, partition.copied_bytes);
    }
    page.family(
        "highwater_mirror_missed_offsets_total",
        "counter",
        "Offsets that the source deleted before they were copied.",
    );
    for (labels, partition) in &led {
        page.sample("highwater_mirror_missed_offsets_total", labels, partition.missed_offsets);
    }
}
