//! For `topic copy`, which stores its producer id and counts its records: a producer that continues where another one
//! has stopped, also in another process. Not a stable API.

use std::time::Duration;

use tokio::time::Instant;

use super::accumulator::ProducerIdentity;
use super::sender::request_identity;
use super::{Acks, Producer, ProducerBuilder};
use crate::cluster::RETRY_BACKOFF;
use crate::error::Result;

/// How long to retry while the cluster cannot assign a producer id.
const ID_TIMEOUT: Duration = Duration::from_secs(30);

/// Internal methods of [`ProducerBuilder`] that serve a caller that keeps its own sequence numbers.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait ProducerExactExt {
    /// Returns a new producer id for writing to `topic`.
    async fn new_producer_id(&self, topic: &str) -> Result<i64>;

    /// Starts an idempotent producer with this id, and with the next sequence number of each partition of `topic`.
    ///
    /// After a record has failed, the producer sends nothing more, so no partition gets a record after a missing one. If
    /// a broker expects another sequence number, the error is OUT_OF_ORDER_SEQUENCE_NUMBER.
    fn build_exact(self, producer_id: i64, topic: &str, sequences: &[i32]) -> Producer;
}

impl ProducerExactExt for ProducerBuilder {
    async fn new_producer_id(&self, topic: &str) -> Result<i64> {
        let deadline = Instant::now() + ID_TIMEOUT;
        loop {
            match request_identity(&self.client, topic).await {
                Err(error) if error.is_retriable() && Instant::now() < deadline => {
                    tokio::time::sleep(RETRY_BACKOFF).await;
                }
                identity => return Ok(identity?.id),
            }
        }
    }

    fn build_exact(mut self, producer_id: i64, topic: &str, sequences: &[i32]) -> Producer {
        self.acks = Acks::All;
        self.batch_settings.idempotent = true;
        let shared = self.prepare();

        // A producer id without a transactional id begins in epoch 0, and this producer never leaves it.
        let identity = ProducerIdentity { id: producer_id, epoch: 0 };
        shared.accumulator.lock().set_sequences(identity, topic, sequences);
        self.start(shared, None)
    }
}
