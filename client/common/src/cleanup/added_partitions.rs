//! Warns before partitions are added to a topic with keys. Most keys then move to another partition, which breaks their
//! order. Compaction works within one partition, so the old value of such a key also stays for ever.

use std::time::Duration;

use futures_util::{StreamExt, stream};
use highwater_client::admin::{Admin, PartitionTotal};
use highwater_client::{Client, Result};
use tokio::time::{Instant, timeout_at};

use super::{Cleanup, TOPICS_PER_REQUEST};
use crate::keys::limits::PARALLEL_FETCHES;
use crate::keys::{KeyPresence, ScanThreads, key_presence};
use crate::wording;

/// How long the records of all topics together are read. A topic without a result by then may have keys.
const READ_TIME: Duration = Duration::from_secs(8);

/// What a user should know before partitions are added.
#[derive(Default)]
pub struct PartitionWarnings {
    /// A sentence for each topic that has keys, or may have them.
    pub texts: Vec<String>,
    /// Whether one of these topics is compacted, or may be. Even a script has to confirm the change then.
    pub needs_consent: bool,
}

/// Returns the warnings for growing these topics. What the client may not read leads to a warning, not to an error.
pub async fn added_partitions_warnings(
    client: &Client,
    totals: &[PartitionTotal<'_>],
    threads: &impl ScanThreads,
) -> PartitionWarnings {
    let topics: Vec<String> = totals.iter().map(|total| total.topic.to_owned()).collect();
    let compactions = are_compacted(&client.admin(), &topics).await;

    let deadline = Instant::now() + READ_TIME;
    let reads = topics.iter().map(|topic| timeout_at(deadline, key_presence(client, topic, threads)));
    let presences: Vec<_> = stream::iter(reads).buffered(PARALLEL_FETCHES).collect().await;

    let mut warnings = PartitionWarnings::default();
    for ((total, is_compacted), presence) in totals.iter().zip(compactions).zip(presences) {
        let presence = presence.unwrap_or_else(|_| KeyPresence::Unknown(format!("no answer within {READ_TIME:?}")));
        match (presence, is_compacted) {
            (KeyPresence::NoRecords, _) | (KeyPresence::NoKeys, Ok(false) | Err(_)) => {}
            (KeyPresence::Keys, Ok(false)) => warnings.warn_of_order(*total, "has records with keys"),
            (KeyPresence::Unknown(why), Ok(false)) => {
                warnings.warn_of_order(*total, &format!("may have records with keys ({why})"));
            }
            (_, Ok(true)) => warnings.warn_of_compaction(*total, "is compacted"),
            (_, Err(error)) => {
                warnings.warn_of_compaction(*total, &format!("may be compacted ({})", wording::client_error(&error)));
            }
        }
    }
    warnings
}

impl PartitionWarnings {
    fn warn_of_order(&mut self, total: PartitionTotal<'_>, finding: &str) {
        self.warn(total, finding, "so consumers may read a key's new records before its old ones");
    }

    fn warn_of_compaction(&mut self, total: PartitionTotal<'_>, finding: &str) {
        self.warn(total, finding, "where updates and tombstones no longer remove their old values");
        self.needs_consent = true;
    }

    fn warn(&mut self, PartitionTotal { topic, total }: PartitionTotal<'_>, finding: &str, effect: &str) {
        self.texts.push(format!(
            "{topic} {finding}, and most keys would move to other partitions, {effect}: to avoid that, use \
             `highwater topic copy {topic} NEW_TOPIC --partitions {total}` instead"
        ));
    }
}

/// Returns for each topic whether it is compacted.
async fn are_compacted(admin: &Admin, topics: &[String]) -> Vec<Result<bool>> {
    let mut answers = Vec::new();
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        let described = admin.describe_topic_configs(topics).await;
        for settings in described.unwrap_or_else(|error| vec![Err(error); topics.len()]) {
            answers.push(settings.map(|settings| Cleanup::of(&settings).compacts));
        }
    }
    answers
}
