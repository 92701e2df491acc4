//! `user password`: changes the password of a user.

use std::time::Duration;

use highwater_client::Client;
use highwater_client::admin::User;
use highwater_common::units;
use highwater_protocol::capacity::MAX_OVERLAP_DAYS;

use super::NewPassword;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

/// Arguments of `user password`.
#[derive(clap::Args, Clone, Debug)]
pub struct PasswordArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the user.
    #[arg(value_name = "USER")]
    pub(crate) user: String,
    #[command(flatten)]
    password: NewPassword,
    /// End the connections that were opened with the old password. Without it, they stay open.
    #[arg(long)]
    disconnect: bool,
    /// Keep the old password valid for this long, such as 7d. Without it, the old password is revoked at once.
    #[arg(long, value_name = "DURATION", value_parser = overlap, conflicts_with = "disconnect")]
    keep_old: Option<Duration>,
}

/// Runs `user password`.
pub(super) async fn run(arguments: PasswordArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let user = &arguments.user;
    let before = client.admin().describe_user(user).await?;
    if let Some(overlap) = arguments.keep_old {
        return rotate(&arguments, &client, &before, overlap).await;
    }

    let password = arguments.password.choose()?;
    let mechanisms = arguments.password.mechanisms();
    if arguments.disconnect {
        client.admin().replace_password(user, &password, &mechanisms).await?;
    } else {
        client.admin().set_password(user, &password, &mechanisms).await?;
    }
    // With another mechanism, the old password would still be right.
    for (mechanism, _) in before.mechanisms.into_iter().filter(|(old, _)| !mechanisms.contains(old)) {
        client.admin().delete_password(user, mechanism).await?;
    }
    arguments.password.print(&arguments.connect, &client, user, &password, "changed").await
}

/// Sets the new password, and keeps the old one valid for `overlap`.
async fn rotate(arguments: &PasswordArguments, client: &Client, user: &User, overlap: Duration) -> Result<(), Failure> {
    let name = user.name.as_str();
    let mechanisms: Vec<_> = user.mechanisms.iter().map(|(mechanism, _)| *mechanism).collect();
    if arguments.password.mechanism.is_some_and(|only| mechanisms != [only]) {
        return Err(Failure::Usage(format!(
            "SCRAM can accept two passwords only for the mechanisms that {name} has now: leave out --mechanism"
        )));
    }

    let password = arguments.password.choose()?;
    let ends_ms = client.admin().rotate_password(name, &password, overlap).await?;
    // The printed settings must name a mechanism that the user has.
    let printed = NewPassword { mechanism: mechanisms.iter().copied().max(), ..arguments.password.clone() };
    let result = if ends_ms.is_some() { "rotated" } else { "unchanged" };
    printed.print(&arguments.connect, client, name, &password, result).await?;

    match ends_ms {
        Some(ends_ms) => {
            let command = format!("highwater user rotation list {}", acl::quoted(name));
            eprintln!("the old password works until {}; `{command}` shows who uses it", output::time(ends_ms));
        }
        None => eprintln!("the user already had this password, and has no old one"),
    }
    Ok(())
}

fn overlap(text: &str) -> Result<Duration, String> {
    let overlap = units::span(text)?;
    if overlap.is_zero() || overlap > Duration::from_hours(24 * MAX_OVERLAP_DAYS.unsigned_abs()) {
        return Err(format!("choose more than 0, and at most {MAX_OVERLAP_DAYS}d"));
    }
    Ok(overlap)
}
