//! Compares the files with a cluster. It asks only about the kinds of things that the files have or that are pruned, so that a user
//! with rights to some topics can apply a file with these topics.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{AclFilter, Admin, ConfigChange, ConfigEntry, ConfigResource, NewTopic, Subscription};
use highwater_client::internal::suggestion;
use highwater_client::{Client, ErrorCode, Topic};
use highwater_common::dead_letters::{GROUP_TOPIC_SETTING, SUBSCRIPTION_TOPIC_SETTING};
use highwater_common::dependents::{self, Dependent, DependentKind};
use highwater_common::{quota_limits, wording};

use super::caller::Caller;
use super::change::{Action, ClusterChange, Detail, Step, SubscriptionAction};
use super::document::Mistake;
use super::file::{WantedCluster, WantedTopic, as_in_a_file};
use super::ownership::{Ownership, name_of_acl, name_of_quota};
use super::plan::Plan;
use super::settings::{self, SettingChanges, Settings, are_known, has_value};
use super::sources::Sources;
use super::subscriptions::{self, WantedSubscription};
use super::together::{self, Totals};
use super::{ApplyArguments, Prune, limits, replicas, requests, user_groups};
use crate::failure::Failure;
use crate::{acl, output, quota};

struct ClusterComparison<'a> {
    client: &'a Client,
    admin: &'a Admin,
    sources: &'a Sources,
    arguments: &'a ApplyArguments,
    ownership: &'a Ownership,
    caller: Caller,
    /// Whether users, ACLs and replicas are left out, because the caller lacks ALTER on the cluster.
    skips_cluster_changes: bool,
    /// What depends on the users that are pruned, and can get the caller as its new owner.
    dependents: Vec<Dependent>,
    plan: Plan,
    /// The location in the file of each change that the cluster can validate, keyed by the change's index in the plan.
    places: BTreeMap<usize, PlaceInFile<'a>>,
    /// The settings that topics have, once they are known.
    topic_settings: Vec<ConfigEntry>,
    totals: Totals,
    /// The subscriptions whose topics all exist, or will once the files are applied.
    topics_will_exist: BTreeSet<&'a str>,
}

/// The location of a change in the files, for error messages.
#[derive(Clone, Copy, Default)]
struct PlaceInFile<'a> {
    at: Option<usize>,
    settings: Option<&'a Settings>,
}

impl PlaceInFile<'_> {
    /// Returns the byte offset to report for the broker's error message `text`: that of the longest setting name in the
    /// message, or else that of the change.
    fn of_rejection(self, text: &str) -> Option<usize> {
        let named = self.settings.into_iter().flatten().filter(|(name, _)| text.contains(*name));
        match named.max_by_key(|(name, _)| name.len()) {
            Some((_, setting)) => Some(setting.at),
            None => self.at,
        }
    }
}

/// What a comparison needs of the settings of an existing topic.
struct CurrentSettings {
    own: BTreeMap<String, String>,
    is_protected: bool,
}

/// Whose settings a change alters. Groups have a request of their own.
enum SettingsOwner {
    Resource(ConfigResource),
    Group,
}

/// Returns the changes that make the cluster as the files say.
pub(super) async fn compare(
    client: &Client,
    wanted: &WantedCluster,
    sources: &Sources,
    arguments: &ApplyArguments,
) -> Result<Plan, Failure> {
    let admin = client.admin();
    let mut comparison = ClusterComparison {
        client,
        admin: &admin,
        sources,
        arguments,
        ownership: &wanted.ownership,
        caller: Caller::describe(&admin, &arguments.connect).await?,
        skips_cluster_changes: arguments.skip_denied && !arguments.check && !may_alter_cluster(&admin).await,
        dependents: Vec::new(),
        plan: Plan { warnings: wanted.ownership.warnings.clone(), ..Plan::default() },
        places: BTreeMap::new(),
        topic_settings: Vec::new(),
        totals: Totals::default(),
        topics_will_exist: BTreeSet::new(),
    };
    comparison.check_visibility().await;
    comparison.limits(wanted).await?;
    // Users come before groups and subscriptions, which may need a new owner.
    comparison.users(wanted).await?;
    comparison.user_groups(wanted).await?;
    comparison.acls(wanted).await?;
    comparison.quotas(wanted).await?;
    comparison.brokers(wanted).await?;
    comparison.topics(wanted).await?;
    comparison.groups(wanted).await?;
    comparison.subscriptions(wanted).await?;
    // Finding drift must need only the permissions to read.
    if !arguments.check {
        comparison.validate().await?;
        comparison.guard_own_access();
        comparison.warn_of_dependents();
    }

    let mut plan = comparison.plan;
    plan.changes.sort_by_key(|change| match change.step {
        Step::DeleteSubscription(_) | Step::DeleteTopic(_) => 1,
        Step::DeleteUser(_) | Step::RemoveMember(_) => 2,
        Step::DeleteAcl(_) => 3,
        _ => 0,
    });
    plan.mistakes.sort_by_key(|mistake| mistake.at);
    Ok(plan)
}

/// Asks whether the caller has ALTER on the cluster. The requests for users, ACLs and replicas need it, and have no dry
/// run, but that for user groups has one.
async fn may_alter_cluster(admin: &Admin) -> bool {
    !admin.alter_user_groups(&[], true).await.is_err_and(|error| is_denial(&error))
}

fn is_denial(error: &highwater_client::Error) -> bool {
    use ErrorCode::{ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed};
    matches!(error.code(), Some(ClusterAuthorizationFailed | GroupAuthorizationFailed | TopicAuthorizationFailed))
}

impl<'a> ClusterComparison<'a> {
    fn prunes_settings(&self) -> bool {
        self.arguments.prune.contains(&Prune::Settings)
    }

    fn reject(&mut self, at: Option<usize>, text: String) {
        self.plan.mistakes.push(Mistake { at, text });
    }

    /// Notes a difference that no change can resolve. It is a mistake, unless the command only looks for drift.
    fn conflict(&mut self, at: Option<usize>, text: String) {
        let list = if self.arguments.check { &mut self.plan.drift } else { &mut self.plan.mistakes };
        list.push(Mistake { at, text });
    }

    fn warn(&mut self, text: String) {
        self.plan.warnings.push(Mistake { at: None, text });
    }

    /// Returns the cluster's answer, or notes a denial and returns `None`.
    fn unless_denied<T>(
        &mut self,
        at: Option<usize>,
        answer: highwater_client::Result<T>,
    ) -> Result<Option<T>, Failure> {
        match answer {
            Err(error) if is_denial(&error) => {
                self.plan.denied.push(Mistake { at, text: error.to_string() });
                Ok(None)
            }
            answer => Ok(Some(answer?)),
        }
    }

    /// Awaits the listing of something that only ALTER on the cluster can change. Returns `None` if it is denied.
    async fn list_to_alter<T>(
        &mut self,
        at: Option<usize>,
        what: &str,
        listing: impl Future<Output = highwater_client::Result<T>>,
    ) -> Result<Option<T>, Failure> {
        if self.skips_cluster_changes {
            self.plan.denied.push(Mistake { at, text: format!("changing {what} needs ALTER on the cluster") });
            return Ok(None);
        }
        let answer = listing.await;
        self.unless_denied(at, answer)
    }

    /// Adds a change to the plan, without recording its location in the file.
    fn add(&mut self, action: Action, kind: &'static str, name: &str, details: Vec<Detail>, step: Step) {
        self.plan.changes.push(ClusterChange { action, kind, name: name.to_owned(), details, step });
    }

    /// Records the location in the file of the change that was added last.
    fn place(&mut self, at: Option<usize>, settings: Option<&'a Settings>) {
        self.places.insert(self.plan.changes.len() - 1, PlaceInFile { at, settings });
    }

    /// Asks the cluster to validate the planned changes, and adds each rejection to the plan's mistakes. A change that is
    /// denied leaves the plan, so the positions of changes mean nothing afterwards.
    async fn validate(&mut self) -> Result<(), Failure> {
        let mut denied = BTreeSet::new();
        for batch in requests::batches(&self.plan.changes) {
            for (position, result) in batch.positions.iter().zip(batch.check(self.admin).await?) {
                let Err(error) = result else { continue };
                let change = &self.plan.changes[*position];
                if error.code() == Some(ErrorCode::UnknownTopicOrPartition)
                    && let Step::SetSubscription { name, .. } = &change.step
                    && self.topics_will_exist.contains(name.as_str())
                {
                    continue;
                }
                if error.code() == Some(ErrorCode::PolicyViolation)
                    && limits::depends_on_new_limits(change, &self.plan.changes)
                {
                    continue;
                }
                let text = error.to_string();
                let place = self.places.get(position).copied().unwrap_or_default();
                let at = place.of_rejection(&text);
                if is_denial(&error) {
                    denied.insert(*position);
                    self.plan.denied.push(Mistake { at, text });
                } else {
                    self.plan.mistakes.push(Mistake { at, text });
                }
            }
        }
        for (position, change) in std::mem::take(&mut self.plan.changes).into_iter().enumerate() {
            if !denied.contains(&position) {
                self.plan.changes.push(change);
            }
        }

        // Apache Kafka, which has other limits, cannot describe nodes.
        if self.totals != Totals::default()
            && let Ok(described) = self.admin.describe_nodes().await
        {
            self.plan.mistakes.extend(self.totals.beyond_limits(described.nodes.len().max(1)));
        }
        Ok(())
    }

    /// Notes each pruned prefix whose topics or subscriptions the caller may not see. Listings leave those out without an
    /// error, so the prefix would look empty.
    async fn check_visibility(&mut self) {
        for prefix in self.ownership.pruned_prefixes(Prune::Topics) {
            if self.admin.describe_topic(prefix).await.is_err_and(|error| is_denial(&error)) {
                let text = format!("pruning topics needs DESCRIBE on topic:{prefix}*");
                self.plan.denied.push(Mistake { at: None, text });
            }
        }
        for prefix in self.ownership.pruned_prefixes(Prune::Subscriptions) {
            if self.admin.describe_subscription(prefix).await.is_err_and(|error| is_denial(&error)) {
                let text = format!("pruning subscriptions needs DESCRIBE on group:{prefix}*");
                self.plan.denied.push(Mistake { at: None, text });
            }
        }
    }

    fn guard_own_access(&mut self) {
        for loss in self.caller.losses(&self.plan.changes) {
            if self.arguments.remove_own_access {
                self.warn(format!("this will {loss}"));
            } else {
                self.reject(None, format!("this would {loss}: keep that in a file, or add --remove-own-access"));
            }
        }
    }

    /// Warns of what depends on a pruned user, unless a change gives it a new owner or deletes it.
    fn warn_of_dependents(&mut self) {
        for dependent in std::mem::take(&mut self.dependents) {
            if !self.plan.changes.iter().any(|change| frees(&change.step, &dependent)) {
                self.warn(dependent.warning());
            }
        }
    }

    /// Returns the principal of a pruned user, if this subscription or dead-letter queue depends on one.
    fn pruned_owner(&self, kind: DependentKind, name: &str) -> Option<&str> {
        let dependent = self.dependents.iter().find(|dependent| dependent.kind == kind && dependent.name == name)?;
        Some(dependent.owner.as_str())
    }

    /// Describes that the caller replaces an owner.
    fn takeover(&self, owner: &str) -> Detail {
        Detail::new("owner", Some(owner), self.caller.principal.as_deref())
    }

    async fn users(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.users.is_empty() && !self.ownership.prunes_any(Prune::Users) {
            return Ok(());
        }
        let listing = self.admin.list_users();
        let Some(existing) = self.list_to_alter(None, "users", listing).await? else { return Ok(()) };
        let existing: BTreeSet<String> = existing.into_iter().map(|user| user.name).collect();
        let new = wanted.users.keys().filter(|user| !existing.contains(*user)).count();
        self.totals.users = if new > 0 { existing.len() + new } else { 0 };
        for (user, (at, password)) in &wanted.users {
            let mut action = Action::Create;
            let mut details = Vec::new();
            if existing.contains(user) {
                if !self.arguments.reset_passwords || password.is_none() {
                    continue;
                }
                action = Action::Change;
                details.push(Detail::new("password", Some("(secret)"), Some("(secret)")));
            }

            let Some(password) = password else {
                self.conflict(Some(*at), format!("user {user}: a new user needs password_env or password_file"));
                continue;
            };
            match password.read(self.sources.path(*at)) {
                // Setting one password of a rotation would revoke the other.
                Ok(password)
                    if existing.contains(user)
                        && highwater_client::internal::is_in_rotation(self.admin, user, &password).await? => {}
                Ok(password) => {
                    self.add(action, "user", user, details, Step::SetPassword { user: user.clone(), password })
                }
                Err(why) => self.conflict(Some(*at), format!("user {user}: {why}")),
            }
        }

        let mut pruned = Vec::from_iter(existing);
        pruned.retain(|user| !wanted.users.contains_key(user) && self.ownership.prunes(Prune::Users, user));
        if !pruned.is_empty() {
            self.prune_users(&pruned).await;
        }
        Ok(())
    }

    async fn prune_users(&mut self, users: &[String]) {
        for user in users {
            self.add(Action::Delete, "user", user, Vec::new(), Step::DeleteUser(user.clone()));
        }

        let deletes_caller = users.iter().any(|user| self.caller.is(user));
        match dependents::of_users(self.client, users).await {
            Ok(dependents) if deletes_caller => {
                for dependent in dependents {
                    self.warn(dependent.warning());
                }
            }
            Ok(dependents) => self.dependents = dependents,
            Err(warning) => self.warn(warning),
        }
    }

    async fn user_groups(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.user_groups.is_empty() && !self.ownership.prunes_any(Prune::UserGroups) {
            return Ok(());
        }
        let listing = acl::user_groups(self.admin);
        let Some(existing) = self.list_to_alter(None, "user groups", listing).await? else { return Ok(()) };
        user_groups::compare(&wanted.user_groups, &existing, self.ownership, &mut self.plan);
        Ok(())
    }

    async fn acls(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.acls.is_empty() && !self.ownership.prunes_any(Prune::Acls) {
            return Ok(());
        }
        let all = AclFilter::default();
        let listing = self.admin.list_acls(&all);
        let Some(existing) = self.list_to_alter(None, "ACLs", listing).await? else { return Ok(()) };
        let meanings: BTreeSet<_> = existing.iter().map(as_in_a_file).collect();
        for new in wanted.acls.keys().filter(|acl| !meanings.contains(acl)) {
            self.totals.acls = self.totals.acls.max(existing.len()) + 1;
            self.add(Action::Create, "acl", &acl::sentence(new), Vec::new(), Step::CreateAcl(new.clone()));
        }

        for old in existing {
            if self.ownership.prunes(Prune::Acls, name_of_acl(&old)) && !wanted.acls.contains_key(&as_in_a_file(&old)) {
                self.add(Action::Delete, "acl", &acl::sentence(&old), Vec::new(), Step::DeleteAcl(old));
            }
        }
        Ok(())
    }

    async fn limits(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        if wanted.limits.is_empty() && !self.ownership.prunes_any(Prune::Limits) {
            return Ok(());
        }
        let mut existing = limits::existing(self.admin).await?;
        for (prefix, (at, values)) in &wanted.limits {
            let now = existing.remove(prefix).unwrap_or_default();
            let prunes = self.ownership.prunes(Prune::Limits, prefix);
            if let Some(change) = limits::compare(prefix, &now, values, prunes) {
                self.plan.changes.push(change);
                self.place(Some(*at), Some(values));
            }
        }
        for (prefix, now) in &existing {
            let prunes = self.ownership.prunes(Prune::Limits, prefix);
            self.plan.changes.extend(limits::compare(prefix, now, &Settings::new(), prunes));
        }
        Ok(())
    }

    async fn quotas(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.quotas.is_empty() && !self.ownership.prunes_any(Prune::Quotas) {
            return Ok(());
        }
        let listed = self.admin.list_quotas().await;
        let Some(existing) = self.unless_denied(None, listed)? else { return Ok(()) };
        let existing: BTreeMap<_, _> = existing.into_iter().map(|quota| (quota.entity, quota.limits)).collect();
        for entity in wanted.quotas.keys().chain(existing.keys()).collect::<BTreeSet<_>>() {
            let before = existing.get(entity);
            let after = wanted.quotas.get(entity);
            let prunes = self.ownership.prunes(Prune::Quotas, name_of_quota(entity));
            let mut details = Vec::new();
            let mut limits = BTreeMap::new();
            for (name, kafka_name) in quota_limits::LIMITS {
                let from = before.and_then(|limits| limits.get(kafka_name)).copied();
                let to = after.and_then(|(_, limits)| limits.get(kafka_name)).copied();
                if from != to && (to.is_some() || prunes) {
                    details.push(Detail::new(name, from, to));
                    limits.insert(kafka_name.to_owned(), to);
                }
            }
            if limits.is_empty() {
                continue;
            }

            let action = match (before, after) {
                (None, _) => Action::Create,
                (_, None) => Action::Delete,
                _ => Action::Change,
            };
            if action == Action::Create {
                self.totals.quotas = self.totals.quotas.max(existing.len()) + 1;
            }
            self.add(action, "quota", &quota::entity_text(entity), details, Step::AlterQuota(entity.clone(), limits));
            self.place(after.map(|(at, _)| *at), None);
        }
        Ok(())
    }

    async fn brokers(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        if wanted.brokers.is_empty() {
            return Ok(());
        }
        let alive: Vec<i32> = replicas::live_brokers(self.admin).await?.iter().map(|broker| broker.id).collect();
        // Only a single broker lists the settings that are not set.
        let known = self.settings_of_any(&alive).await.ok_or_else(|| Failure::error("no node is alive"))?;
        let Some(known) = self.unless_denied(None, known)? else { return Ok(()) };
        for (resource, at, values) in &wanted.brokers {
            let (kind, name) = match resource {
                ConfigResource::Broker(id) if !alive.contains(id) => {
                    self.reject(
                        Some(*at),
                        format!("node {id} is down or does not exist: {} are alive", output::numbers(&alive)),
                    );
                    continue;
                }
                ConfigResource::Broker(id) => ("broker", id.to_string()),
                _ => ("settings", "of all brokers".to_owned()),
            };
            if are_known(values, &known, &mut self.plan.mistakes) {
                let entries = self.admin.describe_configs(resource, None, false).await?;
                let difference = settings::compare(values, &settings::own(resource, &entries), self.prunes_settings());
                self.alter_settings(SettingsOwner::Resource(resource.clone()), kind, &name, *at, values, difference);
            }
        }
        Ok(())
    }

    /// Returns the settings of the first broker that describes them, or the last error. Without brokers, returns `None`.
    async fn settings_of_any(&self, brokers: &[i32]) -> Option<highwater_client::Result<Vec<ConfigEntry>>> {
        let mut failure = None;
        for id in brokers {
            match self.admin.describe_configs(&ConfigResource::Broker(*id), None, false).await {
                Ok(entries) => return Some(Ok(entries)),
                Err(error) => failure = Some(Err(error)),
            }
        }
        failure
    }

    /// Adds a change of settings to the plan, unless there is no difference.
    fn alter_settings(
        &mut self,
        owner: SettingsOwner,
        kind: &'static str,
        name: &str,
        at: usize,
        wanted: &'a Settings,
        SettingChanges { details, changes }: SettingChanges,
    ) {
        if changes.is_empty() {
            return;
        }
        let step = match owner {
            SettingsOwner::Resource(resource) => Step::AlterSettings(resource, changes),
            SettingsOwner::Group => Step::AlterGroup(name.to_owned(), changes),
        };
        self.add(Action::Change, kind, name, details, step);
        self.place(Some(at), Some(wanted));
    }

    async fn groups(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        for (group, (at, values)) in &wanted.groups {
            let described = self.admin.describe_group_configs(group).await;
            let Some(entries) = self.unless_denied(Some(*at), described)? else { continue };
            if !are_known(values, &entries, &mut self.plan.mistakes) {
                continue;
            }

            let own = settings::with_source("group", &entries);
            let mut difference = settings::compare(values, &own, self.prunes_settings());
            if let Some(owner) = self.pruned_owner(DependentKind::DeadLetterQueue, group)
                && let Some(topic) = values.get(GROUP_TOPIC_SETTING)
            {
                // The user who sets the topic becomes the owner, even if it stays the same.
                let set_topic = ConfigChange::Set(GROUP_TOPIC_SETTING.to_owned(), topic.value.clone());
                if !difference.changes.contains(&set_topic) {
                    difference.changes.push(set_topic);
                }
                difference.details.push(self.takeover(owner));
            }
            self.alter_settings(SettingsOwner::Group, "group", group, *at, values, difference);
        }
        Ok(())
    }

    async fn subscriptions(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        if wanted.subscriptions.is_empty() && !self.ownership.prunes_any(Prune::Subscriptions) {
            return Ok(());
        }

        let existing = subscriptions::existing(self.admin).await?;
        let topics: BTreeSet<String> = self.admin.list_topics().await?.into_iter().map(|topic| topic.name).collect();
        for (name, subscription) in &wanted.subscriptions {
            let now = existing.iter().find(|candidate| candidate.name == *name);

            let mut unnamed = subscription.topics().filter(|topic| !wanted.topics.contains_key(*topic));
            if let Some(topic) =
                unnamed.find(|topic| topics.contains(*topic) && self.ownership.prunes(Prune::Topics, topic))
            {
                let text = format!("--prune would delete topic {topic}, which subscription {name} uses");
                self.reject(Some(subscription.at), text);
            }

            // A topic that the subscription already uses may have been deleted since, or be created later.
            let mut new_topics = subscription.topics().filter(|topic| !now.is_some_and(|now| uses_topic(now, topic)));
            if let Some(topic) = new_topics.find(|topic| !will_exist(topic, wanted, &topics)) {
                let near = suggestion::nearest(topic, topics.iter().chain(wanted.topics.keys()).map(String::as_str));
                let advice = near.map_or("add it to the file".to_owned(), |near| format!("did you mean {near}?"));
                let text = format!("subscription {name}: topic {topic} does not exist: {advice}");
                self.reject(Some(subscription.at), text);
                continue;
            }

            if subscription.topics().all(|topic| will_exist(topic, wanted, &topics)) {
                self.topics_will_exist.insert(name.as_str());
            }
            self.set_subscription(name, subscription, now);
        }

        for Subscription { name, .. } in &existing {
            if !wanted.subscriptions.contains_key(name) && self.ownership.prunes(Prune::Subscriptions, name) {
                self.add(Action::Delete, "subscription", name, Vec::new(), Step::DeleteSubscription(name.clone()));
            }
        }
        Ok(())
    }

    /// Creates or alters a subscription. The caller takes over one that has lost its owner, or is about to.
    fn set_subscription(&mut self, name: &str, wanted: &'a WantedSubscription, now: Option<&Subscription>) {
        let mut difference = match wanted.compare(now, self.sources, self.arguments) {
            Ok(difference) => difference,
            Err(Mistake { at, text }) => {
                self.conflict(at, format!("subscription {name}: {text}"));
                return;
            }
        };
        if let Some(owner) = self.pruned_owner(DependentKind::Subscription, name) {
            difference.details.push(self.takeover(owner));
        } else if let Some(now) = now
            && now.is_paused_by_deletion
        {
            difference.details.push(self.takeover(&now.owner));
        }

        let action = match now {
            None => SubscriptionAction::Create,
            Some(now) if now.is_paused_by_deletion => {
                difference.details.push(Detail::new("state", Some("paused"), Some("delivering")));
                SubscriptionAction::AlterAndResume
            }
            Some(now) if now.is_paused => {
                let command = format!("highwater subscription resume {name}");
                let text = format!("subscription {name} is paused, and stays so until you run `{command}`");
                self.plan.drift.push(Mistake::new(wanted.at, text));
                SubscriptionAction::Alter
            }
            Some(_) => SubscriptionAction::Alter,
        };
        if difference.details.is_empty() {
            return;
        }

        let shown = if action == SubscriptionAction::Create { Action::Create } else { Action::Change };
        let step = Step::SetSubscription { name: name.to_owned(), action, settings: difference.settings };
        self.add(shown, "subscription", name, difference.details, step);
        self.place(Some(wanted.at), Some(&wanted.settings));
    }

    async fn topics(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        let existing = self.admin.list_topics().await?;
        let existing: BTreeMap<&String, &Topic> = existing.iter().map(|topic| (&topic.name, topic)).collect();
        self.plan.mistakes.extend(together::collisions(wanted, &existing));
        self.totals.replicas = together::total_replicas(wanted, &existing);

        let mut pruned = Vec::new();
        for Topic { name, is_internal, .. } in existing.values().copied() {
            if !is_internal && !wanted.topics.contains_key(name) && self.ownership.prunes(Prune::Topics, name) {
                pruned.push(name.clone());
            }
        }

        let mut names = Vec::new();
        for (name, topic) in &wanted.topics {
            if existing.contains_key(name) && (!topic.settings.is_empty() || self.prunes_settings()) {
                names.push(name.clone());
            }
        }
        names.extend(pruned.iter().cloned());
        let mut current = self.current_settings(&names).await?;

        for (name, topic) in &wanted.topics {
            let Some(now) = existing.get(name) else {
                self.create_topic(name, topic).await;
                continue;
            };
            let described = match current.remove(name) {
                Some(described) => self.unless_denied(Some(topic.at), described)?,
                None => None,
            };
            self.change_topic(now, described.as_ref(), topic).await?;
        }

        if !pruned.is_empty() && self.is_deletion_disabled().await {
            self.conflict(
                None,
                "--prune would delete topics, and the cluster has delete.topic.enable=false".to_owned(),
            );
        }
        for name in pruned {
            // If the caller may not see the settings, the cluster still protects the topic.
            if current[&name].as_ref().is_ok_and(|described| described.is_protected) {
                self.conflict(None, format!("--prune would delete topic {name}, which has delete.protection=true"));
            }
            self.add(Action::Delete, "topic", &name, Vec::new(), Step::DeleteTopic(name.clone()));
        }
        Ok(())
    }

    async fn current_settings(
        &mut self,
        topics: &[String],
    ) -> Result<BTreeMap<String, highwater_client::Result<CurrentSettings>>, Failure> {
        requests::topic_settings(self.admin, topics, |name, entries| {
            let own = settings::own(&ConfigResource::Topic(name.to_owned()), &entries);
            let is_protected = has_value(&entries, "delete.protection", "true");
            self.topic_settings = entries;
            CurrentSettings { own, is_protected }
        })
        .await
    }

    /// Whether the brokers have `delete.topic.enable=false`. Returns `false` if this client may not read broker
    /// settings.
    async fn is_deletion_disabled(&self) -> bool {
        let brokers = replicas::live_brokers(self.admin).await.unwrap_or_default();
        let ids: Vec<i32> = brokers.iter().map(|broker| broker.id).collect();
        let entries = self.settings_of_any(&ids).await.and_then(Result::ok);
        entries.is_some_and(|entries| has_value(&entries, "delete.topic.enable", "false"))
    }

    async fn create_topic(&mut self, name: &str, wanted: &'a WantedTopic) {
        let mut topic = NewTopic::new(name);
        let mut details = Vec::new();
        if let Some((_, partitions)) = wanted.partitions {
            topic = topic.partitions(partitions);
            details.push(Detail::new("partitions", None, Some(partitions)));
        }
        if let Some((_, replicas)) = wanted.replicas {
            topic = topic.replication(replicas);
            details.push(Detail::new("replicas", None, Some(replicas)));
        }
        if self.topic_settings.is_empty() && !wanted.settings.is_empty() {
            // If this fails, so does the check of the topic. The list is empty if this client may not see settings.
            self.topic_settings = self.admin.settings_of_new_topic(name).await.unwrap_or_default();
        }
        let known = &self.topic_settings;
        if !known.is_empty() && !are_known(&wanted.settings, known, &mut self.plan.mistakes) {
            return;
        }
        for (key, setting) in &wanted.settings {
            topic = topic.config(key, &setting.value);
            details.push(setting.detail(key, None));
        }
        let partitions = wanted.partitions.map(|(_, count)| count);
        self.add(Action::Create, "topic", name, details, Step::CreateTopic { topic, partitions });
        self.place(Some(wanted.at), Some(&wanted.settings));
    }

    async fn change_topic(
        &mut self,
        now: &Topic,
        current: Option<&CurrentSettings>,
        wanted: &'a WantedTopic,
    ) -> Result<(), Failure> {
        let name = &now.name;
        let mut partitions = now.partitions.len();
        if let Some(current) = current
            && are_known(&wanted.settings, &self.topic_settings, &mut self.plan.mistakes)
        {
            let owner = SettingsOwner::Resource(ConfigResource::Topic(name.clone()));
            let difference = settings::compare(&wanted.settings, &current.own, self.prunes_settings());
            self.alter_settings(owner, "topic", name, wanted.at, &wanted.settings, difference);
        }
        if let Some((at, total)) = wanted.partitions {
            let before = partitions;
            partitions = usize::try_from(total).unwrap_or_default();
            if partitions < before {
                let why = "partitions cannot be removed. Use `highwater topic copy` instead";
                self.conflict(Some(at), format!("topic {name} has {before} partitions, not {total}: {why}"));
            } else if partitions > before {
                let details = vec![Detail::new("partitions", Some(before), Some(partitions))];
                self.add(Action::Change, "topic", name, details, Step::AddPartitions { topic: name.clone(), total });
                self.place(Some(at), None);
            }
        }
        match wanted.replicas {
            Some((at, count)) => self.replicas(now, partitions, usize::from(count.unsigned_abs()), at).await,
            None => Ok(()),
        }
    }

    async fn replicas(&mut self, now: &Topic, partitions: usize, replicas: usize, at: usize) -> Result<(), Failure> {
        // Without a difference, the right to list moves is not needed.
        if now.partitions.iter().all(|partition| partition.replicas.len() == replicas) {
            return Ok(());
        }
        let listing = self.admin.reassignments();
        let Some(moves) = self.list_to_alter(Some(at), "replicas", listing).await? else { return Ok(()) };
        let targets = replicas::targets(now, &moves);
        let Some(before) = targets.iter().map(Vec::len).find(|count| *count != replicas) else { return Ok(()) };
        let topic = now.name.clone();
        let alive = replicas::live_brokers(self.admin).await?.len();
        if replicas > alive {
            let alive = wording::count(alive, "node");
            self.conflict(Some(at), format!("topic {topic} cannot have {replicas} replicas on {alive}"));
        } else if now.partitions.iter().any(|partition| partition.leader < 0) {
            self.conflict(
                Some(at),
                format!("partitions of {topic} have no leader, and cannot move: see `highwater cluster health`"),
            );
        }
        let details = vec![Detail::new("replicas", Some(before), Some(replicas))];
        self.add(Action::Change, "topic", &now.name, details, Step::SetReplicas { topic, partitions, replicas });
        Ok(())
    }
}

/// Whether a topic is in the file or in the cluster.
fn will_exist(topic: &str, wanted: &WantedCluster, existing: &BTreeSet<String>) -> bool {
    wanted.topics.contains_key(topic) || existing.contains(topic)
}

/// Whether a subscription reads a topic, or writes its dead letters to it.
fn uses_topic(subscription: &Subscription, topic: &str) -> bool {
    subscription.topics().contains(&topic) || subscription.setting(SUBSCRIPTION_TOPIC_SETTING) == Some(topic)
}

/// Whether a step gives a subscription or a dead-letter queue a new owner, or removes it.
fn frees(step: &Step, dependent: &Dependent) -> bool {
    let names_topic = |change: &ConfigChange| match change {
        ConfigChange::Set(name, _) | ConfigChange::Unset(name) => name == GROUP_TOPIC_SETTING,
        ConfigChange::Append(..) | ConfigChange::Subtract(..) => false,
    };
    match (dependent.kind, step) {
        (DependentKind::Subscription, Step::SetSubscription { name, .. } | Step::DeleteSubscription(name)) => {
            *name == dependent.name
        }
        (DependentKind::DeadLetterQueue, Step::AlterGroup(group, changes)) => {
            *group == dependent.name && changes.iter().any(names_topic)
        }
        _ => false,
    }
}
