//! What the files say that a cluster should have. Their words for ACLs, quotas and units are those of the other commands.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use highwater_client::admin::{Acl, AclHost, ConfigResource, Permission, QuotaEntity, UserGroups};
use highwater_common::{prefix_limits, quota_limits, units, user_name};
use highwater_protocol::capacity::{MAX_ACLS, check_length};

use super::document::{self, Entry, Mistake};
use super::ownership::{self, Claim, Ownership};
use super::schemas::SubjectTable;
use super::settings::{self, Settings};
use super::sources::{SourceFile, Sources};
use super::subscriptions::WantedSubscription;
use super::{Prune, limits, user_groups};
use crate::{acl, password, quota};

/// The desired state of a cluster, parsed from the files of `apply`. Each `usize` is the place of the item in
/// [`Sources`].
#[derive(Default)]
pub(super) struct WantedCluster {
    pub(super) ownership: Ownership,
    /// The settings of all brokers, and of single ones.
    pub(super) brokers: Vec<(ConfigResource, usize, Settings)>,
    pub(super) topics: BTreeMap<String, WantedTopic>,
    pub(super) users: BTreeMap<String, (usize, Option<Password>)>,
    pub(super) user_groups: UserGroups,
    pub(super) acls: BTreeMap<Acl, usize>,
    pub(super) quotas: BTreeMap<QuotaEntity, (usize, BTreeMap<String, f64>)>,
    /// The limits for each name prefix, with the place of their table.
    pub(super) limits: BTreeMap<String, (usize, Settings)>,
    pub(super) groups: BTreeMap<String, (usize, Settings)>,
    pub(super) subscriptions: BTreeMap<String, WantedSubscription>,
    pub(super) schemas: Vec<SubjectTable>,
}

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

/// Adds one file after the other to a [`WantedCluster`].
struct FileParser<'a> {
    sources: &'a Sources,
    wanted: WantedCluster,
    /// The prefixes of the current file. The list is empty if it declares none.
    prefixes: Vec<String>,
    /// The place of everything that the files have declared so far, by kind and name.
    declared: BTreeMap<(&'static str, String), usize>,
}

impl WantedCluster {
    /// Parses all files, and finds out what they let `prune` delete.
    pub(super) fn parse(sources: &Sources, prune: &[Prune]) -> Result<Self, Mistake> {
        let mut parser =
            FileParser { sources, wanted: Self::default(), prefixes: Vec::new(), declared: BTreeMap::new() };
        let mut claims = Vec::new();
        for file in sources.files() {
            claims.push(parser.add_file(file)?);
        }
        Ok(Self { ownership: Ownership::new(&claims, prune)?, ..parser.wanted })
    }
}

impl FileParser<'_> {
    fn add_file(&mut self, file: &SourceFile) -> Result<Claim, Mistake> {
        let root = document::parse(&file.text, file.start)?;
        let [prefix, topics, all, brokers, users, user_groups, acls, quotas, limits, groups, subscriptions, schemas] =
            Entry::root(&root, file.start).fields([
                "prefix",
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
        self.prefixes = prefix.as_ref().map(ownership::parse_prefixes).transpose()?.unwrap_or_default();

        let mut tables = Vec::new();
        for (kind, table) in [
            (Prune::Topics, &topics),
            (Prune::Users, &users),
            (Prune::UserGroups, &user_groups),
            (Prune::Acls, &acls),
            (Prune::Quotas, &quotas),
            (Prune::Limits, &limits),
            (Prune::Subscriptions, &subscriptions),
        ] {
            if table.is_some() {
                tables.push(kind);
            }
        }

        if let Some(all) = all {
            self.declare(&all, "table", "settings", "")?;
            self.wanted.brokers.push((ConfigResource::Cluster, all.at, settings::parse(Some(&all))?));
        }
        for_each_entry(brokers, |broker| self.add_broker(broker))?;
        for_each_entry(topics, |topic| self.add_topic(topic))?;
        for_each_entry(users, |user| self.add_user(user))?;
        for_each_entry(user_groups, |group| self.add_user_group(group))?;
        for_each_entry(quotas, |quota| self.add_quota(quota))?;
        for_each_entry(limits, |limits| self.add_limits(limits))?;
        for_each_entry(groups, |group| self.add_group(group))?;
        for_each_entry(subscriptions, |subscription| self.add_subscription(subscription))?;
        for_each_entry(schemas, |subject| self.add_subject(subject))?;
        for rule in acls.iter().flat_map(Entry::elements) {
            self.add_acls(&rule)?;
        }

        let at = prefix.map_or(file.start, |prefix| prefix.at);
        Ok(Claim { at, prefixes: std::mem::take(&mut self.prefixes), tables })
    }

    /// Checks that nothing else has this kind and name, and that the file may declare what `owned_name` owns.
    fn declare(&mut self, entry: &Entry<'_>, kind: &'static str, name: &str, owned_name: &str) -> Result<(), Mistake> {
        if !self.is_inside(owned_name) {
            return Err(entry.mistake(self.outside(&format!("this {kind}"))));
        }
        match self.declared.insert((kind, name.to_owned()), entry.at) {
            Some(first) => Err(entry.mistake(format!("this {kind} is there twice: see {}", self.sources.place(first)))),
            None => Ok(()),
        }
    }

    fn is_inside(&self, name: &str) -> bool {
        self.prefixes.is_empty() || self.prefixes.iter().any(|prefix| name.starts_with(prefix.as_str()))
    }

    /// Returns the message for something that another file owns, and could prune.
    fn outside(&self, what: &str) -> String {
        let prefixes = self.prefixes.join("\" and \"");
        format!(
            "{what} is outside the file's prefix \"{prefixes}\": move it to its owner's file, or to one without a prefix"
        )
    }

    fn add_broker(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let id = units::number::<i32>(0)(&entry.key)
            .map_err(|_| entry.mistake("write the id of a node, as in [brokers.2.settings]"))?;
        self.declare(entry, "node", &id.to_string(), "")?;
        let [own] = entry.fields(["settings"])?;
        self.wanted.brokers.push((ConfigResource::Broker(id), entry.at, settings::parse(own.as_ref())?));
        Ok(())
    }

    fn add_topic(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        // This comes first, because it explains a name with a dot and without quotes.
        let [partitions, replicas, own] = entry.fields(["partitions", "replicas", "settings"])?;
        self.declare(entry, "topic", &entry.key, &entry.key)?;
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
            settings: settings::parse(own.as_ref())?,
        };
        self.wanted.topics.insert(entry.key.clone(), topic);
        Ok(())
    }

    fn add_group(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let [own] = entry.fields(["settings"])?;
        self.declare(entry, "group", &entry.key, &entry.key)?;
        self.wanted.groups.insert(entry.key.clone(), (entry.at, settings::parse(own.as_ref())?));
        Ok(())
    }

    fn add_subscription(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let subscription = WantedSubscription::parse(entry)?;
        self.declare(entry, "subscription", &entry.key, &entry.key)?;
        self.wanted.subscriptions.insert(entry.key.clone(), subscription);
        Ok(())
    }

    fn add_subject(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let table = SubjectTable::parse(entry)?;
        self.declare(entry, "subject", &entry.key, ownership::name_of_subject(&entry.key))?;
        self.wanted.schemas.push(table);
        Ok(())
    }

    fn add_user_group(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let (name, members) = user_groups::parse(entry)?;
        self.declare(entry, "user group", &name, &name)?;
        self.wanted.user_groups.insert(name, members);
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
        self.declare(entry, "user", &name, &name)?;
        self.wanted.users.insert(name, (entry.at, password));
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

        self.declare(entry, "quota", &quota::entity_text(&entity), ownership::name_of_quota(&entity))?;
        self.wanted.quotas.insert(entity, (entry.at, limits));
        Ok(())
    }

    fn add_limits(&mut self, entry: &Entry<'_>) -> Result<(), Mistake> {
        let prefix = prefix_limits::prefix(&entry.key).map_err(|why| entry.mistake(why))?;
        let values = limits::parse(entry)?;
        self.declare(entry, "prefix", &prefix, &prefix)?;
        self.wanted.limits.insert(prefix, (entry.at, values));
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
                if let Some(other) = acls.iter().find(|acl| !self.is_inside(ownership::name_of_acl(acl))) {
                    return Err(entry.mistake(self.outside(&acl::Resource::from(other).to_string())));
                }

                self.wanted.acls.extend(acls.into_iter().map(|acl| (acl, entry.at)));
                if self.wanted.acls.len() > MAX_ACLS {
                    return Err(entry.mistake(format!("the files make more than {MAX_ACLS} ACLs, which is the limit")));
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
