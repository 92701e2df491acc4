//! Tests of the wire format with three references: an encoder that reads the specs directly ([`wire`]), the published
//! `kafka-protocol` crate (`agreement`), and damaged input ([`hostile`]).
//!
//! They are one binary, because they share the table of messages ([`messages`]) and link only once.

#[cfg(feature = "kafka-protocol")]
mod agreement;
mod coordinator_records;
mod coverage;
mod hostile;
mod large_batches;
mod messages;
mod records;
mod roundtrip;
mod wire;
