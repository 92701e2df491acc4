//! Password rotations, during which a Highwater cluster accepts a user's old password beside the new one.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::describe_activity_response::{ReportedPasswordUse, ReportedRotation};
use highwater_protocol::message::rotate_password_request::RotatedCredential;
use highwater_protocol::message::rotate_password_response::CurrentSalt;
use highwater_protocol::message::{DescribeActivityRequest, RotatePasswordRequest, RotatePasswordResponse};
use highwater_protocol::scram::RotationStep;

use super::Admin;
use super::results::known;
use super::users::{check_password, salted_password};
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};
use crate::sasl::ScramMechanism;

/// The password rotations of a cluster, as far as its nodes have answered.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rotations {
    /// The rotations, by the names of their users.
    pub rotations: Vec<Rotation>,
    /// The nodes whose clients are missing, each with the reason.
    pub unanswered: BTreeMap<i32, Error>,
}

/// A user who has two passwords, and the clients that use them.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rotation {
    /// The user's name.
    pub user: String,
    /// When the user got the new password, in milliseconds since 1970.
    pub started_ms: i64,
    /// When the old password expires, in milliseconds since 1970.
    pub ends_ms: i64,
    /// The clients that are connected, or have logged in during the rotation. Those of the old password come first.
    pub clients: Vec<PasswordClient>,
    /// The nodes that have restarted during the rotation, and so have forgotten its earlier logins.
    pub restarted_nodes: Vec<i32>,
}

/// One of the two passwords of a rotation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RotatedPassword {
    /// The password that ends with the rotation. A connection that was opened with an even earlier one counts as this.
    Old,
    /// The password that stays.
    New,
}

/// How a client has used one password, on all nodes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PasswordClient {
    /// The password that the client has used.
    pub password: RotatedPassword,
    /// The client id, which is `http` for callers of the HTTP port. It may contain any characters.
    pub client_id: String,
    /// The IP address. `None` stands for all clients beyond the number that a node tells apart.
    pub address: Option<String>,
    /// How many open connections have logged in with the password.
    pub connections: i32,
    /// When the client last logged in with the password, in milliseconds since 1970, if that was during the rotation.
    pub last_login_ms: Option<i64>,
}

impl RotatedPassword {
    /// Returns `old` or `new`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Old => "old",
            Self::New => "new",
        }
    }
}

impl Rotation {
    /// Returns the clients that still seem to need the old password: they have a connection with it, or have not logged
    /// in with the new one since they last used the old one.
    pub fn clients_of_old_password(&self) -> Vec<&PasswordClient> {
        let mut new_logins = BTreeMap::new();
        for client in &self.clients {
            // A login of one unnamed client says nothing about the others.
            if client.password == RotatedPassword::New && client.address.is_some() {
                new_logins.insert((&client.client_id, &client.address), client.last_login_ms);
            }
        }

        let mut clients = Vec::new();
        for client in self.clients.iter().filter(|client| client.password == RotatedPassword::Old) {
            let new_login_ms = new_logins.get(&(&client.client_id, &client.address)).copied().flatten();
            if client.connections > 0 || client.last_login_ms > new_login_ms {
                clients.push(client);
            }
        }
        clients
    }
}

impl Admin {
    /// Gives a user a new password, and keeps the old one valid for `overlap`, which is at most 90 days. Returns when
    /// the old password expires, in milliseconds since 1970. Apache Kafka does not have this request.
    ///
    /// If the user already has the new password, only the end of the overlap moves, so the call is safe to repeat. It
    /// returns `None` if no old password is left then. A third password is rejected until the overlap has ended.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # use std::time::Duration;
    /// # async fn example(admin: Admin, new_password: String) -> Result<()> {
    /// admin.rotate_password("billing", &new_password, Duration::from_hours(24)).await?;
    /// // Once all clients have the new password:
    /// admin.finish_rotation("billing").await?;
    /// # Ok(()) }
    /// ```
    pub async fn rotate_password(&self, user: &str, password: &str, overlap: Duration) -> Result<Option<i64>> {
        check_password(password, &ScramMechanism::ALL)?;
        let current = self.take_rotation_step(step_request(user, RotationStep::Check)).await?;
        let request = RotatePasswordRequest {
            overlap_ms: i64::try_from(overlap.as_millis()).unwrap_or(i64::MAX),
            credentials: derive(password, current.salts).await?,
            ..step_request(user, RotationStep::Start)
        };
        Ok(known(self.take_rotation_step(request).await?.overlap_ends_ms))
    }

    /// Revokes the old password of a user before it expires, and does nothing if there is none. Connections that have
    /// logged in with it stay open.
    pub async fn finish_rotation(&self, user: &str) -> Result<()> {
        self.take_rotation_step(step_request(user, RotationStep::Finish)).await.map(drop)
    }

    /// Asks all nodes which users have two passwords, and which clients use them. `user` limits the result to one user.
    /// The call fails if no node answers.
    pub async fn list_rotations(&self, user: Option<&str>) -> Result<Rotations> {
        let user = user.map(str::to_owned);
        let request = DescribeActivityRequest { topic: None, user, only_rotations: true };
        let answers = self.activity_of_all_nodes(&request).await?;

        let mut by_user: BTreeMap<String, Rotation> = BTreeMap::new();
        for (node, response) in answers.responses {
            for ReportedRotation { user, started_ms, ends_ms, has_restarted, clients } in response.rotations {
                let rotation = by_user.entry(user).or_insert_with_key(|user| Rotation {
                    user: user.clone(),
                    started_ms,
                    ends_ms,
                    clients: Vec::new(),
                    restarted_nodes: Vec::new(),
                });
                rotation.clients.extend(clients.into_iter().map(password_client));
                if has_restarted {
                    rotation.restarted_nodes.push(node);
                }
            }
        }

        let mut rotations: Vec<Rotation> = by_user.into_values().collect();
        for rotation in &mut rotations {
            rotation.clients = merged(std::mem::take(&mut rotation.clients));
        }
        Ok(Rotations { rotations, unanswered: answers.unanswered })
    }

    async fn take_rotation_step(&self, request: RotatePasswordRequest) -> Result<RotatePasswordResponse> {
        if !self.has_rotations().await? {
            let message = "this broker stores one SCRAM password for each user, because it is Apache Kafka or an older \
                           release of Highwater: upgrade it, or move the clients to a second user with the same ACLs";
            return Err(Error::new(Kind::Protocol, message));
        }

        let response = self.client.call_controller(&request).await?;
        let what = || format!("rotating the password of user {}", request.user);
        let checked = check_code(response.error_code, what, response.error_message.as_deref());
        checked.needs(&self.client, Operation::Alter, "")?;
        Ok(response)
    }

    async fn has_rotations(&self) -> Result<bool> {
        Ok(self.client.controller_connection().await?.version(ApiKey::RotatePassword).is_ok())
    }
}

/// Whether a user has a rotation, and `password` is its old or its new password. Setting that password would revoke the
/// other one. The answer is false for a caller who may not set passwords.
pub async fn is_in_rotation(admin: &Admin, user: &str, password: &str) -> Result<bool> {
    if !admin.has_rotations().await? {
        return Ok(false);
    }
    let current = match admin.take_rotation_step(step_request(user, RotationStep::Check)).await {
        Err(error) if error.kind() == Kind::Denied => return Ok(false),
        current => current?,
    };
    if known(current.overlap_ends_ms).is_none() {
        return Ok(false);
    }

    let credentials = derive(password, current.salts).await?;
    let request = RotatePasswordRequest { credentials, ..step_request(user, RotationStep::Check) };
    Ok(admin.take_rotation_step(request).await?.is_in_rotation)
}

fn step_request(user: &str, step: RotationStep) -> RotatePasswordRequest {
    RotatePasswordRequest { user: user.to_owned(), step: step.number(), ..RotatePasswordRequest::default() }
}

/// Derives the credentials of a password with the salts that the user has now, as SCRAM needs it for two passwords.
async fn derive(password: &str, salts: Vec<CurrentSalt>) -> Result<Vec<RotatedCredential>> {
    let mut credentials = Vec::new();
    for CurrentSalt { mechanism, iterations, salt } in salts {
        let scram = ScramMechanism::ALL.into_iter().find(|scram| scram.number() == mechanism);
        let rounds = u16::try_from(iterations).ok().map(u32::from).and_then(NonZeroU32::new);
        let Some((scram, rounds)) = scram.zip(rounds) else {
            let message = format!("this client cannot derive SCRAM mechanism {mechanism} with {iterations} iterations");
            return Err(Error::new(Kind::Protocol, message));
        };

        let salted = salted_password(scram, password.to_owned(), salt.to_vec(), rounds).await;
        credentials.push(RotatedCredential { mechanism, iterations, salt, salted_password: salted.into() });
    }
    Ok(credentials)
}

fn password_client(row: ReportedPasswordUse) -> PasswordClient {
    PasswordClient {
        password: if row.is_new { RotatedPassword::New } else { RotatedPassword::Old },
        client_id: row.client_id,
        address: if row.address.is_empty() { None } else { Some(row.address) },
        connections: row.connections,
        last_login_ms: known(row.last_login_ms),
    }
}

/// Adds up the rows of each client and password, and sorts them.
fn merged(rows: Vec<PasswordClient>) -> Vec<PasswordClient> {
    let mut clients = BTreeMap::new();
    for row in rows {
        let key = (row.password, row.client_id.clone(), row.address.clone());
        let sum = clients.entry(key).or_insert_with(|| PasswordClient { connections: 0, ..row.clone() });
        sum.connections += row.connections;
        sum.last_login_ms = sum.last_login_ms.max(row.last_login_ms);
    }
    clients.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::RotatedPassword::{New, Old};
    use super::*;

    fn row(password: RotatedPassword, client_id: &str, connections: i32, last_login_ms: Option<i64>) -> PasswordClient {
        let address = Some("10.0.0.1".to_owned());
        PasswordClient { password, client_id: client_id.to_owned(), address, connections, last_login_ms }
    }

    #[test]
    fn a_client_needs_the_old_password_until_it_has_left_it_on_all_nodes() {
        let rows = vec![
            row(New, "moved", 1, Some(9)),
            row(Old, "moved", 0, Some(5)),
            row(Old, "connected", 2, None),
            row(Old, "connected", 1, None),
            row(New, "connected", 1, Some(9)),
            row(Old, "rolled back", 0, Some(8)),
            row(Old, "rolled back", 0, Some(2)),
            row(New, "rolled back", 0, Some(7)),
            row(Old, "nightly", 0, Some(1)),
        ];
        let clients = merged(rows);
        let rotation =
            Rotation { user: String::new(), started_ms: 0, ends_ms: 0, clients, restarted_nodes: Vec::new() };

        let left = rotation.clients_of_old_password();
        let left: Vec<_> = left.iter().map(|client| (client.client_id.as_str(), client.connections)).collect();
        assert_eq!(left, [("connected", 3), ("nightly", 0), ("rolled back", 0)]);
    }
}
