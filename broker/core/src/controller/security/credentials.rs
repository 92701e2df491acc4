//! The users' credentials: what a broker needs to check a password by SCRAM (RFC 5802), and from which nobody can log in.

use std::collections::btree_map::{BTreeMap, Entry};
use std::fmt;

use highwater_protocol::capacity::{MAX_USERS, check_length};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::AlterUserScramCredentialsResponse;
use highwater_protocol::message::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use rpds::RedBlackTreeMapSync;

use super::super::change::{Change, CredentialChange, CredentialRemovedChange, Kind};
use super::super::error_fields;
use super::super::image::Image;
use super::super::room::Room;
use crate::controller::subscriptions::pause_those_of;
use crate::rejection::Rejection;

/// Number of hash iterations that Kafka allows.
pub const ITERATIONS: std::ops::RangeInclusive<i32> = 4096..=16384;
/// Length limit of a salt.
const SALT_BYTES: usize = 1024;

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

    /// Returns its number in Kafka's protocol.
    pub fn number(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    /// Finds one by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.number() == number)
    }

    /// Returns its name in SASL.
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
    /// The epoch in which the credential was created. A changed password keeps it, so that live connections stay.
    pub since: u64,
}

/// Keys are never printed.
impl fmt::Debug for Credential {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "Credential {{ iterations: {}, since: {} }}", self.iterations, self.since)
    }
}

/// The credentials of all users.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Credentials(RedBlackTreeMapSync<String, BTreeMap<ScramMechanism, Credential>>);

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

/// What the edits of one user in a request come to.
struct UserOutcome<'a> {
    last_edit: &'a CredentialEdit,
    changes: Result<Vec<Change>, Rejection>,
}

impl CredentialEdit {
    /// Whether this is the new credential for one that `before` removes.
    fn replaces(&self, before: &Self) -> bool {
        before.credential.is_none() && self.credential.is_some() && self.mechanism == before.mechanism
    }
}

impl Credentials {
    /// Returns a user's credential for a mechanism.
    pub fn get(&self, user: &str, mechanism: ScramMechanism) -> Option<&Credential> {
        self.0.get(user)?.get(&mechanism)
    }

    /// Returns all users with their credentials.
    pub fn users(&self) -> impl Iterator<Item = (&str, &BTreeMap<ScramMechanism, Credential>)> {
        self.0.iter().map(|(user, credentials)| (user.as_str(), credentials))
    }

    /// Returns the number of users.
    pub(super) fn count(&self) -> usize {
        self.0.size()
    }

    /// Returns a user's credentials.
    pub fn of_user(&self, user: &str) -> Option<&BTreeMap<ScramMechanism, Credential>> {
        self.0.get(user)
    }

    pub(super) fn fold(&mut self, change: CredentialChange, epoch: u64) {
        let Some(mechanism) = i8::try_from(change.mechanism).ok().and_then(ScramMechanism::from_number) else { return };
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
        let Some(mechanism) = i8::try_from(change.mechanism).ok().and_then(ScramMechanism::from_number) else { return };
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

/// Changes credentials. As in Kafka there is one result for each user, and a user who is named twice gets an error. But a removal may
/// be followed by a new credential for the same mechanism: live connections end, and the user exists all the time.
pub(in super::super) fn alter(
    image: &Image,
    edits: &[CredentialEdit],
    free_bytes: usize,
) -> (Vec<Change>, AlterUserScramCredentialsResponse) {
    let mut outcomes: BTreeMap<&str, UserOutcome<'_>> = BTreeMap::new();
    for edit in edits {
        let earlier = outcomes.remove(edit.user.as_str());
        let changes = add_edit(image, earlier, edit);
        outcomes.insert(&edit.user, UserOutcome { last_edit: edit, changes });
    }

    let mut changes = Vec::new();
    let mut results = Vec::new();
    let mut room = Room::new(image.security.credentials.count(), MAX_USERS, "users").within_memory(free_bytes);
    for (user, mut outcome) in outcomes {
        // A user from a node's configuration is the way back into a cluster that nobody can administer.
        let needs_room = image.security.credentials.of_user(user).is_none() && !outcome.last_edit.only_if_new;
        if outcome.changes.is_ok()
            && needs_room
            && let Err(rejection) = room.take()
        {
            outcome.changes = Err(rejection);
        }

        let (error_code, error_message) = match outcome.changes {
            Ok(of_user) => {
                changes.extend(of_user);
                let had_one_password = image.security.credentials.of_user(user).is_some_and(|all| all.len() == 1);
                if had_one_password && outcome.last_edit.credential.is_none() {
                    changes.extend(pause_those_of(image, user));
                }
                (0, None)
            }
            Err(rejection) => error_fields(rejection),
        };
        results.push(AlterUserScramCredentialsResult { user: user.to_owned(), error_code, error_message });
    }

    let response = AlterUserScramCredentialsResponse { results, ..AlterUserScramCredentialsResponse::default() };
    (changes, response)
}

/// Returns the changes of a user after one more edit.
fn add_edit(image: &Image, earlier: Option<UserOutcome<'_>>, edit: &CredentialEdit) -> Result<Vec<Change>, Rejection> {
    let mut changes = Vec::new();
    if let Some(earlier) = earlier {
        // A new user gets a credential for each mechanism.
        let is_further_mechanism = edit.only_if_new && earlier.changes.is_ok();
        if !is_further_mechanism && !edit.replaces(earlier.last_edit) {
            let message = "A user credential cannot be altered twice in the same request";
            return Err(Rejection::new(ErrorCode::DuplicateResource, message.to_owned()));
        }
        changes = earlier.changes.unwrap_or_default();
    }

    changes.extend(checked(image, edit)?);
    Ok(changes)
}

pub(super) fn checked(image: &Image, edit: &CredentialEdit) -> Result<Option<Change>, Rejection> {
    let unacceptable = |message: &str| Err(Rejection::new(ErrorCode::UnacceptableCredential, message.to_owned()));
    if edit.user.is_empty() {
        return unacceptable("Username must not be empty");
    }
    let Some(mechanism) = ScramMechanism::from_number(edit.mechanism) else {
        return Err(Rejection::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism".to_owned()));
    };
    let existing = image.security.credentials.get(&edit.user, mechanism);
    match &edit.credential {
        None if existing.is_none() => Err(Rejection::new(
            ErrorCode::ResourceNotFound,
            "Attempt to delete a user credential that does not exist".to_owned(),
        )),
        None => {
            let gone = CredentialRemovedChange { user: edit.user.clone(), mechanism: i32::from(edit.mechanism) };
            Ok(Some(Kind::CredentialRemoved(gone).into()))
        }
        Some(_) if edit.only_if_new && image.security.credentials.of_user(&edit.user).is_some() => Ok(None),
        Some(new) if new.iterations < *ITERATIONS.start() => unacceptable("Too few iterations"),
        Some(new) if new.iterations > *ITERATIONS.end() => unacceptable("Too many iterations"),
        Some(new) if new.salt.len() > SALT_BYTES => {
            unacceptable(&format!("the salt has {} bytes, and the limit is {SALT_BYTES}", new.salt.len()))
        }
        Some(new) => match check_length("the user's name", &edit.user) {
            Err(reason) if image.security.credentials.of_user(&edit.user).is_none() => unacceptable(&reason),
            _ => Ok(Some(change(&edit.user, mechanism, new, 0))),
        },
    }
}

fn change(user: &str, mechanism: ScramMechanism, credential: &Credential, since: u64) -> Change {
    let Credential { salt, stored_key, server_key, iterations, .. } = credential.clone();
    let mechanism = i32::from(mechanism.number());
    Kind::Credential(CredentialChange {
        user: user.to_owned(),
        mechanism,
        salt,
        stored_key,
        server_key,
        iterations,
        since,
    })
    .into()
}
