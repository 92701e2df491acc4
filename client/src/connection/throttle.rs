//! Waits while a broker throttles a connection (KIP-219). The broker answers at once, and then reads nothing for the time that it has
//! named. So that time does not count against a request, and nothing is sent in it.

use std::time::Duration;

use highwater_protocol::api::ApiKey;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// The time until which a broker throttles a connection, and does not read from it.
#[derive(Debug, Default)]
pub(crate) struct Throttle(Mutex<Option<Instant>>);

impl Throttle {
    /// Notes the `throttle_time_ms` of a response.
    pub(crate) fn note(&self, key: ApiKey, version: i16, throttle_time_ms: i32) {
        let Ok(milliseconds @ 1..) = u64::try_from(throttle_time_ms) else { return };
        if first_version(key).is_some_and(|first| version >= first) {
            let mut until = self.0.lock();
            *until = (*until).max(Some(Instant::now() + Duration::from_millis(milliseconds)));
        }
    }

    /// Notes the `throttle_time_ms` of a response that is not decoded yet. All responses except that to Produce begin
    /// with this field.
    pub(crate) fn note_frame(&self, key: ApiKey, version: i16, frame: &[u8]) {
        let body = match (key.response_header_version(version), frame) {
            (0, [_, _, _, _, body @ ..]) | (1.., [_, _, _, _, 0, body @ ..]) => body,
            _ => return,
        };
        if key != ApiKey::Produce
            && let Some(field) = body.first_chunk()
        {
            self.note(key, version, i32::from_be_bytes(*field));
        }
    }

    /// Returns `start`, or the end of the broker's throttling of this connection if that is later.
    pub(crate) fn end_after(&self, start: Instant) -> Instant {
        self.0.lock().map_or(start, |until| until.max(start))
    }

    /// Completes when the broker's throttling of the connection has ended.
    pub(crate) async fn pass(&self) {
        loop {
            let until = *self.0.lock();
            let Some(until) = until.filter(|until| Instant::now() < *until) else { return };
            sleep_until(until).await;
        }
    }
}

/// Returns the first version of a request in which the client, not the broker, waits out the throttle time (KIP-219).
/// Covers only the requests that producers and consumers repeat.
fn first_version(key: ApiKey) -> Option<i16> {
    Some(match key {
        ApiKey::Fetch => 8,
        ApiKey::Produce | ApiKey::Metadata => 6,
        ApiKey::OffsetCommit | ApiKey::OffsetFetch => 4,
        ApiKey::ListOffsets | ApiKey::JoinGroup => 3,
        ApiKey::FindCoordinator | ApiKey::Heartbeat | ApiKey::LeaveGroup | ApiKey::SyncGroup => 2,
        ApiKey::InitProducerId | ApiKey::AddPartitionsToTxn | ApiKey::AddOffsetsToTxn => 1,
        ApiKey::EndTxn | ApiKey::TxnOffsetCommit => 1,
        ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat => 0,
        ApiKey::ShareFetch | ApiKey::ShareAcknowledge => 0,
        ApiKey::ReceiveRecords | ApiKey::SettleRecords => 0,
        _ => return None,
    })
}
