//! Settings: DescribeConfigs (key 32), AlterConfigs (33), IncrementalAlterConfigs (44), ListConfigResources (74).

mod alter;
mod dead_letters;
pub(super) mod forwarding;
mod incremental;
mod loggers;
mod origins;

use std::collections::BTreeSet;

use highwater_core::config::declared::broker::DEFAULT_REPLICATION_FACTOR;
use highwater_core::config::declared::security::SASL_ENABLED_MECHANISMS;
use highwater_core::config::describe::{ConfigValue, ResourceSettings, Source};
use highwater_core::config::{ConfigDef, Settings};
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::controller::topics::check_topic_name;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use highwater_protocol::message::list_config_resources_response::ConfigResource;
use highwater_protocol::message::{
    DescribeConfigsRequest, DescribeConfigsResponse, ListConfigResourcesRequest, ListConfigResourcesResponse,
};
use highwater_protocol::records::memory;
use highwater_services::base::actions::Actions;
use highwater_services::base::broad_requests;
use highwater_services::security::access::Resource;

use self::loggers::BROKER_LOGGER;
use self::origins::{Origins, groups_to_ask_about};
use super::request::rights::{Rights, missing_right};
use super::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeConfigsRequest, _: &mut Actions) -> Answer {
    let groups = groups_to_ask_about(context, &request);
    if groups.is_empty() {
        return respond(context, request, Origins::default());
    }

    let context = context.clone();
    Answer::Preparing(Box::pin(async move {
        let origins = Origins::fetch(&context.server, groups).await;
        respond(&context, request, origins)
    }))
}

fn respond(context: &RequestContext, request: DescribeConfigsRequest, origins: Origins) -> Answer {
    if request.resources.len() < broad_requests::BROAD {
        return context.respond(&describe_resources(context, &request, &origins));
    }
    context.respond_broad(move |context| describe_resources(context, &request, &origins))
}

fn describe_resources(
    context: &RequestContext,
    request: &DescribeConfigsRequest,
    origins: &Origins,
) -> DescribeConfigsResponse {
    let image = context.server.image();
    let rights = context.rights(&image);
    let unknown = request.resources.iter().find(|resource| !is_known(resource.resource_type));
    // As in Kafka, one unknown resource type rejects the whole request.
    let mut rejection = unknown.map(|unknown| unknown_resource_type(unknown.resource_type));

    let mut results = Vec::with_capacity(request.resources.len());
    let mut response_bytes = 0;
    for resource in &request.resources {
        if rejection.is_none() && (results.len() + 1) % broad_requests::BROAD == 0 {
            rejection = check_memory(response_bytes).err();
        }
        let described = match &rejection {
            Some(rejection) => Err(rejection.clone()),
            None => entries(&rights, resource, request, origins),
        };
        let mut result = DescribeConfigsResult {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            error_message: Some(String::new()),
            ..DescribeConfigsResult::default()
        };
        match described {
            Ok(configs) => result.configs = configs,
            Err(Rejection { code, message }) => {
                result.error_code = code.number();
                result.error_message = Some(message);
            }
        }
        response_bytes += result.configs.iter().map(encoded_bytes).sum::<usize>();
        results.push(result);
    }
    DescribeConfigsResponse { results, ..DescribeConfigsResponse::default() }
}

/// Checks that a response of this size can still be encoded, into a buffer that is copied when it grows.
fn check_memory(response_bytes: usize) -> Result<(), Rejection> {
    memory::reserve(2 * response_bytes).map(drop).map_err(|error| {
        let message = format!("too many settings to describe at once: name fewer resources ({error})");
        Rejection::new(ErrorCode::ThrottlingQuotaExceeded, message)
    })
}

/// Estimates the size of a setting in the response.
fn encoded_bytes(setting: &DescribeConfigsResourceResult) -> usize {
    const FIXED_BYTES: usize = 10;
    let value_bytes = setting.value.as_ref().map_or(0, String::len);
    let documentation_bytes = setting.documentation.as_ref().map_or(0, String::len);
    (FIXED_BYTES + setting.name.len() + value_bytes) * (1 + setting.synonyms.len()) + documentation_bytes
}

fn is_known(kind: i8) -> bool {
    kind == BROKER_LOGGER || ResourceType::from_number(kind).is_some()
}

/// Maps a config resource to the ACL resource that controls access to its settings.
fn protected(kind: ResourceType, name: &str) -> Resource<'_> {
    match kind {
        ResourceType::Topic => Resource::Topic(name),
        ResourceType::Group => Resource::Group(name),
        ResourceType::Broker | ResourceType::ClientMetrics => Resource::Cluster,
    }
}

/// Checks that the client has the permission for `operation` on the settings of a config resource.
fn check_rights(rights: &Rights<'_>, operation: Operation, kind: ResourceType, name: &str) -> Result<(), Rejection> {
    rights.require(operation, protected(kind, name)).map_err(|code| Rejection::new(code, missing_right(operation)))
}

fn entries(
    rights: &Rights<'_>,
    resource: &DescribeConfigsResource,
    request: &DescribeConfigsRequest,
    origins: &Origins,
) -> Result<Vec<DescribeConfigsResourceResult>, Rejection> {
    if resource.resource_type == BROKER_LOGGER {
        return loggers::describe(rights, resource);
    }

    let Some(kind) = ResourceType::from_number(resource.resource_type) else {
        return Err(unknown_resource_type(resource.resource_type));
    };
    let name = &resource.resource_name;
    check_rights(rights, Operation::DescribeConfigs, kind, name)?;

    let Rights { context, image } = rights;
    let node_id = context.server.node().identity().node_id;
    check_name(image, node_id, kind, name)?;

    let own = image.settings(kind, name);
    let broker = image.broker_settings(node_id, context.server.node().static_config());
    let keys = resource.configuration_keys.as_deref().unwrap_or_default();
    let mut group_defaults = Settings::new();
    if kind == ResourceType::Group {
        group_defaults = origins.of(name)?.defaults(&context.server.node().cluster().group_config.share);
    }

    let mut entries = Vec::new();
    for def in kind.table().iter() {
        let is_requested = keys.is_empty() || keys.iter().any(|key| key == def.name);
        if !is_requested {
            continue;
        }

        let mut values = match kind {
            ResourceType::Topic => ResourceSettings::of_topic(own, broker).describe(def),
            ResourceType::Broker if name.is_empty() => only_set(def, own, Source::DefaultBroker),
            ResourceType::Broker => with_default_in_force(context, image, def, broker.describe(def)),
            ResourceType::Group | ResourceType::ClientMetrics => ResourceSettings::of_group(own, broker).describe(def),
        };
        if let Some(value) = group_defaults.get(def.name) {
            values.last_mut().expect("the last value is the default").value = Some(value.clone());
        }
        if !values.is_empty() {
            entries.push(entry(context.version, def, values, request));
        }
    }
    Ok(entries)
}

/// Checks that this node can describe the resource with this name.
fn check_name(image: &Image, node_id: i32, kind: ResourceType, name: &str) -> Result<(), Rejection> {
    match kind {
        ResourceType::Broker => check_broker_name(node_id, name),
        ResourceType::Topic => {
            check_topic_name(name)?;
            if image.topic(name).is_none() {
                return Err(Rejection::new(
                    ErrorCode::UnknownTopicOrPartition,
                    format!("The topic '{name}' does not exist."),
                ));
            }
            Ok(())
        }
        ResourceType::Group | ResourceType::ClientMetrics => {
            if name.is_empty() {
                return Err(Rejection::new(
                    ErrorCode::InvalidRequest,
                    "a group or subscription needs a name".to_owned(),
                ));
            }
            Ok(())
        }
    }
}

/// Accepts the id of this node, and the empty name, which stands for the defaults of all brokers.
fn check_broker_name(node_id: i32, name: &str) -> Result<(), Rejection> {
    if name.is_empty() {
        return Ok(());
    }
    let Ok(id) = name.parse::<i32>() else {
        return Err(Rejection::new(
            ErrorCode::InvalidRequest,
            format!("Broker id must be an integer, but it is: {name}"),
        ));
    };
    if id != node_id {
        let message = format!("Unexpected broker id, expected {node_id} or empty string, but received {name}");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    Ok(())
}

/// Replaces Kafka's default in the values of a broker setting with the default that this node actually uses, if the two
/// differ.
fn with_default_in_force(
    context: &RequestContext,
    image: &Image,
    def: &ConfigDef,
    mut values: Vec<ConfigValue>,
) -> Vec<ConfigValue> {
    let default = values.last_mut().expect("the last value is the default");
    if def.name == DEFAULT_REPLICATION_FACTOR.name() {
        default.value = Some(image.default_replicas().to_string());
    }
    if def.name == SASL_ENABLED_MECHANISMS.name() {
        let logins = context.server.config().listeners.iter().filter_map(|listener| listener.login.as_ref());
        let names: BTreeSet<&str> =
            logins.flat_map(|login| &login.mechanisms).map(|mechanism| mechanism.name()).collect();
        if !names.is_empty() {
            default.value = Some(Vec::from_iter(names).join(","));
        }
    }
    values
}

fn only_set(def: &ConfigDef, own: &Settings, source: Source) -> Vec<ConfigValue> {
    match own.get(def.name) {
        Some(value) => vec![ConfigValue { name: Some(def.name.to_owned()), value: Some(def.canonical(value)), source }],
        None => Vec::new(),
    }
}

fn unknown_resource_type(number: i8) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, format!("resource type {number} has no settings"))
}

fn entry(
    version: i16,
    def: &ConfigDef,
    values: Vec<ConfigValue>,
    request: &DescribeConfigsRequest,
) -> DescribeConfigsResourceResult {
    let first = values.first().cloned();
    let source = first.as_ref().map_or(Source::Default, |first| first.source);

    let mut synonyms = Vec::new();
    if request.include_synonyms {
        for described in values {
            let Some(name) = described.name else { continue };
            let value = unless_secret(def, described.value);
            synonyms.push(DescribeConfigsSynonym { name, value, source: described.source.number() });
        }
    }

    DescribeConfigsResourceResult {
        name: def.name.to_owned(),
        value: unless_secret(def, first.and_then(|first| first.value)),
        read_only: def.read_only,
        is_default: version == 0 && source == Source::Default,
        config_source: source.number(),
        is_sensitive: def.is_sensitive(),
        synonyms,
        config_type: def.kind.number(),
        documentation: request.include_documentation.then(|| def.documentation()),
    }
}

fn unless_secret(def: &ConfigDef, value: Option<String>) -> Option<String> {
    if def.is_sensitive() { None } else { value }
}

/// Returns an authorization error if the client may not change the settings of a resource. Returns `None` for an
/// unknown resource type, which the controller rejects.
fn denial(rights: &Rights<'_>, kind: i8, name: &str) -> Option<Rejection> {
    check_rights(rights, Operation::AlterConfigs, ResourceType::from_number(kind)?, name).err()
}

pub(crate) fn list(context: &RequestContext, request: ListConfigResourcesRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::DescribeConfigs, Resource::Cluster) {
        let error_code = code.number();
        return context.respond(&ListConfigResourcesResponse { error_code, ..ListConfigResourcesResponse::default() });
    }
    let image = context.server.image();
    if request.resource_types.iter().any(|kind| !is_known(*kind)) {
        let error_code = ErrorCode::UnsupportedVersion.number();
        return context.respond(&ListConfigResourcesResponse { error_code, ..ListConfigResourcesResponse::default() });
    }

    let mut config_resources = Vec::new();
    for kind in listed_types(context.version, &request) {
        let names: Vec<String> = match ResourceType::from_number(kind) {
            Some(ResourceType::Topic) => image.topics().map(|topic| topic.name.clone()).collect(),
            // Each broker has loggers.
            Some(ResourceType::Broker) | None => image.brokers.keys().map(ToString::to_string).collect(),
            Some(kind) => image.configured_resources(kind).map(str::to_owned).collect(),
        };
        for resource_name in names {
            config_resources.push(ConfigResource { resource_name, resource_type: kind });
        }
    }
    context.respond(&ListConfigResourcesResponse { config_resources, ..ListConfigResourcesResponse::default() })
}

/// Returns the numbers of the resource types to list, each once.
fn listed_types(version: i16, request: &ListConfigResourcesRequest) -> Vec<i8> {
    if version == 0 {
        return vec![ResourceType::ClientMetrics.number()];
    }
    if request.resource_types.is_empty() {
        return vec![
            ResourceType::Topic.number(),
            ResourceType::Broker.number(),
            BROKER_LOGGER,
            ResourceType::ClientMetrics.number(),
            ResourceType::Group.number(),
        ];
    }
    let kinds: BTreeSet<i8> = request.resource_types.iter().copied().collect();
    kinds.into_iter().collect()
}

/// Formats a config resource as `TYPE:NAME`, such as `topic:orders`. `kind` is Kafka's number of the resource type.
fn config_resource(kind: i8, name: &str) -> String {
    let kind = match kind {
        2 => "topic",
        4 => "broker",
        8 => "broker-logger",
        16 => "client-metrics",
        32 => "group",
        _ => "unknown",
    };
    format!("{kind}:{name}")
}
