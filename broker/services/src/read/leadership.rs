//! Proves that a replica still leads, before it gives an answer that makes a consumer reset or skip.

use std::sync::Arc;

use highwater_node::Partition;

use super::{Reads, wait_until_readable};
use crate::base::actions::Actions;

impl Reads {
    /// Waits until a majority has confirmed that these replicas lead, or until they no longer do. Afterwards their views
    /// are at least as new as this call. Without this, a leader that was paused during an election could serve old data.
    pub async fn confirm_leadership(&self, partitions: &[Arc<dyn Partition>]) {
        let confirmations: Vec<_> = {
            let mut actions = Actions::default();
            let replies =
                partitions.iter().map(|partition| Arc::clone(partition).confirm_leadership(&mut actions)).collect();
            actions.run(&self.notifiers);
            replies
        };
        for confirmation in confirmations {
            // If a replica no longer leads, reading from it fails.
            drop(confirmation.await);
        }
        wait_until_readable(partitions).await;
    }
}
