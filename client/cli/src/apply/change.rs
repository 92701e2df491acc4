//! The changes that `apply` makes with Kafka's protocol.

use std::collections::BTreeMap;

use highwater_client::admin::{Acl, ConfigChange, ConfigResource, MembershipChange, NewTopic, QuotaEntity};

pub(super) use crate::change::{Action, Detail};

pub(super) type ClusterChange = crate::change::Change<Step>;

/// The admin operation that carries out one change of an `apply` plan. It is not `Debug`, because it may hold a
/// password.
pub(super) enum Step {
    CreateTopic { topic: NewTopic, partitions: Option<i32> },
    AddPartitions { topic: String, total: i32 },
    SetReplicas { topic: String, partitions: usize, replicas: usize },
    DeleteTopic(String),
    AlterSettings(ConfigResource, Vec<ConfigChange>),
    SetPassword { user: String, password: String },
    DeleteUser(String),
    AddMember(MembershipChange),
    RemoveMember(MembershipChange),
    CreateAcl(Acl),
    DeleteAcl(Acl),
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
    AlterLimits { prefix: String, limits: BTreeMap<String, Option<String>> },
    AlterGroup(String, Vec<ConfigChange>),
    SetSubscription { name: String, action: SubscriptionAction, settings: Vec<(String, Option<String>)> },
    DeleteSubscription(String),
}

/// What a step does with a subscription. Each action makes the caller its owner.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SubscriptionAction {
    Create,
    Alter,
    AlterAndResume,
}
