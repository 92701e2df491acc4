//! Warns before partitions are added to a compacted topic. Compaction works within one partition, so the old value of
//! a key that moves stays for ever, even after a tombstone.

use highwater_client::admin::{Admin, ConfigResource, OffsetQuery};
use highwater_client::{Result, StartFrom};

use super::Cleanup;
use crate::wording;

/// Returns the warning for adding partitions to a topic, if it is compacted and has records, or if that is unknown.
pub async fn added_partitions_warning(admin: &Admin, topic: &str) -> Option<String> {
    let finding = match has_compacted_records(admin, topic).await {
        Ok(false) => return None,
        Ok(true) => "is compacted".to_owned(),
        Err(error) => format!("may be compacted ({})", wording::client_error(&error)),
    };
    Some(format!(
        "{topic} {finding}, and most keys would move to other partitions, where updates and tombstones no longer \
         remove their old values: copy the records to a new topic with `produce -p -1` instead"
    ))
}

async fn has_compacted_records(admin: &Admin, topic: &str) -> Result<bool> {
    let settings = admin.describe_configs(&ConfigResource::Topic(topic.to_owned()), None, false).await;
    if settings.as_ref().is_ok_and(|settings| !Cleanup::of(settings).compacts) {
        return Ok(false);
    }

    let mut lookups = Vec::new();
    for partition in admin.describe_topic(topic).await?.partitions {
        let bounds = [StartFrom::Earliest, StartFrom::Latest];
        lookups.extend(bounds.map(|bound| OffsetQuery::new(topic, partition.index, bound)));
    }
    let mut bounds = admin.list_offsets_each(&lookups).await?.into_iter();
    while let (Some(start), Some(end)) = (bounds.next(), bounds.next()) {
        if start?.offset < end?.offset {
            return settings.map(|_| true);
        }
    }
    Ok(false)
}
