//! Actions for exact schedules with queues.

use std::sync::Arc;

use futures_util::FutureExt;
use highwater_core::data::{self, Acks};
use highwater_core::queue::QueueId;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;

use super::queues::{configure, place_of};
use super::{MOMENT_MS, World};
use crate::ledger::Violation;
use crate::pending_request::PendingRequest;
use crate::queue_history::Job;

/// How long a schedule waits for a queue to load.
const LOAD_MS: u64 = 15_000;

impl World {
    /// The wall clock of a host.
    pub fn wall(&self, host: usize) -> i64 {
        self.hosts[host].clock(self.now_us).wall.0
    }

    /// Sets settings of a group.
    pub fn configure_group(&mut self, group: &str, settings: &[(&str, &str)]) -> Result<(), Violation> {
        self.control(configure(&[(group, settings)])).map(drop)
    }

    /// Writes one batch, and waits for its acknowledgement. The records get the leader's time.
    pub fn produce(&mut self, place: PartitionId, records: impl Iterator<Item = Record>) -> Result<(), Violation> {
        let host = self.led(place)?;
        let timestamp = self.wall(host);
        let pending = self.send_batch(host, place, records.map(|record| Record { timestamp, ..record }));
        match self.response(pending)? {
            Some(data::Reply::Appended { .. }) => Ok(()),
            other => Err(Violation(format!("{place:?} does not take a batch: {other:?}"))),
        }
    }

    /// Lets one batch arrive at a host now, without waiting for its acknowledgement.
    pub fn send_batch(
        &mut self,
        host: usize,
        place: PartitionId,
        records: impl Iterator<Item = Record>,
    ) -> PendingRequest<data::Reply> {
        let mut builder = BatchBuilder::new(Compression::None);
        records.for_each(|record| builder.push(&record));
        let batch = builder.build().expect("a batch can be built");
        let header = validate(&batch).expect("a new batch is valid");
        let request = data::Request::Produce {
            batch,
            header,
            acks: Acks::All,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        };
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        pending.slot().replace(self.with(host, |node, clock, effects| {
            Some(node.data(place.0, place.1)?.submit(request, clock, effects).boxed_local())
        }));
        pending
    }

    /// Waits until the leader has loaded a queue, and takes up to `most` of the records that are available then.
    pub fn take(&mut self, queue: &Arc<QueueId>, most: usize) -> Result<Vec<Job>, Violation> {
        for _ in 0..LOAD_MS / MOMENT_MS {
            let host = self.led(place_of(queue))?;
            match self.try_take(host, queue, most)? {
                Some(jobs) => return Ok(jobs),
                None => self.live(MOMENT_MS)?,
            }
        }
        Err(Violation(format!("{queue:?} is not loaded after {LOAD_MS} ms")))
    }

    /// Resets a queue to the beginning of its log, or deletes its group, and waits for the confirmation.
    pub fn replace_queue(&mut self, queue: &QueueId, deletes_group: bool) -> Result<(), Violation> {
        let replacing = self.start_over(queue, deletes_group);
        self.live(MOMENT_MS)?;
        match replacing.and_then(|mut replacing| self.replacement(&mut replacing)) {
            Some(true) => Ok(()),
            _ => Err(Violation(format!("the coordinator does not replace {queue:?}"))),
        }
    }
}
