//! The levels of this node's log as settings: Kafka's resource type BROKER_LOGGER. The controller does not store them.

use highwater_core::config::ConfigType;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::describe_configs_response::DescribeConfigsResourceResult;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_services::events::log_levels::{self, LOGGERS};
use highwater_services::security::access::Resource;
use tracing::level_filters::LevelFilter;

use crate::api::request::rights::{Rights, missing_right};

/// Kafka's id of the BROKER_LOGGER resource type, which is also the id of its config source.
pub(super) const BROKER_LOGGER: i8 = 8;
const SOURCE: i8 = 6;

const SET: i8 = 0;
const DELETE: i8 = 1;

pub(super) fn describe(
    rights: &Rights<'_>,
    resource: &DescribeConfigsResource,
) -> Result<Vec<DescribeConfigsResourceResult>, Rejection> {
    check(rights, Operation::DescribeConfigs, &resource.resource_name)?;

    let keys = resource.configuration_keys.as_deref().unwrap_or_default();
    let loggers = LOGGERS.iter().filter(|logger| keys.is_empty() || keys.iter().any(|key| key == *logger));
    Ok(loggers.map(|logger| entry(logger)).collect())
}

fn entry(logger: &str) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: logger.to_owned(),
        value: Some(log_levels::get(logger).to_string().to_uppercase()),
        config_source: SOURCE,
        config_type: ConfigType::Text.number(),
        ..DescribeConfigsResourceResult::default()
    }
}

/// Changes the log levels of a broker logger resource, all or none.
pub(super) fn alter(
    rights: &Rights<'_>,
    resource: &AlterConfigsResource,
    validate_only: bool,
) -> Result<(), Rejection> {
    check(rights, Operation::AlterConfigs, &resource.resource_name)?;
    let changes = resource.configs.iter().map(change).collect::<Result<Vec<_>, _>>()?;
    if !validate_only {
        for (logger, level) in changes {
            log_levels::set(logger, level);
        }
    }
    Ok(())
}

fn check(rights: &Rights<'_>, operation: Operation, node: &str) -> Result<(), Rejection> {
    rights.require(operation, Resource::Cluster).map_err(|code| Rejection::new(code, missing_right(operation)))?;
    let own = rights.context.server.node().identity().node_id;
    if node.parse() == Ok(own) {
        return Ok(());
    }
    Err(Rejection::new(
        ErrorCode::InvalidRequest,
        format!("this is node {own}, which does not have the loggers of node '{node}'"),
    ))
}

fn change(config: &AlterableConfig) -> Result<(&'static str, Option<LevelFilter>), Rejection> {
    let Some(logger) = LOGGERS.iter().find(|logger| **logger == config.name) else {
        let message = format!("logger {} does not exist: write one of {}", config.name, LOGGERS.join(", "));
        return Err(Rejection::new(ErrorCode::InvalidConfig, message));
    };
    let value = config.value.as_deref().unwrap_or_default().trim();
    match (config.config_operation, value.to_lowercase().as_str()) {
        (DELETE, _) => Ok((logger, None)),
        (SET, "fatal") => Ok((logger, Some(LevelFilter::ERROR))),
        (SET, level @ ("error" | "warn" | "info" | "debug" | "trace" | "off")) => Ok((logger, level.parse().ok())),
        (SET, _) => {
            let message = format!("{value} is not a log level: write error, warn, info, debug, trace or off");
            Err(Rejection::new(ErrorCode::InvalidConfig, message))
        }
        _ => Err(Rejection::new(
            ErrorCode::InvalidRequest,
            "the level of a logger can only be set or deleted".to_owned(),
        )),
    }
}
