//! State of running segment transfers.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_protocol::ids::{Monotonic, PartitionId};
use highwater_storage::transfer::{IncomingTransfer, OutgoingTransfer};
use parking_lot::Mutex;

use crate::limits::TRANSFER_CHECK_RATE;
use crate::peer::messages::PeerResponse;

/// A log that this node receives.
pub(crate) struct Incoming {
    pub(crate) from: i32,
    pub(crate) started: Monotonic,
    pub(crate) shipment: u64,
    pub(crate) delivery: Option<IncomingTransfer>,
    pub(crate) received_bytes: u64,
    /// A response that has arrived and is not handled yet.
    pub(crate) response: Option<PeerResponse>,
    /// Time of the last message.
    pub(crate) last_activity: Monotonic,
}

impl Incoming {
    /// Whether a response waits, and the leader's throttle allows the next request.
    pub(crate) fn is_due(&self, now: Monotonic) -> bool {
        match &self.response {
            Some(PeerResponse::Piece(piece)) => self.last_activity.after_ms(piece.pause_ms) <= now,
            response => response.is_some(),
        }
    }
}

/// A log that this node sends.
pub(crate) struct Outgoing {
    pub(crate) shipment: Arc<OutgoingTransfer>,
    pub(crate) last_activity: Monotonic,
}

impl Outgoing {
    /// How long the receiver may take to compare the segments that it already has.
    pub(crate) fn check_ms(&self) -> u64 {
        self.shipment.manifest().files.iter().map(|file| file.bytes).sum::<u64>() / TRANSFER_CHECK_RATE
    }
}

#[derive(Default)]
pub(crate) struct RunningTransfers {
    pub(crate) receiving: BTreeMap<PartitionId, Incoming>,
    pub(crate) sending: BTreeMap<u64, Outgoing>,
    pub(crate) next: u64,
    /// Time from which on the next piece may be handled, so that the rate limit is kept.
    pub(crate) free_from: Monotonic,
}

/// All segment transfers of a node.
#[derive(Default)]
pub(crate) struct Transfers(pub(crate) Mutex<RunningTransfers>);
