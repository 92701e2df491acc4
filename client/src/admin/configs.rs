//! Settings of topics and brokers.

use std::fmt::Display;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreateTopicsRequest};
use highwater_protocol::message::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use highwater_protocol::message::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use highwater_protocol::message::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use highwater_protocol::message::incremental_alter_configs_response::AlterConfigsResourceResponse;

use super::results::in_order;
use super::topics::missing_result;
use super::{Admin, ChangeMode, TIMEOUT_MS};
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// Kafka's id of the BROKER_LOGGER resource type, whose settings are a broker's log levels.
const BROKER_LOGGER: i8 = 8;
/// The source of a setting that has its default value.
const DEFAULT_SOURCE: i8 = 5;

/// A topic or broker with settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigResource {
    /// A topic, by name.
    Topic(String),
    /// A broker, by id.
    Broker(i32),
    /// The cluster-wide default settings of all brokers.
    Cluster,
}

impl ConfigResource {
    fn parts(&self) -> (i8, String) {
        match self {
            Self::Topic(name) => (2, name.clone()),
            Self::Broker(id) => (4, id.to_string()),
            Self::Cluster => (4, String::new()),
        }
    }

    /// Returns this resource's entry in a DescribeConfigs request. It asks for the settings in `keys`, or for all
    /// settings if that is `None`.
    fn to_describe(&self, keys: Option<&[String]>) -> DescribeConfigsResource {
        let (resource_type, resource_name) = self.parts();
        DescribeConfigsResource { resource_type, resource_name, configuration_keys: keys.map(<[String]>::to_vec) }
    }
}

impl Display for ConfigResource {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Topic(name) => write!(formatter, "topic {name}"),
            Self::Broker(id) => write!(formatter, "broker {id}"),
            Self::Cluster => formatter.write_str("the cluster"),
        }
    }
}

/// A setting and its value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigEntry {
    /// The name.
    pub name: String,
    /// The value; `None` if it is secret.
    pub value: Option<String>,
    /// Where the value was set: `topic`, `broker`, `cluster`, `startup`, `default`, …
    pub source: &'static str,
    /// Whether this is the default value.
    pub is_default: bool,
    /// Whether a change needs a restart of the broker.
    pub is_read_only: bool,
    /// Whether the value is secret.
    pub is_sensitive: bool,
    /// The broker's documentation of the setting, if it sent one.
    pub documentation: Option<String>,
}

/// A change of one setting. The first string is its name.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(admin: Admin) -> Result<()> {
/// let changes = [
///     ConfigChange::Append("cleanup.policy".to_owned(), "compact".to_owned()),
///     ConfigChange::Unset("retention.ms".to_owned()),
/// ];
/// admin.alter_configs(&ConfigResource::Topic("customers".to_owned()), &changes, false).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigChange {
    /// Set a value.
    Set(String, String),
    /// Reset to the default.
    Unset(String),
    /// Add an element to a list.
    Append(String, String),
    /// Remove an element from a list.
    Subtract(String, String),
}

impl ConfigChange {
    pub(super) fn alterable(&self) -> AlterableConfig {
        let (config_operation, name, value) = match self {
            Self::Set(name, value) => (0, name, Some(value.clone())),
            Self::Unset(name) => (1, name, None),
            Self::Append(name, value) => (2, name, Some(value.clone())),
            Self::Subtract(name, value) => (3, name, Some(value.clone())),
        };
        AlterableConfig { name: name.clone(), config_operation, value }
    }
}

/// The changes of one topic's settings, for [`Admin::alter_topic_configs`].
#[derive(Clone, Copy, Debug)]
pub struct TopicConfigChanges<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// The changes. The topic gets all of them or none.
    pub changes: &'a [ConfigChange],
}

impl Admin {
    /// Returns all settings of a topic or broker, or only those in `keys`.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let topic = ConfigResource::Topic("orders".to_owned());
    /// for entry in admin.describe_configs(&topic, Some(&["retention.ms".to_owned()]), false).await? {
    ///     println!("{}: {:?}", entry.name, entry.value);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_configs(
        &self,
        resource: &ConfigResource,
        keys: Option<&[String]>,
        documentation: bool,
    ) -> Result<Vec<ConfigEntry>> {
        let request = |version| DescribeConfigsRequest {
            resources: vec![resource.to_describe(keys)],
            include_synonyms: false,
            include_documentation: documentation && version >= 3,
        };
        let response = match resource {
            ConfigResource::Broker(id) => self.client.connection(*id).await?.call_versioned(request).await?,
            _ => self.client.call_any_versioned(request).await?,
        };
        self.entries(resource, response.results.into_iter().next().ok_or_else(missing_result)?)
    }

    /// Returns all settings of each of these topics, with one request.
    pub async fn describe_topic_configs(&self, topics: &[String]) -> Result<Vec<Result<Vec<ConfigEntry>>>> {
        let resources: Vec<ConfigResource> = topics.iter().cloned().map(ConfigResource::Topic).collect();
        let request = DescribeConfigsRequest {
            resources: resources.iter().map(|resource| resource.to_describe(None)).collect(),
            ..DescribeConfigsRequest::default()
        };
        let response = self.client.call_any(&request).await?;

        let results = in_order(topics, response.results, |result| result.resource_name.clone());
        Ok(results.into_iter().zip(&resources).map(|(result, resource)| self.entries(resource, result?)).collect())
    }

    async fn describe_synonyms(
        &self,
        broker: i32,
        resources: &[ConfigResource],
        keys: &[String],
    ) -> Result<Vec<DescribeConfigsResult>> {
        let request = DescribeConfigsRequest {
            resources: resources.iter().map(|resource| resource.to_describe(Some(keys))).collect(),
            include_synonyms: true,
            include_documentation: false,
        };
        let mut response = self.client.call(broker, &request).await?;

        for result in &mut response.results {
            let synonyms: Vec<_> = result.configs.iter().flat_map(|config| config.synonyms.clone()).collect();
            result.configs.extend(synonyms.into_iter().map(|synonym| DescribeConfigsResourceResult {
                name: synonym.name,
                value: synonym.value,
                config_source: synonym.source,
                ..DescribeConfigsResourceResult::default()
            }));
        }
        Ok(response.results)
    }

    pub(super) fn entries(&self, resource: &impl Display, result: DescribeConfigsResult) -> Result<Vec<ConfigEntry>> {
        let checked =
            check_code(result.error_code, || format!("settings of {resource}"), result.error_message.as_deref());
        checked.needs(&self.client, Operation::DescribeConfigs, &result.resource_name)?;
        Ok(result.configs.into_iter().map(config_entry).collect())
    }

    /// Returns the settings that a new topic of this name would have, and creates nothing. The list is empty if this client may
    /// not see them.
    pub async fn settings_of_new_topic(&self, name: &str) -> Result<Vec<ConfigEntry>> {
        let topic =
            CreatableTopic { name: name.to_owned(), num_partitions: 1, replication_factor: 1, ..Default::default() };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, validate_only: true };
        let result = self.client.call_controller(&request).await?.topics.pop().ok_or_else(missing_result)?;
        check_code(result.error_code, || format!("creating topic {name}"), result.error_message.as_deref()).needs(
            &self.client,
            Operation::Create,
            name,
        )?;
        let entries = result.configs.into_iter().flatten().map(|entry| ConfigEntry {
            name: entry.name,
            value: entry.value,
            source: source(entry.config_source),
            is_default: entry.config_source == 5,
            is_read_only: entry.read_only,
            is_sensitive: entry.is_sensitive,
            documentation: None,
        });
        Ok(entries.collect())
    }

    /// Changes settings: all of them, or none if one is invalid. With `dry_run`, only checks them.
    pub async fn alter_configs(
        &self,
        resource: &ConfigResource,
        changes: &[ConfigChange],
        dry_run: bool,
    ) -> Result<()> {
        let (resource_type, resource_name) = resource.parts();
        let configs = changes.iter().map(ConfigChange::alterable).collect();
        let wanted = AlterConfigsResource { resource_type, resource_name, configs };
        let request = IncrementalAlterConfigsRequest { resources: vec![wanted], validate_only: dry_run };
        let response = match resource {
            ConfigResource::Broker(id) => self.client.call(*id, &request).await?,
            _ => self.client.call_controller(&request).await?,
        };
        self.altered(resource, &response.responses.into_iter().next().ok_or_else(missing_result)?)
    }

    /// Does what [`Admin::alter_configs`] does for several topics with one request, and returns the result of each.
    pub async fn alter_topic_configs(
        &self,
        topics: &[TopicConfigChanges<'_>],
        mode: ChangeMode,
    ) -> Result<Vec<Result<()>>> {
        let mut resources = Vec::new();
        for TopicConfigChanges { topic: name, changes } in topics {
            let (resource_type, resource_name) = ConfigResource::Topic((*name).to_owned()).parts();
            let configs = changes.iter().map(ConfigChange::alterable).collect();
            resources.push(AlterConfigsResource { resource_type, resource_name, configs });
        }
        let request = IncrementalAlterConfigsRequest { resources, validate_only: mode.is_dry_run() };
        let response = self.client.call_controller(&request).await?;

        let names: Vec<String> = topics.iter().map(|changes| changes.topic.to_owned()).collect();
        let results = in_order(&names, response.responses, |result| result.resource_name.clone());
        let named_results = results.into_iter().zip(names);
        Ok(named_results.map(|(result, name)| self.altered(&ConfigResource::Topic(name), &result?)).collect())
    }

    pub(super) fn altered(&self, resource: &impl Display, result: &AlterConfigsResourceResponse) -> Result<()> {
        check_code(result.error_code, || format!("changing settings of {resource}"), result.error_message.as_deref())
            .needs(&self.client, Operation::AlterConfigs, &result.resource_name)
    }

    /// Sets the level of a broker's log until it restarts, such as `DEBUG`. With `None`, Highwater returns to its configured level.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// admin.set_log_level(1, Some("DEBUG"), false).await?;
    /// // Reproduce the problem, then return to the configured level.
    /// admin.set_log_level(1, None, false).await?;
    /// # Ok(()) }
    /// ```
    pub async fn set_log_level(&self, broker: i32, level: Option<&str>, dry_run: bool) -> Result<()> {
        let root = "root".to_owned();
        let change = match level {
            Some(level) => ConfigChange::Set(root, level.to_uppercase()),
            None => ConfigChange::Unset(root),
        };
        let resource_name = broker.to_string();
        let configs = vec![change.alterable()];
        let resources = vec![AlterConfigsResource { resource_type: BROKER_LOGGER, resource_name, configs }];
        let response =
            self.client.call(broker, &IncrementalAlterConfigsRequest { resources, validate_only: dry_run }).await?;
        let result = response.responses.into_iter().next().ok_or_else(missing_result)?;
        let checked = check_code(
            result.error_code,
            || format!("changing the log level of broker {broker}"),
            result.error_message.as_deref(),
        );
        checked.needs(&self.client, Operation::AlterConfigs, "")
    }
}

/// Internal methods of [`Admin`] that list the sources of settings.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait AdminSynonymsExt {
    /// Returns the settings in `keys` for each topic, as one broker sees them. Each list has the effective values
    /// first, followed by their synonyms: the value from each config source, in order of precedence and under the name
    /// that the source uses.
    async fn describe_topic_synonyms(
        &self,
        broker: i32,
        topics: &[String],
        keys: &[String],
    ) -> Result<Vec<Result<Vec<ConfigEntry>>>>;

    /// Returns some settings of a broker, in the form of [`Self::describe_topic_synonyms`].
    async fn describe_broker_synonyms(&self, broker: i32, keys: &[String]) -> Result<Vec<ConfigEntry>>;
}

impl AdminSynonymsExt for Admin {
    async fn describe_topic_synonyms(
        &self,
        broker: i32,
        topics: &[String],
        keys: &[String],
    ) -> Result<Vec<Result<Vec<ConfigEntry>>>> {
        let resources: Vec<ConfigResource> = topics.iter().cloned().map(ConfigResource::Topic).collect();
        let results = self.describe_synonyms(broker, &resources, keys).await?;
        let results = in_order(topics, results, |result| result.resource_name.clone());
        Ok(results.into_iter().zip(&resources).map(|(result, resource)| self.entries(resource, result?)).collect())
    }

    async fn describe_broker_synonyms(&self, broker: i32, keys: &[String]) -> Result<Vec<ConfigEntry>> {
        let resources = [ConfigResource::Broker(broker)];
        let results = self.describe_synonyms(broker, &resources, keys).await?;
        self.entries(&resources[0], results.into_iter().next().ok_or_else(missing_result)?)
    }
}

fn config_entry(entry: DescribeConfigsResourceResult) -> ConfigEntry {
    ConfigEntry {
        name: entry.name,
        value: entry.value,
        source: source(entry.config_source),
        is_default: entry.config_source == DEFAULT_SOURCE || entry.is_default,
        is_read_only: entry.read_only,
        is_sensitive: entry.is_sensitive,
        documentation: entry.documentation,
    }
}

fn source(number: i8) -> &'static str {
    match number {
        1 => "topic",
        2 => "broker",
        3 => "cluster",
        4 => "startup",
        DEFAULT_SOURCE => "default",
        6 => "broker logger",
        8 => "group",
        _ => "unknown",
    }
}
