//! What a file says that a cluster should have. Its words for ACLs, quotas and units are those of the other commands.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use highwater_client::admin::{Acl, AclHost, ConfigResource, Permission, QuotaEntity, UserGroups};
use highwater_common::{prefix_limits, quota_limits, units, user_name};
use highwater_protocol::capacity::{MAX_ACLS, check_length};

use super::Prune;
use super::document::{self, Entry, Mistake};
use super::schemas::SubjectTable;
use super::subscriptions::WantedSubscription;
use crate::{acl, password, quota};

/// The desired state of a cluster, parsed from an `apply` file. Each `usize` is the byte offset of the item in the
/// file.
#[derive(Default)]
pub(super) struct WantedCluster {
    /// The settings of all brokers, and of single ones.
    pub(super) brokers: Vec<(ConfigResource, usize, Settings)>,
    pub(super) topics: BTreeMap<String, WantedTopic>,
    pub(super) users: BTreeMap<String, (usize, Option<Password>)>,
    pub(super) user_groups: UserGroups,
    pub(super) acls: BTreeMap<Acl, usize>,
    pub(super) quotas: BTreeMap<QuotaEntity, (usize, BTreeMap<String, f64>)>,
    /// The limits for each name prefix, with the byte offset of their table in the file.
    pub(super) limits: BTreeMap<String, (usize, Settings)>,
    pub(super) groups: BTreeMap<String, (usize, Settings)>,
    pub(super) subscriptions: BTreeMap<String, WantedSubscription>,
    pub(super) schemas: Vec<SubjectTable>,
}

/// Values by name, with their units converted.
pub(super) type Settings = BTreeMap<String, (usize, String)>;

/// A topic as the `apply` file declares it. A field that is `None` is left unchanged in an existing topic, and gets the
/// cluster's default in a new one.
pub(super) struct WantedTopic {
    pub(super) at: usize,
    pub(super) partitions: Option<(usize, i32)>,
    pub(super) replicas: Option<(usize, i16)>,
    pub(super) settings: Settings,
}

/// Where a password, a secret or the value of a header comes from.
pub(super) struct Password {
    kind: SecretKind,
    source: SecretSource,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SecretKind {
    /// The password of a user.
    Password,
    /// The secret with which a subscription signs its requests.
    Signing,
    /// The value of a subscription's header, or its secret URL.
    Header,
}

impl SecretKind {
    /// Returns the prefix of the TOML keys for this kind of secret, such as `password` in `password_env` and
    /// `password_file`.
    fn noun(self) -> &'static str {
        match self {
            Self::Password => "password",
            Self::Signing => "secret",
            Self::Header => "value",
        }
    }
}

enum SecretSource {
    Variable(String),
    File(PathBuf),
}

impl WantedCluster {
    /// Parses a file. It must have the table of each kind that is pruned, so that the wrong file does not delete everything.
    pub(super) fn parse(text: &str, prune: &[Prune]) -> Result<Self, Mistake> {
        let root = document::parse(text)?;
        let [topics, all, brokers, users, user_groups, acls, quotas, limits, groups, subscriptions, schemas] =
            Entry::root(&root).fields([
                "topics",
                "settings",
                "brokers",
                "users",
                "user_groups",
                "acls",
                "quotas",
                "limits",
                "groups",
                "subscriptions",
                "schemas",
            ])?;

        for (kind, table, empty) in [
            (Prune::Topics, &topics, "[topics]"),
            (Prune::Users, &users, "[users]"),
            (Prune::UserGroups, &user_groups, "[user_groups]"),
            (Prune::Acls, &acls, "acls = []"),
            (Prune::Quotas, &quotas, "[quotas]"),
            (Prune::Limits, &limits, "[limits]"),
            (Prune::Subscriptions, &subscriptions, "[subscriptions]"),
        ] {
            if prune.contains(&kind) && table.is_none() {
                let kind = kind.to_possible_value().expect("none is skipped").get_name().to_owned();
                let text = format!(
                    "--prune {kind} would delete all, because the file names none: write {empty} if you mean that"
                );
                return Err(Mistake { at: None, text });
            }
        }

        let mut wanted = Self::default();
        if let Some(all) = all {
            wanted.brokers.push((ConfigResource::Cluster, all.at, settings(&all)?));
        }
        for_each_entry(brokers, |broker| wanted.add_broker(broker))?;
        for_each_entry(topics, |topic| wanted.add_topic(topic))?;
        for_each_entry(users, |user| wanted.add_user(user))?;
        for_each_entry(user_groups, |group| super::user_groups::parse(group, &mut wanted.user_groups))?;
        for_each_entry(quotas, |quota| wanted.add_quota(quota))?;
        for_each_entry(limits, |prefix| wanted.add_limits(prefix))?;
        for_each_entry(groups, |group| wanted.add_group(group))?;
        for_each_entry(subscriptions, |subscription| wanted.add_subscription(subscription))?;
        for_each_entry(schemas, |subject| SubjectTable::parse(subject).map(|table| wanted.schemas.push(table)))?;
        for rule in acls.iter().flat_map(Entry::elements) {
            wanted.add_acls(&rule)?;
        }
        Ok(wanted)
    }

    fn add_broker(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let id = units::number::<i32>(0)(&entry.key)
            .map_err(|_| entry.mistake("write the id of a node, as in [brokers.2.settings]"))?;
        let [own] = entry.fields(["settings"])?;
        let own = optional_settings(own)?;
        if self.brokers.iter().any(|(other, _, _)| *other == ConfigResource::Broker(id)) {
            return Err(entry.mistake("this node is there twice"));
        }
        self.brokers.push((ConfigResource::Broker(id), entry.at, own));
        Ok(())
    }

    fn add_topic(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let [partitions, replicas, own] = entry.fields(["partitions", "replicas", "settings"])?;
        let topic = WantedTopic {
            at: entry.at,
            partitions: match partitions {
                Some(field) => Some((field.at, field.parsed(units::number(1))?)),
                None => None,
            },
            replicas: match replicas {
                Some(field) => Some((field.at, field.parsed(units::number(1))?)),
                None => None,
            },
            settings: optional_settings(own)?,
        };
        self.topics.insert(entry.key.clone(), topic);
        Ok(())
    }

    fn add_group(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let [own] = entry.fields(["settings"])?;
        self.groups.insert(entry.key.clone(), (entry.at, optional_settings(own)?));
        Ok(())
    }

    fn add_subscription(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        self.subscriptions.insert(entry.key.clone(), WantedSubscription::parse(entry)?);
        Ok(())
    }

    fn add_user(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let name = user_name::parse(&entry.key).map_err(|why| entry.mistake(why))?;
        check_length("the user's name", &name).map_err(|why| Mistake::new(entry.at, why))?;
        if let Some(plain) = entry.entries()?.iter().find(|field| field.key.eq_ignore_ascii_case("password")) {
            return Err(
                plain.mistake("keep it out of this file: name a variable with password_env, or a password_file")
            );
        }
        let password = Password::parse(entry, SecretKind::Password, entry.fields(["password_env", "password_file"])?)?;
        self.users.insert(name, (entry.at, password));
        Ok(())
    }

    fn add_quota(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let entity = quota::entity(entry.key.trim()).map_err(|why| Mistake::new(entry.at, why))?;
        let fields = entry.fields(quota_limits::LIMITS.map(|(own, _)| own))?;

        let mut limits = BTreeMap::new();
        for (field, (own, _)) in fields.into_iter().zip(quota_limits::LIMITS) {
            let Some(field) = field else { continue };
            let (name, value) = field.parsed(|text| quota_limits::parse(&format!("{own}={text}")))?;
            limits.insert(name, value);
        }

        if self.quotas.insert(entity, (entry.at, limits)).is_some() {
            return Err(entry.mistake("this quota is there twice"));
        }
        Ok(())
    }

    fn add_limits(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let prefix = prefix_limits::prefix(&entry.key).map_err(|why| entry.mistake(why))?;
        if self.limits.insert(prefix, (entry.at, super::limits::parse(entry)?)).is_some() {
            return Err(entry.mistake("this prefix is there twice"));
        }
        Ok(())
    }

    fn add_acls(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let [user, allow, deny, on, host] = entry.fields(["user", "allow", "deny", "on", "host"])?;
        let (permission, operations) = match (allow, deny) {
            (Some(operations), None) => (Permission::Allow, operations),
            (None, Some(operations)) => (Permission::Deny, operations),
            _ => return Err(entry.mistake("write either allow or deny, as in allow = \"consume\"")),
        };
        let no_user = || entry.mistake("name a user, as in user = \"billing\", or several in a list");
        let mut users = Vec::new();
        for user in user.ok_or_else(no_user)?.one_or_more()? {
            let name = user.name()?;
            if name.is_empty() {
                return Err(no_user());
            }
            acl::check_user(&name).map_err(|why| user.mistake(why))?;
            users.push(name);
        }

        let resources: Vec<acl::Resource> =
            on.iter().flat_map(Entry::elements).map(|element| element.parsed(str::parse)).collect::<Result<_, _>>()?;
        if resources.is_empty() {
            return Err(entry.mistake("name resources, as in on = [\"topic:orders\", \"group:billing\"]"));
        }
        let hosts: Vec<AclHost> = match host {
            Some(hosts) => hosts.one_or_more()?.iter().map(|host| host.parsed(str::parse)).collect::<Result<_, _>>()?,
            None => vec![AclHost::All],
        };

        let words = operations.joined()?;
        for user in &users {
            for &host in &hosts {
                let acls =
                    acl::rules(permission, user, &words, &resources, host).map_err(|why| operations.mistake(why))?;
                self.acls.extend(acls.into_iter().map(|acl| (acl, entry.at)));
                if self.acls.len() > MAX_ACLS {
                    return Err(entry.mistake(format!("the file makes more than {MAX_ACLS} ACLs, which is the limit")));
                }
            }
        }
        Ok(())
    }
}

/// Visits the entries of a table that the file need not have.
fn for_each_entry(
    table: Option<Entry<'_>>,
    visit: impl FnMut(&Entry<'_>) -> Result<(), Mistake>,
) -> Result<(), Mistake> {
    let Some(table) = table else { return Ok(()) };
    table.entries()?.iter().try_for_each(visit)
}

fn optional_settings(table: Option<Entry<'_>>) -> Result<Settings, Mistake> {
    match table {
        Some(table) => settings(&table),
        None => Ok(Settings::new()),
    }
}

fn settings(table: &Entry<'_>) -> Result<Settings, Mistake> {
    let mut settings = Settings::new();
    for leaf in table.leaves()? {
        let name = leaf.key.trim().to_lowercase();
        let value = units::setting(&name, &leaf.joined()?).map_err(|why| Mistake::new(leaf.at, why))?;
        if settings.insert(name, (leaf.at, value)).is_some() {
            return Err(leaf.mistake("this setting is there twice"));
        }
    }
    Ok(settings)
}

/// Returns a copy of an ACL with its host in canonical (shortest) form, as it would be when parsed from an `apply`
/// file.
pub(super) fn as_in_a_file(acl: &Acl) -> Acl {
    Acl { host: acl.host.parse().map_or_else(|_| acl.host.clone(), |host: AclHost| host.to_string()), ..acl.clone() }
}

impl Password {
    /// Reads the keys `NOUN_env` and `NOUN_file` of a table.
    pub(super) fn parse(
        table: &Entry<'_>,
        kind: SecretKind,
        keys: [Option<Entry<'_>>; 2],
    ) -> Result<Option<Self>, Mistake> {
        let noun = kind.noun();
        let source = match keys {
            [Some(variable), None] => SecretSource::Variable(variable.name()?),
            [None, Some(file)] => SecretSource::File(file.name()?.into()),
            [None, None] => return Ok(None),
            [Some(_), Some(_)] => return Err(table.mistake(format!("write {noun}_env or {noun}_file, not both"))),
        };
        Ok(Some(Self { kind, source }))
    }

    /// Reads the password. A relative path begins at the directory of `file`.
    pub(super) fn read(&self, file: &Path) -> Result<String, String> {
        let password = match &self.source {
            SecretSource::File(path) => {
                let folder = Path::new(".").join(file).with_file_name("");
                password::read(&folder.join(path)).map_err(|failure| failure.to_string())?
            }
            SecretSource::Variable(name) => password::of_variable(name, &format!("{}_env", self.kind.noun()))?,
        };
        // The cluster trims a header or a secret, and takes an empty one for none. The spaces of a password count.
        let counted = if self.kind == SecretKind::Password { password.as_str() } else { password.trim() };
        if counted.is_empty() { Err(format!("the {} is empty", self.kind.noun())) } else { Ok(password) }
    }
}
