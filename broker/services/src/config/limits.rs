//! Fixed limits of the configuration, which no setting changes.

/// The default of `queued.max.request.bytes`.
pub(super) const REQUEST_BYTES: usize = 256 << 20;
