//! Finds the backups that leave the bucket because of a shorter `remote.delete.delay.ms`.

use highwater_client::Result;
use highwater_client::admin::{Admin, ClusterBackupState, RemoteDetail};
use highwater_client::internal::AdminSynonymsExt;

use super::settings::{DELETE_DELAY, Layers};
use super::{Alteration, SOON_MS};

/// Returns warnings about backups that can be restored now but not after these setting changes: one for each deleted
/// topic, and one for the cluster's earlier backups.
pub(super) async fn describe(admin: &Admin, alterations: &[Alteration<'_>], now_ms: i64) -> Result<Vec<String>> {
    if alterations.is_empty() {
        return Ok(Vec::new());
    }
    let Some(delay_ms) = lowered_delay_ms(admin, alterations).await? else { return Ok(Vec::new()) };

    let expires_soon = |since_ms: i64| since_ms.saturating_add(delay_ms) < now_ms + SOON_MS;
    let backups = admin.list_backups().await?;

    let mut sentences = Vec::new();
    let own = backups.clusters.iter().find(|cluster| cluster.state == ClusterBackupState::Own);
    if own.and_then(|cluster| cluster.earliest_ms).is_some_and(expires_soon) {
        let sentence =
            "this deletes earlier backups: records that were trimmed, expired or compacted cannot be restored then";
        sentences.push(sentence.to_owned());
    }
    for topic in backups.topics {
        if topic.saved_at_ms.is_none_or(expires_soon) {
            sentences.push(format!(
                "this deletes the backup of the deleted topic {}: it cannot be restored then",
                topic.name
            ));
        }
    }
    Ok(sentences)
}

/// Returns the shortest new `remote.delete.delay.ms` among the brokers with a bucket for which the changes lower it.
/// All brokers count, because any of them may end up doing the deletion.
async fn lowered_delay_ms(admin: &Admin, alterations: &[Alteration<'_>]) -> Result<Option<i64>> {
    let keys = [DELETE_DELAY.0.to_owned()];
    let cluster = admin.describe_cluster().await?;
    let mut delays = Vec::new();
    for broker in cluster.brokers {
        if cluster.fenced.contains(&broker.id) {
            continue;
        }
        let layers = Layers::of(&admin.describe_broker_synonyms(broker.id, &keys).await?);
        let before = layers.delete_delay_ms();
        let after = layers.after(alterations, None, broker.id).delete_delay_ms();
        if after >= before {
            continue;
        }

        let storage = admin.describe_remote_storage(broker.id, Some(&[]), RemoteDetail::WithBucket).await?;
        if storage.bucket.is_some_and(|bucket| bucket.url.is_some()) {
            delays.extend(after);
        }
    }
    Ok(delays.into_iter().min())
}
