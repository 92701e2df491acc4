//! UnregisterBroker (key 64): removes a broker that is permanently gone.

use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: UnregisterBrokerRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        let error_message = Some(missing_right(Operation::Alter));
        return context.respond(&UnregisterBrokerResponse { error_message, ..failed(code) });
    }
    let reply = context.server.cluster().ask_controller(requests::UnregisterBroker(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => failed(controller_error_code(&error)),
        }
    })
}

fn failed(code: ErrorCode) -> UnregisterBrokerResponse {
    UnregisterBrokerResponse { error_code: code.number(), ..Default::default() }
}

impl ChangeRequest for UnregisterBrokerRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let code = response.map(|response| response.error_code);
        vec![change(format!("broker:{}", self.broker_id), "unregister", code)]
    }
}
