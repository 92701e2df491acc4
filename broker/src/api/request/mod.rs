//! What all handlers share: the context of a request, rights, quotas, the audit log, and responses.

pub(crate) mod changes;
pub(crate) mod mute;
pub(crate) mod response;
pub(crate) mod rights;
pub(crate) mod throttling;
