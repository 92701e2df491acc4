//! Says what a mirror or a restore changes, for the audit log. Other changes are described by the requests of their
//! clients.

use highwater_protocol::acl::{Acl, PatternType};
use highwater_protocol::ids::Timestamp;

use super::change::{Change, ConfigChange, Kind};
use super::image::{Image, ResourceType};
use super::placement::AvoidedNodes;
use super::requests::Request;
use super::security::acls;
use super::security::stored::QuotaChange;
use super::subscriptions::state::Subscription;
use super::uuids::uuid_of;
use super::{mirrors, restore, subscriptions};
use crate::config::table;

/// One change in words, without secrets.
pub struct Summary {
    /// The resource that changes, such as `topic:orders`.
    pub resource: String,
    /// The change in words, such as `set retention.ms=1000`.
    pub detail: String,
}

impl Image {
    /// Returns what the controller would change for a mirror or a restore, if it had this image.
    pub fn summarize(&self, request: &Request) -> Vec<Summary> {
        let changes = match request {
            Request::EditMirror(edit, fixed) => {
                mirrors::decide(self, (**edit).clone(), fixed, &AvoidedNodes::default()).0
            }
            Request::Restore(step, fixed) => {
                restore::decide(self, (**step).clone(), fixed, &AvoidedNodes::default(), Timestamp(0)).0
            }
            Request::PutSubscription(subscription) => subscriptions::put(self, subscription).0,
            _ => Vec::new(),
        };
        changes.into_iter().filter_map(|change| summary(self, change)).collect()
    }
}

fn summary(image: &Image, change: Change) -> Option<Summary> {
    Some(match change.kind? {
        Kind::Topic(topic) => {
            let verb = if image.topic_by_id(uuid_of(&topic.id)).is_some() { "grow to" } else { "create with" };
            Summary {
                resource: format!("topic:{}", topic.name),
                detail: format!("{verb} {} partitions", topic.partitions.len()),
            }
        }
        Kind::TopicDeleted(id) => Summary {
            resource: format!("topic:{}", image.topic_by_id(uuid_of(&id))?.name),
            detail: "delete".to_owned(),
        },
        Kind::Config(config) => of_setting(config)?,
        Kind::Acl(acl) => of_acl("", &acls::read(&acl)?),
        Kind::AclRemoved(acl) => of_acl("delete ", &acls::read(&acl)?),
        Kind::Quota(quota) => of_quota(quota),
        Kind::Limits(limits) => {
            let values = Vec::from_iter(limits.values.iter().map(|(name, value)| format!("set {name}={value}")));
            Summary { resource: format!("limit:{}", limits.prefix), detail: values.join(", ") }
        }
        Kind::GroupMember(member) => {
            let verb = if member.is_removed { "remove" } else { "add" };
            Summary { resource: format!("user-group:{}", member.group), detail: format!("{verb} {}", member.principal) }
        }
        Kind::Subscription(stored) => {
            let Subscription { name, owner, is_paused, .. } = Subscription::from_change(*stored);
            let state = if is_paused { "paused" } else { "running" };
            Summary {
                resource: format!("subscription:{name}"),
                detail: format!("store it {state}, for {}", owner.principal),
            }
        }
        Kind::Registry(change) => {
            let (subject, detail) = change.describe()?;
            Summary { resource: format!("subject:{subject}"), detail }
        }
        // The rest is the bookkeeping of the nodes.
        _ => return None,
    })
}

fn of_setting(ConfigChange { resource_type, resource, name, value }: ConfigChange) -> Option<Summary> {
    let kind = match ResourceType::from_number(i8::try_from(resource_type).ok()?)? {
        ResourceType::Topic => "topic",
        ResourceType::Broker => "broker",
        ResourceType::Group => "group",
        ResourceType::ClientMetrics => "client-metrics",
    };
    let detail = match value {
        Some(value) if is_public(&name) => format!("set {name}={value}"),
        Some(_) => format!("set {name}=(hidden)"),
        None => format!("reset {name}"),
    };
    Some(Summary { resource: format!("{kind}:{resource}"), detail })
}

/// Whether a setting exists, and is no secret.
pub fn is_public(name: &str) -> bool {
    let tables = [&table::TOPIC, &table::BROKER, &table::GROUP, &table::CLIENT_METRICS];
    tables.iter().filter_map(|table| table.find(name)).any(|def| !def.is_sensitive())
}

fn of_acl(verb: &str, acl: &Acl) -> Summary {
    let Acl { permission, operation, principal, host, .. } = acl;
    let star = if acl.pattern_type == PatternType::Prefixed { "*" } else { "" };
    let resource = format!("{}:{}{star}", acl.resource_type.name().to_lowercase(), acl.resource_name);
    Summary { resource, detail: format!("{verb}{permission} {operation} {principal} {host}") }
}

fn of_quota(QuotaChange { user, client_id, ip, key, value }: QuotaChange) -> Summary {
    let mut parts = Vec::new();
    for (kind, subject) in [("user", user), ("client-id", client_id), ("ip", ip)] {
        if let Some(subject) = subject {
            parts.push(format!("{kind}:{}", subject.name.as_deref().unwrap_or("*")));
        }
    }
    let detail = value.map_or_else(|| format!("quota remove {key}"), |value| format!("quota {key}={value}"));
    Summary { resource: parts.join(","), detail }
}
