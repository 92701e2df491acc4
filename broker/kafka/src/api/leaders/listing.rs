//! Which partitions a response lists: new ones only once their leaders are known.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use highwater_core::controller::image::{Partition, Topic};
use highwater_features::server::Server;
use uuid::Uuid;

use crate::api::limits::FIRST_LEADER_WAIT;

/// For each topic whose new partitions are omitted from Metadata for now, the first omitted partition.
pub(crate) struct Listing(BTreeMap<Uuid, i32>);

impl Listing {
    /// Determines which partitions Metadata omits now. Call it after taking the metadata image for the response.
    pub(crate) fn now(server: &Server) -> Self {
        Self(server.node().unlisted_partitions(server.clock().now))
    }

    /// Returns the partitions to list. `None` if the whole topic is left out.
    pub(crate) fn partitions<'a>(&self, topic: &'a Topic) -> Option<&'a [Partition]> {
        let Some(first_unlisted) = self.0.get(&topic.id) else { return Some(&topic.partitions) };
        let count = topic.partitions.partition_point(|partition| partition.index < *first_unlisted);
        (count > 0).then(|| &topic.partitions[..count])
    }
}

/// Waits briefly for the first leaders of the requested topics' new partitions. `None` if there are no new partitions.
pub(crate) fn first_leaders(server: &Server, requested: impl Iterator<Item = Uuid>) -> Option<BoxFuture<'static, ()>> {
    let now = server.clock().now;
    let unlisted = server.node().unlisted_partitions(now);
    if unlisted.is_empty() {
        return None;
    }
    let awaited: Vec<Uuid> = requested.filter(|topic| unlisted.contains_key(topic)).collect();
    if awaited.is_empty() {
        return None;
    }

    let listed = server.node().when(move |node| {
        let unlisted = node.unlisted_partitions(now);
        !awaited.iter().any(|topic| unlisted.contains_key(topic))
    });
    let done = tokio::time::timeout(FIRST_LEADER_WAIT, listed);
    Some(Box::pin(async { drop(done.await) }))
}
