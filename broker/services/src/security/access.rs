//! The permission check of every entrance: decides by the ACLs, and writes the decision to the audit log.

use highwater_core::controller::image::Image;
use highwater_protocol::acl::{Acl, CLUSTER, Operation, PatternType, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;

use super::{Access, Audit, AuditEvent, Authorizer, EventKind, Session};

/// Something that ACLs protect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    Cluster,
    TransactionalId(&'a str),
}

impl Resource<'_> {
    pub fn kind(self) -> ResourceType {
        match self {
            Self::Topic(_) => ResourceType::Topic,
            Self::Group(_) => ResourceType::Group,
            Self::Cluster => ResourceType::Cluster,
            Self::TransactionalId(_) => ResourceType::TransactionalId,
        }
    }

    pub fn name(&self) -> &str {
        match self {
            Self::Topic(name) | Self::Group(name) | Self::TransactionalId(name) => name,
            Self::Cluster => CLUSTER,
        }
    }

    /// Returns all operations that apply to this kind of resource, one bit for each of Kafka's.
    pub fn operations(self) -> i32 {
        match self {
            Self::Topic(_) => 3576,
            Self::Group(_) => 3400,
            Self::Cluster => 8096,
            // No response shows them.
            Self::TransactionalId(_) => 0,
        }
    }

    pub fn denied(self) -> ErrorCode {
        match self {
            Self::Topic(_) => ErrorCode::TopicAuthorizationFailed,
            Self::Group(_) => ErrorCode::GroupAuthorizationFailed,
            Self::Cluster => ErrorCode::ClusterAuthorizationFailed,
            Self::TransactionalId(_) => ErrorCode::TransactionalIdAuthorizationFailed,
        }
    }
}

/// The sender of a request, as the audit log identifies it.
#[derive(Clone, Copy)]
pub struct Requester<'a> {
    pub session: &'a Session,
    pub client_id: &'a str,
    /// The request's API key, or that of the Kafka request with the same effect.
    pub key: ApiKey,
}

impl Requester<'_> {
    /// Starts an event of the audit log.
    pub fn event(self, kind: EventKind) -> AuditEvent {
        AuditEvent::new(kind)
            .with("principal", &self.session.principal)
            .with_name(self.session.name.as_deref())
            .with("address", &self.session.host)
            .with("client", self.client_id)
            .with("key", self.key.name())
    }

    /// Checks the right to do something with a resource that the request names. Returns Kafka's error for a denial.
    pub fn require(
        self,
        authorizer: &Authorizer,
        audit: &Audit,
        image: &Image,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Result<(), ErrorCode> {
        let kind = resource.kind();
        let name = resource.name();
        let event = |event_kind| {
            let resource = format!("{}:{name}", kind.name().to_lowercase());
            self.event(event_kind).with("operation", operation).with("resource", resource)
        };

        if let Access::Denied(rule) = authorizer.decide_unenforced(image, self.session, operation, kind, name) {
            audit.record(event(EventKind::WouldDeny).with_some("rule", rule.as_ref().map(describe_rule)));
        }
        if let Access::Denied(rule) = authorizer.decide(image, self.session, operation, kind, name) {
            audit.record(event(EventKind::Denied).with_some("rule", rule.as_ref().map(describe_rule)));
            return Err(resource.denied());
        }
        if audit.settings.has_access && kind == ResourceType::Topic {
            audit.record(event(EventKind::Access));
        }
        Ok(())
    }
}

/// Returns a rule with its resource, as in `DENY READ User:billing * topic:orders`.
fn describe_rule(rule: &Acl) -> String {
    let Acl { permission, operation, principal, host, .. } = rule;
    let resource = acl_resource(rule.resource_type.number(), rule.pattern_type.number(), &rule.resource_name);
    format!("{permission} {operation} {principal} {host} {resource}")
}

/// Names the resource of a rule by the numbers of its types, as in `topic:orders*`.
pub fn acl_resource(kind: i8, pattern: i8, name: &str) -> String {
    let kind = ResourceType::from_number(kind).map_or("unknown", ResourceType::name).to_lowercase();
    let star = if PatternType::from_number(pattern) == Some(PatternType::Prefixed) { "*" } else { "" };
    format!("{kind}:{name}{star}")
}
