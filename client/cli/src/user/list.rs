//! `user list`: lists users who can log in with a password.

use serde_json::json;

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

/// Runs `user list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let users = arguments.connect.client().await?.admin().list_users().await?;

    let mut rows = Vec::new();
    for user in &users {
        let mechanisms: Vec<&str> = user.mechanisms.iter().map(|(mechanism, _)| mechanism.name()).collect();
        if arguments.json {
            output::object(&json!({ "user": user.name, "mechanisms": mechanisms }))?;
        } else {
            rows.push(vec![user.name.clone(), mechanisms.join(",")]);
        }
    }
    if arguments.json { Ok(()) } else { output::table(&["USER", "MECHANISMS"], &rows) }
}
