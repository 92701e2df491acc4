//! ImportUsers (key 32010, only Highwater has it), version 0: creates users from the keys that another cluster has stored.
//! AlterUserScramCredentials cannot do that: it takes a salted password, which no cluster keeps.

use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{ImportUsersRequest, ImportUsersResponse};
use highwater_protocol::scram::ImportOutcome;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

/// The error for an import that the controller did not confirm. A leader of an older release cannot decode the request,
/// and answers as if it did not lead.
const NO_ANSWER: &str = "the controller did not confirm the import: repeat it, once all nodes have this release";

pub(crate) fn handle(context: &RequestContext, request: ImportUsersRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&failed(code, missing_right(Operation::Alter)));
    }
    let reply = context.server.cluster().ask_controller(requests::ImportUsers(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => failed(controller_error_code(&error), NO_ANSWER.to_owned()),
        }
    })
}

fn failed(code: ErrorCode, message: String) -> ImportUsersResponse {
    ImportUsersResponse { error_code: code.number(), error_message: Some(message), ..ImportUsersResponse::default() }
}

impl ChangeRequest for ImportUsersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let Some(response) = response.filter(|response| response.error_code == 0) else {
            let code = response.map(|response| response.error_code);
            return self.users.iter().map(|user| imported(&user.name, code)).collect();
        };

        let unchanged = [ImportOutcome::Unchanged.number(), ImportOutcome::Kept.number()];
        let changed = response.results.iter().filter(|result| !unchanged.contains(&result.outcome));
        changed.map(|result| imported(&result.name, Some(result.error_code))).collect()
    }
}

fn imported(user: &str, code: Option<i16>) -> Change {
    change(format!("user:{user}"), "import the password", code)
}
