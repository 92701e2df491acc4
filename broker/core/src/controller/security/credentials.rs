//! The users' credentials: what a broker needs to check a password by SCRAM (RFC 5802), and from which nobody can log
//! in.

use std::collections::btree_map::{BTreeMap, Entry};
use std::fmt;

use highwater_protocol::error_code::ErrorCode;
use rpds::RedBlackTreeMapSync;

use super::stored::{CredentialChange, CredentialRemovedChange};
use crate::controller::change::{Change, Kind};
use crate::rejection::Rejection;

/// Number of hash iterations that Kafka allows.
pub const ITERATIONS: std::ops::RangeInclusive<i32> = 4096..=16384;

/// A SCRAM mechanism.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ScramMechanism {
    /// SCRAM-SHA-256
    Sha256,
    /// SCRAM-SHA-512
    Sha512,
}

impl ScramMechanism {
    /// All SCRAM mechanisms.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    /// Returns the mechanism's number in Kafka's protocol.
    pub fn number(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    /// Finds a mechanism by its number in Kafka's protocol.
    pub fn from_number(number: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.number() == number)
    }

    /// Returns the mechanism's name in SASL.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Returns the length of its stored key and of its server key.
    pub(super) fn key_bytes(self) -> usize {
        match self {
            Self::Sha256 => 32,
            Self::Sha512 => 64,
        }
    }
}

/// What a broker stores of a password.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Credential {
    /// The salt of the hash.
    pub salt: Vec<u8>,
    /// H(HMAC(salted password, "Client Key"))
    pub stored_key: Vec<u8>,
    /// HMAC(salted password, "Server Key")
    pub server_key: Vec<u8>,
    /// Number of hash iterations.
    pub iterations: i32,
    /// The security epoch in which the credential was created. Changing the password keeps this value, so that existing
    /// connections stay open.
    pub since: u64,
}

/// Omits the keys, which must never be printed.
impl fmt::Debug for Credential {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "Credential {{ iterations: {}, since: {} }}", self.iterations, self.since)
    }
}

impl Credential {
    /// Returns the id of the password that this credential was derived from.
    pub fn id(&self) -> PasswordId {
        PasswordId(self.stored_key.first_chunk().copied().unwrap_or_default())
    }
}

/// Tells the passwords of a user apart, so that a session can remember which one it has used. It is the beginning of a
/// stored key, and must never be used to verify a password.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct PasswordId([u8; 8]);

impl fmt::Debug for PasswordId {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("(secret)")
    }
}

/// What a broker stores of a user's password, for each mechanism that the user can log in with.
pub type UserCredentials = BTreeMap<ScramMechanism, Credential>;

/// The credentials of all users.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Credentials(RedBlackTreeMapSync<String, UserCredentials>);

/// A change of one credential.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CredentialEdit {
    /// The user's name.
    pub user: String,
    /// Kafka's number of the mechanism, which may be unknown.
    pub mechanism: i8,
    /// The new credential. None removes it.
    pub credential: Option<Credential>,
    /// Change nothing if the user has a credential already.
    pub only_if_new: bool,
}

impl Credentials {
    /// Returns a user's credential for a mechanism.
    pub fn get(&self, user: &str, mechanism: ScramMechanism) -> Option<&Credential> {
        self.0.get(user)?.get(&mechanism)
    }

    /// Returns all users with their credentials.
    pub fn users(&self) -> impl Iterator<Item = (&str, &UserCredentials)> {
        self.0.iter().map(|(user, credentials)| (user.as_str(), credentials))
    }

    /// Returns the number of users.
    pub(super) fn count(&self) -> usize {
        self.0.size()
    }

    /// Returns a user's credentials.
    pub fn of_user(&self, user: &str) -> Option<&UserCredentials> {
        self.0.get(user)
    }

    pub(super) fn fold(&mut self, change: CredentialChange, epoch: u64) {
        let Some(mechanism) = stored_mechanism(change.mechanism) else { return };
        let mut of_user = self.0.get(&change.user).cloned().unwrap_or_default();
        let since = match of_user.entry(mechanism) {
            // In a snapshot it is given.
            _ if change.since > 0 => change.since,
            Entry::Occupied(before) => before.get().since,
            Entry::Vacant(_) => epoch,
        };
        let CredentialChange { user, salt, stored_key, server_key, iterations, .. } = change;
        of_user.insert(mechanism, Credential { salt, stored_key, server_key, iterations, since });
        self.0.insert_mut(user, of_user);
    }

    pub(super) fn remove(&mut self, change: &CredentialRemovedChange) {
        let Some(mechanism) = stored_mechanism(change.mechanism) else { return };
        let Some(of_user) = self.0.get_mut(&change.user) else { return };
        of_user.remove(&mechanism);
        if of_user.is_empty() {
            self.0.remove_mut(&change.user);
        }
    }

    pub(super) fn as_changes(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (user, credentials) in self.users() {
            for (mechanism, credential) in credentials {
                changes.push(change(user, *mechanism, credential, credential.since));
            }
        }
        changes
    }
}

/// Whether two sets of credentials have the same mechanisms, and the same password and salt for each.
pub fn is_same_password(one: &UserCredentials, other: &UserCredentials) -> bool {
    one.keys().eq(other.keys())
        && one.values().zip(other.values()).all(|(one, other)| one.stored_key == other.stored_key)
}

/// Whether one of these credentials belongs to the password with this id.
pub fn has_password(credentials: &UserCredentials, id: PasswordId) -> bool {
    credentials.values().any(|credential| credential.id() == id)
}

/// Returns the rejection of a request about a user without credentials.
pub fn no_such_user(user: &str) -> Rejection {
    let message = format!("the cluster stores no password for user {user}: see `highwater user list`");
    Rejection::new(ErrorCode::ResourceNotFound, message)
}

pub(super) fn change(user: &str, mechanism: ScramMechanism, credential: &Credential, since: u64) -> Change {
    Kind::Credential(CredentialChange { user: user.to_owned(), since, ..stored(mechanism, credential) }).into()
}

/// Returns the stored form of a user's credentials, without the user's name.
pub(in crate::controller) fn to_stored(credentials: &UserCredentials) -> Vec<CredentialChange> {
    credentials.iter().map(|(mechanism, credential)| stored(*mechanism, credential)).collect()
}

/// Reads the result of [`to_stored`], and skips unknown mechanisms.
pub(in crate::controller) fn from_stored(changes: Vec<CredentialChange>) -> UserCredentials {
    let mut credentials = UserCredentials::new();
    for CredentialChange { mechanism, salt, stored_key, server_key, iterations, since, .. } in changes {
        if let Some(mechanism) = stored_mechanism(mechanism) {
            credentials.insert(mechanism, Credential { salt, stored_key, server_key, iterations, since });
        }
    }
    credentials
}

fn stored(mechanism: ScramMechanism, credential: &Credential) -> CredentialChange {
    let Credential { salt, stored_key, server_key, iterations, since } = credential.clone();
    let mechanism = i32::from(mechanism.number());
    CredentialChange { user: String::new(), mechanism, salt, stored_key, server_key, iterations, since }
}

fn stored_mechanism(number: i32) -> Option<ScramMechanism> {
    i8::try_from(number).ok().and_then(ScramMechanism::from_number)
}
