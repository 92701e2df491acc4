//! Checks and makes changes, and reads settings, with one request for many of a kind.

use std::collections::BTreeMap;

use highwater_client::admin::{
    Admin, ChangeMode, ConfigEntry, ConfigResource, PartitionTotal, QuotaChange, SettingChange, TopicConfigChanges,
};
use highwater_client::{ErrorCode, ScramMechanism};

use super::change::{ClusterChange, Step, SubscriptionAction};
use super::replicas;
use crate::failure::Failure;

/// Most changes in one request.
const CHANGES_PER_REQUEST: usize = 500;
/// Most new partitions in a request with several topics, so that they get their leaders within its timeout.
const PARTITIONS_PER_REQUEST: usize = 1000;

/// The kinds of steps, in the order in which they are applied. Users and ACLs come early: the permission to change them
/// cannot be validated in advance, so a missing permission should fail the very first change. Broker settings precede
/// new topics, because they provide the defaults. Deletions come last, ending with those that may revoke this client's
/// own permissions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Passwords,
    NewMembers,
    NewAcls,
    Quotas,
    BrokerSettings,
    TopicSettings,
    NewTopics,
    Partitions,
    Replicas,
    GroupSettings,
    Subscriptions,
    Limits,
    OldSubscriptions,
    OldTopics,
    OldUsers,
    OldMembers,
    OldAcls,
}

/// Changes of an `apply` plan that are of the same kind, such as new topics, and go into one admin request.
pub(super) struct Batch<'a> {
    phase: Phase,
    steps: Vec<&'a Step>,
    /// The position of each step among all changes.
    pub(super) positions: Vec<usize>,
    partitions: usize,
}

/// Returns the requests that make these changes, in order.
pub(super) fn batches(changes: &[ClusterChange]) -> Vec<Batch<'_>> {
    let mut steps: Vec<(usize, &Step)> = changes.iter().map(|change| &change.step).enumerate().collect();
    steps.sort_by_key(|(_, step)| phase(step));
    let mut batches: Vec<Batch<'_>> = Vec::new();
    for (position, step) in steps {
        let phase = phase(step);
        let partitions = new_partitions(step);
        match batches.last_mut().filter(|batch| batch.accepts(phase, partitions)) {
            Some(batch) => {
                batch.steps.push(step);
                batch.positions.push(position);
                batch.partitions += partitions;
            }
            None => batches.push(Batch { phase, steps: vec![step], positions: vec![position], partitions }),
        }
    }
    batches
}

impl Batch<'_> {
    /// Asks the cluster to validate the steps without applying them, if Kafka's protocol supports that for their kind.
    /// Returns the result of each step.
    pub(super) async fn check(&self, admin: &Admin) -> Result<Vec<highwater_client::Result<()>>, Failure> {
        match self.phase {
            Phase::Quotas | Phase::BrokerSettings | Phase::TopicSettings | Phase::NewTopics | Phase::Partitions => {
                self.send(admin, true).await
            }
            Phase::Limits | Phase::GroupSettings | Phase::Subscriptions => self.send(admin, true).await,
            Phase::NewMembers | Phase::OldMembers => self.send(admin, true).await,
            _ => Ok(vec![Ok(()); self.steps.len()]),
        }
    }

    /// Applies the steps to the cluster, and returns the result of each.
    pub(super) async fn run(&self, admin: &Admin) -> Result<Vec<highwater_client::Result<()>>, Failure> {
        self.send(admin, false).await
    }

    async fn send(&self, admin: &Admin, dry_run: bool) -> Result<Vec<highwater_client::Result<()>>, Failure> {
        let mut results = send(admin, &self.steps, dry_run).await?;
        if self.phase == Phase::NewTopics && self.steps.len() > 1 {
            // With a large default number of partitions, the request had too many.
            for (step, result) in self.steps.iter().zip(&mut results) {
                if result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::PolicyViolation)) {
                    *result = send(admin, &[step], dry_run).await?.into_iter().collect();
                }
            }
        }
        Ok(results)
    }

    fn accepts(&self, phase: Phase, partitions: usize) -> bool {
        let is_single = matches!(
            phase,
            Phase::Passwords
                | Phase::Limits
                | Phase::BrokerSettings
                | Phase::Replicas
                | Phase::OldUsers
                | Phase::GroupSettings
                | Phase::Subscriptions
                | Phase::OldSubscriptions
        );
        self.phase == phase
            && !is_single
            && self.steps.len() < CHANGES_PER_REQUEST
            && self.partitions + partitions <= PARTITIONS_PER_REQUEST
    }
}

/// Sends steps of one kind. Only those that [`Batch::check`] names heed `dry_run`.
async fn send(admin: &Admin, steps: &[&Step], dry_run: bool) -> Result<Vec<highwater_client::Result<()>>, Failure> {
    /// Collects a value out of each step.
    macro_rules! each {
        ($pattern:pat => $value:expr) => {
            steps.iter().filter_map(|step| if let $pattern = step { Some($value) } else { None }).collect::<Vec<_>>()
        };
    }
    let Some(first) = steps.first() else { return Ok(Vec::new()) };
    let mode = ChangeMode::dry_run_if(dry_run);
    Ok(match first {
        Step::CreateTopic { .. } => admin.create_topics(&each!(Step::CreateTopic { topic, .. } => topic), mode).await?,
        Step::AddPartitions { .. } => {
            let totals = each!(Step::AddPartitions { topic, total } => PartitionTotal { topic, total: *total });
            admin.grow_topics(&totals, mode).await?
        }
        Step::AlterSettings(ConfigResource::Topic(_), _) => {
            let topics = each!(Step::AlterSettings(ConfigResource::Topic(topic), changes) => {
                TopicConfigChanges { topic, changes }
            });
            admin.alter_topic_configs(&topics, mode).await?
        }
        Step::AlterQuota(..) => {
            let changes = each!(Step::AlterQuota(entity, limits) => QuotaChange { entity, limits });
            admin.alter_quotas(&changes, mode).await?
        }
        Step::DeleteTopic(_) => admin.delete_topics(&each!(Step::DeleteTopic(name) => name.clone())).await?,
        Step::AddMember(_) | Step::RemoveMember(_) => {
            let changes = each!(Step::AddMember(change) | Step::RemoveMember(change) => change.clone());
            admin.alter_user_groups(&changes, dry_run).await?;
            vec![Ok(()); steps.len()]
        }
        Step::CreateAcl(_) => admin.create_each_acl(&each!(Step::CreateAcl(acl) => acl.clone())).await?,
        Step::DeleteAcl(_) => {
            let deleted = admin.delete_each_acl(&each!(Step::DeleteAcl(acl) => acl.filter())).await?;
            deleted.into_iter().map(|result| result.map(drop)).collect()
        }
        Step::AlterSettings(resource, changes) => vec![admin.alter_configs(resource, changes, dry_run).await],
        Step::SetPassword { user, password } => vec![admin.set_password(user, password, &ScramMechanism::ALL).await],
        Step::DeleteUser(user) => vec![admin.delete_user(user).await],
        Step::AlterLimits { prefix, limits } => vec![admin.alter_limits(prefix, limits, mode).await],
        Step::AlterGroup(group, changes) => vec![admin.alter_group_configs(group, changes, dry_run).await],
        Step::SetSubscription { name, action, settings } => {
            vec![set_subscription(admin, name, *action, settings, dry_run).await]
        }
        Step::DeleteSubscription(name) => vec![admin.delete_subscription(name).await],
        Step::SetReplicas { topic, partitions, replicas } => {
            replicas::set(admin, topic, *partitions, *replicas).await?;
            vec![Ok(())]
        }
    })
}

async fn set_subscription(
    admin: &Admin,
    name: &str,
    action: SubscriptionAction,
    settings: &[(String, Option<String>)],
    dry_run: bool,
) -> highwater_client::Result<()> {
    let settings = settings.iter().map(|(name, value)| SettingChange { name, value: value.as_deref() });
    if action != SubscriptionAction::Create {
        let changes: Vec<_> = settings.collect();
        admin.alter_subscription(name, &changes, ChangeMode::dry_run_if(dry_run)).await?;
        // The cluster resumes a subscription only once it has an owner again.
        if action == SubscriptionAction::AlterAndResume && !dry_run {
            admin.resume_subscription(name).await?;
        }
        return Ok(());
    }
    let settings: Vec<_> = settings.filter_map(|change| Some((change.name, change.value?))).collect();
    if admin.create_subscription(name, &settings, dry_run).await?.secret.is_some() && !dry_run {
        let command = format!("highwater subscription alter {} --new-secret", crate::acl::quoted(name));
        eprintln!("the file names no secret for a new subscription: to check signatures, get one with `{command}`");
    }
    Ok(())
}

fn phase(step: &Step) -> Phase {
    match step {
        Step::SetPassword { .. } => Phase::Passwords,
        Step::AddMember(_) => Phase::NewMembers,
        Step::RemoveMember(_) => Phase::OldMembers,
        Step::CreateAcl(_) => Phase::NewAcls,
        Step::AlterQuota(..) => Phase::Quotas,
        Step::AlterLimits { .. } => Phase::Limits,
        Step::AlterSettings(ConfigResource::Topic(_), _) => Phase::TopicSettings,
        Step::AlterSettings(..) => Phase::BrokerSettings,
        Step::CreateTopic { .. } => Phase::NewTopics,
        Step::AddPartitions { .. } => Phase::Partitions,
        Step::SetReplicas { .. } => Phase::Replicas,
        Step::AlterGroup(..) => Phase::GroupSettings,
        Step::SetSubscription { .. } => Phase::Subscriptions,
        Step::DeleteSubscription(_) => Phase::OldSubscriptions,
        Step::DeleteTopic(_) => Phase::OldTopics,
        Step::DeleteUser(_) => Phase::OldUsers,
        Step::DeleteAcl(_) => Phase::OldAcls,
    }
}

/// Estimates how many partitions a step adds.
fn new_partitions(step: &Step) -> usize {
    let count = match step {
        Step::CreateTopic { partitions, .. } => partitions.unwrap_or(10),
        Step::AddPartitions { total, .. } => *total,
        _ => 0,
    };
    usize::try_from(count).unwrap_or(0)
}

/// Fetches the settings of each topic, and returns the result of `keep` for them, or the topic's error, by topic name.
pub(super) async fn topic_settings<T>(
    admin: &Admin,
    topics: &[String],
    mut keep: impl FnMut(&str, Vec<ConfigEntry>) -> T,
) -> Result<BTreeMap<String, highwater_client::Result<T>>, Failure> {
    let mut kept = BTreeMap::new();
    for topics in topics.chunks(CHANGES_PER_REQUEST) {
        for (topic, entries) in topics.iter().zip(admin.describe_topic_configs(topics).await?) {
            kept.insert(topic.clone(), entries.map(|entries| keep(topic, entries)));
        }
    }
    Ok(kept)
}
