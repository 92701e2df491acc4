//! What all handlers share: the context of a request, rights, quotas, the audit log, and responses.

pub(crate) mod bucket;
pub(crate) mod changes;
mod context;
pub(crate) mod deletion;
pub(crate) mod errors;
pub(crate) mod mute;
mod owner;
pub(crate) mod remote_client;
pub(crate) mod response;
pub(crate) mod rights;
pub(crate) mod route;
pub(crate) mod throttling;
pub(crate) mod timeouts;
pub(crate) mod tracking;

pub(crate) use self::context::{Answer, RequestContext};
