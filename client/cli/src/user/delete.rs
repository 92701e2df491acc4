//! `user delete`: deletes users.

use highwater_client::Client;
use highwater_client::admin::AclFilter;
use highwater_common::dependents;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, confirm, output};

/// Arguments of `user delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Names of users.
    #[arg(required = true, value_name = "USER")]
    pub(crate) users: Vec<String>,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per user.
    #[arg(long)]
    json: bool,
}

/// Runs `user delete`.
pub(super) async fn run(arguments: DeleteArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    confirm::warn(&dependents::warnings(&client, &arguments.users).await);
    let list = arguments.users.join(", ");
    confirm::destruction(&format!("delete the users {list}"), arguments.yes)?;

    for user in &arguments.users {
        client.admin().delete_user(user).await?;
        let object = json!({ "user": user, "result": "deleted" });
        output::changed(arguments.json, &object, &format!("deleted user {}", output::escaped(user)))?;
        mention_acls(&client, user).await;
        mention_groups(&client, user).await;
    }
    Ok(())
}

/// Prints a note if ACLs still name a deleted user. A new user of the same name would inherit them.
async fn mention_acls(client: &Client, user: &str) {
    let filter = AclFilter { principal: Some(format!("User:{user}")), ..AclFilter::default() };
    // Fails where ACLs are off.
    if client.admin().list_acls(&filter).await.is_ok_and(|left| !left.is_empty()) {
        eprintln!("the ACLs of {user} remain: delete them with `highwater acl remove {}`", acl::quoted(user));
    }
}

/// Prints the user groups that still list a deleted user. A new user of that name would inherit their permissions.
async fn mention_groups(client: &Client, user: &str) {
    let principal = format!("User:{user}");
    for (group, members) in client.admin().list_user_groups(None).await.unwrap_or_default() {
        if members.contains(&principal) {
            let command =
                format!("highwater user-group remove {} {}", acl::quoted(&group), acl::quoted(acl::user(&principal)));
            eprintln!("{user} remains in Group:{group}: end that with `{command}`");
        }
    }
}
