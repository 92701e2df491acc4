//! Fixed limits of the checks of certificates, which no setting changes.

use std::time::Duration;

/// How often to compare certificates with their files.
pub(super) const CERTIFICATE_CHECK: Duration = Duration::from_secs(2);
/// How long before a certificate expires the node begins to warn.
pub(super) const EXPIRY_NOTICE: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// How often the warning about an expiring certificate is repeated.
pub(super) const EXPIRY_WARNING: Duration = Duration::from_secs(24 * 60 * 60);
