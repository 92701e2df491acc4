//! IncrementalAlterConfigs (key 44): changes single settings of resources. This node changes its own loggers, and the
//! controller decides about all else. `forwarding.rs` has the steps.

use std::sync::Arc;

use highwater_core::config::Settings;
use highwater_core::controller::subscriptions::LETTER_OWNER;
use highwater_core::controller::{Request, requests};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::incremental_alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

use super::dead_letters::{self, OwnerChange};
use super::forwarding::{AlterRequest, Next, ResourceName, ResourceResult};
use super::{config_resource, loggers};
use crate::api::request::changes::{Change, ChangeRequest, change, codes, settings};
use crate::api::request::rights::Rights;

/// The operation that gives a setting a value.
const SET: i8 = 0;
const DELETE: i8 = 1;

impl AlterRequest for IncrementalAlterConfigsRequest {
    type Resource = AlterConfigsResource;
    type Response = IncrementalAlterConfigsResponse;

    fn resources(&mut self) -> &mut Vec<AlterConfigsResource> {
        &mut self.resources
    }

    fn validates_only(&self) -> bool {
        self.validate_only
    }

    fn name(resource: &AlterConfigsResource) -> ResourceName {
        ResourceName { kind: resource.resource_type, name: resource.resource_name.clone() }
    }

    fn new_values(resource: &AlterConfigsResource) -> Vec<(&str, Option<&str>)> {
        let mut values = Vec::new();
        for config in &resource.configs {
            match (config.config_operation, config.value.as_deref()) {
                (SET, Some(value)) => values.push((config.name.as_str(), Some(value))),
                (DELETE, _) => values.push((config.name.as_str(), None)),
                _ => {}
            }
        }
        values
    }

    fn prepare(
        rights: &Rights<'_>,
        resource: &mut AlterConfigsResource,
        validates_only: bool,
    ) -> Result<Next, Rejection> {
        if resource.resource_type == loggers::BROKER_LOGGER {
            loggers::alter(rights, resource, validates_only)?;
            return Ok(Next::Respond);
        }
        add_letter_owner(rights, resource)?;
        Ok(Next::AskController)
    }

    fn for_controller(
        self,
        static_config: Arc<Settings>,
    ) -> impl TypedRequest<Request, Reply = IncrementalAlterConfigsResponse> {
        requests::IncrementalAlterConfigs(self, static_config)
    }

    fn response(
        reply: Option<IncrementalAlterConfigsResponse>,
        results: Vec<ResourceResult>,
    ) -> IncrementalAlterConfigsResponse {
        let mut response = reply.unwrap_or_default();
        for ResourceResult { resource, error_code, error_message } in results {
            let ResourceName { kind: resource_type, name: resource_name } = resource;
            response.responses.push(AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type,
                resource_name,
            });
        }
        response
    }
}

fn add_letter_owner(rights: &Rights<'_>, resource: &mut AlterConfigsResource) -> Result<(), Rejection> {
    let settings = resource.configs.iter().map(|config| {
        let value = if config.config_operation == DELETE { None } else { config.value.as_deref() };
        (config.name.as_str(), value)
    });
    let name = LETTER_OWNER.to_owned();
    match dead_letters::check(rights, resource.resource_type, &resource.resource_name, settings)? {
        OwnerChange::None => {}
        OwnerChange::Set(owner) => {
            resource.configs.push(AlterableConfig { name, config_operation: SET, value: Some(owner) })
        }
        OwnerChange::Remove => resource.configs.push(AlterableConfig { name, config_operation: DELETE, value: None }),
    }
    Ok(())
}

impl ChangeRequest for IncrementalAlterConfigsRequest {
    fn changes(&self, response: Option<&IncrementalAlterConfigsResponse>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let codes = codes(response, |all| {
            all.responses.iter().map(|result| ((result.resource_type, &result.resource_name), result.error_code))
        });

        let mut changes = Vec::new();
        for altered in &self.resources {
            let resource = config_resource(altered.resource_type, &altered.resource_name);
            let operations: Vec<String> = altered.configs.iter().map(operation_text).collect();
            let code = codes.get(&(altered.resource_type, &altered.resource_name)).copied();
            changes.push(change(resource, operations.join(", "), code));
        }
        changes
    }
}

/// Describes an operation for the audit log, as in `set retention.ms=1000`.
fn operation_text(config: &AlterableConfig) -> String {
    let verb = match config.config_operation {
        SET => "set",
        1 => "reset",
        2 => "append",
        3 => "subtract",
        _ => "unknown",
    };
    let setting = settings(std::iter::once((&config.name, &config.value)));
    format!("{verb} {setting}")
}
