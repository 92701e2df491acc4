//! The trait that turns a command into the payload of a forwarded request, and back.

use std::sync::Arc;

use uuid::Uuid;

use super::error::ForwardError;
use crate::config::Settings;

/// Encodes and decodes a command that a node forwards to the controller's leader.
pub(in crate::controller) trait Forward: Sized {
    /// Returns the payload. It leaves out new ids and the settings of this process.
    fn encode(self) -> Vec<u8>;

    /// Reads the payload, and takes what it leaves out from `receiver`.
    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError>;
}

/// What the node that receives a forwarded command adds to it.
pub(in crate::controller) struct Receiver<'a> {
    /// Returns a new id.
    pub(super) draw_id: &'a mut dyn FnMut() -> Uuid,
    /// The settings that this process was started with.
    pub(super) fixed: &'a Arc<Settings>,
}
