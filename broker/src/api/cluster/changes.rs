//! Changes to the cluster: UpdateFeatures (key 57) finalizes feature levels, UnregisterBroker (64) removes a broker
//! that is gone for good.

use highwater_core::controller::{Reply, Request};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{
    UnregisterBrokerRequest, UnregisterBrokerResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::api::request::rights::missing_right;
use crate::api::topics::create::{controller_code, has_time, request_timeout};
use crate::api::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::limits::CONTROLLER_WAIT;
use crate::security::access::Resource;

pub(crate) fn update_features(
    context: &RequestContext,
    request: UpdateFeaturesRequest,
    actions: &mut Actions,
) -> Answer {
    let failed = |code: ErrorCode| UpdateFeaturesResponse { error_code: code.number(), ..Default::default() };
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        let error_message = Some(missing_right(Operation::Alter));
        return context.respond(&UpdateFeaturesResponse { error_message, ..failed(code) });
    }
    if !has_time(request.timeout_ms) {
        return context.respond(&failed(ErrorCode::RequestTimedOut));
    }
    let within = request_timeout(request.timeout_ms);
    let reply = context.shell.ask_controller(Request::UpdateFeatures(request), within, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(Reply::UpdateFeatures(response)) => response,
            other => failed(controller_code(other)),
        }
    })
}

pub(crate) fn unregister_broker(
    context: &RequestContext,
    request: UnregisterBrokerRequest,
    actions: &mut Actions,
) -> Answer {
    let failed = |code: ErrorCode| UnregisterBrokerResponse { error_code: code.number(), ..Default::default() };
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        let error_message = Some(missing_right(Operation::Alter));
        return context.respond(&UnregisterBrokerResponse { error_message, ..failed(code) });
    }
    let reply = context.shell.ask_controller(Request::UnregisterBroker(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(Reply::UnregisterBroker(response)) => response,
            other => failed(controller_code(other)),
        }
    })
}
