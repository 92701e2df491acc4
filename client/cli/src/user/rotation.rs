//! `user rotation`: shows which clients still use the old password of a user, and revokes it.

use highwater_client::admin::{PasswordClient, Rotation, Rotations};
use highwater_common::wording;
use serde::Serialize;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, confirm, output};

/// Most clients that the warnings of `user rotation finish` name.
const NAMED_CLIENTS: usize = 10;

/// Commands for users who have two passwords.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum RotationVerb {
    /// List the users who have two passwords, and the clients that use each password.
    #[command(visible_alias = "ls")]
    List(ListRotationsArguments),
    /// Revoke the old password of a user before it expires.
    Finish(FinishRotationArguments),
}

/// Arguments of `user rotation list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListRotationsArguments {
    #[command(flatten)]
    connect: Connect,
    /// Name of the user. By default, list all.
    #[arg(value_name = "USER")]
    name: Option<String>,
    /// Print JSON, one object per user.
    #[arg(long)]
    json: bool,
}

/// Arguments of `user rotation finish`.
#[derive(clap::Args, Clone, Debug)]
pub struct FinishRotationArguments {
    #[command(flatten)]
    connect: Connect,
    /// Name of the user.
    #[arg(value_name = "USER")]
    name: String,
    /// Skip the confirmation prompt, which appears if clients may still need the old password.
    #[arg(short, long)]
    yes: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// A user in `user rotation list --json`.
#[derive(Serialize)]
struct RotationObject<'a> {
    user: &'a str,
    started_ms: i64,
    ends_ms: i64,
    is_old_password_in_use: bool,
    clients: Vec<ClientObject<'a>>,
    restarted_nodes: &'a [i32],
    unanswered_nodes: &'a [i32],
}

#[derive(Serialize)]
struct ClientObject<'a> {
    password: &'static str,
    client_id: &'a str,
    address: Option<&'a str>,
    connections: i32,
    last_login_ms: Option<i64>,
}

/// Runs a command.
pub(super) async fn run(verb: RotationVerb) -> Result<(), Failure> {
    match verb {
        RotationVerb::List(arguments) => list(arguments).await,
        RotationVerb::Finish(arguments) => finish(arguments).await,
    }
}

async fn list(arguments: ListRotationsArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    if let Some(user) = &arguments.name {
        // A mistyped name must not look like a finished rotation.
        admin.describe_user(user).await?;
    }
    let listed = admin.list_rotations(arguments.name.as_deref()).await?;
    confirm::warn(&unanswered_warnings(&listed));

    if arguments.json {
        let unanswered_nodes: Vec<i32> = listed.unanswered.keys().copied().collect();
        return listed.rotations.iter().try_for_each(|rotation| output::object(&object(rotation, &unanswered_nodes)));
    }

    let mut rows = Vec::new();
    for rotation in &listed.rotations {
        rows.extend(rotation.clients.iter().map(|client| row(&rotation.user, client)));
    }
    output::table(&["USER", "PASSWORD", "CLIENT", "ADDRESS", "CONNECTIONS", "LAST-LOGIN"], &rows)?;
    for rotation in &listed.rotations {
        output::line(&summary(rotation))?;
    }
    Ok(())
}

async fn finish(arguments: FinishRotationArguments) -> Result<(), Failure> {
    let user = arguments.name.as_str();
    let admin = arguments.connect.client().await?.admin();
    let listed = admin.list_rotations(Some(user)).await?;
    let rotation = listed.rotations.first();
    if let Some(rotation) = rotation {
        let mut warnings = unanswered_warnings(&listed);
        warnings.extend(client_warnings(rotation));
        confirm::warn(&warnings);
        confirm::destruction(&format!("revoke the old password of {user}"), arguments.yes || warnings.is_empty())?;
    }

    // Also without a listed rotation: the user may not exist, or the nodes may not have learned of it yet.
    admin.finish_rotation(user).await?;
    let name = output::escaped(user);
    let (result, sentence) = match rotation {
        Some(_) => ("revoked", format!("revoked the old password of {name}")),
        None => ("unchanged", format!("{name} has no old password")),
    };
    output::changed(arguments.json, &json!({ "user": user, "result": result }), &sentence)
}

fn object<'a>(rotation: &'a Rotation, unanswered_nodes: &'a [i32]) -> RotationObject<'a> {
    let mut clients = Vec::new();
    for client in &rotation.clients {
        clients.push(ClientObject {
            password: client.password.name(),
            client_id: &client.client_id,
            address: client.address.as_deref(),
            connections: client.connections,
            last_login_ms: client.last_login_ms,
        });
    }
    RotationObject {
        user: &rotation.user,
        started_ms: rotation.started_ms,
        ends_ms: rotation.ends_ms,
        is_old_password_in_use: !rotation.clients_of_old_password().is_empty(),
        clients,
        restarted_nodes: &rotation.restarted_nodes,
        unanswered_nodes,
    }
}

fn row(user: &str, client: &PasswordClient) -> Vec<String> {
    vec![
        user.to_owned(),
        client.password.name().to_owned(),
        if client.client_id.is_empty() { "-".to_owned() } else { client.client_id.clone() },
        client.address.clone().unwrap_or_else(|| "(others)".to_owned()),
        client.connections.to_string(),
        client.last_login_ms.map_or_else(|| "-".to_owned(), output::time),
    ]
}

/// Says when the old password of a rotation expires, and whether it is still in use.
fn summary(rotation: &Rotation) -> String {
    let user = output::escaped(&rotation.user);
    let ends = output::time(rotation.ends_ms);
    let clients = wording::count(rotation.clients_of_old_password().len(), "client");
    let mut text = format!("the old password of {user} expires at {ends}, and is in use by {clients}");
    for node in &rotation.restarted_nodes {
        text += &format!("\n  node {node} has restarted, and has forgotten the logins before that");
    }
    text
}

fn unanswered_warnings(listed: &Rotations) -> Vec<String> {
    listed.unanswered.iter().map(|(node, error)| format!("the clients of node {node} are unknown: {error}")).collect()
}

/// Returns a warning for each client that would fail at its next login.
fn client_warnings(rotation: &Rotation) -> Vec<String> {
    let clients = rotation.clients_of_old_password();
    let mut warnings = Vec::new();
    for client in clients.iter().take(NAMED_CLIENTS) {
        warnings.push(match &client.address {
            Some(address) => format!("client {:?} at {address} still uses the old password", client.client_id),
            None => "clients that the nodes do not tell apart have used the old password".to_owned(),
        });
    }
    if clients.len() > NAMED_CLIENTS {
        let command = format!("highwater user rotation list {}", acl::quoted(&rotation.user));
        warnings.push(format!("more clients still use it: see `{command}`"));
    }
    warnings
}
