//! `user logout`: ends the sessions that a user has in the console.

use highwater_common::wording;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

/// Arguments of `user logout`.
#[derive(clap::Args, Clone, Debug)]
pub struct UserLogoutArguments {
    #[command(flatten)]
    connect: Connect,
    /// The user, or the name that the console and the audit log show.
    #[arg(value_name = "USER")]
    name: String,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `user logout`.
pub(super) async fn run(arguments: UserLogoutArguments) -> Result<(), Failure> {
    let name = arguments.name.trim();
    let mut users = arguments.connect.client().await?.admin().end_sessions(name).await?;
    let sessions = users.len();
    users.sort();
    users.dedup();

    let object = json!({ "user": name, "users": users, "sessions": sessions, "result": "ended" });
    let sentence = format!("ended {} of {}", wording::count(sessions, "session"), output::escaped(name));
    output::changed(arguments.json, &object, &sentence)?;
    for user in &users {
        let deny = format!("highwater acl deny {} all 'topic:*'", acl::quoted(user));
        eprintln!("{user} can log in again, and keeps any token until it expires. `{deny}` stops that user at once");
    }
    Ok(())
}
