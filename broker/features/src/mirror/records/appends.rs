//! Appends what a link has fetched, and keeps track of it until it is committed.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use highwater_core::data::mirror::MirrorRequest;
use highwater_node::DiskReservation;
use highwater_services::base::admission::Share;
use highwater_services::prefix_limits::{DiskClaim, NoDisk, RESERVATION_WAIT};
use tokio::time::Instant;

use super::partition::{CopyFailure, LedPartition};
use crate::mirror::service::Mirrors;

/// Identifies a mirrored partition by topic name and partition number.
type Key = (Arc<str>, i32);

/// The outcome of appending one partition's part of a fetch response.
struct Ended {
    key: Key,
    bytes: usize,
    outcome: Result<(), CopyFailure>,
}

/// The appends of mirrored records that are not committed yet.
#[derive(Default)]
pub(super) struct Appends {
    pending: FuturesUnordered<BoxFuture<'static, Ended>>,
    bytes: usize,
    share: Share,
    failures: BTreeMap<Key, CopyFailure>,
}

impl Appends {
    /// Reserves disk space for a partition's fetched records, within the limits of the topic's prefixes.
    pub(super) async fn reserve(
        &mut self,
        mirrors: &Mirrors,
        partition: &LedPartition,
        bytes: usize,
    ) -> Result<Vec<DiskReservation>, CopyFailure> {
        let replica = &partition.progress.replica;
        let config = replica.config();
        let claim = DiskClaim::new(&mirrors.cluster.image(), replica.key(), &config, bytes);
        if let Some(reservations) = claim.reserve_at_once(&mirrors.cluster) {
            return Ok(reservations);
        }

        // Earlier answers keep their reservations until then.
        self.settle(0).await;
        match claim.reserve(&mirrors.limits, Instant::now() + RESERVATION_WAIT).await {
            Ok(reservations) => Ok(reservations),
            Err(NoDisk::FreeSpace(reason) | NoDisk::TryAgain(reason)) => {
                Err(CopyFailure::Retry(format!("{reason}: free space, or raise it with `highwater limit set`")))
            }
        }
    }

    /// Submits the appends for `bytes` of fetched records. Waits only for the disk's backpressure, as a producer does.
    pub(super) async fn submit(
        &mut self,
        mirrors: &Mirrors,
        partition: &LedPartition,
        requests: Vec<MirrorRequest>,
        bytes: usize,
        reservations: Vec<DiskReservation>,
    ) {
        let mut replies = Vec::with_capacity(requests.len());
        let request_bytes = bytes / requests.len().max(1);
        for request in requests {
            if !mirrors.limits.admission().allows(&mut self.share, request_bytes) {
                mirrors.limits.admission().wait(&mut self.share, request_bytes).await;
            }
            self.share.spend(request_bytes);
            replies.push(partition.submit(mirrors, request));
            // An answer may have many thousands of batches.
            tokio::task::coop::consume_budget().await;
        }

        let key = key(partition);
        let progress = Arc::clone(&partition.progress);
        self.bytes += bytes;
        self.pending.push(Box::pin(async move {
            for reply in replies {
                if let Err(failure) = reply.await {
                    return Ended { key, bytes, outcome: Err(failure) };
                }
            }
            drop(reservations);
            progress.add_copied_bytes(bytes);
            Ended { key, bytes, outcome: Ok(()) }
        }));
    }

    /// Collects finished appends, and waits until at most `bytes` are uncommitted.
    pub(super) async fn settle(&mut self, bytes: usize) {
        loop {
            let next = if self.bytes > bytes {
                self.pending.next().await
            } else {
                self.pending.next().now_or_never().flatten()
            };
            let Some(ended) = next else { return };

            self.bytes -= ended.bytes;
            if let Err(failure) = ended.outcome {
                self.failures.entry(ended.key).or_insert(failure);
            }
        }
    }

    /// Returns the error of a failed append to this partition, once. Its fetch position is then ahead of its log.
    pub(super) fn check(&mut self, partition: &LedPartition) -> Result<(), CopyFailure> {
        self.failures.remove(&key(partition)).map_or(Ok(()), Err)
    }
}

fn key(partition: &LedPartition) -> Key {
    (Arc::clone(&partition.topic), partition.index)
}
