//! Users and their passwords.

use std::num::NonZeroU32;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_user_scram_credentials_request::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use highwater_protocol::message::describe_user_scram_credentials_request::{
    DescribeUserScramCredentialsRequest, UserName,
};
use highwater_protocol::scram;

use super::Admin;
use super::topics::missing_result;
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};
use crate::sasl::ScramMechanism;

/// The SCRAM iteration count for new passwords. It is the minimum that Kafka accepts, which is enough for long random
/// passwords.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).expect("not zero");

/// A user with a password.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct User {
    /// The name.
    pub name: String,
    /// The SCRAM mechanisms that the user can log in with, each with its iteration count.
    pub mechanisms: Vec<(ScramMechanism, i32)>,
}

impl Admin {
    /// Returns all users with a password, by name.
    pub async fn list_users(&self) -> Result<Vec<User>> {
        self.describe_users(None).await
    }

    /// Returns a user. Fails with [`ErrorCode::ResourceNotFound`] if there is none.
    pub async fn describe_user(&self, name: &str) -> Result<User> {
        let users = self.describe_users(Some(vec![UserName { name: name.to_owned() }])).await?;
        users.into_iter().next().ok_or_else(missing_result)
    }

    async fn describe_users(&self, users: Option<Vec<UserName>>) -> Result<Vec<User>> {
        let response = self.client.call_any(&DescribeUserScramCredentialsRequest { users }).await?;
        check_code(response.error_code, || "listing users".to_owned(), response.error_message.as_deref()).needs(
            &self.client,
            Operation::Describe,
            "",
        )?;
        let mut users = Vec::new();
        for found in response.results {
            check_code(found.error_code, || format!("user {}", found.user), found.error_message.as_deref())?;
            let known = found.credential_infos.iter().filter_map(|info| {
                let mechanism =
                    ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.number() == info.mechanism)?;
                Some((mechanism, info.iterations))
            });
            users.push(User { mechanisms: known.collect(), name: found.user });
        }
        users.sort_by(|user, other| user.name.cmp(&other.name));
        Ok(users)
    }

    /// Creates a user who can log in with these mechanisms, or changes the password for them. That also revokes the old
    /// password of a rotation: see [`Admin::rotate_password`].
    pub async fn set_password(&self, user: &str, password: &str, mechanisms: &[ScramMechanism]) -> Result<()> {
        check_password(password, mechanisms)?;
        // A request may name a user only once.
        for mechanism in mechanisms {
            let credential = derive(user, password.to_owned(), *mechanism).await;
            let request = AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions: vec![credential] };
            self.alter_user(request, || format!("setting the password of user {user}")).await?;
        }
        Ok(())
    }

    /// Changes a password like [`Admin::set_password`], and ends the connections that were opened with the old one. In Apache Kafka
    /// they live on.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin, new_password: String) -> Result<()> {
    /// // The old password has leaked: replace it for every mechanism that the user has.
    /// let user = admin.describe_user("billing").await?;
    /// let mechanisms: Vec<_> = user.mechanisms.iter().map(|(mechanism, _)| *mechanism).collect();
    /// admin.replace_password("billing", &new_password, &mechanisms).await?;
    /// # Ok(()) }
    /// ```
    pub async fn replace_password(&self, user: &str, password: &str, mechanisms: &[ScramMechanism]) -> Result<()> {
        check_password(password, mechanisms)?;
        for mechanism in mechanisms {
            let credential = derive(user, password.to_owned(), *mechanism).await;
            let request = AlterUserScramCredentialsRequest {
                deletions: vec![deletion(user, *mechanism)],
                upsertions: vec![credential],
            };
            match self.alter_user(request, || format!("replacing the password of user {user}")).await {
                Err(error) if error.code() == Some(ErrorCode::DuplicateResource) => {
                    return self.set_password(user, password, mechanisms).await;
                }
                replaced => replaced?,
            }
        }
        Ok(())
    }

    /// Deletes the password of a user for one mechanism.
    pub async fn delete_password(&self, user: &str, mechanism: ScramMechanism) -> Result<()> {
        let deletions = vec![deletion(user, mechanism)];
        let request = AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() };
        self.alter_user(request, || format!("deleting the {mechanism} password of user {user}")).await
    }

    /// Deletes a user. A broker then ends the user's connections; in Apache Kafka they live on.
    pub async fn delete_user(&self, user: &str) -> Result<()> {
        for (mechanism, _) in self.describe_user(user).await?.mechanisms {
            match self.delete_password(user, mechanism).await {
                Err(error) if error.code() != Some(ErrorCode::ResourceNotFound) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    async fn alter_user(&self, request: AlterUserScramCredentialsRequest, what: impl FnOnce() -> String) -> Result<()> {
        let response = self.client.call_controller(&request).await?;
        let result = response.results.into_iter().next().ok_or_else(missing_result)?;
        check_code(result.error_code, what, result.error_message.as_deref()).needs(&self.client, Operation::Alter, "")
    }
}

pub(super) fn check_password(password: &str, mechanisms: &[ScramMechanism]) -> Result<()> {
    if password.is_empty() {
        return Err(Error::new(Kind::Config, "the password is empty"));
    }
    if mechanisms.is_empty() {
        return Err(Error::new(Kind::Config, "the list of mechanisms is empty: name one, or use ScramMechanism::ALL"));
    }
    Ok(())
}

fn deletion(user: &str, mechanism: ScramMechanism) -> ScramCredentialDeletion {
    ScramCredentialDeletion { name: user.to_owned(), mechanism: mechanism.number() }
}

/// Derives a SCRAM credential from a password, with a new random salt.
async fn derive(user: &str, password: String, mechanism: ScramMechanism) -> ScramCredentialUpsertion {
    let mut random = [0; scram::SALT_BYTES];
    crate::sasl::fill_random(&mut random);
    let salt = scram::salt(random).into_bytes();
    let salted = salted_password(mechanism, password, salt.clone(), ITERATIONS).await;
    ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism: mechanism.number(),
        iterations: i32::try_from(ITERATIONS.get()).expect("a small number"),
        salt: salt.into(),
        salted_password: salted.into(),
    }
}

/// Returns SCRAM's salted password. Hashing takes milliseconds, so it runs on a blocking thread.
pub(super) async fn salted_password(
    mechanism: ScramMechanism,
    password: String,
    salt: Vec<u8>,
    iterations: NonZeroU32,
) -> Vec<u8> {
    let deriving = tokio::task::spawn_blocking(move || mechanism.salted_password(&password, &salt, iterations));
    deriving.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
