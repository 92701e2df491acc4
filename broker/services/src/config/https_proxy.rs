//! `https.proxy`: the way to the identity provider and the bucket.

use highwater_http::Proxy;

use super::{ConfigError, RawConfig};

pub(super) const HTTPS_PROXY: &str = "https.proxy";

/// The variable `HTTPS_PROXY` does not count: many hosts set it for all programs, and a node may have a direct way.
pub(super) fn read(given: &RawConfig) -> Result<Proxy, ConfigError> {
    let Some(url) = given.own_value(HTTPS_PROXY) else { return Ok(Proxy::default()) };
    Proxy::of_setting(HTTPS_PROXY, url).map_err(ConfigError::BadValue)
}
