//! UUIDs in stored and forwarded messages, which hold them as bytes.

use uuid::Uuid;

pub(super) fn uuid_of(bytes: &[u8]) -> Uuid {
    Uuid::from_slice(bytes).unwrap_or_default()
}
