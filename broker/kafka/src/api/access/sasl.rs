//! SaslHandshake (key 17), versions 0 and 1, and SaslAuthenticate (key 36), versions 0 to 2, of clients that need no login, or have
//! not begun one. `server/login.rs` handles logins.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{SaslAuthenticateResponse, SaslHandshakeResponse};
use highwater_services::base::actions::Actions;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn handshake(context: &RequestContext, (): (), _: &mut Actions) -> Answer {
    let error_code = ErrorCode::IllegalSaslState.number();
    context.respond(&SaslHandshakeResponse { error_code, ..SaslHandshakeResponse::default() })
}

pub(crate) fn authenticate(context: &RequestContext, (): (), _: &mut Actions) -> Answer {
    context.respond(&SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.number(),
        error_message: Some("SaslAuthenticate request received after successful authentication".to_owned()),
        ..SaslAuthenticateResponse::default()
    })
}
