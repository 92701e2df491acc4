//! Wires the parts of a running node together, for the Kafka API and the HTTP port.
//!
//! Each part owns its state, and holds only the earlier parts that it uses. No part knows [`Server`], so a part can be
//! read and changed alone. Request handlers get the `Server`, and pass on the parts that their callees need.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use highwater_core::controller::image::Image;
use highwater_http::HttpClient;
use highwater_node::{Clock, Node};
use highwater_services::cluster::Cluster;
use highwater_services::config::Config;
use highwater_services::data::Data;
use highwater_services::outgoing::Guard;
use highwater_services::prefix_limits;
use highwater_services::resource_limits::ResourceLimits;
use highwater_services::security::Security;
use highwater_services::telemetry::Telemetry;

use crate::backup::{self, Backups};
use crate::memory_users::MemoryUsers;
use crate::mirror::{self, MirrorServices, Mirrors};
use crate::push::{self, Push};
use crate::record_schemas::SchemaSources;
use crate::registry::Schemas;

/// A running node with all its services and features. All connections share it.
pub struct Server {
    config: Arc<Config>,
    process: ProcessInfo,
    cluster: Cluster,
    security: Arc<Security>,
    limits: Arc<ResourceLimits>,
    telemetry: Telemetry,
    data: Data,
    schemas: Arc<Schemas>,
    backups: Arc<Backups>,
    mirrors: Arc<Mirrors>,
    schema_sources: Arc<SchemaSources>,
    push: Arc<Push>,
    memory_users: Arc<MemoryUsers>,
}

/// What a node's start has opened or found out before it creates the [`Server`].
pub struct ServerSetup {
    pub config: Config,
    pub process: ProcessInfo,
    pub cluster: Cluster,
    pub security: Security,
    pub limits: ResourceLimits,
    pub telemetry: Telemetry,
    /// The HTTP client for the endpoints of push subscriptions.
    pub endpoints: HttpClient,
    /// The allowlist of the addresses of mirrors' sources.
    pub mirror_guard: Guard,
    /// The allowlist of hosts to which mirrors may send IAM tokens.
    pub iam_guard: Guard,
}

/// Facts about a node's process that are not in its configuration.
#[derive(Clone, Copy)]
pub struct ProcessInfo {
    /// The port that the HTTP listener is bound to.
    pub http_port: u16,
    /// Whether the binary was compiled without optimization.
    pub is_unoptimized: bool,
}

impl Server {
    pub fn new(setup: ServerSetup) -> Self {
        let ServerSetup { process, cluster, telemetry, .. } = setup;
        let config = Arc::new(setup.config);
        let security = Arc::new(setup.security);
        let limits = Arc::new(setup.limits);
        let data = Data::new(&config, &cluster, &limits, telemetry.metrics());

        let schemas = Arc::new(Schemas::new(&cluster, &security, telemetry.events(), limits.budget()));
        let backups = Arc::new(Backups::new(&cluster, &security, data.buckets()));
        let mirror_services = MirrorServices {
            config: Arc::clone(&config),
            cluster: cluster.clone(),
            security: Arc::clone(&security),
            limits: Arc::clone(&limits),
            buckets: Arc::clone(data.buckets()),
            schemas: Arc::clone(&schemas),
            backups: Arc::clone(&backups),
        };
        let mirrors = Arc::new(Mirrors::new(mirror_services, setup.mirror_guard, setup.iam_guard));
        let schema_sources = Arc::new(SchemaSources::new(&schemas, &mirrors));
        let push = Arc::new(Push::new(&cluster, &security, &limits, data.queues(), &schema_sources, setup.endpoints));
        let memory_users = Arc::new(MemoryUsers::new(&cluster, limits.budget(), data.sessions(), &schemas));
        Self {
            config,
            process,
            cluster,
            security,
            limits,
            telemetry,
            data,
            schemas,
            backups,
            mirrors,
            schema_sources,
            push,
            memory_users,
        }
    }

    /// Returns the background tasks of the features, which run as long as the node does.
    pub fn tasks(&self) -> [BoxFuture<'static, ()>; 6] {
        // The crate that polls a future compiles it. Boxed ones are compiled here, where a release optimizes for size.
        [
            Box::pin(push::supervise(Arc::clone(&self.push))),
            Box::pin(mirror::copy_records(Arc::clone(&self.mirrors))),
            Box::pin(mirror::state::run(Arc::clone(&self.mirrors))),
            Box::pin(backup::back_up(Arc::clone(&self.backups))),
            Box::pin(prefix_limits::watch(self.cluster.clone())),
            Box::pin(Arc::clone(&self.memory_users).log_shortages()),
        ]
    }

    pub fn node(&self) -> &Arc<Node> {
        self.cluster.node()
    }

    /// Returns the newest metadata of the cluster that this node has.
    pub fn image(&self) -> Arc<Image> {
        self.cluster.image()
    }

    /// Reads the monotonic time and the wall time.
    pub fn clock(&self) -> Clock {
        self.cluster.clock()
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    pub fn process(&self) -> &ProcessInfo {
        &self.process
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub fn security(&self) -> &Security {
        &self.security
    }

    pub fn limits(&self) -> &ResourceLimits {
        &self.limits
    }

    pub fn telemetry(&self) -> &Telemetry {
        &self.telemetry
    }

    pub fn data(&self) -> &Data {
        &self.data
    }

    pub fn schemas(&self) -> &Arc<Schemas> {
        &self.schemas
    }

    pub fn backups(&self) -> &Arc<Backups> {
        &self.backups
    }

    pub fn mirrors(&self) -> &Arc<Mirrors> {
        &self.mirrors
    }

    pub fn schema_sources(&self) -> &Arc<SchemaSources> {
        &self.schema_sources
    }

    pub fn push(&self) -> &Push {
        &self.push
    }

    pub fn memory_users(&self) -> &MemoryUsers {
        &self.memory_users
    }
}
