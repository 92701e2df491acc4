//! The routes that write, read, follow and search records.
//!
//! All of them use Kafka's requests, as the caller. The one exception is a search, which reads the local replica if there is
//! one, and checks rights and quotas itself.

pub(super) mod answer;
pub(super) mod body_type;
pub(super) mod cursor;
mod decoded_scan;
mod encoding;
pub(super) mod filter;
pub(super) mod format;
pub(super) mod lookup;
pub(super) mod produce;
pub(super) mod read;
mod reader;
pub(super) mod rest_proxy;
mod scan;
pub(super) mod search;
pub(super) mod search_thread;
pub(super) mod tail;

use std::sync::Arc;

use highwater_client::ConsumerRecord;
use highwater_core::controller::image::Topic;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_services::base::budget::Budget;
use highwater_services::base::heavy_tasks::HeavyTasks;
use highwater_services::base::limits::SMALL_BYTES;
use highwater_services::base::sharing::{CallerId, Hold, Pool};
use highwater_services::security::access::Resource;

use self::produce::Producers;
use self::reader::Chunk;
use super::caller::Caller;
use super::error::HttpError;
use crate::http::limits::{SEARCHES, TAILS};

/// The state that the routes for writing, reading, tailing and searching records share.
pub(super) struct RecordRoutes {
    producers: Producers,
    tails: Arc<Pool>,
    searches: Arc<Pool>,
    /// Limits how many searches use a CPU core at the same time.
    search_cores: Arc<Pool>,
    /// The threads that decode what reads and tails have fetched. Producers have their own threads, so that they never
    /// wait behind readers.
    decoding: HeavyTasks,
}

impl RecordRoutes {
    pub(super) fn new(budget: &Budget) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            producers: Producers::new(),
            tails: budget.pools.add("tails", TAILS, Hold::Brief),
            searches: budget.pools.add("searches", SEARCHES, Hold::Brief),
            search_cores: budget.pools.add("search_threads", cores / 2, Hold::Brief),
            decoding: HeavyTasks::new(budget, "http_decoding_threads"),
        }
    }

    /// Runs `work` on a chunk, outside the threads that serve sockets unless the chunk is too small to be worth the
    /// handoff.
    async fn decode<T: Send + 'static>(
        &self,
        caller_id: CallerId,
        chunk: Chunk,
        has_schemas: bool,
        work: impl FnOnce(Chunk) -> T + Send + 'static,
    ) -> Result<T, HttpError> {
        // With gzip, zstd or a schema, a few bytes can stand for many megabytes.
        let is_light = !has_schemas && chunk.bytes <= SMALL_BYTES && chunk.batches.iter().all(has_light_compression);
        self.run_decoding(caller_id, is_light, || work(chunk)).await
    }

    /// Runs light work at once, and other work on the threads for decoding.
    pub(super) async fn run_decoding<T: Send + 'static>(
        &self,
        caller_id: CallerId,
        is_light: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, HttpError> {
        if is_light {
            return Ok(work());
        }
        let done = self.decoding.run(caller_id, 0, work).await;
        done.ok_or_else(|| {
            HttpError::new(ErrorCode::UnknownServerError, "failed to decode records: see the node's log")
        })
    }
}

/// Checks the caller's permission on a topic, and returns the topic. Only an authorized caller learns whether it
/// exists.
pub(super) fn find_topic(
    caller: &Caller,
    key: ApiKey,
    operation: Operation,
    name: &str,
) -> Result<Arc<Topic>, HttpError> {
    caller.require(key, operation, Resource::Topic(name))?;
    caller.server.image().topic(name).cloned().ok_or_else(|| no_topic(name))
}

/// Converts a record that the client has read into the form that it has in a batch.
pub(super) fn stored(ConsumerRecord { offset, timestamp, key, value, headers, .. }: ConsumerRecord) -> Record {
    Record { offset, timestamp, key, value, headers }
}

fn has_light_compression(batch: &Batch) -> bool {
    matches!(batch.header.compression(), Ok(Compression::None | Compression::Snappy | Compression::Lz4))
}

fn no_topic(name: &str) -> HttpError {
    HttpError::new(ErrorCode::UnknownTopicOrPartition, format!("topic {name} does not exist"))
}
