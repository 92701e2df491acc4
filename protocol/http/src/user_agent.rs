//! How the client names itself to servers and proxies.

/// Firewalls reject requests that name no program.
pub(crate) const PROGRAM: &str = concat!("highwater/", env!("CARGO_PKG_VERSION"));
