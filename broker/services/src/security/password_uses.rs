//! Which clients of this node use which password, so that an operator can tell when a rotation is safe to finish.
//!
//! Open connections are always counted, because those from before a rotation have used the old password. The time of a
//! client's last login is kept only while its user has a rotation. Both are in memory, so a restart forgets them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::security::credentials::{PasswordId, has_password};
use highwater_node::Clock;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::describe_activity_response::{ReportedPasswordUse, ReportedRotation};
use parking_lot::Mutex;

use super::limits::{ROTATING_CLIENTS, ROTATING_CLIENTS_PER_USER};
use super::session::{Login, Proof, Session};

/// The open connections and last logins of the clients that use passwords.
#[derive(Default)]
pub struct PasswordUses {
    connections: ConnectionCounts,
    last_logins: Mutex<BTreeMap<PasswordUse, Timestamp>>,
}

type ConnectionCounts = Arc<Mutex<BTreeMap<PasswordUse, i32>>>;

/// A client, and the password with which it has logged in. Without a host, it stands for all clients of the user that
/// did not fit into the table of logins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct PasswordUse {
    /// The first field, so that the entries of a user are adjacent.
    user: String,
    password: PasswordId,
    client_id: String,
    host: String,
}

/// Counts a connection in [`PasswordUses`] until it is dropped.
pub struct PasswordConnection {
    counts: ConnectionCounts,
    used: PasswordUse,
}

impl PasswordUse {
    /// Returns the client of a session, if it has logged in with a password that the cluster stores.
    pub fn of(session: &Session) -> Option<Self> {
        let Some(Login { user, client_id, proof: Proof::Password { id, .. }, .. }) = &session.login else {
            return None;
        };
        Some(Self { user: user.clone(), password: *id, client_id: client_id.clone(), host: session.host.clone() })
    }

    /// Whether the client has used the old password of its user's rotation.
    pub fn is_old(&self, image: &Image) -> bool {
        image.security.rotations.get(&self.user).is_some_and(|rotation| has_password(&rotation.old, self.password))
    }

    /// Returns a row without counts. A connection may be older than several changes, so every password except the
    /// current one is reported as old.
    fn row(&self, image: &Image) -> ReportedPasswordUse {
        let current = image.security.credentials.of_user(&self.user);
        ReportedPasswordUse {
            is_new: current.is_some_and(|current| has_password(current, self.password)),
            client_id: self.client_id.clone(),
            address: self.host.clone(),
            ..ReportedPasswordUse::default()
        }
    }
}

impl PasswordUses {
    /// Counts an open connection, or a response that the HTTP port keeps open.
    pub fn open(&self, used: PasswordUse) -> PasswordConnection {
        *self.connections.lock().entry(used.clone()).or_default() += 1;
        PasswordConnection { counts: Arc::clone(&self.connections), used }
    }

    /// Records the time of a login, if its user has a rotation.
    pub fn record_login(&self, image: &Image, mut used: PasswordUse, now: Timestamp) {
        if image.security.rotations.get(&used.user).is_none() {
            return;
        }

        let mut logins = self.last_logins.lock();
        if !logins.contains_key(&used) && !has_room(&logins, &used.user) {
            used.client_id = String::new();
            used.host = String::new();
        }
        logins.insert(used, now);
    }

    /// Forgets the logins of users whose rotation has ended.
    pub fn forget_finished(&self, image: &Image) {
        self.last_logins.lock().retain(|used, _| image.security.rotations.get(&used.user).is_some());
    }

    /// Returns the active rotations of all users or of one, each with its clients. A client may have several rows.
    pub fn report(&self, image: &Image, only_user: Option<&str>, clock: Clock) -> Vec<ReportedRotation> {
        let process_start_ms = clock.wall.0.saturating_sub_unsigned(clock.now.0);
        let mut rotations = BTreeMap::new();
        for (user, rotation) in image.security.rotations.iter() {
            if rotation.is_expired(clock.wall) || only_user.is_some_and(|only| only != user) {
                continue;
            }
            let reported = ReportedRotation {
                user: user.to_owned(),
                started_ms: rotation.started.0,
                ends_ms: rotation.ends.0,
                has_restarted: rotation.started.0 < process_start_ms,
                clients: Vec::new(),
            };
            rotations.insert(user, reported);
        }

        for (used, connections) in self.connections.lock().iter() {
            if let Some(rotation) = rotations.get_mut(used.user.as_str()) {
                rotation.clients.push(ReportedPasswordUse { connections: *connections, ..used.row(image) });
            }
        }
        for (used, last_login) in self.last_logins.lock().iter() {
            if let Some(rotation) = rotations.get_mut(used.user.as_str()) {
                rotation.clients.push(ReportedPasswordUse { last_login_ms: last_login.0, ..used.row(image) });
            }
        }
        rotations.into_values().collect()
    }
}

impl Drop for PasswordConnection {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        if let Entry::Occupied(mut count) = counts.entry(std::mem::take(&mut self.used)) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

/// Whether the table of logins may name another client of a user.
fn has_room(logins: &BTreeMap<PasswordUse, Timestamp>, user: &str) -> bool {
    let first = PasswordUse { user: user.to_owned(), ..PasswordUse::default() };
    let of_user = logins.range(first..).take_while(|(used, _)| used.user == user);
    logins.len() < ROTATING_CLIENTS && of_user.count() < ROTATING_CLIENTS_PER_USER
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(user: &str, number: usize) -> PasswordUse {
        PasswordUse { user: user.to_owned(), client_id: number.to_string(), ..PasswordUse::default() }
    }

    #[test]
    fn the_clients_of_one_user_leave_room_for_those_of_others() {
        let logins: BTreeMap<PasswordUse, Timestamp> =
            (0..ROTATING_CLIENTS_PER_USER).map(|number| (client("bob", number), Timestamp(0))).collect();
        assert_eq!(["ann", "bob", "cy"].map(|user| has_room(&logins, user)), [true, false, true]);
    }

    #[test]
    fn a_client_is_forgotten_with_its_last_connection() {
        let uses = PasswordUses::default();
        let first = uses.open(client("ann", 1));
        let second = uses.open(client("ann", 1));
        drop(first);
        assert_eq!(uses.connections.lock().get(&client("ann", 1)), Some(&1));
        drop(second);
        assert!(uses.connections.lock().is_empty());
    }
}
