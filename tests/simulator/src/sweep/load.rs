//! Producers that send batches to random partitions at a fixed rate, however long the responses take.

use bytes::BytesMut;
use highwater_core::data::{Acks, Reply, Request};
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;

use super::{Cluster, Draw, REQUEST_TIMEOUT_US};
use crate::chance::Chance;
use crate::pending_request::{Outcome, PendingRequest};
use crate::world::World;

pub(super) struct Load {
    draw: Draw,
    chance: Chance,
    /// `None` while it sends nothing.
    next_batch_us: Option<u64>,
    pending: Vec<PendingRequest<Reply>>,
}

impl Load {
    pub(super) fn new(draw: &Draw) -> Self {
        Self { draw: draw.clone(), chance: Chance::new(draw.seed).fork(), next_batch_us: None, pending: Vec::new() }
    }

    pub(super) fn start(&mut self, now_us: u64) {
        self.next_batch_us = Some(now_us);
    }

    pub(super) fn stop(&mut self) {
        self.next_batch_us = None;
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Sends the next batch if it is due, and returns the errors that have arrived.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Vec<String> {
        let world = &mut cluster.world;
        let draw = &self.draw;
        let mut errors = Vec::new();

        if let Some(due_us) = self.next_batch_us.filter(|due_us| *due_us <= world.now_us()) {
            self.next_batch_us = Some(due_us + draw.batch_interval_us());
            // Half of the batches go to the first partition, so that they meet others that are still being replicated.
            let is_hot = self.chance.below(2) == 0;
            let partition = if is_hot { 0 } else { self.chance.below(draw.partitions as u64) as i32 };
            match produce(world, (cluster.topic, partition), draw.acks, draw.records_per_batch(), draw.record_bytes) {
                Some(pending) => self.pending.push(pending),
                None => errors.push("no leader".to_owned()),
            }
        }

        for mut pending in std::mem::take(&mut self.pending) {
            match world.outcome(&mut pending) {
                Outcome::Waits => self.pending.push(pending),
                Outcome::Answered(Ok(Reply::Rejected { code, .. })) => errors.push(format!("{code:?}")),
                Outcome::Answered(Ok(_)) => {}
                Outcome::Answered(Err(error)) => errors.push(error.to_string()),
                Outcome::Lost => errors.push("no response".to_owned()),
            }
        }
        errors
    }
}

/// Sends a batch to the leader of a partition, if it has one.
pub(super) fn produce(
    world: &mut World,
    (topic, partition): PartitionId,
    acks: Acks,
    records: u64,
    record_bytes: u64,
) -> Option<PendingRequest<Reply>> {
    let host = world.serving((topic, partition))?;
    let pending = world.visit(host, |node, clock, effects| {
        let mut record = Record::new(Some("key"), None, clock.wall.0);
        record.value = Some(BytesMut::zeroed(record_bytes as usize).freeze());
        let request = request_with(&record, records, acks);
        Some(Box::pin(node.data(topic, partition)?.submit(request, clock, effects)))
    });
    Some(pending.with_timeout(REQUEST_TIMEOUT_US))
}

fn request_with(record: &Record, copies: u64, acks: Acks) -> Request {
    let mut builder = BatchBuilder::new(Compression::None);
    for _ in 0..copies {
        builder.push(record);
    }

    let batch = builder.build().expect("a batch without compression can be built");
    let header = validate(&batch).expect("a new batch is valid");
    Request::Produce {
        batch,
        header,
        acks,
        bad_timestamps: Vec::new(),
        objection: None,
        has_dead_letters: false,
        transaction: None,
    }
}
