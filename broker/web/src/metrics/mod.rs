//! The page for Prometheus: the counters of `base`, and what is computed when the page is asked for.

mod aggregation;
mod coordinators;
mod disk;
pub(crate) mod lag;
#[cfg(feature = "console")]
pub(crate) mod lag_samples;
mod limits;
mod mirrors;
mod prefix_limits;
mod process;
mod queues;
mod rebalances;
mod remote;
mod transactions;
mod viewer;

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::memory::StateKind;
use highwater_features::registry::write::max_bytes;
use highwater_features::server::Server;
use highwater_kafka::api::groups::lag::Lags;
use highwater_kafka::api::leaders::current::{PartitionLeader, ReplicaNodes};
use highwater_node::Partition;
use highwater_services::base::memory;
use highwater_services::base::page::Page;
use highwater_services::base::sharing::{CallerId, Pool};
use highwater_services::events::output::STDERR;
use parking_lot::Mutex;
use tokio::task::JoinError;

pub(crate) use self::aggregation::Aggregator;
use self::coordinators::Coordinated;
pub(crate) use self::viewer::Viewer;

/// Returns all metrics in Prometheus' text format. Series with names that the viewer may not see are aggregated.
pub(crate) async fn scrape(
    server: &Arc<Server>,
    threads: &Arc<Pool>,
    viewer: Viewer,
    aggregator: Arc<Mutex<Aggregator>>,
) -> Result<String, JoinError> {
    let coordinated = on_thread(server, threads, Coordinated::read).await?;
    let lags = lag::fetch(server, &coordinated.groups).await;
    let write = move |server: &Server| {
        let image = server.image();
        let sees_all = viewer.sees_all(server, &image);
        let page = text(server, &coordinated, &lags, sees_all);
        if sees_all {
            return page;
        }
        aggregator.lock().without_names(&page, |label| viewer.sees(server, &image, label))
    };
    on_thread(server, threads, write).await
}

/// Runs a step of a scrape on a blocking thread, because it takes long or reads from the disk.
async fn on_thread<T: Send + 'static>(
    server: &Arc<Server>,
    threads: &Arc<Pool>,
    step: impl FnOnce(&Server) -> T + Send + 'static,
) -> Result<T, JoinError> {
    // Callers have taken turns for their pages already.
    let thread = threads.take(CallerId::new("", (), ()), 1).await;
    let server = Arc::clone(server);
    let done = tokio::task::spawn_blocking(move || {
        let _thread = thread;
        step(&server)
    });
    done.await
}

fn text(server: &Server, coordinated: &Coordinated, lags: &Lags, sees_all: bool) -> String {
    let mut page = Page::default();
    write_state(&mut page, server);
    write_memory(&mut page, server);
    server.security().certificates().write_metrics(&mut page);
    server.telemetry().metrics().write(&mut page);
    server.limits().budget().pools.write_metrics(&mut page);
    disk::write(&mut page, server);
    process::write(&mut page);
    write_nodes(&mut page, server);
    write_partitions(&mut page, server);
    server.telemetry().metrics().traffic.write(&mut page, server.node());
    lag::write(&mut page, server, coordinated, lags);
    rebalances::write(&mut page, &coordinated.groups);
    queues::write(&mut page, server);
    remote::write(&mut page, server);
    mirrors::write(&mut page, server);
    prefix_limits::write(&mut page, server, sees_all);
    transactions::write(&mut page, server, &coordinated.transactions);
    let help = "Coordinators whose groups or transactions this page leaves out, because they wait for the disk.";
    page.gauge("highwater_metrics_blocked_coordinators", help, coordinated.blocked_coordinators);
    server.push().deliveries().write_metrics(&mut page);
    server.data().buckets().write_metrics(&mut page);
    page.0
}

fn write_state(page: &mut Page, server: &Server) {
    let store = server.node().store();
    page.counter(
        "highwater_would_deny_total",
        "Operations that ACLs would have denied, but security.enforce=false allowed. The log has them.",
        server.security().authorizer().would_deny(),
    );
    page.gauge(
        "highwater_security_enforced",
        "0 if security.enforce=false lets clients and nodes in without TLS, a login or permission; otherwise 1.",
        usize::from(!server.config().security.reports_only),
    );
    page.gauge(
        "highwater_unflushed_bytes",
        "Bytes of entries that are not flushed yet.",
        server.node().unflushed_bytes(),
    );
    page.gauge(
        "highwater_unsynced_segment_bytes",
        "Segment bytes that are in the page cache, but may not be on the disk yet.",
        store.unsynced_bytes(),
    );
    page.gauge("highwater_disk_free_bytes", "Free space on the disk of the data directory.", store.check_space().free);
    page.gauge(
        "highwater_journal_disk_free_bytes",
        "Free space on the disk of the journal.",
        store.journal_free_bytes(),
    );
    page.counter("highwater_lost_log_lines_total", "Log lines that standard error did not take.", STDERR.lost_lines());
    page.gauge("highwater_fetch_sessions", "Fetch sessions (KIP-227).", server.data().sessions().count());

    server.schemas().cache().write_metrics(page);
    let registry = &server.image().registry;
    page.gauge("highwater_registry_schemas", "Schemas in all contexts of the registry.", registry.schema_count());
    page.gauge("highwater_registry_bytes", "Bytes that count against registry.max.bytes.", registry.bytes());
    page.gauge("highwater_registry_max_bytes", "The value of registry.max.bytes.", max_bytes(server.schemas()));
}

fn write_memory(page: &mut Page, server: &Server) {
    let uses = StateKind::ALL.map(|kind| (format!("kind=\"{}\"", kind.name()), server.node().state_use(kind)));
    let help = "Estimated memory of the producers, groups or transactional ids of all replicas here.";
    page.each("highwater_state_bytes", help, &uses, |used| i64::try_from(used.bytes).ok());
    let help = "The size of that kind of state at which new clients have to wait.";
    page.each("highwater_state_max_bytes", help, &uses, |used| i64::try_from(used.max_bytes).ok());

    let segments = server.node().store().segment_memory();
    let used = server.node().segment_use();
    page.gauge("highwater_segments", "Segments of all replicas here.", segments.segments);
    let help = "Estimated memory for the lists of segments, here and in the bucket.";
    page.gauge("highwater_segment_memory_bytes", help, used.bytes);
    let help = "The size of those lists from which partitions roll by size only.";
    page.gauge("highwater_segment_memory_max_bytes", help, used.max_bytes);
    page.gauge("highwater_index_memory_bytes", "Memory for the index rows of active segments.", segments.row_bytes);

    // Only Linux reports these.
    let container = memory::of_container();
    if container.limit_bytes != usize::MAX {
        page.gauge(
            "highwater_memory_limit_bytes",
            "Memory limit of the container, or memory of the host.",
            container.limit_bytes,
        );
        let help = "Memory that counts against the limit and that the kernel cannot reclaim, including socket buffers.";
        page.gauge("highwater_memory_used_bytes", help, container.used_bytes);

        let breakdown = server.memory_users().breakdown();
        let parts: Vec<_> =
            breakdown.parts().map(|(user, bytes)| (format!("kind=\"{}\"", user.name()), bytes)).collect();
        let help = "Estimated part of the used memory, by what uses it.";
        page.each("highwater_memory_part_bytes", help, &parts, |bytes| i64::try_from(*bytes).ok());
    }
}

/// Writes the metrics about which nodes are alive, as seen from this node, and about this node's demotion and clock
/// skew.
fn write_nodes(page: &mut Page, server: &Server) {
    let image = server.image();
    let node = server.node();
    let alive = image.brokers.keys().filter(|node_id| node.is_alive(**node_id));
    page.gauge("kafka_brokers", "Nodes in the cluster that are alive.", alive.count());
    page.family("highwater_peer_silent", "gauge", "1 if this node gets no heartbeats from another one.");
    for peer in image.brokers.keys().filter(|node_id| **node_id != node.identity().node_id) {
        page.sample("highwater_peer_silent", &format!("peer=\"{peer}\""), u8::from(!node.is_alive(*peer)));
    }
    let help = "1 if this node leaves its leaderships to others because of a slow disk or a broken link.";
    page.gauge("highwater_node_set_aside", help, u8::from(node.is_demoted(node.identity().node_id)));
    let help = "How far this host's clock is ahead of those of most nodes, if the node uses their time; otherwise 0.";
    page.gauge("highwater_clock_skew_seconds", help, server.clock().outvoted_by_ms() / 1000);

    let queues = image.brokers.keys().filter_map(|peer| Some((format!("peer=\"{peer}\""), node.peer_queue(*peer)?)));
    page.family("highwater_peer_window_bytes", "gauge", "Bytes of entries that may be on their way to another node.");
    for (label, queue) in queues.clone() {
        page.sample("highwater_peer_window_bytes", &label, queue.window_bytes());
    }
    page.family("highwater_peer_in_flight_bytes", "gauge", "Bytes of entries that another node has not confirmed yet.");
    for (label, queue) in queues {
        page.sample("highwater_peer_in_flight_bytes", &label, queue.bytes_in_flight());
    }
}

/// Writes metrics of partitions. Names beginning with `kafka_` are those of kafka_exporter.
fn write_partitions(page: &mut Page, server: &Server) {
    let image = server.image();
    page.family("kafka_topic_partitions", "gauge", "Partitions of a topic.");
    for topic in image.topics() {
        page.sample("kafka_topic_partitions", &format!("topic=\"{}\"", topic.name), topic.partitions.len());
    }
    let partitions = server.node().partitions().into_iter();
    let replicas: Vec<(String, Arc<dyn Partition>)> =
        partitions.map(|replica| (labels(&replica.key().topic, replica.key().partition), replica)).collect();
    write_replicas(page, server, &replicas);
    write_leadership(page, server, &image, &replicas);
}

fn labels(topic: &str, partition: i32) -> String {
    format!("topic=\"{topic}\",partition=\"{partition}\"")
}

/// Writes metrics of the replicas on this node.
fn write_replicas(page: &mut Page, server: &Server, replicas: &[(String, Arc<dyn Partition>)]) {
    let node_id = i64::from(server.node().identity().node_id);
    page.each("kafka_topic_partition_current_offset", "High watermark of the partition.", replicas, |replica| {
        Some(replica.serving()?.view.high_watermark.0)
    });
    page.each("kafka_topic_partition_oldest_offset", "Log start of the partition.", replicas, |replica| {
        Some(replica.serving()?.view.log_start.0)
    });
    page.each("kafka_topic_partition_leader", "Node id of the partition's leader.", replicas, |replica| {
        replica.serving().map(|_| node_id)
    });
    page.each(
        "highwater_partition_lost_page_cache",
        "1 if this replica has lost records that were acknowledged from the page cache (flush.mode=os).",
        replicas,
        |replica| Some(i64::from(replica.has_lost_records())),
    );
    page.each("highwater_log_bytes", "Size of the partition's segments here.", replicas, |replica| {
        i64::try_from(replica.reader().bytes()).ok()
    });
    page.each("highwater_log_segments", "Number of the partition's segments here.", replicas, |replica| {
        i64::try_from(replica.reader().segment_count()).ok()
    });
}

/// Writes the state of partitions that are led here, and of all partitions without a leader: those have no leader that could report
/// them, and perhaps no live replica either.
fn write_leadership(page: &mut Page, server: &Server, image: &Image, replicas: &[(String, Arc<dyn Partition>)]) {
    let node_id = server.node().identity().node_id;
    let mut reported = Vec::new();
    let mut serving = BTreeMap::new();
    for topic in image.topics() {
        for partition in &topic.partitions {
            let leader = PartitionLeader::of(server, topic, partition.index);
            let has_leader = leader.error.is_none();
            if has_leader && leader.node_id != node_id {
                continue;
            }
            let labels = labels(&topic.name, partition.index);
            if !has_leader {
                serving.insert(labels.clone(), 0);
            }
            let nodes = ReplicaNodes::of(server, partition, &leader);
            reported.push((labels, (leader, nodes)));
        }
    }
    for (labels, replica) in replicas {
        let is_usable = i64::from(!replica.is_offline());
        serving.entry(labels.clone()).or_insert(is_usable);
    }
    let serving: Vec<(String, i64)> = serving.into_iter().collect();
    let count = |nodes: &[i32]| i64::try_from(nodes.len()).ok();
    page.each("kafka_topic_partition_replicas", "Replicas of the partition.", &reported, |(_, nodes)| {
        count(&nodes.replicas)
    });
    page.each(
        "kafka_topic_partition_in_sync_replica",
        "In-sync replicas of the partition.",
        &reported,
        |(_, nodes)| count(&nodes.in_sync),
    );
    page.each(
        "kafka_topic_partition_under_replicated_partition",
        "1 if some replicas are not in sync, or the partition has no leader.",
        &reported,
        |(_, nodes)| Some(i64::from(nodes.in_sync.len() < nodes.replicas.len())),
    );
    page.each(
        "kafka_topic_partition_leader_is_preferred",
        "1 if the leader is the preferred replica.",
        &reported,
        |(leader, nodes)| Some(i64::from(nodes.replicas.first() == Some(&leader.node_id))),
    );
    page.each(
        "highwater_partition_serving",
        "1 if the partition has a leader and its replica here is usable.",
        &serving,
        |value| Some(*value),
    );
}
