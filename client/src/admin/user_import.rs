//! Imports users into a Highwater cluster, with the keys that another cluster has stored for their passwords.

use std::collections::BTreeMap;
use std::fmt;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::import_users_request::{ImportUsersRequest, ImportedCredential, ImportedUser};
use highwater_protocol::message::import_users_response::ImportUsersResult;
use highwater_protocol::scram::ImportOutcome;

use super::Admin;
use super::results::in_order;
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};
use crate::sasl::ScramMechanism;

/// What a cluster stores of a password for one mechanism (RFC 5802).
#[derive(Clone, PartialEq, Eq)]
pub struct StoredPassword {
    /// The SCRAM iteration count.
    pub iterations: i32,
    /// The salt of the hash.
    pub salt: Vec<u8>,
    /// SCRAM's StoredKey, with which the broker verifies a client's proof.
    pub stored_key: Vec<u8>,
    /// SCRAM's ServerKey, with which the broker proves to a client that it has the user's credential.
    pub server_key: Vec<u8>,
}

impl fmt::Debug for StoredPassword {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("StoredPassword").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}

/// A user of another cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredUser {
    /// The name.
    pub name: String,
    /// The password, for each mechanism that the user can log in with.
    pub passwords: BTreeMap<ScramMechanism, StoredPassword>,
}

impl Admin {
    /// Creates up to 1,000 users, and returns a result for each. A user who has another password here keeps it, unless `replace` is
    /// set. With `dry_run`, nothing changes. Apache Kafka does not have this request.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin, users: Vec<StoredUser>) -> Result<()> {
    /// for (user, outcome) in users.iter().zip(admin.import_users(&users, false, false).await?) {
    ///     println!("{}: {}", user.name, outcome?.name());
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn import_users(
        &self,
        users: &[StoredUser],
        replace: bool,
        dry_run: bool,
    ) -> Result<Vec<Result<ImportOutcome>>> {
        let request = ImportUsersRequest { replace, validate_only: dry_run, users: users.iter().map(user).collect() };
        let response = self.client.call_controller(&request).await?;
        check_code(response.error_code, || "importing users".to_owned(), response.error_message.as_deref()).needs(
            &self.client,
            Operation::Alter,
            "",
        )?;

        let names: Vec<String> = users.iter().map(|user| user.name.clone()).collect();
        let results = in_order(&names, response.results, |result| result.name.clone());
        Ok(results.into_iter().map(|result| outcome(&result?)).collect())
    }
}

fn user(user: &StoredUser) -> ImportedUser {
    let mut credentials = Vec::new();
    for (mechanism, password) in &user.passwords {
        credentials.push(ImportedCredential {
            mechanism: mechanism.number(),
            iterations: password.iterations,
            salt: password.salt.clone().into(),
            stored_key: password.stored_key.clone().into(),
            server_key: password.server_key.clone().into(),
        });
    }
    ImportedUser { name: user.name.clone(), credentials }
}

fn outcome(result: &ImportUsersResult) -> Result<ImportOutcome> {
    let ImportUsersResult { name, error_code, error_message, outcome } = result;
    check_code(*error_code, || format!("importing user {name}"), error_message.as_deref())?;
    ImportOutcome::from_number(*outcome)
        .ok_or_else(|| Error::new(Kind::Protocol, format!("importing user {name}: the outcome {outcome} is unknown")))
}
