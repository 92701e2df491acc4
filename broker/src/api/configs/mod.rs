//! Settings: DescribeConfigs (key 32), AlterConfigs (33), IncrementalAlterConfigs (44), ListConfigResources (74).

pub(super) mod alter;
pub(super) mod incremental;
mod loggers;

use std::collections::BTreeSet;

use highwater_core::config::describe::{ConfigValue, Source, broker_values, group_values, topic_values};
use highwater_core::config::{ConfigDef, Settings, table};
use highwater_core::controller::image::ResourceType;
use highwater_core::controller::topics::check_topic_name;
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

use self::loggers::BROKER_LOGGER;
use super::request::rights::{Rights, missing_right};
use super::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::broad_requests;
use crate::security::access::Resource;

pub(crate) fn describe(context: &RequestContext, request: DescribeConfigsRequest, _: &mut Actions) -> Answer {
    if request.resources.len() < broad_requests::BROAD {
        return context.respond(&describe_resources(context, &request));
    }
    context.respond_broad(move |context| describe_resources(context, &request))
}

fn describe_resources(context: &RequestContext, request: &DescribeConfigsRequest) -> DescribeConfigsResponse {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let unknown = request.resources.iter().find(|resource| !is_known(resource.resource_type));
    let results = request.resources.iter().map(|resource| {
        // As in Kafka, one unknown resource type rejects the whole request.
        let described = unknown
            .map_or(Ok(()), |resource| Err(unknown_resource_type(resource.resource_type)))
            .and_then(|()| entries(&rights, resource, request));
        let mut result = DescribeConfigsResult {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            error_message: Some(String::new()),
            ..DescribeConfigsResult::default()
        };
        match described {
            Ok(configs) => result.configs = configs,
            Err((code, message)) => {
                result.error_code = code.number();
                result.error_message = Some(message);
            }
        }
        result
    });
    DescribeConfigsResponse { results: results.collect(), ..DescribeConfigsResponse::default() }
}

fn is_known(kind: i8) -> bool {
    kind == BROKER_LOGGER || ResourceType::from_number(kind).is_some()
}

/// Returns what ACLs protect the settings with.
fn protected(kind: ResourceType, name: &str) -> Resource<'_> {
    match kind {
        ResourceType::Topic => Resource::Topic(name),
        ResourceType::Group => Resource::Group(name),
        ResourceType::Broker | ResourceType::ClientMetrics => Resource::Cluster,
    }
}

/// Returns the rejection of a resource whose settings the client may not use.
fn check_rights(
    rights: &Rights<'_>,
    operation: Operation,
    kind: ResourceType,
    name: &str,
) -> Result<(), (ErrorCode, String)> {
    rights.require(operation, protected(kind, name)).map_err(|code| (code, missing_right(operation)))
}

fn entries(
    rights: &Rights<'_>,
    resource: &DescribeConfigsResource,
    request: &DescribeConfigsRequest,
) -> Result<Vec<DescribeConfigsResourceResult>, (ErrorCode, String)> {
    if resource.resource_type == BROKER_LOGGER {
        return loggers::describe(rights, resource);
    }
    let Rights { context, image } = rights;
    let name = &resource.resource_name;
    let node_id = context.shell.node.identity().node_id;
    let fixed = context.shell.node.static_config();
    let kind = ResourceType::from_number(resource.resource_type)
        .ok_or_else(|| unknown_resource_type(resource.resource_type))?;
    check_rights(rights, Operation::DescribeConfigs, kind, name)?;
    let broker = match (kind, name.parse::<i32>()) {
        (ResourceType::Broker, Ok(id)) if id != node_id => {
            let message = format!("Unexpected broker id, expected {node_id} or empty string, but received {name}");
            return Err((ErrorCode::InvalidRequest, message));
        }
        (ResourceType::Broker, Err(_)) if !name.is_empty() => {
            return Err((ErrorCode::InvalidRequest, format!("Broker id must be an integer, but it is: {name}")));
        }
        _ => image.broker_settings(node_id, fixed),
    };
    if kind == ResourceType::Topic {
        check_topic_name(name)?;
    }
    if matches!(kind, ResourceType::Group | ResourceType::ClientMetrics) && name.is_empty() {
        return Err((ErrorCode::InvalidRequest, "a group or subscription needs a name".to_owned()));
    }
    if kind == ResourceType::Topic && image.topic(name).is_none() {
        return Err((ErrorCode::UnknownTopicOrPartition, format!("The topic '{name}' does not exist.")));
    }
    let own = image.settings(kind, name);
    let defaults_only = kind == ResourceType::Broker && name.is_empty();
    let values = |def: &'static ConfigDef| -> Vec<ConfigValue> {
        match kind {
            ResourceType::Topic => topic_values(def, own, &broker),
            ResourceType::Broker if defaults_only => only_set(def, own, Source::DefaultBroker),
            ResourceType::Broker => broker_values(def, &broker),
            ResourceType::Group | ResourceType::ClientMetrics => group_values(def, own, &broker),
        }
    };
    let definitions = match kind {
        ResourceType::Topic => table::TOPIC,
        ResourceType::Broker => table::BROKER,
        ResourceType::Group => table::GROUP,
        ResourceType::ClientMetrics => table::CLIENT_METRICS,
    };
    let is_wanted = |def: &&'static ConfigDef| match &resource.configuration_keys {
        None => true,
        Some(keys) if keys.is_empty() => true,
        Some(keys) => keys.iter().any(|key| key == def.name),
    };
    let described = definitions.iter().filter(is_wanted).filter_map(|def| {
        let values = values(def);
        (!values.is_empty()).then(|| entry(context.version, def, values, request))
    });
    Ok(described.collect())
}

fn only_set(def: &ConfigDef, own: &Settings, source: Source) -> Vec<ConfigValue> {
    let single = |value: &String| ConfigValue { name: Some(def.name.to_owned()), value: Some(value.clone()), source };
    own.get(def.name).map(single).into_iter().collect()
}

fn unknown_resource_type(number: i8) -> (ErrorCode, String) {
    (ErrorCode::InvalidRequest, format!("resource type {number} has no settings"))
}

fn entry(
    version: i16,
    def: &ConfigDef,
    values: Vec<ConfigValue>,
    request: &DescribeConfigsRequest,
) -> DescribeConfigsResourceResult {
    let first = values.first().cloned();
    let source = first.as_ref().map_or(Source::Default, |first| first.source);
    let shown = |value: Option<String>| if def.sensitive { None } else { value };
    let synonym = |described: ConfigValue| {
        let value = shown(described.value);
        let source = described.source.number();
        described.name.map(|name| DescribeConfigsSynonym { name, value, source })
    };
    DescribeConfigsResourceResult {
        name: def.name.to_owned(),
        value: shown(first.and_then(|first| first.value)),
        read_only: def.read_only,
        is_default: version == 0 && source == Source::Default,
        config_source: source.number(),
        is_sensitive: def.sensitive,
        synonyms: if request.include_synonyms { values.into_iter().filter_map(synonym).collect() } else { Vec::new() },
        config_type: def.kind.number(),
        documentation: request.include_documentation.then(|| def.doc.to_owned()),
    }
}

/// Returns the rejection of a resource whose settings the client may not change. The controller rejects unknown types.
fn denial(rights: &Rights<'_>, kind: i8, name: &str) -> Option<(ErrorCode, String)> {
    check_rights(rights, Operation::AlterConfigs, ResourceType::from_number(kind)?, name).err()
}

pub(crate) fn list(context: &RequestContext, request: ListConfigResourcesRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::DescribeConfigs, Resource::Cluster) {
        let error_code = code.number();
        return context.respond(&ListConfigResourcesResponse { error_code, ..ListConfigResourcesResponse::default() });
    }
    let image = context.shell.image();
    let client_metrics = ResourceType::ClientMetrics.number();
    if request.resource_types.iter().any(|kind| !is_known(*kind)) {
        let error_code = ErrorCode::UnsupportedVersion.number();
        return context.respond(&ListConfigResourcesResponse { error_code, ..ListConfigResourcesResponse::default() });
    }
    let kinds: BTreeSet<i8> = request.resource_types.iter().copied().collect();
    let wanted: Vec<i8> = if context.version == 0 {
        vec![client_metrics]
    } else if request.resource_types.is_empty() {
        let [topic, broker, group] =
            [ResourceType::Topic, ResourceType::Broker, ResourceType::Group].map(ResourceType::number);
        vec![topic, broker, BROKER_LOGGER, client_metrics, group]
    } else {
        kinds.into_iter().collect()
    };
    let mut config_resources = Vec::new();
    for kind in wanted {
        let names: Vec<String> = match ResourceType::from_number(kind) {
            Some(ResourceType::Topic) => image.topics().map(|topic| topic.name.clone()).collect(),
            // Each broker has loggers.
            Some(ResourceType::Broker) | None => image.brokers.keys().map(ToString::to_string).collect(),
            Some(kind) => image.configured_resources(kind).map(str::to_owned).collect(),
        };
        let resource = |resource_name| ConfigResource { resource_name, resource_type: kind };
        config_resources.extend(names.into_iter().map(resource));
    }
    context.respond(&ListConfigResourcesResponse { config_resources, ..ListConfigResourcesResponse::default() })
}

/// Names a resource by the number of its type.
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
