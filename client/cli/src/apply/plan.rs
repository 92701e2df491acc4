//! Compares a file with a cluster. It asks only about the kinds of things that the file has or that are pruned, so that a user
//! with rights to some topics can apply a file with these topics.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{AclFilter, Admin, ConfigChange, ConfigEntry, ConfigResource, NewTopic, Subscription};
use highwater_client::internal::{ClientBuilderExt, suggestion};
use highwater_client::{ErrorCode, Topic};
use highwater_common::dead_letters::SUBSCRIPTION_TOPIC_SETTING;
use highwater_common::{quota_limits, wording};

use super::change::{Action, ClusterChange, Detail, Step};
use super::document::Mistake;
use super::file::{Settings, WantedCluster, WantedTopic, as_in_a_file};
use super::together::{self, Totals};
use super::{ApplyArguments, Prune, limits, replicas, requests, subscriptions, user_groups};
use crate::failure::Failure;
use crate::{acl, output, quota};

/// The result of comparing an `apply` file with the cluster. No change may be applied if `mistakes` is not empty.
#[derive(Default)]
pub(super) struct Plan {
    /// The changes, in the order in which they are shown.
    pub(super) changes: Vec<ClusterChange>,
    pub(super) mistakes: Vec<Mistake>,
}

struct ClusterComparison<'a> {
    admin: &'a Admin,
    arguments: &'a ApplyArguments,
    plan: Plan,
    /// The location in the file of each change that the cluster can validate, keyed by the change's index in the plan.
    places: BTreeMap<usize, PlaceInFile<'a>>,
    /// The settings that topics have, once they are known.
    topic_settings: Vec<ConfigEntry>,
    totals: Totals,
    /// The positions of the changes whose topics all exist, or will once the file is applied.
    topics_will_exist: BTreeSet<usize>,
}

/// The location of a change in the `apply` file, for error messages.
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
            Some((_, (at, _))) => Some(*at),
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

/// Returns the changes that make the cluster as the file says.
pub(super) async fn compare(
    admin: &Admin,
    wanted: &WantedCluster,
    arguments: &ApplyArguments,
) -> Result<Plan, Failure> {
    let mut comparison = ClusterComparison {
        admin,
        arguments,
        plan: Plan::default(),
        places: BTreeMap::new(),
        topic_settings: Vec::new(),
        totals: Totals::default(),
        topics_will_exist: BTreeSet::new(),
    };
    comparison.limits(wanted).await?;
    comparison.users(wanted).await?;
    user_groups::compare(admin, &wanted.user_groups, comparison.prunes(Prune::UserGroups), &mut comparison.plan)
        .await?;
    comparison.acls(wanted).await?;
    comparison.quotas(wanted).await?;
    comparison.brokers(wanted).await?;
    comparison.topics(wanted).await?;
    comparison.groups(wanted).await?;
    comparison.subscriptions(wanted).await?;
    comparison.check().await?;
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

/// Returns the settings that are set for a topic, a broker or all brokers, and not inherited.
pub(super) fn own_settings(resource: &ConfigResource, entries: &[ConfigEntry]) -> BTreeMap<String, String> {
    let source = match resource {
        ConfigResource::Topic(_) => "topic",
        ConfigResource::Broker(_) => "broker",
        ConfigResource::Cluster => "cluster",
    };
    settings_from(source, entries)
}

/// Returns the settings that have this source.
pub(super) fn settings_from(source: &str, entries: &[ConfigEntry]) -> BTreeMap<String, String> {
    let own = entries.iter().filter(|entry| entry.source == source);
    own.filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?))).collect()
}

impl<'a> ClusterComparison<'a> {
    fn prunes(&self, kind: Prune) -> bool {
        self.arguments.prune.contains(&kind)
    }

    fn reject(&mut self, at: Option<usize>, text: String) {
        self.plan.mistakes.push(Mistake { at, text });
    }

    /// Adds a change to the plan, without recording its location in the file.
    fn add(&mut self, action: Action, kind: &'static str, name: &str, details: Vec<Detail>, step: Step) {
        self.plan.changes.push(ClusterChange { action, kind, name: name.to_owned(), details, step });
    }

    /// Records the location in the file of the change that was added last.
    fn place(&mut self, at: Option<usize>, settings: Option<&'a Settings>) {
        self.places.insert(self.plan.changes.len() - 1, PlaceInFile { at, settings });
    }

    /// Asks the cluster to validate the planned changes, and adds each rejection to the plan's mistakes.
    async fn check(&mut self) -> Result<(), Failure> {
        for batch in requests::batches(&self.plan.changes) {
            for (position, result) in batch.positions.iter().zip(batch.check(self.admin).await?) {
                let Err(error) = result else { continue };
                if error.code() == Some(ErrorCode::UnknownTopicOrPartition) && self.topics_will_exist.contains(position)
                {
                    continue;
                }
                if error.code() == Some(ErrorCode::PolicyViolation)
                    && limits::depends_on_new_limits(&self.plan.changes[*position], &self.plan.changes)
                {
                    continue;
                }
                let text = error.to_string();
                let place = self.places.get(position).copied().unwrap_or_default();
                let at = place.of_rejection(&text);
                self.plan.mistakes.push(Mistake { at, text });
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

    async fn users(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.users.is_empty() && !self.prunes(Prune::Users) {
            return Ok(());
        }
        let existing: BTreeSet<String> = self.admin.list_users().await?.into_iter().map(|user| user.name).collect();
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
                self.reject(Some(*at), format!("user {user}: a new user needs password_env or password_file"));
                continue;
            };
            match password.read(&self.arguments.file) {
                Ok(password) => {
                    self.add(action, "user", user, details, Step::SetPassword { user: user.clone(), password })
                }
                Err(why) => self.reject(Some(*at), format!("user {user}: {why}")),
            }
        }

        if self.prunes(Prune::Users) {
            self.prune_users(wanted, &existing)?;
        }
        Ok(())
    }

    fn prune_users(&mut self, wanted: &WantedCluster, existing: &BTreeSet<String>) -> Result<(), Failure> {
        let prober = self.arguments.connect.builder()?.prober()?;
        for user in existing.iter().filter(|user| !wanted.users.contains_key(*user)) {
            if prober.user() == Some(user) {
                let text = format!("--prune would delete {user}, who runs this command: add the user to the file");
                self.reject(None, text);
            }
            self.add(Action::Delete, "user", user, Vec::new(), Step::DeleteUser(user.clone()));
        }
        Ok(())
    }

    async fn acls(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        if wanted.acls.is_empty() && !self.prunes(Prune::Acls) {
            return Ok(());
        }
        let existing = self.admin.list_acls(&AclFilter::default()).await?;
        let meanings: BTreeSet<_> = existing.iter().map(as_in_a_file).collect();
        for new in wanted.acls.keys().filter(|acl| !meanings.contains(acl)) {
            self.totals.acls = self.totals.acls.max(existing.len()) + 1;
            self.add(Action::Create, "acl", &acl::sentence(new), Vec::new(), Step::CreateAcl(new.clone()));
        }

        if self.prunes(Prune::Acls) {
            for old in existing.into_iter().filter(|acl| !wanted.acls.contains_key(&as_in_a_file(acl))) {
                self.add(Action::Delete, "acl", &acl::sentence(&old), Vec::new(), Step::DeleteAcl(old));
            }
        }
        Ok(())
    }

    async fn limits(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        let prunes = self.prunes(Prune::Limits);
        if wanted.limits.is_empty() && !prunes {
            return Ok(());
        }
        let mut existing = limits::existing(self.admin).await?;
        for (prefix, (at, values)) in &wanted.limits {
            let now = existing.remove(prefix).unwrap_or_default();
            if let Some(change) = limits::compare(prefix, &now, values, prunes) {
                self.plan.changes.push(change);
                self.place(Some(*at), Some(values));
            }
        }
        for (prefix, now) in &existing {
            self.plan.changes.extend(limits::compare(prefix, now, &Settings::new(), prunes));
        }
        Ok(())
    }

    async fn quotas(&mut self, wanted: &WantedCluster) -> Result<(), Failure> {
        let prunes = self.prunes(Prune::Quotas);
        if wanted.quotas.is_empty() && !prunes {
            return Ok(());
        }
        let existing: BTreeMap<_, _> =
            self.admin.list_quotas().await?.into_iter().map(|quota| (quota.entity, quota.limits)).collect();
        for entity in wanted.quotas.keys().chain(existing.keys()).collect::<BTreeSet<_>>() {
            let before = existing.get(entity);
            let after = wanted.quotas.get(entity);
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
        let known = self.settings_of_any(&alive).await?;
        for (resource, at, settings) in &wanted.brokers {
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
            if are_known(settings, &known, &mut self.plan.mistakes) {
                let entries = self.admin.describe_configs(resource, None, false).await?;
                let own = own_settings(resource, &entries);
                self.settings(SettingsOwner::Resource(resource.clone()), kind, &name, *at, settings, &own);
            }
        }
        Ok(())
    }

    async fn settings_of_any(&self, brokers: &[i32]) -> Result<Vec<ConfigEntry>, Failure> {
        let mut failure = Failure::error("no node is alive");
        for id in brokers {
            match self.admin.describe_configs(&ConfigResource::Broker(*id), None, false).await {
                Ok(entries) => return Ok(entries),
                Err(error) => failure = error.into(),
            }
        }
        Err(failure)
    }

    fn settings(
        &mut self,
        owner: SettingsOwner,
        kind: &'static str,
        name: &str,
        at: usize,
        wanted: &'a Settings,
        own: &BTreeMap<String, String>,
    ) {
        let mut details = Vec::new();
        let mut changes = Vec::new();
        for (key, (_, to)) in wanted {
            let from = own.get(key);
            if from.is_some_and(|from| is_spelling_of(to, from)) {
                continue;
            }
            details.push(Detail::new(key, from, Some(to)));
            changes.push(ConfigChange::Set(key.clone(), to.clone()));
        }
        if self.prunes(Prune::Settings) {
            for (key, from) in own.iter().filter(|(key, _)| !wanted.contains_key(*key)) {
                details.push(Detail::new(key, Some(from), None));
                changes.push(ConfigChange::Unset(key.clone()));
            }
        }

        if !changes.is_empty() {
            let step = match owner {
                SettingsOwner::Resource(resource) => Step::AlterSettings(resource, changes),
                SettingsOwner::Group => Step::AlterGroup(name.to_owned(), changes),
            };
            self.add(Action::Change, kind, name, details, step);
            self.place(Some(at), Some(wanted));
        }
    }

    async fn groups(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        for (group, (at, settings)) in &wanted.groups {
            let entries = self.admin.describe_group_configs(group).await?;
            if are_known(settings, &entries, &mut self.plan.mistakes) {
                let own = settings_from("group", &entries);
                self.settings(SettingsOwner::Group, "group", group, *at, settings, &own);
            }
        }
        Ok(())
    }

    async fn subscriptions(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        let prunes = self.prunes(Prune::Subscriptions);
        if wanted.subscriptions.is_empty() && !prunes {
            return Ok(());
        }

        let existing = subscriptions::existing(self.admin).await?;
        let topics: BTreeSet<String> = self.admin.list_topics().await?.into_iter().map(|topic| topic.name).collect();
        for (name, subscription) in &wanted.subscriptions {
            let now = existing.iter().find(|candidate| candidate.name == *name);

            if self.prunes(Prune::Topics)
                && let Some(topic) =
                    subscription.topics().find(|topic| topics.contains(*topic) && !wanted.topics.contains_key(*topic))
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

            match subscription.compare(now, self.arguments) {
                Ok(difference) if difference.settings.is_empty() => {}
                Ok(subscriptions::Difference { details, settings }) => {
                    if subscription.topics().all(|topic| will_exist(topic, wanted, &topics)) {
                        self.topics_will_exist.insert(self.plan.changes.len());
                    }
                    let action = if now.is_none() { Action::Create } else { Action::Change };
                    let step = Step::SetSubscription { name: name.clone(), is_new: now.is_none(), settings };
                    self.add(action, "subscription", name, details, step);
                    self.place(Some(subscription.at), Some(&subscription.settings));
                }
                Err(Mistake { at, text }) => self.reject(at, format!("subscription {name}: {text}")),
            }
        }

        if prunes {
            for old in existing.iter().filter(|old| !wanted.subscriptions.contains_key(&old.name)) {
                let step = Step::DeleteSubscription(old.name.clone());
                self.add(Action::Delete, "subscription", &old.name, Vec::new(), step);
            }
        }
        Ok(())
    }

    async fn topics(&mut self, wanted: &'a WantedCluster) -> Result<(), Failure> {
        let existing = self.admin.list_topics().await?;
        let existing: BTreeMap<&String, &Topic> = existing.iter().map(|topic| (&topic.name, topic)).collect();
        self.plan.mistakes.extend(together::collisions(wanted, &existing));
        self.totals.replicas = together::total_replicas(wanted, &existing);

        let mut pruned = Vec::new();
        if self.prunes(Prune::Topics) {
            let unnamed = existing.values().filter(|old| !old.is_internal && !wanted.topics.contains_key(&old.name));
            pruned.extend(unnamed.map(|old| old.name.clone()));
        }

        let mut names = Vec::new();
        for (name, topic) in &wanted.topics {
            if existing.contains_key(name) && (!topic.settings.is_empty() || self.prunes(Prune::Settings)) {
                names.push(name.clone());
            }
        }
        names.extend(pruned.iter().cloned());
        let current = self.current_settings(&names).await?;

        for (name, topic) in &wanted.topics {
            match existing.get(name) {
                Some(now) => self.change_topic(now, current.get(name), topic).await?,
                None => self.create_topic(name, topic).await,
            }
        }

        if !pruned.is_empty() && self.is_deletion_disabled().await {
            self.reject(None, "--prune would delete topics, and the cluster has delete.topic.enable=false".to_owned());
        }
        for name in pruned {
            if current[&name].is_protected {
                self.reject(None, format!("--prune would delete topic {name}, which has delete.protection=true"));
            }
            self.add(Action::Delete, "topic", &name, Vec::new(), Step::DeleteTopic(name.clone()));
        }
        Ok(())
    }

    async fn current_settings(&mut self, topics: &[String]) -> Result<BTreeMap<String, CurrentSettings>, Failure> {
        requests::topic_settings(self.admin, topics, |name, entries| {
            let own = own_settings(&ConfigResource::Topic(name.to_owned()), &entries);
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
        let entries = self.settings_of_any(&ids).await;
        entries.is_ok_and(|entries| has_value(&entries, "delete.topic.enable", "false"))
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
        for (key, (_, value)) in &wanted.settings {
            topic = topic.config(key, value);
            details.push(Detail::new(key, None, Some(value)));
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
            self.settings(owner, "topic", name, wanted.at, &wanted.settings, &current.own);
        }
        if let Some((at, total)) = wanted.partitions {
            let before = partitions;
            partitions = usize::try_from(total).unwrap_or_default();
            if partitions < before {
                let why = "partitions cannot be removed. Copy its records to a new topic instead";
                self.reject(Some(at), format!("topic {name} has {before} partitions, not {total}: {why}"));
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
        let targets = replicas::targets(now, &self.admin.reassignments().await?);
        let Some(before) = targets.iter().map(Vec::len).find(|count| *count != replicas) else { return Ok(()) };
        let topic = now.name.clone();
        let alive = replicas::live_brokers(self.admin).await?.len();
        if replicas > alive {
            let alive = wording::count(alive, "node");
            self.reject(Some(at), format!("topic {topic} cannot have {replicas} replicas on {alive}"));
        } else if now.partitions.iter().any(|partition| partition.leader < 0) {
            self.reject(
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

/// Whether a file's value is one that a broker lists in its canonical spelling, as `True` is `true`.
fn is_spelling_of(written: &str, canonical: &str) -> bool {
    let items: Vec<&str> = written.split(',').map(str::trim).collect();
    written == canonical
        || items.join(",") == canonical
        || canonical.parse::<bool>().is_ok() && written.eq_ignore_ascii_case(canonical)
        || written.parse::<i64>().is_ok_and(|number| number.to_string() == canonical)
}

/// Adds a mistake for each unknown setting, which brokers may accept, and for each secret one, which cannot be compared
/// or shown. Returns true if there was neither.
fn are_known(settings: &Settings, known: &[ConfigEntry], mistakes: &mut Vec<Mistake>) -> bool {
    let before = mistakes.len();
    for (name, (at, _)) in settings {
        match known.iter().find(|entry| entry.name == *name) {
            Some(entry) if entry.is_sensitive => {
                mistakes.push(Mistake::new(*at, format!("{name} is secret: set it in the configuration of each node")));
            }
            Some(_) => {}
            None => {
                let near = suggestion::nearest(name, known.iter().map(|entry| entry.name.as_str()));
                let hint = near.map(|near| format!(": did you mean {near}?")).unwrap_or_default();
                mistakes.push(Mistake::new(*at, format!("unknown setting {name}{hint}")));
            }
        }
    }
    mistakes.len() == before
}

fn has_value(entries: &[ConfigEntry], name: &str, value: &str) -> bool {
    let current = entries.iter().find(|entry| entry.name == name).and_then(|entry| entry.value.as_ref());
    current.is_some_and(|current| current.trim().eq_ignore_ascii_case(value))
}
