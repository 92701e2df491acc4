//! Fixed limits of decoding with schemas, which no setting changes.

/// How many bytes, before and after decoding, a task decodes with schemas before it releases its thread.
pub const DECODING_BYTES: usize = 16 << 20;
