//! Segment transfer: a replica that lacks entries which its leader no longer has gets the segment files instead.
//!
//! It requests them piece by piece and keeps them aside until all have arrived. Then it starts again with them, as
//! after a restart.

use std::sync::Arc;

use highwater_core::config::declared::broker::FOLLOWER_REPLICATION_THROTTLED_RATE;
use highwater_protocol::ids::{Monotonic, PartitionId};
use highwater_storage::error::StorageError;
use highwater_storage::transfer::OutgoingTransfer;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::ids::log_name;
use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::limits::{PIECE_BYTES, SMALLEST_PIECE_BYTES, TRANSFER_TIMEOUT_MS, TRANSFERS};
use crate::node::hosting::reconcile::Reconciler;
use crate::node::hosting::{copy_rates, install};
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::peer::messages::{PeerRequest, PeerResponse, Piece, PieceRequest, TransferOffer};
use crate::peer::transfers::{Incoming, Outgoing};

/// The state of a segment transfer after one of its pieces was stored.
enum TransferProgress {
    /// Another piece was requested.
    Continues,
    /// The log is complete, or the leader no longer offers it.
    Ended,
}

/// Starts a transfer, because a replica here lacks entries that its leader no longer has.
pub(crate) fn start_transfer(
    local: &LocalNode,
    partition_id: PartitionId,
    from: i32,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    let mut state = local.context.transfers.0.lock();
    if state.receiving.contains_key(&partition_id) || state.receiving.len() >= TRANSFERS {
        return;
    }
    let receiving = Incoming {
        from,
        started: clock.now,
        shipment: 0,
        delivery: None,
        received_bytes: 0,
        response: None,
        last_activity: clock.now,
    };
    state.receiving.insert(partition_id, receiving);
    drop(state);

    let topic = local.image().topic_by_id(partition_id.0).map(|topic| topic.name.clone());
    tracing::info!(topic, topic_id = %partition_id.0, partition = partition_id.1, from, "replica is too far behind; copying the segment files from its leader");
    let request = PieceRequest {
        topic_id: partition_id.0.as_bytes().to_vec(),
        partition: partition_id.1,
        ..PieceRequest::default()
    };
    request_piece(local, partition_id, from, request, outbox);
}

/// Stores the received pieces of segment transfers, and drops transfers that have timed out. It reads and writes files,
/// so call it from the maintenance thread.
pub(crate) fn continue_transfers(local: &LocalNode, reconciler: &Reconciler, clock: Clock, outbox: &mut dyn Outbox) {
    let (arrived, timed_out) = take_due_transfers(&local.context, clock.now);

    for sending in timed_out {
        // A running read still uses the files. They are deleted at the next start.
        if let Some(Err(error)) = Arc::into_inner(sending.shipment).map(OutgoingTransfer::unpin) {
            tracing::warn!(%error, "failed to delete the files of a finished segment transfer");
        }
    }
    for (partition_id, receiving) in arrived {
        match take_piece(local, reconciler, partition_id, receiving, clock, outbox) {
            Ok(TransferProgress::Continues) => continue,
            Ok(TransferProgress::Ended) => {}
            Err(error) => {
                tracing::warn!(topic_id = %partition_id.0, partition = partition_id.1, %error, "segment transfer failed; it will be started again");
            }
        }
        local.context.transfers.0.lock().receiving.remove(&partition_id);
    }
}

/// Offers a log that is led here, or reads a piece of a running transfer.
pub(crate) fn answer_piece_request(local: &LocalNode, request: &PieceRequest, clock: Clock) -> Option<PeerResponse> {
    let partition_id = (Uuid::from_slice(&request.topic_id).ok()?, request.partition);
    let response = if request.shipment == 0 {
        offer_log(local, partition_id, clock)
    } else {
        read_piece(&local.context, request, clock)
    };
    response.unwrap_or_else(|error| {
        tracing::warn!(topic_id = %partition_id.0, partition = partition_id.1, %error, "could not send a log");
        None
    })
}

fn request_piece(
    local: &LocalNode,
    partition_id: PartitionId,
    from: i32,
    request: PieceRequest,
    outbox: &mut dyn Outbox,
) {
    let context = Arc::clone(&local.context);
    let handler = move |response, outbox: &mut dyn Outbox| {
        let mut state = context.transfers.0.lock();
        match response {
            Some(response) => {
                if let Some(receiving) = state.receiving.get_mut(&partition_id) {
                    receiving.response = Some(response);
                    outbox.notify_maintenance();
                }
            }
            // The leader asks again if the transfer is still needed.
            None => {
                if state.receiving.remove(&partition_id).is_some() {
                    log_interruption(partition_id, "the leader does not answer, or no longer offers it");
                }
            }
        }
    };
    local.context.requests.send(from, PeerRequest::Piece(request), Box::new(handler), outbox);
}

/// Returns the incoming transfers whose pieces may be handled now, and the outgoing ones that have timed out. Drops
/// incoming ones that have timed out.
fn take_due_transfers(context: &NodeContext, now: Monotonic) -> (Vec<(PartitionId, Incoming)>, Vec<Outgoing>) {
    let is_late = |since: Monotonic, more_ms: u64| since.after_ms(TRANSFER_TIMEOUT_MS + more_ms) <= now;
    let mut state = context.transfers.0.lock();

    let silent =
        state.receiving.extract_if(.., |_, incoming| incoming.response.is_none() && is_late(incoming.last_activity, 0));
    for (partition_id, _) in silent {
        log_interruption(partition_id, "the leader is unreachable");
    }

    // A transfer stays listed while its piece is handled. Otherwise the leader could start a second one meanwhile.
    let is_free = state.free_from <= now;
    let mut arrived = Vec::new();
    for (partition_id, incoming) in &mut state.receiving {
        if is_free && incoming.is_due(now) {
            let taken =
                Incoming { delivery: incoming.delivery.take(), response: incoming.response.take(), ..*incoming };
            arrived.push((*partition_id, taken));
        }
    }

    let timed_out = state.sending.extract_if(.., |_, outgoing| is_late(outgoing.last_activity, outgoing.check_ms()));
    (arrived, timed_out.map(|(_, outgoing)| outgoing).collect())
}

/// Stores the offer or piece that has arrived. Then requests the next piece, or installs the log.
fn take_piece(
    local: &LocalNode,
    reconciler: &Reconciler,
    partition_id: PartitionId,
    mut receiving: Incoming,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<TransferProgress, NodeError> {
    let name = log_name(partition_id);
    let delivery = match (receiving.delivery.take(), receiving.response.take()) {
        (None, Some(PeerResponse::Offer(offer))) => {
            receiving.shipment = offer.shipment;
            local.store.start_receiving(&name, offer.into_manifest())?
        }
        (Some(_), Some(PeerResponse::Piece(piece)))
            if !full_disks::has_space_for_copy(&local.store, piece.bytes.len() as u64) =>
        {
            log_interruption(partition_id, "the disk is full");
            return Ok(TransferProgress::Ended);
        }
        (Some(mut delivery), Some(PeerResponse::Piece(piece))) => {
            delivery.receive(&piece.bytes)?;
            receiving.received_bytes += piece.bytes.len() as u64;
            throttle_transfers(local, piece.bytes.len() as u64, clock.now);
            delivery
        }
        // The leader has dropped the transfer, or no longer leads.
        _ => {
            log_interruption(partition_id, "the leader no longer offers it");
            return Ok(TransferProgress::Ended);
        }
    };

    let Some((file, position)) = delivery.next_missing() else {
        install::install_transfer(local, reconciler, partition_id, delivery, clock, outbox)?;
        let topic = local.image().topic_by_id(partition_id.0).map(|topic| topic.name.clone());
        let from = receiving.from;
        let bytes = receiving.received_bytes;
        let took_ms = clock.now.0.saturating_sub(receiving.started.0);
        tracing::info!(topic, topic_id = %partition_id.0, partition = partition_id.1, from, bytes, took_ms, "segment transfer finished");
        return Ok(TransferProgress::Ended);
    };

    let request = PieceRequest {
        topic_id: partition_id.0.as_bytes().to_vec(),
        partition: partition_id.1,
        shipment: receiving.shipment,
        file: file as u64,
        position,
        receiver: Some(local.node_id()),
    };
    let from = receiving.from;
    receiving.last_activity = clock.now;
    receiving.delivery = Some(delivery);
    local.context.transfers.0.lock().receiving.insert(partition_id, receiving);
    request_piece(local, partition_id, from, request, outbox);
    Ok(TransferProgress::Continues)
}

/// Delays the next piece, so that the configured rate is kept. The delay is limited, because the leader drops a
/// transfer that is silent for too long.
fn throttle_transfers(local: &LocalNode, bytes: u64, now: Monotonic) {
    let rate =
        copy_rates::rate(&local.image(), local.node_id(), local.static_config(), FOLLOWER_REPLICATION_THROTTLED_RATE);
    let Some(rate) = rate else { return };
    let takes_ms = (bytes.saturating_mul(1000) / rate.max(1)).min(TRANSFER_TIMEOUT_MS / 2);
    let mut state = local.context.transfers.0.lock();
    state.free_from = state.free_from.max(now).after_ms(takes_ms);
}

fn offer_log(local: &LocalNode, partition_id: PartitionId, clock: Clock) -> Result<Option<PeerResponse>, StorageError> {
    let leads = local.replicas.raft_replica(partition_id).is_some_and(|replica| replica.raft_status().is_leader);
    if !leads {
        return Ok(None);
    }

    let replica = local.replicas.partition(partition_id.0, partition_id.1);
    let Some(log) = replica.and_then(|replica| local.store.handle(replica.log_id())) else { return Ok(None) };
    let shipment = Arc::new(local.store.start_sending(&log)?);
    let mut state = local.context.transfers.0.lock();
    state.next += 1;
    let id = state.next;
    let offer = TransferOffer::of(id, shipment.manifest());
    state.sending.insert(id, Outgoing { shipment, last_activity: clock.now });
    Ok(Some(PeerResponse::Offer(offer)))
}

fn read_piece(
    context: &NodeContext,
    request: &PieceRequest,
    clock: Clock,
) -> Result<Option<PeerResponse>, StorageError> {
    let shipment = {
        let mut state = context.transfers.0.lock();
        let Some(sending) = state.sending.get_mut(&request.shipment) else { return Ok(None) };
        sending.last_activity = clock.now;
        Arc::clone(&sending.shipment)
    };

    let file = usize::try_from(request.file).unwrap_or(usize::MAX);
    let Some(receiver) = request.receiver else {
        let bytes = shipment.read(file, request.position, PIECE_BYTES)?;
        return Ok(Some(PeerResponse::Piece(Piece { bytes, pause_ms: 0 })));
    };

    // Under a throttle, a piece is as much as may be sent in a second.
    let throttle = &context.throttle;
    let rate = throttle.allowance(receiver).and_then(|allowance| usize::try_from(allowance.rate).ok());
    let length = rate.unwrap_or(PIECE_BYTES).clamp(SMALLEST_PIECE_BYTES, PIECE_BYTES);
    let bytes = shipment.read(file, request.position, length)?;

    throttle.charge(receiver, bytes.len());
    let debt_ms = throttle.allowance(receiver).map_or(0, |allowance| allowance.debt_ms);
    let pause_ms = debt_ms.min(TRANSFER_TIMEOUT_MS / 2);
    Ok(Some(PeerResponse::Piece(Piece { bytes, pause_ms })))
}

fn log_interruption((topic_id, partition): PartitionId, reason: &str) {
    tracing::info!(%topic_id, partition, reason, "segment transfer ended early; it starts again if it is still needed");
}
