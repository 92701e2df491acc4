//! The users' passwords: DescribeUserScramCredentials (key 50), AlterUserScramCredentials (51).

use std::collections::BTreeMap;

use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::security::credentials::{CredentialEdit, ScramMechanism};
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use highwater_protocol::message::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use highwater_protocol::message::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use highwater_protocol::message::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;
use highwater_services::security::password::credential_of_salted;

use crate::api::request::changes::{Change, ChangeRequest, change, codes};
use crate::api::request::errors::{reserve_list, unconfirmed};
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

/// Describes the SCRAM credentials of all users, or of the named ones. Reveals only mechanisms and iteration counts.
pub(crate) fn describe(
    context: &RequestContext,
    request: DescribeUserScramCredentialsRequest,
    _: &mut Actions,
) -> Answer {
    context.respond_broad(move |context| match describe_users(context, request) {
        Ok(results) => DescribeUserScramCredentialsResponse {
            error_message: None,
            results,
            ..DescribeUserScramCredentialsResponse::default()
        },
        Err(Rejection { code, message }) => DescribeUserScramCredentialsResponse {
            error_code: code.number(),
            error_message: Some(message),
            ..DescribeUserScramCredentialsResponse::default()
        },
    })
}

fn describe_users(
    context: &RequestContext,
    request: DescribeUserScramCredentialsRequest,
) -> Result<Vec<DescribeUserScramCredentialsResult>, Rejection> {
    // A user in the response, before and after that is encoded.
    const FIXED_BYTES: usize = 256;
    const COPIES: usize = 3;

    check(context, Operation::Describe)?;
    let image = context.server.image();
    let mut times_named: BTreeMap<&str, usize> = BTreeMap::new();
    match request.users.as_ref().filter(|users| !users.is_empty()) {
        Some(users) => users.iter().for_each(|user| *times_named.entry(&user.name).or_default() += 1),
        None => times_named.extend(image.security.credentials.users().map(|(user, _)| (user, 1))),
    }

    let bytes = times_named.keys().map(|user| FIXED_BYTES + COPIES * user.len()).sum();
    let _reserved = reserve_list(bytes, "too many users for one request: name fewer")?;
    Ok(times_named.into_iter().map(|(user, times)| describe_user(&image, user.to_owned(), times > 1)).collect())
}

fn describe_user(image: &Image, user: String, is_repeated: bool) -> DescribeUserScramCredentialsResult {
    let (code, error_message, credential_infos) = match image.security.credentials.of_user(&user) {
        _ if is_repeated => {
            let message = "Cannot describe SCRAM credentials for the same user twice in a single request";
            (ErrorCode::DuplicateResource, Some(format!("{message}: {user}")), Vec::new())
        }
        None => {
            let message = format!("Attempt to describe a user credential that does not exist: {user}");
            (ErrorCode::ResourceNotFound, Some(message), Vec::new())
        }
        Some(credentials) => {
            let infos = credentials.iter().map(|(mechanism, credential)| CredentialInfo {
                mechanism: mechanism.number(),
                iterations: credential.iterations,
            });
            (ErrorCode::None, None, infos.collect())
        }
    };
    DescribeUserScramCredentialsResult { user, error_code: code.number(), error_message, credential_infos }
}

/// Changes credentials. A salted password is enough to log in, so it does not leave this function.
pub(crate) fn alter(
    context: &RequestContext,
    request: AlterUserScramCredentialsRequest,
    actions: &mut Actions,
) -> Answer {
    let removed = request.deletions.into_iter().map(|deletion| CredentialEdit {
        user: deletion.name,
        mechanism: deletion.mechanism,
        credential: None,
        only_if_new: false,
    });
    let edits: Vec<CredentialEdit> = removed.chain(request.upsertions.into_iter().map(upsertion)).collect();
    let mut users: Vec<String> = edits.iter().map(|edit| edit.user.clone()).collect();
    users.sort_unstable();
    users.dedup();
    if let Err(failure) = check(context, Operation::Alter) {
        return context.respond(&alter_failed(users, failure));
    }
    let reply = context.server.cluster().ask_controller(requests::AlterCredentials(edits), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => alter_failed(users, unconfirmed(&error)),
        }
    })
}

fn alter_failed(users: Vec<String>, Rejection { code, message }: Rejection) -> AlterUserScramCredentialsResponse {
    let error_code = code.number();
    let mut results = Vec::new();
    for user in users {
        results.push(AlterUserScramCredentialsResult { user, error_code, error_message: Some(message.clone()) });
    }
    AlterUserScramCredentialsResponse { results, ..AlterUserScramCredentialsResponse::default() }
}

fn upsertion(given: ScramCredentialUpsertion) -> CredentialEdit {
    // The controller rejects an unknown mechanism, whatever the keys are.
    let mechanism = ScramMechanism::from_number(given.mechanism).unwrap_or(ScramMechanism::Sha256);
    let credential = credential_of_salted(mechanism, &given.salted_password, given.salt.to_vec(), given.iterations);
    CredentialEdit { user: given.name, mechanism: given.mechanism, credential: Some(credential), only_if_new: false }
}

fn check(context: &RequestContext, operation: Operation) -> Result<(), Rejection> {
    context.require(operation, Resource::Cluster).map_err(|code| Rejection::new(code, missing_right(operation)))
}

impl ChangeRequest for AlterUserScramCredentialsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| all.results.iter().map(|result| (result.user.as_str(), result.error_code)));
        let deleted = self.deletions.iter().map(|deletion| (&deletion.name, "delete the password"));
        let set = self.upsertions.iter().map(|upsertion| (&upsertion.name, "set the password"));

        let mut changes = Vec::new();
        for (user, detail) in deleted.chain(set) {
            let code = codes.get(user.as_str()).copied();
            changes.push(change(format!("user:{user}"), detail, code));
        }
        changes
    }
}
