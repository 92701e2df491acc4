//! EndSessions (key 32018), version 0: logs a user out of the console. Only Highwater has it.
//!
//! A client sends it to each node, because a node may have sessions that no other knows.

use futures_util::future::join_all;
use highwater_core::controller::logins::{Logins, StoredLogin};
use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::{EndSessionsRequest, EndSessionsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn end(context: &RequestContext, request: EndSessionsRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&failed(code, missing_right(Operation::Alter)));
    }

    let server = &context.server;
    // A session that has expired only by a disputed clock may be valid again later.
    let now = server.clock().earliest();
    let mut users = Vec::new();
    let mut own_logins = server.security().own_logins().lock();
    for login in logins_of(&own_logins, &request.user, now) {
        own_logins.remove(&login.id);
        users.push(login.user);
    }
    drop(own_logins);

    let mut replies = Vec::new();
    for login in logins_of(&server.image().logins, &request.user, now) {
        replies.push(server.cluster().ask_controller(requests::EndLogin(login.id), CONTROLLER_WAIT, actions));
        users.push(login.user);
    }
    context.respond_later(async move {
        match join_all(replies).await.into_iter().find_map(Result::err) {
            Some(error) => {
                failed(controller_error_code(&error), "the controller did not confirm the change: repeat it".to_owned())
            }
            None => EndSessionsResponse { users, ..EndSessionsResponse::default() },
        }
    })
}

/// Returns the unexpired logins of a user, found by user name or by display name, which may be all that an
/// administrator knows.
fn logins_of(logins: &Logins, user: &str, now: Timestamp) -> Vec<StoredLogin> {
    let is_meant = |login: &StoredLogin| {
        login.user == user || login.name.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(user))
    };
    logins.iter().filter(|login| is_meant(login) && now.0 < login.last_ms()).cloned().collect()
}

fn failed(code: ErrorCode, message: String) -> EndSessionsResponse {
    EndSessionsResponse { error_code: code.number(), error_message: Some(message), ..EndSessionsResponse::default() }
}

impl ChangeRequest for EndSessionsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if response.is_some_and(|response| response.error_code == 0 && response.users.is_empty()) {
            return Vec::new();
        }
        vec![change(format!("user:{}", self.user), "end sessions", response.map(|response| response.error_code))]
    }
}
