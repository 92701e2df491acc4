//! Fixed limits of logins and the audit log, which no setting changes.

use std::time::Duration;

/// Longest session of a login with a token, even if the token expires later.
pub(super) const TOKEN_TIME: Duration = Duration::from_secs(100 * 365 * 24 * 60 * 60);
/// Time limit for the answer of an identity provider.
pub(super) const KEY_FILE_TIME: Duration = Duration::from_secs(10);
/// Minimum interval between two fetches of the identity provider's keys that tokens with an unknown key trigger.
pub(super) const KEY_INTERVAL: Duration = Duration::from_secs(1);
/// How long a login with an unknown key waits for the next fetch of the keys.
pub(super) const KEY_WAIT: Duration = Duration::from_secs(5);
/// How long a node caches the identity provider's discovery document, or a failure to get it.
pub(super) const DISCOVERY_TIME: Duration = Duration::from_secs(60);
pub(super) const DISCOVERY_RETRY: Duration = Duration::from_secs(1);
/// How long a login waits for the identity provider's UserInfo.
pub(super) const USER_INFO_WAIT: Duration = Duration::from_secs(4);
/// How long a UserInfo response is cached.
pub(super) const USER_INFO_TIME: Duration = Duration::from_secs(60);
/// How many UserInfo responses are cached.
pub(super) const USER_INFOS: usize = 128;
/// How many verified passwords are cached, so that they need not be hashed again.
pub(super) const KNOWN_PASSWORDS: usize = 10_000;
/// How long a verified password is cached.
pub(super) const KNOWN_PASSWORD_TIME: Duration = Duration::from_secs(600);
/// How many clients of users with a password rotation a node remembers by name, each with its last login.
pub(super) const ROTATING_CLIENTS: usize = 4096;
/// How many of [`ROTATING_CLIENTS`] may belong to one user.
pub(super) const ROTATING_CLIENTS_PER_USER: usize = 256;
/// Maximum length of the client id that a login keeps. Longer ones are cut.
pub const CLIENT_ID_BYTES: usize = 128;
/// Maximum number of distinct events of the last minute that the audit log tracks to merge repeats.
pub(super) const AUDIT_EVENTS: usize = 10_000;
/// Lines that wait while the output of the audit log is slow. Without free memory, the limit is [`AUDIT_EVENTS`].
pub(super) const AUDIT_LINES: usize = 100_000;
/// Estimated memory of one queued line of the audit log.
pub(super) const AUDIT_LINE_BYTES: usize = 1024;
/// Lines that go to the file of the audit log in one write.
pub(super) const AUDIT_LINES_PER_WRITE: usize = 1000;
/// How many series of offset commits without a group member a node tracks.
pub(super) const COMMIT_SERIES: usize = 50_000;
/// The pause that ends a series of commits without a member.
pub(super) const COMMIT_SERIES_PAUSE: Duration = Duration::from_secs(15 * 60);
/// How many commits of a series without a group member the audit log reports as resets.
pub(super) const RESETS_OF_A_SERIES: u32 = 3;
/// Maximum size of the group names in a token, each counted with its quotes and a comma.
pub const TOKEN_GROUP_BYTES: usize = 64 * 1024;
/// Maximum number of topics for which a connection caches its permissions.
pub(super) const REMEMBERED_TOPICS: usize = 256;
