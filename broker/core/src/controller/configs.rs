//! AlterConfigs and IncrementalAlterConfigs, for topics, brokers, groups and client metrics.
//!
//! If several things are wrong, the error is the same as Kafka's. The order of the checks is: a duplicate resource or
//! key, a null value, an unknown resource type; then the operation, each value, and all settings together; and last
//! whether the resource exists.

use highwater_protocol::capacity::check_length;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::incremental_alter_configs_response::AlterConfigsResourceResponse as IncrementalResponse;
use highwater_protocol::message::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::change::Change;
use super::errors::error_fields;
use super::image::{Image, NO_NODE, ResourceType};
use super::item_budget::ItemBudget;
use super::subscriptions::LETTER_OWNER;
use super::topics::{check_topic_name, duplicates};
use super::{prefix_limits, tiering};
use crate::config::declared::group::{LETTER_TOPIC, SHARE_ORDER};
use crate::config::declared::share_coordinator::LETTER_TOPIC_PREFIX;
use crate::config::declared::topic::{CLEANUP_POLICY, DELIVERY_DELAY_ENABLE};
use crate::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use crate::config::describe::{BrokerSettings, ResourceSettings};
use crate::config::share::DeliveryOrder;
use crate::config::topic::{CleanupPolicy, check_together};
use crate::config::{ConfigDef, ConfigType, Settings, live};
use crate::rejection::Rejection;

/// Length limit of a value.
const VALUE_BYTES: usize = 32_767;
/// A value up to this length is accepted even without free memory, because changing a setting may be what ends the
/// shortage.
const SMALL_VALUE_BYTES: usize = 256;
/// Maximum number of groups with settings of their own. Settings can be stored for a group that does not exist.
const MAX_CONFIGURED_GROUPS: usize = 100_000;
/// Most subscriptions to client metrics.
const MAX_SUBSCRIPTIONS: usize = 1000;
/// Maximum number of settings of one resource. Only brokers can reach it, because they accept unknown names.
const MAX_SETTINGS: usize = 1000;

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// The changes of one resource in a request.
struct ResourceUpdate<'a> {
    kind: i8,
    resource: &'a str,
    operations: Vec<ConfigOperation<'a>>,
}

/// The change of one setting.
struct ConfigOperation<'a> {
    name: &'a str,
    operation: i8,
    value: Option<&'a str>,
}

/// What an update does with the existing settings that it does not name.
#[derive(Clone, Copy)]
enum Unnamed {
    Kept,
    Removed,
}

/// The limits on resources that exist only because they have settings, and on the memory of long values.
struct SettingBudgets {
    groups: ItemBudget,
    subscriptions: ItemBudget,
    /// The memory that long values may still take.
    free_bytes: usize,
}

impl SettingBudgets {
    fn of(image: &Image) -> Self {
        let groups = image.configured_count(ResourceType::Group);
        let subscriptions = image.configured_count(ResourceType::ClientMetrics);
        Self {
            groups: ItemBudget::new(groups, MAX_CONFIGURED_GROUPS, "groups with settings"),
            subscriptions: ItemBudget::new(subscriptions, MAX_SUBSCRIPTIONS, "subscriptions to client metrics"),
            free_bytes: usize::MAX,
        }
    }

    fn within_memory(self, free_bytes: usize) -> Self {
        Self { groups: self.groups.within_memory(free_bytes), free_bytes, ..self }
    }

    /// Deducts the growth of a resource's long values from the free memory, or rejects the update if there is not
    /// enough.
    fn take_value_bytes(&mut self, now: &Settings, after: &Settings) -> Result<(), Rejection> {
        let mut added_bytes = 0;
        for (name, value) in after.iter().filter(|(_, value)| value.len() > SMALL_VALUE_BYTES) {
            added_bytes += value.len().saturating_sub(now.get(name).map_or(0, String::len));
        }

        let Some(left_bytes) = self.free_bytes.checked_sub(added_bytes) else {
            let message = format!(
                "a node lacks the memory for {added_bytes} more bytes of settings: see `highwater cluster health`"
            );
            return Err(Rejection::new(ErrorCode::PolicyViolation, message));
        };
        self.free_bytes = left_bytes;
        Ok(())
    }

    /// Checks the settings that a resource gets in addition to those that it has `now`, and counts a new resource
    /// against its limit.
    fn take(&mut self, kind: ResourceType, resource: &str, now: &Settings, after: &Settings) -> Result<(), Rejection> {
        let added: Vec<&String> = after.keys().filter(|name| !now.contains_key(*name)).collect();
        if added.is_empty() {
            return Ok(());
        }

        check_length("the name of the resource", resource).map_err(invalid_request)?;
        for name in added {
            check_length("the name of a setting", name).map_err(invalid_request)?;
        }
        if after.len() > MAX_SETTINGS {
            let message = format!("this makes {} settings, and the limit is {MAX_SETTINGS}: remove some", after.len());
            return Err(Rejection::new(ErrorCode::PolicyViolation, message));
        }

        match (kind, resource.parse::<i32>()) {
            // No broker would read them.
            (ResourceType::Broker, Ok(id)) if id.to_string() != resource => {
                Err(invalid_request(format!("write the broker's id as {id}, not as {resource}")))
            }
            (ResourceType::Group, _) if now.is_empty() => self.groups.take(),
            (ResourceType::ClientMetrics, _) if now.is_empty() => self.subscriptions.take(),
            _ => Ok(()),
        }
    }
}

/// AlterConfigs: removes all settings that the request does not name.
pub(super) fn alter(
    image: &Image,
    request: &AlterConfigsRequest,
    fixed: &Settings,
    free_bytes: usize,
) -> (Vec<Change>, AlterConfigsResponse) {
    let repeated =
        duplicates(request.resources.iter().map(|resource| (resource.resource_type, resource.resource_name.as_str())));
    let mut changes = Vec::new();
    let mut responses = Vec::new();
    let mut budgets = SettingBudgets::of(image).within_memory(free_bytes);
    for resource in &request.resources {
        let mut operations = Vec::new();
        for config in &resource.configs {
            operations.push(ConfigOperation { name: &config.name, operation: SET, value: config.value.as_deref() });
        }
        let update = ResourceUpdate { kind: resource.resource_type, resource: &resource.resource_name, operations };

        let is_repeated = repeated.contains(&(update.kind, update.resource));
        let verdict = config_changes(image, fixed, &update, is_repeated, &mut budgets, Unnamed::Removed);

        let mut response = AlterConfigsResourceResponse {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..AlterConfigsResourceResponse::default()
        };
        (response.error_code, response.error_message) = collect_changes(verdict, request.validate_only, &mut changes);
        responses.push(response);
    }
    (changes, AlterConfigsResponse { responses, ..AlterConfigsResponse::default() })
}

/// IncrementalAlterConfigs: changes only the settings that the request names.
pub(super) fn incremental_alter(
    image: &Image,
    request: &IncrementalAlterConfigsRequest,
    fixed: &Settings,
    free_bytes: usize,
) -> (Vec<Change>, IncrementalAlterConfigsResponse) {
    let repeated =
        duplicates(request.resources.iter().map(|resource| (resource.resource_type, resource.resource_name.as_str())));
    let mut changes = Vec::new();
    let mut responses = Vec::new();
    let mut budgets = SettingBudgets::of(image).within_memory(free_bytes);
    for resource in &request.resources {
        let mut operations = Vec::new();
        for config in &resource.configs {
            let value = config.value.as_deref();
            operations.push(ConfigOperation { name: &config.name, operation: config.config_operation, value });
        }
        let update = ResourceUpdate { kind: resource.resource_type, resource: &resource.resource_name, operations };

        let is_repeated = repeated.contains(&(update.kind, update.resource));
        let verdict = config_changes(image, fixed, &update, is_repeated, &mut budgets, Unnamed::Kept);

        let mut response = IncrementalResponse {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..IncrementalResponse::default()
        };
        (response.error_code, response.error_message) = collect_changes(verdict, request.validate_only, &mut changes);
        responses.push(response);
    }
    let response = IncrementalAlterConfigsResponse { responses, ..IncrementalAlterConfigsResponse::default() };
    (changes, response)
}

/// Returns the changes that give one setting of a resource a value.
pub(super) fn set(
    image: &Image,
    fixed: &Settings,
    (kind, resource): (ResourceType, &str),
    name: &str,
    value: &str,
) -> Result<Vec<Change>, Rejection> {
    let operations = vec![ConfigOperation { name, operation: SET, value: Some(value) }];
    let update = ResourceUpdate { kind: kind.number(), resource, operations };
    config_changes(image, fixed, &update, false, &mut SettingBudgets::of(image), Unnamed::Kept)
}

/// Returns the changes that replace all of a topic's settings with `settings`.
pub(super) fn replace_of_topic(
    image: &Image,
    fixed: &Settings,
    topic: &str,
    settings: &Settings,
) -> Result<Vec<Change>, Rejection> {
    let operations = settings.iter().map(|(name, value)| ConfigOperation { name, operation: SET, value: Some(value) });
    let update =
        ResourceUpdate { kind: ResourceType::Topic.number(), resource: topic, operations: operations.collect() };
    config_changes(image, fixed, &update, false, &mut SettingBudgets::of(image), Unnamed::Removed)
}

fn collect_changes(
    verdict: Result<Vec<Change>, Rejection>,
    validate_only: bool,
    changes: &mut Vec<Change>,
) -> (i16, Option<String>) {
    match verdict {
        Ok(_) if validate_only => (0, None),
        Ok(mut all) => {
            changes.append(&mut all);
            (0, None)
        }
        Err(rejection) => error_fields(rejection),
    }
}

/// Returns the changes for one resource.
fn config_changes(
    image: &Image,
    fixed: &Settings,
    update: &ResourceUpdate<'_>,
    is_repeated: bool,
    budgets: &mut SettingBudgets,
    unnamed: Unnamed,
) -> Result<Vec<Change>, Rejection> {
    let kind = check_update(update, is_repeated)?;

    let now = image.settings(kind, update.resource);
    let broker = image.broker_settings(NO_NODE, fixed);
    let mut after = match unnamed {
        Unnamed::Kept => now.clone(),
        Unnamed::Removed => Settings::new(),
    };
    for edit in &update.operations {
        match new_value(kind, now, edit, &broker)? {
            Some(value) => after.insert(edit.name.to_owned(), value),
            None => after.remove(edit.name),
        };
    }

    if kind == ResourceType::Group && LETTER_TOPIC.is_set(now) && !LETTER_TOPIC.is_set(&after) {
        after.remove(LETTER_OWNER);
    }
    if kind == ResourceType::Group {
        check_order(image, &after)?;
    }
    if kind == ResourceType::Topic {
        check_together(&after).map_err(|reason| Rejection::new(ErrorCode::InvalidConfig, reason))?;
        check_delay(image, &after, fixed)?;
        tiering::check_topic(image, now, &after, fixed)?;
        prefix_limits::check_settings(image, update.resource, Some(now), &after, fixed)?;
    }
    if kind == ResourceType::Broker {
        tiering::check_nodes(image, update.resource, now, &after, fixed)?;
        if default_policy(now) != default_policy(&after) {
            check_default_policy(image, &after)?;
        }
    }
    check_existence(image, kind, update.resource)?;
    budgets.take_value_bytes(now, &after)?;
    budgets.take(kind, update.resource, now, &after)?;

    let mut changes = Vec::new();
    for name in now.keys() {
        if !after.contains_key(name) {
            changes.push(Change::set(kind, update.resource, name, None));
        }
    }
    for (name, value) in &after {
        if now.get(name) != Some(value) {
            changes.push(Change::set(kind, update.resource, name, Some(value.clone())));
        }
    }
    Ok(changes)
}

fn invalid_request(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message)
}

/// Checks the parts of an update that do not depend on the image, and returns the type of the resource.
fn check_update(update: &ResourceUpdate<'_>, is_repeated: bool) -> Result<ResourceType, Rejection> {
    if is_repeated {
        return Err(invalid_request("Each resource must appear at most once.".to_owned()));
    }
    if !duplicates(update.operations.iter().map(|edit| edit.name)).is_empty() {
        return Err(invalid_request("Error due to duplicate config keys".to_owned()));
    }
    for edit in &update.operations {
        if edit.value.is_none() && edit.operation != DELETE {
            return Err(invalid_request(format!("Null value not supported for : {}", edit.name)));
        }
    }

    let Some(kind) = ResourceType::from_number(update.kind) else {
        return Err(invalid_request(format!("Unknown resource type {}", update.kind)));
    };
    check_resource_name(kind, update.resource).map_err(invalid_request)?;

    let is_for_all_brokers = kind == ResourceType::Broker && update.resource.is_empty();
    if is_for_all_brokers && let Some(edit) = update.operations.iter().find(|edit| edit.name.contains("listener")) {
        return Err(invalid_request(format!("{} can only be set for a single broker", edit.name)));
    }
    Ok(kind)
}

/// Returns the canonical value after SET, DELETE, APPEND or SUBTRACT. DELETE also accepts unknown settings.
fn new_value(
    kind: ResourceType,
    now: &Settings,
    edit: &ConfigOperation<'_>,
    broker: &BrokerSettings<'_>,
) -> Result<Option<String>, Rejection> {
    if edit.operation == DELETE {
        return Ok(None);
    }

    let def = definition(kind, edit.name)?;
    let value = edit.value.unwrap_or_default();
    let result = match edit.operation {
        SET => value.to_owned(),
        APPEND | SUBTRACT if def.is_none_or(|def| def.kind != ConfigType::List) => {
            let what = if edit.operation == APPEND { "APPEND" } else { "SUBTRACT" };
            let message = format!("Can't {what} to key {} because its type is not LIST.", edit.name);
            return Err(Rejection::new(ErrorCode::InvalidConfig, message));
        }
        APPEND | SUBTRACT => {
            let default = def.and_then(|def| def.default);
            let list = now.get(edit.name).map(String::as_str).or(default).unwrap_or_default();
            if edit.operation == APPEND { live::append(list, value) } else { live::subtract(list, value) }
        }
        other => return Err(Rejection::new(ErrorCode::InvalidRequest, format!("Unknown operation type {other}"))),
    };

    if result.len() > VALUE_BYTES {
        let message =
            format!("The configuration value of {} exceeds the maximum value size of {VALUE_BYTES} bytes.", edit.name);
        return Err(Rejection::new(ErrorCode::InvalidConfig, message));
    }
    match def {
        Some(def) => checked_value(kind, def, now, &result, broker).map(Some),
        None => Ok(Some(result)),
    }
}

/// Checks a value, and returns its canonical spelling. As in Kafka, an invalid value is rejected with INVALID_REQUEST
/// for a broker, and with INVALID_CONFIG for other resources.
fn checked_value(
    kind: ResourceType,
    def: &ConfigDef,
    now: &Settings,
    value: &str,
    broker: &BrokerSettings<'_>,
) -> Result<String, Rejection> {
    let code = if kind == ResourceType::Broker { ErrorCode::InvalidRequest } else { ErrorCode::InvalidConfig };
    let reject = |reason: String| Rejection::new(code, reason);
    let value = def.check(value).map_err(reject)?;
    match kind {
        ResourceType::Topic => {}
        ResourceType::Broker => live::check_broker_value(def, now, &value).map_err(reject)?,
        ResourceType::Group if def.name == LETTER_TOPIC.name() => {
            check_dead_letter_topic(&value, broker).map_err(reject)?;
        }
        ResourceType::Group => live::check_group_value(def, &value, broker).map_err(reject)?,
        ResourceType::ClientMetrics => live::check_client_metrics_value(def, &value)?,
    }
    Ok(value)
}

/// Rejects an order of keys for a group while a node of an older release may lead, because it would ignore the setting.
fn check_order(image: &Image, group: &Settings) -> Result<(), Rejection> {
    if SHARE_ORDER.get(group) == DeliveryOrder::None || image.has_ordered_queues() {
        return Ok(());
    }
    let advice = "upgrade all nodes, then run `highwater cluster upgrade finish`";
    Err(Rejection::new(ErrorCode::InvalidConfig, format!("{SHARE_ORDER}=key needs highwater.version 17: {advice}")))
}

/// Rejects delayed delivery in a topic that some broker would compact: a newer record of the same key would silently
/// remove a delayed one.
///
/// This only tells the user of the conflict. The records are protected by `TopicConfig::compacts`, which is false for a
/// topic with delayed delivery, whatever its policy.
pub(super) fn check_delay(image: &Image, topic: &Settings, fixed: &Settings) -> Result<(), Rejection> {
    if !DELIVERY_DELAY_ENABLE.get(topic) {
        return Ok(());
    }

    for node_id in image.brokers.keys() {
        let in_force = ResourceSettings::of_topic(topic, image.broker_settings(*node_id, fixed));
        if CLEANUP_POLICY.get(&in_force).compact {
            let why = "compaction could remove a record before it is due";
            return Err(Rejection::new(
                ErrorCode::InvalidConfig,
                format!("{DELIVERY_DELAY_ENABLE}=true needs cleanup.policy=delete, because {why}"),
            ));
        }
    }
    Ok(())
}

/// Rejects a default that would compact a topic that is tiered or has delayed delivery. As with [`check_delay`], the
/// real guard is `TopicConfig::compacts`.
fn check_default_policy(image: &Image, broker: &Settings) -> Result<(), Rejection> {
    if !default_policy(broker).compact {
        return Ok(());
    }

    for name in image.configured_resources(ResourceType::Topic) {
        let topic = image.settings(ResourceType::Topic, name);
        if CLEANUP_POLICY.is_set(topic) {
            continue;
        }
        let setting = if DELIVERY_DELAY_ENABLE.get(topic) {
            DELIVERY_DELAY_ENABLE
        } else if image.is_tiered(name) {
            REMOTE_STORAGE_ENABLE
        } else {
            continue;
        };
        let message =
            format!("topic {name} has {setting}=true, and cannot be compacted: set its cleanup.policy to delete first");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    Ok(())
}

/// Returns the default cleanup policy that a broker with these settings applies to topics that set none.
fn default_policy(broker: &Settings) -> CleanupPolicy {
    CLEANUP_POLICY.get(&ResourceSettings::of_topic(&Settings::new(), BrokerSettings::at_start(broker)))
}

/// Checks the name of a group's dead-letter topic. An empty name turns dead letters off.
fn check_dead_letter_topic(name: &str, broker: &BrokerSettings<'_>) -> Result<(), String> {
    if name.is_empty() {
        return Ok(());
    }
    check_topic_name(name).map_err(|rejection| rejection.message)?;
    if name.starts_with("__") {
        return Err(format!("{name} cannot take dead letters: names that begin with __ are for internal topics"));
    }
    let prefix = LETTER_TOPIC_PREFIX.get(broker);
    if !name.starts_with(&prefix) {
        return Err(format!(
            "{name} cannot take dead letters: its name must begin with \"{prefix}\" ({LETTER_TOPIC_PREFIX})"
        ));
    }
    Ok(())
}

fn check_resource_name(kind: ResourceType, name: &str) -> Result<(), String> {
    match kind {
        ResourceType::Topic if name.is_empty() => Err("Default topic resources are not allowed.".to_owned()),
        ResourceType::Group if name.is_empty() => Err("Default group resources are not allowed.".to_owned()),
        ResourceType::ClientMetrics if name.is_empty() => {
            Err("Default client metrics resources are not allowed.".to_owned())
        }
        ResourceType::Broker if !name.is_empty() && name.parse::<i32>().is_err() => {
            Err(format!("Unable to parse broker name '{name}' as a base 10 number."))
        }
        _ => Ok(()),
    }
}

fn check_existence(image: &Image, kind: ResourceType, name: &str) -> Result<(), Rejection> {
    match kind {
        ResourceType::Topic if check_topic_name(name).is_err() => check_topic_name(name),
        ResourceType::Topic if image.topic(name).is_none() => {
            Err(Rejection::new(ErrorCode::UnknownTopicOrPartition, format!("The topic '{name}' does not exist.")))
        }
        ResourceType::Broker if !name.is_empty() && !name.parse().is_ok_and(|id| image.brokers.contains_key(&id)) => {
            Err(Rejection::new(ErrorCode::InvalidRequest, format!("No broker with id {name} found.")))
        }
        _ => Ok(()),
    }
}

/// Finds the definition of a setting. Like Kafka, brokers accept unknown settings, which may belong to plug-ins.
fn definition(kind: ResourceType, name: &str) -> Result<Option<&'static ConfigDef>, Rejection> {
    let (code, what) = match kind {
        ResourceType::Topic => (ErrorCode::InvalidConfig, "Unknown topic config name"),
        ResourceType::Broker => (ErrorCode::InvalidConfig, "Unknown broker config name"),
        ResourceType::Group if name == LETTER_OWNER => return Ok(None),
        ResourceType::Group => (ErrorCode::InvalidConfig, "Unknown group config name"),
        ResourceType::ClientMetrics => (ErrorCode::InvalidRequest, "Unknown client metrics configuration"),
    };
    match kind.table().find(name) {
        Some(def) if def.read_only => {
            Err(Rejection::new(ErrorCode::InvalidRequest, format!("Cannot update these configs dynamically: {name}")))
        }
        _ if kind == ResourceType::Broker && live::belongs_to_node(name) => Err(Rejection::new(
            ErrorCode::InvalidRequest,
            format!("{name} cannot be changed while brokers run: set it in the configuration of each node"),
        )),
        None if kind == ResourceType::Broker => Ok(None),
        None => Err(Rejection::new(code, format!("{what}: {name}"))),
        Some(def) => Ok(Some(def)),
    }
}
