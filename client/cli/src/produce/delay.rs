//! `produce --delay` and `--deliver-at`: the header that makes queues hold a record back.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::admin::{Admin, ConfigResource};
use highwater_client::{Header, Kind};
use highwater_common::position::instant;
use highwater_common::record::CliRecord;
use highwater_common::units;
use highwater_protocol::queue::{DELIVER_AT, deliver_at};

use crate::failure::Failure;
use crate::{acl, now_ms};

/// The topic setting that enables delayed delivery. Without it, a topic ignores the delay header.
pub(super) const SETTING: &str = "delivery.delay.enable";

/// Arguments that delay records.
#[derive(clap::Args, Clone, Debug)]
#[group(multiple = false)]
pub(super) struct Delay {
    /// Let share groups and subscriptions get each record this much later, as in 10m.
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    delay: Option<Duration>,
    /// Let share groups and subscriptions get the records at this time, as in 2026-12-31T23:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = time)]
    deliver_at: Option<i64>,
}

fn time(text: &str) -> Result<i64, String> {
    instant(text.trim().trim_start_matches('@'), now_ms())
}

impl Delay {
    pub(super) fn is_set(&self) -> bool {
        self.delay.is_some() || self.deliver_at.is_some()
    }

    /// Replaces the header of a record, if there is a delay.
    pub(super) fn apply(&self, record: &mut CliRecord) {
        let Some(time) = self.delivery_time() else { return };
        record.headers.retain(|header| header.key != DELIVER_AT);
        record.headers.push(Header { key: DELIVER_AT.into(), value: Some(time.to_string().into()) });
    }

    /// Returns when a record that is sent now is due, in ms since 1970.
    fn delivery_time(&self) -> Option<i64> {
        if self.deliver_at.is_some() {
            return self.deliver_at;
        }
        let delay_ms = i64::try_from(self.delay?.as_millis()).unwrap_or(i64::MAX);
        Some(now_ms().saturating_add(delay_ms))
    }
}

/// Whether the header of a record names a delivery time in the future.
pub(super) fn is_due_later(record: &CliRecord) -> bool {
    matches!(deliver_at(&record.headers), Ok(Some(due_ms)) if due_ms > now_ms())
}

/// The topics that are known to hold records back.
pub(super) struct DelayingTopics {
    admin: Admin,
    known: HashSet<Arc<str>>,
}

impl DelayingTopics {
    pub(super) fn new(admin: Admin) -> Self {
        Self { admin, known: HashSet::new() }
    }

    /// Fails unless a topic has the setting, because its records would be delivered at once.
    pub(super) async fn check(&mut self, topic: &Arc<str>) -> Result<(), Failure> {
        if self.known.contains(topic) {
            return Ok(());
        }
        let resource = ConfigResource::Topic(topic.to_string());
        let entries = match self.admin.describe_configs(&resource, Some(&[SETTING.to_owned()]), false).await {
            Err(error) if error.kind() == Kind::Denied => {
                return Err(Failure::error(format!(
                    "cannot check that {topic} has {SETTING}=true; if you know that, use -H {DELIVER_AT}:MILLISECONDS instead. {error}"
                )));
            }
            entries => entries?,
        };
        if !entries.iter().any(|entry| entry.name == SETTING && entry.value.as_deref() == Some("true")) {
            return Err(Failure::error(format!(
                "topic {topic} would deliver the records at once: run `highwater topic alter {} --set {SETTING}=true` first",
                acl::quoted(topic)
            )));
        }
        self.known.insert(Arc::clone(topic));
        Ok(())
    }
}
