//! Values of the application's own types. Each record is decoded on its own, so a bad one does not end a stream.

#[cfg(feature = "json")]
mod json;
#[cfg(feature = "protobuf")]
mod protobuf;

use std::fmt;

use crate::record::ConsumerRecord;

/// A record whose value is not of the wanted type. Its message names the record and the reason.
#[derive(Clone, thiserror::Error)]
#[error("cannot decode offset {} of {}-{} as {type_name}: {reason}", record.offset, record.topic, record.partition)]
pub struct DecodeError {
    record: Box<ConsumerRecord>,
    type_name: &'static str,
    reason: String,
}

impl DecodeError {
    fn new<T>(record: &ConsumerRecord, reason: impl ToString) -> Self {
        Self { record: Box::new(record.clone()), type_name: std::any::type_name::<T>(), reason: reason.to_string() }
    }

    /// Returns the record that could not be decoded.
    pub fn record(&self) -> &ConsumerRecord {
        &self.record
    }
}

/// Prints the error message without the record's bytes, because an error that `main` returns is printed with `Debug`.
impl fmt::Debug for DecodeError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}
