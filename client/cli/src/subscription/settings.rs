//! The flags for the settings of a subscription. The cluster checks the values. No message here quotes one that may be secret.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_common::dead_letters::SUBSCRIPTION_TOPIC_SETTING;
use highwater_common::{subscription, units};

use crate::failure::Failure;
use crate::password;

/// Values by name. `None` resets a setting to its default.
#[derive(Default)]
pub(super) struct SubscriptionSettings(pub(super) BTreeMap<String, Option<String>>);

/// Flags that `create` and `alter` share.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Flags {
    /// Send the records of this topic; repeat for several. With `alter`, name all of them.
    #[arg(short, long = "topic", value_name = "TOPIC", value_delimiter = ',')]
    topics: Vec<String>,
    /// Send them to this endpoint, which the setting push.allow of the nodes must list.
    #[arg(long)]
    url: Option<String>,
    /// Send them to the URL in this file, and keep it secret; - is standard input.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "url_env"])]
    url_file: Option<PathBuf>,
    /// Send them to the URL in this variable, and keep it secret.
    #[arg(long, value_name = "VARIABLE", conflicts_with = "url")]
    url_env: Option<String>,
    /// Write records that keep failing to this topic, and create it if it is missing (default: retry them for ever).
    #[arg(long, value_name = "TOPIC")]
    dead_letter: Option<String>,
    /// Send up to this many records in a request (default: 100).
    #[arg(long, value_name = "N", value_parser = units::number::<u32>(1))]
    batch: Option<u32>,
    /// Wait up to this long for a full batch (default: 0).
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    window: Option<Duration>,
    /// Keep the order of records with the same key, of a whole partition, or none (default: key).
    #[arg(long, value_name = "key|partition|none")]
    order: Option<String>,
    /// Count a request as failed after this time (default: 30s).
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    timeout: Option<Duration>,
    /// Try a failed record again this many times; -1 is no limit (default: 10).
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = units::number::<i32>(-1))]
    retries: Option<i32>,
    /// Stop trying records that are older than this, as in 1d.
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    max_age: Option<Duration>,
    /// Send batches as JSON, or single records as CloudEvents (default: json).
    #[arg(long, value_name = "json|cloudevents")]
    format: Option<String>,
    /// Decode keys and values that name a schema, for the filter and for the requests.
    #[arg(long = "as", value_name = "schema")]
    decoding: Option<String>,
    /// Add a header to each request.
    #[arg(short = 'H', long, value_name = "NAME:VALUE")]
    header: Vec<String>,
    /// Add a header whose value is in a file.
    #[arg(long, value_name = "NAME:FILE")]
    header_file: Vec<String>,
    /// Add a header whose value is in a variable.
    #[arg(long, value_name = "NAME:VARIABLE")]
    header_env: Vec<String>,
    /// Sign requests with the secret in this file; - is standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "secret_env")]
    secret_file: Option<PathBuf>,
    /// Sign requests with the secret in this variable.
    #[arg(long, value_name = "VARIABLE")]
    secret_env: Option<String>,
    /// Set any setting, as in lanes=16, partial=true, retry.max_ms=5m or 'filter.where=price>100'.
    #[arg(short, long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

impl SubscriptionSettings {
    /// Adds a setting. Two flags must not name the same one.
    pub(super) fn add(&mut self, name: &str, value: Option<String>) -> Result<(), Failure> {
        let name = name.trim().to_ascii_lowercase();
        // An unset variable of a script must not remove a header, or the topic of the dead letters.
        if value.as_ref().is_some_and(|value| value.trim().is_empty()) {
            return Err(Failure::Usage(format!("the value of {name} is empty: `alter --unset` removes a setting")));
        }
        match self.0.insert(name.clone(), value) {
            Some(_) => Err(Failure::Usage(format!("the setting {name} is named twice: remove one"))),
            None => Ok(()),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_deref()
    }
}

impl Flags {
    /// Returns the settings, and reads the files and variables.
    pub(super) fn read(&self) -> Result<SubscriptionSettings, Failure> {
        let milliseconds = |duration: Option<Duration>| duration.map(|duration| duration.as_millis().to_string());
        let secret_of_file = self.secret_file.as_deref().map(password::read).transpose()?;
        let secret_of_variable = self.secret_env.as_deref().map(|name| variable("--secret-env", name)).transpose()?;
        let url_of_file = self.url_file.as_deref().map(password::read).transpose()?;
        let url_of_variable = self.url_env.as_deref().map(|name| variable("--url-env", name)).transpose()?;
        let mut settings = SubscriptionSettings::default();
        for (name, value) in [
            ("topics", (!self.topics.is_empty()).then(|| self.topics.join(","))),
            ("url", self.url.clone()),
            (subscription::SECRET_URL, url_of_file.or(url_of_variable)),
            (SUBSCRIPTION_TOPIC_SETTING, self.dead_letter.clone()),
            ("batch.max_records", self.batch.map(|records| records.to_string())),
            ("batch.window_ms", milliseconds(self.window)),
            ("order", self.order.clone()),
            ("timeout_ms", milliseconds(self.timeout)),
            ("retry.max", self.retries.map(|retries| retries.to_string())),
            ("max_age_ms", milliseconds(self.max_age)),
            ("format", self.format.clone()),
            ("as", self.decoding.clone()),
            ("secret", secret_of_file.or(secret_of_variable)),
        ] {
            if value.is_some() {
                settings.add(name, value)?;
            }
        }

        self.read_headers(&mut settings)?;
        for text in &self.set {
            let (name, value) =
                text.split_once('=').ok_or_else(|| Failure::Usage("write --set KEY=VALUE".to_owned()))?;
            settings.add(name, Some(subscription::setting(name, value).map_err(Failure::Usage)?))?;
        }
        Ok(settings)
    }

    fn read_headers(&self, settings: &mut SubscriptionSettings) -> Result<(), Failure> {
        for text in &self.header {
            let (name, value) = header("--header NAME:VALUE", text)?;
            settings.add(&name, Some(value.to_owned()))?;
        }
        for text in &self.header_file {
            let (name, file) = header("--header-file NAME:FILE", text)?;
            settings.add(&name, Some(password::read(Path::new(file))?))?;
        }
        for text in &self.header_env {
            let (name, source) = header("--header-env NAME:VARIABLE", text)?;
            settings.add(&name, Some(variable("--header-env", source)?))?;
        }
        Ok(())
    }
}

/// Returns the name of a header's setting, and what follows the colon.
fn header<'a>(form: &str, text: &'a str) -> Result<(String, &'a str), Failure> {
    let (name, rest) = text.split_once(':').ok_or_else(|| Failure::Usage(format!("write {form}")))?;
    Ok((format!("{}{}", subscription::HEADERS, name.trim()), rest.trim()))
}

fn variable(flag: &str, name: &str) -> Result<String, Failure> {
    password::of_variable(name, flag).map_err(Failure::Usage)
}
