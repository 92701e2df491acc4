//! Finds the ids that a restored cluster must not give out, because clients of another cluster may use them.

use highwater_core::controller::backup::{SavedState, UsedIds};
use highwater_node::bucket::BucketError;
use uuid::Uuid;

use super::objects::{Index, StateObject, last_of_each_history, newest_state, read, state_key};
use super::{Restore, compute};

/// The highest schema id of a related cluster that a restore skips past. Each test restore skips above the previous
/// one, which would use up the ids without this limit. Beyond it, only chance keeps their ids apart.
const HIGHEST_ID_OF_RELATIVES: i32 = 1 << 30;

impl Restore {
    /// Returns the highest schema and producer ids in all backup histories of a cluster, and in the clusters that share
    /// an ancestor backup with it.
    pub(super) async fn used_ids(
        &self,
        source: Uuid,
        index: &Index,
        state: &SavedState,
    ) -> Result<UsedIds, BucketError> {
        let mut used = UsedIds::default();
        for name in last_of_each_history(&index.states) {
            match read::<StateObject>(&*self.bucket, state_key(source, name)).await {
                Err(BucketError::Damaged(_) | BucketError::NotFound(_)) => {}
                object => used.include(ids_of(object?).await),
            }
        }

        let family = [vec![source], state.origins()].concat();
        for other in self.cluster_ids().await?.into_iter().filter(|other| *other != source) {
            // A backup that cannot be read must not keep anybody from a good one.
            let Ok(Some(object)) = newest_state(&*self.bucket, other).await else { continue };
            if family.contains(&other) || object.state.origins().iter().any(|origin| family.contains(origin)) {
                let theirs = ids_of(object).await;
                used.include(UsedIds { schema: theirs.schema.min(HIGHEST_ID_OF_RELATIVES), ..theirs });
            }
        }
        Ok(used)
    }
}

async fn ids_of(object: StateObject) -> UsedIds {
    compute(move || object.state.used_ids()).await
}
