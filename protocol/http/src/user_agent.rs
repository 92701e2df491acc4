//! How the client names itself to servers and proxies.

/// The `User-Agent` of all requests. Firewalls reject requests without one.
pub(crate) const PROGRAM: &str = concat!("highwater/", env!("CARGO_PKG_VERSION"));
