//! The lag of committed offsets and of queues, in partitions on any node.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_core::controller::image::Image;
use highwater_core::group::{ReportedOffset, ReportedQueue, UncommittedPartition};
use highwater_features::server::Server;
use highwater_node::{Lag, PartitionOffset};

use crate::api::limits::LAG_WAIT;

/// A topic name, a partition number, an offset, and the term that it belongs to, if that is known.
pub(crate) type Position<'a> = (&'a str, i32, i64, Option<i32>);

/// Measures lag. It holds the answers of other nodes about partitions that have no replica here.
pub struct Lags(BTreeMap<PartitionOffset, Lag>);

impl Lags {
    /// Asks other nodes about the positions that this one cannot measure. Ignores nodes that do not answer in time.
    pub async fn fetch(server: &Server, positions: Vec<Position<'_>>) -> Self {
        Self::fetch_within(server, positions, Vec::new(), LAG_WAIT).await
    }

    /// Asks other nodes about the positions that this node cannot measure, and asks the leaders of the `uncommitted`
    /// partitions. Ignores nodes that do not answer within `wait`.
    pub async fn fetch_within(
        server: &Server,
        positions: Vec<Position<'_>>,
        uncommitted: Vec<&UncommittedPartition>,
        wait: Duration,
    ) -> Self {
        let image = server.image();
        let mut elsewhere: Vec<_> =
            uncommitted.into_iter().filter_map(|partition| start_of_member(&image, partition)).collect();
        for position in positions {
            if !can_measure(server, &image, position) {
                elsewhere.extend(by_id(&image, position));
            }
        }
        elsewhere.sort_unstable();
        elsewhere.dedup();

        let replies = server.cluster().act(|actions| server.node().request_lags(elsewhere, actions));
        let answers = join_all(replies.into_iter().map(|reply| tokio::time::timeout(wait, reply))).await;

        let mut lags = BTreeMap::new();
        for answer in answers {
            let Ok(Ok(answer)) = answer else { continue };
            for measured in answer.lags {
                if let Some(position) = measured.position {
                    let lag = Lag { records: measured.records, since: measured.since, deleted: measured.deleted };
                    lags.insert(position, lag);
                }
            }
        }
        Self(lags)
    }

    /// Returns the lag of a position that was given to [`Self::fetch`]. It may read from the disk.
    pub fn of(&self, server: &Server, image: &Image, position: Position<'_>) -> Option<Lag> {
        self.at(server, &by_id(image, position)?)
    }

    /// Returns a group's lag in a partition without a committed offset, counted from the offset at which its member
    /// began to read.
    pub fn of_uncommitted(&self, server: &Server, image: &Image, partition: &UncommittedPartition) -> Option<Lag> {
        self.at(server, &start_of_member(image, partition)?)
    }

    fn at(&self, server: &Server, position: &PartitionOffset) -> Option<Lag> {
        server.node().lag_at(position).or_else(|| self.0.get(position).copied())
    }

    /// Returns a queue's lag: the number of unfinished records, without delayed records that are not due yet, and the
    /// age of the record at its start offset.
    pub fn of_queue(&self, server: &Server, image: &Image, queue: &ReportedQueue) -> Option<Lag> {
        let mut lags = queue_positions(queue).map(|position| self.of(server, image, position));
        // A queue that has not begun has no position. The inner `None` is a lag that is unknown.
        let from_start = lags.next()??;
        let from_end = match lags.next() {
            Some(from_end) => from_end?,
            None => from_start,
        };

        // Retention may have deleted records that the queue still lists.
        Some(Lag { records: from_end.records.saturating_add(queue.waiting).min(from_start.records), ..from_start })
    }
}

pub fn offset_position(offset: &ReportedOffset) -> Position<'_> {
    (&offset.topic, offset.partition, offset.committed, None)
}

/// Returns the positions needed to measure a queue's lag: its start offset if it has one, and its end offset if that
/// differs.
pub fn queue_positions(queue: &ReportedQueue) -> impl Iterator<Item = Position<'_>> {
    let offsets = [(queue.start >= 0).then_some(queue.start), (queue.end != queue.start).then_some(queue.end)];
    let term = (queue.leader_epoch > 0).then_some(queue.leader_epoch);
    offsets.into_iter().flatten().map(move |offset| (queue.topic.as_str(), queue.partition, offset, term))
}

fn can_measure(server: &Server, image: &Image, (topic, partition, ..): Position<'_>) -> bool {
    let partition = image.topic(topic).and_then(|topic| server.node().partition(topic.id, partition));
    partition.is_some_and(|partition| partition.committed().is_some())
}

fn by_id(image: &Image, (topic, partition, offset, term): Position<'_>) -> Option<PartitionOffset> {
    Some(PartitionOffset {
        topic_id: image.topic(topic)?.id.as_bytes().to_vec(),
        partition,
        offset,
        term,
        client: None,
    })
}

fn start_of_member(image: &Image, uncommitted: &UncommittedPartition) -> Option<PartitionOffset> {
    let position = by_id(image, (&uncommitted.topic, uncommitted.partition, 0, None))?;
    Some(PartitionOffset { client: Some(uncommitted.client.0), ..position })
}
