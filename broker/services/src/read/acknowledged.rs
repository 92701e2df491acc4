//! Lets a read see the records that a partition with one replica has acknowledged with `acks=1`.
//!
//! Readers get only committed records, and such a record is committed by the flush after its acknowledgement. So the
//! reader waits for that flush. If the producer did, `acks=1` would be as slow as `acks=all`.

use std::sync::Arc;

use highwater_node::{FetchWaiter, Partition};
use highwater_protocol::ids::Offset;

use super::limits::ACKNOWLEDGED_WAIT;

/// Waits until the records that these partitions have acknowledged by now are readable, or the disk has taken too long.
pub async fn wait_until_readable(partitions: &[Arc<dyn Partition>]) {
    let ends: Vec<Offset> = partitions.iter().map(|partition| partition.acknowledged_end()).collect();
    let all_readable = async {
        for (partition, end) in partitions.iter().zip(ends) {
            wait_for_end(partition.as_ref(), end).await;
        }
    };
    drop(tokio::time::timeout(ACKNOWLEDGED_WAIT, all_readable).await);
}

async fn wait_for_end(partition: &dyn Partition, end: Offset) {
    let is_behind = || partition.serving().is_some_and(|serving| serving.view.high_watermark < end);
    while is_behind() {
        let waiter = FetchWaiter::new(1, false);
        partition.waiters().register(&waiter);
        // Look again, for a flush that ended before the waiter was registered.
        if is_behind() {
            waiter.arrived().await;
        }
    }
}
