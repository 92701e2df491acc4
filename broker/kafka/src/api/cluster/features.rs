//! UpdateFeatures (key 57): finalizes feature levels.

use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn update(context: &RequestContext, request: UpdateFeaturesRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        let error_message = Some(missing_right(Operation::Alter));
        return context.respond(&UpdateFeaturesResponse { error_message, ..failed(code) });
    }
    if !has_time(request.timeout_ms) {
        return context.respond(&failed(ErrorCode::RequestTimedOut));
    }
    let within = request_timeout(request.timeout_ms);
    let reply = context.server.cluster().ask_controller(requests::UpdateFeatures(request), within, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => failed(controller_error_code(&error)),
        }
    })
}

fn failed(code: ErrorCode) -> UpdateFeaturesResponse {
    UpdateFeaturesResponse { error_code: code.number(), ..Default::default() }
}

impl ChangeRequest for UpdateFeaturesRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let code = response.map(|response| response.error_code);
        self.feature_updates
            .iter()
            .map(|update| change("cluster", format!("{}={}", update.feature, update.max_version_level), code))
            .collect()
    }
}
