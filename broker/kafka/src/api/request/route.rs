//! Routes an API key to its handler.

use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::message::Message;
use highwater_protocol::wire::Reader;
use highwater_services::base::actions::Actions;

use super::changes::{self, ChangeRequest};
use super::{Answer, RequestContext};

/// An API key that is served.
pub(crate) struct ApiRoute {
    pub(crate) key: ApiKey,
    pub(crate) needs: Needs,
    /// Decodes a request's body and handles it.
    pub(crate) handle: fn(&RequestContext, Reader, &mut Actions) -> Result<Answer, DecodeError>,
}

/// The permissions that a request's handler may check. Some handlers require only one of those listed.
pub(crate) type Needs = &'static [(Operation, ResourceType)];

/// The signature of all handlers.
pub(crate) type Handler<R> = fn(&RequestContext, R, &mut Actions) -> Answer;

/// Decodes a request's body and handles it. Ignores further bytes, as Kafka does: librdkafka adds three to a request for
/// all topics.
pub(crate) fn plain<R: Message>(
    context: &RequestContext,
    mut reader: Reader,
    actions: &mut Actions,
    handler: Handler<R>,
) -> Result<Answer, DecodeError> {
    Ok(handler(context, R::decode(&mut reader, context.version)?, actions))
}

/// Decodes a request's body, handles it, and reports its changes to the audit log.
pub(crate) fn audited<R: ChangeRequest + Send + 'static>(
    context: &RequestContext,
    mut reader: Reader,
    actions: &mut Actions,
    handler: Handler<R>,
) -> Result<Answer, DecodeError> {
    Ok(changes::report(context, R::decode(&mut reader, context.version)?, actions, handler))
}

/// Passes the body to a handler that decodes it when it has the memory for that.
pub(crate) fn undecoded(
    context: &RequestContext,
    reader: Reader,
    _: &mut Actions,
    handler: fn(&RequestContext, Reader) -> Result<Answer, DecodeError>,
) -> Result<Answer, DecodeError> {
    handler(context, reader)
}

/// Handles a request without decoding its body, which may hold a password.
pub(crate) fn unread(
    context: &RequestContext,
    _: Reader,
    actions: &mut Actions,
    handler: Handler<()>,
) -> Result<Answer, DecodeError> {
    Ok(handler(context, (), actions))
}
