//! IncrementalAlterConfigs (key 44): changes single settings of resources. This node changes its own loggers, and the
//! controller decides about all else. `alter.rs` takes the same steps with its own message types.

use std::sync::Arc;

use highwater_core::controller::subscriptions::LETTER_OWNER;
use highwater_core::controller::{Reply, Request};
use highwater_core::rejection::Rejection;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::incremental_alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};
use highwater_services::base::actions::Actions;

use super::dead_letters::{self, OwnerChange};
use super::forwarding::{all_failed, ask_and_apply};
use super::{config_resource, denial, loggers};
use crate::api::request::bucket::{BucketTest, NewSetting};
use crate::api::request::changes::{Change, ChangeRequest, change, codes, settings};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// The operation that gives a setting a value.
const SET: i8 = 0;
const DELETE: i8 = 1;

pub(crate) fn handle(
    context: &RequestContext,
    mut request: IncrementalAlterConfigsRequest,
    actions: &mut Actions,
) -> Answer {
    let shell = &context.shell;
    let image = shell.image();
    let rights = context.rights(&image);

    let mut answered = Vec::new();
    request.resources.retain_mut(|resource| {
        let outcome = match denial(&rights, resource.resource_type, &resource.resource_name) {
            Some(rejection) => Err(rejection),
            None if resource.resource_type == loggers::BROKER_LOGGER => {
                loggers::alter(&rights, resource, request.validate_only)
            }
            None => match add_letter_owner(&rights, resource) {
                Ok(()) => return true,
                rejected => rejected,
            },
        };
        answered.push(result(resource.resource_type, resource.resource_name.clone(), outcome));
        false
    });

    let mut test = BucketTest::default();
    for (position, resource) in request.resources.iter().enumerate() {
        for config in &resource.configs {
            if config.config_operation == DELETE && config.name == "remote.bucket" {
                test.add_unset(&shell.buckets, position, resource.resource_type, &resource.resource_name);
            }
            if config.config_operation == SET
                && let Some(value) = &config.value
            {
                let setting = NewSetting {
                    resource_type: resource.resource_type,
                    resource: &resource.resource_name,
                    name: &config.name,
                    value,
                };
                test.add(&shell.buckets, &image, position, &setting);
            }
        }
    }

    test.before(context, actions, move |context, rejected, actions| {
        for resource in rejected.take(&mut request.resources) {
            let rejection = Rejection::new(ErrorCode::InvalidConfig, rejected.cause.clone());
            answered.push(result(resource.resource_type, resource.resource_name, Err(rejection)));
        }
        forward(context, request, answered, actions)
    })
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

/// Passes the request on to the controller. `answered` has the results for the resources that were removed from it.
fn forward(
    context: &RequestContext,
    request: IncrementalAlterConfigsRequest,
    answered: Vec<AlterConfigsResourceResponse>,
    actions: &mut Actions,
) -> Answer {
    // The level of the log can change while there is no controller.
    if request.resources.is_empty() {
        return context.respond(&IncrementalAlterConfigsResponse { responses: answered, ..Default::default() });
    }

    let mut forwarded = Vec::new();
    for resource in &request.resources {
        forwarded.push((resource.resource_type, resource.resource_name.clone()));
    }

    let shell = &context.shell;
    let request = Request::IncrementalAlterConfigs(request, Arc::clone(shell.node.static_config()));
    let reply = ask_and_apply(shell, request, actions);
    context.respond_later(async move {
        let mut response = match reply.await {
            Ok(Reply::IncrementalAlterConfigs(response)) => response,
            Ok(other) => unreachable!("the controller answered {other:?} to another question"),
            Err(rejection) => {
                let responses = all_failed(forwarded, &rejection, result);
                IncrementalAlterConfigsResponse { responses, ..Default::default() }
            }
        };
        response.responses.extend(answered);
        response
    })
}

fn result(resource_type: i8, resource_name: String, outcome: Result<(), Rejection>) -> AlterConfigsResourceResponse {
    let (error_code, error_message) = match outcome {
        Ok(()) => (0, None),
        Err(Rejection { code, message }) => (code.number(), Some(message)),
    };
    AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name }
}

impl ChangeRequest for IncrementalAlterConfigsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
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
