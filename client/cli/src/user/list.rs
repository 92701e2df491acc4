//! `user list`: lists users who can log in with a password.

use highwater_common::json::status::UserStatus;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `user list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON, one object per user.
    #[arg(long)]
    json: bool,
}

/// A user in `user list --json`.
#[derive(Serialize)]
struct UserObject<'a> {
    user: &'a str,
    #[serde(flatten)]
    status: UserStatus,
}

/// Runs `user list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let users = arguments.connect.client().await?.admin().list_users().await?;

    let mut rows = Vec::new();
    for user in &users {
        let status = UserStatus::from(user);
        if arguments.json {
            output::object(&UserObject { user: &user.name, status })?;
        } else {
            rows.push(vec![user.name.clone(), status.mechanisms.join(",")]);
        }
    }
    if arguments.json { Ok(()) } else { output::table(&["USER", "MECHANISMS"], &rows) }
}
