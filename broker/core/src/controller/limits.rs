//! Sizes that several modules of the controller share.

/// Number of producer ids that a broker gets at a time, as in Kafka.
pub const PRODUCER_ID_BLOCK: i64 = 1000;

/// Length limit of an error message. It may contain text from a client, which can be as long as a string of the
/// protocol.
pub(super) const MESSAGE_BYTES: usize = 1024;

/// Estimated memory of one entry of a persistent map, without the text of its key and its value.
pub(super) const MAP_ENTRY_BYTES: usize = 128;
