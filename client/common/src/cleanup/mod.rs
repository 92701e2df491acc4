//! Says how many records a change of settings deletes, before it is made. It counts by offsets and sizes.
//! It also warns before added partitions move the keys of a topic.
//!
//! Invariant: what cannot be counted gets a warning, too.

mod added_partitions;
mod backups;
mod count;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::admin::{Admin, ConfigChange, ConfigResource};
use highwater_client::internal::AdminSynonymsExt;
use highwater_client::{Error, Result, Topic};

pub use self::added_partitions::{PartitionWarnings, added_partitions_warnings};
use self::count::Tightening;
pub use self::settings::Cleanup;
use self::settings::{Layers, SETTINGS};
use crate::wording;

/// Records that expire within this time count as deleted at once. It is the default interval between retention checks.
pub const SOON_MS: i64 = 300_000;
/// The timeout for counting the records that a setting change would delete. The change may be needed to free a full
/// disk, so it must not wait longer.
const COUNT_TIME: Duration = Duration::from_secs(8);
const TOPICS_PER_REQUEST: usize = 500;

/// The changes of one topic, one broker or the cluster.
pub type Alteration<'a> = (&'a ConfigResource, &'a [ConfigChange]);

/// Returns a sentence for each topic and each way in which all these changes together delete its records.
pub async fn warnings(admin: &Admin, alterations: &[Alteration<'_>], now_ms: i64) -> Vec<String> {
    let all = async {
        let mut warnings = compare(admin, &matching(alterations, settings::is_about_cleanup), now_ms).await?;
        let of_delay = matching(alterations, settings::is_about_delete_delay);
        warnings.extend(backups::describe(admin, &of_delay, now_ms).await?);
        Ok::<_, Error>(warnings)
    };

    let why = match tokio::time::timeout(COUNT_TIME, all).await {
        Ok(Ok(warnings)) => return warnings,
        Ok(Err(error)) => wording::client_error(&error),
        Err(_) => format!("no answer within {COUNT_TIME:?}"),
    };
    vec![format!("this may delete records, which cannot be counted: {why}")]
}

fn matching<'a>(alterations: &[Alteration<'a>], is_relevant: fn(&ConfigChange) -> bool) -> Vec<Alteration<'a>> {
    alterations.iter().copied().filter(|(_, changes)| changes.iter().any(is_relevant)).collect()
}

async fn compare(admin: &Admin, alterations: &[Alteration<'_>], now_ms: i64) -> Result<Vec<String>> {
    if alterations.is_empty() {
        return Ok(Vec::new());
    }
    let topics = affected_topics(admin, alterations).await?;
    let mut warnings = BTreeSet::new();
    warnings.extend(hidden_topics_warning(admin, alterations).await?);

    let mut by_broker: BTreeMap<i32, Vec<&Topic>> = BTreeMap::new();
    for topic in &topics {
        let brokers = deciding_brokers(topic, alterations);
        if brokers.is_empty() {
            warnings.insert(uncounted(topic, "it has no leader"));
        }
        for broker in brokers {
            by_broker.entry(broker).or_default().push(topic);
        }
    }

    let keys = SETTINGS.map(|(name, _)| name.to_owned());
    let mut tightenings = BTreeMap::new();
    for (&broker, topics) in &by_broker {
        for topics in topics.chunks(TOPICS_PER_REQUEST) {
            let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
            for (&topic, entries) in topics.iter().zip(admin.describe_topic_synonyms(broker, &names, &keys).await?) {
                match entries {
                    Ok(entries) => {
                        let before = Cleanup::of(&entries);
                        let after = Layers::of(&entries).after(alterations, Some(&topic.name), broker).cleanup();
                        for rule in after.rules_beyond(before) {
                            tightenings.insert((&topic.name, rule), Tightening { topic, rule });
                        }
                    }
                    Err(error) => warnings.extend([uncounted(topic, &wording::client_error(&error))]),
                }
            }
        }
    }

    let tightenings: Vec<_> = tightenings.into_values().collect();
    let mut counted = count::describe(admin, &tightenings, now_ms).await?;
    counted.extend(warnings);
    Ok(counted)
}

async fn affected_topics(admin: &Admin, alterations: &[Alteration<'_>]) -> Result<Vec<Topic>> {
    if let [(ConfigResource::Topic(name), _)] = alterations {
        return Ok(vec![admin.describe_topic(name).await?]);
    }
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| {
        alterations.iter().any(|(resource, _)| match resource {
            ConfigResource::Topic(name) => *name == topic.name,
            ConfigResource::Broker(id) => {
                !topic.is_internal && topic.partitions.iter().any(|partition| partition.replicas.contains(id))
            }
            ConfigResource::Cluster => !topic.is_internal,
        })
    });
    Ok(topics)
}

/// Warns if a changed default applies to topics that this client may not describe. The log directories name them too.
async fn hidden_topics_warning(admin: &Admin, alterations: &[Alteration<'_>]) -> Result<Option<String>> {
    if alterations.iter().all(|(resource, _)| matches!(resource, ConfigResource::Topic(_))) {
        return Ok(None);
    }

    let cluster = admin.describe_cluster().await?;
    let mut hidden = BTreeSet::new();
    for broker in cluster.brokers.iter().filter(|broker| !cluster.fenced.contains(&broker.id)) {
        let replicas = admin.describe_log_dirs(broker.id).await?.into_iter().flat_map(|dir| dir.replicas);
        // The internal topics do not follow the defaults.
        hidden.extend(replicas.map(|replica| replica.topic).filter(|topic| !topic.starts_with("__")));
    }
    for topic in admin.list_topics().await? {
        hidden.remove(&topic.name);
    }

    let topics = wording::count(hidden.len(), "topic");
    Ok((!hidden.is_empty()).then(|| format!("this may delete records of {topics} that you may not describe")))
}

/// Returns the brokers whose default settings govern a topic's cleanup: its partition leaders, and every altered
/// broker, whose defaults apply as soon as it becomes a leader.
fn deciding_brokers(topic: &Topic, alterations: &[Alteration<'_>]) -> BTreeSet<i32> {
    let mut brokers: BTreeSet<i32> = topic.partitions.iter().map(|partition| partition.leader).collect();
    brokers.retain(|leader| *leader >= 0);
    for (resource, _) in alterations {
        if let ConfigResource::Broker(id) = resource {
            brokers.insert(*id);
        }
    }
    brokers
}

fn uncounted(topic: &Topic, why: &str) -> String {
    format!("this may delete records of {}, which cannot be counted: {why}", topic.name)
}
