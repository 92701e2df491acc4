//! `group alter`: changes the settings of a group, and turns on its dead letters.

use highwater_client::admin::{Admin, ConfigChange};
use highwater_client::internal::suggestion;
use highwater_common::dead_letters::{CONSENT_SETTING, COPY_SETTING, GROUP_TOPIC_SETTING, prepare_group_topic};
use highwater_common::subscription;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::GroupName;
use crate::output;
use crate::topic::setting;

const EXAMPLES: &str = "\
Examples:
  highwater group alter thumbnails --set share.delivery.count.limit=3
  highwater group alter billing --set share.order=key
  highwater group alter thumbnails --set share.retry.backoff.ms=5s --dead-letter dlq.photos";

/// Arguments of `group alter`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct AlterArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    group: GroupName,
    #[command(flatten)]
    changes: GroupChanges,
    /// Check the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args, Clone, Debug)]
#[group(required = true, multiple = true)]
struct GroupChanges {
    /// Set a setting, as in share.record.lock.duration.ms=1m; `group config --all` lists them.
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = setting)]
    set: Vec<(String, String)>,
    /// Reset a setting to its default.
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
    /// Copy records that keep failing to this topic, as in dlq.orders; create the topic, or let it take dead letters.
    #[arg(long, value_name = "TOPIC")]
    dead_letter: Option<String>,
}

/// Runs `group alter`. The group need not exist.
pub(super) async fn run(arguments: AlterArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let group = arguments.group.get();
    match admin.describe_subscription(group).await {
        Ok(_) => {
            return Err(Failure::Usage(format!("{group} is a push subscription: use `highwater subscription alter`")));
        }
        Err(error) if subscription::is_absent(&error) => {}
        Err(error) => return Err(error.into()),
    }
    let changes = arguments.changes.list();
    check_names(&admin, group, &changes).await?;
    if let Some(topic) = &arguments.changes.dead_letter {
        admin.alter_group_configs(group, &changes, true).await?;
        prepare_dead_letter_topic(&admin, group, topic.trim(), arguments.dry_run).await?;
    }
    admin.alter_group_configs(group, &changes, arguments.dry_run).await?;

    let object = json!({ "group": group, "result": "changed", "dry_run": arguments.dry_run });
    let verb = if arguments.dry_run { "could change" } else { "changed" };
    output::changed(arguments.json, &object, &format!("{verb} group {}", output::escaped(group)))
}

/// Rejects unknown names, which brokers ignore among the settings to reset.
async fn check_names(admin: &Admin, group: &str, changes: &[ConfigChange]) -> Result<(), Failure> {
    let entries = admin.describe_group_configs(group).await?;
    let known: Vec<&str> = entries.iter().map(|entry| entry.name.as_str()).collect();
    let Some(name) = changes.iter().map(name_of).find(|name| !known.contains(name)) else { return Ok(()) };

    let hint = match suggestion::nearest(name, known.into_iter()) {
        Some(near) => format!("did you mean {near}?"),
        None => "`highwater group config --all` lists them".to_owned(),
    };
    Err(Failure::Usage(format!("unknown group setting {name}: {hint}")))
}

async fn prepare_dead_letter_topic(admin: &Admin, group: &str, topic: &str, dry_run: bool) -> Result<(), Failure> {
    if let Some(done) = prepare_group_topic(admin, group, topic, dry_run).await?
        && !dry_run
    {
        eprintln!("{done} topic {topic}, with {CONSENT_SETTING}=true");
    }
    Ok(())
}

fn name_of(change: &ConfigChange) -> &str {
    use ConfigChange::{Append, Set, Subtract, Unset};
    let (Set(name, _) | Unset(name) | Append(name, _) | Subtract(name, _)) = change;
    name
}

impl GroupChanges {
    fn list(&self) -> Vec<ConfigChange> {
        let set = self.set.iter().map(|(key, value)| ConfigChange::Set(key.clone(), value.clone()));
        let mut changes: Vec<_> = set.chain(self.unset.iter().cloned().map(ConfigChange::Unset)).collect();
        if let Some(topic) = &self.dead_letter {
            changes.push(ConfigChange::Set(GROUP_TOPIC_SETTING.to_owned(), topic.trim().to_owned()));
            if changes.iter().all(|change| name_of(change) != COPY_SETTING) {
                changes.push(ConfigChange::Set(COPY_SETTING.to_owned(), "true".to_owned()));
            }
        }
        changes
    }
}
