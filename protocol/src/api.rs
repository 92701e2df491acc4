//! API keys, their versions, and the header versions that they use.

#[allow(clippy::all, reason = "generated code has the same form for every key, even if a simpler one exists")]
pub mod generated;

pub use generated::ApiKey;

/// A version that this crate does not support.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{} version {version} is not supported; {low} to {high} are", key.name())]
pub struct UnknownVersion {
    /// The request.
    pub key: ApiKey,
    /// The requested version.
    pub version: i16,
    /// The lowest supported version.
    pub low: i16,
    /// The highest supported version.
    pub high: i16,
}

impl ApiKey {
    /// Returns the key's number.
    pub fn number(self) -> i16 {
        self as i16
    }

    /// Returns whether a version has compact lengths and tagged fields (KIP-482).
    pub fn is_flexible(self, version: i16) -> bool {
        self.flexible_from().is_some_and(|from| version >= from)
    }

    /// Returns the version of the request header.
    pub fn request_header_version(self, version: i16) -> i16 {
        if self.is_flexible(version) { 2 } else { 1 }
    }

    /// Returns the version of the response header. ApiVersions always uses the oldest, because a client reads that
    /// response before it knows the broker's versions.
    pub fn response_header_version(self, version: i16) -> i16 {
        if self != Self::ApiVersions && self.is_flexible(version) { 1 } else { 0 }
    }

    /// Returns the versions to advertise in ApiVersions. Produce is advertised from 0, although versions 0 to 2 are
    /// rejected, because librdkafka derives its features from the lowest version.
    pub fn advertised(self) -> (i16, i16) {
        let (low, high) = self.versions();
        if self == Self::Produce { (0, high) } else { (low, high) }
    }
}

pub(crate) fn version_is_known(key: ApiKey, version: i16) -> Result<(), UnknownVersion> {
    let (low, high) = key.versions();
    if (low..=high).contains(&version) { Ok(()) } else { Err(UnknownVersion { key, version, low, high }) }
}
