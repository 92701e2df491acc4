//! Users, quotas and the limits of prefixes.

use std::collections::BTreeMap;

use highwater_client::admin::{Identity, PrefixLimit, Quota, QuotaEntity, User};
use highwater_protocol::limit::Amount;
use serde::Serialize;

use crate::prefix_limits;

/// A user who can log in with a password.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserStatus {
    /// The SCRAM mechanisms for which the user has a password.
    pub mechanisms: Vec<&'static str>,
}

impl From<&User> for UserStatus {
    fn from(user: &User) -> Self {
        Self { mechanisms: user.mechanisms.iter().map(|(mechanism, _)| mechanism.name()).collect() }
    }
}

/// The principal and the groups of a client, as the cluster sees them.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct IdentityStatus {
    principal: String,
    groups: Vec<String>,
    /// False if the client's token has no complete list of groups.
    has_all_groups: bool,
    /// True for a super user, and in a cluster that enforces no ACLs.
    may_do_everything: bool,
}

impl From<&Identity> for IdentityStatus {
    fn from(identity: &Identity) -> Self {
        Self {
            principal: identity.principal.clone(),
            groups: identity.groups.clone(),
            has_all_groups: identity.has_all_groups,
            may_do_everything: identity.may_do_everything,
        }
    }
}

/// The quota of a user, a client id or an address.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Quota"))]
pub struct QuotaStatus {
    /// The name for each type of entity. Null stands for all that have no quota of their own.
    entity: QuotaEntity,
    /// The limits, by Kafka's names.
    limits: BTreeMap<String, f64>,
}

impl From<&Quota> for QuotaStatus {
    fn from(quota: &Quota) -> Self {
        Self { entity: quota.entity.clone(), limits: quota.limits.clone() }
    }
}

/// One limit of the topics and subjects with a prefix.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Limit"))]
pub struct LimitStatus {
    prefix: String,
    name: String,
    /// The limit with units, as `limit set` takes it.
    value: String,
    /// The limit as a number, if it is an amount: disk, partitions or schemas.
    max: Option<u64>,
    /// How much of that amount is in use.
    used: Option<u64>,
    /// The topics whose setting is outside the limit.
    topics_outside: Vec<String>,
}

impl From<&PrefixLimit> for LimitStatus {
    fn from(limit: &PrefixLimit) -> Self {
        Self {
            prefix: limit.prefix.clone(),
            name: limit.name.clone(),
            value: prefix_limits::with_units(&limit.name, &limit.value),
            max: Amount::from_name(&limit.name).and_then(|_| limit.value.parse().ok()),
            used: limit.used,
            topics_outside: limit.topics_outside.clone(),
        }
    }
}
