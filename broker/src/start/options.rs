//! Turns the configuration into the options of a node.

use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use highwater_core::config::declared::broker::{
    ADVERTISED_LISTENERS, BROKER_ID, LISTENERS, LOG_CLEANER_DEDUPE_BUFFER_SIZE, LOG_DIR, LOG_DIRS, NODE_ID,
};
use highwater_core::config::declared::security::SECURITY_ENFORCE;
use highwater_core::config::declared::tiering::REMOTE_CACHE_BYTES;
use highwater_core::config::{Setting, Settings};
use highwater_core::controller::registration::Registration;
use highwater_node::NodeOptions;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::descriptors::Descriptors;
use highwater_services::base::memory::{available_bytes, scaled};
use highwater_services::base::platform;
use highwater_services::base::workers::Workers;
use highwater_services::config::Config;
use highwater_services::config::address::joined;
use highwater_storage::journal::record::Boot;
use highwater_storage::store::Options;

use super::limits::{CACHED_SEGMENTS, INDEX_BYTES, ROW_MEMORY_PART};
use super::ports::KafkaPorts;

/// The settings for buffers whose default sizes shrink with the memory of the process. This list must not contain a
/// setting that affects which requests are valid.
const MEMORY_SETTINGS: [Setting<i64>; 2] = [LOG_CLEANER_DEDUPE_BUFFER_SIZE, REMOTE_CACHE_BYTES];

pub(super) fn node_options(config: &Config, kafka: &KafkaPorts, workers: Arc<Workers>, clocks: &Clocks) -> NodeOptions {
    let alone = config.future_peer.as_ref().map(|(node, _)| node);
    NodeOptions {
        node_id: config.node_id,
        nodes: config.nodes.iter().chain(alone).map(|node| (node.node_id, node.address())).collect(),
        data_dir: config.dir.clone(),
        storage: Options {
            journal_dir: config.journal_dir.clone(),
            journal_file_bytes: config.journal_file_bytes,
            unsynced_limit_bytes: config.unsynced_max_bytes,
            free_space_floor_bytes: config.free_space_floor_bytes,
            open_files: Descriptors::of_process().segment_files(0),
            index_bytes: scaled(INDEX_BYTES),
            row_bytes: available_bytes() / ROW_MEMORY_PART,
            cached_segments: scaled(CACHED_SEGMENTS),
            parallelism: workers.parallelism(),
            scheduler: workers,
            ..Options::default()
        },
        boot: current_boot(&config.dir),
        least_peer_window_bytes: highwater_node::limits::LEAST_PEER_WINDOW_BYTES,
        scrub_bytes_per_second: config.scrub_bytes_per_second,
        scrub_pause_ms: highwater_node::limits::SCRUB_PAUSE_MS,
        memory_bytes: available_bytes(),
        majority_time: clocks.majority_time(),
        // Either value of the setting is a decision about ACLs. Its default is none.
        lacks_consent_to_acls: config.security.has_acls && !SECURITY_ENFORCE.is_set(&config.kafka_settings),
        static_config: Arc::new(settings_in_use(config, kafka)),
        registration: Registration {
            rack: config.rack.clone(),
            listeners: kafka.advertised.clone(),
            ..Registration::default()
        },
    }
}

/// Returns Kafka's settings, with the id, directory and addresses that this node really uses.
fn settings_in_use(config: &Config, KafkaPorts { sockets, advertised }: &KafkaPorts) -> Settings {
    let mut bound = Vec::new();
    for (listener, socket) in config.listeners.iter().zip(sockets) {
        match socket.local_addr() {
            Ok(address) => bound.push(format!("{}://{address}", listener.name)),
            Err(_) => bound.push(listener.bind.clone()),
        }
    }

    let advertised =
        advertised.iter().map(|listener| format!("{}://{}", listener.name, joined(&listener.host, listener.port)));
    let id = config.node_id.to_string();
    let dir = config.dir.display().to_string();
    let own = [
        (ADVERTISED_LISTENERS.name(), advertised.collect::<Vec<_>>().join(",")),
        (BROKER_ID.name(), id.clone()),
        (LISTENERS.name(), bound.join(",")),
        (LOG_DIR.name(), dir.clone()),
        (LOG_DIRS.name(), dir),
        (NODE_ID.name(), id),
    ];
    let mut settings = config.kafka_settings.clone();
    settings.extend(own.map(|(name, value)| (name.to_owned(), value)));

    for setting in MEMORY_SETTINGS {
        let default_bytes = usize::try_from(setting.default()).expect("its default is a size");
        let bytes = scaled(default_bytes);
        if bytes < default_bytes {
            settings.entry(setting.to_string()).or_insert(bytes.to_string());
        }
    }
    settings
}

/// Returns the current boot of the operating system, and the device of the data directory.
fn current_boot(dir: &std::path::Path) -> Option<Boot> {
    let id = uuid::Uuid::parse_str(&platform::boot_id()?).ok()?.into_bytes();
    let device = std::fs::metadata(dir).ok()?.dev();
    Some(Boot { id, device })
}
