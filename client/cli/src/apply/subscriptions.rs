//! Push subscriptions in a file: reading them, comparing them with the cluster's, and printing them.
//!
//! Nodes do not reveal the secret, a secret URL or the values of headers. So a file only says where they come from, and
//! they are set when the cluster lacks them.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{Admin, Subscription};
use highwater_common::subscription::{self, HEADERS, SECRET_URL};

use super::change::Detail;
use super::document::{Entry, Mistake, quoted};
use super::file::{Password, SecretKind};
use super::settings::{Setting, Settings, removal};
use super::sources::Sources;
use super::{ApplyArguments, Prune};
use crate::failure::Failure;

const TOPICS: &str = "topics";
const URL: &str = "url";
const SECRET: &str = "secret";
/// The setting that counts only when a subscription is created.
const START: &str = "start";
/// The settings whose values the cluster stores in lower case.
const WORDS: [&str; 6] = ["isolation", "order", "exhausted", "partial", "format", "as"];
const HIDDEN: &str = "(secret)";

/// A push subscription as the `apply` file declares it.
pub(super) struct WantedSubscription {
    pub(super) at: usize,
    /// The subscription's settings, including its topics, and its URL unless that is secret.
    pub(super) settings: Settings,
    /// The signing secret, a secret URL and the headers, by setting name. An entry without a source (`None`) must
    /// already be set in the cluster.
    secrets: BTreeMap<String, (usize, Option<Password>)>,
}

/// The differences between a subscription in the file and in the cluster. It is not `Debug`, because it may hold
/// secrets.
#[derive(Default)]
pub(super) struct Difference {
    pub(super) details: Vec<Detail>,
    /// The settings to change. A value of `None` removes the setting.
    pub(super) settings: Vec<(String, Option<String>)>,
}

/// Returns the subscriptions of a cluster. Apache Kafka and older releases have none.
pub(super) async fn existing(admin: &Admin) -> Result<Vec<Subscription>, Failure> {
    match admin.list_subscriptions().await {
        Err(error) if subscription::is_absent(&error) => Ok(Vec::new()),
        listed => Ok(listed?),
    }
}

impl WantedSubscription {
    pub(super) fn parse(entry: &Entry<'_>) -> Result<Self, Mistake> {
        if let Some(plain) = entry.entries()?.iter().find(|field| field.key.eq_ignore_ascii_case(SECRET)) {
            return Err(plain.mistake("keep it out of this file: name a variable with secret_env, or a secret_file"));
        }
        let [topics, url, own, variable, file, headers] =
            entry.fields([TOPICS, URL, "settings", "secret_env", "secret_file", "headers"])?;
        let (Some(topics), Some(url)) = (topics, url) else {
            return Err(entry.mistake("a subscription needs topics and a url"));
        };

        let mut settings = own.as_ref().map(settings).transpose()?.unwrap_or_default();
        let names = topics.one_or_more()?.iter().map(Entry::name).collect::<Result<Vec<_>, _>>()?;
        let names: BTreeSet<&str> = names.iter().flat_map(|names| names.split(',')).map(str::trim).collect();
        settings.insert(TOPICS.to_owned(), Setting::verbatim(topics.at, Vec::from_iter(names).join(",")));

        let mut secrets = BTreeMap::new();
        if url.is_table() {
            let source = Password::parse(&url, SecretKind::Header, url.fields(["value_env", "value_file"])?)?;
            secrets.insert(SECRET_URL.to_owned(), (url.at, source));
        } else {
            settings.insert(URL.to_owned(), Setting::verbatim(url.at, url.name()?));
        }
        if let Some(source) = Password::parse(entry, SecretKind::Signing, [variable, file])? {
            secrets.insert(SECRET.to_owned(), (entry.at, Some(source)));
        }
        for header in headers.as_ref().map(Entry::entries).transpose()?.unwrap_or_default() {
            if !header.is_table() {
                return Err(
                    header.mistake("keep the value out of this file: write { value_env = \"NAME\" }, or value_file")
                );
            }
            let source = Password::parse(&header, SecretKind::Header, header.fields(["value_env", "value_file"])?)?;
            if secrets.insert(format!("{HEADERS}{}", header.key.trim().to_lowercase()), (header.at, source)).is_some() {
                return Err(header.mistake("this header is there twice"));
            }
        }
        Ok(Self { at: entry.at, settings, secrets })
    }

    /// Returns the topics that the subscription reads, and its dead-letter topic.
    pub(super) fn topics(&self) -> impl Iterator<Item = &str> {
        let names = [TOPICS, highwater_common::dead_letters::SUBSCRIPTION_TOPIC_SETTING].into_iter();
        names.filter_map(|name| self.settings.get(name)).flat_map(|names| names.value.split(','))
    }

    /// Returns what to change in a subscription, or what to create it with.
    pub(super) fn compare(
        &self,
        now: Option<&Subscription>,
        sources: &Sources,
        arguments: &ApplyArguments,
    ) -> Result<Difference, Mistake> {
        let mut difference = Difference::default();
        for (name, setting) in self.settings.iter().filter(|(name, _)| now.is_none() || *name != START) {
            let from = now.and_then(|now| now.setting(name));
            if from != Some(setting.value.as_str()) {
                difference.add(setting.detail(name, from), Some(setting.value.clone()));
            }
        }

        let own = now.iter().flat_map(|now| &now.settings).filter(|setting| !setting.is_default);
        let has_secret_url = own.clone().any(|setting| setting.name == SECRET_URL);
        let has_new_url = match self.secrets.get(SECRET_URL) {
            // A secret URL cannot be compared, so each one that is sent counts as new.
            Some((_, source)) => !has_secret_url || (source.is_some() && arguments.reset_passwords),
            None => difference.settings.iter().any(|(name, _)| name == URL),
        };
        if has_secret_url && self.settings.contains_key(URL) {
            difference.add(removal(SECRET_URL, HIDDEN), None);
        }

        for (name, (at, source)) in &self.secrets {
            let exists = own.clone().any(|setting| setting.name == *name);
            let is_kept = exists && (name == SECRET || !has_new_url);
            let value = match source {
                Some(source) if !is_kept || arguments.reset_passwords => source.read(sources.path(*at)),
                _ if is_kept => continue,
                _ if name == SECRET_URL => Err("a new secret url needs value_env or value_file".to_owned()),
                _ => Err("a new header, and each header after a new url, needs value_env or value_file".to_owned()),
            };
            let value = value.map_err(|why| Mistake::new(*at, format!("{name}: {why}")))?;
            difference.add(Detail::new(name, exists.then_some(HIDDEN), Some(HIDDEN)), Some(value));
        }

        for setting in own {
            let is_named = self.settings.contains_key(&setting.name) || self.secrets.contains_key(&setting.name);
            if is_named || [SECRET, START, URL, SECRET_URL].contains(&setting.name.as_str()) {
                continue;
            }
            if arguments.prune.contains(&Prune::Settings) {
                difference.add(removal(&setting.name, setting.value.as_deref().unwrap_or(HIDDEN)), None);
            } else if has_new_url && setting.name.starts_with(HEADERS) {
                let text =
                    format!("a new url would remove {}: name it in the file, or add --prune settings", setting.name);
                return Err(Mistake::new(self.at, text));
            }
        }
        Ok(difference)
    }
}

impl Difference {
    /// Adds a change of the setting that `detail` names.
    fn add(&mut self, detail: Detail, value: Option<String>) {
        self.settings.push((detail.key.clone(), value));
        self.details.push(detail);
    }
}

fn settings(table: &Entry<'_>) -> Result<Settings, Mistake> {
    let mut settings = Settings::new();
    for leaf in table.leaves()? {
        let name = leaf.key.trim().to_lowercase();
        if [TOPICS, URL, SECRET_URL, SECRET].contains(&name.as_str()) || name.starts_with(HEADERS) {
            return Err(leaf.mistake("write topics, url, secret_env and headers beside the settings, not among them"));
        }
        let written = leaf.exact()?;
        let value = subscription::setting(&name, &written).map_err(|why| Mistake::new(leaf.at, why))?;
        if value.is_empty() {
            return Err(
                leaf.mistake("the value is empty: to remove the setting, leave it out and add --prune settings")
            );
        }
        let value = if WORDS.contains(&name.as_str()) { value.to_lowercase() } else { value };
        if settings.insert(name, Setting { at: leaf.at, value, written }).is_some() {
            return Err(leaf.mistake("this setting is there twice"));
        }
    }
    Ok(settings)
}

/// Returns the lines of a subscription's table.
pub(super) fn lines(subscription: &Subscription) -> String {
    let topics: Vec<String> = subscription.topics().into_iter().map(quoted).collect();
    let url = match subscription.setting(URL) {
        Some(url) => quoted(url),
        None => "{} # To create it with this secret URL, add value_env or value_file.".to_owned(),
    };
    let mut lines = format!("topics = [{}]\nurl = {url}\n", topics.join(", "));
    for setting in subscription
        .settings
        .iter()
        .filter(|setting| !setting.is_default && ![TOPICS, URL, SECRET_URL].contains(&setting.name.as_str()))
    {
        lines += &match (&setting.value, setting.name.strip_prefix(HEADERS)) {
            (Some(value), _) => {
                format!("settings.{} = {}\n", quoted(&setting.name), quoted(value))
            }
            (None, Some(header)) => {
                format!("headers.{} = {{}} # To create this header, add value_env or value_file.\n", quoted(header))
            }
            (None, None) => "# To create it with a secret that you know, add secret_env or secret_file.\n".to_owned(),
        };
    }
    lines
}
