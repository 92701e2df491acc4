//! Reserves disk for a producer's batch when the credit of this node does not cover it.

use std::sync::Arc;

use bytes::Bytes;
use highwater_core::data::{DataMachine, Objection};
use highwater_core::queue::MAX_HEADERS;
use highwater_features::server::Server;
use highwater_node::{DiskReservation, Replica};
use highwater_protocol::records::batch::{Batch, BatchHeader};
use highwater_protocol::records::record::records;
use highwater_services::prefix_limits::{DiskClaim, NoDisk};
use tokio::time::Instant;

use super::batch::INFLATED_HERE;

pub(super) async fn reserve(
    server: &Server,
    replica: &Arc<Replica<DataMachine>>,
    header: BatchHeader,
    batch: &[u8],
    deadline: Instant,
) -> Result<Vec<DiskReservation>, Objection> {
    let config = replica.config();
    let mut claim = DiskClaim::new(&server.image(), replica.key(), &config, batch.len());
    if let Some(reservations) = claim.reserve_at_once(server.cluster()) {
        return Ok(reservations);
    }

    claim.has_only_tombstones = config.compacts() && has_only_tombstones(header, batch);
    let advice = if claim.has_only_tombstones {
        "wait for compaction, lower delete.retention.ms"
    } else if config.compacts() {
        "write batches of only tombstones"
    } else {
        "trim topics, lower their retention"
    };
    claim.reserve(server.limits(), deadline).await.map_err(|refusal| match refusal {
        NoDisk::FreeSpace(reason) => {
            Objection::PrefixFull(format!("{reason}: {advice}, delete topics, or ask an administrator for more"))
        }
        NoDisk::TryAgain(reason) => Objection::PrefixAlmostFull(format!("{reason}: try again")),
    })
}

fn has_only_tombstones(header: BatchHeader, batch: &[u8]) -> bool {
    let batch = Batch { header, bytes: Bytes::copy_from_slice(batch) };
    let Ok(records) = records(&batch, INFLATED_HERE) else { return false };
    records.with_header_limit(MAX_HEADERS).all(|record| record.is_ok_and(|record| record.value.is_none()))
}
