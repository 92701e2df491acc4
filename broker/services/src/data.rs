//! The ways to the records of a node.

use std::sync::Arc;

use crate::base::counters::Metrics;
use crate::base::random;
use crate::bucket::Buckets;
use crate::cluster::Cluster;
use crate::config::Config;
use crate::queue::{QueueServices, Queues};
use crate::read::Reads;
use crate::read::remote::RemoteReads;
use crate::read::sessions::Sessions;
use crate::resource_limits::ResourceLimits;

/// The services that read records from the replicas and the bucket, and that hand them out from queues.
pub struct Data {
    buckets: Arc<Buckets>,
    reads: Arc<Reads>,
    sessions: Arc<Sessions>,
    queues: Arc<Queues>,
}

impl Data {
    pub fn new(config: &Config, cluster: &Cluster, limits: &ResourceLimits, metrics: &Arc<Metrics>) -> Self {
        let pools = &limits.budget().pools;
        let buckets = Buckets::new(Arc::clone(cluster.node()), config.https_proxy.clone());
        let remote_reads = RemoteReads::new(cluster.node(), Arc::clone(&buckets), pools);
        let reads = Arc::new(Reads::new(Arc::clone(cluster.notifiers()), Arc::clone(metrics), remote_reads, pools));

        let first_session = i32::try_from(random() & 0x3fff_ffff).expect("30 bits fit");
        let sessions = Arc::new(Sessions::new(config.fetch_sessions, first_session));

        let queue_services = QueueServices {
            node: Arc::clone(cluster.node()),
            notifiers: Arc::clone(cluster.notifiers()),
            clocks: cluster.clocks().clone(),
            metrics: Arc::clone(metrics),
            reads: Arc::clone(&reads),
            heavy: Arc::clone(limits.heavy()),
        };
        let queues = Arc::new(Queues::new(queue_services, pools));
        Self { buckets, reads, sessions, queues }
    }

    /// Returns the client of the bucket for tiered storage and backups, which follows the cluster's settings.
    pub fn buckets(&self) -> &Arc<Buckets> {
        &self.buckets
    }

    pub fn reads(&self) -> &Arc<Reads> {
        &self.reads
    }

    /// Returns the incremental fetch sessions (KIP-227).
    pub fn sessions(&self) -> &Arc<Sessions> {
        &self.sessions
    }

    pub fn queues(&self) -> &Arc<Queues> {
        &self.queues
    }
}
