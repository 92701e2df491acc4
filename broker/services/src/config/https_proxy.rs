//! `https.proxy`: the proxy for requests to the identity provider and the bucket.

use highwater_http::Proxy;

use super::keys::HTTPS_PROXY;
use super::{ConfigError, RawConfig};

/// Reads `https.proxy`. The variable `HTTPS_PROXY` is ignored: many hosts set it for all programs, and a node may not
/// need a proxy.
pub(super) fn read(given: &RawConfig) -> Result<Proxy, ConfigError> {
    let Some(url) = HTTPS_PROXY.get(&given.own) else { return Ok(Proxy::default()) };
    Proxy::of_setting(HTTPS_PROXY.name(), &url).map_err(ConfigError::BadValue)
}
