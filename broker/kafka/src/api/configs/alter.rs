//! AlterConfigs (key 33): replaces all settings of resources. The controller decides. `incremental.rs` takes the same
//! steps with its own message types.

use std::sync::Arc;

use highwater_core::controller::subscriptions::{LETTER_OWNER, LETTER_TOPIC};
use highwater_core::controller::{Reply, Request};
use highwater_core::rejection::Rejection;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::{AlterConfigsRequest, AlterConfigsResponse};
use highwater_services::base::actions::Actions;

use super::dead_letters::{self, OwnerChange};
use super::forwarding::{all_failed, ask_and_apply};
use super::{config_resource, denial};
use crate::api::request::bucket::{BucketTest, NewSetting};
use crate::api::request::changes::{Change, ChangeRequest, change, codes, settings};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, mut request: AlterConfigsRequest, actions: &mut Actions) -> Answer {
    let shell = &context.shell;
    let image = shell.image();
    let rights = context.rights(&image);

    let mut answered = Vec::new();
    request.resources.retain_mut(|resource| {
        let Err(rejection) = authorize(&rights, resource) else { return true };
        answered.push(result(resource.resource_type, resource.resource_name.clone(), Err(rejection)));
        false
    });

    let mut test = BucketTest::default();
    for (position, resource) in request.resources.iter().enumerate() {
        if !resource.configs.iter().any(|config| config.name == "remote.bucket" && config.value.is_some()) {
            test.add_unset(&shell.buckets, position, resource.resource_type, &resource.resource_name);
        }
        for config in &resource.configs {
            if let Some(value) = &config.value {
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

/// Checks the client's rights, and adds the owner of dead letters.
fn authorize(rights: &Rights<'_>, resource: &mut AlterConfigsResource) -> Result<(), Rejection> {
    if let Some(rejection) = denial(rights, resource.resource_type, &resource.resource_name) {
        return Err(rejection);
    }

    let named = resource.configs.iter().map(|config| (config.name.as_str(), config.value.as_deref()));
    // The request removes the topic, unless it names one.
    let settings = [(LETTER_TOPIC, None)].into_iter().chain(named);
    if let OwnerChange::Set(owner) =
        dead_letters::check(rights, resource.resource_type, &resource.resource_name, settings)?
    {
        resource.configs.push(AlterableConfig { name: LETTER_OWNER.to_owned(), value: Some(owner) });
    }
    Ok(())
}

/// Passes the request on to the controller. `answered` has the results for the resources that were removed from it.
fn forward(
    context: &RequestContext,
    request: AlterConfigsRequest,
    answered: Vec<AlterConfigsResourceResponse>,
    actions: &mut Actions,
) -> Answer {
    if request.resources.is_empty() {
        return context.respond(&AlterConfigsResponse { responses: answered, ..Default::default() });
    }

    let mut forwarded = Vec::new();
    for resource in &request.resources {
        forwarded.push((resource.resource_type, resource.resource_name.clone()));
    }

    let shell = &context.shell;
    let request = Request::AlterConfigs(request, Arc::clone(shell.node.static_config()));
    let reply = ask_and_apply(shell, request, actions);
    context.respond_later(async move {
        let mut response = match reply.await {
            Ok(Reply::AlterConfigs(response)) => response,
            Ok(other) => unreachable!("the controller answered {other:?} to another question"),
            Err(rejection) => {
                let responses = all_failed(forwarded, &rejection, result);
                AlterConfigsResponse { responses, ..Default::default() }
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

impl ChangeRequest for AlterConfigsRequest {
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
            let configs = settings(altered.configs.iter().map(|config| (&config.name, &config.value)));
            let code = codes.get(&(altered.resource_type, &altered.resource_name)).copied();
            changes.push(change(resource, format!("replace all: {configs}"), code));
        }
        changes
    }
}
