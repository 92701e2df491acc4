//! The requests that change and describe mirrors. Only Highwater has them.

pub(super) mod alter;
pub(super) mod describe;
mod settings;

use highwater_client::internal::explain_denial;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_services::security::access::Resource;

use crate::api::request::RequestContext;

/// Checks a permission on the cluster. A mirror may create any topic and any ACL, so no narrower permission will do.
fn require(context: &RequestContext, operation: Operation) -> Result<(), Rejection> {
    let cluster = Resource::Cluster;
    context.require(operation, cluster).map_err(|code| {
        let message = explain_denial(context.session.user(), operation, cluster.kind(), cluster.name());
        Rejection::new(code, message)
    })
}
