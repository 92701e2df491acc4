//! How far committed offsets are behind the end of their partitions. A node without a replica asks the leader.
//!
//! The high watermark minus the offset is only an upper limit. Markers and aborted records have offsets, but a consumer
//! of committed records never gets them, so one that has read everything would seem to lag. An exact count would have
//! to walk the whole backlog.
//!
//! The count therefore has three parts: offsets for what only the bucket has, records for the next `EXACT_BATCHES` on
//! the disk, and offsets again for the rest. So a small lag leaves out the markers, and a large one costs limited work.
//! If the read fails, the upper limit is the answer.

use std::collections::BTreeMap;

use highwater_core::group::ClientDigest;
use highwater_core::internal_topics::TRANSACTIONS_TOPIC;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use uuid::Uuid;

use crate::base::outbox::Outbox;
use crate::cluster::leaders::Leader;
use crate::node::local::LocalNode;
use crate::peer::messages::{Lags, PartitionLag, PartitionOffset, PartitionOffsets, PeerRequest, PeerResponse};
use crate::replica::replies::Reply;

/// The number of batches within which lag leaves out markers and aborted records. Beyond them, it counts offsets.
const EXACT_BATCHES: usize = 1000;

/// The lag of an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lag {
    /// Records from the offset to the high watermark, without transaction markers and aborted records.
    pub records: i64,
    /// Timestamp of the first unread record, in ms since 1970. `None` if there is none, or if it has no timestamp.
    pub since: Option<i64>,
    /// Offsets from the offset to the log start, which can no longer be read.
    pub deleted: i64,
}

/// Returns the consumer lag at `offset`, or `None` if this node has no replica of the partition. A follower may be
/// slightly behind.
pub(crate) fn lag_of(local: &LocalNode, topic: Uuid, partition: i32, offset: i64) -> Option<Lag> {
    let partition = local.replicas.partition(topic, partition)?;
    let view = partition.committed()?;
    let from = Offset(offset).max(view.log_start);

    // Without transactions, the first batch is enough.
    let batches = if local.image().topic(TRANSACTIONS_TOPIC).is_some() { EXACT_BATCHES } else { 1 };
    // The reader of the records reports read errors.
    let on_disk = from.max(partition.reader().first_offset());
    let unread = partition.reader().unread(on_disk, view.high_watermark, batches).ok();

    let mut time = unread.and_then(|unread| unread.since);
    // Nothing waits for the bucket here. Each of its offsets counts as a record, and the row tells the time.
    if from < on_disk
        && let Some(manifest) = partition.manifest()
    {
        time = manifest.rows_from(from).next().map(|row| row.timestamp_near(from)).or(time);
    }

    let mut records = view.high_watermark.0.saturating_sub(from.0).max(0);
    if let Some(unread) = unread {
        let in_bucket = on_disk.0 - from.0;
        records = records.min(in_bucket + unread.records);
    }
    // Clients without a clock send -1 or 0.
    let since = time.map(|time| time.0).filter(|time| *time > 0);
    Some(Lag { records, since, deleted: from.0.saturating_sub(offset.max(0)) })
}

/// Returns the consumer lag at a position, which may name a term or a client. Records that have replaced lost ones of
/// that term count as unread, even below the offset (queue rule 5).
pub(crate) fn lag_at(local: &LocalNode, position: &PartitionOffset) -> Option<Lag> {
    let topic = Uuid::from_slice(&position.topic_id).ok()?;
    let mut offset = position.offset;
    if let Some(client) = position.client {
        let partition = local.replicas.partition(topic, position.partition)?;
        partition.serving()?;
        offset = partition.first_fetches().start_of(ClientDigest(client))?.0;
    }
    if let Some(term) = position.term {
        let partition = local.replicas.partition(topic, position.partition)?;
        let view = partition.committed()?;
        let end = partition.epoch_end(LeaderEpoch(term), view.high_watermark);
        offset = offset.min(end.map_or(view.log_start, |(_, end)| end).0);
    }
    lag_of(local, topic, position.partition, offset)
}

/// Asks the leaders on other nodes for the consumer lag at these positions, with one request for each node.
pub(crate) fn request_lags(
    local: &LocalNode,
    positions: Vec<PartitionOffset>,
    outbox: &mut dyn Outbox,
) -> Vec<Reply<Lags>> {
    let mut by_leader: BTreeMap<i32, (Leader, Vec<PartitionOffset>)> = BTreeMap::new();
    for position in positions {
        let topic = Uuid::from_slice(&position.topic_id).unwrap_or_default();
        if let Some(leader) = local.leader(topic, position.partition)
            && leader.node_id != local.node_id()
            && local.is_alive(leader.node_id)
        {
            let (_, offsets) = by_leader.entry(leader.node_id).or_insert((leader, Vec::new()));
            offsets.push(position);
        }
    }

    let mut replies = Vec::new();
    for (leader, offsets) in by_leader.into_values() {
        let request = PeerRequest::Lags(PartitionOffsets { offsets });
        replies.push(local.ask_leader(leader, request, lags_in, outbox));
    }
    replies
}

/// Returns the consumer lag at each position whose partition has a replica on this node.
pub(crate) fn local_lags(local: &LocalNode, positions: &PartitionOffsets) -> Lags {
    let mut lags = Vec::new();
    for position in &positions.offsets {
        if let Some(Lag { records, since, deleted }) = lag_at(local, position) {
            lags.push(PartitionLag { position: Some(position.clone()), records, since, deleted });
        }
    }
    Lags { lags }
}

fn lags_in(response: PeerResponse) -> Option<Lags> {
    let PeerResponse::Lags(lags) = response else { return None };
    Some(lags)
}
