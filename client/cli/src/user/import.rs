//! `user import`: creates the users of an Apache Kafka cluster, with their passwords.

use std::collections::BTreeMap;
use std::path::PathBuf;

use highwater_client::admin::{Admin, ImportOutcome, StoredUser};
use highwater_common::wording::{client_error, count};
use highwater_protocol::capacity::MAX_IMPORTED_USERS;
use serde_json::json;

use super::dump::{self, Users};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

const FAILED: &str = "failed";

/// What became of a user, or why the cluster rejected the user.
type UserResult = Result<ImportOutcome, String>;

/// Arguments of `user import`.
#[derive(clap::Args, Clone, Debug)]
pub struct ImportArguments {
    #[command(flatten)]
    connect: Connect,
    /// Output of `kafka-dump-log.sh --cluster-metadata-decoder` for the newest snapshot and the log in __cluster_metadata-0, or of
    /// `kafka-configs.sh --zookeeper HOST:PORT --describe --entity-type users`; `-` is standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Import only this user; may be repeated.
    #[arg(long, value_name = "USER")]
    only: Vec<String>,
    /// Replace the passwords of users that exist here, your own too. Their connections stay open.
    #[arg(long)]
    replace: bool,
    /// Show what would happen, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Print JSON, one object per user.
    #[arg(long)]
    json: bool,
}

/// Runs `user import`.
pub(super) async fn run(arguments: ImportArguments) -> Result<(), Failure> {
    let Users { mut existing, deleted } = dump::read(&arguments.files)?;
    if let Some(name) = arguments.only.iter().find(|name| existing.iter().all(|user| user.name != **name)) {
        return Err(Failure::NotFound(format!("user {} has no password in the dump", output::escaped(name))));
    }
    existing.retain(|user| arguments.only.is_empty() || arguments.only.contains(&user.name));
    if existing.is_empty() {
        return Err(Failure::NotFound(
            "the dump has no user with a SCRAM password. Passwords for PLAIN are in the JAAS settings of Kafka's brokers: \
             set them with `highwater user create --new-password-file`"
                .to_owned(),
        ));
    }

    let admin = arguments.connect.client().await?.admin();
    let results = import(&admin, &arguments, &existing).await?;

    // A reader that has gone must not hide the users that failed.
    let printed = print(&arguments, &existing, &results);
    summarize(&arguments, &existing, &results);
    mention_deleted(&admin, &deleted).await;
    match results.iter().filter(|result| result.is_err()).count() {
        0 => printed,
        failed => Err(Failure::error(format!(
            "the cluster rejected {}: set new passwords with `highwater user create`",
            count(failed, "user")
        ))),
    }
}

/// Returns one result for each user, in their order.
async fn import(admin: &Admin, arguments: &ImportArguments, users: &[StoredUser]) -> Result<Vec<UserResult>, Failure> {
    let mut results = Vec::new();
    for chunk in users.chunks(MAX_IMPORTED_USERS) {
        let outcomes = match admin.import_users(chunk, arguments.replace, arguments.dry_run).await {
            Ok(outcomes) => outcomes,
            Err(error) if results.is_empty() => return Err(Failure::from(error)),
            Err(error) => {
                let progress = format!("after {} of {} users (it is safe to repeat this)", results.len(), users.len());
                return Err(Failure::from(error).about(progress));
            }
        };
        for outcome in outcomes {
            results.push(outcome.map_err(|error| client_error(&error)));
        }
    }
    Ok(results)
}

fn result_name(result: &UserResult) -> &'static str {
    result.as_ref().map_or(FAILED, |outcome| outcome.name())
}

fn print(arguments: &ImportArguments, users: &[StoredUser], results: &[UserResult]) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for (user, result) in users.iter().zip(results) {
        let mechanisms: Vec<&str> = user.passwords.keys().map(|mechanism| mechanism.name()).collect();
        if arguments.json {
            output::object(&json!({
                "user": user.name,
                "mechanisms": mechanisms,
                "result": result_name(result),
                "error": result.as_ref().err(),
                "dry_run": arguments.dry_run,
            }))?;
        } else {
            let result = match result {
                Ok(outcome) => outcome.name().to_owned(),
                Err(error) => format!("{FAILED}: {error}"),
            };
            rows.push(vec![user.name.clone(), mechanisms.join(","), result]);
        }
    }
    if arguments.json { Ok(()) } else { output::table(&["USER", "MECHANISMS", "RESULT"], &rows) }
}

fn summarize(arguments: &ImportArguments, users: &[StoredUser], results: &[UserResult]) {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for result in results {
        *counts.entry(result_name(result)).or_default() += 1;
    }
    let parts: Vec<String> = counts.iter().map(|(result, count)| format!("{count} {result}")).collect();
    let dry_run = if arguments.dry_run { " (dry run: nothing was changed)" } else { "" };
    eprintln!("{}: {}{dry_run}", count(users.len(), "user"), parts.join(", "));

    if counts.contains_key(ImportOutcome::Kept.name()) {
        eprintln!("users that were kept have a password here already. To give one Kafka's, add --replace --only USER");
    }
    if let Some(user) = users.iter().find(|user| user.name.contains('?')) {
        eprintln!(
            "the name {} has a question mark, which Java prints for letters that its locale lacks: \
             if the name is wrong, make the dump with LC_ALL=C.UTF-8",
            output::escaped(&user.name)
        );
    }
}

/// Prints a note for each user that was deleted in Kafka but exists here, where an earlier import may have created it.
async fn mention_deleted(admin: &Admin, deleted: &[String]) {
    if deleted.is_empty() {
        return;
    }
    let users = admin.list_users().await.unwrap_or_default();
    for user in users.iter().filter(|user| deleted.binary_search(&user.name).is_ok()) {
        eprintln!(
            "user {} was deleted in Kafka, and can log in here: if it is the same user, run `highwater user delete {}`",
            output::escaped(&user.name),
            acl::quoted(&user.name)
        );
    }
}
