//! The options of a node.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use highwater_core::config::Settings;
use highwater_storage::journal::record::Boot;
use highwater_storage::store::Options;

use crate::base::clock::MajorityTime;

/// What a node is started with.
pub struct NodeOptions {
    /// Kafka's `node.id`.
    pub node_id: i32,
    /// HOST:PORT of this node and of others, by id: those that form the cluster, or some of a cluster to join. May be
    /// empty for a single node, which then cannot get peers.
    pub nodes: BTreeMap<i32, String>,
    /// The data directory.
    pub data_dir: PathBuf,
    /// Options of the store.
    pub storage: Options,
    /// The current boot and device. Records that another boot had only in the page cache are lost. `None` if unknown:
    /// then they count as lost, too.
    pub boot: Option<Boot>,
    /// The minimum size of the replication window to another node; usually
    /// [`LEAST_PEER_WINDOW_BYTES`](crate::limits::LEAST_PEER_WINDOW_BYTES).
    pub least_peer_window_bytes: u64,
    /// Bytes of sealed segments to verify per second; 0 turns scrubbing off.
    pub scrub_bytes_per_second: u64,
    /// The pause after each pass of the scrub; usually [`SCRUB_PAUSE_MS`](crate::limits::SCRUB_PAUSE_MS).
    pub scrub_pause_ms: u64,
    /// The memory that the process may use at its start.
    pub memory_bytes: usize,
    /// Where the node keeps the time on which most nodes agree.
    pub majority_time: Arc<MajorityTime>,
    /// Kafka's static broker configuration, by setting name.
    pub static_config: Arc<Settings>,
    /// Whether this node enforces ACLs, and its operator has not agreed to that for a cluster that never did.
    pub lacks_consent_to_acls: bool,
    /// How this broker registers with the controller.
    pub registration: highwater_core::controller::registration::Registration,
}
