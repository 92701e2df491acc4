//! Which names the caller of `/metrics` may see.

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_services::security::access::Resource;
use highwater_services::security::{Access, Session};

use super::aggregation::Label;

/// The caller of `/metrics`.
#[derive(Clone)]
pub(crate) enum Viewer {
    /// A caller that neither the Kafka port nor the other HTTP routes serve. It sees no names, whatever the ACLs allow.
    Stranger,
    /// A user, or `ANONYMOUS` on a node without logins.
    Client(Arc<Session>),
}

impl Viewer {
    /// Whether the viewer may describe the cluster, and so may see all names in the metrics, as it may in events.
    pub(super) fn sees_all(&self, server: &Server, image: &Image) -> bool {
        self.may_describe(server, image, Resource::Cluster)
    }

    /// Whether the viewer may see this label, according to the ACLs of the topic or group that it names.
    pub(super) fn sees(&self, server: &Server, image: &Image, label: &Label<'_>) -> bool {
        match label.name {
            "topic" => self.may_describe(server, image, Resource::Topic(&label.value)),
            "consumergroup" | "group" | "subscription" => {
                self.may_describe(server, image, Resource::Group(&label.value))
            }
            // The topic beside it decides.
            "partition" => true,
            _ => false,
        }
    }

    fn may_describe(&self, server: &Server, image: &Image, resource: Resource<'_>) -> bool {
        let Self::Client(session) = self else { return false };
        let access = server.security().authorizer().decide(
            image,
            session,
            Operation::Describe,
            resource.kind(),
            resource.name(),
        );
        access == Access::Allowed
    }
}
