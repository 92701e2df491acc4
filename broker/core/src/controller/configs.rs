//! AlterConfigs and IncrementalAlterConfigs, for topics, brokers, groups and client metrics.
//!
//! If several things are wrong, the error is the same as Kafka's. The order of the checks is: a duplicate resource or key,
//! a null value, an unknown resource type; then the operation, each value, and all settings together; and last whether the
//! resource exists.

use highwater_protocol::capacity::check_length;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::incremental_alter_configs_response::AlterConfigsResourceResponse as IncrementalResponse;
use highwater_protocol::message::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::change::Change;
use super::deletion::check_protection;
use super::image::{Image, NO_NODE, ResourceType};
use super::room::Room;
use super::subscriptions::{LETTER_OWNER, LETTER_TOPIC};
use super::topics::{check_topic_name, duplicates};
use super::{Reply, error_fields, prefix_limits, registry, tiering};
use crate::config::address_limits::{ADDRESS_LIMITS, address_limits};
use crate::config::describe::{BrokerSettings, broker_value};
use crate::config::schema::SchemaRules;
use crate::config::share::parse_duration_ms;
use crate::config::tiering::ENABLE;
use crate::config::{ConfigDef, ConfigType, Settings, check, check_topic, find, table};
use crate::rejection::Rejection;

/// Length limit of a value.
const VALUE_BYTES: usize = 32_767;
/// Most groups with settings of their own. A group need not exist to get some.
const MAX_CONFIGURED_GROUPS: usize = 100_000;
/// Most subscriptions to client metrics.
const MAX_SUBSCRIPTIONS: usize = 1000;
/// Most settings of a broker, which accepts unknown names.
const MAX_SETTINGS: usize = 1000;

/// An admin client keeps the connection to its bootstrap server while it opens the next one.
const LEAST_CONNECTIONS: i64 = 2;

const DELAY: &str = "delivery.delay.enable";
const LOG_CLEANUP_POLICY: &str = "log.cleanup.policy";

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

/// What becomes of the settings that an update does not name.
#[derive(Clone, Copy)]
enum Unnamed {
    Kept,
    Removed,
}

/// The room for resources that exist only because they have settings.
struct Rooms {
    groups: Room,
    subscriptions: Room,
}

impl Rooms {
    fn of(image: &Image) -> Self {
        let groups = image.configured_count(ResourceType::Group);
        let subscriptions = image.configured_count(ResourceType::ClientMetrics);
        Self {
            groups: Room::new(groups, MAX_CONFIGURED_GROUPS, "groups with settings"),
            subscriptions: Room::new(subscriptions, MAX_SUBSCRIPTIONS, "subscriptions to client metrics"),
        }
    }

    fn within_memory(self, free_bytes: usize) -> Self {
        Self { groups: self.groups.within_memory(free_bytes), ..self }
    }

    /// Checks the settings that a resource gets in addition to those that it has `now`.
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
) -> (Vec<Change>, Reply) {
    let repeated =
        duplicates(request.resources.iter().map(|resource| (resource.resource_type, resource.resource_name.as_str())));
    let mut changes = Vec::new();
    let mut responses = Vec::new();
    let mut rooms = Rooms::of(image).within_memory(free_bytes);
    for resource in &request.resources {
        let mut operations = Vec::new();
        for config in &resource.configs {
            operations.push(ConfigOperation { name: &config.name, operation: SET, value: config.value.as_deref() });
        }
        let update = ResourceUpdate { kind: resource.resource_type, resource: &resource.resource_name, operations };

        let is_repeated = repeated.contains(&(update.kind, update.resource));
        let verdict = config_changes(image, fixed, &update, is_repeated, &mut rooms, Unnamed::Removed);

        let mut response = AlterConfigsResourceResponse {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..AlterConfigsResourceResponse::default()
        };
        (response.error_code, response.error_message) = collect_changes(verdict, request.validate_only, &mut changes);
        responses.push(response);
    }
    (changes, Reply::AlterConfigs(AlterConfigsResponse { responses, ..AlterConfigsResponse::default() }))
}

/// IncrementalAlterConfigs: changes only the settings that the request names.
pub(super) fn incremental_alter(
    image: &Image,
    request: &IncrementalAlterConfigsRequest,
    fixed: &Settings,
    free_bytes: usize,
) -> (Vec<Change>, Reply) {
    let repeated =
        duplicates(request.resources.iter().map(|resource| (resource.resource_type, resource.resource_name.as_str())));
    let mut changes = Vec::new();
    let mut responses = Vec::new();
    let mut rooms = Rooms::of(image).within_memory(free_bytes);
    for resource in &request.resources {
        let mut operations = Vec::new();
        for config in &resource.configs {
            let value = config.value.as_deref();
            operations.push(ConfigOperation { name: &config.name, operation: config.config_operation, value });
        }
        let update = ResourceUpdate { kind: resource.resource_type, resource: &resource.resource_name, operations };

        let is_repeated = repeated.contains(&(update.kind, update.resource));
        let verdict = config_changes(image, fixed, &update, is_repeated, &mut rooms, Unnamed::Kept);

        let mut response = IncrementalResponse {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..IncrementalResponse::default()
        };
        (response.error_code, response.error_message) = collect_changes(verdict, request.validate_only, &mut changes);
        responses.push(response);
    }
    let response = IncrementalAlterConfigsResponse { responses, ..IncrementalAlterConfigsResponse::default() };
    (changes, Reply::IncrementalAlterConfigs(response))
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
    config_changes(image, fixed, &update, false, &mut Rooms::of(image), Unnamed::Kept)
}

/// Returns the changes that give a topic these settings, and no others.
pub(super) fn replace_of_topic(
    image: &Image,
    fixed: &Settings,
    topic: &str,
    settings: &Settings,
) -> Result<Vec<Change>, Rejection> {
    let operations = settings.iter().map(|(name, value)| ConfigOperation { name, operation: SET, value: Some(value) });
    let update =
        ResourceUpdate { kind: ResourceType::Topic.number(), resource: topic, operations: operations.collect() };
    config_changes(image, fixed, &update, false, &mut Rooms::of(image), Unnamed::Removed)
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
    rooms: &mut Rooms,
    unnamed: Unnamed,
) -> Result<Vec<Change>, Rejection> {
    let kind = check_update(update, is_repeated)?;

    let now = image.settings(kind, update.resource);
    let mut after = match unnamed {
        Unnamed::Kept => now.clone(),
        Unnamed::Removed => Settings::new(),
    };
    for edit in &update.operations {
        let value = new_value(kind, now, edit)?;
        if kind == ResourceType::Group
            && let Some(value) = &value
        {
            check_group_value(edit.name, value, &image.broker_settings(NO_NODE, fixed))
                .map_err(|reason| Rejection::new(ErrorCode::InvalidConfig, reason))?;
        }
        match value {
            Some(value) => after.insert(edit.name.to_owned(), value),
            None => after.remove(edit.name),
        };
    }

    if kind == ResourceType::Group && now.contains_key(LETTER_TOPIC) && !after.contains_key(LETTER_TOPIC) {
        after.remove(LETTER_OWNER);
    }
    if kind == ResourceType::Topic {
        check_topic(&after).map_err(|reason| Rejection::new(ErrorCode::InvalidConfig, reason))?;
        check_protection(image, &after)?;
        check_delay(image, &after, fixed)?;
        check_validation(image, &after)?;
        tiering::check_topic(image, now, &after, fixed)?;
        prefix_limits::check_settings(image, update.resource, Some(now), &after, fixed)?;
    }
    if kind == ResourceType::Broker {
        tiering::check_nodes(image, update.resource, now, &after, fixed)?;
        if now.get(LOG_CLEANUP_POLICY) != after.get(LOG_CLEANUP_POLICY) {
            check_default_policy(image, &after)?;
        }
    }
    check_existence(image, kind, update.resource)?;
    rooms.take(kind, update.resource, now, &after)?;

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

/// Checks what needs no image, and returns the type of the resource.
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

/// Returns the value after SET, DELETE, APPEND or SUBTRACT. DELETE also accepts unknown settings.
fn new_value(kind: ResourceType, now: &Settings, edit: &ConfigOperation<'_>) -> Result<Option<String>, Rejection> {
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
            if edit.operation == APPEND { append(list, value) } else { subtract(list, value) }
        }
        other => return Err(Rejection::new(ErrorCode::InvalidRequest, format!("Unknown operation type {other}"))),
    };

    if result.len() > VALUE_BYTES {
        let message =
            format!("The configuration value of {} exceeds the maximum value size of {VALUE_BYTES} bytes.", edit.name);
        return Err(Rejection::new(ErrorCode::InvalidConfig, message));
    }
    if let Some(def) = def {
        check_value(kind, def, &result)?;
        check_threads(def, now, &result)?;
    }
    Ok(Some(result))
}

/// Adds the words that a list lacks to its end.
fn append(list: &str, added: &str) -> String {
    // Appending an empty list means appending one empty word, which no list accepts.
    let added = if added.is_empty() { vec![""] } else { words(added) };

    let mut list = words(list);
    for word in added {
        if !list.contains(&word) {
            list.push(word);
        }
    }
    list.join(",")
}

fn subtract(list: &str, removed: &str) -> String {
    let mut list = words(list);
    for word in words(removed) {
        list.retain(|known| *known != word);
    }
    list.join(",")
}

/// Splits a list at its commas, and drops empty words.
fn words(list: &str) -> Vec<&str> {
    list.split(',').map(str::trim).filter(|word| !word.is_empty()).collect()
}

/// Like Kafka, allows a thread count to be at most halved or doubled at a time.
fn check_threads(def: &ConfigDef, now: &Settings, value: &str) -> Result<(), Rejection> {
    const THREADS: [&str; 6] = [
        "background.threads",
        "log.cleaner.threads",
        "num.io.threads",
        "num.network.threads",
        "num.recovery.threads.per.data.dir",
        "num.replica.fetchers",
    ];
    if !THREADS.contains(&def.name) {
        return Ok(());
    }
    let Some(current) = now.get(def.name).map(String::as_str).or(def.default) else { return Ok(()) };
    let Ok(current) = current.trim().parse::<i64>() else { return Ok(()) };
    let Ok(threads) = value.trim().parse::<i64>() else { return Ok(()) };

    let low = current / 2;
    let high = current * 2;
    if threads >= 1 && (low..=high).contains(&threads) {
        return Ok(());
    }
    let message = format!("{} is {current}, and can only change to a value between {low} and {high}", def.name);
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

/// Checks a value. Like Kafka, returns INVALID_REQUEST for brokers, and INVALID_CONFIG for all other resources.
fn check_value(kind: ResourceType, def: &ConfigDef, value: &str) -> Result<(), Rejection> {
    let code = if kind == ResourceType::Broker { ErrorCode::InvalidRequest } else { ErrorCode::InvalidConfig };
    check(def, value).map_err(|reason| Rejection::new(code, reason))?;
    match (kind, def.name) {
        (ResourceType::Broker, name @ ("max.connections" | "max.connections.per.ip"))
            if value.trim().parse().is_ok_and(|limit: i64| limit < LEAST_CONNECTIONS) =>
        {
            let why = "no client could connect to change it again";
            Err(Rejection::new(
                code,
                format!("{name} must be at least {LEAST_CONNECTIONS} while brokers run: with {value}, {why}"),
            ))
        }
        (ResourceType::Broker, ADDRESS_LIMITS) if locks_out_own_host(value) => {
            let why = "so that a client on the broker's host can change it again";
            Err(Rejection::new(
                code,
                format!("{ADDRESS_LIMITS} must allow {LEAST_CONNECTIONS} connections from a loopback address, {why}"),
            ))
        }
        (ResourceType::ClientMetrics, "interval.ms")
            if !value.trim().parse::<i64>().is_ok_and(|ms| (100..=3_600_000).contains(&ms)) =>
        {
            let message =
                format!("Invalid value {value} for interval.ms, interval must be between 100 and 3600000 (1 hour)");
            Err(Rejection::new(ErrorCode::InvalidRequest, message))
        }
        (ResourceType::ClientMetrics, "match") => match words(value).into_iter().find(|word| !is_pattern(word)) {
            Some(word) => {
                Err(Rejection::new(ErrorCode::InvalidConfig, format!("Illegal client matching pattern: {word}")))
            }
            None => Ok(()),
        },
        _ => Ok(()),
    }
}

/// Whether a list of limits for addresses leaves a loopback address too few connections.
fn locks_out_own_host(limits: &str) -> bool {
    address_limits(limits).flatten().any(|(address, limit)| address.is_loopback() && limit < LEAST_CONNECTIONS as usize)
}

/// Rejects delayed delivery in a topic that some broker would compact: a newer record of the same key would silently
/// remove a delayed one.
///
/// This only tells the user of the conflict. The records are protected by `TopicConfig::compacts`, which is false for a topic
/// with delayed delivery, whatever its policy.
pub(super) fn check_delay(image: &Image, topic: &Settings, fixed: &Settings) -> Result<(), Rejection> {
    if !delays(topic) {
        return Ok(());
    }

    for node_id in image.brokers.keys() {
        let policy = match topic.get("cleanup.policy") {
            Some(own) => Some(own.as_str()),
            None => image.broker_settings(*node_id, fixed).get(LOG_CLEANUP_POLICY),
        };
        if policy.is_some_and(compacts) {
            let why = "compaction could remove a record before it is due";
            return Err(Rejection::new(
                ErrorCode::InvalidConfig,
                format!("{DELAY}=true needs cleanup.policy=delete, because {why}"),
            ));
        }
    }
    Ok(())
}

/// Rejects the validation of schemas as long as some broker would ignore it.
pub(super) fn check_validation(image: &Image, topic: &Settings) -> Result<(), Rejection> {
    if !SchemaRules::of(topic).validates() {
        return Ok(());
    }
    registry::check_level(image).map_err(|error| Rejection::new(ErrorCode::UnsupportedVersion, error.message))
}

/// Rejects a default that would compact a topic that is tiered or has delayed delivery. As with [`check_delay`], the
/// real guard is `TopicConfig::compacts`.
fn check_default_policy(image: &Image, broker: &Settings) -> Result<(), Rejection> {
    if !broker.get(LOG_CLEANUP_POLICY).is_some_and(|policy| compacts(policy)) {
        return Ok(());
    }

    for name in image.configured_resources(ResourceType::Topic) {
        let topic = image.settings(ResourceType::Topic, name);
        if topic.contains_key("cleanup.policy") {
            continue;
        }
        let setting = if delays(topic) {
            DELAY
        } else if image.is_tiered(name) {
            ENABLE
        } else {
            continue;
        };
        let message =
            format!("topic {name} has {setting}=true, and cannot be compacted: set its cleanup.policy to delete first");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    Ok(())
}

fn delays(topic: &Settings) -> bool {
    topic.get(DELAY).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

fn compacts(policy: &str) -> bool {
    policy.split(',').any(|word| word.trim() == "compact")
}

/// Checks a group's value against the broker's settings: `group.consumer.min.session.timeout.ms` and
/// `group.consumer.max.session.timeout.ms` limit `consumer.session.timeout.ms`.
fn check_group_value(name: &str, value: &str, broker: &BrokerSettings<'_>) -> Result<(), String> {
    match name {
        "share.auto.offset.reset" => return check_offset_reset(value),
        "share.record.max.age.ms" if value.trim().parse().is_ok_and(|ms: u64| (1..1000).contains(&ms)) => {
            return Err(format!(
                "Invalid value {value} for configuration {name}: Value must be 0, or at least 1000 ms"
            ));
        }
        LETTER_TOPIC => return check_dead_letter_topic(value.trim(), broker),
        _ => {}
    }
    let Some((family, rest)) = name.split_once('.') else { return Ok(()) };

    // The name of a limit has no `num.`: `group.streams.max.standby.replicas` limits `streams.num.standby.replicas`.
    let rest = rest.strip_prefix("num.").unwrap_or(rest);
    let low = broker_value(&format!("group.{family}.min.{rest}"), broker).trim().parse().unwrap_or(i64::MIN);
    let high = broker_value(&format!("group.{family}.max.{rest}"), broker).trim().parse().unwrap_or(i64::MAX);

    match value.trim().parse::<i64>() {
        Ok(number) if number < low || number > high => {
            let bounds =
                if low == i64::MIN { format!("at most {high}") } else { format!("in the range {low} to {high}") };
            Err(format!("{name} must be {bounds}"))
        }
        _ => Ok(()),
    }
}

fn check_offset_reset(value: &str) -> Result<(), String> {
    match value.trim().strip_prefix("by_duration:") {
        None if matches!(value.trim(), "earliest" | "latest") => Ok(()),
        None => Err(format!("{value} is not one of earliest, latest and by_duration:<duration>")),
        Some(duration) if parse_duration_ms(duration).is_some() => Ok(()),
        Some(_) => {
            Err(format!("{value} has no duration of ISO 8601: write it like by_duration:PT1H30M or by_duration:P2D"))
        }
    }
}

/// Checks the name of a group's topic for dead letters. An empty one turns them off.
fn check_dead_letter_topic(name: &str, broker: &BrokerSettings<'_>) -> Result<(), String> {
    if name.is_empty() {
        return Ok(());
    }
    check_topic_name(name).map_err(|rejection| rejection.message)?;
    if name.starts_with("__") {
        return Err(format!("{name} cannot take dead letters: names that begin with __ are for internal topics"));
    }
    let setting = "errors.deadletterqueue.topic.name.prefix";
    let prefix = broker_value(setting, broker);
    if !name.starts_with(prefix.trim()) {
        return Err(format!(
            "{name} cannot take dead letters: its name must begin with \"{}\" ({setting})",
            prefix.trim()
        ));
    }
    Ok(())
}

/// Whether it is a client attribute with a pattern.
fn is_pattern(word: &str) -> bool {
    const CLIENT_ATTRIBUTES: [&str; 6] = [
        "client_instance_id",
        "client_id",
        "client_software_name",
        "client_software_version",
        "client_source_address",
        "client_source_port",
    ];
    word.split_once('=').is_some_and(|(name, pattern)| {
        CLIENT_ATTRIBUTES.contains(&name.trim()) && has_balanced_brackets(pattern.trim())
    })
}

/// Whether a pattern is not empty and its brackets are balanced. Patterns have no effect here.
fn has_balanced_brackets(pattern: &str) -> bool {
    !pattern.is_empty()
        && pattern.matches('[').count() == pattern.matches(']').count()
        && pattern.matches('(').count() == pattern.matches(')').count()
        && !pattern.ends_with('\\')
}

/// Whether a setting opens ports, reads files or names addresses. Only a node's own configuration may do that.
fn belongs_to_node(name: &str) -> bool {
    const PREFIXES: [&str; 8] =
        ["ssl.", "sasl.", "listener.name.", "audit.", "tls.", "http.", "security.admin", "config.providers"];
    const NAMES: [&str; 3] = ["listeners", "listener.security.protocol.map", "principal.builder.class"];
    PREFIXES.iter().any(|prefix| name.starts_with(prefix)) || NAMES.contains(&name)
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
    let (table, code, what) = match kind {
        ResourceType::Topic => (table::TOPIC, ErrorCode::InvalidConfig, "Unknown topic config name"),
        ResourceType::Broker => (table::BROKER, ErrorCode::InvalidConfig, "Unknown broker config name"),
        ResourceType::Group if name == LETTER_OWNER => return Ok(None),
        ResourceType::Group => (table::GROUP, ErrorCode::InvalidConfig, "Unknown group config name"),
        ResourceType::ClientMetrics => {
            (table::CLIENT_METRICS, ErrorCode::InvalidRequest, "Unknown client metrics configuration")
        }
    };
    match find(table, name) {
        Some(def) if def.read_only => {
            Err(Rejection::new(ErrorCode::InvalidRequest, format!("Cannot update these configs dynamically: {name}")))
        }
        _ if kind == ResourceType::Broker && belongs_to_node(name) => Err(Rejection::new(
            ErrorCode::InvalidRequest,
            format!("{name} cannot be changed while brokers run: set it in the configuration of each node"),
        )),
        None if kind == ResourceType::Broker => Ok(None),
        None => Err(Rejection::new(code, format!("{what}: {name}"))),
        Some(def) => Ok(Some(def)),
    }
}
