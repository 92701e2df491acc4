//! The state that all push subscriptions of a node share.

use std::sync::Arc;

use highwater_http::HttpClient;
use highwater_services::cluster::Cluster;
use highwater_services::queue::Queues;
use highwater_services::resource_limits::ResourceLimits;
use highwater_services::security::Security;

use super::deliveries::Deliveries;
use crate::record_schemas::SchemaSources;

/// The push subscriptions of a node: the services that they use, and the status of their deliveries.
pub struct Push {
    pub(super) cluster: Cluster,
    pub(super) security: Arc<Security>,
    pub(super) limits: Arc<ResourceLimits>,
    pub(super) queues: Arc<Queues>,
    pub(super) schema_sources: Arc<SchemaSources>,
    pub(super) endpoints: HttpClient,
    pub(super) deliveries: Deliveries,
}

impl Push {
    pub(crate) fn new(
        cluster: &Cluster,
        security: &Arc<Security>,
        limits: &Arc<ResourceLimits>,
        queues: &Arc<Queues>,
        schema_sources: &Arc<SchemaSources>,
        endpoints: HttpClient,
    ) -> Self {
        Self {
            cluster: cluster.clone(),
            security: Arc::clone(security),
            limits: Arc::clone(limits),
            queues: Arc::clone(queues),
            schema_sources: Arc::clone(schema_sources),
            endpoints,
            deliveries: Deliveries::default(),
        }
    }

    /// Returns the HTTP client for the endpoints of subscriptions, which enforces `push.allow`.
    pub fn endpoints(&self) -> &HttpClient {
        &self.endpoints
    }

    pub fn deliveries(&self) -> &Deliveries {
        &self.deliveries
    }
}
