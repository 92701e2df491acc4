//! The old passwords that users keep beside their new ones for a while.
//!
//! A SCRAM server sends one salt and one iteration count before it sees the client's proof. So it can accept two
//! passwords only if they share both.
//!
//! Invariant: a user's old password has the same mechanisms as the current one, each with the same salt and iteration
//! count. Every other change of the user's credentials removes it.

use highwater_protocol::ids::Timestamp;
use rpds::RedBlackTreeMapSync;

use super::credentials::{self, Credential, ScramMechanism, UserCredentials};
use super::stored::RotationChange;
use crate::controller::change::{Change, Kind};

/// A password rotation of one user.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rotation {
    /// The credentials that the user had before the rotation.
    pub old: UserCredentials,
    /// When the user got the new password.
    pub started: Timestamp,
    /// When the old password expires.
    pub ends: Timestamp,
}

/// The password rotations of all users.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rotations(RedBlackTreeMapSync<String, Rotation>);

/// The password with which a rotation starts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NewPassword {
    /// The user's name.
    pub user: String,
    /// The keys of the password, derived with the salts and iteration counts of the user's current credentials.
    pub credentials: UserCredentials,
    /// How long the old password stays valid.
    pub overlap_ms: i64,
}

impl Rotation {
    /// Whether the old password has expired.
    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.ends.0 <= now.0
    }

    pub(super) fn as_change(&self, user: &str) -> Change {
        Kind::Rotation(RotationChange {
            user: user.to_owned(),
            old: credentials::to_stored(&self.old),
            started_ms: self.started.0,
            ends_ms: self.ends.0,
        })
        .into()
    }
}

impl Rotations {
    /// Returns a user's rotation, even if it has expired.
    pub fn get(&self, user: &str) -> Option<&Rotation> {
        self.0.get(user)
    }

    /// Returns a user's rotation, unless it has expired.
    pub fn active(&self, user: &str, now: Timestamp) -> Option<&Rotation> {
        self.get(user).filter(|rotation| !rotation.is_expired(now))
    }

    /// Returns the credential of a user's old password for a mechanism, unless it has expired.
    pub fn old_credential(&self, user: &str, mechanism: ScramMechanism, now: Timestamp) -> Option<&Credential> {
        self.active(user, now)?.old.get(&mechanism)
    }

    /// Returns all rotations with their users, including those that have expired.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Rotation)> {
        self.0.iter().map(|(user, rotation)| (user.as_str(), rotation))
    }

    /// Returns the users whose old password has expired, and is still stored.
    pub fn expired(&self, now: Timestamp) -> impl Iterator<Item = &str> {
        self.iter().filter(move |(_, rotation)| rotation.is_expired(now)).map(|(user, _)| user)
    }

    pub(super) fn count(&self) -> usize {
        self.0.size()
    }

    pub(super) fn fold(&mut self, change: RotationChange) {
        let RotationChange { user, old, started_ms, ends_ms } = change;
        let old = credentials::from_stored(old);
        self.0.insert_mut(user, Rotation { old, started: Timestamp(started_ms), ends: Timestamp(ends_ms) });
    }

    pub(super) fn remove(&mut self, user: &str) {
        self.0.remove_mut(user);
    }

    pub(super) fn as_changes(&self) -> impl Iterator<Item = Change> {
        self.iter().map(|(user, rotation)| rotation.as_change(user))
    }
}
