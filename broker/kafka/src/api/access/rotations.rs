//! RotatePassword (key 32024, only Highwater has it), version 0: gives a user a new password, and keeps the old one
//! valid for a while.
//!
//! AlterUserScramCredentials cannot do that. Its clients draw a new salt, and a broker without rotations would skip an
//! added field and revoke the old password.

use highwater_common::units::exact_duration;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::security::credentials::{
    ScramMechanism, UserCredentials, is_same_password, no_such_user,
};
use highwater_core::controller::security::rotations::NewPassword;
use highwater_core::rejection::Rejection;
use highwater_node::ReplicaError;
use highwater_protocol::acl::Operation;
use highwater_protocol::capacity::check_length;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::rotate_password_request::RotatedCredential;
use highwater_protocol::message::rotate_password_response::CurrentSalt;
use highwater_protocol::message::{RotatePasswordRequest, RotatePasswordResponse};
use highwater_protocol::scram::RotationStep;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;
use highwater_services::security::password::credential_of_salted;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_outcome;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: RotatePasswordRequest, actions: &mut Actions) -> Answer {
    take_step(context, request, actions).unwrap_or_else(|rejection| context.respond(&failed(rejection)))
}

fn take_step(
    context: &RequestContext,
    request: RotatePasswordRequest,
    actions: &mut Actions,
) -> Result<Answer, Rejection> {
    let invalid = |message: String| Rejection::new(ErrorCode::InvalidRequest, message);
    context
        .require(Operation::Alter, Resource::Cluster)
        .map_err(|code| Rejection::new(code, missing_right(Operation::Alter)))?;

    let RotatePasswordRequest { user, step, overlap_ms, credentials } = request;
    let step = RotationStep::from_number(step).ok_or_else(|| invalid(format!("a rotation has no step {step}")))?;
    check_length("the user's name", &user).map_err(invalid)?;
    let credentials = derive(credentials)?;

    let image = context.server.image();
    if step != RotationStep::Check {
        // A controller of an older release cannot decode the command, so it would never answer.
        image.check_rotations()?;
    }

    let cluster = context.server.cluster();
    Ok(match step {
        RotationStep::Check => context.respond(&describe(&image, &user, &credentials, cluster.clock().wall)?),
        RotationStep::Start => {
            let command = requests::StartRotation(NewPassword { user: user.clone(), credentials, overlap_ms });
            respond_after(context, user, cluster.ask_controller(command, CONTROLLER_WAIT, actions))
        }
        RotationStep::Finish => {
            let command = requests::FinishRotation(user.clone());
            respond_after(context, user, cluster.ask_controller(command, CONTROLLER_WAIT, actions))
        }
    })
}

/// Derives the keys to store. A salted password is enough to log in, so it does not leave this function.
fn derive(given: Vec<RotatedCredential>) -> Result<UserCredentials, Rejection> {
    let mut credentials = UserCredentials::new();
    for RotatedCredential { mechanism, iterations, salt, salted_password } in given {
        let known = ScramMechanism::from_number(mechanism);
        let Some(known) = known.filter(|known| !credentials.contains_key(known)) else {
            let message = format!("SCRAM mechanism {mechanism} is unknown, or the request has it twice");
            return Err(Rejection::new(ErrorCode::UnsupportedSaslMechanism, message));
        };
        credentials.insert(known, credential_of_salted(known, &salted_password, salt.to_vec(), iterations));
    }
    Ok(credentials)
}

/// Responds with the state of a user, once the controller has changed it.
fn respond_after(
    context: &RequestContext,
    user: String,
    reply: impl Future<Output = Result<Result<(), Rejection>, ReplicaError>> + Send + 'static,
) -> Answer {
    let cluster = context.server.cluster().clone();
    context.respond_later(async move {
        let outcome = controller_outcome(reply.await);
        let described =
            outcome.and_then(|()| describe(&cluster.image(), &user, &UserCredentials::new(), cluster.clock().wall));
        described.unwrap_or_else(failed)
    })
}

/// Returns the salts of a user, the end of its rotation, and whether `given` is one of that rotation's two passwords.
fn describe(
    image: &Image,
    user: &str,
    given: &UserCredentials,
    now: Timestamp,
) -> Result<RotatePasswordResponse, Rejection> {
    let current = image.security.credentials.of_user(user).ok_or_else(|| no_such_user(user))?;
    let mut response = RotatePasswordResponse::default();
    for (mechanism, credential) in current {
        response.salts.push(CurrentSalt {
            mechanism: mechanism.number(),
            iterations: credential.iterations,
            salt: credential.salt.clone().into(),
        });
    }

    if let Some(rotation) = image.security.rotations.active(user, now) {
        response.overlap_ends_ms = rotation.ends.0;
        response.is_in_rotation = is_same_password(current, given) || is_same_password(&rotation.old, given);
    }
    Ok(response)
}

fn failed(Rejection { code, message }: Rejection) -> RotatePasswordResponse {
    RotatePasswordResponse { error_code: code.number(), error_message: Some(message), ..Default::default() }
}

impl ChangeRequest for RotatePasswordRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let detail = match RotationStep::from_number(self.step) {
            Some(RotationStep::Start) => {
                format!("set the password, and keep the old one for {}", exact_duration(self.overlap_ms))
            }
            Some(RotationStep::Finish) => "revoke the old password".to_owned(),
            Some(RotationStep::Check) | None => return None,
        };
        Some(change(format!("user:{}", self.user), detail, response.map(|response| response.error_code)))
    }
}
