//! Writes the dead letters of share groups and subscriptions (KIP-1191), for the queues that this node leads.
//!
//! Invariant: a record stays in its queue until its letter is written with `acks=all`, unless the group has chosen to drop
//! it. So a new leader may write a letter again, but none is missing (queue rule 10).

mod destination;
mod limits;
mod pacing;
mod record;

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_client::ErrorCode;
use highwater_core::queue::{DeadLetterSettings, DeadLetters, Origin, QueueId};
use highwater_features::server::Server;
use highwater_services::base::meters::Meters;
use highwater_services::base::sharing::{Hold, Pool};
use highwater_services::queue::Queue;
use parking_lot::Mutex;
use tokio::task::JoinSet;

use self::destination::Destinations;
use self::limits::{
    DROPPED_LETTER_TRIES, LETTER_BACKOFF, LETTER_COUNTS, LETTER_HEADER_BYTES, LETTER_IDLE, LETTER_QUOTA_CHECK,
    LETTER_WRITES,
};
use self::pacing::LetterPacing;
use self::record::RecordCopy;
use crate::peer::PeerPort;
use crate::server::delegated::Delegate;

struct DeadLetterWriter {
    server: Arc<Server>,
    destinations: Destinations,
    writes: Arc<Pool>,
    meters: Meters,
    /// The queues that have a writer task, each with whether new dead letters were announced since the task last
    /// checked.
    busy: Mutex<BTreeMap<Arc<QueueId>, bool>>,
}

/// Runs a task for each queue that has dead letters to write.
pub async fn run(delegate: Delegate, peers: Option<PeerPort>) {
    let server = Arc::clone(&delegate.server);
    let destinations = Destinations::new(delegate, peers);
    let writes = server.limits().budget().pools.add("dead_letter_writes", LETTER_WRITES, Hold::Long);
    let writer =
        Arc::new(DeadLetterWriter { server, destinations, writes, meters: Meters::default(), busy: Mutex::default() });
    let mut tasks = JoinSet::new();
    loop {
        let mut announcement = writer.server.node().queues_with_dead_letters();
        let announced = match tokio::time::timeout(LETTER_IDLE, &mut announcement).await {
            Ok(announced) => announced,
            Err(_) => {
                writer.destinations.close();
                announcement.await
            }
        };

        // Finished tasks stay in the set until they are joined.
        while tasks.try_join_next().is_some() {}

        for (id, origin) in announced.into_iter().flatten() {
            let has_task = writer.busy.lock().insert(Arc::clone(&id), true).is_some();
            if !has_task {
                tasks.spawn(Arc::clone(&writer).serve(id, origin));
            }
        }
    }
}

impl DeadLetterWriter {
    async fn serve(self: Arc<Self>, id: Arc<QueueId>, origin: Origin) {
        while self.is_announced(&id) {
            if let Ok(queue) = Queue::open(self.server.data().queues(), &id.group, id.topic_id, id.partition, origin) {
                self.write_all(&queue).await;
            }
            self.server.data().queues().unwritten_dead_letters.lock().remove(&id);
        }
    }

    /// Returns whether new dead letters were announced for a queue since its writer task last checked, and clears that
    /// flag. If there are none, the task is unregistered and has to end.
    fn is_announced(&self, id: &Arc<QueueId>) -> bool {
        let mut busy = self.busy.lock();
        let is_announced = busy.get_mut(id).is_some_and(std::mem::take);
        if !is_announced {
            busy.remove(id);
        }
        is_announced
    }

    /// Writes a queue's dead letters until it has none left, or another node leads it. If this ends with an error, the
    /// queue announces the remaining letters again.
    async fn write_all(&self, queue: &Queue) {
        let mut failures = 0;
        while let Ok(Some(letters)) = queue.dead_letters().await {
            // Without a topic for them, the queue takes their records back.
            let Some(settings) = queue.settings().dead_letters else { continue };
            let pacing = LetterPacing::new(&self.server, &self.meters, &settings);
            let wait = pacing.wait();
            if !wait.is_zero() {
                tokio::time::sleep(wait.min(LETTER_QUOTA_CHECK)).await;
                continue;
            }

            let Err(reason) = self.write_some(queue, &letters, &settings, &pacing).await else {
                self.server.data().queues().unwritten_dead_letters.lock().remove(&queue.id);
                failures = 0;
                continue;
            };

            failures += 1;
            let drops = settings.drops_on_failure && failures >= DROPPED_LETTER_TRIES;
            if failures == DROPPED_LETTER_TRIES {
                let group = &queue.id.group;
                let topic = queue.topic();
                let partition = queue.id.partition;
                let next =
                    if drops { "dropping them" } else { "the queue keeps the records, and stops when it is full" };
                tracing::warn!(group, topic, partition, reason, "failed to write dead letters; {next}");
            }
            self.server
                .data()
                .queues()
                .unwritten_dead_letters
                .lock()
                .insert(Arc::clone(&queue.id), (letters.records.len(), reason));
            if drops {
                let offsets = letters.records.iter().map(|record| record.offset).collect();
                queue.finish_dead_letters(letters.generation, offsets, true);
                failures = 0;
            }
            tokio::time::sleep(LETTER_BACKOFF.pause(failures)).await;
        }
    }

    /// Writes a queue's next dead letters, and marks their records as finished. The error says what is wrong, and what
    /// to do.
    async fn write_some(
        &self,
        queue: &Queue,
        letters: &DeadLetters,
        settings: &DeadLetterSettings,
        pacing: &LetterPacing<'_>,
    ) -> Result<(), String> {
        let _write = self.writes.take(queue.caller_id.with_user(pacing.user()), 1).await;
        let destination = self.destinations.get(queue, settings).await?;
        let copies = record::read_copies(&self.server, queue, &letters.records, settings.copies).await?;

        let mut deliveries = Vec::new();
        for (dead, copy) in letters.records.iter().zip(copies) {
            if !pacing.admit(LETTER_HEADER_BYTES + copy.bytes()) {
                break;
            }
            let has_copy = matches!(copy, RecordCopy::Whole(_));
            let record = record::build(queue, &destination, letters.term, dead, copy, self.server.clock().wall);
            let delivery = destination.producer.enqueue(record).await;
            deliveries.push((dead, has_copy, delivery));
        }

        let mut written = Vec::new();
        let mut failure = None;
        for (dead, has_copy, delivery) in deliveries {
            let mut result = match delivery {
                Ok(delivery) => delivery.await,
                Err(error) => Err(error),
            };
            if has_copy && result.as_ref().is_err_and(is_too_large) {
                let record = record::build(
                    queue,
                    &destination,
                    letters.term,
                    dead,
                    RecordCopy::TooLarge,
                    self.server.clock().wall,
                );
                result = destination.producer.send(record).await;
            }
            match result {
                Ok(_) => written.push(dead.offset),
                Err(error) => failure = Some(error.to_string()),
            }
        }

        // A record is finished only after its dead letter is acknowledged (queue rule 10).
        self.count(&queue.id, written.len());
        queue.finish_dead_letters(letters.generation, written, false);

        if let Some(why) = failure {
            self.destinations.forget(&destination);
            return Err(why);
        }
        Ok(())
    }

    fn count(&self, id: &QueueId, letters: usize) {
        let mut counts = self.server.data().queues().written_dead_letters.lock();
        if counts.len() > LETTER_COUNTS {
            counts.pop_first();
        }
        *counts.entry((id.group.clone(), id.topic_id)).or_default() += letters as u64;
    }
}

fn is_too_large(error: &highwater_client::Error) -> bool {
    matches!(error.code(), Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge))
}
