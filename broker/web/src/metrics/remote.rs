//! Metrics of tiered storage and backups.

use highwater_features::server::Server;
use highwater_kafka::api::cluster::remote_storage::RemoteView;
use highwater_node::tiering::Ownership;
use highwater_protocol::message::describe_remote_storage_response::{DescribedBucket, RemotePartition, RemoteTopic};
use highwater_services::base::page::Page;

use super::labels;

pub(super) fn write(page: &mut Page, server: &Server) {
    let image = server.image();
    let view = RemoteView::new(server, &image);
    let bucket = view.bucket();
    let topics = view.topics().collect::<Vec<_>>();
    let is_owned = server.node().bucket_status().ownership == Ownership::Ours;
    write_bucket(page, &bucket, is_owned, &topics);
    write_partitions(page, &topics);

    let lacks_objects = usize::from(server.node().missing_objects().is_some());
    page.gauge(
        "highwater_remote_objects_missing",
        "1 if the bucket lacks objects of a partition led here.",
        lacks_objects,
    );

    let counts = server.data().reads().remote.counts();
    page.gauge("highwater_remote_cache_bytes", "Blocks of old records in memory.", counts.cache_bytes);
    page.counter("highwater_remote_cache_loads_total", "Downloads for reads of old records.", counts.downloads);
    page.counter("highwater_remote_cache_loaded_bytes_total", "Bytes of those downloads.", counts.downloaded_bytes);
    page.counter(
        "highwater_remote_evicted_unread_total",
        "Blocks that left the cache before they were read.",
        counts.evicted_unread,
    );
    page.counter("highwater_remote_read_failures_total", "Failed reads from the bucket.", counts.failed_reads);
}

/// Writes the metrics of the bucket and of backups. A node that neither has nor needs a bucket writes no samples, so
/// that no alert fires.
fn write_bucket(page: &mut Page, bucket: &DescribedBucket, is_owned: bool, topics: &[RemoteTopic]) {
    let node = [(String::new(), ())];
    page.each("highwater_bucket_usable", "1 if this node has a bucket, and can use it.", &node, |()| {
        let is_usable = bucket.url.is_some() && bucket.problem.is_none();
        (bucket.url.is_some() || bucket.is_needed).then_some(i64::from(is_usable))
    });
    page.each("highwater_bucket_owned", "1 if the bucket names this cluster as its owner.", &node, |()| {
        bucket.url.is_some().then_some(i64::from(is_owned))
    });

    let has_backups = bucket.backup_interval_ms >= 0;
    page.each("highwater_backup_interval_seconds", "The value of remote.backup.ms.", &node, |()| {
        has_backups.then_some(bucket.backup_interval_ms / 1000)
    });
    page.each("highwater_backup_age_seconds", "Age of the oldest backup that this node makes.", &node, |()| {
        has_backups.then(|| oldest_backup_ms(bucket, topics) / 1000)
    });
}

fn oldest_backup_ms(bucket: &DescribedBucket, topics: &[RemoteTopic]) -> i64 {
    let mut oldest_ms = time_without_backup_ms(bucket.backup_age_ms, bucket.led_ms);
    for topic in topics.iter().filter(|topic| topic.backup_interval_ms >= 0) {
        for partition in topic.partitions.iter().filter(|partition| !partition.is_restoring) {
            oldest_ms = oldest_ms.max(time_without_backup_ms(partition.backup_age_ms, partition.led_ms));
        }
    }
    oldest_ms
}

/// Returns the age of a leader's last backup, or the time since its election if it has made none.
fn time_without_backup_ms(backup_age_ms: i64, led_ms: i64) -> i64 {
    if backup_age_ms >= 0 { backup_age_ms } else { led_ms.max(0) }
}

fn write_partitions(page: &mut Page, topics: &[RemoteTopic]) {
    let mut tiered: Vec<(String, &RemotePartition)> = Vec::new();
    for topic in topics.iter().filter(|topic| topic.is_tiered) {
        tiered.extend(topic.partitions.iter().map(|partition| (labels(&topic.name, partition.partition), partition)));
    }
    page.each("highwater_remote_bytes", "Size of the tiered segments.", &tiered, |partition| {
        Some(partition.remote_bytes)
    });
    page.each("highwater_remote_objects", "Tiered segments.", &tiered, |partition| Some(i64::from(partition.objects)));
    page.each(
        "highwater_remote_waiting_bytes",
        "Size of the sealed segments that are not tiered.",
        &tiered,
        |partition| Some(partition.waiting_bytes),
    );
    page.each(
        "highwater_remote_waiting_seconds",
        "How long a segment has been ready for upload.",
        &tiered,
        |partition| Some(partition.waiting_ms.max(0) / 1000),
    );

    let restoring = topics.iter().flat_map(|topic| &topic.partitions).filter(|partition| partition.is_restoring);
    page.gauge("highwater_restoring_partitions", "Partitions led here that are being restored.", restoring.count());
}
