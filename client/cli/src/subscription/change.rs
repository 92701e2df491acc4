//! `subscription create` and `subscription alter`.

use highwater_client::admin::{Admin, AlteredSubscription, ChangeMode, SettingChange};
use highwater_common::dead_letters::{SUBSCRIPTION_TOPIC_SETTING, prepare_subscription_topic};
use highwater_common::subscription::{HEADERS, SECRET_URL};
use highwater_protocol::subscription::NEW_SECRET;
use serde_json::json;

use super::settings::{Flags, SubscriptionSettings};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  highwater subscription create billing --topic orders --url https://billing.example/orders --dead-letter orders.failed
  highwater subscription create audit --topic orders --url https://audit.example --start earliest --header-env Authorization:TOKEN
  highwater subscription create chat --topic alerts --url-env SLACK_WEBHOOK";

/// Arguments of `subscription create`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct CreateArguments {
    #[command(flatten)]
    change: SubscriptionOptions,
    /// Begin at earliest, latest, a time such as 2026-11-24T12:00:00Z, a time ago such as 2h, or on a standby at mirrored (default: latest).
    #[arg(long, value_name = "START", allow_hyphen_values = true)]
    start: Option<String>,
}

/// Arguments of `subscription alter`.
#[derive(clap::Args, Clone, Debug)]
pub struct AlterArguments {
    #[command(flatten)]
    pub(crate) change: SubscriptionOptions,
    /// Reset a setting to its default, or remove one such as headers.authorization.
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
    /// Replace the secret, and print the new one. For a day, requests are signed with both.
    #[arg(long)]
    new_secret: bool,
}

#[derive(clap::Args, Clone, Debug)]
pub(crate) struct SubscriptionOptions {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the subscription, which is also the id of its group.
    pub(crate) name: String,
    #[command(flatten)]
    flags: Flags,
    /// Check the settings without changing anything.
    #[arg(long)]
    dry_run: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `subscription create`.
pub(super) async fn create(CreateArguments { change, start }: CreateArguments) -> Result<(), Failure> {
    let mut settings = change.flags.read()?;
    if start.is_some() {
        settings.add("start", start)?;
    }
    if settings.get("topics").is_none() || settings.get("url").or(settings.get(SECRET_URL)).is_none() {
        return Err(Failure::Usage(
            "a subscription needs --topic and --url; for a secret URL, use --url-file or --url-env".to_owned(),
        ));
    }

    let admin = change.connect.client().await?.admin();
    let pairs: Vec<_> =
        settings.0.iter().filter_map(|(name, value)| Some((name.as_str(), value.as_deref()?))).collect();
    let create = async |dry_run| admin.create_subscription(&change.name, &pairs, dry_run).await;
    let created = with_dead_letter_topic(&admin, &change.name, &settings, change.dry_run, create).await?;
    change.report("created", created)
}

/// Runs `subscription alter`.
pub(super) async fn alter(AlterArguments { change, unset, new_secret }: AlterArguments) -> Result<(), Failure> {
    let mut settings = change.flags.read()?;
    for name in &unset {
        settings.add(name, None)?;
    }
    if new_secret {
        settings.add("secret", Some(NEW_SECRET.to_owned()))?;
    }
    if settings.0.is_empty() {
        return Err(Failure::Usage("name a change, as in --url URL, --set lanes=16 or --new-secret".to_owned()));
    }

    let admin = change.connect.client().await?.admin();
    let pairs: Vec<_> =
        settings.0.iter().map(|(name, value)| SettingChange { name, value: value.as_deref() }).collect();
    let alter = async |dry_run| admin.alter_subscription(&change.name, &pairs, ChangeMode::dry_run_if(dry_run)).await;
    let altered = with_dead_letter_topic(&admin, &change.name, &settings, change.dry_run, alter).await?;

    if let Some(altered) = &altered {
        let headers = altered.changed.iter().filter(|name| name.starts_with(HEADERS));
        for dropped in headers.filter(|name| !settings.0.contains_key(*name)) {
            eprintln!("a new URL removes {dropped}: set it again if the new endpoint needs it");
        }
    }
    change.report("changed", altered)
}

/// Makes a change, and first creates the topic of its dead letters if nothing else is wrong. Returns `None` for a dry
/// run that lacks this topic. The argument of `change` says whether it is only to be checked.
async fn with_dead_letter_topic(
    admin: &Admin,
    name: &str,
    settings: &SubscriptionSettings,
    dry_run: bool,
    change: impl AsyncFn(bool) -> highwater_client::Result<AlteredSubscription>,
) -> Result<Option<AlteredSubscription>, Failure> {
    if let Some(topic) = settings.get(SUBSCRIPTION_TOPIC_SETTING).map(str::trim)
        && prepare_subscription_topic(admin, name, (topic, settings.get("topics")), change(true), dry_run).await?
    {
        if dry_run {
            return Ok(None);
        }
        eprintln!("created topic {topic}");
    }
    Ok(Some(change(dry_run).await?))
}

impl SubscriptionOptions {
    fn report(&self, result: &str, altered: Option<AlteredSubscription>) -> Result<(), Failure> {
        let (secret, changed) = match altered {
            Some(altered) => (altered.secret, altered.changed),
            None => (None, Vec::new()),
        };
        let secret = if self.dry_run { None } else { secret };

        let name = output::escaped(&self.name);
        let object = json!({
            "subscription": self.name, "result": result, "changed": changed, "secret": secret, "dry_run": self.dry_run,
        });
        let sentence = if self.dry_run {
            format!("subscription {name} can be {result}")
        } else {
            format!("{result} subscription {name}")
        };
        output::changed(self.json, &object, &sentence)?;

        if !self.json
            && let Some(secret) = secret
        {
            eprintln!("the endpoint can check signatures with this secret, which is not shown again:");
            output::line(&secret)?;
        }
        Ok(())
    }
}
