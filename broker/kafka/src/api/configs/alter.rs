//! AlterConfigs (key 33): replaces all settings of resources. The controller decides. `forwarding.rs` has the steps.

use std::sync::Arc;

use highwater_core::config::Settings;
use highwater_core::config::declared::group::LETTER_TOPIC;
use highwater_core::config::declared::tiering::REMOTE_BUCKET;
use highwater_core::controller::subscriptions::LETTER_OWNER;
use highwater_core::controller::{Request, requests};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::message::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::alter_configs_response::AlterConfigsResourceResponse;
use highwater_protocol::message::{AlterConfigsRequest, AlterConfigsResponse};

use super::config_resource;
use super::dead_letters::{self, OwnerChange};
use super::forwarding::{AlterRequest, Next, ResourceName, ResourceResult};
use crate::api::request::changes::{Change, ChangeRequest, change, codes, settings};
use crate::api::request::rights::Rights;

impl AlterRequest for AlterConfigsRequest {
    type Resource = AlterConfigsResource;
    type Response = AlterConfigsResponse;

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
        // The request removes the bucket, unless it names one.
        if !resource.configs.iter().any(|config| config.name == REMOTE_BUCKET.name() && config.value.is_some()) {
            values.push((REMOTE_BUCKET.name(), None));
        }
        for config in resource.configs.iter().filter(|config| config.value.is_some()) {
            values.push((config.name.as_str(), config.value.as_deref()));
        }
        values
    }

    /// Records the requesting user as the owner of a group's dead letters, whose permissions are used to write them.
    fn prepare(rights: &Rights<'_>, resource: &mut AlterConfigsResource, _: bool) -> Result<Next, Rejection> {
        let named = resource.configs.iter().map(|config| (config.name.as_str(), config.value.as_deref()));
        // The request removes the topic, unless it names one.
        let settings = [(LETTER_TOPIC.name(), None)].into_iter().chain(named);
        let change = dead_letters::check(rights, resource.resource_type, &resource.resource_name, settings)?;
        if let OwnerChange::Set(owner) = change {
            resource.configs.push(AlterableConfig { name: LETTER_OWNER.to_owned(), value: Some(owner) });
        }
        Ok(Next::AskController)
    }

    fn for_controller(self, static_config: Arc<Settings>) -> impl TypedRequest<Request, Reply = AlterConfigsResponse> {
        requests::AlterConfigs(self, static_config)
    }

    fn response(reply: Option<AlterConfigsResponse>, results: Vec<ResourceResult>) -> AlterConfigsResponse {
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

impl ChangeRequest for AlterConfigsRequest {
    fn changes(&self, response: Option<&AlterConfigsResponse>) -> impl IntoIterator<Item = Change> {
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
