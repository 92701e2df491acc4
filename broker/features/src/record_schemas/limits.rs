//! Fixed limits of decoding with schemas, which no setting changes.

/// The bytes before and after decoding in one turn on a thread that decodes with schemas.
pub const DECODING_BYTES: usize = 16 << 20;
