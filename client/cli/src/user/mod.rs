//! `highwater user`: users and their passwords.

mod create;
mod delete;
mod dump;
mod import;
mod list;
mod logout;
mod password;
mod rotation;
mod show;

use std::path::PathBuf;

use highwater_client::{Client, ScramMechanism};
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;
use show::Style;

/// Commands for users.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum User {
    /// List users.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Create users who log in with a password. They may do nothing until `acl allow`.
    Create(create::CreateArguments),
    /// Change the password of a user. With `--keep-old`, rotate it without failed logins.
    Password(password::PasswordArguments),
    /// Show which clients still use the old password of a user, and revoke it.
    #[command(subcommand)]
    Rotation(rotation::RotationVerb),
    /// Create the users of an Apache Kafka cluster with their SCRAM passwords, from a dump of its metadata.
    Import(import::ImportArguments),
    /// End the sessions that a user has in the console.
    Logout(logout::UserLogoutArguments),
    /// Delete users.
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArguments),
}

/// The result of setting a password, for `--json`.
#[derive(Serialize)]
struct PasswordReport<'a> {
    user: &'a str,
    result: &'a str,
    /// The password, unless it came from a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    password: Option<&'a str>,
    /// With `--show`: the settings for a client.
    #[serde(skip_serializing_if = "Option::is_none")]
    settings: Option<String>,
}

/// Runs a command.
pub(crate) async fn run(user: User) -> Result<(), Failure> {
    match user {
        User::List(arguments) => list::run(arguments).await,
        User::Create(arguments) => create::run(arguments).await,
        User::Password(arguments) => password::run(arguments).await,
        User::Rotation(verb) => rotation::run(verb).await,
        User::Import(arguments) => import::run(arguments).await,
        User::Logout(arguments) => logout::run(arguments).await,
        User::Delete(arguments) => delete::run(arguments).await,
    }
}

/// Which password a user gets, and how it is printed.
#[derive(clap::Args, Clone, Debug)]
struct NewPassword {
    /// Read the new password from this file; `-` is standard input. By default, generate one and print it.
    #[arg(long, value_name = "FILE")]
    new_password_file: Option<PathBuf>,
    /// Let the user log in by this mechanism only.
    #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
    mechanism: Option<ScramMechanism>,
    /// Print the settings of a client that logs in as this user, for Java or librdkafka.
    #[arg(long, value_name = "CLIENT")]
    show: Option<Style>,
    /// Print JSON, one object per user.
    #[arg(long)]
    json: bool,
}

impl NewPassword {
    /// Returns the password of the file, or a new one.
    fn choose(&self) -> Result<String, Failure> {
        self.new_password_file.as_deref().map_or_else(crate::password::generate, crate::password::read)
    }

    /// Returns the mechanisms that the password is for.
    fn mechanisms(&self) -> Vec<ScramMechanism> {
        self.mechanism.map_or_else(|| ScramMechanism::ALL.to_vec(), |only| vec![only])
    }

    /// Says what happened, and prints the password unless it came from a file.
    async fn print(
        &self,
        connect: &Connect,
        client: &Client,
        user: &str,
        password: &str,
        result: &str,
    ) -> Result<(), Failure> {
        let strongest = self.mechanism.unwrap_or(ScramMechanism::Sha512);
        let is_new = self.new_password_file.is_none();
        if self.json {
            let settings = match self.show {
                Some(style) => Some(style.settings(connect, client, user, password, strongest).await),
                None => None,
            };
            return output::object(&PasswordReport { user, result, password: is_new.then_some(password), settings });
        }
        eprintln!("{result} {}", output::escaped(user));
        match self.show {
            Some(style) => {
                output::write((style.settings(connect, client, user, password, strongest).await + "\n").as_bytes())
            }
            None if is_new => output::line(password),
            None => Ok(()),
        }
    }
}

fn mechanism(name: &str) -> Result<ScramMechanism, String> {
    let known = ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.name().eq_ignore_ascii_case(name));
    known.ok_or_else(|| "use SCRAM-SHA-256 or SCRAM-SHA-512".to_owned())
}
