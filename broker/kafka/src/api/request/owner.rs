//! A client that sets up work for the nodes becomes its owner, and needs rights that outlast its login.

use highwater_client::internal::explain_denial;
use highwater_core::controller::subscriptions::Owner;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::security::access::Resource;
use highwater_services::security::{Access, Session};

use super::RequestContext;

impl RequestContext {
    pub(crate) fn as_owner(&self) -> Owner {
        Owner {
            principal: self.session.principal.clone(),
            address: self.client.address.ip().to_canonical(),
            is_administrator: self.session.is_administrator,
            has_token: self.session.token_groups != TokenGroups::default(),
        }
    }

    /// Checks that the client has a permission now, and will also have it when background work later runs in its name.
    pub(crate) fn require_as_owner(&self, operation: Operation, resource: Resource<'_>) -> Result<(), Rejection> {
        let denial = || explain_denial(self.session.user(), operation, resource.kind(), resource.name());
        self.require(operation, resource).map_err(|code| Rejection::new(code, denial()))?;

        let owner = Session::of_owner(&self.as_owner());
        let message = match self.server.security().authorizer().decide(
            &self.server.image(),
            &owner,
            operation,
            resource.kind(),
            resource.name(),
        ) {
            Access::Allowed => return Ok(()),
            Access::Denied(None) => {
                format!("this outlasts your login, so the groups in your token do not count: {}", denial())
            }
            Access::Denied(Some(rule)) => format!(
                "this outlasts your login, and the nodes would not learn if you joined {}, which has a DENY for it: set it up as a \
                 user with a password or a certificate",
                rule.principal
            ),
        };
        Err(Rejection::new(resource.denied(), message))
    }
}
